package warnings

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/internal/phrase"
	"ballast/planner/internal/model"
	"ballast/planner/internal/report"
	"ballast/planner/internal/topology"
	"ballast/plans"
	"ballast/state"
)

// warnLeaderPlaces warns of partitions without a replica on the brokers or racks that should lead.
// A preference copies nothing.
func warnLeaderPlaces(c *model.Cluster, topics []*model.Topic, _ *plans.Plan, r *report.Report) {
	for _, t := range topics {
		if !t.Planned() || t.OutOfScope || t.Rules.LeaderRank == nil {
			continue
		}
		names := t.PartitionsWhere(func(i int) bool {
			return !model.HasPreferredPlace(c.Topology, t.Rules, t.After[i])
		})
		attribute := "leaders.racks"
		if len(t.Want.Leaders.Brokers) > 0 {
			attribute = "leaders.brokers"
		}
		if len(names) > 0 {
			r.Warn("leaders_no_replica", t.Name, t.Source(attribute),
				fmt.Sprintf("Topic %q: %s without a replica in the preferred place for leaders",
					t.Name, phrase.Count(len(names), "partition")),
				fmt.Sprintf("Leaders are preferred %s, but these have no replica there: %s. A preference copies no data. "+
					"To copy replicas for it, declare required = true.",
					model.PreferredPlaces(&t.Want.Leaders), phrase.List("%s", names)))
		}
	}
}

// warnLaggingLeaders warns of partitions whose pin or leader preference asks for a replica that is
// out of sync. Another one leads for now.
func warnLaggingLeaders(c *model.Cluster, topics []*model.Topic, _ *plans.Plan, r *report.Report) {
	for _, t := range topics {
		if !t.Planned() || !t.HasSettings() || (t.Rules.LeaderRank == nil && len(t.Want.Replicas.Pin) == 0) {
			continue
		}
		var lagging []state.BrokerID
		names := t.PartitionsWhere(func(i int) bool {
			id := declaredLeader(c.Topology, t, i)
			waits := id != t.After[i][0] && i < len(t.LivePartitions()) && c.Broker(id).ReplicaState(&t.Live.Partitions[i]) == state.Lagging
			if waits && !slices.Contains(lagging, id) {
				lagging = append(lagging, id)
			}
			return waits
		})
		if len(names) > 0 {
			r.Warn("leader_lags", t.Name, t.Source(""),
				fmt.Sprintf("Topic %q: the declared leader of %s is out of sync", t.Name, phrase.Count(len(names), "partition")),
				fmt.Sprintf("Replicas in sync lead them for now: %s. Wait for %s to catch up, and plan again.",
					phrase.List("%s", names), phrase.Brokers(lagging)))
		}
	}
}

// warnAwaitedSync warns of partitions that do not change, because they would keep no replica in sync.
func warnAwaitedSync(_ *model.Cluster, topics []*model.Topic, _ *plans.Plan, r *report.Report) {
	for _, t := range topics {
		if len(t.AwaitsSync) == 0 {
			continue
		}
		var lagging []state.BrokerID
		names := t.PartitionsWhere(func(i int) bool {
			lagging = state.Union(lagging, t.AwaitsSync[int32(i)]...)
			return t.AwaitsSync[int32(i)] != nil
		})
		r.Warn(plans.AwaitsSync, t.Name, t.Source("replication_factor"),
			fmt.Sprintf("Topic %q: %s would keep no replica in sync", t.Name, phrase.Count(len(names), "partition")),
			fmt.Sprintf("Nothing changes for now in %s. Wait for %s to catch up, and plan again.", phrase.List("%s", names), phrase.Brokers(lagging)))
	}
}

// declaredLeader returns the replica that should lead a partition after the plan, by its pin or the
// leader preference.
func declaredLeader(topo *topology.Topology, t *model.Topic, partition int) state.BrokerID {
	if pin := t.Want.Replicas.Pin[int32(partition)]; pin != nil {
		return pin[0]
	}
	if t.Rules.LeaderRank == nil {
		return t.After[partition][0]
	}
	rank := func(id state.BrokerID) int16 { return t.Rules.LeaderRank[topo.Broker(id).Index] }
	return slices.MinFunc(t.After[partition], func(a, b state.BrokerID) int { return cmp.Compare(rank(a), rank(b)) })
}

// warnRequiredLeadersLost warns of partitions outside of the scope that lose their last replica where
// leaders are required. Keeping one there can take further moves, which only the topic itself can start.
func warnRequiredLeadersLost(c *model.Cluster, topics []*model.Topic, _ *plans.Plan, r *report.Report) {
	for _, t := range topics {
		if t.Role != model.RolePassive || !t.Want.Leaders.Required || t.Rules.LeaderRank == nil {
			continue
		}
		var names []string
		for _, a := range t.Assignments() {
			if model.HasPreferredPlace(c.Topology, t.Rules, a.Before) && !model.HasPreferredPlace(c.Topology, t.Rules, a.After) {
				names = append(names, model.PartitionName(t.Name, a.Partition))
			}
		}
		if len(names) > 0 {
			r.Warn("leaders_no_replica", t.Name, t.Source("leaders.required"),
				fmt.Sprintf("Topic %q: %s will have no replica where leaders are required", t.Name, phrase.Count(len(names), "partition")),
				fmt.Sprintf("Leaders must be %s, but this plan moves %s away. To enforce the rule, add -target %s.",
					model.PreferredPlaces(&t.Want.Leaders), phrase.List("%s", names), plans.TopicAddress(t.Name)))
		}
	}
}
