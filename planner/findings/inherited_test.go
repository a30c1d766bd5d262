package findings_test

import (
	"testing"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

var brokerDefaults = state.Entity{Block: state.BrokerDefaults.Block}

func TestANewDefaultIsJudgedForEachTopicThatInheritsIt(t *testing.T) {
	for name, test := range map[string]struct {
		key, before, after string
		source             state.ConfigSource
		internal           bool
		code, summary      string
	}{
		"a lower limit":                   {"max.message.bytes", "9000", "1000", state.SourceCluster, false, "max_message_bytes_lowered", `Topic "a": max.message.bytes is lowered from 9000 to 1000`},
		"a higher limit":                  {"max.message.bytes", "1000", "9000", state.SourceCluster, false, "", ""},
		"an override":                     {"max.message.bytes", "9000", "1000", state.SourceTopic, false, "", ""},
		"an internal topic":               {"max.message.bytes", "9000", "1000", state.SourceCluster, true, "max_message_bytes_lowered", `Topic "a": max.message.bytes is lowered`},
		"compaction of an internal topic": {"cleanup.policy", "delete", "compact", state.SourceCluster, true, "", ""},
		"compaction":                      {"cleanup.policy", "delete", "compact", state.SourceCluster, false, "keyless_records_refused", `Topic "a" becomes compacted`},
	} {
		t.Run(name, func(t *testing.T) {
			info, _ := state.TopicConfigNamed(test.key)
			with := func(value string) *state.Snapshot {
				a := topicWithDefaults("")
				a.Internal, a.Config[test.key] = test.internal, state.ConfigValue{Value: value, Source: test.source}
				s := cluster(a)
				for i := range s.Brokers {
					s.Brokers[i].Config = map[string]state.ConfigValue{info.Broker: {Value: value, Source: state.SourceCluster}}
				}
				return s
			}
			edit := plans.ValueEdit{StepConfig: plans.StepConfig{Name: info.Broker, Before: &test.before, After: &test.after}}
			p := &plans.Plan{Values: []plans.ValueChange{{Entity: brokerDefaults, Source: line(4), Values: []plans.ValueEdit{edit}}}}
			p.Values[0].FindInheritingTopics(with(test.before), nil)
			found := findingsOfWholePlan(&config.Desired{}, with(test.before), with(test.after), p)
			equal(t, each(found, code), test.code)
			for _, f := range found {
				equal(t, []any{string(f.Address), f.Source}, []any{"topic.a", line(4)})
				equal(t, f.Summary[:len(test.summary)], test.summary)
				expect(t, f.Detail, "It inherits this from broker_defaults.")
			}
		})
	}
}

func TestANewDefaultDoesNotRepeatTheFindingsOfATopicsOwnChange(t *testing.T) {
	with := func(configs, maxBytes string) *state.Snapshot {
		a := consumed(withWriteRate(topicWithDefaults("message.timestamp.after.max.ms 1000 "+configs), 1000), offsets{"g": 1000})
		a.Config["max.message.bytes"] = state.ConfigValue{Value: maxBytes, Source: state.SourceCluster}
		return cluster(a)
	}
	before := with("message.timestamp.type LogAppendTime", "1000")
	after := with("message.timestamp.type CreateTime compression.type uncompressed", "9000")
	own := setting("a", "compression.type", "uncompressed")
	own.Config = append(own.Config, setting("a", "message.timestamp.type", "CreateTime").Config...)
	edit := plans.ValueEdit{StepConfig: plans.StepConfig{Name: "message.max.bytes", Before: new("1000"), After: new("9000")}, Topics: []string{"a"}}
	p := &plans.Plan{Changes: []plans.Change{own}, Values: []plans.ValueChange{{Entity: brokerDefaults, Values: []plans.ValueEdit{edit}}}}
	found := findingsOfWholePlan(&config.Desired{}, before, after, p)
	equal(t, each(found, code), "batches_uncompressed; timestamps_refused; timestamps_change")
}
