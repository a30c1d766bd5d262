package merge

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/planner/plans"
	"ballast/state"
)

// outcome formats a decision: one line with the keys that the run writes, then one line per note.
func outcome(d *Decision) string {
	return strings.TrimSpace(formatKeys(d.Plan.Scope.Keys) + "\n" + strings.Join(d.Notes.Lines(), "\n"))
}

// allows returns HCL that allows User:app the operations on the topic "a".
func allows(operations ...string) string {
	if len(operations) == 0 {
		return ""
	}
	return fmt.Sprintf(`principal "User:app" {
		allow {
			operations = ["%s"]
			resources = ["topic:a"]
		}
	}
	`, strings.Join(operations, `", "`))
}

// clusterAllowing returns a snapshot that has the ACLs which allows declares for the operations.
func clusterAllowing(t *testing.T, operations ...string) *state.Snapshot {
	t.Helper()
	live := cluster("")
	for _, operation := range operations {
		live.Access.ACLs = append(live.Access.ACLs, load(t, allows(operation)).Principals[0].ACLs...)
	}
	slices.SortFunc(live.Access.ACLs, state.ACL.Compare)
	return live
}

// clusterWithFactors returns a snapshot in which partition i of the topic "a" has factors[i]
// replicas.
func clusterWithFactors(factors ...int) *state.Snapshot {
	live := cluster("")
	live.Topics[0].Partitions = nil
	for id, n := range factors {
		live.Topics[0].Partitions = append(live.Topics[0].Partitions,
			state.Partition{ID: int32(id), Replicas: []state.BrokerID{1, 2, 3, 4}[:n]})
	}
	return live
}

func withSegment(n int) string { return fmt.Sprintf(`topic "a" { config = { "segment.ms" = %d } }`, n) }

var (
	segmentKey = plans.TopicKey("a", plans.FieldConfig, "segment.ms")
	existsKey  = plans.TopicKey("a", plans.FieldExists, "")
)

