package plans

import (
	"slices"
	"testing"

	"ballast/config/diag"
)

func TestOnlyTheErrorsOfAPartThatIsLeftOutLetAPlanRun(t *testing.T) {
	errorAt := func(address string) diag.Diagnostic {
		return diag.Diagnostic{Severity: diag.SeverityError, Address: address}
	}
	p := &Plan{Errored: true}
	if p.CanApply() {
		t.Error("a plan that failed without a diagnostic can be applied")
	}

	p = &Plan{}
	p.LeaveOut(TopicKey("a", FieldReplicas, ""), "it does not fit", errorAt("topic.a"))
	p.LeaveOut(Key{Address: "team.t"}, "it has errors", errorAt("topic.t1"), errorAt("topic.t2"))
	if got, want := p.LeftOut(), []Address{"team.t", "topic.a"}; !slices.Equal(got, want) {
		t.Errorf("the plan leaves out %q, want %q", got, want)
	}
	if !p.Errored || !p.CanApply() || !p.IsIncomplete() {
		t.Errorf("errored = %t, can apply = %t, incomplete = %t, want all three", p.Errored, p.CanApply(), p.IsIncomplete())
	}

	p.Diagnostics = append(p.Diagnostics, errorAt("topic.a"))
	if p.CanApply() {
		t.Error("the plan can be applied in spite of an error that no part was left out for")
	}
}
