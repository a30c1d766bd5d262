package plans_test

import (
	"testing"

	"ballast/plans"
	"ballast/state"
)

func TestWhichTopicsLoseRecordsToADefault(t *testing.T) {
	const day, week, month = "86400000", "604800000", "2592000000"
	topic := func(name, policy string, source state.ConfigSource) state.Topic {
		return state.Topic{Name: name, Config: map[string]state.ConfigValue{
			state.CleanupPolicy: {Value: policy, Source: state.SourceTopic}, state.RetentionMs: {Value: week, Source: source},
		}}
	}
	s := &state.Snapshot{
		Topics: []state.Topic{
			topic("compacted", "compact", state.SourceDefault), topic("heir", "delete", state.SourceDefault),
			topic("own", "delete", state.SourceTopic), {Name: "unreadable"},
		},
		Unread: []state.Unread{{What: state.PartTopic, Name: "secret"}},
	}
	retention := func(topic string, after string, source state.ConfigSource) plans.Change {
		return plans.Change{Topic: topic, Action: plans.Update, Config: []plans.ConfigChange{{Name: state.RetentionMs, After: &after, AfterSource: source}}}
	}
	for name, test := range map[string]struct {
		after *string
		first []plans.Change
		want  string
	}{
		"longer":  {new(month), nil, ""},
		"shorter": {new(day), nil, `records older than 1 day in topics "heir", "secret", "unreadable"`},
		"reset":   {nil, nil, `an unknown number of records in topics "heir", "secret", "unreadable"`},
		"after other changes": {
			new(day),
			[]plans.Change{retention("heir", week, state.SourceTopic), retention("own", week, state.SourceDefault), {Topic: "unreadable", Action: plans.Delete}},
			`records older than 1 day in topics "own", "secret"`,
		},
	} {
		edit := plans.ValueEdit{StepConfig: plans.StepConfig{Name: "log.retention.ms", After: test.after}}
		c := plans.ValueChange{Entity: state.Entity{Block: "broker_defaults"}, Values: []plans.ValueEdit{edit}}
		if c.FindInheritingTopics(s, test.first); c.Values[0].LossWords() != test.want {
			t.Errorf("%s deletes %s", name, c.Values[0].LossWords())
		}
	}
}
