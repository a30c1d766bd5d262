package placement

import (
	"math"
	"slices"

	"ballast/state"
)

// anyRank is a leader rank that every broker meets.
const anyRank = math.MaxInt16

// allows reports whether a broker is eligible for a replica of the partition.
func (p *partition) allows(b int16) bool { return p.topic.eligible[b] && !has(p.Lost, b) }

// canKeep reports whether the partition's present replica can stay on a broker.
func (m *model) canKeep(p *partition, b int16) bool { return p.allows(b) || m.isExempt(p.Partition, b) }

// canAdd reports whether a broker is eligible for the partition and has no replica of it yet.
func (p *partition) canAdd(b int16) bool { return !has(p.brokers, b) && p.allows(b) }

// racksAllow reports whether the rack bounds let the replica on a broker move to a rack.
func (m *model) racksAllow(p *partition, from, toRack int16) bool {
	fromRack := m.rackOf[from]
	if fromRack == toRack {
		return true
	}
	var inSource, inTarget int16
	for _, b := range p.brokers {
		switch m.rackOf[b] {
		case fromRack:
			inSource++
		case toRack:
			inTarget++
		}
	}
	return inSource > p.bounds[fromRack].Min && inTarget < p.bounds[toRack].Max
}

// rulesAllow reports whether the replica on a broker can move to a rack, and to a broker of
// that leader rank. The target or one of the other replicas must have the partition's neededRank.
func (m *model) rulesAllow(p *partition, from, toRack, toRank int16) bool {
	if !m.racksAllow(p, from, toRack) {
		return false
	}
	return toRank <= p.neededRank || p.bestRank(from) <= p.neededRank
}

// canMove reports whether the rules let a replica move between two brokers. hasSpace tests
// the disk space.
func (m *model) canMove(p *partition, from, to int16) bool {
	return p.canAdd(to) && m.rulesAllow(p, from, m.rackOf[to], p.topic.rank(to))
}

// bestRank returns the best leader rank among a partition's brokers other than except.
func (p *partition) bestRank(except int16) int16 {
	best := int16(anyRank)
	for _, b := range p.brokers {
		if b != except && b != none {
			best = min(best, p.topic.rank(b))
		}
	}
	return best
}

// fitsInRack reports whether a partition can have one more replica in a rack, and still place the
// rest within its bounds. inRack has the replicas that it has so far in each rack.
func (p *partition) fitsInRack(inRack []int16, rack int16) bool {
	needed := 0
	for r, bound := range p.bounds {
		n := inRack[r]
		if int16(r) == rack {
			n++
		}
		if n > bound.Max {
			return false
		}
		needed += int(max(n, bound.Min))
	}
	return needed <= len(p.brokers)
}

// countByRack sets inRack to the number of a partition's replicas in each rack.
func (m *model) countByRack(p *partition, inRack []int16) {
	clear(inRack)
	for _, b := range p.brokers {
		if b != none {
			inRack[m.rackOf[b]]++
		}
	}
}

// isDown reports whether a broker is down and expected to come back with its replicas.
func (m *model) isDown(b int16) bool { return !m.Brokers[b].Alive && !m.Brokers[b].Drains }

// isExempt reports whether a present replica can stay on a broker that is not eligible.
func (m *model) isExempt(p *Partition, b int16) bool {
	return (m.isDown(b) || has(p.Stays, b)) && !has(p.Lost, b)
}

// hasOwnBounds reports whether a partition can have other bounds than the other partitions of
// its topic with the same replication factor.
func (m *model) hasOwnBounds(p *Partition) bool {
	if p.Pin != nil || p.Bounds != nil || len(p.Lost) > 0 {
		return true
	}
	return slices.ContainsFunc(p.Replicas, func(b int16) bool { return m.isExempt(p, b) })
}

// EvenBound returns how many of rf replicas each rack holds if they are spread evenly over a number of racks.
func EvenBound(rf, racks int16) Bound {
	least, most := state.EvenSpread(int(rf), int(racks))
	return Bound{Min: int16(least), Max: int16(most)}
}

// Allows reports whether a rack can hold a number of replicas.
func (b Bound) Allows(replicas int16) bool { return b.Min <= replicas && replicas <= b.Max }

// Including widens a bound so that it allows a number of replicas.
func (b Bound) Including(replicas int16) Bound {
	return Bound{Min: min(b.Min, replicas), Max: max(b.Max, replicas)}
}

// RackBounds returns how many replicas of a partition each rack can hold. brokersIn has the number of
// brokers that the partition can use in each rack. Both lists have one more entry at the end, for
// brokers without a rack.
func (t *Topic) RackBounds(rf int16, brokersIn []int16) []Bound {
	out := slices.Repeat([]Bound{{Min: 0, Max: rf}}, len(brokersIn))
	racks := out[:len(out)-1]
	switch t.RackSpread {
	case SpreadNone:
	case SpreadEven:
		inUse := int16(0)
		for r := range racks {
			if brokersIn[r] > 0 {
				inUse++
			}
		}
		for r := range racks {
			if brokersIn[r] > 0 {
				racks[r] = EvenBound(rf, inUse)
			}
		}
	case SpreadDistinct:
		for r := range racks {
			racks[r].Max = 1
		}
	case SpreadPerRack:
		clear(out)
		for r, n := range t.PerRack {
			racks[r] = Bound{Min: n, Max: n}
		}
	}
	return out
}

