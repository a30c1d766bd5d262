// Package findings diagnoses a cluster and its configuration: what is broken, what a failure
// would do, disks that will fill, and declarations that cannot work. It also says what a change does
// to the clients of a topic. It does no I/O.
//
// The commands status, check and drift show what Diagnose returns for the live cluster. A plan shows what
// Compare returns for the cluster before and after the plan. So a rule is written once, as a function in
// the list in findings.go. Read that file first. The rules about the change of a topic are listed in
// change_warnings.go, and Usage in applications.go knows who uses a topic.
//
// The planner also reports facts about what it could not achieve, such as a broker that stays
// uneven. placement.go and balance.go turn these facts into findings.
//
// Each code is listed in config/diag/codes.go and docs/reference/warnings.md. Package planner keeps only the
// warnings about its own input, such as a declared rack that the cluster does not have.
package findings
