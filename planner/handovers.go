package planner

import (
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/planner/schedule"
	"ballast/state"
)

// planHandovers moves leaderships to other replicas before the copies start, if that shortens the run. It sets Interim
// and Handover of the assignments. The final replicas and leaders stay as planned.
func planHandovers(c *clusterModel, topics []*topicModel) {
	var moves []*move
	for _, t := range topics {
		ofTopic := movesOf(c, t)
		for i := range ofTopic {
			moves = append(moves, &ofTopic[i])
		}
	}
	// Leader changes are rate-limited and handovers go first, so they could delay an urgent move.
	changesLeaderUrgently := func(m *move) bool { return m.NewLeader && m.Urgency() >= schedule.DiskFills }
	if slices.ContainsFunc(moves, changesLeaderUrgently) {
		return
	}
	scheduled := lists.Map(moves, func(m *move) *schedule.Move { return &m.Move })
	successors := func(i int) []int32 {
		return lists.Map(successorsOf(c, moves[i]), func(id state.BrokerID) int32 { return int32(c.broker(id).index) })
	}
	limits := plans.LimitsOf(c.config.Apply)
	handovers := schedule.Handovers(scheduled, successors, len(c.brokers), limits)
	// The elections delay the copies. Do without handovers if a disk would fill meanwhile.
	delay := cappedDuration(runMargin * limits.ElectionSeconds(len(handovers)))
	if delay > 0 && len(fillingDisks(c, moves, delay)) > 0 {
		return
	}
	for _, h := range handovers {
		a := moves[h.Move].assignment
		a.Interim = ledBy(c.topology, a.Before, c.brokers[h.To].ID)
		a.Handover = true
	}
}

// successorsOf returns the replicas that can lead a partition during its copy. If the planned leader already has a
// replica, it is the only choice, since that saves an election. Otherwise another replica can lead only if the present
// leader drains, and the topic has no leader preference or pin.
func successorsOf(c *clusterModel, m *move) []state.BrokerID {
	a := m.assignment
	p := &m.topic.live.Partitions[a.Partition]
	// A handover submits the current replicas to Kafka in another order.
	preventsReorder := func(id state.BrokerID) bool {
		b := c.broker(id)
		// Kafka refuses a replica list with a cordoned broker. Apply lifts a cordon only if the broker has drain = true.
		staysCordoned := b.Cordoned && !c.declared.DeclaredBroker(id).Drain
		return b.ReplicaState(p) != state.InSync || staysCordoned
	}
	alreadyChangesLeader := a.Interim != nil
	if alreadyChangesLeader || p.InFlight() || slices.ContainsFunc(a.Before, preventsReorder) {
		return nil
	}
	staying := lists.Filter(a.After, func(id state.BrokerID) bool {
		return slices.Contains(a.Before, id) && c.broker(id).isAllowedToLead()
	})
	if slices.Contains(staying, a.After[0]) {
		return a.After[:1]
	}
	choosesLeader := func(t *config.Topic) bool {
		return t != nil && (t.Leaders.Places() > 0 || t.Replicas.Pin[p.ID] != nil)
	}
	// Look for a leader rule in two places. An undeclared topic has only the rules in the plan. A rule that -target
	// leaves out is only in the topic's block, and must still hold.
	rulesInPlan := m.topic.want
	topicBlock := c.declared.Topic(m.topic.name)
	hasLeaderRule := choosesLeader(rulesInPlan) || choosesLeader(topicBlock)
	if hasLeaderRule || !c.declared.DeclaredBroker(p.Leader).Drain {
		return nil
	}
	return staying
}
