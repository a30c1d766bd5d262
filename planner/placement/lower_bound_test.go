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
		if s.CopiesBound > s.Copies {
			t.Fatalf("%d copies, bound %d: %v\n%+v", s.Copies, s.CopiesBound, listsOf(s), *p)
		}
		if n++; s.CopiesBound == s.Copies {
			reached++
		}
	})
	// With -short, there are too few cases for a meaningful ratio.
	if t.Logf("%d of %d bounds are reached", reached, n); n >= 100 && reached*10 < n*9 {
		t.Error("fewer than nine in ten")
	}
}
