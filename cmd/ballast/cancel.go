package main

import (
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/cmd/ballast/internal/render"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow"
)

func cancelCommand() *cli.Command {
	return &cli.Command{
		Name:  "cancel",
		Usage: "cancel moves in progress",
		Description: "Cancels the moves that ballast started, and restores the throttles. Incomplete copies are deleted.\n" +
			"Finished moves are not undone. A repair continues if its partition refuses writes, unless you pass\n" +
			"-all.\n\n" +
			"If an apply is running, cancel asks it to stop, and waits for up to 2 minutes. `apply -changed` does\n" +
			"not restart cancelled moves. `ballast drift` reports their change as not applied.\n\n" +
			"Examples:\n" +
			"  ballast cancel prod\tcancel the moves of ballast\n" +
			"  ballast cancel -all prod\tcancel moves of other tools, too",
		Flags: writeFlags(
			boolFlag("all", "also cancel urgent repairs, and moves of other tools"),
			fullFlag(),
		),
		Action: runCancel,
	}
}

func runCancel(c *cli.Context) error {
	cluster, err := workflow.Open(c.Context, optionsOf(c, pathArgument(c)))
	if err != nil {
		return err
	}
	defer cluster.Close()
	if err := cluster.RequireController(c.Context); err != nil {
		return err
	}
	if err := confirmCancel(c, cluster); err != nil {
		return err
	}
	cancelMoves := func(ctx context.Context, env apply.Env) (apply.CancelResult, error) {
		return apply.Cancel(ctx, withStopTimeout(env), c.Bool("all"))
	}
	result, err := runOn(c, cluster, onlyWarnings(c), cancelMoves)
	if err != nil {
		return err
	}
	// The cluster may have changed by now. So each step runs even if another fails, and the errors are printed last.
	printErr := render.CancelResult(c.App.Writer, result, textOptions(c))
	cancelledChanges, markErr := cluster.MarkCancelledChanges(context.WithoutCancel(c.Context))
	listErr := render.CancelledChanges(c.App.ErrWriter, cancelledChanges, textOptions(c))
	cluster.WarnOfReturningLeaders(c.Context, result.Canceled)
	result.Exit = printErrorsAfterWrites(c, result.Exit, printErr, markErr, listErr)
	return exitWithResult(c, result.Exit, result)
}

// confirmCancel shows the moves in progress and asks for confirmation.
func confirmCancel(c *cli.Context, cluster *workflow.Cluster) error {
	if c.Bool("auto-approve") {
		return nil
	}
	readBegan := time.Now()
	moves, err := cluster.Client.Reassignments(c.Context)
	// Go on if ballast lacks the right to list reassignments. apply.Cancel then cancels none of them, so only log
	// dir moves need confirmation. With -all, apply.Cancel refuses to run.
	if err != nil && !state.CauseOf(err).IsDenial() {
		return workflow.ReadError(c.Context, err)
	}
	snap, err := cluster.Client.Snapshot(c.Context)
	if err != nil {
		return workflow.ReadError(c.Context, err)
	}
	holder, holderErr := cluster.Journal.HeldBy(c.Context)
	if holder != nil {
		printNotice(c, "This run will be stopped: %s", holder)
	}
	dirMoves := plans.LogDirMovesInFlight(snap)
	if len(moves)+len(dirMoves) == 0 {
		// There is nothing to cancel yet. Ask anyway if another run could start moves before this command gets the lock.
		mayBeLocked := holder != nil || holderErr != nil
		waitsForLock := c.Duration("lock-timeout") > 0 // Another run can take the lock even if it is free now.
		if mayBeLocked || waitsForLock {
			return confirm(c, "No move is in progress. "+
				"Stop the run that holds the lock, and cancel any moves that it starts in the meantime?")
		}
		return nil
	}
	recorded, err := cluster.Journal.ReadAsOf(c.Context, readBegan)
	if err != nil {
		return fail("Cannot read the journal", "%v", err)
	}
	knowsOwnMoves := cluster.Journal.KnowsOwnMoves
	toCancel, cancelledRepairs := listMoves(c, moves, snap, recorded, knowsOwnMoves)
	for _, m := range dirMoves {
		ours := recorded.HasLogDirMove(m.Request())
		if ours || c.Bool("all") {
			toCancel++
		}
		printNotice(c, "  %s (%s)", render.LogDirMoveWords(m), render.StartedBy(ours, knowsOwnMoves))
	}
	fmt.Fprintln(c.App.ErrWriter)
	if len(cancelledRepairs) > 0 {
		printNotice(c, "After the cancel, writes to %s keep failing, and the repair must copy everything again.",
			phrase.List("%s", cancelledRepairs))
	}
	return confirm(c, fmt.Sprintf("Cancel %d of these %d moves on %s?", toCancel, len(moves)+len(dirMoves), cluster))
}

// listMoves shows the moves between brokers, and returns how many the command would cancel. It also returns the
// partitions that refuse writes and whose repair would be cancelled.
func listMoves(
	c *cli.Context, moves []state.OngoingReassignment, snap *state.Snapshot, recorded *journal.State, knowsOwnMoves bool,
) (toCancel int, cancelledRepairs []state.TopicPartition) {
	minISR := snap.MinISRs()
	inherited := recorded.InheritedCopies(snap)
	for _, m := range moves {
		p := snap.Partition(m.TopicPartition)
		target := state.Without(m.Replicas, m.Removing)
		ours := recorded.OwnsMove(m.TopicPartition, target)
		isRepair := p != nil && plans.RestoresWrites(snap, p, target, minISR[m.Topic])
		isRetargeted := inherited[m.TopicPartition] != nil // The move has taken over copies from an earlier move.
		note := ""
		switch {
		case isRetargeted:
			note = "; continues, because it was given a new target"
		case isRepair && c.Bool("all"):
			cancelledRepairs = append(cancelledRepairs, m.TopicPartition)
			toCancel++
		case isRepair:
			note = "; continues, because it restores writes"
		case ours || c.Bool("all"):
			toCancel++
		}
		printNotice(c, "  %s (%s%s)", render.MoveWords(m), render.StartedBy(ours, knowsOwnMoves), note)
	}
	return toCancel, cancelledRepairs
}
