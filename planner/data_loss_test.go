package planner_test

import (
	"strconv"
	"testing"

	"ballast/config"
	"ballast/internal/wildcard"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

// Each case changes the configs of an existing topic. Its last field describes the records that
// Kafka deletes because of the change.
func TestConfigChangesThatDeleteRecordsSayWhich(t *testing.T) {
	tests := []struct {
		name          string
		before, after []string
		lost          string
	}{
		{"shorter retention", []string{"retention.ms", "1209600000"}, []string{"retention.ms", "604800000"}, "records older than 7 days"},
		{"longer retention", []string{"retention.ms", "3600000"}, []string{"retention.ms", "604800000"}, ""},
		{"no limit any more", nil, []string{"retention.ms", "-1"}, ""},
		{"a limit where there was none", []string{"retention.ms", "-1"}, []string{"retention.ms", "5400000"}, "records older than 90 minutes"},
		{"reset to less", []string{"retention.ms", "-1"}, nil, "records older than 7 days"},
		{"reset to more", []string{"retention.ms", "1000"}, nil, ""},
		{"smaller", nil, []string{"retention.bytes", "1000000000"}, "all but the newest 1.0 GB of each partition"},
		{"compaction to deletion", []string{"cleanup.policy", "compact"}, []string{"cleanup.policy", "delete"}, "records older than 7 days, even the latest of a key"},
		{"compaction reset", []string{"cleanup.policy", "compact"}, nil, "records older than 7 days, even the latest of a key"},
		{"compaction to deletion without limits", []string{"cleanup.policy", "compact", "retention.ms", "-1"}, []string{"cleanup.policy", "delete", "retention.ms", "-1"}, ""},
		{"compaction to deletion with two limits", []string{"cleanup.policy", "compact"}, []string{"cleanup.policy", "delete", "retention.bytes", "1000000"}, "records older than 7 days and all but the newest 1.0 MB of each partition, even the latest of a key"},
		{"deletion beside compaction", []string{"cleanup.policy", "compact", "retention.ms", "-1"}, []string{"cleanup.policy", "compact,delete", "retention.ms", "1000"}, "records older than 1 second, even the latest of a key"},
		{"deletion to compaction", nil, []string{"cleanup.policy", "compact"}, "all but the latest record of each key"},
		{"compaction ignores retention", []string{"cleanup.policy", "compact"}, []string{"cleanup.policy", "compact", "retention.ms", "1000"}, ""},
		{"shorter compaction lag", []string{"cleanup.policy", "compact", "min.compaction.lag.ms", "7776000000"}, []string{"cleanup.policy", "compact", "min.compaction.lag.ms", "86400000"}, "records older than 1 day, except the latest of each key"},
		{"compaction lag reset", []string{"cleanup.policy", "compact", "min.compaction.lag.ms", "7776000000"}, []string{"cleanup.policy", "compact"}, "all but the latest record of each key"},
		{"longer compaction lag", []string{"cleanup.policy", "compact"}, []string{"cleanup.policy", "compact", "min.compaction.lag.ms", "1000"}, ""},
		{"compaction lag without compaction", []string{"min.compaction.lag.ms", "7776000000"}, nil, ""},
		{"tombstones go sooner", []string{"cleanup.policy", "compact"}, []string{"cleanup.policy", "compact", "delete.retention.ms", "1000"}, "tombstones older than 1 second"},
		{"unclean election with all leaders", nil, []string{"unclean.leader.election.enable", "true"}, ""},
		{"tiered storage off", []string{"remote.storage.enable", "true"}, []string{"remote.log.delete.on.disable", "true"}, "all records in tiered storage"},
		{"what deletes nothing", []string{"segment.ms", "1000"}, []string{"max.message.bytes", "10"}, ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := cluster(1, 0, withOverrides(topic("t", on(1)), test.before...), withDefaults(topic("other", on(1))))
			for _, allowed := range []bool{false, true} {
				w := declaredTopic("t", 1, 1, test.after...)
				w.AllowDataLoss.Any = allowed
				p := planOf(desired(w), s)
				noErrors(t, p)
				var lost string
				for _, c := range change(t, p, "t").Config {
					lost += c.DataLoss
				}
				if lost != test.lost {
					t.Errorf("the plan says that it deletes %q, want %q", lost, test.lost)
				}
				if refused := len(plans.ChangesWithoutConsent(p)) > 0; refused != (lost != "" && !allowed) {
					t.Errorf("needs consent: %v, with allow_data_loss = %v", refused, allowed)
				}
			}
		})
	}
}

