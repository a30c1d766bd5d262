package planner

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner/internal/model"
	"ballast/planner/internal/replay"
	"ballast/planner/internal/report"
	"ballast/planner/internal/topology"
	"ballast/planner/placement"
	"ballast/plans"
	"ballast/state"
)

// maxViolations is how many violations of the safety check a plan shows.
const maxViolations = 5

// verify runs the steps of a plan in memory and returns the resulting cluster. It reports an error
// if the plan passes through an unsafe state, or does not end as declared. That would be a bug in
// the planner, and must not cost any data.
func verify(c *model.Cluster, topics []*model.Topic, steps []plans.Step, r *report.Report) *state.Snapshot {
	replayed := replay.New(c.Snapshot, c.Topology)
	violations := replay.Check(replayed, steps)
	for _, t := range topics {
		if problem := remainingDifference(c, t, replayed.Topic(t.Name)); problem != "" {
			violations = append(violations, replay.Violation{Topic: t.Name, Problem: problem})
		}
	}
	for _, v := range violations[:min(len(violations), maxViolations)] {
		r.Fail("internal_proof", v.Topic, config.Source{},
			"This plan fails its own safety check: "+v.Problem,
			"This is a bug in ballast, not in your configuration. The plan cannot be applied. "+
				"Please report it with the configuration and the output of `ballast snapshot`.")
	}
	return replayed.Snapshot()
}

// remainingDifference says how a topic differs from its declaration after the plan, or "".
func remainingDifference(c *model.Cluster, t *model.Topic, end *state.Topic) string {
	switch {
	case t.IsDeleted() && end != nil:
		return "it does not delete the topic"
	case !t.Changeable():
		return ""
	case end == nil:
		return "it does not create the topic"
	}
	ended := *t
	ended.Live = end
	if rest := changeOf(c, &ended); rest != nil && !onlyElectsLagging(c.Topology, t, rest) {
		return "after its steps, the topic is not as declared"
	}
	if c.Config.Cluster.Hosted {
		return ""
	}
	if t.Planned() {
		for i, replicas := range t.After {
			if why := brokenPlacement(c.Topology, t, int32(i)); why != "" {
				return fmt.Sprintf("partition %d ends on %v, which %s", i, replicas, why)
			}
		}
	}
	for _, a := range t.Assignments() {
		if why := unfitBroker(c.Topology, t, &a); why != "" {
			return fmt.Sprintf("partition %d ends on %v, %s", a.Partition, a.After, why)
		}
		expectsPreferred := a.LeaderAfter == a.After[0] && c.Broker(a.LeaderAfter).Alive
		if leader := end.Partitions[a.Partition].Leader; expectsPreferred && leader != a.LeaderAfter {
			return fmt.Sprintf("partition %d ends with leader %d, not %d", a.Partition, leader, a.LeaderAfter)
		}
	}
	for i := range end.Partitions {
		p := &end.Partitions[i]
		if why := brokenLeaderRule(c.Topology, t, p); why != "" {
			return fmt.Sprintf("partition %d ends on %v with leader %d, %s", i, p.Replicas, p.Leader, why)
		}
	}
	return ""
}

// onlyElectsLagging reports whether all that a change does is to elect replicas that lagged before
// the plan. The replay lets them catch up during a move, but a plan does not count on that.
func onlyElectsLagging(topo *topology.Topology, t *model.Topic, change *plans.Change) bool {
	doesMore := func(a plans.Assignment) bool {
		isElection := slices.Equal(a.Before, a.After) && int(a.Partition) < len(t.LivePartitions())
		return !isElection || topo.Broker(a.After[0]).ReplicaState(&t.Live.Partitions[a.Partition]) != state.Lagging
	}
	return len(change.Config) == 0 && !slices.ContainsFunc(change.Assignments, doesMore)
}

// unfitBroker says why Kafka would refuse the list of an assignment, or could not elect its leader
// although it could elect another one. It returns "" if neither is the case.
func unfitBroker(topo *topology.Topology, t *model.Topic, a *plans.Assignment) string {
	if len(a.Before) == 0 || slices.Equal(a.Before, a.After) {
		return ""
	}
	if topo.NamesUnregistered(a.After) {
		return "with a broker that is not registered"
	}
	canLead := func(id state.BrokerID) bool {
		return topo.Broker(id).ReplicaState(&t.Live.Partitions[a.Partition]).CanLead()
	}
	if !canLead(a.LeaderAfter) && (slices.ContainsFunc(a.After, canLead) || slices.ContainsFunc(a.Before, canLead)) {
		return "led by a replica that is out of sync"
	}
	return ""
}

