package warnings

import (
	"fmt"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner/internal/model"
	"ballast/planner/internal/report"
	"ballast/planner/internal/topology"
	"ballast/planner/placement"
	"ballast/plans"
	"ballast/state"
)

// warnSmallRacks warns if rack rules copy replicas to a rack whose brokers then hold far more than
// the others, such as the first broker of a new rack.
func warnSmallRacks(c *model.Cluster, topics []*model.Topic, p *plans.Plan, r *report.Report) {
	const maxRatio = 1.5
	if p.Summary.ReplicasAdded == 0 {
		return
	}
	eligible := c.Eligible(nil)
	for rack, required := range requiredByRack(c.Topology, topics) {
		var growing []state.BrokerID
		var weight, otherWeight, otherReplicas float64
		for _, at := range eligible {
			b := &c.Brokers[at]
			if int(b.RackIndex) != rack {
				otherWeight += float64(b.Weight)
				otherReplicas += float64(p.Brokers[at].After.Replicas)
				continue
			}
			weight += float64(b.Weight)
			if p.Brokers[at].After.Replicas > p.Brokers[at].Before.Replicas {
				growing = append(growing, b.ID)
			}
		}
		if len(growing) == 0 || otherReplicas == 0 {
			continue
		}
		if times := float64(required) * otherWeight / (weight * otherReplicas); times > maxRatio {
			r.Warn("small_rack", "", config.Source{},
				fmt.Sprintf("Broker %s will hold %.1f times the replicas of brokers in other racks", phrase.List("%d", growing), times),
				fmt.Sprintf("The rack rule puts %s in rack %q, which has few brokers (%s). "+
					"Add brokers to the rack first, or keep topics out of it with replicas.racks.",
					phrase.Count(required, "replica"), c.Racks[rack], c.ByRack(eligible)))
		}
	}
}

// requiredByRack returns how many replicas the rack rules demand in each rack.
func requiredByRack(topo *topology.Topology, topics []*model.Topic) []int {
	required := make([]int, len(topo.Racks))
	for _, t := range topics {
		if !t.Planned() || !t.HasSettings() {
			continue
		}
		rules := placement.Topic{Spread: t.Rules.Spread, PerRack: t.Rules.PerRack}
		if rules.Spread == placement.SpreadDistinct {
			rules.Spread = placement.SpreadEven // the same placements, but with lower bounds
		}
		for rack, bound := range rules.RackBounds(int16(t.Factor()), t.EligibleIn)[:len(topo.Racks)] {
			required[rack] += int(bound.Lo) * (len(t.After) - len(t.Want.Replicas.Pin))
		}
	}
	return required
}
