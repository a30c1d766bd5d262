// Package findings diagnoses a cluster with its configuration: what is broken, what a failure
// would do, disks that will fill, and declarations that cannot work. It also says what a change does
// to the clients of a topic. It does no I/O.
//
// status, check and drift show what Diagnose returns for the live cluster. A plan shows what
// Compare returns for the cluster without it and with it. So a rule is written once, as a
// function in the list in findings.go. Read that file first. The rules about the change of a topic
// are listed in changes.go, and Usage in applications.go knows who uses a topic.
//
// Each code is listed in config/diag/warnings.go and docs/monitoring.md. Warnings about what the
// planner could not achieve, such as a broker that stays uneven, are in package planner.
package findings