func TestTheVerdictsOfTopicsAndBrokers(t *testing.T) {
	const plain, deleted, drain = `topic "a" {}`, `absent_topic "a" {}`, `broker "1" { drain = true }`
	const placed = `topic "a" {
		replicas { brokers = [1, 2] }
	}`
	const gone = `Conflict: topic "a": %s: the topic does not exist.`
	partitions := func(n int) string { return fmt.Sprintf(`topic "a" { partitions = %d }`, n) }
	without := func(unread ...state.Unread) *state.Snapshot { return &state.Snapshot{Unread: unread} }
	stale := cluster("2")
	stale.Unread = []state.Unread{{What: state.PartMetadata, Reason: "the brokers are behind"}}
	noConfigs, inherited := cluster(""), cluster("")
	noConfigs.Topics[0].Config = nil
	inherited.Topics[0].Config["segment.ms"] = state.ConfigValue{Value: "2", Source: state.SourceDefault}
	for name, test := range map[string]struct {
		base, head string
		live       *state.Snapshot
		want       string
	}{
		"a new topic gets its whole declaration": {
			head: partitions(2), live: without(), want: "topic.a exists, topic.a leaders, topic.a partitions, topic.a replicas",
		},
		"an adopted topic is not created": {
			head: partitions(1), live: cluster(""), want: "topic.a leaders, topic.a replicas",
		},
		"consent is not part of a new topic": {
			head: `topic "a" { allow_data_loss = true }`,
			live: without(),
			want: "topic.a exists, topic.a leaders, topic.a replicas",
		},
		"a removed block changes nothing": {base: partitions(2), live: cluster(""), want: ""},
		"a topic is deleted": {
			base: partitions(1), head: deleted, live: cluster(""), want: "topic.a exists",
		},
		"an undeclared topic is deleted": {head: deleted, live: cluster(""), want: "topic.a exists"},
		"a topic is deleted already":     {base: plain, head: deleted, live: without(), want: ""},
		"a hidden topic waits": {
			base: plain,
			head: deleted,
			live: without(state.Unread{What: "topic", Name: "a"}),
			want: `Pending: topic "a": ballast has no permission to describe the topic.`,
		},
		"the values of a hidden topic share a note": {
			head: partitions(2),
			live: without(state.Unread{What: "topic", Name: "a"}),
			want: `Pending: topic "a": ballast has no permission to describe the topic.`,
		},
		"other gaps hide no topic": {
			base: plain,
			head: deleted,
			live: without(state.Unread{What: "topic", Name: "b"}, state.Unread{What: "groups", Name: "a"}),
			want: "",
		},

		"a value of a missing topic conflicts": {
			base: partitions(1), head: partitions(2), live: without(), want: fmt.Sprintf(gone, "partitions"),
		},
		"a reset in a missing topic closes": {base: withSegment(1), head: plain, live: without(), want: ""},
		"a rule of a missing topic closes":  {base: plain, head: placed, live: without(), want: ""},
		"a rule is written":                 {base: plain, head: placed, live: cluster(""), want: "topic.a replicas"},
		"partitions are as expected": {
			base: partitions(1), head: partitions(3), live: cluster(""), want: "topic.a partitions",
		},
		"partitions were added by hand": {
			base: partitions(1),
			head: partitions(3),
			live: clusterWithFactors(2, 2),
			want: `Conflict: topic "a": partitions: it is 2, not 1 as expected.`,
		},
		"a config was reset by hand": {
			base: withSegment(1),
			head: withSegment(2),
			live: cluster(""),
			want: `Conflict: topic "a": segment.ms: it is unset, not 1 ms as expected.`,
		},
		"a config is spelled differently": {
			base: withSegment(1), head: withSegment(2), live: cluster("01"), want: "topic.a config segment.ms",
		},
		"an inherited value is not set": {
			base: plain, head: withSegment(2), live: inherited, want: "topic.a config segment.ms",
		},
		"unreadable configs wait": {
			base: plain,
			head: withSegment(2),
			live: noConfigs,
			want: `Pending: topic "a": segment.ms: the configs of the topic cannot be read.`,
		},
		"unreadable configs stop no rule": {base: plain, head: placed, live: noConfigs, want: "topic.a replicas"},
		"an undeclared topic gets a factor": {
			head: `defaults "all" {
				topics = ["*"]
				undeclared = true
				replication_factor = 3
			}`,
			live: cluster(""),
			want: "topic.a leaders, topic.a replicas, topic.a replication_factor",
		},
		"old metadata closes nothing": {
			base: withSegment(1),
			head: withSegment(2),
			live: stale,
			want: `Pending: topic "a": segment.ms: the brokers are behind.`,
		},
		"nor does it show a conflict": {
			base: withSegment(1),
			head: withSegment(3),
			live: stale,
			want: `Pending: topic "a": segment.ms: the brokers are behind.`,
		},
		"a drain starts":                 {head: drain, live: cluster(""), want: "broker.1 drain"},
		"a removed drain is stopped":     {base: drain, live: cluster(""), want: "broker.1 drain"},
		"a removed drain = false closes": {base: `broker "1" { drain = false }`, live: cluster(""), want: ""},
		"a removed dead closes":          {base: `broker "1" { dead = true }`, live: cluster(""), want: ""},
		"a removed drain of a disk closes": {
			base: `broker "1" {
				log_dir "/a" { drain = true }
			}`,
			live: cluster(""),
			want: "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, test.want, outcome(decide(t, test.base, test.head, test.live, acceptAll)))
		})
	}
}

func TestTheValuesOfANewTopicExpectToBeAbsent(t *testing.T) {
	d := decide(t, "", withSegment(2), &state.Snapshot{}, acceptAll)
	got := d.Cursor.Open[0]
	assert.Equal(t, segmentKey, got.Key)
	assert.Equal(t, got.Expected, []plans.ExplicitValue{plans.Absent, `"2"`})
	got = d.Cursor.Open[2]
	assert.Equal(t, plans.FieldLeaders, got.Field)
	assert.Nil(t, got.Expected)
}

