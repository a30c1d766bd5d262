package placement

import (
	"math"
	"slices"
)

// This file decides where the rules of a topic allow a replica, and whether the rules can be met at
// all. The rules for racks and sites are turned into bounds: the fewest and the most replicas of a
// partition in each rack and site. A domain is a rack or a site: see [Domains].
//
// The leader preference of a topic gives each broker a leader rank. Rank 0 is the best, and higher ranks are worse.
// A partition must have at least one replica on a broker whose rank is partition.neededRank or better.

// anyRank is worse than the rank of every broker. As a neededRank, it therefore requires nothing.
const anyRank = math.MaxInt16

// allows reports whether a broker is eligible for a replica of the partition.
func (p *partition) allows(b int16) bool {
	return p.topic.isEligibleFor(p.Partition, b) && !has(p.Lost, b)
}

// canKeep reports whether the partition's present replica can stay on a broker.
func (m *model) canKeep(p *partition, b int16) bool { return p.allows(b) || m.isExempt(p.Partition, b) }

// canAdd reports whether a broker is eligible for the partition and has no replica of it yet.
func (p *partition) canAdd(b int16) bool { return !has(p.brokers, b) && p.allows(b) }

// boundsAllow reports whether a partition's bounds let the replica on a broker move to the given rack. It checks the
// bounds of both racks, and of both sites.
func (m *model) boundsAllow(p *partition, fromBroker, toRack int16) bool {
	fromRack := m.rackOf[fromBroker]
	if fromRack == toRack {
		return true
	}
	if !p.canShift(m.rackOf, fromRack, toRack) {
		return false
	}
	fromSite, toSite := m.siteOf[fromBroker], m.domains.SiteOf(toRack)
	return fromSite == toSite || p.canShift(m.siteOf, fromSite, toSite)
}

// canShift reports whether a replica can move from one domain to another without breaking their bounds.
// Both are racks or both are sites, and domainOf has each broker's domain of that kind. Every replica of the
// partition must already have a broker.
func (p *partition) canShift(domainOf []int16, fromDomain, toDomain int16) bool {
	var inSource, inTarget int16
	for _, b := range p.brokers {
		switch domainOf[b] {
		case fromDomain:
			inSource++
		case toDomain:
			inTarget++
		}
	}
	return inSource > p.bounds[fromDomain].Min && inTarget < p.bounds[toDomain].Max
}

// rulesAllow reports whether the replica on a broker can move to a broker with the given rack and leader rank. The
// bounds must allow the move, and some replica must have the partition's neededRank or a better one afterwards.
func (m *model) rulesAllow(p *partition, fromBroker, toRack, toRank int16) bool {
	if !m.boundsAllow(p, fromBroker, toRack) {
		return false
	}
	// Either the new broker's rank is good enough, or the rank of a replica that stays is.
	return toRank <= p.neededRank || p.bestRankExcept(fromBroker) <= p.neededRank
}

// canMove reports whether the rules let a replica move between two brokers. It does not check the
// disk space, which hasSpace does.
func (m *model) canMove(p *partition, from, to int16) bool {
	return p.canAdd(to) && m.rulesAllow(p, from, m.rackOf[to], p.topic.rank(to))
}

