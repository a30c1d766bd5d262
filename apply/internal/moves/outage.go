package moves

import (
	"slices"

	"github.com/dustin/go-humanize/english"

	"ballast/apply/event"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file reports the end of an outage: the moment at which all repaired partitions accept writes again.

// isReplacedOrUnrelated reports whether m is an earlier run's move that the plan replaces or that -target excludes.
func (m *move) isReplacedOrUnrelated() bool {
	isReplaced := m.later != nil
	return isReplaced || m.Unrelated
}

// findOutage returns the partitions that refuse writes with acks=all, and that accept them after their moves.
func (k *Reassign) findOutage() (partitions []state.TopicPartition) {
	for m := range k.queue.all() {
		if !m.isReplacedOrUnrelated() && k.endsOutage(m) {
			partitions = append(partitions, m.Partition())
		}
	}
	slices.SortFunc(partitions, state.TopicPartition.Compare)
	return partitions
}

// endsOutage reports whether the partition of m refuses writes now, and will accept them once m has finished.
//
// More online replicas are not always enough. With a min ISR of 3, a move that raises their number from 1 to 2 passes
// restoresWrites, but the partition still refuses writes.
func (k *Reassign) endsOutage(m *move) bool {
	if !restoresWrites(k.session, k.spec, *m.Move) {
		return false
	}
	view := k.session.View
	onlineAfterMove := view.Online(view.Partition(m.Partition()), m.Move.After)
	required := view.RequiredISR(&state.Partition{Replicas: m.Move.After}, minISRDuringMoves(k.session, k.spec, m.Topic))
	return len(onlineAfterMove) >= required
}

// reportEndOfOutage emits one event as soon as all partitions in k.outage accept writes.
func (k *Reassign) reportEndOfOutage() {
	refusesWrites := func(tp state.TopicPartition) bool {
		return !k.acceptsWrites(tp, minISRDuringMoves(k.session, k.spec, tp.Topic))
	}
	if len(k.outage) == 0 || slices.ContainsFunc(k.outage, refusesWrites) {
		return
	}
	message := "Writes work again on " + phrase.List("%s", k.outage)
	if k.allAcceptWrites() {
		message = "All partitions accept writes again"
	}
	if left := k.copiesLeft(); left > 0 {
		message += ". " + english.Plural(left, "copy is", "copies are") + " left"
	}
	k.session.Emit(event.Event{Kind: event.WritesRestored, Partitions: k.outage, Message: message})
	k.outage = nil
}

// acceptsWrites reports whether a partition is known to accept writes with acks=all. If minISR is 0, which means
// unknown, all replicas must be in sync.
func (k *Reassign) acceptsWrites(tp state.TopicPartition, minISR int) bool {
	p := k.session.View.Partition(tp)
	if p == nil || p.Leader == state.NoLeader {
		return false
	}
	if minISR == 0 {
		minISR = len(p.Replicas)
	}
	return k.session.View.Writable(p, k.spec.MinISROn(p.Leader, tp.Topic, minISR))
}

// allAcceptWrites reports whether every partition of the cluster is known to accept writes with acks=all.
// It goes by each topic's regular min ISR, even while ballast has lowered that value temporarily. A topic whose min
// ISR is unknown is missing from k.health.MinISR, and so gets the value 0.
func (k *Reassign) allAcceptWrites() bool {
	for tp := range k.session.View.Partitions {
		if !k.acceptsWrites(tp, k.health.MinISR[tp.Topic]) {
			return false
		}
	}
	return true
}

// copiesLeft counts the new replicas of the run's unfinished moves that are not in sync yet.
func (k *Reassign) copiesLeft() (copies int) {
	for m := range k.queue.all() {
		p := k.session.View.Partition(m.Partition())
		if p == nil || m.Finished() || m.isReplacedOrUnrelated() {
			continue
		}
		planned := m.Move
		if m.whole != nil { // m.Move is only the first of two stages.
			planned = m.whole
		}
		// A move that replaces an earlier move starts from m.sources, and not from planned.Before. See takeover.go.
		added := state.Without(planned.After, m.sources)
		copies += state.CountWithout(added, p.ISR)
	}
	return copies
}
