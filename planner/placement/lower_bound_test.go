package placement

import (
	"testing"

	"pgregory.net/rapid"
)

// The other tests show that no plan copies less than Solve does, so a bound above its
// copies would be wrong. Nothing caps the bound.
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
	if t.Logf("%d of %d bounds are reached", reached, n); n >= 100 && reached*10 < n*9 { // -short draws too few to say
		t.Error("fewer than nine in ten")
	}
}
