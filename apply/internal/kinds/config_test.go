package kinds

import (
	"testing"

	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/planner/plans"
	"ballast/state"
)

// planConfig returns a SetConfig kind and its task that changes one config of "orders". The kind
// has already read the live value.
func planConfig(f *Fixture, c plans.StepConfig) (*SetConfig, *step.Task) {
	k := NewSetConfig(f.Session, f.Job, f.Health, f.Settings)
	t := TaskOf(k, &plans.Step{Topic: "orders", Config: []plans.StepConfig{c}})
	f.Must(k.Read([]*step.Task{t}))
	return k, t
}

func TestTheGateOfADeclaredMinISR(t *testing.T) {
	for name, c := range map[string]struct {
		override, planned *string
		inherited, want   string
	}{
		"enough in sync":        {new("2"), nil, "3", "open"},
		"too few in sync":       {new("3"), nil, "2", "min_isr_change"},
		"the default has risen": {nil, new("2"), "3", "min_isr_change"},
		"only the plan has it":  {nil, new("2"), "", "open"},
		"an unknown default":    {nil, nil, "", "unknown"},
	} {
		f := NewFixture(t, "1,2,3 isr=1,2")
		f.Show(temporary.BrokerKey(1, state.MinISRConfig), c.inherited)
		f.Changes["orders"] = &plans.Change{Config: []plans.ConfigChange{{Name: state.MinISRConfig, After: c.planned}}}
		k, change := planConfig(f, plans.StepConfig{Name: state.MinISRConfig, After: c.override})
		Expect(t, name, GateOf(k.Gate(change)), c.want)
		k.shown = nil
		Expect(t, name+", before a reading", GateOf(k.Gate(change)), "open")
	}
}

func TestADeclaredMinISRReplacesAHold(t *testing.T) {
	for name, c := range map[string]struct {
		config   plans.StepConfig
		stage    step.Stage
		wanted   string
		end      step.Status
		replaced bool
	}{
		"the held value":  {plans.StepConfig{Name: state.MinISRConfig, After: new("1")}, step.StageCompleted, "keep", step.Succeeded, true},
		"it fails":        {plans.StepConfig{Name: state.MinISRConfig, After: new("1")}, step.StageCompleted, "keep", step.Failed, false},
		"the prior value": {plans.StepConfig{Name: state.MinISRConfig, Before: new("3")}, step.StageCompleted, "keep", step.Succeeded, false},
		"another value":   {plans.StepConfig{Name: state.MinISRConfig, After: new("3")}, step.StageNotStarted, "keep", step.Failed, false},
		"another config":  {plans.StepConfig{Name: state.RetentionMs}, step.StageCompleted, "restore", step.Succeeded, false},
	} {
		f := NewFixture(t, "1,2,3")
		f.Changes["orders"] = &plans.Change{Config: []plans.ConfigChange{{Name: c.config.Name}}}
		f.LeftBehind(OrdersMinISR, "1")
		k, change := planConfig(f, c.config)
		Expect(t, name, k.Check(change).Stage, c.stage)
		Expect(t, name, GateOf(k.Gate(change)), "open")
		Expect(t, name, WantedBy(k, OrdersMinISR), c.wanted)
		change.Status = c.end
		f.Must(k.Ended([]*step.Task{change}))
		Expect(t, name+", after its end", WantedBy(k, OrdersMinISR), "restore")
		Expect(t, name+", forgotten", len(f.Recorded.Settings) == 0, c.replaced)
		Expect(t, name+", used by the gates", f.Health.MinISR["orders"] == 1, c.replaced)
	}
}

func TestAHoldDoesNotHideAChangeByOthers(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.LeftBehind(OrdersMinISR, "1")
	f.Show(OrdersMinISR, "4")
	k, change := planConfig(f, plans.StepConfig{Name: state.MinISRConfig, After: new("3")})
	Expect(t, "stage", k.Check(change).Stage, step.StageConflict)
}

func TestConsentToAConfigIsForOneTopic(t *testing.T) {
	f := NewFixture(t, "1")
	f.Changes["orders"] = &plans.Change{Topic: "orders", Action: plans.Update}
	k, change := planConfig(f, plans.StepConfig{Name: state.RetentionMs})
	ExpectText(t, "the same", k.Unconsented(change.Step, f.Stub.Live), "")
	f.Orders.ID = "second"
	ExpectText(t, "another one", k.Unconsented(change.Step, f.Stub.Live), "created again")
	ExpectText(t, "none", k.Unconsented(change.Step, &state.Snapshot{}), "no longer shows")
}

func TestAMinISRThatBallastCannotReadIsNotWaitedFor(t *testing.T) {
	for name, c := range map[string]struct {
		unread state.Unread
		want   string
	}{
		"broker configs are denied":    {state.Unread{What: state.PartBrokerConfig, Cause: state.CauseUnauthorized}, "unknown, lasting"},
		"broker configs get no answer": {state.Unread{What: state.PartBrokerConfig, Cause: state.CauseTimeout}, "unknown"},
		"something else is denied":     {state.Unread{What: state.PartELR, Cause: state.CauseUnauthorized}, "unknown"},
	} {
		f := NewFixture(t, "1,2")
		f.Initial.Unread = []state.Unread{c.unread}
		f.Show(temporary.BrokerKey(1, state.MinISRConfig), "")
		f.Changes["orders"] = &plans.Change{Config: []plans.ConfigChange{{Name: state.MinISRConfig}}}
		k, change := planConfig(f, plans.StepConfig{Name: state.MinISRConfig})
		Expect(t, name, GateOf(k.Gate(change)), c.want)
	}
}
