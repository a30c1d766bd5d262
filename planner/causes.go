package planner

import (
	"slices"

	"ballast/planner/internal/model"
	"ballast/plans"
	"ballast/state"
)

// This file says why partitions change. Causes are addresses, for scopes. Reasons are
// rules, for the readers of a plan.

// causesOf charges each copy of an assignment to its first cause: a broker, then the topic,
// then the balance. An assignment without copies has one cause. The topic is not listed,
// see plans.Assignment.
func causesOf(c *model.Cluster, t *model.Topic, a *plans.Assignment) []plans.Address {
	var causes []plans.Address
	for _, id := range state.Without(a.Before, a.After) {
		if c.Broker(id).Drains || c.Broker(id).Evicts(&t.Live.Partitions[a.Partition]) {
			causes = append(causes, plans.BrokerAddress(id))
		}
	}
	if a.Copies() == 0 {
		for _, id := range []state.BrokerID{a.LeaderBefore, c.FirstAlive(a.Before)} {
			if c.Broker(id).NoLeaders {
				causes = append(causes, plans.BrokerAddress(id))
			}
		}
	}
	charges := max(1, a.Copies())
	if balanced, ok := t.Balanced[a.Partition]; ok {
		if state.SameSet(a.Before, a.After) {
			balanced.Copies = 1 // the one cause of a leader change
		}
		causes = append(causes, slices.Repeat([]plans.Address{plans.BalanceAddress}, balanced.Copies)...)
	}
	for len(causes) < charges && !t.StartsMoves() {
		causes = append(causes, otherCause(c, t, causes))
	}
	return causes[:min(len(causes), charges)]
}

// otherCause returns the cause of a change that the topic's own declaration did not start.
func otherCause(c *model.Cluster, t *model.Topic, known []plans.Address) plans.Address {
	switch {
	case len(known) > 0:
		return known[0]
	case c.Config.Balance != nil:
		return plans.BalanceAddress
	}
	return plans.TopicAddress(t.Name)
}

// causeInFlight returns the address in scope that a move in flight serves, or "". The plan
// waits only for such moves.
func causeInFlight(c *model.Cluster, t *model.Topic, p *state.Partition, ours bool) plans.Address {
	if !t.Planned() || !slices.Equal(p.Target(), t.After[p.ID]) {
		return ""
	}
	onlyReplaces := len(p.Adding) == len(p.Removing)
	for _, id := range p.Removing {
		if b := c.Broker(id); b.Drains || b.Evicts(p) || b.LogDirBlocks.At(b.LogDirOf(p)).Drain {
			return plans.BrokerAddress(id)
		}
	}
	servesOtherDrain := slices.ContainsFunc(p.Removing, func(id state.BrokerID) bool { return c.Broker(id).Closed })
	switch {
	case servesOtherDrain && onlyReplaces:
		return ""
	case t.StartsMoves():
		return plans.TopicAddress(t.Name)
	case c.Config.Balance != nil && ours && onlyReplaces:
		return plans.BalanceAddress
	}
	return ""
}

// reasonsFor says why an existing partition gets another replica list, in a fixed order. Placement
// does not record its reasons, so they are derived from the two lists.
func reasonsFor(c *model.Cluster, t *model.Topic, p *state.Partition, before, after []state.BrokerID) []plans.Reason {
	removed := state.Without(before, after)
	added := state.Without(after, before)
	var drained, disallowed int
	for _, id := range removed {
		if b := c.Broker(id); b.Drains || b.Evicts(p) {
			drained++
		} else if !c.Allows(t.Want, b) {
			disallowed++
		}
	}
	pinned := t.Want != nil && t.Want.Replicas.Pin[p.ID] != nil
	balanced, byBalance := t.Balanced[p.ID]
	sameBrokers := len(added)+len(removed) == 0
	reordered := sameBrokers || (slices.Contains(after, before[0]) && after[0] != before[0])
	forBalance := balanced.Copies > 0 || (byBalance && sameBrokers)

	// A replaced replica that nothing above explains is due to the first of these rules that applies.
	replaced := min(len(added), len(removed))
	unexplained := !pinned && replaced > drained+disallowed+balanced.Copies
	forRack := unexplained && model.BreaksRacks(c.Topology, t, p.ID, before, len(after))
	forLeader := unexplained && !forRack && t.Want != nil && t.Want.Leaders.Required
	forEvenTopic := unexplained && !forRack && !forLeader

	reasons := []plans.Reason{}
	addIf := func(applies bool, reason plans.Reason) {
		if applies {
			reasons = append(reasons, reason)
		}
	}
	if balanced.Failover && p.Leader == after[0] {
		return []plans.Reason{plans.ReasonFailover}
	}
	addIf(p.InFlight(), plans.ReasonInFlight)
	addIf(pinned, plans.ReasonPin)
	addIf(len(before) != len(after), plans.ReasonReplicationFactor)
	addIf(drained > 0, plans.ReasonDrain)
	addIf(disallowed > 0, plans.ReasonBrokerSet)
	addIf(forRack, plans.ReasonRack)
	addIf(forBalance || forEvenTopic, plans.ReasonBalance)
	addIf(forLeader || (reordered && !pinned), plans.ReasonLeader)
	return reasons
}
