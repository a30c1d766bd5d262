package config

import (
	"slices"
	"strings"
	"testing"

	"ballast/config/diag"
)

func TestBalanceBlock(t *testing.T) {
	if b := load(t, "balance {}").Desired.Balance; b.Tolerance != 0.1 || b.MaxCopy != nil || !b.Uses(ByNetwork) {
		t.Errorf("got %+v, want Tolerance = 0.1, MaxCopy = nil and Uses(ByNetwork) = true", b)
	}
	b := load(t, "balance {\nby = [\"leaders\", \"disk\"]\ntolerance = \"2.5%\"\nmax_copy = 0\n}").Desired.Balance
	if !slices.Equal(b.By, []Measure{ByDisk, ByLeaders}) || b.Tolerance != 0.025 || *b.MaxCopy != 0 {
		t.Errorf("got %+v, want By = %+v, Tolerance = 0.025 and MaxCopy = 0", b, []Measure{ByDisk, ByLeaders})
	}
}

func TestMistakesAboutBalanceSayWhatToWrite(t *testing.T) {
	for text, advice := range map[string]string{
		`balance { by = ["disks"] }`:                            `Did you mean "disk"`,
		`balance { by = [] }`:                                   "leave it out",
		`balance { tolerance = 10 }`:                            `from "1%" to "100%"`,
		`balance { tolerance = "NaN%" }`:                        `from "1%" to "100%"`,
		`balance { max_copy = -1 }`:                             `"500GB"`,
		"defaults {\nleaders { balance = \"cluster\" }\n}":      "balance { by =",
		"topic \"t\" {\nreplicas { balance = \"cluster\" }\n}":  "balance { by =",
		"topic \"t\" {\nreplicas { balance_by = \"bytes\" }\n}": "balance { by =",
	} {
		l := load(t, text)
		if !diag.HasErrors(l.Diagnostics) || !strings.Contains(l.Diagnostics[0].Detail, advice) || l.Desired.Balance != nil {
			t.Errorf("%s: got %+v, want errors, %q in Diagnostics[0].Detail and Desired.Balance = nil", text, l.Diagnostics, advice)
		}
	}
}
