package lists

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEachNumberGetsOneCall(t *testing.T) {
	for _, n := range []int{0, 1, 2, 1000} {
		t.Run(fmt.Sprintf("n=%v", n), func(t *testing.T) {
			calls := make([]int, n)
			InParallel(n, 4, func(i int) { calls[i]++ })
			assert.Equal(t, slices.Repeat([]int{1}, n), calls)
		})
	}
}
