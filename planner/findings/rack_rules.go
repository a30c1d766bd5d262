package findings

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file has the advice for a topic whose own replicas block keeps it from surviving the failure of a rack.

// adviceOnRackRules names the rule of a topic that rules out a safe spread over the racks. It returns "" if there is
// no such rule.
func (r *failureRisk) adviceOnRackRules(t *state.Topic) string {
	want := r.cluster.config.Topic(t.Name)
	if want == nil {
		want, _ = r.cluster.config.UndeclaredRules(t.Name)
	}
	if want == nil {
		return ""
	}
	rules, survivors := &want.Replicas, r.survivorsNeeded(t)
	const tooMany = "Topic %q has too many replicas in one rack because of %s. Change that setting."
	for _, pin := range rules.Pin {
		if r.cluster.survivorsOfRackFailure(pin) < survivors {
			return fmt.Sprintf(tooMany, t.Name, "replicas.pin")
		}
	}
	if len(rules.PerRack) > 0 {
		total, most := 0, 0
		for _, count := range rules.PerRack {
			total += count
			most = max(most, count)
		}
		if total-most < survivors {
			return fmt.Sprintf(tooMany, t.Name, "replicas.per_rack")
		}
		return ""
	}
	return r.adviceOnAllowedRacks(t, rules)
}

// adviceOnAllowedRacks returns advice if a topic's racks, brokers and class leave it too few racks, and "" otherwise.
func (r *failureRisk) adviceOnAllowedRacks(t *state.Topic, rules *config.Replicas) string {
	var attributes []string
	if rules.Racks != nil {
		attributes = append(attributes, "replicas.racks")
	}
	if rules.Brokers != nil {
		attributes = append(attributes, "replicas.brokers")
	}
	if rules.Class != "" {
		attributes = append(attributes, "replicas.class")
	}
	if len(attributes) == 0 {
		return ""
	}
	sizes := r.allowedBrokers(rules)
	limit := fmt.Sprintf("Topic %q is limited to %s by %s.",
		t.Name, phrase.Count(len(sizes), "rack"), strings.Join(attributes, " and "))
	switch needed, isPossible := replicasToSurvive(sizes, r.survivorsNeeded(t)); {
	case !isPossible:
		return limit + " Allow brokers in more racks."
	case needed > t.ReplicationFactor():
		return limit + fmt.Sprintf(" Allow brokers in more racks, or raise replication_factor to %d.", needed)
	}
	return ""
}

// allowedBrokers is like usableBrokers, but counts only the brokers that a replicas block allows. A broker that is down
// and whose rack is unknown could be in any rack, so it counts in each.
func (r *failureRisk) allowedBrokers(rules *config.Replicas) []int {
	c := r.cluster
	allRacks := lists.Map(r.impacts, func(impact plans.FailureImpact) string { return impact.Rack })
	allRacks = lists.SortedUnique(slices.Concat(allRacks, rules.Racks))
	sizes := map[string]int{}
	for _, b := range c.snapshot.Brokers {
		if block := c.config.DeclaredBroker(b.ID); block.Drain || block.Dead {
			continue
		}
		var racks []string
		if rack := c.rack(&b); rack != "" {
			racks = []string{rack}
		} else if !b.Alive {
			racks = allRacks
		}
		for _, rack := range racks {
			if plans.ExcludedBy(c.config, rules, b.ID, rack) == "" {
				sizes[rack]++
			}
		}
	}
	return slices.Sorted(maps.Values(sizes))
}

// survivorsOfRackFailure returns how many of the given brokers are left after the worst failure of one rack.
func (c *cluster) survivorsOfRackFailure(brokers []state.BrokerID) int {
	counts := map[string]int{}
	most := 0
	for _, id := range brokers {
		if rack := c.racks.Get(id); rack != "" {
			counts[rack]++
			most = max(most, counts[rack])
		}
	}
	return len(brokers) - most
}
