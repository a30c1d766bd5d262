// Package findings diagnoses a cluster and its configuration: what is broken, what a failure
// would do, disks that will fill, and declarations that cannot work. It also says what a change does
// to the clients of a topic. It does no I/O.
//
// A rule is a function that evaluates one state of a cluster. findings.go lists the rules, so read that file first.
// Diagnose runs the rules on the live cluster, for the commands status, check and drift. Compare runs the same rules on
// the cluster before and after a plan, and the plan shows the result.
//
// change_warnings.go lists other rules, which evaluate the change of a topic. The type Usage in applications.go says
// who uses a topic.
//
// The planner also reports facts about what it could not achieve, such as a broker that stays
// uneven. placement.go and balance.go turn these facts into findings.
//
// Each code is listed in config/diag/codes.go and docs/reference/warnings.md. Package planner keeps only the
// warnings about its own input, such as a declared rack that the cluster does not have.
package findings
