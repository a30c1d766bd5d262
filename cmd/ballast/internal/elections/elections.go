package elections

import (
	"fmt"
	"slices"
	"strconv"

	"ballast/cmd/ballast/internal/failure"
	"ballast/internal/phrase"
	"ballast/internal/wildcard"
	"ballast/state"
)

// ChooseTopics returns the topics that match globs, or all without globs.
func ChooseTopics(snap *state.Snapshot, globs []string) (map[string]bool, error) {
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
			return nil, failure.New("No topic matches "+strconv.Quote(glob),
				"%sCheck the name, or leave out -topic for all topics.", failure.DidYouMean("%q", glob, names))
		}
	}
	return chosen, nil
}

// Describe describes the partitions that are not led by their preferred leader:
// those whose preferred leader can be elected, and the others with the reason.
func Describe(snap *state.Snapshot, chosen map[string]bool) (electable, blocked []string) {
	for _, t := range snap.Topics {
		if !chosen[t.Name] {
			continue
		}
		for _, p := range t.Partitions {
			if !p.NeedsElection() {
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
