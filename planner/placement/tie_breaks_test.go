package placement

import (
	"cmp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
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
		assert.True(t, descends, "%v", sorted[0])
		assert.Len(t, slices.Compact(slices.Sorted(slices.Values(sorted[0]))), n, "no element is lost")
		assert.Equal(t, sorted[1], sorted[0])
	}
}
