package workflow

import (
	"context"
	"strconv"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/internal/wildcard"
	"ballast/planner/findings"
	"ballast/state"
)

// ChooseTopics returns the set of topics that match the globs of `ballast elect -topic`. Without globs, it
// chooses all topics. A glob that matches no topic is an error.
func ChooseTopics(snap *state.Snapshot, globs []string) (map[string]bool, error) {
	names := make([]string, len(snap.Topics))
	for i, t := range snap.Topics {
		names[i] = t.Name
	}
	if len(globs) == 0 {
		return lists.Set(names), nil
	}
	chosen := map[string]bool{}
	for _, glob := range globs {
		found := false
		for _, name := range names {
			if wildcard.Match(glob, name) {
				found = true
				chosen[name] = true
			}
		}
		if !found {
			advice := phrase.DidYouMeanAs("%q", glob, names) + "Check the name, or leave out -topic for all topics."
			return nil, diag.Fail("No topic matches "+strconv.Quote(glob), "%s", advice)
		}
	}
	return chosen, nil
}

// Demoted returns the brokers that the configuration declares with leaders = false. Elections must not choose them.
func (c *Cluster) Demoted() (ids []state.BrokerID) {
	for _, b := range c.ws.declarations().Brokers {
		if b.NoLeaders {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// WarnOfReturningLeaders warns if a cancel has made a demoted broker a preferred leader again. For example, broker 1
// is demoted, and the move [1 2] -> [3 2] is cancelled. That restores [1 2], so the next election chooses broker 1.
//
// It does nothing if the metadata cannot be read.
func (c *Cluster) WarnOfReturningLeaders(ctx context.Context, cancelled []state.TopicPartition) {
	if len(cancelled) == 0 {
		return
	}
	if snap, err := c.Client.Metadata(ctx, nil); err == nil {
		c.ws.showFindings(findings.ReturningLeaders(c.ws.declarations(), snap, cancelled)...)
	}
}
