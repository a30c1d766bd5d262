package findings_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// findingsOfWholePlan returns the findings of a plan that turns before into after.
func findingsOfWholePlan(d *config.Desired, before, after *state.Snapshot, p *plans.Plan) []findings.Finding {
	return findings.Compare(d, findings.Change{
		Live: before, Without: before, With: after, InScope: plans.Scope{}.Has, Plan: p,
	})
}

// consequences keeps the findings that a plan lists with the change of their topic.
func consequences(found []findings.Finding) []findings.Finding {
	return lists.Filter(found, func(f findings.Finding) bool { return f.Effect != "" })
}

func message(f findings.Finding) string { return f.Warning().Message() }

// setting returns a change that gives a topic one override.
func setting(topic, key, value string) plans.Change {
	return plans.Change{
		Topic:  topic,
		Action: plans.Update,
		Config: []plans.ConfigChange{{Name: key, After: &value, AfterSource: state.SourceTopic}},
	}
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
		"created as it must be": {change: creation("_schemas", 1), configs: compact},
		"created with two partitions": {
			change: creation("_schemas", 2), configs: compact, harm: onePartition, needsOne: true,
		},
		"created without compaction": {change: creation("_schemas", 1), configs: remove, harm: mustCompact},
		"any number of partitions":   {change: creation("connect-offsets", 2), configs: compact},
		"any policy":                 {change: creation("app-sums-changelog", 2), configs: remove},
		"an ordinary topic":          {change: creation("a", 2), configs: remove},
		"a second partition": {
			change: growth("_schemas", 1, 2), configs: compact, harm: onePartition, needsOne: true,
		},
		"more partitions of offsets": {
			change: growth("connect-offsets", 1, 2), configs: compact, harm: "source connectors repeat records",
		},
		"compaction ends": {
			change: setting("_schemas", state.CleanupPolicy, "delete"), configs: remove, harm: mustCompact,
		},
		"compaction begins": {
			change: setting("_schemas", state.CleanupPolicy, "compact"), configs: compact,
		},
		"another config": {change: setting("_schemas", "segment.ms", day), configs: remove},
		"records are deleted": {
			change: shorter, configs: remove, harm: "cannot restore its state store",
		},
		"the topic is deleted": {
			change: plans.Change{Topic: "_schemas", Action: plans.Delete, MaxBytes: new(int64)},
			harm:   "loses schemas",
		},
	} {
		t.Run(name, func(t *testing.T) {
			list := given.On(1, 2, 3)
			before := cluster(topic(test.change.Topic, "", list))
			after := cluster(topic(test.change.Topic, test.configs, list, list))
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
			if got := each(withCode("special_topic", found()), summary); test.harm == "" {
				assert.Empty(t, got)
			} else {
				assert.Contains(t, got, test.harm)
			}
			assert.Equal(t, test.needsOne, strings.Contains(each(found(), message), "partitions = 1"))
		})
	}
}

func TestMorePartitionsRemapKeysIfRecordsHaveKeys(t *testing.T) {
	for _, test := range []struct {
		configs      string
		keyed        bool
		code, detail string
	}{
		{code: "keys_remapped", detail: "keyed = false"},
		{keyed: true, code: "keys_remapped", detail: "track of keys. Partitions cannot be removed"},
		{configs: "cleanup.policy compact", code: "keys_remapped", detail: "also keep the last value"},
	} {
		t.Run(test.detail, func(t *testing.T) {
			d, list := &config.Desired{Topics: []config.Topic{{Name: "a", Keyed: test.keyed}}}, given.On(1, 2, 3)
			before := cluster(topic("a", test.configs, list))
			after := cluster(topic("a", test.configs, list, list))
			found := consequences(findingsOfChanges(d, before, after, growth("a", 1, 2)))
			assert.Equal(t, test.code, each(found, code))
			assert.Contains(t, each(found, message), test.detail)
		})
	}
}

