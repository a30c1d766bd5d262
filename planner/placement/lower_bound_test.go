package placement

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/internal/lists"
)

// The tests in exact_test.go show that no plan copies less than Solve does. A bound above the
// copies of Solve would therefore be wrong. Solve does not cap the bound at its own copies, so this
// test can fail.
func TestNoPlanCopiesLessThanTheBound(t *testing.T) {
	n, reached := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		p := drawProblem(t)
		s := Solve(p)
		require.LessOrEqual(t, s.CopiesBound, countCopies(p, s))
		if n++; s.CopiesBound == countCopies(p, s) {
			reached++
		}
	})
	// The quick set has too few cases for a meaningful ratio.
	t.Logf("%d of %d bounds are reached", reached, n)
	if n >= 100 {
		assert.GreaterOrEqual(t, reached*10, n*9, "nine in ten bounds are reached")
	}
}

func TestTheBoundCountsAReplicaThatCannotStay(t *testing.T) {
	s := Solve(draining(4, Partition{Replicas: []int16{0, 1}}, Partition{Replicas: []int16{1, 2}}))
	assert.Equal(t, 1, s.CopiesBound)
}

// Brokers i and i+9 are in rack i. Each site needs three or four replicas, and each rack one or two.
// The first site has four replicas, but none in rack 2.
func TestAnEmptyRackCostsACopyEvenIfItsSiteIsFull(t *testing.T) {
	for name, test := range map[string]struct {
		rf     int16
		before []int16
		want   int
	}{
		"one replica too many": {10, []int16{0, 9, 1, 10, 3, 12, 4, 5, 6, 7, 8}, 1},
		"one replica too few":  {11, []int16{0, 9, 1, 10, 3, 4, 5, 6, 7, 8}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			p := newTopicsProblem(18, 9, 1, 0)
			p.Sites = inThreeSites().Sites
			p.Topics[0].Partitions = []Partition{{RF: test.rf, Replicas: test.before}}
			s := Solve(p)
			list := s.Topics[0].Replicas[0]
			assert.Equal(t, test.want, countCopies(p, s))
			assert.Equal(t, test.want, s.CopiesBound)
			racks := lists.Map(list, func(b int16) int16 { return p.Brokers[b].Rack })
			assert.Contains(t, racks, int16(2), "the empty rack gets a replica")
		})
	}
}
