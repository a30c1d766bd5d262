package placement

import (
	"cmp"
	"slices"
)

// keep gives every partition the present replicas that can stay. It looks at the healthiest first,
// and keeps a replica if the rest can still be placed within the bounds. The sets that can stay form
// a matroid, so this greedy choice keeps as many as possible. Any plan has to copy what is missing.
func (m *model) keep() {
	k := keeper{model: m, inDomain: make([]int16, m.domains.Len()), replicasBefore: slices.Clone(m.replicas)}
	for i := range m.partitions {
		if p := &m.partitions[i]; !p.fixed {
			for _, b := range p.Replicas {
				k.replicasBefore[b]++
			}
		}
	}
	for i := range m.partitions {
		if p := &m.partitions[i]; !p.fixed {
			k.chosen = k.chosen[:0]
			m.assignAll(p, k.choose(p).brokers)
		}
	}
}

// keeper chooses the replicas that stay, one partition after the other.
type keeper struct {
	*model
	replicasBefore []int32          // the number of replicas on each broker before the plan
	inDomain       []int16          // the number of the partition's replicas in each domain
	candidates     []presentReplica // a buffer for bestFirst
	chosen         []int16          // a buffer for the selections of the partition
}

// selection is a choice of replicas that stay.
type selection struct {
	brokers []int16
	inSync  int
}

// worse reports whether a selection keeps fewer replicas, or as many with fewer in sync.
func (s selection) worse(than selection) bool {
	return cmp.Or(cmp.Compare(len(s.brokers), len(than.brokers)), cmp.Compare(s.inSync, than.inSync)) < 0
}

// choose returns the replicas of a partition that stay, and sets its neededRank. A better
// leader rank is not worth a copy, unless it is required.
func (k *keeper) choose(p *partition) selection {
	t := p.topic
	replicas := k.bestFirst(p)
	unranked := k.take(p, replicas, none)
	complete := len(unranked.brokers) == len(p.brokers)
	if t.ranks == nil || (complete && !t.LeaderRequired) {
		return unranked
	}
	best := unranked
	for _, rank := range t.allowedRanks(replicas) {
		ranked, ok := k.takeWithRank(p, replicas, rank)
		if !ok {
			continue
		}
		if !ranked.worse(unranked) {
			p.neededRank = rank
			return ranked
		}
		isFirst := p.neededRank == anyRank
		if t.LeaderRequired && (isFirst || best.worse(ranked)) {
			p.neededRank = rank
			best = ranked
		}
	}
	return best
}

// allowedRanks returns the leader ranks of eligible brokers and present replicas, best first.
func (t *topic) allowedRanks(replicas []presentReplica) []int16 {
	var ranks []int16
	for _, g := range t.groups {
		ranks = append(ranks, g.rank)
	}
	for _, r := range replicas {
		ranks = append(ranks, t.rank(r.broker))
	}
	ranks = slices.DeleteFunc(ranks, func(rank int16) bool { return t.LeaderRequired && rank >= t.LeaderRanks })
	slices.Sort(ranks)
	return slices.Compact(ranks)
}

// presentReplica is a replica that can stay.
type presentReplica struct {
	broker int16
	health health
}

// health grades a replica, the best first.
type health int8

const (
	leading health = iota
	inSync
	outOfSync
	brokerDown
)

func (k *keeper) healthOf(p *partition, b int16) health {
	switch {
	case k.isDown(b):
		return brokerDown
	case b == p.Leader:
		return leading
	case has(p.OutOfISR, b):
		return outOfSync
	}
	return inSync
}

// bestFirst returns the replicas of a partition that can stay. Of equally healthy ones, those
// on brokers with fewer replicas come first.
func (k *keeper) bestFirst(p *partition) []presentReplica {
	k.candidates = slices.Grow(k.candidates[:0], len(p.Replicas))
	out := k.candidates
	for _, b := range p.Replicas {
		if k.canKeep(p, b) {
			out = append(out, presentReplica{broker: b, health: k.healthOf(p, b)})
		}
	}
	slices.SortStableFunc(out, func(a, b presentReplica) int {
		if p.topic.mustBeEven && len(p.Replicas) > len(p.brokers) {
			// The replicas that are dropped decide which partitions the spreader must copy. If that
			// depended on other topics, it could differ between the review and the apply.
			return cmp.Compare(a.health, b.health)
		}
		return cmp.Or(cmp.Compare(a.health, b.health), cmp.Compare(k.replicasBefore[a.broker], k.replicasBefore[b.broker]))
	})
	return out
}

// take keeps each of the replicas that fits the bounds, in their order. It leaves a place free in
// reservedRack, unless that is none.
func (k *keeper) take(p *partition, replicas []presentReplica, reservedRack int16) (out selection) {
	clear(k.inDomain)
	if reservedRack != none {
		k.inDomain[reservedRack]++
	}
	first := len(k.chosen)
	for _, r := range replicas {
		rack := k.rackOf[r.broker]
		if has(out.brokers, r.broker) || !k.fitsInRack(p, k.inDomain, rack) {
			continue
		}
		k.inDomain[rack]++
		k.chosen = append(k.chosen, r.broker)
		out.brokers = k.chosen[first:]
		if r.health <= inSync {
			out.inSync++
		}
	}
	return out
}

// takeWithRank is like take, but one replica is on a broker of this leader rank or a better
// one, or a place on such a broker stays free. It reports whether that is possible.
func (k *keeper) takeWithRank(p *partition, replicas []presentReplica, rank int16) (best selection, ok bool) {
	rackAdmits := func(rack int16) bool {
		clear(k.inDomain)
		return k.fitsInRack(p, k.inDomain, rack)
	}
	consider := func(s selection) {
		if !ok || best.worse(s) {
			best = s
			ok = true
		}
	}
	for _, r := range replicas {
		if p.topic.rank(r.broker) <= rank && rackAdmits(k.rackOf[r.broker]) {
			consider(k.take(p, append([]presentReplica{r}, replicas...), none))
		}
	}
	for _, g := range p.topic.groups {
		hasFreeBroker := slices.ContainsFunc(g.brokers, func(b int16) bool { return !p.wasOn(b) && p.allows(b) })
		if g.rank <= rank && hasFreeBroker && rackAdmits(g.rack) {
			consider(k.take(p, replicas, g.rack))
		}
	}
	return best, ok
}
