package config

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config/diag"
)

func TestBalanceBlock(t *testing.T) {
	b := load(t, "balance {}").Desired.Balance
	assert.Equal(t, 0.1, b.Tolerance)
	assert.Nil(t, b.MaxCopy)
	assert.True(t, b.Uses(ByNetwork), "%+v", b)
	b = load(t, `
		balance {
			by = ["leaders", "disk"]
			tolerance = "2.5%"
			max_copy = 0
		}`).Desired.Balance
	assert.Equal(t, []Measure{ByDisk, ByLeaders}, b.By)
	assert.Equal(t, 0.025, b.Tolerance)
	assert.Zero(t, *b.MaxCopy)
}

func TestMistakesAboutBalanceSayWhatToWrite(t *testing.T) {
	for name, test := range map[string]struct{ text, advice string }{
		"a misspelled measure":          {`balance { by = ["disks"] }`, `Did you mean "disk"`},
		"no measure":                    {`balance { by = [] }`, "leave it out"},
		"a tolerance without a unit":    {`balance { tolerance = 10 }`, `from "1%" to "100%"`},
		"a tolerance that is no number": {`balance { tolerance = "NaN%" }`, `from "1%" to "100%"`},
		"a negative limit":              {`balance { max_copy = -1 }`, `"500GB"`},
		"in the defaults": {`defaults {
leaders { balance = "cluster" }
}`, "balance { by ="},
		"in a topic": {`topic "t" {
replicas { balance = "cluster" }
}`, "balance { by ="},
		"a measure in a topic": {`topic "t" {
replicas { balance_by = "bytes" }
}`, "balance { by ="},
	} {
		t.Run(name, func(t *testing.T) {
			l := load(t, test.text)
			require.True(t, diag.HasErrors(l.Diagnostics))
			assert.Contains(t, l.Diagnostics[0].Detail, test.advice)
			assert.Nil(t, l.Desired.Balance)
		})
	}
}
