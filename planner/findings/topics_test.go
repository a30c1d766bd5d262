package findings_test

import (
	"slices"
	"strings"
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/findings"
	"ballast/state"
)

// weaknesses returns the findings of a plan that creates all topics of s.
func weaknesses(d *config.Desired, s *state.Snapshot) []findings.Finding {
	return findingsOfPlan(d, cluster(), s)
}

func TestWeakTopics(t *testing.T) {
	const unclean = "unclean.leader.election.enable True"
	for name, test := range map[string]struct {
		topic       state.Topic
		on, whenOff string
	}{
		"sound":              {topic("a", "min.insync.replicas 2", ids{1, 2, 3}), "", ""},
		"two replicas":       {topic("a", "", ids{1, 2}), "few_replicas", ""},
		"one replica":        {topic("a", "min.insync.replicas 1", ids{1}), "few_replicas", ""},
		"no spare":           {topic("a", "min.insync.replicas 3", ids{1, 2, 3}), "min_isr_equals_rf", ""},
		"no spare of two":    {topic("a", "min.insync.replicas 2", ids{1, 2}), "few_replicas; min_isr_equals_rf", ""},
		"below the min ISR":  {topic("a", "min.insync.replicas 4", ids{1, 2, 3}), "rf_below_min_isr", "rf_below_min_isr"},
		"unclean":            {topic("a", unclean, ids{1, 2}), "few_replicas; unclean_leader_election", ""},
		"for a test":         {topic("a.test-b", "", ids{1}), "", ""},
		"for tests":          {topic("a_tests", "", ids{1}), "", ""},
		"test inside a word": {topic("latest", "", ids{1}), "few_replicas", ""},
	} {
		t.Run(name, func(t *testing.T) {
			equal(t, each(weaknesses(&config.Desired{}, cluster(test.topic)), code), test.on)
			off := &config.Desired{IgnoredWarnings: config.IgnoredWarnings{"few_replicas": nil, "min_isr_equals_rf": {"a"}, "unclean_leader_election": nil}}
			left := slices.DeleteFunc(findings.Diagnose(off, cluster(test.topic)), func(f findings.Finding) bool { return f.Topic() == "" })
			equal(t, each(left, code), test.whenOff)
		})
	}
}

func TestAWeaknessPointsToItsAttributeAndItsSwitch(t *testing.T) {
	lines := map[string]diag.Source{"replication_factor": line(2), "config.min.insync.replicas": line(3), "config.unclean.leader.election.enable": line(4)}
	s := cluster(topic("a", "min.insync.replicas 2 unclean.leader.election.enable true", ids{1, 2}))
	d := &config.Desired{Topics: []config.Topic{{Name: "a", Source: line(1), Lines: lines}}}
	for code, at := range map[string]int{"few_replicas": 2, "min_isr_equals_rf": 3, "unclean_leader_election": 4} {
		f := only(t, code, weaknesses(d, s))
		expectLocation(t, f, diag.Risky, "topic.a", line(at))
		expect(t, f.Warning().FullDetail(), "\nTo turn off this warning, declare: ignore_warning \""+code+"\" {}")
	}
}

func TestAPlanShowsOnlyTheTopicsThatGetWeaker(t *testing.T) {
	d := &config.Desired{}
	one, two := topic("a", "", ids{1}), topic("a", "", ids{1, 2})
	expect(t, textOfPlan(d, cluster(one), cluster(two)))
	f := only(t, "few_replicas", findingsOfPlan(d, cluster(one), cluster(one, topic("b", "", ids{2}))))
	equal(t, f.Summary, `Topic "b" has fewer than three replicas: only 1`)
	expect(t, f.Detail, "Each partition is unavailable")
	equal(t, each(weaknesses(d, cluster(two)), summary), `Topic "a" has fewer than three replicas`)
}

func TestTopicsOfOthersAreWeakOnlyIfTheyAreDeclared(t *testing.T) {
	s := cluster(topic("expected", "", ids{1}), topic("journal", "", ids{1}), topic("stray", "", ids{1}))
	d := &config.Desired{Journal: config.Journal{Topic: "journal"}, Unmanaged: config.Unmanaged{Expected: []string{"exp*"}}}
	equal(t, each(weaknesses(d, s), address), "topic.stray")
	d.Topics = []config.Topic{{Name: "expected"}, {Name: "journal"}}
	equal(t, each(weaknesses(d, s), address), "topic.expected; topic.journal; topic.stray")
}

func TestUnknownReplicasAreNotTooFew(t *testing.T) {
	s := cluster(topic("a", "min.insync.replicas 2 unclean.leader.election.enable true", ids{1}))
	s.NotOffered.Replicas = true
	equal(t, each(weaknesses(&config.Desired{}, s), code), "unclean_leader_election")
}

func TestFewerReplicasThanTheMinISRStopWritesOnlyOnOldKafka(t *testing.T) {
	for _, test := range []struct {
		capped      *bool
		inEveryPlan bool
		detail      string
	}{
		{nil, false, "Before Kafka 3.7"},
		{new(true), false, "If one broker is down, producers with acks=all fail. Add replicas"},
		{new(false), true, "Producers with acks=all fail. Add replicas"},
	} {
		s := cluster(topic("a", "min.insync.replicas 3", ids{1, 2}))
		s.MinISRCapped = test.capped
		f := only(t, "rf_below_min_isr", weaknesses(&config.Desired{}, s))
		equal(t, strings.Contains(each(findingsOfPlan(&config.Desired{}, s, s), code), f.Code), test.inEveryPlan)
		expect(t, f.Summary+f.Detail, "has 2 replicas, but min.insync.replicas is 3", test.detail)
	}
}

func TestANewTopicInheritsFromTheLiveClusterUnlessItsConfigsAreUnknown(t *testing.T) {
	old := topic("a", "", ids{1, 2, 3})
	old.Config[state.MinISRConfig] = state.ConfigValue{Value: "2", Source: state.SourceStatic}
	after := cluster(topic("b", "", ids{1}))
	expect(t, textOfPlan(&config.Desired{}, cluster(old), after), "min.insync.replicas is 2")
	after.Topics[0].Config = nil
	expect(t, each(besidesWeakTopics(findingsOfPlan(&config.Desired{}, cluster(old), after)), summary))
}
