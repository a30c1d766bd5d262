package plans

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

// parseConfigs reads pairs such as "a=1 b=2".
func parseConfigs(text string) map[string]string {
	values := map[string]string{}
	for pair := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(pair, "=")
		values[key] = value
	}
	return values
}

func lookupOf(text string) state.ConfigLookup {
	return func(key string) (string, bool) {
		value, known := parseConfigs(text)[key]
		return value, known
	}
}

func overrides(text string) map[string]state.ConfigValue {
	configs := map[string]state.ConfigValue{}
	for key, value := range parseConfigs(text) {
		configs[key] = state.ConfigValue{Value: value, Source: state.SourceTopic}
	}
	return configs
}

const (
	unknownLoss = "an unknown number of records"
	compacted   = "all but the latest record of each key"
)

// A value that a case leaves out is unknown.
func TestWhichTransitionsLoseRecords(t *testing.T) {
	offline := &state.Topic{Partitions: []state.Partition{{Leader: state.NoLeader}}}
	for _, c := range []struct{ key, before, after, want string }{
		{key: state.RetentionMs, before: "retention.ms=2", after: "retention.ms=2", want: ""},
		{key: state.RetentionMs, before: "retention.ms=-1", after: "retention.ms=2", want: "records older"},
		{key: state.RetentionMs, before: "retention.ms=2", want: unknownLoss},
		{key: state.RetentionMs, before: "cleanup.policy=compact", after: "retention.ms=2", want: ""},
		{key: state.RetentionMs, after: "retention.ms=2 cleanup.policy=compact", want: ""},
		{key: state.CleanupPolicy, before: "cleanup.policy=delete", want: unknownLoss},
		{key: state.CleanupPolicy, before: "cleanup.policy=compact", after: "retention.ms=2", want: unknownLoss},
		{key: state.CleanupPolicy, before: "cleanup.policy=compact,delete", want: ""},
		{key: state.CleanupPolicy, before: "cleanup.policy=delete", after: "cleanup.policy=compact", want: compacted},
		{
			key:    state.CleanupPolicy,
			before: "cleanup.policy=compact",
			after:  "cleanup.policy=delete retention.ms=2",
			want:   "records older",
		},
		{
			key:    state.CleanupPolicy,
			before: "cleanup.policy=compact",
			after:  "cleanup.policy=delete retention.ms=-1 retention.bytes=-1",
			want:   "",
		},
		{key: state.RemoteStorage, want: "all records in tiered storage"},
		{key: state.RemoteStorage, before: "remote.storage.enable=false", want: ""},
		{key: state.RemoteStorage, after: "remote.storage.enable=true", want: ""},
		{key: state.UncleanElection, want: "the newest records"},
		{key: state.UncleanElection, before: "unclean.leader.election.enable=true", want: ""},
		{key: state.UncleanElection, after: "unclean.leader.election.enable=false", want: ""},
	} {
		t.Run(fmt.Sprintf("%s from %q to %q", c.key, c.before, c.after), func(t *testing.T) {
			got := ConfigTransition{Before: lookupOf(c.before), After: lookupOf(c.after), topic: offline}.Loss(c.key).String()
			assert.Regexp(t, "^"+c.want, got)
			if c.want == "" {
				assert.Empty(t, got)
			}
		})
	}
}

func TestWhichLossAConsentCovers(t *testing.T) {
	size := func(from, to int64) RecordLoss { return RecordLoss{{Rule: LossBySize, From: &from, To: to}} }
	offline := func(ids ...int32) RecordLoss { return RecordLoss{{Rule: LossByElection, Partitions: ids}} }
	unlimited := RecordLoss{{Rule: LossBySize, To: 2}}
	for name, c := range map[string]struct {
		agreed, now RecordLoss
		want        bool
	}{
		"the same":                 {size(4, 2), size(4, 2), true},
		"a part of it":             {size(5, 1), size(4, 2), true},
		"nothing":                  {nil, nil, true},
		"no consent":               {nil, size(4, 2), false},
		"the old limit has risen":  {size(4, 2), size(5, 2), false},
		"the old limit is unknown": {size(4, 2), unlimited, false},
		"agreed without a limit":   {unlimited, size(4, 2), true},
		"both read 10 GB":          {size(2e10, 104e8), size(2e10, 100e8), false},
		"another rule":             {RecordLoss{{Rule: LossByAge}}, size(4, 2), false},
		"one more rule":            {unlimited, append(size(4, 2), LostRecords{Rule: LossByAge}), false},
		"also the latest of a key": {unlimited, RecordLoss{{Rule: LossBySize, To: 2, EvenLatest: true}}, false},
		"fewer partitions":         {offline(1, 2), offline(2), true},
		"another partition":        {offline(1, 2), offline(2, 3), false},
		"agreed to an unknown one": {RecordLoss{{Rule: LossUnknown}}, size(4, 2), true},
		"it is unknown now":        {size(4, 2), RecordLoss{{Rule: LossUnknown}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, c.want, c.agreed.covers(c.now))
		})
	}
}

