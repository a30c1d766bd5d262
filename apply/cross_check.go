package apply

import (
	"log/slog"
	"slices"

	"ballast/state"
)

// confirmedByOthers returns the items whose topics two brokers now show at least as healthy
// as the view does. The others wait for a later round. Items without a topic always pass.
//
// It comes right before a write. Gates decide on the view, which is one broker's answer from
// the start of the round. That broker can have lost its controller, and a slow request can
// have passed since.
func confirmedByOthers[T any](s *session, items []T, topicOf func(T) string) []T {
	topics := filter(mapSlice(items, topicOf), func(name string) bool { return s.view.Topic(name) != nil })
	if len(topics) == 0 {
		return items
	}
	topics = sortedUnique(topics)
	answers := s.Cluster.MetadataFromTwo(s.readCtx, s.view.liveBrokers(), topics)
	unconfirmed := map[string]bool{}
	for _, name := range topics {
		contradicts := func(answer *state.Snapshot) bool { return lostInSyncReplica(s.view.Topic(name), answer.Topic(name)) }
		if len(answers) == 0 || slices.ContainsFunc(answers, contradicts) {
			unconfirmed[name] = true
			slog.Debug("two brokers do not confirm the ISRs", "topic", name, "answers", len(answers))
		}
	}
	return filter(items, func(item T) bool { return !unconfirmed[topicOf(item)] })
}

// lostInSyncReplica reports whether a replica that was in sync is out of sync now. It also
// returns true if the answer lacks the topic or a partition.
func lostInSyncReplica(was, now *state.Topic) bool {
	if now == nil || len(now.Partitions) < len(was.Partitions) {
		return true
	}
	for i, p := range was.Partitions {
		for _, id := range outOfSync(&now.Partitions[i]) {
			if slices.Contains(p.ISR, id) {
				return true
			}
		}
	}
	return false
}
