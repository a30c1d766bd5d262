package placement

import (
	"cmp"
	"slices"
)

// Replicas are placed before leaders are chosen. So if a topic grows, the broker that leads the fewest of its
// partitions can end without a replica of any added partition. This file corrects that. An added partition is empty,
// so its replicas can change brokers without a copy.

// maxAddedPartners limits how many partitions are tried for one exchange of replicas.
const maxAddedPartners = 64

// leadAddedPartitions gives added partitions to the brokers that lead the fewest partitions of their topic, if the
// replicas stay as even as they are. The leaders must be chosen. It reports whether any replica has changed its broker.
func (m *model) leadAddedPartitions() (changed bool) {
	a := addedPartitions{model: m, on: make([][]*partition, len(m.Brokers)), ofTopic: map[*topic][]int32{}}
	var added []*partition
	for i := range m.partitions {
		p := &m.partitions[i]
		if !p.isNew() || p.preplaced || p.leader == none || p.topic.partitions[0].isNew() {
			continue
		}
		added = append(added, p)
		for _, b := range p.brokers {
			a.on[b] = append(a.on[b], p)
		}
	}
	leaders := make([]int32, len(m.Brokers))
	for i, p := range added {
		t := p.topic
		if i == 0 || t != added[i-1].topic {
			t.countLeaders(leaders)
		}
		for _, b := range t.Eligible {
			isMoreEven := m.marginalTopicSkew(t.leaderTotals, b, leaders[b]) <
				m.marginalTopicSkew(t.leaderTotals, p.leader, leaders[p.leader]-1)
			if isMoreEven && m.leaderRank(t, b) == m.leaderRank(t, p.leader) && a.bringIn(p, b) {
				leaders[p.leader]--
				leaders[b]++
				p.leader, changed = b, true
			}
		}
	}
	return changed
}

// addedPartitions moves the replicas of the partitions that are added to existing topics.
type addedPartitions struct {
	*model
	// on lists, for each broker, the added partitions that have had a replica there.
	on [][]*partition
	// ofTopic is the cache of countsOf.
	ofTopic map[*topic][]int32
}

// bringIn moves one of a partition's replicas to a broker, and reports whether that was possible. If the brokers would
// become less even, a follower of another added partition must move the opposite way.
func (a addedPartitions) bringIn(p *partition, to int16) bool {
	if has(p.brokers, to) {
		return true
	}
	for _, from := range p.brokers {
		if !a.allows(p, from, to) {
			continue
		}
		suitsTopic := a.suitsTopic(p, from, to)
		if suitsTopic && a.marginalSkew(to, a.replicas[to]) <= a.marginalSkew(from, a.replicas[from]-1) {
			a.move(p, from, to)
			return true
		}
		// The list is mostly sorted, and the best partners are the neighbors in the same topic.
		bySlot := func(x, y *partition) int { return cmp.Compare(x.firstSlot, y.firstSlot) }
		at, _ := slices.BinarySearchFunc(a.on[to], p, bySlot)
		partners := a.on[to][max(0, at-maxAddedPartners/2):min(len(a.on[to]), at+maxAddedPartners/2)]
		for _, q := range partners {
			canSwap := has(q.brokers, to) && q.leader != to && a.allows(q, to, from)
			if canSwap && (q.topic == p.topic || (suitsTopic && a.suitsTopic(q, to, from))) {
				a.move(p, from, to)
				a.move(q, to, from)
				return true
			}
		}
	}
	return false
}

func (a addedPartitions) allows(p *partition, from, to int16) bool {
	return a.canMove(p, from, to) && a.hasSpace(p, from, to, atPeak)
}

// suitsTopic reports whether a move keeps a topic's replicas even, and takes no noticeable growth to a fuller disk.
func (a addedPartitions) suitsTopic(p *partition, from, to int16) bool {
	const diskTolerance = 0.02 // This is a fraction of the capacity.
	source, target := &a.disks[from], &a.disks[to]
	isNoticeable := source.growsNoticeably(&openChoice{partition: p}) && target.hasCapacity()
	if isNoticeable && target.usedWith(p.Growth) > source.usedWith(0)+diskTolerance {
		return false
	}
	totals, counts := p.topic.replicaTotals, a.countsOf(p.topic)
	return a.marginalTopicSkew(totals, to, counts[to]) <= a.marginalTopicSkew(totals, from, counts[from]-1)
}

// countsOf returns the number of a topic's replicas on each broker.
func (a addedPartitions) countsOf(t *topic) []int32 {
	if a.ofTopic[t] == nil {
		a.ofTopic[t] = make([]int32, len(a.Brokers))
		t.countReplicas(a.ofTopic[t])
	}
	return a.ofTopic[t]
}

func (a addedPartitions) move(p *partition, from, to int16) {
	counts := a.countsOf(p.topic)
	counts[from]--
	counts[to]++
	a.assign(p, slices.Index(p.brokers, from), to)
	a.on[to] = append(a.on[to], p)
}
