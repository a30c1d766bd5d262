package placement

import (
	"testing"

	"pgregory.net/rapid"
)

// The tests in exact_test.go show that no plan copies less than Solve does. A bound above the
// copies of Solve would therefore be wrong. Solve does not cap the bound at its own copies, so this
// test can fail.
func TestNoPlanCopiesLessThanTheBound(t *testing.T) {
	n, reached := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		p := drawProblem(t)
		s := Solve(p)
		if s.CopiesBound > countCopies(p, s) {
			t.Fatalf("%d copies, bound %d: %v\n%+v", countCopies(p, s), s.CopiesBound, listsOf(s), *p)
		}
		if n++; s.CopiesBound == countCopies(p, s) {
			reached++
		}
	})
	// The quick set has too few cases for a meaningful ratio.
	if t.Logf("%d of %d bounds are reached", reached, n); n >= 100 && reached*10 < n*9 {
		t.Error("fewer than nine in ten")
	}
}

func TestTheBoundCountsAReplicaThatCannotStay(t *testing.T) {
	if s := Solve(draining(4, Partition{Replicas: []int16{0, 1}}, Partition{Replicas: []int16{1, 2}})); s.CopiesBound != 1 {
		t.Errorf("the bound is %d, want 1", s.CopiesBound)
	}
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
		p := newTopicsProblem(18, 9, 1, 0)
		p.Sites = inThreeSites().Sites
		p.Topics[0].Partitions = []Partition{{RF: test.rf, Replicas: test.before}}
		s := Solve(p)
		if list := s.Topics[0].Replicas[0]; countCopies(p, s) != test.want || s.CopiesBound != test.want || !has(list, 2) && !has(list, 11) {
			t.Errorf("%s: it ends on %v, with %d copies and a bound of %d", name, list, countCopies(p, s), s.CopiesBound)
		}
	}
}
