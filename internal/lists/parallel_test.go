package lists

import (
	"slices"
	"testing"
)

func TestEachNumberGetsOneCall(t *testing.T) {
	for _, n := range []int{0, 1, 2, 1000} {
		calls := make([]int, n)
		InParallel(n, 4, func(i int) { calls[i]++ })
		if !slices.Equal(calls, slices.Repeat([]int{1}, n)) {
			t.Errorf("%d: got %v, want %+v", n, calls, slices.Repeat([]int{1}, n))
		}
	}
}
