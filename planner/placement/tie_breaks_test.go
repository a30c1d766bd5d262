package placement

import (
	"cmp"
	"slices"
	"testing"
)

func TestSortingDoesNotDependOnTheOrderBefore(t *testing.T) {
	weight := func(id int) int { return id % 7 }
	for n := range 50 {
		var sorted [2][]int
		for seed := range sorted {
			sorted[seed] = permutation(n, int32(seed))
			sortHeaviestFirst(sorted[seed], func(id *int) (float64, int32) { return float64(weight(*id)), int32(*id) })
		}
		descends := slices.IsSortedFunc(sorted[0], func(a, b int) int { return cmp.Compare(weight(b), weight(a)) })
		keepsAll := len(slices.Compact(slices.Sorted(slices.Values(sorted[0])))) == n
		if !descends || !keepsAll || !slices.Equal(sorted[0], sorted[1]) {
			t.Errorf("got %v, want all items in the same descending order", sorted)
		}
	}
}