// brokenLeaderRule says how a partition breaks leaders = false or leaders.required after the plan, or
// "". A wrong leader counts only if another replica could lead.
func brokenLeaderRule(topo *topology.Topology, t *model.Topic, end *state.Partition) string {
	if topo.NamesUnregistered(end.Replicas) {
		return "" // its list cannot change
	}
	if topo.Broker(end.Leader).NoLeaders && len(electable(topo, t, end)) > 0 {
		return "which has leaders = false"
	}
	if !t.Planned() || !t.Rules.LeaderRequired {
		return ""
	}
	if p := &t.Rules.Partitions[end.ID]; p.Frozen || p.Pin != nil {
		return ""
	}
	if !model.HasPreferredPlace(topo, t.Rules, end.Replicas) {
		return "but has no replica where leaders are required"
	}
	isIneligible := func(id state.BrokerID) bool { return !t.Rules.IsEligible(topo.Broker(id).Index) }
	candidates := slices.DeleteFunc(electable(topo, t, end), isIneligible)
	if !model.HasPreferredPlace(topo, t.Rules, end.Replicas[:1]) && model.HasPreferredPlace(topo, t.Rules, candidates) {
		return "but its preferred leader is not where leaders are required"
	}
	return ""
}

// electable returns the replicas that can lead a partition after the plan. The replay assumes that
// lagging replicas catch up, but a plan need not count on that.
func electable(topo *topology.Topology, t *model.Topic, end *state.Partition) []state.BrokerID {
	before := &state.Partition{}
	if live := t.LivePartitions(); int(end.ID) < len(live) {
		before = &live[end.ID]
	}
	return slices.DeleteFunc(topo.Online(end, end.ISR), func(id state.BrokerID) bool { return !topo.Broker(id).CanLead(before) })
}

// brokenPlacement says which rule the placement of a partition breaks, or "". Replicas can
// wait for brokers that are down, and then racks do not count.
func brokenPlacement(topo *topology.Topology, t *model.Topic, partition int32) string {
	p := &t.Rules.Partitions[partition]
	list := t.After[partition]
	switch {
	case p.Frozen:
		return worsePlacement(topo, t, p, list)
	case p.Pin != nil:
		if !slices.Equal(list, topo.IDs(p.Pin)) {
			return "is not its pin"
		}
		return ""
	case len(list) != int(p.RF):
		return fmt.Sprintf("are not %s", phrase.Count(int(p.RF), "replica"))
	}
	waits := false
	for _, id := range list {
		switch b := topo.Broker(id); {
		case slices.Contains(p.Stays, b.Index), b.IsDown():
			waits = true
		case !t.Rules.IsEligible(b.Index):
			return fmt.Sprintf("has the ineligible broker %d", id)
		}
	}
	if !waits && model.BreaksRacks(topo, t, partition, list, len(list)) {
		return "breaks the rack rule"
	}
	return ""
}

// worsePlacement says how a list is further from the rules than the present one, or "". It is for
// partitions that only the balance block can move.
func worsePlacement(topo *topology.Topology, t *model.Topic, p *placement.Partition, list []state.BrokerID) string {
	before := topo.IDs(p.Replicas)
	if state.SameSet(before, list) {
		return ""
	}
	if !p.Movable || len(before) != len(list) {
		return "changes replicas that must stay"
	}
	for _, id := range state.Without(list, before) {
		if !t.Rules.IsEligible(topo.Broker(id).Index) {
			return fmt.Sprintf("has the ineligible broker %d", id)
		}
	}
	if len(p.Stays) > 0 {
		return "" // their racks count for the spread, too
	}
	inRackBefore := topo.CountRacks(p.Replicas)
	inRackAfter := topo.CountRacks(topo.Indexes(list))
	for rack, bound := range model.RackBounds(topo, t, p, len(list)) {
		if !bound.Including(inRackBefore[rack]).Allows(inRackAfter[rack]) {
			return "breaks the rack rule"
		}
	}
	return ""
}