// rackBounds returns the rack bounds of a partition, and how many brokers it can use in each rack.
// A broker that is down counts if it has a replica, so a restart never changes the bounds.
func (m *model) rackBounds(t *topic, p *Partition) (bounds []Bound, brokersIn []int16) {
	brokersIn = slices.Clone(t.eligibleIn)
	for _, b := range p.Replicas {
		if !t.eligible[b] && m.isExempt(p, b) {
			brokersIn[m.rackOf[b]]++
		}
	}
	leaveOutLost := func(dropped bool) {
		for _, b := range p.Lost {
			if t.eligible[b] && p.IsDropped(b) == dropped {
				brokersIn[m.rackOf[b]]--
			}
		}
	}
	leaveOutLost(true)
	bounds = t.RackBounds(p.RF, brokersIn)
	copy(bounds, p.Bounds)
	leaveOutLost(false) // These replicas are rebuilt, so their racks have counted for the bounds.
	return bounds, brokersIn
}

// reachableBounds returns the rack bounds of a partition, in which no rack holds more replicas than
// it has brokers. usual caches the bounds that most partitions have, by replication factor.
func (m *model) reachableBounds(t *topic, p *Partition, usual map[int16][]Bound) []Bound {
	isUsual := !m.hasOwnBounds(p)
	if isUsual && usual[p.RF] != nil {
		return usual[p.RF]
	}
	bounds, brokersIn := m.rackBounds(t, p)
	for r := range bounds {
		bounds[r].Max = min(bounds[r].Max, brokersIn[r])
	}
	bounds = m.internBounds(bounds)
	if isUsual {
		usual[p.RF] = bounds
	}
	return bounds
}

// internBounds returns the same slice for all equal bounds, so that its address identifies them.
func (m *model) internBounds(bounds []Bound) []Bound {
	var key []byte
	for _, b := range bounds {
		key = appendKey(key, b.Min, b.Max)
	}
	if m.knownBounds[string(key)] == nil {
		m.knownBounds[string(key)] = bounds
	}
	return m.knownBounds[string(key)]
}

// Feasible reports whether a topic can meet its rules on the given brokers.
func Feasible(brokers []Broker, racks int, t *Topic) bool {
	m := newBrokerModel(&Problem{Brokers: brokers, Racks: racks})
	return m.firstInfeasible(&topic{Topic: t, brokerSet: m.newBrokerSet(t)}) == nil
}

// firstInfeasible returns the first partition of a topic that cannot meet its rules, or nil.
func (m *model) firstInfeasible(t *topic) *Infeasible {
	if t.Fixed {
		return nil
	}
	checkedRF := int16(none)
	for i := range t.Partitions {
		p := &t.Partitions[i]
		isUsual := !m.hasOwnBounds(p)
		if p.Frozen || (isUsual && p.RF == checkedRF) {
			continue
		}
		if broken := m.infeasible(t, p); broken != nil {
			broken.Partition = int32(i)
			broken.RF = int(p.RF)
			return broken
		}
		if isUsual {
			checkedRF = p.RF
		}
	}
	return nil
}

// infeasible returns the rule that a partition cannot meet, or nil if it can meet all.
func (m *model) infeasible(t *topic, p *Partition) *Infeasible {
	if p.Pin != nil {
		return m.infeasiblePin(t, p)
	}
	bounds, brokersIn := m.rackBounds(t, p)
	rf := int(p.RF)
	var brokers, least, most int
	for _, n := range brokersIn {
		brokers += int(n)
	}
	if rf < 1 || brokers < rf {
		return &Infeasible{Rule: RuleEnoughBrokers, Need: rf, Have: brokers, Rack: none}
	}
	for r, bound := range bounds {
		if brokersIn[r] < bound.Min {
			return &Infeasible{Rule: t.spreadRule(), Need: int(bound.Min), Have: int(brokersIn[r]), Rack: r}
		}
		least += int(bound.Min)
		most += int(min(bound.Max, brokersIn[r]))
	}
	if least > rf {
		return &Infeasible{Rule: t.spreadRule(), Need: least, Have: rf, Rack: none}
	}
	if most < rf {
		return &Infeasible{Rule: t.spreadRule(), Need: rf, Have: most, Rack: none}
	}
	if t.LeaderRequired && !m.admitsRequiredLeader(t, p, bounds, least < rf) {
		return &Infeasible{Rule: RuleLeaderRequired, Need: 1, Rack: none}
	}
	return nil
}

// admitsRequiredLeader reports whether the rack bounds admit a replica on a broker in the
// leader preference. spare means that the lower bounds leave one replica that can go to any rack.
func (m *model) admitsRequiredLeader(t *topic, p *Partition, bounds []Bound, spare bool) bool {
	for i := range m.Brokers {
		b := int16(i)
		canGet := t.eligible[b] && !has(p.Lost, b)
		canKeep := p.wasOn(b) && m.isExempt(p, b)
		bound := bounds[m.rackOf[b]]
		rackAdmits := bound.Max > 0 && (bound.Min > 0 || spare)
		if (canGet || canKeep) && rackAdmits && t.rank(b) < t.LeaderRanks {
			return true
		}
	}
	return false
}

// infeasiblePin returns RulePin unless the pin lists distinct brokers that can hold the partition.
func (m *model) infeasiblePin(t *topic, p *Partition) *Infeasible {
	usable := 0
	for i, b := range p.Pin {
		isUnknown := b < 0 || int(b) >= len(m.Brokers)
		if isUnknown || has(p.Pin[:i], b) {
			continue
		}
		if t.eligible[b] || (p.wasOn(b) && m.isExempt(p, b)) {
			usable++
		}
	}
	if usable < len(p.Pin) || usable == 0 {
		return &Infeasible{Rule: RulePin, Need: len(p.Pin), Have: usable, Rack: none}
	}
	return nil
}

func (t *Topic) spreadRule() Rule {
	if t.RackSpread == SpreadDistinct {
		return RuleDistinct
	}
	if t.RackSpread == SpreadPerRack {
		return RulePerRack
	}
	return RuleEven
}
