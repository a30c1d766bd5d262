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
		startsTopic := i == 0 || p.topic != incomplete[i-1].topic // The partitions of a topic are adjacent.
		if startsTopic {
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
	// ofTopic has the number of the current topic's replicas on each broker. It is not valid during repack,
	// which mixes the topics and compares only disk space.
	ofTopic []int32
	// inDomain has the number of the current partition's replicas in each domain.
	inDomain []int16
	// ranOutOfSpace is true if some copy fits on no allowed broker, or only after other replicas have left.
	ranOutOfSpace bool
	// byFreeSpace makes the filler choose brokers by their free space instead of their numbers of
	// replicas.
	byFreeSpace bool
	// accepts limits the brokers that can get a replica, unless it is nil.
	accepts func(broker int16) bool
}

// repack is the fallback if disk space ran out. It places the copies again, the largest first, each
// on the broker with the most free space. Small copies then cannot take the only place in which a
// large copy fits. Partitions that are empty or of unknown size keep their brokers. repack overwrites the given slice.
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

// complete chooses brokers for the missing replicas of a partition.
func (f *filler) complete(p *partition) {
	for i, b := range p.brokers {
		if b != none {
			continue
		}
		to := f.bestBroker(p, p.rankLimitOfNextReplica())
		if f.pressureWith(p, to, atPeak) >= fullAtPeak {
			f.ranOutOfSpace = true
		}
		f.assign(p, i, to)
		f.ofTopic[to]++
	}
}

// rankLimitOfNextReplica returns the highest leader rank that the broker of the partition's next replica can have.
// The limit ensures that one replica is on a broker that the topic prefers as a leader.
//
// For example, a topic prefers leaders in rack a, whose brokers have rank 0, and p.neededRank is 0. If the partition
// has no replica in rack a yet, the limit is 0, so the next replica goes there. Further replicas have no limit.
func (p *partition) rankLimitOfNextReplica() int16 {
	hasNeededRank := p.bestRankOfAll() <= p.neededRank // A lower rank is better.
	if hasNeededRank {
		return anyRank
	}
	return p.neededRank
}

// bestBroker returns the broker for a partition's next replica, among those whose leader rank is
// at most rankLimit. newModel has checked that the rules can be met, so the result is none only if
// f.accepts excludes all such brokers.
func (f *filler) bestBroker(p *partition, rankLimit int16) int16 {
	f.countByDomain(p, f.inDomain)
	best := brokerChoice{broker: none}
	for _, g := range p.topic.groups {
		if g.rank > rankLimit || !f.fitsInRack(p, f.inDomain, g.rack) {
			continue
		}
		// The start in the list depends on the partition, so that ties do not always go to the same broker.
		twoPieces := rotated(g.brokers, p.firstSlot)
		for _, piece := range twoPieces {
			f.improveChoice(&best, p, piece)
		}
	}
	return best.broker
}

// brokerChoice is the best broker that bestBroker has found so far.
type brokerChoice struct {
	broker int16
	score  [3]int64
	// ties counts the brokers with this score that have been compared, including the first.
	ties int
}

// maxTies limits how many brokers with the same score are compared by their shared partitions (see
// pairCounts), since that comparison is slow. Further brokers with that score are skipped.
const maxTies = 16

// improveChoice updates best if one of the candidates is a better broker for the partition's next replica. The lower
// score wins. Among equal scores, the broker that shares fewer partitions with the partition's other brokers wins.
func (f *filler) improveChoice(best *brokerChoice, p *partition, candidates []int16) {
	for _, b := range candidates {
		score := f.score(p, b)
		comparison := slices.Compare(score[:], best.score[:])
		isWorse := best.broker != none && comparison > 0
		if isWorse || !p.canAdd(b) || (f.accepts != nil && !f.accepts(b)) {
			continue
		}
		isBetter := best.broker == none || comparison < 0
		if isBetter {
			*best = brokerChoice{broker: b, score: score, ties: 1}
			continue
		}
		if best.ties >= maxTies {
			continue
		}
		best.ties++
		if f.shared.with(b, p.brokers) < f.shared.with(best.broker, p.brokers) {
			best.broker = b
		}
	}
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