func TestANewTopicDoesNotGetWhatIsNoLongerDeclared(t *testing.T) {
	open := decide(t, "", withFactor(3), &state.Snapshot{}, plannerRefusing("", "topic.a")).Cursor.Open
	d := decide(t, withFactor(3), `topic "a" {}`, &state.Snapshot{}, acceptAll, open...)
	assert.Equal(t, "topic.a exists, topic.a leaders, topic.a replicas", outcome(d))
}

func TestAnEmptyConfigIsNotUnset(t *testing.T) {
	assert.False(t, segmentKey.Same(plans.Absent, `""`), "set")
	assert.False(t, segmentKey.Same(`""`, plans.Absent), "reset")
}

func TestADeletionIsBoundToTheIDOfItsTopic(t *testing.T) {
	const deleted = `absent_topic "a" {}`
	withID := func(id string) *state.Snapshot {
		live := cluster("")
		live.Topics[0].ID = id
		return live
	}
	for _, test := range []struct{ then, now, want string }{
		{"x", "x", "topic.a exists"},
		{"x", "y", `Conflict: topic "a": the topic was deleted and created again since the merge.`},
		{"", "y", "topic.a exists"},
		{"x", "", "topic.a exists"},
	} {
		t.Run(fmt.Sprintf("then=%v,now=%v", test.then, test.now), func(t *testing.T) {
			open := decide(t, "", deleted, withID(test.then), acceptAll).Cursor.Open
			assert.Equal(t, test.want, outcome(decide(t, deleted, deleted, withID(test.now), acceptAll, open...)))
		})
	}
}

func TestAFactorIsEvaluatedPerPartition(t *testing.T) {
	const conflict = `Conflict: topic "a": replication_factor: `
	const possiblyReverted = ", although a run that ended early has sent the new value. That value never arrived, or was reverted."
	const pinned = `
		topic "a" {
			replication_factor = 3
			replicas { pin = { "0" = [1, 2, 3] } }
		}`
	moving := clusterWithFactors(4, 3)
	moving.Topics[0].Partitions[0].Removing = []state.BrokerID{1}
	longAgo := []journal.Sent{{Request: journal.MoveRequest(plans.Reassign, "a", 0), At: time.Time{}.Add(-time.Hour)}}
	for name, test := range map[string]struct {
		head       string
		live       *state.Snapshot
		key        journal.OpenChange
		want       string
		wantClosed []int32
	}{
		"none is done": {live: clusterWithFactors(2, 2), want: "topic.a replication_factor"},
		"all are done": {live: clusterWithFactors(3, 3)},
		"one is done":  {live: clusterWithFactors(3, 2), want: "topic.a replication_factor 1", wantClosed: []int32{0}},
		"one is on its way": {
			live: moving, key: journal.OpenChange{Sent: longAgo}, want: "topic.a replication_factor 0", wantClosed: []int32{1},
		},
		"one is pinned": {
			head: pinned, live: clusterWithFactors(1, 2), want: "topic.a replication_factor 1", wantClosed: []int32{0},
		},
		"closed ones were taken back": {
			live: clusterWithFactors(2, 2, 2), key: journal.OpenChange{Closed: []int32{2, 0}}, wantClosed: []int32{0, 2},
			want: "topic.a replication_factor 1\n" +
				`Conflict: topic "a": replication_factor: partitions 0, 2 have 2 replicas, declared 3.`,
		},
		"one was changed by hand": {
			live: clusterWithFactors(2, 4), wantClosed: []int32{1},
			want: "topic.a replication_factor 0\n" + conflict + "partition 1 has 4 replicas, not 2 as expected.",
		},
		"one was sent long ago": {
			live: clusterWithFactors(2, 2), key: journal.OpenChange{Sent: longAgo}, wantClosed: []int32{0},
			want: "topic.a replication_factor 1\n" + conflict + "partition 0 has 2 replicas" + possiblyReverted,
		},
	} {
		t.Run(name, func(t *testing.T) {
			if test.head == "" {
				test.head = withFactor(3)
			}
			test.key.Key, test.key.Since, test.key.Expected = factorKey, withFactor(2), []plans.ExplicitValue{"2"}
			d := decide(t, test.head, test.head, test.live, acceptAll, test.key)
			got := outcome(d)
			require.Equal(t, test.want, got)
			if got != "" {
				assert.Equal(t, test.wantClosed, d.Cursor.Open[0].Closed)
			}
		})
	}
}

