package moves

import (
	"slices"

	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file is about brokers whose metadata lacks recent writes. It tells whether a broker has learned of a move, and
// which moves are too urgent to wait for such brokers.

var (
	_ step.Placer = (*Reassign)(nil)
	_ step.Urgent = (*Reassign)(nil)
)

// Receivers implements step.Placer.
func (k *Reassign) Receivers(t *step.Task) []state.BrokerID { return k.byTask[t].receivers }

// IsShown implements step.Placer. During and after a move, Kafka lists the target replicas first. For example,
// it shows the running move [1 2 3] -> [1 2 4] as [1 2 4 3].
func (k *Reassign) IsShown(t *step.Task, topic *state.Topic) bool {
	if int(t.Move.Partition) >= len(topic.Partitions) {
		return false
	}
	replicas := topic.Partitions[t.Move.Partition].Replicas
	target := t.Move.After
	if len(k.Receivers(t)) == 0 {
		// The move only reorders or drops replicas, so a prefix proves nothing. In [1 2 3] -> [1 2], the old list
		// already begins with the target.
		return slices.Equal(replicas, target)
	}
	// The old list lacks the receivers. So a list that begins with the target's brokers, in any order, is a new one.
	return len(replicas) >= len(target) && state.SameSet(replicas[:len(target)], target)
}

// IsUrgent implements step.Urgent. A move is urgent if it repairs a partition that refuses writes.
func (k *Reassign) IsUrgent(t *step.Task) bool { return restoresWrites(k.session, k.spec, *t.Move) }

// warnOfUnconfirmed warns of the moves that start before the brokers show their throttle. Such a move is always a
// repair, because throttles.inPlace lets only urgent moves start that early.
func (t *throttles) warnOfUnconfirmed(starting []*move) {
	early := lists.Filter(starting, func(m *move) bool { return !t.isConfirmed(m) })
	if len(early) > 0 {
		t.session.Warn("Repairing %s now, to restore writes. Kafka has accepted the throttle, "+
			"but brokers do not show it yet", phrase.List("%s", lists.Map(early, (*move).Name)))
	}
}