func TestNewPartitionsWithAnotherFactorAreNamed(t *testing.T) {
	two, three := given.On(1, 2), given.On(1, 2, 3)
	before := cluster(topic("a", "", two, three, three))
	withNew := func(list []state.BrokerID) string {
		after := cluster(topic("a", "", two, three, three, list))
		return each(withCode("growth_factor", findingsOfChanges(&config.Desired{}, before, after, growth("a", 3, 4))),
			summary)
	}
	assert.Equal(t, `New partitions of topic "a" get 2 replicas, but most have 3`, withNew(two))
	assert.Empty(t, withNew(three))
}

func TestOnlyALowerMinISRWeakensWrites(t *testing.T) {
	with := func(minISR string) *state.Snapshot {
		return cluster(topic("a", "min.insync.replicas "+minISR, given.On(1, 2, 3)))
	}
	for value, want := range map[string]string{"1": "min.insync.replicas is lowered from 2 to 1", "2": "", "3": ""} {
		t.Run(value, func(t *testing.T) {
			found := findingsOfChanges(&config.Desired{}, with("2"), with(value), setting("a", state.MinISRConfig, value))
			if got := each(consequences(found), summary); want == "" {
				assert.Empty(t, got)
			} else {
				assert.Contains(t, got, want)
			}
		})
	}

	// An unknown value is not a lower one.
	unknown := with("2")
	unknown.Topics[0].Config = nil
	assert.Empty(t,
		consequences(findingsOfChanges(&config.Desired{}, with("2"), unknown, setting("a", state.MinISRConfig, "2"))))
}

func TestATemporaryMinISRIsNamedWithItsTopic(t *testing.T) {
	s := cluster(topicOfSize("a", 1), topicOfSize("b", 1))
	p := &plans.Plan{
		Changes:          []plans.Change{{Topic: "a", Action: plans.Update}, {Topic: "b", Action: plans.Update}},
		TemporaryMinISRs: []plans.TemporaryMinISR{{Topic: "b", Value: 1, Before: 2, Weakened: 3}},
	}
	f := only(t, "min_isr_held", findingsOfWholePlan(&config.Desired{}, s, s, p))
	assert.Equal(t, plans.Address("topic.b"), f.Address)
	got := message(f)
	assert.Contains(t, got, "from 2 to 1")
	assert.Contains(t, got, "This weakens 3 other partitions")
}

func TestEachConfigThatDeletesRecordsIsNamed(t *testing.T) {
	for _, test := range []struct{ before, key, value, want string }{
		{key: state.RetentionMs, value: day, want: "retention_lowered"},
		{before: "retention.ms 1000", key: state.RetentionMs, value: day, want: ""},
		{key: state.CleanupPolicy, value: "compact", want: "cleanup_policy_compact"},
		{before: "cleanup.policy compact", key: state.CleanupPolicy, value: "compact,delete", want: "cleanup_policy_delete"},
		{before: "remote.storage.enable true", key: state.RemoteStorage, value: "false", want: "tiered_storage_deleted"},
	} {
		t.Run(test.before+" to "+test.key+" "+test.value, func(t *testing.T) {
			s, change := cluster(topicWithDefaults(test.before)), setting("a", test.key, test.value)
			change.Config[0].Before = new(s.Topics[0].Config[test.key].Value)
			change.Config[0].SetLoss(
				plans.NewConfigTransition(&s.Topics[0], change.Config, state.NewInheritance(s)).Loss(test.key))
			for _, change.AllowDataLoss = range []bool{false, true} {
				found := consequences(findingsOfChanges(&config.Desired{}, s, s, change))
				assert.Equal(t, test.want, each(found, code))
				assert.Equal(t, test.want != "" && !change.AllowDataLoss, strings.Contains(each(found, message), "To allow this"))
			}
		})
	}
}

