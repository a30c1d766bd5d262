package plans

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config/diag"
)

func TestOnlyTheErrorsOfAPartThatIsLeftOutLetAPlanRun(t *testing.T) {
	errorAt := func(address string) diag.Diagnostic {
		return diag.Diagnostic{Severity: diag.SeverityError, Address: address}
	}
	p := &Plan{Errored: true}
	assert.False(t, p.CanApply(), "it failed without a diagnostic")

	p = &Plan{}
	p.LeaveOut(TopicKey("a", FieldReplicas, ""), "it does not fit", errorAt("topic.a"))
	p.LeaveOut(Key{Address: "team.t"}, "it has errors", errorAt("topic.t1"), errorAt("topic.t2"))
	assert.Equal(t, []Address{"team.t", "topic.a"}, p.LeftOut())
	assert.True(t, p.Errored)
	assert.True(t, p.CanApply())
	assert.True(t, p.IsIncomplete())

	p.Diagnostics = append(p.Diagnostics, errorAt("topic.a"))
	assert.False(t, p.CanApply(), "no part was left out for this error")
}
