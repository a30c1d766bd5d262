// Package workflow carries out commands: it loads the configuration, reads the cluster, plans and applies.
// It parses no flags and does not use the terminal.
//
// Each command is one function that takes [Options], such as [Plan], [Review], [Drift] and [Apply]. It opens
// and closes what it needs, and makes all of its checks. To apply a plan once somebody has approved it:
//
//	applied, err := workflow.Apply(ctx, workflow.Options{Dir: "prod"}, workflow.ApplyRequest{Show: show, Confirm: ask})
//
// To apply a plan that was reviewed earlier, save it with [ballast/planner/plans.Encode], and set PlanFile.
//
// To use an embedded cluster, start one with [ballast/state/sandbox.Start], and put its addresses into
// Options.Connect.Bootstrap.
//
// Read apply.go first. These are the main stages:
//
//	load.go     reads the configuration
//	observe.go  reads the cluster, or a snapshot file
//	commits.go  chooses the commits that a review and a merge compare
//	plan.go     makes a plan; review.go and merge.go do that for a pull request and its merge
//	apply.go    checks a plan and carries it out
//
// import.go writes a cluster into the configuration. check.go, drift.go and read.go read the inputs of the
// reports.
package workflow
