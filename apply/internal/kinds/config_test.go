package kinds

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/planner/plans"
	"ballast/state"
)

// planConfig returns a SetConfig kind and its task that changes one config of "orders". The kind
// has already read the live value.
func planConfig(f *Fixture, c plans.StepConfig) (*SetConfig, *step.Task) {
	k := NewSetConfig(f.Session, f.Spec, f.Health, f.Settings)
	t := TaskOf(k, &plans.Step{Topic: "orders", Config: []plans.StepConfig{c}})
	require.NoError(f.T, k.Read([]*step.Task{t}))
	return k, t
}

func TestTheGateOfADeclaredMinISR(t *testing.T) {
	for name, c := range map[string]struct {
		override, planned *string
		inherited, want   string
	}{
		"enough in sync":        {override: new("2"), inherited: "3", want: "open"},
		"too few in sync":       {override: new("3"), inherited: "2", want: "min_isr_change"},
		"the default has risen": {planned: new("2"), inherited: "3", want: "min_isr_change"},
		"only the plan has it":  {planned: new("2"), want: "open"},
		"an unknown default":    {want: "unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2,3 isr=1,2")
			f.Show(temporary.BrokerKey(1, state.MinISRConfig), c.inherited)
			f.Changes["orders"] = &plans.Change{Config: []plans.ConfigChange{{Name: state.MinISRConfig, After: c.planned}}}
			k, change := planConfig(f, plans.StepConfig{Name: state.MinISRConfig, After: c.override})
			assert.Equal(t, c.want, GateOf(k.Gate(change)))
			k.shown = nil
			assert.Equal(t, "open", GateOf(k.Gate(change)), "before a reading")
		})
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
		"the held value": {
			config:   plans.StepConfig{Name: state.MinISRConfig, After: new("1")},
			stage:    step.StageCompleted,
			wanted:   "keep",
			end:      step.Succeeded,
			replaced: true,
		},
		"it fails": {
			config:   plans.StepConfig{Name: state.MinISRConfig, After: new("1")},
			stage:    step.StageCompleted,
			wanted:   "keep",
			end:      step.Failed,
			replaced: false,
		},
		"the prior value": {
			config:   plans.StepConfig{Name: state.MinISRConfig, Before: new("3")},
			stage:    step.StageCompleted,
			wanted:   "keep",
			end:      step.Succeeded,
			replaced: false,
		},
		"another value": {
			config:   plans.StepConfig{Name: state.MinISRConfig, After: new("3")},
			stage:    step.StageNotStarted,
			wanted:   "keep",
			end:      step.Failed,
			replaced: false,
		},
		"another config": {
			config:   plans.StepConfig{Name: state.RetentionMs},
			stage:    step.StageCompleted,
			wanted:   "restore",
			end:      step.Succeeded,
			replaced: false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2,3")
			f.Changes["orders"] = &plans.Change{Config: []plans.ConfigChange{{Name: c.config.Name}}}
			f.LeftBehind(OrdersMinISR, "1")
			k, change := planConfig(f, c.config)
			assert.Equal(t, c.stage, k.Check(change).Stage)
			assert.Equal(t, "open", GateOf(k.Gate(change)))
			assert.Equal(t, c.wanted, WantedBy(k, OrdersMinISR))
			change.Status = c.end
			require.NoError(t, k.Ended([]*step.Task{change}))
			assert.Equal(t, "restore", WantedBy(k, OrdersMinISR), "after its end")
			assert.Equal(t, c.replaced, len(f.Recorded.Settings) == 0, "forgotten")
			assert.Equal(t, c.replaced, f.Health.MinISR["orders"] == 1, "used by the gates")
		})
	}
}

func TestAHoldDoesNotHideAChangeByOthers(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.LeftBehind(OrdersMinISR, "1")
	f.Show(OrdersMinISR, "4")
	k, change := planConfig(f, plans.StepConfig{Name: state.MinISRConfig, After: new("3")})
	assert.Equal(t, step.StageConflict, k.Check(change).Stage)
}

func TestConsentToAConfigIsForOneTopic(t *testing.T) {
	f := NewFixture(t, "1")
	f.Changes["orders"] = &plans.Change{Topic: "orders", Action: plans.Update}
	k, change := planConfig(f, plans.StepConfig{Name: state.RetentionMs})
	assert.Empty(t, k.Unconsented(change.Step, f.Stub.Live), "the same")
	f.Orders.ID = "second"
	assert.Contains(t, k.Unconsented(change.Step, f.Stub.Live), "created again", "another one")
	assert.Contains(t, k.Unconsented(change.Step, &state.Snapshot{}), "no longer shows", "none")
}

func TestAMinISRThatBallastCannotReadIsNotWaitedFor(t *testing.T) {
	for name, c := range map[string]struct {
		unread state.Unread
		want   string
	}{
		"broker configs are denied": {
			state.Unread{What: state.PartBrokerConfig, Cause: state.CauseUnauthorized},
			"unknown, permanent",
		},
		"broker configs get no response": {state.Unread{What: state.PartBrokerConfig, Cause: state.CauseTimeout}, "unknown"},
		"something else is denied":       {state.Unread{What: state.PartELR, Cause: state.CauseUnauthorized}, "unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2")
			f.Initial.Unread = []state.Unread{c.unread}
			f.Show(temporary.BrokerKey(1, state.MinISRConfig), "")
			f.Changes["orders"] = &plans.Change{Config: []plans.ConfigChange{{Name: state.MinISRConfig}}}
			k, change := planConfig(f, plans.StepConfig{Name: state.MinISRConfig})
			assert.Equal(t, c.want, GateOf(k.Gate(change)))
		})
	}
}