// If every topic overrides its retention, only the brokers' configs show what a reset leads to.
func TestARetentionCanBeResetToThatOfTheBrokers(t *testing.T) {
	for key, value := range map[string]string{"log.retention.ms": "3600000", "log.retention.minutes": "60", "log.retention.hours": "1"} {
		s := cluster(1, 0, withOverrides(topic("t", on(1)), "retention.ms", "259200000"))
		s.Brokers[0].Config = map[string]state.ConfigValue{key: {Value: value, Source: state.SourceStatic}}
		if got, want := change(t, planOf(desired(declaredTopic("t", 1, 1)), s), "t").Config[0].DataLoss, "records older than 1 hour"; got != want {
			t.Errorf("%s: got %q, want %q", key, got, want)
		}
	}
}

func TestANewTopicLosesNothing(t *testing.T) {
	p := planOf(desired(declaredTopic("t", 1, 1, "retention.ms", "1", "cleanup.policy", "compact")), cluster(1, 0))
	if c := change(t, p, "t"); c.LosesData() || len(plans.ChangesWithoutConsent(p)) > 0 {
		t.Errorf("got %+v, want LosesData() = false and len(plans.ChangesWithoutConsent(p)) at most 0", c)
	}
}

// withDefaults sets every config of a topic to Kafka's default.
func withDefaults(t state.Topic) state.Topic {
	for _, k := range state.TopicConfigs {
		t.Config[k.Name] = state.ConfigValue{Value: k.Default, Source: state.SourceDefault}
	}
	return t
}

func days(n int) string { return strconv.Itoa(n * 86_400_000) }

// brokerRetention sets the default retention of each broker, in days. With 0, that broker's configs
// are unreadable. Topics without an override show the default of the first broker.
func brokerRetention(s *state.Snapshot, byBroker ...int) *state.Snapshot {
	for i, n := range byBroker {
		if n > 0 {
			s.Brokers[i].Config = map[string]state.ConfigValue{"log.retention.ms": {Value: days(n), Source: state.SourceStatic}}
		}
	}
	for _, t := range s.Topics {
		if t.Config["retention.ms"].Source != state.SourceTopic {
			t.Config["retention.ms"] = s.Brokers[0].Config["log.retention.ms"]
		}
	}
	return s
}

func TestEveryTopicConfigIsClassified(t *testing.T) {
	harmless := map[string][]string{
		"affects only how new records are accepted or written":   {"compression.*", "flush.*", "max.*message.bytes", "message.timestamp.*", "min.insync.replicas", "errors.*"},
		"affects only files and replication":                     {"index.interval.bytes", "preallocate", "*.throttled.replicas"},
		"decides only how soon records go that can go already":   {"file.delete.delay.ms", "segment.*", "max.compaction.lag.ms", "min.cleanable.dirty.ratio"},
		"deletes only local copies of what is in tiered storage": {"local.retention.*", "remote.log.copy.disable", "remote.copy.lag.*"},
		"acts only when remote.storage.enable is switched off":   {"remote.log.delete.on.disable"},
	}
	for _, k := range state.TopicConfigs {
		reason := ""
		for why, globs := range harmless {
			if wildcard.MatchAny(globs, k.Name) {
				reason = why
			}
		}
		if deletes := plans.CanDeleteRecords(k.Name); deletes == (reason != "") {
			t.Errorf("%s deletes records: %v, and is harmless because it %q", k.Name, deletes, reason)
		}
		if _, found := state.TopicConfigNamed(k.Name); !found {
			t.Errorf("%s is out of order", k.Name)
		}
	}
}

func TestAnUnknownLimitNeedsConsent(t *testing.T) {
	own := func() state.Topic { return withOverrides(topic("t", on(1)), "retention.ms", days(3)) }
	reset := declaredTopic("t", 1, 1)
	for name, test := range map[string]struct {
		live  *state.Snapshot
		want  config.Topic
		needs bool
	}{
		"all brokers keep more":     {brokerRetention(cluster(2, 0, own()), 7, 7), reset, false},
		"no broker is readable":     {cluster(2, 0, own()), reset, true},
		"one broker is unreadable":  {brokerRetention(cluster(2, 0, own()), 7, 0), reset, true},
		"brokers differ":            {brokerRetention(cluster(2, 0, own(), topic("other", on(1))), 7, 1), reset, true},
		"one broker keeps more now": {brokerRetention(cluster(2, 0, topic("t", on(1))), 7, 90), declaredTopic("t", 1, 1, "retention.ms", days(14)), true},
	} {
		p := planOf(desired(test.want), test.live)
		noErrors(t, p)
		c := change(t, p, "t")
		if c.LosesData() != test.needs || (plans.UnconsentedLosses(&c, test.live) != nil) != test.needs {
			t.Errorf("%s: got %+v, want a loss that needs consent: %t", name, c.Config, test.needs)
		}
		c.AllowDataLoss = true
		if got := plans.UnconsentedLosses(&c, test.live); got != nil {
			t.Errorf("%s, with consent: %v", name, got)
		}
	}
}

