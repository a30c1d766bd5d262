// Package schedule decides which moves start now. Apply asks it in each round, and the planner
// simulates the same decisions to estimate how long a plan takes. It does no I/O.
//
//	schedule.go   the order of moves, and the limits that they must fit; read it first
//	rates.go      the throttle of each broker, and how fast Kafka copies under it
//	simulate.go   a whole run in simulated time
//	bandwidth.go  how the copies of a simulation share the rates of their brokers
package schedule