func TestANewFactorExpectsEachLiveOne(t *testing.T) {
	d := decide(t, `topic "a" {}`, withFactor(3), clusterWithFactors(2, 1, 2), acceptAll)
	require.Equal(t, []plans.ExplicitValue{"1", "2", "3"}, d.Cursor.Open[0].Expected)
	d = decide(t, withFactor(3), withFactor(3), clusterWithFactors(4), acceptAll, d.Cursor.Open...)
	assert.Regexp(t, `not 1 or 2 or 3 as expected\.$`, outcome(d))
}

func TestTheVerdictOfAnACL(t *testing.T) {
	for name, test := range map[string]struct{ base, head, live, want string }{
		"it is granted":                       {head: "Read", want: "Read"},
		"it is granted already":               {head: "Read", live: "Read", want: ""},
		"it is revoked":                       {base: "Read", live: "Read", want: "Read"},
		"it is revoked already":               {base: "Read", want: ""},
		"a grant takes nothing along":         {head: "Read", live: "Describe", want: "Read"},
		"what it implies goes with it":        {base: "Read", live: "Describe Read", want: "Describe Read"},
		"what it implied is left":             {base: "Read", live: "Describe", want: "Describe Read"},
		"one that was added by hand stays":    {base: "Read", live: "Read Write", want: "Read"},
		"one that a wider one replaces stays": {base: "Read", head: "All", live: "Describe Read", want: "All"},
		"what another one implies stays":      {base: "Read Write", head: "Write", live: "Describe Read Write", want: "Read"},
		"what is declared in its place stays": {base: "Read", head: "Describe", live: "Describe Read", want: "Read"},
	} {
		t.Run(name, func(t *testing.T) {
			d := decide(t, allows(strings.Fields(test.base)...), allows(strings.Fields(test.head)...),
				clusterAllowing(t, strings.Fields(test.live)...), acceptAll)
			got := strings.NewReplacer("principal.User:app acl ", "", ` on topic "a"`, "", ",", "").Replace(outcome(d))
			assert.Equal(t, test.want, got)
		})
	}
}

func TestTheRevertOfAGrantThatWasNeverSentRevokesNothing(t *testing.T) {
	open := decide(t, "", allows("Read"), cluster(""), plannerRefusing("", "acl")).Cursor.Open
	assert.Empty(t, outcome(decide(t, allows("Read"), "", clusterAllowing(t, "Describe"), acceptAll, open...)))
}

func TestAGrantExpectsNoACLEvenIfItHasToWait(t *testing.T) {
	for _, access := range []*state.Access{nil, {Unreadable: "no permission"}} {
		d := decide(t, "", allows("Read"), &state.Snapshot{Access: access}, acceptAll)
		got := outcome(d)
		require.Equal(t, `Pending: principal "User:app": Read on topic "a": the ACLs cannot be read.`, got,
			"with %+v", access)
		assert.Equal(t, []plans.ExplicitValue{plans.Absent}, d.Cursor.Open[0].Expected, "with %+v", access)
	}
}

func TestAConflictOfAFactorAlsoNamesThePartitionsThatMayHaveBeenTakenBack(t *testing.T) {
	longAgo := []journal.Sent{{Request: journal.MoveRequest(plans.Reassign, "a", 1), At: time.Time{}.Add(-time.Hour)}}
	key := journal.OpenChange{Key: factorKey, Since: withFactor(2), Expected: []plans.ExplicitValue{"2"}, Sent: longAgo}
	got := outcome(decide(t, withFactor(3), withFactor(3), clusterWithFactors(4, 2, 4), acceptAll, key))
	const want = "partitions 0, 2 have 4 replicas, not 2 as expected. Also, partition 1 has 2 replicas, although a run"
	assert.Contains(t, got, want)
}