func TestConsentCoversOnlyTheLossThatWasShown(t *testing.T) {
	inherits := func(n int) *state.Snapshot { return brokerRetention(cluster(1, 0, topic("t", on(1))), n) }
	overrides := func(own, inherited int) *state.Snapshot {
		return brokerRetention(cluster(1, 0, withOverrides(topic("t", on(1)), "retention.ms", days(own))), inherited)
	}
	unreadable := inherits(7)
	unreadable.Topics[0].Config = nil
	brokersDiffer := brokerRetention(cluster(2, 0, topic("t", on(1))), 30, 90)
	twoWeeks := declaredTopic("t", 1, 1, "retention.ms", days(14))
	reset := declaredTopic("t", 1, 1)
	for name, test := range map[string]struct {
		want         config.Topic
		planned, now *state.Snapshot
		refused      bool
	}{
		"as planned":                {twoWeeks, inherits(30), inherits(30), false},
		"a raise has become a cut":  {twoWeeks, inherits(7), inherits(90), true},
		"a cut has become deeper":   {twoWeeks, inherits(30), inherits(90), true},
		"one broker keeps more now": {twoWeeks, inherits(30), brokersDiffer, true},
		"a cut, and unreadable now": {twoWeeks, inherits(30), unreadable, true},
		"a cut has become smaller":  {twoWeeks, inherits(30), inherits(20), false},
		"already applied":           {twoWeeks, inherits(7), overrides(14, 90), false},
		"unreadable now":            {twoWeeks, inherits(7), unreadable, true},
		"a reset leads lower":       {reset, overrides(30, 7), overrides(30, 1), true},
		"already reset":             {reset, overrides(30, 7), inherits(1), false},
	} {
		test.want.AllowDataLoss.Any = true
		c := change(t, planOf(desired(test.want), test.planned), "t")
		if got := plans.UnconsentedLosses(&c, test.now); (got != nil) != test.refused {
			t.Errorf("%s: got %q, want a refusal: %t", name, got, test.refused)
		}
	}
}

func TestAnUncleanElectionOfAnOfflinePartitionNeedsConsent(t *testing.T) {
	d := desired(declaredTopic("t", 1, 2, "unclean.leader.election.enable", "true"))
	s := cluster(2, 0, withDefaults(topic("t", on(1, 2))))
	whileHealthy := change(t, planOf(d, s), "t")
	s.Brokers[0].Alive = false
	s.Topics[0].Partitions[0].Leader = state.NoLeader
	s.Topics[0].Partitions[0].ISR = on(1)
	if c := change(t, planOf(d, s), "t"); !c.LosesData() || plans.UnconsentedLosses(&whileHealthy, s) == nil {
		t.Errorf("got %+v, want LosesData() = true and plans.UnconsentedLosses(&whileHealthy, s) other than nil", c)
	}
}

func TestConsentCanBeWithdrawnBeforeAPlanIsApplied(t *testing.T) {
	d := desired(declaredTopic("t", 1, 1))
	d.Topics[0].AllowDataLoss.Any = true
	p := planOf(d, cluster(1, 0, withOverrides(topic("t", on(1)), "retention.ms", "-1")))
	if got := planner.Undeclared(d, p); got != "" {
		t.Errorf("got %+v, want an empty text", got)
	}
	d.Topics[0].IgnoreConfig = []string{"retention.*"}
	if planner.Undeclared(d, p) == "" {
		t.Error("an ignored key is reset")
	}
	if planner.Undeclared(desired(declaredTopic("t", 1, 1)), p) == "" {
		t.Error("the plan's own consent is enough")
	}
}

func TestAPlanIsStaleIfItsTopicWasCreatedAgain(t *testing.T) {
	deletion := desired()
	deletion.Absent = []config.AbsentTopic{{Name: "t", MaxBytes: 1000}}
	for _, d := range []*config.Desired{deletion, desired(declaredTopic("t", 1, 1, "retention.ms", "-1"))} {
		s := cluster(1, 0, topic("t", on(1)))
		s.Topics[0].ID = "first"
		p := planOf(d, s)
		for id, stale := range map[string]bool{"first": false, "second": true, "": true} {
			s.Topics[0].ID = id
			if got := plans.Stale(p, s); (got != nil) != stale {
				t.Errorf("%s with id %q: %q", p.Changes[0].Action, id, got)
			}
		}
	}
}
