package findings_test

import (
	"strings"
	"testing"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

// findingsOfWholePlan returns the findings of a plan that turns before into after.
func findingsOfWholePlan(d *config.Desired, before, after *state.Snapshot, p *plans.Plan) []findings.Finding {
	return findings.Compare(d, findings.Change{Live: before, Without: before, With: after, InScope: plans.Scope{}.Has, Plan: p})
}

// consequences keeps the findings that a plan lists with the change of their topic.
func consequences(found []findings.Finding) []findings.Finding {
	return lists.Filter(found, func(f findings.Finding) bool { return f.Effect != "" })
}

func message(f findings.Finding) string { return f.Warning().Message() }

// setting returns a change that gives a topic one override.
func setting(topic, key, value string) plans.Change {
	return plans.Change{Topic: topic, Action: plans.Update, Config: []plans.ConfigChange{{Name: key, After: &value, AfterSource: state.SourceTopic}}}
}

func TestWhichChangesHarmTheOwnerOfATopic(t *testing.T) {
	const compact, remove = "cleanup.policy compact", "cleanup.policy delete"
	const onePartition, mustCompact = "more than one partition", `unless the topic's cleanup.policy is "compact"`
	creation := func(topic string, partitions int) plans.Change {
		return plans.Change{Topic: topic, Action: plans.Create, Partitions: &plans.BeforeAfter{After: partitions}}
	}
	shorter := setting("app-sums-changelog", state.RetentionMs, "1")
	shorter.Config[0].SetLoss(plans.RecordLoss{{Rule: plans.LossByAge, To: 1}})
	for name, test := range map[string]struct {
		change plans.Change
		// configs are the topic's overrides after the change.
		configs, harm string
		needsOne      bool
	}{
		"created as it must be":       {creation("_schemas", 1), compact, "", false},
		"created with two partitions": {creation("_schemas", 2), compact, onePartition, true},
		"created without compaction":  {creation("_schemas", 1), remove, mustCompact, false},
		"any number of partitions":    {creation("connect-offsets", 2), compact, "", false},
		"any policy":                  {creation("app-sums-changelog", 2), remove, "", false},
		"an ordinary topic":           {creation("a", 2), remove, "", false},
		"a second partition":          {growth("_schemas", 1, 2), compact, onePartition, true},
		"more partitions of offsets":  {growth("connect-offsets", 1, 2), compact, "source connectors repeat records", false},
		"compaction ends":             {setting("_schemas", state.CleanupPolicy, "delete"), remove, mustCompact, false},
		"compaction begins":           {setting("_schemas", state.CleanupPolicy, "compact"), compact, "", false},
		"another config":              {setting("_schemas", "segment.ms", day), remove, "", false},
		"records are deleted":         {shorter, remove, "cannot restore its state store", false},
		"the topic is deleted":        {plans.Change{Topic: "_schemas", Action: plans.Delete, MaxBytes: new(int64)}, "", "loses schemas", false},
	} {
		t.Run(name, func(t *testing.T) {
			list := ids{1, 2, 3}
			before, after := cluster(topic(test.change.Topic, "", list)), cluster(topic(test.change.Topic, test.configs, list, list))
			if test.change.Action == plans.Create {
				before = cluster()
			}
			if test.change.Partitions == nil {
				after.Topics[0].Partitions = before.Topics[0].Partitions
			}
			if test.change.Action == plans.Delete {
				after = cluster()
			}
			found := func() []findings.Finding { return findingsOfChanges(&config.Desired{}, before, after, test.change) }
			expectPart(t, each(withCode("special_topic", found()), summary), test.harm)
			equal(t, strings.Contains(each(found(), message), "partitions = 1"), test.needsOne)
		})
	}
}

func TestMorePartitionsRemapKeysIfRecordsHaveKeys(t *testing.T) {
	for _, test := range []struct {
		configs      string
		keyed        bool
		code, detail string
	}{
		{"", false, "keys_remapped", "keyed = false"},
		{"", true, "keys_remapped", "track of keys. Partitions cannot be removed"},
		{"cleanup.policy compact", false, "keys_remapped", "also keep the last value"},
	} {
		d, list := &config.Desired{Topics: []config.Topic{{Name: "a", Keyed: test.keyed}}}, ids{1, 2, 3}
		found := consequences(findingsOfChanges(d, cluster(topic("a", test.configs, list)), cluster(topic("a", test.configs, list, list)), growth("a", 1, 2)))
		equal(t, each(found, code), test.code)
		expect(t, each(found, message), test.detail)
	}
}

func TestNewPartitionsWithAnotherFactorAreNamed(t *testing.T) {
	two, three := ids{1, 2}, ids{1, 2, 3}
	before := cluster(topic("a", "", two, three, three))
	withNew := func(list ids) string {
		after := cluster(topic("a", "", two, three, three, list))
		return each(withCode("growth_factor", findingsOfChanges(&config.Desired{}, before, after, growth("a", 3, 4))), summary)
	}
	equal(t, withNew(two), `New partitions of topic "a" get 2 replicas, but most have 3`)
	equal(t, withNew(three), "")
}

func TestOnlyALowerMinISRWeakensWrites(t *testing.T) {
	with := func(minISR string) *state.Snapshot {
		return cluster(topic("a", "min.insync.replicas "+minISR, ids{1, 2, 3}))
	}
	for value, want := range map[string]string{"1": "min.insync.replicas is lowered from 2 to 1", "2": "", "3": ""} {
		found := findingsOfChanges(&config.Desired{}, with("2"), with(value), setting("a", state.MinISRConfig, value))
		expectPart(t, each(consequences(found), summary), want)
	}

	// An unknown value is not a lower one.
	unknown := with("2")
	unknown.Topics[0].Config = nil
	expect(t, each(consequences(findingsOfChanges(&config.Desired{}, with("2"), unknown, setting("a", state.MinISRConfig, "2"))), summary))
}

func TestATemporaryMinISRIsNamedWithItsTopic(t *testing.T) {
	s := cluster(topicOfSize("a", 1), topicOfSize("b", 1))
	p := &plans.Plan{
		Changes:          []plans.Change{{Topic: "a", Action: plans.Update}, {Topic: "b", Action: plans.Update}},
		TemporaryMinISRs: []plans.TemporaryMinISR{{Topic: "b", Value: 1, Before: 2, Weakened: 3}},
	}
	f := only(t, "min_isr_held", findingsOfWholePlan(&config.Desired{}, s, s, p))
	equal(t, f.Address, "topic.b")
	expect(t, message(f), "from 2 to 1", "This weakens 3 other partitions")
}

func TestEachConfigThatDeletesRecordsIsNamed(t *testing.T) {
	for _, test := range []struct{ before, key, value, want string }{
		{"", state.RetentionMs, day, "retention_lowered"},
		{"retention.ms 1000", state.RetentionMs, day, ""},
		{"", state.CleanupPolicy, "compact", "cleanup_policy_compact"},
		{"cleanup.policy compact", state.CleanupPolicy, "compact,delete", "cleanup_policy_delete"},
		{"remote.storage.enable true", state.RemoteStorage, "false", "tiered_storage_deleted"},
	} {
		s, change := cluster(topicWithDefaults(test.before)), setting("a", test.key, test.value)
		change.Config[0].Before = new(s.Topics[0].Config[test.key].Value)
		change.Config[0].SetLoss(plans.NewConfigTransition(&s.Topics[0], change.Config, state.NewInheritance(s)).Loss(test.key))
		for _, change.AllowDataLoss = range []bool{false, true} {
			found := consequences(findingsOfChanges(&config.Desired{}, s, s, change))
			equal(t, each(found, code), test.want)
			equal(t, strings.Contains(each(found, message), "To allow this"), test.want != "" && !change.AllowDataLoss)
		}
	}
}

func TestADeletionSaysHowMuchIsDeleted(t *testing.T) {
	const unknown = "Deletes all records. The cluster offers no sizes, so their amount is unknown."
	for name, test := range map[string]struct {
		partition     state.Partition
		allowsUnknown bool
		want          string
	}{
		"a known size":                {state.Partition{Size: state.KnownSize(5 * gb)}, true, "Deletes all records (5.0 GB)."},
		"records of unknown size":     {committed(0, 9, nil), false, unknown},
		"no records":                  {committed(9, 9, nil), false, "Deletes all records (0 B)."},
		"no records, but any allowed": {committed(9, 9, nil), true, unknown},
	} {
		t.Run(name, func(t *testing.T) {
			change := deletion
			change.AllowUnknownSize = test.allowsUnknown
			equal(t, message(only(t, "topic_deleted", findingsOfChanges(&config.Desired{}, cluster(topicWith("", test.partition)), cluster(), change))), test.want)
		})
	}
}

func TestOnlyALowerFactorLowersRedundancy(t *testing.T) {
	s := cluster(topicOfSize("a", 1))
	for after, want := range map[int]string{1: "from 3 to 1. If a broker is lost", 2: "lowered from 3 to 2", 3: "", 4: ""} {
		change := plans.Change{Topic: "a", Action: plans.Update, ReplicationFactor: &plans.BeforeAfter{Before: 3, After: after}}
		expectPart(t, each(consequences(findingsOfChanges(&config.Desired{}, s, s, change)), message), want)
	}
}

func TestTheRisksOfAMove(t *testing.T) {
	for name, test := range map[string]struct {
		// isr and adding describe the live partitions, which are on brokers 1, 2 and 3. Broker 5 has no rack.
		isr, adding, down, after ids
		reason                   plans.Reason
		want                     string
	}{
		"a healthy move":             {after: ids{4, 2, 3}},
		"pinned to fewer":            {after: ids{1, 2}, reason: plans.ReasonPin, want: "redundancy_lowered"},
		"two replicas in a rack":     {after: ids{1, 2, 4}, want: "rack_diversity_lowered"},
		"no rack is not a rack":      {after: ids{1, 2, 5}, want: "rack_diversity_lowered"},
		"a lagging replica stays":    {isr: ids{1, 2}, after: ids{4, 2, 3}, want: "may_not_complete"},
		"a lagging replica goes":     {isr: ids{2, 3}, after: ids{4, 2, 3}},
		"a replica is being copied":  {isr: ids{1, 2}, adding: ids{3}, after: ids{4, 2, 3}},
		"a replica that is down":     {down: ids{3}, after: ids{4, 2, 3}, want: "may_not_complete"},
		"the leader is down":         {down: ids{1}, after: ids{4, 2, 3}, want: "may_not_complete"},
		"another order copies never": {down: ids{1}, after: ids{2, 1, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			s := down(cluster(topicOfSize("a", 3)), test.down...)
			s.Brokers = append(s.Brokers, state.Broker{ID: 5, Alive: true})
			change := plans.Change{Topic: "a", Action: plans.Update}
			for _, id := range []int32{1, 2} {
				if p := &s.Topics[0].Partitions[id]; test.isr != nil {
					p.ISR, p.Adding = test.isr, test.adding
				}
				move := plans.Assignment{Partition: id, Before: ids{1, 2, 3}, After: test.after, LeaderBefore: 1, Reasons: []plans.Reason{test.reason}}
				change.Assignments = append(change.Assignments, move)
			}
			found := consequences(findingsOfChanges(&config.Desired{}, s, s, change))
			if equal(t, each(found, code), test.want); test.want != "" {
				expect(t, each(found, summary), "2 partitions (the first is a-1)")
			}
		})
	}
}
