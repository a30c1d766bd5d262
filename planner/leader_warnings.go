package planner

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// warnLeaderPlaces warns of partitions without a replica on the brokers or racks that should lead.
// A preference copies nothing.
func warnLeaderPlaces(c *clusterModel, topics []*topicModel, _ *plans.Plan, r *diagnostics) {
	for _, t := range topics {
		if !t.planned() || t.outOfScope || t.rules.LeaderRank == nil {
			continue
		}
		names := t.partitionsWhere(func(i int) bool {
			return !hasPreferredPlace(c.topology, t.rules, t.after[i])
		})
		attribute := "leaders.sites"
		if len(t.want.Leaders.Brokers) > 0 {
			attribute = "leaders.brokers"
		} else if len(t.want.Leaders.Racks) > 0 {
			attribute = "leaders.racks"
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

// warnLaggingLeaders warns of partitions whose pin or leader preference asks for a replica that is
// out of sync. Another one leads for now.
func warnLaggingLeaders(c *clusterModel, topics []*topicModel, _ *plans.Plan, r *diagnostics) {
	for _, t := range topics {
		if !t.planned() || !t.hasSettings() || (t.rules.LeaderRank == nil && len(t.want.Replicas.Pin) == 0) {
			continue
		}
		var lagging []state.BrokerID
		names := t.partitionsWhere(func(i int) bool {
			id := declaredLeader(c.topology, t, i)
			waits := id != t.after[i][0] && i < len(t.livePartitions()) && c.broker(id).ReplicaState(&t.live.Partitions[i]) == state.Lagging
			if waits && !slices.Contains(lagging, id) {
				lagging = append(lagging, id)
			}
			return waits
		})
		if len(names) > 0 {
			r.warn("leader_lags", t.name, t.source(""),
				fmt.Sprintf("Topic %q: the declared leader of %s is out of sync", t.name, phrase.Count(len(names), "partition")),
				fmt.Sprintf("Replicas in sync lead them for now: %s. Wait for %s to catch up, and plan again.",
					phrase.List("%s", names), phrase.Brokers(lagging)))
		}
	}
}

// warnAwaitedSync warns of partitions that do not change, because they would keep no replica in sync.
func warnAwaitedSync(_ *clusterModel, topics []*topicModel, _ *plans.Plan, r *diagnostics) {
	for _, t := range topics {
		if len(t.awaitsSync) == 0 {
			continue
		}
		var lagging []state.BrokerID
		names := t.partitionsWhere(func(i int) bool {
			lagging = state.Union(lagging, t.awaitsSync[int32(i)]...)
			return t.awaitsSync[int32(i)] != nil
		})
		r.warn(plans.AwaitsSync, t.name, t.source("replication_factor"),
			fmt.Sprintf("Topic %q: %s would keep no replica in sync", t.name, phrase.Count(len(names), "partition")),
			fmt.Sprintf("Nothing changes for now in %s. Wait for %s to catch up, and plan again.", phrase.List("%s", names), phrase.Brokers(lagging)))
	}
}

// declaredLeader returns the replica that should lead a partition after the plan, by its pin or the
// leader preference.
func declaredLeader(topo *topology, t *topicModel, partition int) state.BrokerID {
	if pin := t.want.Replicas.Pin[int32(partition)]; pin != nil {
		return pin[0]
	}
	if t.rules.LeaderRank == nil {
		return t.after[partition][0]
	}
	rank := func(id state.BrokerID) int16 { return t.rules.LeaderRank[topo.broker(id).index] }
	return slices.MinFunc(t.after[partition], func(a, b state.BrokerID) int { return cmp.Compare(rank(a), rank(b)) })
}

// warnRequiredLeadersLost warns of partitions outside of the scope that lose their last replica where
// leaders are required. Keeping one there can take further moves, which only the topic itself can start.
func warnRequiredLeadersLost(c *clusterModel, topics []*topicModel, _ *plans.Plan, r *diagnostics) {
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
