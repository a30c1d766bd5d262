package placement

import (
	"cmp"
	"slices"
)

// This file helps to choose among equally good brokers or partitions. The same candidate must not win every tie, or
// load would pile up on it. But the same input must give the same plan. So these functions use hashes in place of
// random numbers.

// hash returns an arbitrary number that depends only on n (SplitMix64).
func hash(n uint64) uint64 {
	n += 0x9e3779b97f4a7c15
	n = (n ^ (n >> 30)) * 0xbf58476d1ce4e5b9
	n = (n ^ (n >> 27)) * 0x94d049bb133111eb
	return n ^ (n >> 31)
}

// rotated returns a list in two pieces, to be read one after the other. The first piece begins at
// an arbitrary position that depends on seed. A loop over the pieces does not always favour the
// first of several equally good brokers. The list must not be empty.
func rotated(brokers []int16, seed int32) [2][]int16 {
	start := hash(uint64(seed)) % uint64(len(brokers))
	return [2][]int16{brokers[start:], brokers[:start]}
}

// permutation returns the numbers below n in an order that depends on seed (inside-out Fisher-Yates).
func permutation(n int, seed int32) []int {
	order := make([]int, n)
	for i := range order {
		j := hash((uint64(seed)<<32)+uint64(i)) % uint64(i+1)
		order[i] = order[j]
		order[j] = i
	}
	return order
}

// sortHeaviestFirst sorts items by descending weight. Items of equal weight get an arbitrary order
// that depends on their ids. There can be a million large items, so it sorts small keys and then
// moves each item only once.
func sortHeaviestFirst[T any](items []T, describe func(*T) (weight float64, id int32)) {
	type key struct {
		weight float64
		tie    uint64
		from   int
	}
	keys := make([]key, len(items))
	for i := range items {
		weight, id := describe(&items[i])
		keys[i] = key{weight: weight, tie: hash(uint64(id)), from: i}
	}
	slices.SortFunc(keys, func(a, b key) int {
		if a.weight != b.weight {
			return cmp.Compare(b.weight, a.weight)
		}
		return cmp.Compare(a.tie, b.tie)
	})
	from := make([]int, len(keys))
	for i, k := range keys {
		from[i] = k.from
	}
	rearrange(items, from)
}

// rearrange moves the item at position from[i] to position i, for every i, without a second list of items. It
// overwrites from.
//
// It takes one item out, which leaves a gap. Filling that gap leaves another gap, and so on, until the gap is where the
// first item belongs. For [a b c] and from = [2 0 1], the steps are [_ b c], [c b _], [c _ b] and [c a b].
func rearrange[T any](items []T, from []int) {
	for start := range items {
		if from[start] == start {
			continue // This position already has its item.
		}
		takenOut := items[start]
		gap := start
		for from[gap] != start {
			source := from[gap]
			items[gap] = items[source]
			from[gap] = gap // Marks the position as done.
			gap = source
		}
		items[gap] = takenOut
		from[gap] = gap
	}
}