func TestAConfigIsAppliedOnlyIfTheTopicShowsIt(t *testing.T) {
	set := retention("3", "2", "")[0]
	reset := ConfigChange{Name: state.RetentionMs}
	for name, c := range map[string]struct {
		live       map[string]state.ConfigValue
		set, reset bool
	}{
		"the old value": {overrides("retention.ms=3"), false, false},
		"the new value": {overrides("retention.ms=2"), true, false},
		"inherited": {
			map[string]state.ConfigValue{state.RetentionMs: {Value: "2", Source: state.SourceCluster}},
			false,
			true,
		},
		"unreadable": {nil, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			topic := &state.Topic{Config: c.live}
			assert.Equal(t, c.set, set.isAppliedTo(topic))
			assert.Equal(t, c.reset, reset.isAppliedTo(topic))
		})
	}
}

func TestALossSaysWhichRecordsGo(t *testing.T) {
	for _, c := range []struct{ key, after, want string }{
		{state.RetentionMs, "retention.ms=172800000", "records older than 2 days"},
		{state.RetentionMs, "retention.ms=0", "records older than " + FormatConfigValue(state.RetentionMs, "0")},
		{state.RetentionBytes, "retention.bytes=5", "all but the newest 5 B of each partition"},
		{state.TombstoneRetention, "delete.retention.ms=172800000", "tombstones older than 2 days"},
		{state.MinCompactionLag, "min.compaction.lag.ms=0", compacted},
		{
			state.MinCompactionLag,
			"min.compaction.lag.ms=172800000",
			"records older than 2 days, except the latest of each key",
		},
		{state.CleanupPolicy, "cleanup.policy=compact", compacted},
		{state.CleanupPolicy, "cleanup.policy=delete", unknownLoss + ", even the latest of a key"},
		{state.UncleanElection, "", ""},
	} {
		t.Run(c.after, func(t *testing.T) {
			online := &state.Topic{Partitions: []state.Partition{{Leader: 1}}}
			got := (ConfigTransition{Before: lookupOf(""), After: lookupOf(c.after), topic: online}).Loss(c.key).String()
			assert.Equal(t, c.want, got)
		})
	}
}

func TestConsentIsComparedWithTheLiveTopic(t *testing.T) {
	loss := "records older than 2 ms"
	for name, c := range map[string]struct {
		action      Action
		topic, live string
		consent     bool
		want        string
		unseen      bool
	}{
		"agreed":        {action: Update, topic: "a", live: "retention.ms=3", consent: true, want: ""},
		"not agreed":    {action: Update, topic: "a", live: "retention.ms=3", want: loss},
		"raised since":  {action: Update, topic: "a", live: "retention.ms=4", consent: true, want: loss, unseen: true},
		"lowered since": {action: Update, topic: "a", live: "retention.ms=1", want: ""},
		"compacted since": {
			action: Update, topic: "a", live: "retention.ms=3 cleanup.policy=compact", want: "",
		},
		"a deleted topic": {action: Update, topic: "b", live: "retention.ms=3", want: ""},
		"a new topic":     {action: Create, topic: "a", live: "retention.ms=3", want: ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := planOf(c.action, Change{Config: retention("3", "2", loss), AllowDataLoss: c.consent})
			got := UnconsentedLosses(&p.Changes[0], &state.Snapshot{
				Topics: []state.Topic{{Name: c.topic, Config: overrides(c.live)}},
			})
			expectRefusal(t, got, c.want)
			assert.Equal(t, c.unseen, strings.Contains(strings.Join(got, ""), "does not show"), "%q", got)
		})
	}
}

func TestOnlyALossNeedsConsent(t *testing.T) {
	got := ChangesWithoutConsent(&Plan{Changes: []Change{
		{Topic: "harmless", Config: retention("2", "3", "")},
		{Topic: "agreed", Config: retention("3", "2", "old"), AllowDataLoss: true},
		{Topic: "not agreed", Config: retention("3", "2", "old")},
	}})
	require.Len(t, got, 1)
	assert.Equal(t, "not agreed", got[0].Topic)
}

func TestATransitionInventsNoValues(t *testing.T) {
	changes := append(retention("3", "2", ""), ConfigChange{Name: "reset"})
	transition := NewConfigTransition(nil, changes, state.NewInheritance(&state.Snapshot{}))
	for key, want := range map[string]*string{state.RetentionMs: new("2"), "reset": nil, "unchanged": nil} {
		t.Run(key, func(t *testing.T) {
			got := transition.Describe(key)
			assert.Nil(t, got.Before)
			assert.Equal(t, want, got.After)
		})
	}
}

func TestALocalRetentionOfMinusTwoIsNotUnlimited(t *testing.T) {
	assert.Equal(t, "the same as retention.ms", FormatConfigValue("local.retention.ms", "-2"))
}
