package plans

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

// planOf returns a plan that changes topic "a".
func planOf(action Action, c Change) *Plan {
	c.Topic = "a"
	c.Action = action
	return &Plan{Changes: []Change{c}}
}

func retention(before, after, loss string) []ConfigChange {
	k := ConfigChange{
		Name: state.RetentionMs, Before: &before, After: &after, AfterSource: state.SourceTopic, DataLoss: loss,
	}
	if loss != "" {
		k.Loss = RecordLoss{{Rule: LossByAge, From: new(ParseLimit(before)), To: ParseLimit(after)}}
	}
	return []ConfigChange{k}
}

// expectRefusal checks that there is exactly one reason not to apply a plan, and that it contains text. If text is
// "", there must be none.
func expectRefusal(t *testing.T, reasons []string, text string) {
	t.Helper()
	if text == "" {
		assert.Empty(t, reasons)
		return
	}
	require.Len(t, reasons, 1)
	assert.Contains(t, reasons[0], text)
}
