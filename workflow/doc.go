// Package workflow carries out commands: it loads the configuration, reads the cluster, plans and applies.
// It parses no flags and does not use the terminal.
//
// Each command is one function that takes [Options], such as [Plan], [Review], [Drift] and [Apply]. It opens
// and closes what it needs, and makes all of its checks. To apply exactly the plan that was reviewed:
//
//	o := workflow.Options{Dir: "prod"}
//	planned := workflow.Plan(ctx, o)
//	if planned.Plan.Errored {
//		return // Plan returns no error. The plan's diagnostics say what is wrong.
//	}
//	applied, err := workflow.Apply(ctx, o, workflow.ApplyRequest{ExpectDigest: planned.Plan.Digest, AutoApprove: true})
//
// Here, Apply plans again, and refuses to start if the new plan has another digest.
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
