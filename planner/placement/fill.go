package placement

import (
	"cmp"
	"slices"
)

// fillMissingReplicas chooses a broker for every replica that has none yet, topic by topic. Among
// the brokers that the rules allow, it prefers those with enough disk space. Next it prefers the
// broker with the fewest replicas of the topic, and then the one with the fewest replicas of all
// topics. The choice is greedy, and spread.go improves it afterwards.
func (m *model) fillMissingReplicas() {
	f := filler{model: m, ofTopic: make([]int32, len(m.Brokers)), inDomain: make([]int16, m.domains.Len())}
	var incomplete []*partition
	for i := range m.partitions {
		if p := &m.partitions[i]; has(p.brokers, none) {
			incomplete = append(incomplete, p)
		}
	}
	for i, p := range incomplete {
		if i == 0 || p.topic != incomplete[i-1].topic {
			p.topic.countReplicas(f.ofTopic)
		}
		f.complete(p)
	}
	if f.ranOutOfSpace {
		f.repack(incomplete)
	}
}

// filler places missing replicas.
type filler struct {
	*model
	// ofTopic has the number of the current topic's replicas on each broker.
	ofTopic []int32
	// inDomain has the number of the current partition's replicas in each domain.
	inDomain []int16
	// ranOutOfSpace is true if some copy fits on no allowed broker, or only after other replicas have left.
	ranOutOfSpace bool
	// byFreeSpace makes the filler choose brokers by their free space instead of their numbers of
	// replicas.
	byFreeSpace bool
}

// repack is the fallback if disk space ran out. It places all copies again, the largest first, each
// on the broker with the most free space. Small copies then cannot take the only place in which a
// large copy fits.
func (f *filler) repack(partitions []*partition) {
	partitions = slices.DeleteFunc(partitions, func(p *partition) bool { return p.bytes() == 0 })
	for _, p := range partitions {
		for i, b := range p.brokers {
			if !p.wasOn(b) {
				f.assign(p, i, none)
			}
		}
	}
	slices.SortStableFunc(partitions, func(a, b *partition) int { return cmp.Compare(b.Size, a.Size) })
	f.byFreeSpace = true
	for _, p := range partitions {
		f.complete(p)
	}
}

// complete chooses brokers for the missing replicas of a partition. The partition needs one replica on a broker whose
// leader rank is p.neededRank or better (lower). If no kept replica meets that need, the first new replica must.
func (f *filler) complete(p *partition) {
	for i, b := range p.brokers {
		if b != none {
			continue
		}
		worstRank := int16(anyRank)
		bestRankSoFar := p.bestRankOfAll()
		if bestRankSoFar > p.neededRank {
			worstRank = p.neededRank
		}
		to := f.bestBroker(p, worstRank)
		if f.pressureWith(p, to, atPeak) >= fullAtPeak {
			f.ranOutOfSpace = true
		}
		f.assign(p, i, to)
		f.ofTopic[to]++
	}
}

// maxTies limits how many equally good brokers bestBroker compares by their shared partitions (see
// pairCounts), since that comparison is slow.
const maxTies = 16

// bestBroker returns the broker for a partition's next replica, among those whose leader rank is
// worstRank or better. There always is such a broker, since newModel has checked that the rules can
// be met.
func (f *filler) bestBroker(p *partition, worstRank int16) int16 {
	f.countByDomain(p, f.inDomain)
	best := int16(none)
	var bestScore [3]int64
	ties := 0
	for _, g := range p.topic.groups {
		if g.rank > worstRank || !f.fitsInRack(p, f.inDomain, g.rack) {
			continue
		}
		// The start in the list depends on the partition, so that ties do not always go to the same broker.
		twoPieces := rotated(g.brokers, p.firstSlot)
		for _, piece := range twoPieces {
			for _, b := range piece {
				score := f.score(p, b)
				comparison := slices.Compare(score[:], bestScore[:])
				isWorse := best != none && comparison > 0
				if isWorse || !p.canAdd(b) {
					continue
				}
				switch {
				case best == none || comparison < 0:
					best = b
					bestScore = score
					ties = 1
				case ties < maxTies: // The scores are equal, so the broker that shares fewer partitions wins.
					ties++
					if f.shared.with(b, p.brokers) < f.shared.with(best, p.brokers) {
						best = b
					}
				}
			}
		}
	}
	return best
}

// score rates a broker for a partition's next replica. Scores compare lexicographically,
// and lower is better.
func (f *filler) score(p *partition, b int16) [3]int64 {
	diskPressure := int64(f.pressureWith(p, b, atPeak))
	if f.byFreeSpace {
		return [3]int64{diskPressure, -f.disks[b].freeAtEnd}
	}
	inTopic := f.marginalTopicSkew(p.topic.replicaTotals, b, f.ofTopic[b])
	inCluster := f.marginalSkew(b, f.replicas[b])
	return [3]int64{diskPressure, inTopic, inCluster}
}
