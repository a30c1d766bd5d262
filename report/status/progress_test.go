package status

import "testing"

func TestAnApplyTakesAtLeastAsLongAsItsSlowestCopy(t *testing.T) {
	for name, c := range map[string]struct {
		ours       bool
		copy, want float64
	}{
		"a slow copy":     {true, 353, 353},
		"a quick one":     {true, 10, 125},
		"of another tool": {false, 353, 125},
	} {
		rep := Report{
			Progress: &Progress{Left: new(125.0)},
			Moves:    []Move{{Ours: c.ours, Copies: []Copy{{}, {Left: &c.copy}}}},
		}
		rep.accountForSlowestCopy()
		if *rep.Progress.Left != c.want {
			t.Errorf("%s: %g seconds left, want %g", name, *rep.Progress.Left, c.want)
		}
	}
}
