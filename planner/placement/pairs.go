package placement

// canCountPairs reports whether a number for each pair of brokers takes little enough memory.
func canCountPairs(brokers int) bool {
	const maxPairs = 4 << 20
	return brokers*brokers <= maxPairs
}

// pairCounts counts partitions by pairs of brokers. If two brokers share many partitions and one
// fails, the other takes over most of its work. So ties go to brokers that share few.
type pairCounts struct {
	brokers int
	counts  []int32 // nil if the cluster has too many brokers
}

func newPairCounts(brokers int) *pairCounts {
	s := &pairCounts{brokers: brokers}
	if canCountPairs(brokers) {
		s.counts = make([]int32, brokers*brokers)
	}
	return s
}

// add adds n to the pairs of b and each other broker of a list.
func (s *pairCounts) add(b int16, list []int16, n int32) {
	for _, other := range list {
		if s.counts != nil && other != none && other != b {
			s.counts[int(b)*s.brokers+int(other)] += n
		}
	}
}

// addBothWays is like add, and also adds n to the reversed pairs.
func (s *pairCounts) addBothWays(b int16, list []int16, n int32) {
	for _, other := range list {
		if s.counts != nil && other != none && other != b {
			s.counts[int(b)*s.brokers+int(other)] += n
			s.counts[int(other)*s.brokers+int(b)] += n
		}
	}
}

// sharesFewer reports whether a shares fewer partitions with the brokers of a list than b does.
func (s *pairCounts) sharesFewer(a, b int16, list []int16) bool {
	difference := int32(0)
	for _, other := range list {
		if s.counts != nil && other != none {
			difference += s.counts[int(a)*s.brokers+int(other)] - s.counts[int(b)*s.brokers+int(other)]
		}
	}
	return difference < 0
}
