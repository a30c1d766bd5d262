package planner

import (
	"fmt"
	"slices"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/placement"
	"ballast/planner/plans"
	"ballast/state"
)

// maxViolations is how many violations of the safety check a plan shows.
const maxViolations = 5

// verify runs the steps of a plan in memory and returns that replay. It reports an error
// if the plan passes through an unsafe state, or does not end as declared. That would be a bug in
// the planner, and must not cost any data.
func verify(c *clusterModel, topics []*topicModel, steps []plans.Step, r *diagnostics) *replay {
	replayed := replayAfterMovesInFlight(c.snapshot, c.topology)
	violations := checkSteps(replayed, steps)
	for _, t := range topics {
		if problem := remainingDifference(c, t, replayed.topic(t.name)); problem != "" {
			violations = append(violations, violation{topic: t.name, problem: problem})
		}
	}
	for _, v := range violations[:min(len(violations), maxViolations)] {
		r.list = append(r.list, failedSafetyCheck(v.problem).About(v.topic))
	}
	return replayed
}

// remainingDifference says how a topic differs from its declaration after the plan, or returns "". The
// argument end is the topic after the replay.
func remainingDifference(c *clusterModel, t *topicModel, end *state.Topic) string {
	switch {
	case t.isDeleted() && end != nil:
		return "it does not delete the topic"
	case !t.changeable():
		return "" // The plan has deleted the topic, or cannot change it.
	case end == nil:
		return "it does not create the topic"
	}
	if hasWorkLeft(c, t, end) {
		return "after its steps, the topic is not as declared"
	}
	if c.scopedConfig.Cluster.Hosted {
		return "" // The provider places replicas and leaders.
	}
	if t.planned() {
		for i, replicas := range t.after {
			if why := brokenPlacement(c.topology, t, int32(i)); why != "" {
				return fmt.Sprintf("partition %d ends on %v, which %s", i, replicas, why)
			}
		}
	}
	for _, a := range t.assignments() {
		if why := whyAssignmentFails(c.topology, t, &a); why != "" {
			return fmt.Sprintf("partition %d ends on %v, %s", a.Partition, a.After, why)
		}
		if leader := end.Partitions[a.Partition].Leader; canElectPreferred(c, &a) && leader != a.LeaderAfter {
			return fmt.Sprintf("partition %d ends with leader %d, not %d", a.Partition, leader, a.LeaderAfter)
		}
	}
	for i := range end.Partitions {
		p := &end.Partitions[i]
		if why := brokenLeaderRule(c.topology, t, p); why != "" {
			return fmt.Sprintf("partition %d ends on %v with leader %d, %s", i, p.Replicas, p.Leader, why)
		}
	}
	return ""
}

// hasWorkLeft reports whether a second plan would still change a topic. The argument end is the topic after the replay.
//
// One kind of change does not count. Suppose that the preferred leader lags now, so the plan does not elect it. The
// replay assumes that the replica catches up during a move, so a second plan would elect it. The first plan is still
// correct.
func hasWorkLeft(c *clusterModel, t *topicModel, end *state.Topic) bool {
	afterPlan := *t
	afterPlan.live = end
	secondChange := changeOf(c, &afterPlan)
	if secondChange == nil {
		return false
	}
	return !onlyElectsLagging(c.topology, t, secondChange) // Only t shows which replicas lag before the plan.
}

// canElectPreferred reports whether the preferred leader of an assignment is alive, and is planned as its leader. If
// that broker is down, the plan holds no election for it, so a.LeaderAfter is only a forecast.
func canElectPreferred(c *clusterModel, a *plans.Assignment) bool {
	preferredLeader := a.After[0]
	return a.LeaderAfter == preferredLeader && c.broker(a.LeaderAfter).Alive
}

// onlyElectsLagging reports whether a change consists of assignments alone, and each of them only elects a replica
// that lags in t.live.
func onlyElectsLagging(topo *topology, t *topicModel, change *plans.Change) bool {
	electsLagging := func(a plans.Assignment) bool {
		isElection := slices.Equal(a.Before, a.After) && int(a.Partition) < len(t.livePartitions())
		return isElection && topo.broker(a.After[0]).ReplicaState(&t.live.Partitions[a.Partition]) == state.Lagging
	}
	hasOnlyAssignments := len(change.Config) == 0 && change.Partitions == nil
	return hasOnlyAssignments && lists.All(change.Assignments, electsLagging)
}

// whyAssignmentFails says why an assignment cannot work, or returns "". Kafka would refuse a list with an
// unregistered broker. And a leader that is out of sync is wrong if another replica could lead.
func whyAssignmentFails(topo *topology, t *topicModel, a *plans.Assignment) string {
	isNewPartition := len(a.Before) == 0
	if isNewPartition || slices.Equal(a.Before, a.After) {
		return ""
	}
	if topo.namesUnregistered(a.After) {
		return "with a broker that is not registered"
	}
	// Kafka can elect a replica that is in sync now, or that the move adds, even on a broker with leaders = false.
	kafkaCanElect := func(id state.BrokerID) bool {
		return topo.broker(id).ReplicaState(&t.live.Partitions[a.Partition]).CanLead()
	}
	// A replica that the move removes counts too: the plan must not trade it for a leader that is out of sync.
	canElectAny := slices.ContainsFunc(a.After, kafkaCanElect) || slices.ContainsFunc(a.Before, kafkaCanElect)
	if canElectAny && !kafkaCanElect(a.LeaderAfter) {
		return "led by a replica that is out of sync"
	}
	return ""
}

