package placement

// Ties must not always favour the same broker, but plans must be repeatable. So hashes take
// the place of random numbers.

// hash returns an arbitrary number for each n, always the same (SplitMix64).
func hash(n uint64) uint64 {
	n += 0x9e3779b97f4a7c15
	n = (n ^ n>>30) * 0xbf58476d1ce4e5b9
	n = (n ^ n>>27) * 0x94d049bb133111eb
	return n ^ n>>31
}

// rotated returns a list in two pieces, beginning at an arbitrary place that depends on seed.
// Otherwise the first of equally good brokers would always win.
func rotated(brokers []int16, seed int32) [2][]int16 {
	start := hash(uint64(seed)) % uint64(len(brokers))
	return [2][]int16{brokers[start:], brokers[:start]}
}

// arbitraryOrder returns the numbers below n in an order that depends on seed (Fisher-Yates).
func arbitraryOrder(n int, seed int32) []int {
	order := make([]int, n)
	for i := range order {
		j := hash(uint64(seed)<<32+uint64(i)) % uint64(i+1)
		order[i] = order[j]
		order[j] = i
	}
	return order
}
