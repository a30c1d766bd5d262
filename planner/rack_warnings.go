package planner

import (
	"fmt"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/placement"
	"ballast/plans"
	"ballast/state"
)

// warnSmallRacks warns if rack rules copy replicas to a rack whose brokers then hold far more than
// the others, such as the first broker of a new rack.
func warnSmallRacks(c *clusterModel, topics []*topicModel, p *plans.Plan, r *diagnostics) {
	const maxRatio = 1.5
	if p.Summary.ReplicasAdded == 0 {
		return
	}
	eligible := c.eligible(nil)
	for rack, required := range requiredByRack(c.topology, topics) {
		var growing []state.BrokerID
		var weight, otherWeight, otherReplicas float64
		for _, at := range eligible {
			b := &c.brokers[at]
			if int(b.rackIndex) != rack {
				otherWeight += float64(b.weight)
				otherReplicas += float64(p.Brokers[at].After.Replicas)
				continue
			}
			weight += float64(b.weight)
			if p.Brokers[at].After.Replicas > p.Brokers[at].Before.Replicas {
				growing = append(growing, b.ID)
			}
		}
		if len(growing) == 0 || otherReplicas == 0 {
			continue
		}
		if times := float64(required) * otherWeight / (weight * otherReplicas); times > maxRatio {
			r.warn("small_rack", "", diag.Source{},
				fmt.Sprintf("Broker %s will hold %.1f times the replicas of brokers in other racks", phrase.List("%d", growing), times),
				fmt.Sprintf("The rack rule puts %s in rack %q, which has few brokers (%s). "+
					"Add brokers to the rack first, or keep topics out of it with replicas.racks.",
					phrase.Count(required, "replica"), c.racks[rack], c.byRack(eligible)))
		}
	}
}

// requiredByRack returns how many replicas the rack rules demand in each rack.
func requiredByRack(topo *topology, topics []*topicModel) []int {
	required := make([]int, len(topo.racks))
	for _, t := range topics {
		if !t.planned() || !t.hasSettings() {
			continue
		}
		rules := placement.Topic{RackSpread: t.rules.RackSpread, PerRack: t.rules.PerRack}
		if rules.RackSpread == placement.SpreadDistinct {
			rules.RackSpread = placement.SpreadEven // the same placements, but with lower bounds
		}
		for rack, bound := range rules.RackBounds(int16(t.factor()), t.eligibleIn)[:len(topo.racks)] {
			required[rack] += int(bound.Min) * (len(t.after) - len(t.want.Replicas.Pin))
		}
	}
	return required
}
