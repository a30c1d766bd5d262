// Package workflow carries out commands: it loads the configuration, reads the cluster, plans and applies.
// It parses no flags and does not use the terminal.
//
// Each command is one function that takes [Options], such as [Plan], [Review], [Drift] and [Apply]. It opens
// and closes what it needs, and makes all of its checks. To apply a plan once somebody has approved it:
//
//	applied, err := workflow.Apply(ctx, workflow.Options{Dir: "prod"}, workflow.ApplyRequest{Show: show, Confirm: ask})
//
// Such an approval covers a loss of records only if Options.Targets names it. To ask for other losses, set ConfirmLoss.
//
// To apply a plan that was reviewed earlier, save it with [ballast/planner/plans.Encode], and set PlanFile.
//
// To use an embedded cluster, start one with [ballast/state/sandbox.Start], and put its addresses into
// Options.Connect.Bootstrap.
//
// Read apply.go first. The files belong to these subjects:
//
//	every command     options.go, workspace.go; suggest.go and situation.go fit the commands that messages print
//	configuration     load.go, validate.go, init.go, import.go
//	connection        connect.go, connect_options.go, cluster.go, controller.go, barrier.go
//	reading           observe.go, facts.go, traffic.go, disagreements.go
//	journal           journal.go, journal_choice.go, holder.go, first_lock.go
//	planning          plan.go, teams.go, refusals.go, earlier_runs.go, windows.go
//	applying          apply.go, apply_*.go, rehearsal.go, pause.go, elect.go
//	reviews and jobs  review.go, merge.go; commits.go, rewritten.go and unapplied.go choose their commits
//	comments          comments.go, delivery.go
//	reports           read.go, check.go, drift.go, history.go
//	consumer groups   groups.go, consumers.go, reset_*.go
package workflow
