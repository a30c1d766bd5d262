package health

import (
	"cmp"
	"slices"

	"ballast/apply/event"
	"ballast/apply/internal/step"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file has the health gates for moves and for new partitions. The Gate methods in packages moves and kinds call
// them. A gate that is open returns nil. A gate that is closed returns a Blocker, which says why the task must
// wait and what an operator can do.
//
// PermanentIf marks a blocker for which waiting will not help, so that the run postpones the task at once. The gates
// assume this of a failed log dir, and of an outage that began before the run's first write.

// MoveGate returns what the move of a partition must wait for, or nil. Every move needs a leader to copy
// from, live target brokers that are not in the ELR, and no other tool's move of the same partition.
//
// A move that raises the number of live replicas is a repair, and needs nothing else. The same holds for a move that
// only reorders followers. Other moves also wait until the replicas that they keep are in sync, and until the cluster
// is healthy. If they copy data, they also wait while their leader or a new broker is busy with a replica that is
// catching up. Like a demotion, a reorder for a new leader needs only that replica in sync.
func (h *Health) MoveGate(m plans.Move) *event.Blocker {
	tp := m.Key()
	p := h.View.Partition(tp)
	if p.InFlight() && !h.session.OwnsMove(tp) && !plans.CompletesOpenRepair(h.View.Snapshot, p, m.After) {
		return h.RunningMove(tp)
	}
	if p.Leader == state.NoLeader {
		const advice = "Start a broker that has its data."
		return event.PartitionBlocker("offline", tp, event.NoBroker, advice,
			"it has no leader to copy from").PermanentIf(h.ofRun.wasOffline(tp))
	}
	added := state.Without(m.After, m.Before)
	if blocker := cmp.Or(h.targetsGate(added), h.formerReplicaGate(tp, p, m.After)); blocker != nil {
		return blocker
	}
	if !h.NeedsSync(m) {
		return nil
	}
	mustBeInSync := state.Without(m.After, added)
	if m.OnlyReorders() && !p.InFlight() {
		mustBeInSync = m.After[:1]
	}
	if blocker := h.keptReplicasGate(tp, p, mustBeInSync); blocker != nil {
		return blocker
	}
	outage := h.OutageGate(tp)
	if takesBackMove := p.InFlight() && len(added) == 0; takesBackMove {
		outage = h.ofRun.blocker // The outage that holds back some work must not hold back the revert of that work.
	}
	if outage != nil {
		return outage
	}
	if len(added) == 0 {
		return nil // It copies nothing, so it cannot compete with replicas that are catching up.
	}
	for _, id := range append(added, p.Leader) {
		if busy := h.CatchingUp[id]; busy != nil {
			return busy
		}
	}
	return nil
}

// keptReplicasGate closes if a replica that a move keeps is out of sync. For example, [1 2 3] -> [1 2 4] waits while
// broker 2 is out of sync. Kafka versions before 4.3 would not end the move until broker 2 is back in sync. Later
// versions can end such a move anyway, and can leave the partition with fewer live replicas than before.
func (h *Health) keptReplicasGate(tp state.TopicPartition, p *state.Partition, kept []state.BrokerID) *event.Blocker {
	behind := state.Without(kept, p.ISR)
	if len(behind) == 0 {
		return nil
	}
	return event.PartitionBlocker(plans.GateInSync, tp, behind[0], event.CheckReplica,
		"its replica on broker %d is out of sync", behind[0]).PermanentIf(h.IsLost(p, behind[0]))
}

// NeedsSync reports whether a move must wait until the replicas that it keeps are in sync.
func (h *Health) NeedsSync(m plans.Move) bool { return !h.IsRepair(m) && !m.OnlyReordersFollowers() }

// IsRepair reports whether a move gives its partition more online replicas. The partition must exist.
func (h *Health) IsRepair(m plans.Move) bool {
	p := h.View.Partition(m.Key())
	return len(h.View.Online(p, m.After)) > len(h.View.Online(p, m.Before))
}

// targetsGate closes if a broker that should get a replica is down. Kafka would accept such a move, but
// the move could not finish until the broker returns.
func (h *Health) targetsGate(brokers []state.BrokerID) *event.Blocker {
	for _, id := range brokers {
		if !h.View.Alive[id] {
			return event.ClusterBlocker(plans.GateBrokersAlive, id, "Start it, or plan without it.",
				"broker %d is down, but should get replicas", id).PermanentIf(h.WasDead[id])
		}
	}
	return nil
}

// NewPartitionsGate closes if a broker that should hold one of the new partitions is down.
func (h *Health) NewPartitionsGate(partitions []plans.Move) *event.Blocker {
	return h.targetsGate(slices.Concat(step.ReplicaLists(partitions)...))
}

// CancelOwnMoves is the remedy for a task that waits for a move of ballast.
var CancelOwnMoves = diag.Remedy{Purpose: "Wait, or cancel ballast's moves", Command: phrase.CancelCommand}

// RunningMove returns the blocker of a task that waits until the move of its partition has ended.
func (h *Health) RunningMove(tp state.TopicPartition) *event.Blocker {
	p := h.session.View.Partition(tp)
	if h.session.View.Ending[tp] { // The move has ended, but the metadata does not show that yet.
		return event.MetadataBlocker(nil, "the end of the move of "+tp.String())
	}
	if h.session.View.IsOpenRepair(tp) {
		lost := state.Without(p.Target(), p.ISR)[0]
		const advice = "First bring that replica back, or rebuild it at the present replication factor. " +
			"A cancel would drop replicas that are in sync."
		return event.PartitionBlocker(plans.GateInSync, tp, lost, advice,
			"its repair stays open for the replica on broker %d", lost).PermanentIf(h.IsLost(p, lost))
	}
	if h.session.OwnsMove(tp) {
		return event.PartitionBlocker("own_move", tp, event.NoBroker, "",
			"ballast is still moving it to %v", p.Target()).With(CancelOwnMoves).UntilMoved()
	}
	starter := h.session.OtherStarter()
	if down := state.Without(p.Adding, h.session.View.Live(p.Adding)); len(down) > 0 {
		const advice = "That move cannot finish unless the broker comes back."
		return event.PartitionBlocker("foreign_move", tp, down[0], advice,
			"%s is moving it to broker %d, which is down", starter, down[0]).
			With(plans.CancelForeignMoves(h.session.View.Snapshot, tp)...).UntilMoved()
	}
	remedy := diag.Remedy{Purpose: "Wait, or cancel all moves", Command: phrase.CancelAllCommand}
	return event.PartitionBlocker("foreign_move", tp, event.NoBroker, "",
		"%s is moving it to %v", starter, p.Target()).With(remedy).UntilMoved()
}
