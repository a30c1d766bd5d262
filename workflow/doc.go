// Package workflow leads from a directory to a changed cluster. It knows neither flags nor the
// terminal: a command passes Options and a View.
//
// Read workspace.go first: a Workspace holds the configuration, the connection and the journal. The
// stages follow each other, and each returns what the next one needs:
//
//	load.go     reads the configuration
//	observe.go  reads the cluster, or a snapshot file
//	plan.go     makes a plan; review.go and merge.go do that for a pull request and its merge
//	commits.go  chooses the commits that those two compare
//	apply.go    checks a plan and carries it out
//
// import.go writes a cluster into the configuration. check.go and drift.go read what the reports in package report need.
package workflow
