// Package findings diagnoses a cluster and its configuration: what is broken, what a failure
// would do, disks that will fill, and declarations that cannot work. It also says what a change does
// to the clients of a topic. It does no I/O.
//
// A rule is a function that evaluates one state of a cluster. findings.go lists the rules, so read that file first.
// Diagnose runs the rules on the live cluster, for the commands status, check and drift. Compare runs the same rules on
// the cluster before and after a plan, and the plan shows the result.
//
// change_warnings.go lists other rules, which evaluate the change of a topic. The planner also reports facts about what
// it could not achieve, such as a broker that stays uneven. placement.go lists the rules for those.
//
// The files belong to these subjects:
//
//	all rules      cluster.go is their input, needs.go says which facts they need, unread.go describes missing ones,
//	               and same_edit.go joins findings
//	health         health.go, causes.go, lost_partitions.go, refused_writes.go, failing_topics.go, quorum.go
//	brokers        brokers.go, uneven.go, broker_values.go, neglect.go, threads.go
//	disks          disks.go, pause.go, retention_first.go
//	failures       failures.go, rack_rules.go, sites.go, spread_again.go, single_replicas.go
//	topic configs  topics.go, configs.go, limits.go, tiered.go, inherited.go
//	lost records   stakes.go, move_risks.go, move_risk_advice.go, stop_risks.go, unclean.go
//	clients        clients.go, unknown_clients.go; users.go, uses.go and applications.go say who uses a topic
//	ACLs           access.go, grants.go, revocations.go, retired.go, open_uses.go, brokers_access.go
//	plain values   values.go, quotas.go, own_limits.go, groups.go, logins.go
//	placement      placement_*.go, balance.go, urgent.go
//	remedies       first_block.go and defaults_advice.go write blocks that several rules print
//
// Each code is listed in config/diag/codes.go and docs/reference/warnings.md. Package planner keeps only the
// warnings about its own input, such as a declared rack that the cluster does not have.
package findings
