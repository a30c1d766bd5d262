// Package space counts the free disk space of each broker, once copies in flight have arrived.
// Placement and the estimate both use this count. Package logdirs checks whether each copy also
// fits into one log dir.
package space
