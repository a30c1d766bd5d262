// Package planner compares a configuration with a snapshot of a cluster and makes a
// plan. It has no clock, no randomness and no I/O: the same input gives the same plan.
//
// Read make.go first. It calls these stages in order. The files of this package decide what
// changes, and the packages in internal check and describe the result.
//
//	scope.go           what the plan covers
//	internal/model     what the plan can do with each topic; internal/topology has the brokers
//	internal/validate  errors that depend on the cluster
//	place.go           the brokers of each partition; package placement decides, with input from
//	                   placement_input.go, racks.go, balance.go and internal/space
//	internal/access    which ACLs are granted and revoked
//	changes.go         how each topic changes (leaders.go, causes.go, data_loss.go, internal/risks)
//	log_dirs.go        which log dir of a broker holds each replica; package logdirs decides
//	verify.go          checks the result of the steps, which internal/replay runs in memory
//	summary.go         totals, and what the plan was based on; internal/loads has the broker table
//	internal/estimate  how long the moves take, and whether the disks have the space
//	internal/warnings  declarations that the plan cannot fulfil
//	findings.go        what the plan makes worse; package findings decides
//	internal/policies  the conditions that the configuration sets
//
// Package plans has the plan document and the order of its steps. Before a saved plan is
// applied, declared.go compares it with the configuration, and policies.go with its policies.
package planner
