package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/urfave/cli/v2"

	"ballast/apply"
	"ballast/cmd/ballast/internal/render"
	"ballast/plans"
)

func cancelCommand() *cli.Command {
	return &cli.Command{
		Name:  "cancel",
		Usage: "cancel moves in progress",
		Description: "Cancels the moves that ballast started and restores the throttles. The journal in DIR lists\n" +
			"them. Incomplete copies are deleted. Finished moves are not undone.\n\n" +
			"Examples:\n" +
			"  ballast cancel prod\tcancel the moves of ballast\n" +
			"  ballast cancel -all prod\tcancel moves of other tools, too",
		Flags: writeFlags(
			boolFlag("all", "cancel moves of other tools, too"),
		),
		Action: runCancel,
	}
}

func runCancel(c *cli.Context) error {
	l, err := openLive(c, directory(c))
	if err != nil {
		return err
	}
	defer l.close()
	if err := confirmCancel(c, l); err != nil {
		return err
	}
	o := eventView(c)
	o.Quiet = o.Quiet || !o.JSON // the result has the rest
	result, err := runInterruptibly(c, l, o, func(ctx context.Context, env apply.Env) (apply.CancelResult, error) {
		return apply.Cancel(ctx, env, c.Bool("all"))
	})
	if err != nil {
		return err
	}
	return afterWrites(c, result.Exit, render.CancelResult(c.App.Writer, result, l.view(c)))
}

// confirmCancel shows the moves in progress and asks for confirmation.
func confirmCancel(c *cli.Context, l *live) error {
	if c.Bool("auto-approve") {
		return nil
	}
	moves, err := l.Reassignments(c.Context)
	if err != nil {
		return notRead(c, err)
	}
	snap, err := l.Snapshot(c.Context)
	if err != nil {
		return notRead(c, err)
	}
	dirMoves := plans.LogDirMovesInFlight(snap)
	if len(moves)+len(dirMoves) == 0 {
		return nil
	}
	memory, err := readJournal(c.Context, l.journal)
	if err != nil {
		return fail("Cannot read the journal", "%v", err)
	}
	chosen := 0
	for _, m := range moves {
		if memory.HasMove(m.Topic, m.Partition) || c.Bool("all") {
			chosen++
		}
		fmt.Fprintf(c.App.ErrWriter, "  %s (started by %s)\n", render.MoveWords(m), render.By(memory.HasMove(m.Topic, m.Partition)))
	}
	for _, m := range dirMoves {
		ours := memory.HasLogDirMove(m.Request())
		if ours || c.Bool("all") {
			chosen++
		}
		fmt.Fprintf(c.App.ErrWriter, "  %s (started by %s)\n", render.LogDirMoveWords(m), render.By(ours))
	}
	fmt.Fprintln(c.App.ErrWriter)
	return confirm(c, fmt.Sprintf("Cancel %d of these %d moves on cluster %s?", chosen, len(moves)+len(dirMoves), strconv.Quote(l.ClusterID())))
}