func TestADeletionSaysHowMuchIsDeleted(t *testing.T) {
	const unknown = "Deletes all records. The cluster offers no sizes, so their amount is unknown."
	for name, test := range map[string]struct {
		partition     state.Partition
		allowsUnknown bool
		want          string
	}{
		"a lost partition": {
			state.Partition{Leader: state.NoLeader}, true,
			"Deletes all records. A partition has no leader, so their amount is unknown.",
		},
		"a known size": {
			state.Partition{Size: state.KnownSize(5 * gb)}, true, "Deletes all records (5.0 GB).",
		},
		"records of unknown size":     {committed(0, 9, nil), false, unknown},
		"no records":                  {committed(9, 9, nil), false, "Deletes all records (0 B)."},
		"no records, but any allowed": {committed(9, 9, nil), true, unknown},
	} {
		t.Run(name, func(t *testing.T) {
			change := deletion
			change.AllowUnknownSize = test.allowsUnknown
			found := findingsOfChanges(&config.Desired{}, cluster(topicWith("", test.partition)), cluster(), change)
			assert.Equal(t, test.want, message(only(t, "topic_deleted", found)))
		})
	}
}

func TestOnlyALowerFactorLowersRedundancy(t *testing.T) {
	s := cluster(topicOfSize("a", 1))
	for after, want := range map[int]string{
		1: "from 3 to 1. If a broker is lost", 2: "lowered from 3 to 2", 3: "", 4: "",
	} {
		t.Run(fmt.Sprintf("after=%v", after), func(t *testing.T) {
			change := plans.Change{
				Topic: "a", Action: plans.Update, ReplicationFactor: &plans.BeforeAfter{Before: 3, After: after},
			}
			if got := each(consequences(findingsOfChanges(&config.Desired{}, s, s, change)), message); want == "" {
				assert.Empty(t, got)
			} else {
				assert.Contains(t, got, want)
			}
		})
	}
}

func TestTheRisksOfAMove(t *testing.T) {
	for name, test := range map[string]struct {
		// isr and adding describe the live partitions, which are on brokers 1, 2 and 3. Broker 5 has no rack.
		isr, adding, down, after []state.BrokerID
		reason                   plans.Reason
		want                     string
	}{
		"a healthy move":             {after: given.On(4, 2, 3)},
		"pinned to fewer":            {after: given.On(1, 2), reason: plans.ReasonPin, want: "redundancy_lowered"},
		"two replicas in a rack":     {after: given.On(1, 2, 4), want: "rack_diversity_lowered"},
		"no rack is not a rack":      {after: given.On(1, 2, 5), want: "rack_diversity_lowered"},
		"a lagging replica stays":    {isr: given.On(1, 2), after: given.On(4, 2, 3), want: "may_not_complete"},
		"a lagging replica goes":     {isr: given.On(2, 3), after: given.On(4, 2, 3)},
		"a replica is being copied":  {isr: given.On(1, 2), adding: given.On(3), after: given.On(4, 2, 3)},
		"a replica that is down":     {down: given.On(3), after: given.On(4, 2, 3), want: "may_not_complete"},
		"the leader is down":         {down: given.On(1), after: given.On(4, 2, 3), want: "may_not_complete"},
		"another order copies never": {down: given.On(1), after: given.On(2, 1, 3)},
	} {
		t.Run(name, func(t *testing.T) {
			s := down(cluster(topicOfSize("a", 3)), test.down...)
			s.Brokers = append(s.Brokers, state.Broker{ID: 5, Alive: true})
			change := plans.Change{Topic: "a", Action: plans.Update}
			for _, id := range []int32{1, 2} {
				if p := &s.Topics[0].Partitions[id]; test.isr != nil {
					p.ISR, p.Adding = test.isr, test.adding
				}
				move := plans.Assignment{
					Partition: id, Before: given.On(1, 2, 3), After: test.after, LeaderBefore: 1, Reasons: []plans.Reason{test.reason},
				}
				change.Assignments = append(change.Assignments, move)
			}
			found := consequences(findingsOfChanges(&config.Desired{}, s, s, change))
			assert.Equal(t, test.want, each(found, code))
			if test.want != "" {
				assert.Contains(t, each(found, summary), "2 partitions (the first is a-1)")
			}
		})
	}
}
