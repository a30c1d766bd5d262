// Package planner compares a configuration with a snapshot of a cluster and makes a
// plan. It has no clock, no randomness and no I/O: the same input gives the same plan.
//
// Read make.go first. It calls these stages in order:
//
//	scope.go     what the plan covers
//	topics.go    what the plan can do with each topic
//	validate.go  errors that depend on the cluster (unknown_names.go, refusals.go)
//	place.go     the brokers of each partition; package placement decides, with input from
//	             placement_input.go, racks.go, space.go and balance.go
//	access.go    which ACLs are granted and revoked
//	changes.go   how each topic changes (leaders.go, causes.go, data_loss.go, risks.go)
//	log_dirs.go  which log dir of a broker holds each replica
//	verify.go    runs the steps in memory and checks the result (replay.go)
//	summary.go   totals, the broker table, and what the plan was based on (failover.go, usage.go)
//	estimate.go  how long the moves take; space_checks.go checks that disks have the space
//	warnings.go  declarations that the plan cannot fulfil (broker_warnings.go, leader_warnings.go)
//	findings.go  what the plan makes worse; package findings decides
//	policies.go  the conditions that the configuration sets
//
// The stages are functions. Their read-only input is a cluster (cluster.go), whose parts can be
// used alone: brokers and racks in topology.go, and effective config values in configs.go.
// A broker is identified by its state.BrokerID, or by its index in the topology, an int16.
//
// Package plans has the plan document and the order of its steps. Before a saved plan is
// applied, declared.go compares it with the configuration.
package planner
