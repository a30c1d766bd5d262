// Package waterfill finds the most even load that the rules allow if partitions could be split at
// will (a fractional relaxation). Load is poured onto the brokers that can carry it, and always
// raises the lowest level.
package waterfill