// brokenLeaderRule says how a partition breaks leaders = false or leaders.required after the plan, or returns "".
func brokenLeaderRule(topo *topology, t *topicModel, end *state.Partition) string {
	if topo.namesUnregistered(end.Replicas) || t.hasObservers {
		return "" // This partition cannot get a new list.
	}
	// A broker with leaders = false may go on leading if no other replica can take over.
	if topo.broker(end.Leader).demoted && len(fitLeaders(topo, t, end)) > 0 {
		return "which has leaders = false"
	}
	return brokenRequiredPlace(topo, t, end)
}

// brokenRequiredPlace says how a partition breaks leaders.required after the plan, or returns "". That setting makes
// the places that the topic prefers for its leaders mandatory. If the topic prefers rack a, for example, then:
//   - The partition must have a replica in rack a.
//   - Its preferred leader must be in rack a, unless no replica there is both eligible and fit to lead.
func brokenRequiredPlace(topo *topology, t *topicModel, end *state.Partition) string {
	if !t.planned() || !t.rules.LeaderRequired {
		return ""
	}
	if p := &t.rules.Partitions[end.ID]; p.Frozen || p.Pin != nil || t.awaitsSpace[end.ID] {
		return "" // The topic's rules do not choose the list of this partition.
	}
	isInRequiredPlace := func(id state.BrokerID) bool { return hasPreferredPlace(topo, t.rules, []state.BrokerID{id}) }
	if !slices.ContainsFunc(end.Replicas, isInRequiredPlace) {
		return "but has no replica where leaders are required"
	}
	isIneligible := func(id state.BrokerID) bool { return !t.rules.IsEligible(topo.broker(id).index) }
	candidates := slices.DeleteFunc(fitLeaders(topo, t, end), isIneligible)
	preferredLeader := end.Replicas[0]
	if !isInRequiredPlace(preferredLeader) && slices.ContainsFunc(candidates, isInRequiredPlace) {
		return "but its preferred leader is not where leaders are required"
	}
	return ""
}

// fitLeaders returns the replicas that are in sync after the plan, and that the configuration allows to lead. It leaves
// out those that lag now, although the replay assumes that they catch up.
func fitLeaders(topo *topology, t *topicModel, end *state.Partition) []state.BrokerID {
	before := &state.Partition{}
	if live := t.livePartitions(); int(end.ID) < len(live) {
		before = &live[end.ID]
	}
	cannotLead := func(id state.BrokerID) bool { return !topo.broker(id).isFitToLead(before) }
	return slices.DeleteFunc(topo.online(end, end.ISR), cannotLead)
}

// brokenPlacement says which rule the placement of a partition breaks, or returns "".
//
// A replica can stay on an ineligible broker if the broker is down, or if Partition.Stays lists it. The rack rule is
// not checked for a partition with such a replica.
func brokenPlacement(topo *topology, t *topicModel, partition int32) string {
	p := &t.rules.Partitions[partition]
	list := t.after[partition]
	switch {
	case p.Frozen:
		return worsePlacement(topo, t, p, list)
	case p.Pin != nil:
		if !slices.Equal(list, topo.ids(p.Pin)) {
			return "is not its pin"
		}
		return ""
	case len(list) != int(p.RF):
		return fmt.Sprintf("are not %s", phrase.Count(int(p.RF), "replica"))
	}
	skipsRackRule := false
	for _, id := range list {
		switch b := topo.broker(id); {
		case slices.Contains(p.Stays, b.index), b.isDown():
			skipsRackRule = true
		case !t.rules.IsEligible(b.index):
			return fmt.Sprintf("has the ineligible broker %d", id)
		}
	}
	factor := len(list)
	if t.awaitsSpace[partition] && t.want != nil {
		factor = max(factor, t.want.ReplicationFactor) // A repair can fit, although the higher factor does not.
	}
	bounds := boundsOf(topo, t, p, factor)
	if d, isBroken := brokenBound(topo, bounds, list, factor); isBroken && !skipsRackRule {
		return fmt.Sprintf("breaks the %s rule", d.kind)
	}
	return ""
}

// worsePlacement says how a new list is further from the rules than the present one, or returns "". It evaluates
// frozen partitions, which only the balance block can move.
func worsePlacement(topo *topology, t *topicModel, p *placement.Partition, list []state.BrokerID) string {
	before := topo.ids(p.Replicas)
	if state.SameSet(before, list) {
		return ""
	}
	if !p.Movable || len(before) != len(list) {
		return "changes replicas that must stay"
	}
	for _, id := range state.Without(list, before) {
		if !t.rules.IsEligible(topo.broker(id).index) {
			return fmt.Sprintf("has the ineligible broker %d", id)
		}
	}
	if len(p.Stays) > 0 {
		return "" // The rack rule cannot be checked, because its bounds cover only eligible brokers.
	}
	if bounds := boundsOf(topo, t, p, len(list)); bounds != nil {
		// The present list may already break the rack rule. The new list must only be no worse.
		bounds = widenToInclude(bounds, topo.countByDomain(p.Replicas))
		if d, isBroken := brokenBound(topo, bounds, list, len(list)); isBroken {
			return fmt.Sprintf("breaks the %s rule", d.kind)
		}
	}
	return ""
}
