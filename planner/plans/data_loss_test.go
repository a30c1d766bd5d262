package plans

import (
	"strings"
	"testing"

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
		{state.RetentionMs, "retention.ms=2", "retention.ms=2", ""},
		{state.RetentionMs, "retention.ms=-1", "retention.ms=2", "records older"},
		{state.RetentionMs, "retention.ms=2", "", unknownLoss},
		{state.RetentionMs, "cleanup.policy=compact", "retention.ms=2", ""},
		{state.RetentionMs, "", "retention.ms=2 cleanup.policy=compact", ""},
		{state.CleanupPolicy, "cleanup.policy=delete", "", unknownLoss},
		{state.CleanupPolicy, "cleanup.policy=compact", "retention.ms=2", unknownLoss},
		{state.CleanupPolicy, "cleanup.policy=compact,delete", "", ""},
		{state.CleanupPolicy, "cleanup.policy=delete", "cleanup.policy=compact", compacted},
		{state.CleanupPolicy, "cleanup.policy=compact", "cleanup.policy=delete retention.ms=2", "records older"},
		{state.CleanupPolicy, "cleanup.policy=compact", "cleanup.policy=delete retention.ms=-1 retention.bytes=-1", ""},
		{state.RemoteStorage, "", "", "all records in tiered storage"},
		{state.RemoteStorage, "remote.storage.enable=false", "", ""},
		{state.RemoteStorage, "", "remote.storage.enable=true", ""},
		{state.UncleanElection, "", "", "the newest records"},
		{state.UncleanElection, "unclean.leader.election.enable=true", "", ""},
		{state.UncleanElection, "", "unclean.leader.election.enable=false", ""},
	} {
		got := ConfigTransition{Before: lookupOf(c.before), After: lookupOf(c.after), topic: offline}.Loss(c.key).String()
		if !strings.HasPrefix(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s from %q to %q: got %q, want %q", c.key, c.before, c.after, got, c.want)
		}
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
		if got := c.agreed.covers(c.now); got != c.want {
			t.Errorf("%s: got %t, want %v", name, got, c.want)
		}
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
		"inherited":     {map[string]state.ConfigValue{state.RetentionMs: {Value: "2", Source: state.SourceCluster}}, false, true},
		"unreadable":    {nil, false, false},
	} {
		topic := &state.Topic{Config: c.live}
		if set.isAppliedTo(topic) != c.set || reset.isAppliedTo(topic) != c.reset {
			t.Errorf("%s: set %t, reset %t", name, set.isAppliedTo(topic), reset.isAppliedTo(topic))
		}
	}
}

func TestALossSaysWhichRecordsGo(t *testing.T) {
	for _, c := range []struct{ key, after, want string }{
		{state.RetentionMs, "retention.ms=172800000", "records older than 2 days"},
		{state.RetentionMs, "retention.ms=0", "records older than " + ConfigWords(state.RetentionMs, "0")},
		{state.RetentionBytes, "retention.bytes=5", "all but the newest 5 B of each partition"},
		{state.TombstoneRetention, "delete.retention.ms=172800000", "tombstones older than 2 days"},
		{state.MinCompactionLag, "min.compaction.lag.ms=0", compacted},
		{state.MinCompactionLag, "min.compaction.lag.ms=172800000", "records older than 2 days, except the latest of each key"},
		{state.CleanupPolicy, "cleanup.policy=compact", compacted},
		{state.CleanupPolicy, "cleanup.policy=delete", unknownLoss + ", even the latest of a key"},
		{state.UncleanElection, "", ""},
	} {
		online := &state.Topic{Partitions: []state.Partition{{Leader: 1}}}
		if got := (ConfigTransition{Before: lookupOf(""), After: lookupOf(c.after), topic: online}).Loss(c.key).String(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.after, got, c.want)
		}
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
		"agreed":          {Update, "a", "retention.ms=3", true, "", false},
		"not agreed":      {Update, "a", "retention.ms=3", false, loss, false},
		"raised since":    {Update, "a", "retention.ms=4", true, loss, true},
		"lowered since":   {Update, "a", "retention.ms=1", false, "", false},
		"compacted since": {Update, "a", "retention.ms=3 cleanup.policy=compact", false, "", false},
		"a deleted topic": {Update, "b", "retention.ms=3", false, "", false},
		"a new topic":     {Create, "a", "retention.ms=3", false, "", false},
	} {
		p := planOf(c.action, Change{Config: retention("3", "2", loss), AllowDataLoss: c.consent})
		got := UnconsentedLosses(&p.Changes[0], &state.Snapshot{Topics: []state.Topic{{Name: c.topic, Config: overrides(c.live)}}})
		wantOnly(t, name, got, c.want)
		if strings.Contains(strings.Join(got, ""), "does not show") != c.unseen {
			t.Errorf("%s: got %q, want a note on what the cluster does not show: %t", name, got, c.unseen)
		}
	}
}

func TestOnlyALossNeedsConsent(t *testing.T) {
	got := ChangesWithoutConsent(&Plan{Changes: []Change{
		{Topic: "harmless", Config: retention("2", "3", "")},
		{Topic: "agreed", Config: retention("3", "2", "old"), AllowDataLoss: true},
		{Topic: "not agreed", Config: retention("3", "2", "old")},
	}})
	if len(got) != 1 || got[0].Topic != "not agreed" {
		t.Errorf("got %+v, want length = 1 and got[0].Topic = %q", got, "not agreed")
	}
}

func TestATransitionInventsNoValues(t *testing.T) {
	changes := append(retention("3", "2", ""), ConfigChange{Name: "reset"})
	transition := NewConfigTransition(nil, changes, state.NewInheritance(&state.Snapshot{}))
	for key, want := range map[string]*string{state.RetentionMs: new("2"), "reset": nil, "unchanged": nil} {
		if got := transition.Describe(key); got.Before != nil || !state.SameOverride(got.After, want) {
			t.Errorf("%s: got %s, want Before = nil and state.SameOverride(After, want) = true", key, got.Words())
		}
	}
}

func TestALocalRetentionOfMinusTwoIsNotUnlimited(t *testing.T) {
	if got, want := ConfigWords("local.retention.ms", "-2"), "the same as retention.ms"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
