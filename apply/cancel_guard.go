package apply

import (
	"fmt"
	"slices"

	"ballast/apply/temporary"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// safeToCancel refuses the moves whose cancel would stop producers. A cancel drops all new
// replicas, also one that is in sync and that the partition has come to depend on.
func (s *session) safeToCancel(moves []plans.Move) (safe []plans.Move, refused []Left, err error) {
	if len(moves) == 0 {
		return nil, nil, nil
	}
	topics := mapSlice(moves, func(m plans.Move) string { return m.Topic })
	topics = sortedUnique(topics)
	shown, err := s.readConfigs(mapSlice(topics, temporary.MinISRKey), nil)
	if err != nil {
		return nil, nil, err
	}
	answers := append(s.Cluster.MetadataFromTwo(s.readCtx, s.view.liveBrokers(), topics), s.view.Snapshot)
	for _, m := range moves {
		minISR := shown[temporary.MinISRKey(m.Topic)].number()
		stopsWrites := func(answer *state.Snapshot) bool {
			return s.view.cancelStopsWrites(m, answer.Partition(m.Key()), minISR)
		}
		at := slices.IndexFunc(answers, stopsWrites)
		if at < 0 {
			safe = append(safe, m)
			continue
		}
		left := len(afterCancel(m, answers[at].Partition(m.Key())).ISR)
		refused = append(refused, refusedCancel(m, fmt.Sprintf(
			"it would keep only %s in sync, and could refuse writes with acks=all. "+
				"Start its brokers, or lower the topic's min.insync.replicas to %d",
			phrase.Count(left, "replica"), left)))
	}
	return safe, refused, nil
}

// cancelStopsWrites reports whether a partition accepts writes with acks=all only because of
// the replicas that its move adds. A min ISR of 0 is unknown.
func (v *view) cancelStopsWrites(m plans.Move, p *state.Partition, minISR int) bool {
	if p == nil {
		return false
	}
	after := afterCancel(m, p)
	switch {
	case len(after.ISR) == len(p.ISR):
		return false
	case len(after.ISR) == 0:
		return false // no min ISR helps: cancelMoves or Kafka refuses this
	case minISR == 0:
		return len(after.ISR) < len(after.Replicas)
	}
	return v.Writable(p, minISR) && !v.Writable(after, minISR)
}

// afterCancel returns a partition with only the replicas from before its move.
func afterCancel(m plans.Move, p *state.Partition) *state.Partition {
	added := state.Without(m.After, m.Before)
	return &state.Partition{Replicas: m.Before, ISR: state.Without(p.ISR, added), Leader: p.Leader}
}
