package session

import (
	"log/slog"
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// ConfirmedByOthers returns the items whose topics have the same ISRs on two brokers as in
// the view, or full ones. The others wait for a later round. Items without a topic always pass.
//
// It comes right before a write. Gates decide on the view, which is one broker's answer from
// the start of the round. That broker can have lost its controller, and a slow request can
// have passed since.
func ConfirmedByOthers[T any](s *Session, items []T, topicOf func(T) string) []T {
	topics := lists.Filter(lists.Map(items, topicOf), func(name string) bool { return s.View.Topic(name) != nil })
	if len(topics) == 0 {
		return items
	}
	topics = lists.SortedUnique(topics)
	answers := s.Cluster.MetadataFromTwo(s.ReadCtx, s.View.LiveBrokers(), topics)
	unconfirmed := map[string]bool{}
	for _, name := range topics {
		contradicts := func(answer *state.Snapshot) bool { return contradictsISRs(s.View.Topic(name), answer.Topic(name)) }
		if len(answers) == 0 || slices.ContainsFunc(answers, contradicts) {
			unconfirmed[name] = true
			slog.Debug("two brokers do not confirm the ISRs", "topic", name, "answers", len(answers))
		}
	}
	return lists.Filter(items, func(item T) bool { return !unconfirmed[topicOf(item)] })
}

// contradictsISRs reports whether an answer has an ISR that is neither full nor as in the view.
// A larger one counts, too: gates do not protect a partition that seems to refuse writes already.
// It also returns true if the two differ in the topic's id or in its number of partitions, since
// gates have not seen a partition that the view lacks.
func contradictsISRs(viewed, answer *state.Topic) bool {
	if answer == nil || viewed.HasDifferentID(answer) || len(answer.Partitions) != len(viewed.Partitions) {
		return true
	}
	for i := range viewed.Partitions {
		p := &answer.Partitions[i]
		if len(p.OutOfSync()) > 0 && !state.SameSet(p.ISR, viewed.Partitions[i].ISR) {
			return true
		}
	}
	return false
}
