package planner

import (
	"fmt"

	"ballast/internal/phrase"
	"ballast/plans"
)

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
