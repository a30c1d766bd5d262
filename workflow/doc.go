// Package workflow carries out commands: it loads the configuration, reads the cluster, plans and applies.
// It parses no flags and does not use the terminal. A command passes it Options and a View.
//
// Read workspace.go first: a Workspace holds the configuration, the connection and the journal. The
// stages follow each other, and each returns what the next one needs:
//
//	load.go     reads the configuration
//	observe.go  reads the cluster, or a snapshot file
//	plan.go     makes a plan; review.go and merge.go do that for a pull request and its merge
//	commits.go  chooses the commits that a review and a merge compare
//	apply.go    checks a plan and carries it out
//
// import.go writes a cluster into the configuration. check.go and drift.go read the inputs of the
// reports of the same names.
package workflow
