package session

import (
	"log/slog"
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// maxCrossCheckTopics limits the topics per request, and so the memory that the two responses take.
const maxCrossCheckTopics = 500

// ConfirmedByOthers double-checks the session's view right before a write. It asks two brokers about the
// items' topics, and returns the items for which neither contradicts the view's ISRs. The caller leaves
// the other items for a later round. In a cluster with one live broker, that broker alone confirms.
//
// An item always passes if the view lacks its topic, because there are no ISRs to confirm. Examples are the creation of
// a topic, and a throttle, for which topicOf returns "".
//
// Gates decide on the view, which is a single broker's response from the start of the round. That broker may
// have lost contact with the controller, or the ISRs may have changed during a slow request.
func ConfirmedByOthers[T any](s *Session, items []T, topicOf func(T) string) []T {
	topics := lists.Filter(lists.Map(items, topicOf), func(name string) bool { return s.View.Topic(name) != nil })
	confirmed := confirmedTopics(s, topics)
	return lists.Filter(items, func(item T) bool {
		name := topicOf(item)
		return confirmed[name] || s.View.Topic(name) == nil
	})
}

// AllConfirmedByOthers is like ConfirmedByOthers, for a write that affects every topic. It reports whether two
// brokers confirm all ISRs of the view.
func AllConfirmedByOthers(s *Session) bool {
	topics := s.View.TopicNames()
	confirmed := confirmedTopics(s, topics)
	return lists.All(topics, func(name string) bool { return confirmed[name] })
}

// confirmedTopics returns the topics whose ISRs two brokers confirm. It returns none if too few respond.
func confirmedTopics(s *Session, topics []string) map[string]bool {
	confirmed := map[string]bool{}
	for chunk := range slices.Chunk(lists.SortedUnique(topics), maxCrossCheckTopics) {
		responses := s.Cluster.MetadataFromTwo(s.ReadCtx, s.View.LiveBrokers(), chunk)
		if len(responses) == 0 {
			slog.Debug("two brokers do not confirm the ISRs", "responses", 0)
			// The failed request may have taken long, so the responses about earlier chunks are stale too.
			return nil
		}
		for _, name := range chunk {
			contradicts := func(other *state.Snapshot) bool { return contradictsISRs(s.View.Topic(name), other.Topic(name)) }
			if slices.ContainsFunc(responses, contradicts) {
				slog.Debug("two brokers do not confirm the ISRs", "topic", name)
				continue
			}
			confirmed[name] = true
		}
	}
	return confirmed
}

// contradictsISRs reports whether a broker's response about a topic contradicts the view. A different topic id or
// number of partitions is also a contradiction, because the gates have not checked partitions that the view lacks.
func contradictsISRs(viewed, response *state.Topic) bool {
	if response == nil || viewed.HasDifferentID(response) || len(response.Partitions) != len(viewed.Partitions) {
		return true
	}
	for i := range viewed.Partitions {
		if !confirmsISR(&viewed.Partitions[i], &response.Partitions[i]) {
			return true
		}
	}
	return false
}

// confirmsISR reports whether a gate's decision about a partition still holds after a broker's response. It holds if
// the response shows all replicas in sync, or the same ISR as the view.
//
// Any other ISR needs a new decision, even a larger one. For example, a run restores the min ISR of [1 2 3] from 2
// to 3. The view shows the ISR [1]. Writes seem to fail already, so the gate lets the restore pass.
//   - If the response shows the ISR [1 2], writes do work, and the restore would stop them.
//   - If the response shows the ISR [1 2 3], writes work both before and after the restore.
func confirmsISR(viewed, response *state.Partition) bool {
	return len(response.OutOfSync()) == 0 || state.SameSet(response.ISR, viewed.ISR)
}
