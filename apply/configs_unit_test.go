package apply

import (
	"testing"

	"ballast/apply/temporary"
	"ballast/plans"
	"ballast/state"
)

func TestACordonKeepsTheLogDirsThatOthersHaveCordoned(t *testing.T) {
	key := temporary.BrokerKey(1, state.CordonConfig)
	for name, c := range map[string]struct {
		drain, oneDir           bool
		own                     *string
		static, earlier, silent string
		stage                   stage
		written                 *string
		recorded                string
	}{
		"a drain":            {drain: true, stage: stageNotStarted, written: new("*")},
		"an empty list":      {drain: true, own: new(""), stage: stageNotStarted, written: new("*")},
		"a list":             {drain: true, own: new("/b"), stage: stageNotStarted, written: new("/b,/a"), recorded: "/b"},
		"one log dir":        {drain: true, oneDir: true, own: new("/a"), stage: stageNotStarted, written: new("*")},
		"already cordoned":   {drain: true, own: new("*"), stage: stageCompleted},
		"no answer":          {silent: "1", stage: stageUnknown},
		"the end of a drain": {own: new("*"), stage: stageNotStarted},
		"back to the list":   {own: new("/b,/a"), earlier: "/b", stage: stageNotStarted, written: new("/b"), recorded: "/b"},
		"the list is lost":   {own: new("/b,/a"), stage: stageConflict},
		"only the list":      {own: new("/b"), stage: stageCompleted},
		"no cordon":          {stage: stageCompleted},
		"a static cordon":    {static: "*", stage: stageConflict},
		"a static list":      {static: "/b", stage: stageCompleted},
	} {
		f := newFixture(t, "1")
		if !c.oneDir {
			f.addLogDir(1)
		}
		f.view.Broker(1).Config[key.Name] = state.ConfigValue{Value: c.static}
		if c.own != nil {
			f.show(key, *c.own)
		}
		f.journalState.Cordons[1] = c.earlier
		f.stub.silent = parseBrokers(c.silent)
		l := f.loopOf(plans.Step{Kind: plans.Cordon, Broker: new(state.BrokerID(1)), Cordon: &c.drain})
		f.must(l.observeAll())
		expect(t, name, l.check(l.tasks[0]).stage, c.stage)
		f.must(l.finish())
		f.must(l.start())
		expect(t, name+", recorded", f.journalState.Cordons[1], c.recorded)
		if c.stage != stageNotStarted {
			expect(t, name+", last record", f.journalState.Last.Kind, "")
			continue
		}
		written := f.stub.last.([]state.AlterConfigs)[0].Changes[0].Value
		expect(t, name, state.QuoteValue(written), state.QuoteValue(c.written))
	}
}

// planConfig returns a task that changes one config of "orders", after a reading.
func (f *fixture) planConfig(c plans.StepConfig) (*setConfig, *task) {
	k := &setConfig{basicKind: basicKind{f.run}}
	t := taskOf(k, &plans.Step{Topic: "orders", Config: []plans.StepConfig{c}})
	f.must(k.read([]*task{t}))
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
		f := newFixture(t, "1,2,3 isr=1,2")
		f.show(temporary.BrokerKey(1, state.MinISRConfig), c.inherited)
		f.changes["orders"] = &plans.Change{Config: []plans.ConfigChange{{Name: state.MinISRConfig, After: c.planned}}}
		k, change := f.planConfig(plans.StepConfig{Name: state.MinISRConfig, After: c.override})
		expect(t, name, gateOf(k.gate(change)), c.want)
		k.shown = nil
		expect(t, name+", before a reading", gateOf(k.gate(change)), "open")
	}
}

func TestADeclaredMinISRReplacesAHold(t *testing.T) {
	for name, c := range map[string]struct {
		config   plans.StepConfig
		stage    stage
		wanted   string
		end      taskStatus
		replaced bool
	}{
		"the held value":  {plans.StepConfig{Name: state.MinISRConfig, After: new("1")}, stageCompleted, "keep", succeeded, true},
		"it fails":        {plans.StepConfig{Name: state.MinISRConfig, After: new("1")}, stageCompleted, "keep", failed, false},
		"the prior value": {plans.StepConfig{Name: state.MinISRConfig, Before: new("3")}, stageCompleted, "keep", succeeded, false},
		"another value":   {plans.StepConfig{Name: state.MinISRConfig, After: new("3")}, stageNotStarted, "keep", failed, false},
		"another config":  {plans.StepConfig{Name: state.RetentionMs}, stageCompleted, "restore", succeeded, false},
	} {
		f := newFixture(t, "1,2,3")
		f.changes["orders"] = &plans.Change{Config: []plans.ConfigChange{{Name: c.config.Name}}}
		f.leftBehind(ordersMinISR, "1")
		k, change := f.planConfig(c.config)
		expect(t, name, k.check(change).stage, c.stage)
		expect(t, name, gateOf(k.gate(change)), "open")
		expect(t, name, wantedBy(k, ordersMinISR), c.wanted)
		change.status = c.end
		f.must(k.ended([]*task{change}))
		expect(t, name+", after its end", wantedBy(k, ordersMinISR), "restore")
		expect(t, name+", forgotten", len(f.journalState.Settings) == 0, c.replaced)
		expect(t, name+", used by the gates", f.health.minISR["orders"] == 1, c.replaced)
	}
}

func TestAHoldDoesNotHideAChangeByOthers(t *testing.T) {
	f := newFixture(t, "1,2")
	f.leftBehind(ordersMinISR, "1")
	f.show(ordersMinISR, "4")
	k, change := f.planConfig(plans.StepConfig{Name: state.MinISRConfig, After: new("3")})
	expect(t, "stage", k.check(change).stage, stageConflict)
}

func TestConsentToAConfigIsForOneTopic(t *testing.T) {
	f := newFixture(t, "1")
	f.changes["orders"] = &plans.Change{Topic: "orders", Action: plans.Update}
	k, change := f.planConfig(plans.StepConfig{Name: state.RetentionMs})
	expectText(t, "the same", k.unconsented(change.step, f.stub.live), "")
	f.orders.ID = "second"
	expectText(t, "another one", k.unconsented(change.step, f.stub.live), "created again")
	expectText(t, "none", k.unconsented(change.step, &state.Snapshot{}), "no longer shows")
}
