package planner

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// warnLeaderNotPreferred warns of partitions not led by their preferred leader, if the topic
// does not ask for preferred leaders. Otherwise the plan elects them.
func warnLeaderNotPreferred(c *cluster, topics []*topic, _ *plans.Plan, r *report) {
	for _, t := range topics {
		if !t.planned() || t.live == nil || t.role != roleDeclared || t.choosesLeaders() {
			continue
		}
		changes := map[int]bool{}
		for _, a := range t.assignments() {
			changes[int(a.Partition)] = true
		}
		names := t.partitionsWhere(func(i int) bool {
			if i >= len(t.live.Partitions) || changes[i] || t.live.Partitions[i].InFlight() {
				return false
			}
			first := t.after[i][0]
			leader := t.live.Partitions[i].Leader
			return leader != first && c.broker(first).Alive && c.broker(leader).Alive
		})
		if len(names) > 0 {
			r.warn("leader_not_preferred", t.name, t.source(""),
				fmt.Sprintf("Topic %q: %s not led by the preferred leader", t.name, phrase.Count(len(names), "partition")),
				fmt.Sprintf("%s. To elect preferred leaders, run `ballast elect` or declare leaders { balance = \"topic\" }.",
					phrase.List("%s", names)))
		}
	}
}

// warnLeaderPlaces warns of partitions without a replica on the brokers or racks that should lead.
// A preference copies nothing.
func warnLeaderPlaces(c *cluster, topics []*topic, _ *plans.Plan, r *report) {
	for _, t := range topics {
		if !t.planned() || t.outOfScope || t.rules.LeaderRank == nil {
			continue
		}
		names := t.partitionsWhere(func(i int) bool {
			return !hasPreferredPlace(c.topology, t.rules, t.after[i])
		})
		attribute := "leaders.racks"
		if len(t.want.Leaders.Brokers) > 0 {
			attribute = "leaders.brokers"
		}
		if len(names) > 0 {
			r.warn("leaders_no_replica", t.name, t.source(attribute),
				fmt.Sprintf("Topic %q: %s without a replica in the preferred place for leaders",
					t.name, phrase.Count(len(names), "partition")),
				fmt.Sprintf("Leaders are preferred %s, but these have no replica there: %s. A preference copies no data. "+
					"To copy replicas for it, declare required = true.",
					preferredPlaces(&t.want.Leaders), phrase.List("%s", names)))
		}
	}
}

// warnRequiredLeadersLost warns of partitions outside of the scope that lose their last replica where
// leaders are required. Keeping one there can take further moves, which only the topic itself can start.
func warnRequiredLeadersLost(c *cluster, topics []*topic, _ *plans.Plan, r *report) {
	for _, t := range topics {
		if t.role != rolePassive || !t.want.Leaders.Required || t.rules.LeaderRank == nil {
			continue
		}
		var names []string
		for _, a := range t.assignments() {
			if hasPreferredPlace(c.topology, t.rules, a.Before) && !hasPreferredPlace(c.topology, t.rules, a.After) {
				names = append(names, partitionName(t.name, a.Partition))
			}
		}
		if len(names) > 0 {
			r.warn("leaders_no_replica", t.name, t.source("leaders.required"),
				fmt.Sprintf("Topic %q: %s will have no replica where leaders are required", t.name, phrase.Count(len(names), "partition")),
				fmt.Sprintf("Leaders must be %s, but this plan moves %s away. To enforce the rule, add -target %s.",
					preferredPlaces(&t.want.Leaders), phrase.List("%s", names), plans.TopicAddress(t.name)))
		}
	}
}

// warnBrokersWithoutLeaders warns of brokers that could lead their share but lead nothing. That happens to
// new brokers, and after leaders = false is removed.
func warnBrokersWithoutLeaders(c *cluster, topics []*topic, p *plans.Plan, r *report) {
	if slices.ContainsFunc(topics, func(t *topic) bool { return t.planned() && t.rules.LeaderRank != nil }) {
		return // a leader preference can explain it
	}
	leaders := 0
	for i := range p.Brokers {
		leaders += p.Brokers[i].After.Leaders
	}
	alive := c.where(func(b *broker) bool { return b.Alive })
	share := leaders / max(1, len(alive))
	if share < 2 {
		return // with so few partitions, it can be chance
	}
	var idle []state.BrokerID
	for _, at := range alive {
		b := &c.brokers[at]
		load := p.Brokers[at].After
		shouldLead := !b.drains && !b.closed && b.acceptsLeaders()
		if shouldLead && load.Leaders == 0 && load.Replicas >= share {
			idle = append(idle, b.ID)
		}
	}
	if len(idle) == 0 {
		return
	}
	title := fmt.Sprintf("Broker %d leads no partitions", idle[0])
	if len(idle) > 1 {
		title = fmt.Sprintf("%d brokers lead no partitions: %s", len(idle), phrase.List("%d", idle))
	}
	r.warn("leaders_away", "", config.Source{},
		title,
		"No replica there is a preferred leader, so `ballast elect` does not change that. "+
			"To move leaders there, declare leaders { balance = \"topic\" } for topics or in defaults.")
}
