// Package planner compares a configuration with a snapshot of a cluster and makes a
// plan. It has no clock, no randomness and no I/O: the same input gives the same plan.
//
// Read make.go first. It calls the stages, roughly in the order of these subjects. Begin with the first file of each.
//
//	scope          scope.go, setting_targets.go, scoped_model.go, scoped_keys.go
//	models         topic_model.go, cluster_model.go, broker_model.go, broker_log_dirs.go, topology.go, configs.go,
//	               journal.go, what_if.go
//	errors         validate.go, unknown_names.go, refusals.go, infeasible.go, diagnostics.go
//	placement      place.go, placement_input.go, rack_rules.go, kept_racks.go, vendor_placement.go, balance.go,
//	               leaders.go; package placement decides
//	outages        partition_waits.go, restarts.go, outage_rules.go, former_replicas.go, missing_rack.go,
//	               repairs.go, first_stage.go
//	disks          disk_space.go, log_dirs.go, space_checks.go, min_free.go; package logdirs chooses the log dirs
//	topic changes  changes.go, causes.go, takeover.go, handovers.go, consent.go; hosted.go if the cluster places
//	               replicas itself
//	other changes  access.go and grant_order.go for ACLs, values.go for quotas and defaults, logins.go
//	what is left   unmet.go
//	safety check   verify.go, replay.go, replay_checks.go
//	cost           summary.go, estimate.go, move_needs.go, binding_limit.go, broker_table.go, broker_usage.go,
//	               failover.go
//	warnings       findings.go, placement_facts.go; package findings decides
//	policies       policy_input.go, and the other files policy_*.go
//	guards         guards.go lists them, and each file guard_*.go has one reason why a change must wait
//	holds          hold_dependents.go leaves held keys out, and hold_check.go checks that the plan lacks them
//
// Other commands ask single questions, with explain.go, eligible.go, released.go and unplaced.go.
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
// Package plans has the plan document and the order of its steps. Before a saved plan is applied, declared.go compares
// it with the configuration, policy_saved_plan.go with its policies, and hold_saved_plan.go asks the guards again.
package planner
