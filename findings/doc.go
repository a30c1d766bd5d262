// Package findings diagnoses a cluster with its configuration: what is broken, what a failure
// would do, disks that will fill, weak topics, and grants that cannot work. It does no I/O.
//
// status, check and drift show what Diagnose returns for the live cluster. A plan shows what
// Compare returns for the cluster without it and with it. So a rule is written once, as a
// function in the list in findings.go. Read that file first.
//
// Warnings about the work of a plan, such as a copy that cannot start, are in package planner.
package findings
