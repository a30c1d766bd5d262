package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"ballast/apply"
	"ballast/cmd/ballast/internal/failure"
	"ballast/cmd/ballast/internal/flow"
	"ballast/cmd/ballast/internal/render"
	"ballast/internal/phrase"
	"ballast/internal/wildcard"
	"ballast/state"
)

func electCommand() *cli.Command {
	return &cli.Command{
		Name:  "elect",
		Usage: "give partitions back to their preferred leaders",
		Description: "Elects the preferred leader of every partition that another replica leads, if it is in sync. No data\n" +
			"is copied. The elections setting of the apply block limits the rate.\n\n" +
			"Examples:\n" +
			"  ballast elect prod\tall topics\n" +
			"  ballast elect -topic 'orders*' prod\tsome topics",
		Flags: writeFlags(
			listFlag("topic", "elect leaders only of topics that match `GLOB` (repeatable)"),
		),
		Action: runElect,
	}
}

func runElect(c *cli.Context) error {
	ws, err := openWorkspace(c, pathArgument(c), "apply")
	if err != nil {
		return err
	}
	defer ws.Close()
	snap, err := ws.Client.Metadata(c.Context, nil)
	if err != nil {
		return flow.ReadError(c.Context, err)
	}
	chosen, err := chooseTopics(snap, c.StringSlice("topic"))
	if err != nil {
		return err
	}
	if n, err := confirmElections(c, snap, chosen); err != nil || n == 0 {
		return err
	}
	result, err := runInterruptibly(c, ws, eventOptions(c), func(ctx context.Context, env apply.Env) (apply.ElectResult, error) {
		return apply.Elect(ctx, env, func(topic string) bool { return chosen[topic] }, ws.Loaded.Desired.Apply.Elections)
	})
	if err != nil {
		return err
	}
	return afterWrites(c, result.Exit, render.ElectResult(c.App.Writer, result, textOptions(c)))
}

// chooseTopics returns the topics that match globs, or all without globs.
func chooseTopics(snap *state.Snapshot, globs []string) (map[string]bool, error) {
	chosen := map[string]bool{}
	names := make([]string, len(snap.Topics))
	for i, t := range snap.Topics {
		names[i] = t.Name
		chosen[t.Name] = len(globs) == 0
	}
	for _, glob := range globs {
		found := false
		for _, name := range names {
			if wildcard.Match(glob, name) {
				found = true
				chosen[name] = true
			}
		}
		if !found {
			return nil, fail("No topic matches "+strconv.Quote(glob),
				"%sCheck the name, or leave out -topic for all topics.", failure.DidYouMean("%q", glob, names))
		}
	}
	return chosen, nil
}

// confirmElections shows the partitions that other replicas lead and asks for
// confirmation. It returns how many preferred leaders can be elected.
func confirmElections(c *cli.Context, snap *state.Snapshot, chosen map[string]bool) (int, error) {
	electable, blocked := describeElections(snap, chosen)
	if lines := slices.Concat(electable, blocked); len(lines) > 0 {
		fmt.Fprintln(c.App.ErrWriter, phrase.Lines(lines, 20))
	}
	switch {
	case len(electable)+len(blocked) == 0:
		_, err := fmt.Fprintln(c.App.Writer, "Every partition is led by its preferred leader.")
		return 0, err
	case len(electable) == 0:
		return 0, fail("No preferred leader can be elected now",
			"Nothing was written. Start the brokers that are down, wait until their replicas are in sync, and run `ballast elect` again.")
	case c.Bool("auto-approve"):
		return len(electable), nil
	}
	fmt.Fprintln(c.App.ErrWriter)
	return len(electable), confirm(c, fmt.Sprintf("Elect %s on cluster %s?",
		phrase.Count(len(electable), "preferred leader"), strconv.Quote(snap.ClusterID)))
}

// describeElections describes the partitions that are not led by their preferred leader:
// those whose preferred leader can be elected, and the others with the reason.
func describeElections(snap *state.Snapshot, chosen map[string]bool) (electable, blocked []string) {
	for _, t := range snap.Topics {
		if !chosen[t.Name] {
			continue
		}
		for _, p := range t.Partitions {
			stable := p.Leader != state.NoLeader && !p.InFlight()
			if !stable || len(p.Replicas) == 0 || p.Leader == p.Replicas[0] {
				continue
			}
			name := fmt.Sprintf("  %s-%d: ", phrase.Safe(t.Name), p.ID)
			preferred := p.Replicas[0]
			switch b := snap.Broker(preferred); {
			case b == nil || !b.Alive:
				blocked = append(blocked, name+fmt.Sprintf("keeps leader %d, because broker %d is down", p.Leader, preferred))
			case !slices.Contains(p.ISR, preferred):
				blocked = append(blocked, name+fmt.Sprintf("keeps leader %d, because the replica on broker %d is out of sync",
					p.Leader, preferred))
			default:
				electable = append(electable, name+fmt.Sprintf("leader %d -> %d", p.Leader, preferred))
			}
		}
	}
	return electable, blocked
}
