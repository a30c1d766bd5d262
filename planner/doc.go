// Package planner compares a configuration with a snapshot of a cluster and makes a
// plan. It has no clock, no randomness and no I/O: the same input gives the same plan.
//
// Read make.go first. It calls these stages, roughly in this order.
//
//	scope.go        what the plan covers
//	topic_model.go  what the plan can do with each topic; cluster_model.go and topology.go have the brokers
//	validate.go     errors that depend on the cluster
//	place.go        the brokers of each partition; package placement decides, with input from
//	                placement_input.go, kept_racks.go, balance.go and disk_space.go
//	access.go       which ACLs are granted and revoked; values.go does the same for quotas and broker defaults
//	changes.go      how each topic changes (leaders.go, causes.go)
//	takeover.go     which of ballast's running moves are replaced, and which leaders leave demoted brokers at once
//	log_dirs.go     which log dir of a broker holds each replica; package logdirs decides
//	hosted.go       replaces the stages about brokers if the cluster places replicas itself
//	unmet.go        which declarations the plan leaves unfulfilled; guard_unmovable.go handles topics that cannot move
//	verify.go       checks the result of the steps, which replay.go runs in memory
//	summary.go      totals, and what the plan assumes; broker_table.go compares the brokers
//	estimate.go     how long the moves take; space_checks.go fails a plan that does not fit on the disks
//	move_needs.go   which moves are urgent, and which repairs do not fit
//	findings.go     the warnings; package findings decides, with input from placement_facts.go
//	policy_input.go the policies that the configuration declares
//
// A broker is identified by its state.BrokerID, or by its index in topology.brokers, which is an int16.
// Topics are sorted by name, and a partition's id is its index. The comments use these terms:
//
//	eligible  a broker is eligible for a topic if the broker can get new replicas of that topic
//	key       one setting, such as the retention.ms of one topic
//	scope     the part of the configuration that a plan can act on; -target limits it to some addresses or settings;
//	          in the plan for a merged pull request, the scope has only the keys that the commits changed
//	list      the ordered replicas of a partition, such as [1 2 3]; the first is the preferred leader
//	pin       a list that the configuration declares for one partition
//	move      the reassignment of a partition; a move is in flight if Kafka has already started it
//	copy      a replica that a move adds: [1 2 3] -> [1 4 5] has two copies
//	down      a broker that does not run
//	dead      a broker with dead = true, which declares that it is down and will never come back
//	demoted   a broker with leaders = false; a promoted one has leaders = true
//	domain    a rack or a site; its bounds are the fewest and the most replicas that a partition can have there
//
// Package plans has the plan document and the order of its steps. Before a saved plan is
// applied, declared.go compares it with the configuration, and policy_saved_plan.go with its policies.
package planner
