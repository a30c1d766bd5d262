package placement

import "ballast/internal/lists"

// Leveling changes one choice at a time, and that can leave a topic uneven. Say a lower replication factor leaves
// brokers A, B and C with 9, 8 and 7 replicas, and no partition can keep C instead of A. It then takes two exchanges:
// one partition keeps B instead of A, and another keeps C instead of B. Neither helps by itself. This file finds such
// paths with a min-cost flow (see flow.go).

// evenOutDrops changes which replicas are dropped, until each topic is as even as those choices allow. It reports
// whether it changed any.
func (l *leveler) evenOutDrops(choices []openChoice) (changed bool) {
	d := dropChooser{leveler: l, flow: newFlow(len(l.Brokers)), inDomain: make([]int16, l.domains.Len())}
	kept := lists.Filter(choices, func(c openChoice) bool { return c.wasOn(*c.broker) })
	for _, ofTopic := range lists.GroupBy(kept, func(c openChoice) *topic { return c.topic }) {
		if d.evenOut(ofTopic) {
			changed = true
		}
	}
	return changed
}

// dropChooser exchanges the kept replicas of one topic for dropped ones. It implements flowNetwork. A unit is a kept
// replica, identified by its index in the field kept.
type dropChooser struct {
	*leveler
	flow  *flow
	topic *topic
	kept  []openChoice
	// inDomain is a buffer for the number of one partition's replicas in each domain.
	inDomain []int16
}

// evenOut evens out the topic that the kept replicas belong to, and reports whether it exchanged any.
func (d *dropChooser) evenOut(kept []openChoice) bool {
	d.kept = kept
	d.topic = kept[0].topic
	d.flow.nodes = d.topic.Eligible
	for _, b := range d.flow.nodes {
		d.updateCosts(b)
	}
	return d.flow.optimize(d)
}

// updateCosts stores in the flow what the topic's last replica on a broker costs, and what one more would cost.
func (d *dropChooser) updateCosts(b int16) {
	totals, count := d.topic.replicaTotals, d.countsOf(d.topic)[b]
	d.flow.lastUnit[b] = cost{topicSkew: d.marginalTopicSkew(totals, b, count-1)}
	d.flow.nextUnit[b] = cost{topicSkew: d.marginalTopicSkew(totals, b, count)}
}

// relaxArcs offers to exchange each kept replica for a dropped one of its partition. Each exchange has a small cost,
// so the flow undoes as little of the leveling as it can.
func (d *dropChooser) relaxArcs() {
	exchangeCost := cost{changeCount: 1}
	for i, c := range d.kept {
		unit, from := int32(i), *c.broker
		if d.flow.blocked[unit] {
			continue
		}
		for _, to := range c.Replicas {
			if d.flow.shortensPath(from, to, &exchangeCost) && d.canPut(c, to) {
				d.flow.relax(from, to, unit, &exchangeCost)
			}
		}
	}
}

// move keeps the replica on another broker instead.
func (d *dropChooser) move(unit int32, to int16) {
	c := &d.kept[unit]
	from := *c.broker
	d.put(c, to)
	d.updateCosts(from)
	d.updateCosts(to)
}

// isLegal reports whether the partition of a kept replica still meets its placement rules.
func (d *dropChooser) isLegal(unit int32) bool {
	return d.meetsRules(d.kept[unit].partition, d.inDomain)
}
