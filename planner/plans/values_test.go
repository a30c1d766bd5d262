package plans

import (
	"slices"
	"testing"

	"ballast/state"
)

var (
	brokerDefaults = state.Entity{Block: "broker_defaults"}
	appQuota       = state.Entity{Block: "quota", Name: "User:app"}
)

const produceRate, consumeRate = "producer_byte_rate", "consumer_byte_rate"

// valueChange returns a change that sets some values of an entity to 1.
func valueChange(e state.Entity, names ...string) ValueChange {
	c := ValueChange{Entity: e}
	for _, name := range names {
		c.Values = append(c.Values, ValueEdit{StepConfig: StepConfig{Name: name, After: new("1")}})
	}
	return c
}

func TestAValueIsShownInItsUnit(t *testing.T) {
	for _, test := range []struct{ name, before, after, want string }{
		{produceRate, "5000000", "7000000", "5.0 MB/s to 7.0 MB/s"},
		{produceRate, "5000000", "5000001", "5000000 to 5000001"},
		{"request_percentage", "50", "12.5", "50 % to 12.5 %"},
		{"controller_mutation_rate", "5", "10", "5 per second to 10 per second"},
		{"of_a_newer_kafka", "5000", "7000", "5000 to 7000"},
	} {
		c := ValueChange{Entity: appQuota}
		before, after := c.Words(&ValueEdit{StepConfig: StepConfig{Name: test.name, Before: &test.before, After: &test.after}})
		if got := before + " to " + after; got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}

func TestWhichValuesMakeAPlanStale(t *testing.T) {
	p := &Plan{Values: []ValueChange{valueChange(appQuota, produceRate)}}
	p.Values[0].Values[0].Before = new("2")
	for live, want := range map[string]string{
		"producer_byte_rate=2":                      "",
		"producer_byte_rate=1":                      "",
		"producer_byte_rate=2 consumer_byte_rate=3": "",
		"producer_byte_rate=3":                      "is now 3 B/s, but the plan changes it from 2 B/s to 1 B/s",
		"consumer_byte_rate=3":                      "is now unset",
	} {
		quotas := &state.ValueSet{Entities: map[string]map[string]string{appQuota.Name: parseConfigs(live)}}
		wantOnly(t, live, Stale(p, &state.Snapshot{Values: map[string]*state.ValueSet{"quota": quotas}}), want)
	}
	wantOnly(t, "not read", Stale(p, &state.Snapshot{}), "")
}

func TestAPlanCanHaveOnlyValuesThatABlockCanDeclare(t *testing.T) {
	type changes = []ValueChange
	with := func(e state.Entity, name string, after *string) changes {
		return changes{{Entity: e, Values: []ValueEdit{{StepConfig: StepConfig{Name: name, After: after}}}}}
	}
	defaults, quota := valueChange(brokerDefaults, "num.io.threads"), valueChange(appQuota, consumeRate, produceRate)
	for name, test := range map[string]struct {
		changes changes
		valid   bool
	}{
		"sorted":                 {changes{defaults, quota}, true},
		"a removal":              {with(appQuota, produceRate, nil), true},
		"an invalid value":       {with(appQuota, produceRate, new("fast")), false},
		"the listeners":          {changes{valueChange(brokerDefaults, "listeners", "num.io.threads")}, false},
		"no more listeners":      {with(brokerDefaults, "listeners", nil), false},
		"an unknown kind":        {with(state.Entity{Block: "user", Name: "a"}, produceRate, nil), false},
		"the values of a broker": {with(state.Entity{Block: "broker_defaults", Name: "1"}, "num.io.threads", nil), false},
		"no values":              {changes{valueChange(appQuota)}, false},
		"a value twice":          {changes{valueChange(appQuota, produceRate, produceRate)}, false},
		"an entity twice":        {changes{quota, quota}, false},
	} {
		if err := checkValues(test.changes); (err == nil) != test.valid {
			t.Errorf("%s: got %v, want success: %v", name, err, test.valid)
		}
	}
}

func TestADefaultWaitsForTheStepsOfTopicsThatItDependsOn(t *testing.T) {
	type topics = []string
	p := &Plan{
		Brokers: []Broker{{ID: 1, Cordons: new(true)}},
		Changes: []Change{
			{Topic: "configured", Action: Update, Config: []ConfigChange{{Name: "segment.ms", After: new("1"), AfterSource: state.SourceTopic}}},
			{Topic: "created", Action: Create, Config: retention("1", "2", "")},
			{Topic: "deleted", Action: Delete},
			{Topic: "overridden", Action: Update, Config: retention("1", "2", "")},
		},
	}
	for name, test := range map[string]struct {
		change          ValueChange
		needs, waitsFor topics
	}{
		"a quota":       {valueChange(appQuota, produceRate), nil, nil},
		"the retention": {valueChange(brokerDefaults, "log.retention.ms"), topics{"overridden"}, topics{"configured", "deleted", "overridden"}},
		"the min ISR":   {valueChange(brokerDefaults, state.MinISRConfig), nil, topics{"configured", "created", "deleted", "overridden"}},
	} {
		p.Values = []ValueChange{test.change}
		steps := Order(p)
		topicsOf := func(ids []int) (names topics) {
			for _, id := range ids {
				names = append(names, steps[id-1].Topic)
			}
			slices.Sort(names)
			return names
		}
		last := steps[len(steps)-1]
		if needs, waitsFor := topicsOf(last.Needs), topicsOf(last.WaitsFor); !slices.Equal(needs, test.needs) || !slices.Equal(waitsFor, test.waitsFor) {
			t.Errorf("%s needs %q, and waits for %q", name, needs, waitsFor)
		}
	}
}

func TestAPlanThatChangesOnlyValuesIsNotEmpty(t *testing.T) {
	p := &Plan{Values: []ValueChange{valueChange(brokerDefaults, "num.io.threads"), valueChange(appQuota, consumeRate, produceRate)}}
	if edits := slices.Collect(p.Edits()); p.Empty() || len(edits) != 3 {
		t.Errorf("the edits are %+v, want 3 in a plan that is not empty", edits)
	}
}

func TestTheDigestCoversAValueButNotItsLineOrItsHeirs(t *testing.T) {
	digest := func(edit func(*ValueChange)) string {
		c := valueChange(brokerDefaults, "log.retention.ms")
		edit(&c)
		return Digest(&Plan{Values: []ValueChange{c}})
	}
	original := digest(func(*ValueChange) {})
	if digest(func(c *ValueChange) { c.Source.Line, c.Values[0].Topics = 7, []string{"a"} }) != original {
		t.Error("an explanation changes the digest")
	}
	if digest(func(c *ValueChange) { c.Values[0].After = new("2") }) == original {
		t.Error("another value has the same digest")
	}
}

func TestTheEditAndTheStepOfAValueSayWhatChanges(t *testing.T) {
	p := &Plan{Values: []ValueChange{valueChange(appQuota, produceRate)}}
	c := &p.Values[0]
	if e := slices.Collect(p.Edits())[0]; e.Before != Absent || e.After != "1" || !slices.Equal(e.Causes, []Address{"quota.User:app"}) {
		t.Errorf("a new value is %+v", e)
	}
	if configs := Order(p)[0].Config; !slices.Equal(configs, []StepConfig{c.Values[0].StepConfig}) {
		t.Errorf("its step sets %+v", configs)
	}
	c.Cause, c.Values[0].Before, c.Values[0].After = "principal.User:app", new("2"), nil
	if e := slices.Collect(p.Edits())[0]; e.Before != "2" || e.After != Absent || !slices.Equal(e.Causes, []Address{c.Cause}) {
		t.Errorf("a removed value is %+v", e)
	}
}