// bestRankExcept returns the best leader rank among a partition's brokers, apart from the given one.
func (p *partition) bestRankExcept(except int16) int16 {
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
func (m *model) fitsInRack(p *partition, inRack []int16, rack int16) bool {
	return m.domains.fitsOneMore(p.bounds, len(p.brokers), inRack, rack)
}

// meetsRules reports whether a partition's brokers are distinct, within its bounds, and include a suitable leader.
// inDomain is a buffer with one entry for each domain.
func (m *model) meetsRules(p *partition, inDomain []int16) bool {
	for i, b := range p.brokers {
		if has(p.brokers[:i], b) {
			return false
		}
	}
	m.countByDomain(p, inDomain)
	for domain, bound := range p.bounds {
		if !bound.Allows(inDomain[domain]) {
			return false
		}
	}
	keepsSuitableLeader := p.bestRankOfAll() <= p.neededRank // A lower rank is better.
	return keepsSuitableLeader
}

// countByDomain fills the given list with the number of a partition's replicas in each domain.
func (m *model) countByDomain(p *partition, counts []int16) {
	clear(counts)
	for _, b := range p.brokers {
		if b != none {
			m.domains.Add(counts, m.rackOf[b], 1)
		}
	}
}

// isDown reports whether a broker is down and expected to come back with its replicas.
func (m *model) isDown(b int16) bool { return !m.Brokers[b].Alive && !m.Brokers[b].Drains }

// isExempt reports whether a present replica can stay on its broker even if the broker is not
// eligible. It can stay if the broker is only down for a while, or is listed in Stays.
func (m *model) isExempt(p *Partition, b int16) bool {
	return (m.isDown(b) || has(p.Stays, b)) && !has(p.Lost, b)
}

// hasOwnBounds reports whether a partition's bounds must be computed for it alone. All other
// partitions of a topic share their bounds if they have the same replication factor.
func (m *model) hasOwnBounds(p *Partition) bool {
	if p.Pin != nil || p.Bounds != nil || len(p.Lost) > 0 || p.Urgent {
		return true
	}
	return slices.ContainsFunc(p.Replicas, func(b int16) bool { return m.isExempt(p, b) })
}

// Bounds returns how many of a partition's rf replicas each domain can hold under the topic's
// RackSpread. brokersIn has the number of brokers that the partition can use in each domain.
func (t *Topic) Bounds(d *Domains, rf int16, brokersIn []int16) []Bound {
	realRacks := d.NoRack() // The real racks are numbered 0 to NoRack-1, so NoRack is also their count.
	switch t.RackSpread {
	case SpreadEven:
		bounds := d.EvenBounds(rf, brokersIn)
		for rack := range realRacks {
			if brokersIn[rack] == 0 {
				// A rack without usable brokers takes no part in the spread, so the spread sets no limit for it.
				bounds[rack] = Bound{Max: rf}
			}
		}
		return bounds
	case SpreadDistinct:
		bounds := d.EvenBounds(rf, brokersIn) // The spread over sites stays even.
		for rack := range realRacks {
			bounds[rack] = Bound{Max: 1}
		}
		return bounds
	case SpreadPerRack:
		bounds := d.Unbounded(rf)
		for rack := range realRacks {
			bounds[rack] = Exactly(0)
		}
		bounds[d.NoRack()] = Exactly(0)
		for rack, n := range t.PerRack {
			bounds[rack] = Exactly(n)
		}
		return bounds
	default:
		return d.Unbounded(rf)
	}
}

// boundsOf returns the bounds of a partition, and how many brokers it can use in each domain.
//
// An eligible broker whose lost replica must be replaced counts for the bounds, although the partition cannot use it.
// Otherwise the loss could weaken the spread. For example, [1 2 3] is spread evenly over three racks, and broker 3 is
// alone in its rack. If the replica on broker 3 is lost, the bounds still ask for one replica in each rack. Bounds
// that were computed without broker 3 would allow two replicas in one rack.
func (m *model) boundsOf(t *topic, p *Partition) (bounds []Bound, brokersIn []int16) {
	brokersIn = m.brokersForBounds(t, p)
	if p.Bounds != nil {
		bounds = slices.Clone(p.Bounds)
	} else {
		bounds = t.Bounds(m.domains, p.RF, brokersIn)
	}
	// Leave only the usable brokers in brokersIn.
	for _, b := range p.Lost {
		needsReplacement := !p.IsDropped(b)
		if t.isEligibleFor(p, b) && needsReplacement {
			m.domains.Add(brokersIn, m.rackOf[b], -1)
		}
	}
	return bounds, brokersIn
}

// brokersForBounds returns, for each domain, the number of brokers over which a partition's replicas are spread. These
// are the brokers that are eligible for the partition, with two exceptions:
//   - A broker that is not eligible counts if its present replica is exempt, for instance because the broker is down.
//     Otherwise restarting a broker could make a valid placement invalid.
//   - An eligible broker does not count if its replica is lost and needs no replacement.
func (m *model) brokersForBounds(t *topic, p *Partition) []int16 {
	brokersIn := slices.Clone(t.eligibleIn)
	if p.Urgent {
		// A restarting broker is eligible for the topic, but not for a partition that cannot wait.
		for _, b := range t.restarting {
			m.domains.Add(brokersIn, m.rackOf[b], -1)
		}
	}
	for _, b := range p.Replicas {
		if !t.isEligibleFor(p, b) && m.isExempt(p, b) {
			m.domains.Add(brokersIn, m.rackOf[b], 1)
		}
	}
	for _, b := range p.Lost {
		if t.isEligibleFor(p, b) && p.IsDropped(b) {
			m.domains.Add(brokersIn, m.rackOf[b], -1)
		}
	}
	return brokersIn
}

// reachableBounds returns the bounds of a partition, with each rack's maximum lowered to its number
// of usable brokers. The map usual caches the bounds that most partitions of the topic share, by
// replication factor.
func (m *model) reachableBounds(t *topic, p *Partition, usual map[int16][]Bound) []Bound {
	isUsual := !m.hasOwnBounds(p)
	if isUsual && usual[p.RF] != nil {
		return usual[p.RF]
	}
	bounds, brokersIn := m.boundsOf(t, p)
	for rack := range m.rackCount {
		bounds[rack].Max = min(bounds[rack].Max, brokersIn[rack])
	}
	bounds = m.internBounds(bounds)
	if isUsual {
		usual[p.RF] = bounds
	}
	return bounds
}

// internBounds returns the same slice for all equal bounds. Bounds can then be compared by the
// address of their first element. The result is shared, so it must not be modified.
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

// Feasible reports whether a topic can meet its rules on the brokers of a problem.
func Feasible(in *Problem, t *Topic) bool {
	m := newBrokerModel(in)
	return m.firstInfeasible(&topic{Topic: t, brokerSet: m.newBrokerSet(t)}) == nil
}

// firstInfeasible returns the first partition of a topic that cannot meet its rules, or nil.
func (m *model) firstInfeasible(t *topic) *Infeasible {
	if t.Fixed {
		return nil
	}
	// Partitions without bounds of their own differ only in their RF, so one check covers all with that RF.
	checkedRF := int16(none)
	for i := range t.Partitions {
		p := &t.Partitions[i]
		isUsual := !m.hasOwnBounds(p)
		isAlreadyChecked := isUsual && p.RF == checkedRF
		if p.Frozen || isAlreadyChecked {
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

// infeasible returns the first rule that a partition cannot meet, or nil if it can meet all rules.
// The caller must fill in the fields Partition and RF.
func (m *model) infeasible(t *topic, p *Partition) *Infeasible {
	if p.Pin != nil {
		return m.infeasiblePin(t, p)
	}
	bounds, brokersIn := m.boundsOf(t, p)
	rf := int(p.RF)
	brokers := 0
	for _, n := range brokersIn[:m.rackCount] {
		brokers += int(n)
	}
	if rf < 1 || brokers < rf {
		return &Infeasible{Rule: RuleEnoughBrokers, Need: rf, Have: brokers, Domain: none}
	}
	if broken := m.infeasibleBounds(t, rf, bounds, brokersIn); broken != nil {
		return broken
	}
	if t.LeaderRequired && !m.admitsRequiredLeader(t, p, bounds) {
		return &Infeasible{Rule: RuleLeaderRequired, Need: 1, Domain: none}
	}
	return nil
}

// infeasibleBounds returns why rf replicas cannot be placed within the bounds, or nil if they can.
// brokersIn has the number of usable brokers in each domain.
func (m *model) infeasibleBounds(t *topic, rf int, bounds []Bound, brokersIn []int16) *Infeasible {
	// capacity is the most replicas that each domain can hold. A rack is limited by its maximum and by its brokers.
	// The capacity of a site is the sum over its racks, which domains.Add maintains.
	capacity := make([]int16, len(bounds))
	var racksNeed, racksCanHold, sitesCanHold int
	for rack := range int16(m.rackCount) {
		m.domains.Add(capacity, rack, min(bounds[rack].Max, brokersIn[rack]))
		racksNeed += int(bounds[rack].Min)
		racksCanHold += int(capacity[rack])
	}
	for _, s := range m.domains.sites {
		if need, have := bounds[s.domain].Min, capacity[s.domain]; have < need {
			return &Infeasible{Rule: RuleSites, Need: int(need), Have: int(have), Domain: s.domain}
		}
		sitesCanHold += int(min(bounds[s.domain].Max, capacity[s.domain]))
	}
	for rack := range int16(m.rackCount) {
		if need, have := bounds[rack].Min, brokersIn[rack]; have < need {
			return &Infeasible{Rule: t.spreadRule(), Need: int(need), Have: int(have), Domain: rack}
		}
	}
	switch {
	case racksNeed > rf:
		return &Infeasible{Rule: t.spreadRule(), Need: racksNeed, Have: rf, Domain: none}
	case racksCanHold < rf:
		return &Infeasible{Rule: t.spreadRule(), Need: rf, Have: racksCanHold, Domain: none}
	case sitesCanHold < rf:
		return &Infeasible{Rule: RuleSites, Need: rf, Have: sitesCanHold, Domain: none}
	}
	return nil
}

// admitsRequiredLeader reports whether the bounds allow a replica on some broker that the leader
// preference names.
func (m *model) admitsRequiredLeader(t *topic, p *Partition, bounds []Bound) bool {
	noReplicas := make([]int16, m.rackCount)
	for b := range int16(len(m.Brokers)) {
		canGet := t.isEligibleFor(p, b) && !has(p.Lost, b)
		hasExemptReplica := p.wasOn(b) && m.isExempt(p, b)
		// The brokers that the preference does not name have the rank LeaderRanks.
		canLead := (canGet || hasExemptReplica) && t.rank(b) < t.LeaderRanks
		if canLead && m.domains.fitsOneMore(bounds, int(p.RF), noReplicas, m.rackOf[b]) {
			return true
		}
	}
	return false
}

// infeasiblePin returns an Infeasible with RulePin, unless the pin lists distinct brokers that can
// all hold the partition.
func (m *model) infeasiblePin(t *topic, p *Partition) *Infeasible {
	usable := 0
	for i, b := range p.Pin {
		isUnknown := b < 0 || int(b) >= len(m.Brokers)
		if isUnknown || has(p.Pin[:i], b) {
			continue
		}
		hasExemptReplica := p.wasOn(b) && m.isExempt(p, b)
		if t.isEligibleFor(p, b) || hasExemptReplica {
			usable++
		}
	}
	if usable < len(p.Pin) || usable == 0 {
		return &Infeasible{Rule: RulePin, Need: len(p.Pin), Have: usable, Domain: none}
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
