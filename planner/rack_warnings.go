package planner

import (
	"fmt"
	"slices"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/placement"
	"ballast/plans"
	"ballast/state"
)

// warnSmallDomains warns if rack rules copy replicas to a rack or a site whose brokers then hold far
// more than the others, such as the first broker of a new rack.
func warnSmallDomains(c *clusterModel, topics []*topicModel, p *plans.Plan, r *diagnostics) {
	const maxRatio = 1.5
	if p.Summary.ReplicasAdded == 0 {
		return
	}
	eligible := c.eligible(nil)
	required := requiredByDomain(c.topology, topics)
	var named []state.BrokerID
	for d := range c.namedDomains {
		var growing []state.BrokerID
		var weight, otherWeight, otherReplicas float64
		for _, at := range eligible {
			b := &c.brokers[at]
			if !c.isIn(b, d) {
				otherWeight += float64(b.weight)
				otherReplicas += float64(p.Brokers[at].After.Replicas)
				continue
			}
			weight += float64(b.weight)
			if p.Brokers[at].After.Replicas > p.Brokers[at].Before.Replicas && !slices.Contains(named, b.ID) {
				growing = append(growing, b.ID)
			}
		}
		if len(growing) == 0 || otherReplicas == 0 {
			continue
		}
		if times := float64(required[d.index]) * otherWeight / (weight * otherReplicas); times > maxRatio {
			named = append(named, growing...)
			r.warn("small_"+d.kind, "", diag.Source{},
				fmt.Sprintf("Broker %s will hold %.1f times the replicas of brokers in other %ss", phrase.List("%d", growing), times, d.kind),
				fmt.Sprintf("The rack rule puts %s in %s, which has few brokers (%s). "+
					"Add brokers to the %s first, or keep topics out of it with replicas.racks.",
					phrase.Count(required[d.index], "replica"), d, c.byRack(eligible), d.kind))
		}
	}
}

// requiredByDomain returns how many replicas the rack rules demand in each rack and site.
func requiredByDomain(topo *topology, topics []*topicModel) []int {
	required := make([]int, topo.domains.Len())
	for _, t := range topics {
		if !t.planned() || !t.hasSettings() {
			continue
		}
		rules := placement.Topic{RackSpread: t.rules.RackSpread, PerRack: t.rules.PerRack}
		if rules.RackSpread == placement.SpreadDistinct {
			rules.RackSpread = placement.SpreadEven // the same placements, but with lower bounds
		}
		for domain, bound := range rules.Bounds(topo.domains, int16(t.factor()), t.eligibleIn) {
			required[domain] += int(bound.Min) * (len(t.after) - len(t.want.Replicas.Pin))
		}
	}
	return required
}
