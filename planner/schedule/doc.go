// Package schedule decides which partition moves start next. Apply calls it in each round of its
// loop, and the planner simulates the same decisions to estimate how long a plan takes. The package
// does no I/O.
//
//	urgency.go    what comes first; read it first
//	schedule.go   the limits that moves must fit
//	deadline.go   whether a move ends before the deadline
//	handover.go   which partitions get another leader before they are copied
//	bandwidth.go  how copies share the rates of their brokers
//	rates.go      how fast Kafka copies under a throttle
//	simulate.go   a whole run in simulated time (also simulate_waiting.go)
package schedule
