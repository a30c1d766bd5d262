package planner

import (
	"slices"

	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file plans the changes that take effect without waiting for a copy to end:
//   - A broker with leaders = false hands over its leaders at once.
//   - Apply cancels or retargets ballast's own running moves. The moves of other tools are always left to finish.
//   - Apply lifts ballast's own cordons for a while, if they block a demotion.

// ownsMove reports whether a partition has a running reassignment that ballast started.
func (c *clusterModel) ownsMove(t *topicModel, p *state.Partition) bool {
	return p.InFlight() && c.ours != nil && c.ours(state.TopicPartition{Topic: t.name, Partition: p.ID}, p.Target())
}

// demotionOf returns the reordered replica list with which a partition changes its leader at once, before any copy
// (plans.Assignment.Interim). The argument after is the partition's list at the end of the plan.
// The result is nil unless a broker with leaders = false leads the partition, or is its preferred leader.
//
// It is also nil if the list cannot be reordered now:
//   - the topic has observers,
//   - the list names an unregistered broker,
//   - another tool is moving the partition, or
//   - no replica that is allowed to lead is in sync.
func demotionOf(c *clusterModel, t *topicModel, p *state.Partition, after []state.BrokerID) []state.BrokerID {
	if !c.broker(p.Leader).demoted && !prefersDemoted(c.topology, p.Target()) {
		return nil
	}
	isMovedByOthers := p.InFlight() && !c.ownsMove(t, p)
	if t.hasObservers || c.namesUnregistered(p.Target()) || isMovedByOthers {
		return nil
	}
	return interimOrder(c.topology, p, after)
}

// interimOrder returns a partition's present list, led by a replica that can be elected now, or nil if no replica can.
// It prefers the planned leader and then the present leader, since both save a later election.
func interimOrder(topo *topology, p *state.Partition, after []state.BrokerID) []state.BrokerID {
	before := p.Target()
	plannedLeader := after[0]
	candidates := slices.Concat([]state.BrokerID{plannedLeader, p.Leader}, after, before)
	for _, id := range candidates {
		b := topo.broker(id)
		canLeadNow := slices.Contains(before, id) && b.isAllowedToLead() && b.ReplicaState(p) == state.InSync
		if !canLeadNow {
			continue
		}
		if id == plannedLeader && state.SameSet(before, after) {
			return after // The planned list needs no copy, so it can be submitted at once.
		}
		return ledBy(topo, before, id)
	}
	return nil
}

// keepInterimLeaders saves a second election for a moving partition that only needs a demotion. It makes the list of
// the demotion the partition's final list, so that the run need not wait for the copy.
func keepInterimLeaders(c *clusterModel, t *topicModel) {
	requiresLeaders := t.want != nil && t.want.Leaders.Required
	needsOnlyDemotion := !t.startsMoves() && c.config.Balance == nil && !requiresLeaders
	if !t.changeable() || !needsOnlyDemotion {
		return
	}
	for i := range t.livePartitions() {
		p := &t.live.Partitions[i]
		keepsRunningMove := p.InFlight() && state.SameSet(p.Target(), t.after[i])
		if !keepsRunningMove || t.isPinned(p.ID) {
			continue
		}
		interim := demotionOf(c, t, p, t.after[i])
		if interim == nil {
			continue
		}
		const isOurs = true // demotionOf returns nil for the moves of other tools.
		if causeInFlight(c, t, p, isOurs) != "" {
			continue // A declaration in the scope asks for the running move, so apply waits for the copy anyway.
		}
		t.after[i] = interim
	}
}

// markReplacement says in an assignment whether apply cancels or retargets its own running move of the partition.
func markReplacement(c *clusterModel, t *topicModel, p *state.Partition, a *plans.Assignment) {
	if !c.ownsMove(t, p) || state.SameSet(a.Before, a.After) {
		return
	}
	replacement := c.runningMove(t, p).ReplacementBy(a.After)
	a.Retargets = replacement == plans.Retarget
	if replacement == plans.CancelFirst {
		a.Origin = state.Without(p.Replicas, p.Adding)
	}
}

// runningMove describes a move for which ownsMove is true.
func (c *clusterModel) runningMove(t *topicModel, p *state.Partition) plans.RunningMove {
	return plans.RunningMove{
		Partition: p,
		Inherited: c.inheritedCopies[state.TopicPartition{Topic: t.name, Partition: p.ID}],
		IsOnline:  func(id state.BrokerID) bool { return c.broker(id).ReplicaState(p).Online() },
	}
}

// withInheritedCopies returns a snapshot in which inherited copies count as being added, instead of lagging. For
// example, a move that still copies to broker 4 is replaced by a move to brokers 4 and 5. The new move inherits the
// copy on broker 4, but Kafka shows only broker 5 as being added.
// The function considers only the copies that are in the target of a running move.
func withInheritedCopies(s *state.Snapshot, inherited map[state.TopicPartition][]state.BrokerID) *state.Snapshot {
	kept := map[state.TopicPartition][]state.BrokerID{}
	for tp, brokers := range inherited {
		if p := s.Partition(tp); p != nil && p.InFlight() {
			isInTarget := func(id state.BrokerID) bool { return slices.Contains(p.Target(), id) }
			kept[tp] = lists.Filter(brokers, isInTarget)
		}
	}
	return plans.WithCopies(s, kept)
}

// revertsDrain reports whether the plan cancels one of ballast's running moves, because the drain behind that move is
// called off. Every broker that the move removes must have drain = false, and all old replicas must be in sync and
// able to stay.
func revertsDrain(c *clusterModel, t *topicModel, p *state.Partition) bool {
	changesFactor := len(p.Adding) != len(p.Removing)
	if !c.ownsMove(t, p) || changesFactor {
		return false
	}
	if c.runningMove(t, p).Inherited != nil {
		return false // A cancel would keep the inherited copies, and so raise the replication factor.
	}
	oldReplicas := state.Without(p.Replicas, p.Adding)
	for _, id := range oldReplicas {
		b := c.broker(id)
		isBeingEmptied := b.drains || b.noNewReplicas || b.evicts(p)
		canStay := b.ReplicaState(p) == state.InSync && !b.Cordoned && !isBeingEmptied
		if !canStay {
			return false
		}
		if !slices.Contains(p.Removing, id) {
			continue
		}
		canReturn := callsOffDrain(c, id) && c.allows(t.want, b)
		if !canReturn {
			return false
		}
	}
	return true
}

// callsOffDrain reports whether a broker's block has drain = false in order to end a drain. A block can keep that
// attribute long after a drain, so the attribute counts only in two cases:
//   - The plan is for a merge. Its scope has only what the merged commits have changed, so the attribute is new.
//   - The plan removes the broker's cordon. A drain sets a cordon, so the drain has not been called off before.
func callsOffDrain(c *clusterModel, id state.BrokerID) bool {
	if !c.config.DeclaredBroker(id).Undrain {
		return false
	}
	isMerge := c.scope.ByKeys
	removesCordon := c.broker(id).cordons != nil // With drain = false, the only possible change is a removal.
	return isMerge || removesCordon
}

// withoutRevertedDrain returns the partition that placement starts from. That is p, unless the plan cancels its move.
func withoutRevertedDrain(c *clusterModel, t *topicModel, p *state.Partition) *state.Partition {
	if !revertsDrain(c, t, p) {
		return p
	}
	reverted := *p
	reverted.Replicas, reverted.ISR = state.Without(p.Replicas, p.Adding), state.Without(p.ISR, p.Adding)
	reverted.Adding, reverted.Removing = nil, nil
	if slices.Contains(reverted.Replicas, p.Leader) {
		reverted.Replicas = ledBy(c.topology, reverted.Replicas, p.Leader)
	}
	return &reverted
}

// markOwnCordons says in the broker table which cordons belong to a declared drain, and which of them apply can lift
// for its demotions. A demotion submits a reordered list, and Kafka refuses a list that names a cordoned broker.
func markOwnCordons(c *clusterModel, p *plans.Plan) {
	for i := range p.Brokers {
		row, b := &p.Brokers[i], &c.brokers[i]
		_, supportsCordon := b.Config[state.CordonConfig]
		maySupportCordon := supportsCordon || b.Config == nil // The configs are unknown while it is down, for instance.
		row.KeepsCordon = c.declared.DeclaredBroker(b.ID).Drain && maySupportCordon
		// A cordon that this plan sets counts too: a run can set the cordon and postpone its demotions. The run that
		// resumes the plan must then lift the cordon.
		planChangesCordon := row.Cordons != nil
		mayBeCordoned := b.Cordoned || planChangesCordon
		reordersIt := func(s plans.Step) bool { return s.Reorders(b.ID) }
		row.LiftsCordon = row.KeepsCordon && mayBeCordoned && slices.ContainsFunc(p.Steps, reordersIt)
	}
}
