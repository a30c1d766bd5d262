package placement

// canCountPairs reports whether a cluster is small enough to keep a number for each pair of brokers
// in memory.
func canCountPairs(brokers int) bool {
	const maxPairs = 2048 * 2048
	return brokers*brokers <= maxPairs
}

// pairCounts counts how many partitions each pair of brokers shares. If two brokers share many
// partitions and one of them fails, the other takes over most of its work. So among equally good
// brokers, a replica goes to the one that shares the fewest partitions with the rest of the replica list.
//
// The methods identify a broker by its index in Problem.Brokers. In a list, none marks a replica without a broker.
type pairCounts struct {
	brokers int
	// counts is a square table, in which the pair (a, b) has the index a*brokers+b. It is nil if the cluster has too
	// many brokers. All pairs then count as equal.
	counts []int32
}

func newPairCounts(brokers int) *pairCounts {
	s := &pairCounts{brokers: brokers}
	if canCountPairs(brokers) {
		s.counts = make([]int32, brokers*brokers)
	}
	return s
}

// addBothWays adds n to the counts of the pairs (b, other) and (other, b), for each other broker in the list.
func (s *pairCounts) addBothWays(b int16, list []int16, n int32) {
	for _, other := range list {
		if s.counts != nil && other != none && other != b {
			s.counts[int(b)*s.brokers+int(other)] += n
			s.counts[int(other)*s.brokers+int(b)] += n
		}
	}
}

// with returns how many partitions broker b shares with the brokers of a list, summed over these brokers.
func (s *pairCounts) with(b int16, list []int16) (sum int32) {
	for _, other := range list {
		if s.counts != nil && other != none {
			sum += s.counts[int(b)*s.brokers+int(other)]
		}
	}
	return sum
}
