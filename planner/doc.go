// Package planner compares a configuration with a snapshot of a cluster and makes a
// plan. It has no clock, no randomness and no I/O: the same input gives the same plan.
//
// Read make.go first. It calls these stages in order.
//
//	scope.go        what the plan covers
//	topic_model.go  what the plan can do with each topic; cluster_model.go and topology.go have the brokers
//	validate.go     errors that depend on the cluster
//	place.go        the brokers of each partition; package placement decides, with input from
//	                placement_input.go, racks.go, balance.go and disk_space.go
//	access.go       which ACLs are granted and revoked
//	changes.go      how each topic changes (leaders.go, causes.go, data_loss.go)
//	log_dirs.go     which log dir of a broker holds each replica; package logdirs decides
//	verify.go       checks the result of the steps, which replay.go runs in memory
//	summary.go      totals, and what the plan was based on; broker_table.go compares the brokers
//	estimate.go     how long the moves take, and whether the disks have the space
//	findings.go     the warnings; package findings decides, with input from placement_facts.go
//	policies.go     the conditions that the configuration sets
//
// A broker is identified by its state.BrokerID, or by its index in the topology, an int16.
//
// Package plans has the plan document and the order of its steps. Before a saved plan is
// applied, declared.go compares it with the configuration, and policies.go with its policies.
package planner
