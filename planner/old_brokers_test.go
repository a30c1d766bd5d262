package planner_test

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

const newSegmentSize = `"log.segment.bytes" = "500MB"`

// oldBrokers returns a cluster of an unknown version, with one broker for each value of log.retention.hours.
func oldBrokers(hours ...int) *state.Snapshot {
	s := withPlainValues(given.Cluster(len(hours), 0, given.Topic("a", given.On(1))))
	for i, h := range hours {
		s.Brokers[i].Config = map[string]state.ConfigValue{
			"log.retention.hours": {Value: strconv.Itoa(h), Source: state.SourceStatic},
		}
	}
	s.Topics[0] = given.WithDefaults(s.Topics[0], state.RetentionMs, s.Brokers[0].TopicDefault(state.RetentionMs).Value)
	return s
}

func TestADefaultForTopicsNeedsTheRetentionOfOldBrokers(t *testing.T) {
	for name, test := range map[string]struct {
		live    *state.Snapshot
		entries string
		line    string
	}{
		"30 days":               {oldBrokers(720, 720), newSegmentSize, `"log.retention.ms" = "30d"`},
		"the highest":           {oldBrokers(48, 720, 168), newSegmentSize, `"log.retention.ms" = "30d"`},
		"under 7 days":          {oldBrokers(48, 168), newSegmentSize, `"log.retention.ms" = "7d"`},
		"no limit":              {oldBrokers(720, -1), newSegmentSize, `"log.retention.ms" = "-1"`},
		"a reset":               {withPlainValues(oldBrokers(720), "log.roll.ms", "1000"), "", `"log.retention.ms" = "30d"`},
		"a default of Kafka 3":  {oldBrokers(720), `"log.message.downconversion.enable" = false`, `"log.retention.ms" = "30d"`},
		"a broker that is down": {given.Down(oldBrokers(720, 720), 2), newSegmentSize, `"log.retention.ms" = "30d"`},
	} {
		t.Run(name, func(t *testing.T) {
			refusal := diagnostic(t, planOf(loadHCL(t, defaultsBlock(test.entries, false)), test.live), plans.ValueUnsafe)
			require.Len(t, refusal.Remedies, 1)
			assert.Equal(t, test.line, refusal.Remedies[0].Declare)
			noErrors(t, planOf(loadHCL(t, defaultsBlock(test.entries+"\n"+test.line, false)), test.live))
		})
	}
}

func TestBrokersThatKeepTheirRetentionGetAnyDefault(t *testing.T) {
	for name, edit := range map[string]func(*state.Snapshot){
		"the metadata.version of 3.9": func(s *state.Snapshot) { s.MetadataVersion = state.VersionWithKeptRetention },
		"a topic config of 3.9": func(s *state.Snapshot) {
			s.TopicConfigKeys = []string{state.RemoteCopyDisable, state.SegmentBytes}
		},
		"7 days anyway": func(s *state.Snapshot) { *s = *oldBrokers(168) },
		"milliseconds in their files": func(s *state.Snapshot) {
			s.Brokers[0].Config[state.RetentionMsDefault] = state.ConfigValue{Value: "1000", Source: state.SourceStatic}
		},
		"hidden configs": func(s *state.Snapshot) {
			s.Brokers[0].Config = nil
			s.AddUnread(state.Unread{What: state.PartBrokerConfig, Name: "1", Cause: state.CauseRejected})
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := oldBrokers(720)
			edit(s)
			noErrors(t, planOf(loadHCL(t, defaultsBlock(newSegmentSize, false)), s))
		})
	}
	noErrors(t, planOf(loadHCL(t, defaultsBlock(`"max.connections" = 9`, false)), oldBrokers(720)))
}

func TestAnOldBrokerThatDoesNotRespondMayHaveHours(t *testing.T) {
	s := oldBrokers(168, 720)
	s.Brokers[1].Config = nil
	s.AddUnread(state.Unread{What: state.PartBrokerConfig, Name: "2", Cause: state.CauseTimeout})
	assert.True(t, reports(planOf(loadHCL(t, defaultsBlock(newSegmentSize, false)), s), plans.ValueUnsafe))
}

func TestNoPartOfAChangeLeavesOutTheRetentionOfOldBrokers(t *testing.T) {
	d := loadHCL(t, defaultsBlock(newSegmentSize+`, "log.retention.ms" = "30d"`, false))
	p := planner.Make(d, oldBrokers(720), planner.Options{Targets: []string{"broker_defaults:log.segment.bytes"}})
	assert.Contains(t, diagnostic(t, p, plans.ValueUnsafe).Detail, "-target broker_defaults:log.retention.ms")
	assert.False(t, merged(d, oldBrokers(720), plans.DefaultKey(state.SegmentBytes)).CanApply())

	// A plan with a deletion leaves out a retention that a topic's block is not ready for.
	s := oldBrokers(720)
	s.Topics = append(s.Topics, given.SizedTopic("old", 0, given.On(1)))
	d = loadHCL(t, defaultsBlock(newSegmentSize+`, "log.retention.ms" = "1d"`, true)+`
		topic "a" { config = { "retention.ms" = "90d" } }
		absent_topic "old" {}`)
	p = planner.Make(d, s, planner.Options{Targets: []string{"broker_defaults", "topic.old"}})
	assert.Equal(t, "broker_defaults log.segment.bytes=500000000", changedValues(p))
	assert.False(t, p.CanApply())
}

func TestAResetOfTheRetentionNamesItsEffectOnOldBrokers(t *testing.T) {
	s := withPlainValues(oldBrokers(168), state.RetentionMsDefault, "2592000000")
	p := planOf(loadHCL(t, defaultsBlock("", true)), s)
	assert.Contains(t, diagnostic(t, p, "retention_lowered").Summary, "7 days")
	s.MetadataVersion = state.VersionWithKeptRetention
	assert.False(t, reports(planOf(loadHCL(t, defaultsBlock("", true)), s), "retention_lowered"))
}

func TestKafkasToolResetsNoDefaultOfOldBrokersWithoutAWarning(t *testing.T) {
	warning := func(s *state.Snapshot, key string) string {
		return plans.WarningBeforeReset(s, &s.Brokers[0], state.BrokerDefaults.Key(key))
	}
	assert.Contains(t, warning(oldBrokers(720), "message.max.bytes"), "First declare log.retention.ms")
	assert.Empty(t, warning(oldBrokers(720), "num.io.threads"))
	assert.Empty(t, warning(oldBrokers(168), "message.max.bytes"))

	s := oldBrokers(168) // A broker shows Kafka's own hours while it has a value in milliseconds.
	s.Brokers[0].Config[state.RetentionMsDefault] = state.ConfigValue{Value: "1209600000", Source: state.SourceBroker}
	fallback := state.ConfigValue{Value: "2592000000", Source: state.SourceStatic}
	s.Brokers[0].Fallbacks = map[string]state.ConfigValue{state.RetentionMsDefault: fallback}
	assert.Contains(t, warning(s, state.RetentionMsDefault), "7 days")
	fallback.Source = state.SourceCluster
	s.Brokers[0].Fallbacks[state.RetentionMsDefault] = fallback
	assert.Empty(t, warning(s, state.RetentionMsDefault))
}
