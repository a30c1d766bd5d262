package moves

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// SafeToCancel splits moves into those that can be cancelled, and those whose cancel would stop producers.
// A cancel drops all new replicas of a move. That includes a replica that is already in sync, and that the
// partition may now need to reach its min ISR.
//
// SafeToCancel also refuses a move that has taken over new replicas from an earlier move. Kafka's cancel would keep
// those replicas, and so raise the replication factor. See plans.RunningMove.Inherited for an example.
func SafeToCancel(s *session.Session, moves []plans.Move) (safe []plans.Move, refused []step.Left, err error) {
	if len(moves) == 0 {
		return nil, nil, nil
	}
	topics := lists.Map(moves, func(m plans.Move) string { return m.Topic })
	topics = lists.SortedUnique(topics)
	shown, err := s.ReadConfigs(lists.Map(topics, temporary.MinISRKey), nil)
	if err != nil {
		return nil, nil, err
	}
	// Any one answer can have a stale ISR, so a cancel must be safe according to all answers.
	// If too few brokers answer, the view decides alone, because a cancel must stay possible while brokers are down.
	answers := append(s.Cluster.MetadataFromTwo(s.ReadCtx, s.View.LiveBrokers(), topics), s.View.Snapshot)
	for _, m := range moves {
		if s.View.Inherited[m.Key()] != nil {
			const why = "its move was given a new target, so Kafka's cancel would leave too many replicas. Let it finish"
			refused = append(refused, refusedCancel(m, why))
			continue
		}
		minISR := shown[temporary.MinISRKey(m.Topic)].Number()
		stopsWrites := func(answer *state.Snapshot) bool {
			return cancelStopsWrites(s.View, m, answer.Partition(m.Key()), minISR)
		}
		firstUnsafe := slices.IndexFunc(answers, stopsWrites)
		if firstUnsafe < 0 {
			safe = append(safe, m)
			continue
		}
		stillInSync := len(afterCancel(m, answers[firstUnsafe].Partition(m.Key())).ISR)
		refused = append(refused, refusedCancel(m, fmt.Sprintf(
			"it would keep only %s in sync, and could refuse writes with acks=all. "+
				"Start its brokers, or lower the topic's min.insync.replicas to %d",
			phrase.Count(stillInSync, "replica"), stillInSync)))
	}
	return safe, refused, nil
}

// SpareRepairs picks out the moves that a cancel should spare: the running repairs of partitions that refuse writes.
// It returns all remaining moves as others. An error means that the command must stop.
func SpareRepairs(
	s *session.Session, moves []plans.Move,
) (others []plans.Move, repairs []state.TopicPartition, err error) {
	topics := lists.SortedUnique(lists.Map(moves, func(m plans.Move) string { return m.Topic }))
	shown, err := s.ReadConfigs(lists.Map(topics, temporary.MinISRKey), nil)
	if err != nil {
		return nil, nil, err
	}
	for _, m := range moves {
		p := s.View.Partition(m.Key())
		// A cancel cannot be undone. So if the min ISR is unknown, assume that writes need all replicas.
		minISR := cmp.Or(shown[temporary.MinISRKey(m.Topic)].Number(), len(m.Before))
		if p.InFlight() && plans.RestoresWrites(s.View.Snapshot, p, m.After, minISR) {
			repairs = append(repairs, m.Key())
		} else {
			others = append(others, m)
		}
	}
	return others, repairs, nil
}

// cancelStopsWrites reports whether a partition accepts writes with acks=all only because of the replicas
// that its move adds. If minISR is 0, it is unknown, and the worst case is assumed.
//
// It returns false if a cancel would leave no replica in sync. The function Cancel, or Kafka itself, refuses such a
// cancel with a more exact reason.
func cancelStopsWrites(v *session.View, m plans.Move, p *state.Partition, minISR int) bool {
	if p == nil {
		return false
	}
	after := afterCancel(m, p)
	switch {
	case len(after.ISR) == len(p.ISR):
		return false
	case len(after.ISR) == 0:
		return false
	case minISR == 0: // In the worst case, writes need all replicas.
		return len(after.ISR) < len(after.Replicas)
	}
	return v.Writable(p, minISR) && !v.Writable(after, minISR)
}

// afterCancel returns the state that a partition would have if its move were cancelled now.
func afterCancel(m plans.Move, p *state.Partition) *state.Partition {
	added := state.Without(m.After, m.Before)
	return &state.Partition{Replicas: m.Before, ISR: state.Without(p.ISR, added), Leader: p.Leader}
}
