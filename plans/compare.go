package plans

import (
	"fmt"
	"maps"
	"slices"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/state"
)

// Verdict says what a difference between plans means for an approval.
type Verdict string

// The verdicts.
const (
	NeedsReview   Verdict = "needs review"
	PlacementOnly Verdict = "placement only" // the same change, with replicas or leaders on other brokers
	AlreadyDone   Verdict = "already done"   // approved, and no longer part of the plan
)

// Difference is one way in which a plan differs from the approved ones. Text is
// a sentence without its full stop: `topic "a" would also be created`.
type Difference struct {
	Verdict Verdict
	Text    string
}

// Compare returns how a plan differs from a reviewed one, by the rules of Approved.
func Compare(reviewed, now *Plan) []Difference {
	if reviewed.Cluster.ID != now.Cluster.ID {
		text := fmt.Sprintf("the plan is for cluster %q, and the approved one was for cluster %q", now.Cluster.ID, reviewed.Cluster.ID)
		return []Difference{{Verdict: NeedsReview, Text: text}}
	}
	var differences []Difference
	add := func(verdict Verdict, texts ...string) {
		for _, text := range texts {
			differences = append(differences, Difference{Verdict: verdict, Text: text})
		}
	}
	requests := now.Requests()
	open := map[Address]int64{}
	for address := range requests {
		if reviewed.Scope.Has(address) {
			open[address] = 0
		}
	}
	approved := NewApproved()
	approved.Add(reviewed, open)
	exceeded := approved.Exceeded(now)
	for _, address := range slices.Sorted(maps.Keys(exceeded)) {
		add(NeedsReview, exceeded[address]...)
	}
	for _, d := range now.Diagnostics {
		if d.Severity == config.SeverityError && !reviewed.Errored {
			add(NeedsReview, "the plan has a new error: "+d.Summary)
		}
	}
	for i := range now.Changes {
		c := &now.Changes[i]
		if n := otherPlacements(approved.shown[c.Topic], c); n > 0 && exceeded[TopicAddress(c.Topic)] == nil {
			add(PlacementOnly, fmt.Sprintf("%s of topic %q would have other replicas or leaders", phrase.Count(n, "partition"), c.Topic))
		}
	}
	for _, address := range slices.Sorted(maps.Keys(reviewed.Requests())) {
		if requests[address] == nil {
			add(AlreadyDone, address.Words()+" no longer needs a change")
		}
	}
	return differences
}

// otherPlacements counts the partitions that get other lists than in the reviews.
func otherPlacements(reviewed []*Change, now *Change) int {
	lists := map[int32][]state.BrokerID{}
	for _, c := range reviewed {
		for _, a := range c.Assignments {
			lists[a.Partition] = a.After
		}
	}
	n := 0
	for _, a := range now.Assignments {
		if !slices.Equal(a.After, lists[a.Partition]) {
			n++
		}
	}
	return n
}
