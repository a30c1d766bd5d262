package merge

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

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
	return fmt.Sprintf("principal \"User:app\" {\n allow {\n operations = [\"%s\"]\n resources = [\"topic:a\"]\n }\n}\n", strings.Join(operations, `", "`))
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
		live.Topics[0].Partitions = append(live.Topics[0].Partitions, state.Partition{ID: int32(id), Replicas: []state.BrokerID{1, 2, 3, 4}[:n]})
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
	const placed = "topic \"a\" {\n replicas { brokers = [1, 2] }\n}"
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
		"a new topic gets its whole declaration": {"", partitions(2), without(), "topic.a exists, topic.a leaders, topic.a partitions, topic.a replicas"},
		"an adopted topic is not created":        {"", partitions(1), cluster(""), "topic.a leaders, topic.a replicas"},
		"consent is not part of a new topic":     {"", `topic "a" { allow_data_loss = true }`, without(), "topic.a exists, topic.a leaders, topic.a replicas"},
		"a removed block changes nothing":        {partitions(2), "", cluster(""), ""},
		"a topic is deleted":                     {partitions(1), deleted, cluster(""), "topic.a exists"},
		"an undeclared topic is deleted":         {"", deleted, cluster(""), "topic.a exists"},
		"a topic is deleted already":             {plain, deleted, without(), ""},
		"a hidden topic waits": {
			plain, deleted, without(state.Unread{What: "topic", Name: "a"}), `Pending: topic "a": ballast has no permission to describe the topic.`,
		},
		"the values of a hidden topic share a note": {
			"", partitions(2), without(state.Unread{What: "topic", Name: "a"}), `Pending: topic "a": ballast has no permission to describe the topic.`,
		},
		"other gaps hide no topic": {plain, deleted, without(state.Unread{What: "topic", Name: "b"}, state.Unread{What: "groups", Name: "a"}), ""},

		"a value of a missing topic conflicts": {partitions(1), partitions(2), without(), fmt.Sprintf(gone, "partitions")},
		"a reset in a missing topic closes":    {withSegment(1), plain, without(), ""},
		"a rule of a missing topic closes":     {plain, placed, without(), ""},
		"a rule is written":                    {plain, placed, cluster(""), "topic.a replicas"},
		"partitions are as expected":           {partitions(1), partitions(3), cluster(""), "topic.a partitions"},
		"partitions were added by hand": {
			partitions(1), partitions(3), clusterWithFactors(2, 2), `Conflict: topic "a": partitions: it is 2, not 1 as expected.`,
		},
		"a config was reset by hand": {
			withSegment(1), withSegment(2), cluster(""), `Conflict: topic "a": segment.ms: it is unset, not 1 ms as expected.`,
		},
		"a config is spelled differently": {withSegment(1), withSegment(2), cluster("01"), "topic.a config segment.ms"},
		"an inherited value is not set":   {plain, withSegment(2), inherited, "topic.a config segment.ms"},
		"unreadable configs wait":         {plain, withSegment(2), noConfigs, `Pending: topic "a": segment.ms: the configs of the topic cannot be read.`},
		"unreadable configs stop no rule": {plain, placed, noConfigs, "topic.a replicas"},
		"an undeclared topic gets a factor": {
			"", "defaults \"all\" {\n topics = [\"*\"]\n undeclared = true\n replication_factor = 3\n}", cluster(""), "topic.a leaders, topic.a replicas, topic.a replication_factor",
		},
		"old metadata closes nothing":      {withSegment(1), withSegment(2), stale, `Pending: topic "a": segment.ms: the brokers are behind.`},
		"nor does it show a conflict":      {withSegment(1), withSegment(3), stale, `Pending: topic "a": segment.ms: the brokers are behind.`},
		"a drain starts":                   {"", drain, cluster(""), "broker.1 drain"},
		"a removed drain is stopped":       {drain, "", cluster(""), "broker.1 drain"},
		"a removed drain = false closes":   {`broker "1" { drain = false }`, "", cluster(""), ""},
		"a removed dead closes":            {`broker "1" { dead = true }`, "", cluster(""), ""},
		"a removed drain of a disk closes": {"broker \"1\" {\n log_dir \"/a\" { drain = true }\n}", "", cluster(""), ""},
	} {
		if got := outcome(decide(t, test.base, test.head, test.live, acceptAll)); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestTheValuesOfANewTopicExpectToBeAbsent(t *testing.T) {
	d := decide(t, "", withSegment(2), &state.Snapshot{}, acceptAll)
	if got := d.Cursor.Open[0]; got.Key != segmentKey || !slices.Equal(got.Expected, []plans.OwnValue{plans.Absent, `"2"`}) {
		t.Errorf("got %+v, want Key = %v and Expected = %+v", got, segmentKey, []plans.OwnValue{plans.Absent, `"2"`})
	}
	if got := d.Cursor.Open[2]; got.Field != plans.FieldLeaders || got.Expected != nil {
		t.Errorf("a rule has no live value, but got %+v", got)
	}
}

func TestANewTopicDoesNotGetWhatIsNoLongerDeclared(t *testing.T) {
	open := decide(t, "", withFactor(3), &state.Snapshot{}, plannerRefusing("", "topic.a")).Cursor.Open
	d := decide(t, withFactor(3), `topic "a" {}`, &state.Snapshot{}, acceptAll, open...)
	expectEqual(t, "the outcome", outcome(d), "topic.a exists, topic.a leaders, topic.a replicas")
}

func TestAnEmptyConfigIsNotUnset(t *testing.T) {
	expectEqual(t, "set", segmentKey.Same(plans.Absent, `""`), false)
	expectEqual(t, "reset", segmentKey.Same(`""`, plans.Absent), false)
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
		open := decide(t, "", deleted, withID(test.then), acceptAll).Cursor.Open
		if got := outcome(decide(t, deleted, deleted, withID(test.now), acceptAll, open...)); got != test.want {
			t.Errorf("id %q, then %q: got %q, want %q", test.then, test.now, got, test.want)
		}
	}
}

func TestAFactorIsJudgedPerPartition(t *testing.T) {
	const conflict = `Conflict: topic "a": replication_factor: `
	const possiblyReverted = ", although a run that ended early has sent the new value. That value never arrived, or was reverted."
	const pinned = "topic \"a\" {\n replication_factor = 3\n replicas { pin = { \"0\" = [1, 2, 3] } }\n}"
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
		"none is done":      {live: clusterWithFactors(2, 2), want: "topic.a replication_factor"},
		"all are done":      {live: clusterWithFactors(3, 3)},
		"one is done":       {live: clusterWithFactors(3, 2), want: "topic.a replication_factor 1", wantClosed: []int32{0}},
		"one is on its way": {live: moving, key: journal.OpenChange{Sent: longAgo}, want: "topic.a replication_factor 0", wantClosed: []int32{1}},
		"one is pinned":     {head: pinned, live: clusterWithFactors(1, 2), want: "topic.a replication_factor 1", wantClosed: []int32{0}},
		"closed ones were taken back": {
			live: clusterWithFactors(2, 2, 2), key: journal.OpenChange{Closed: []int32{2, 0}}, wantClosed: []int32{0, 2},
			want: "topic.a replication_factor 1\n" + `Conflict: topic "a": replication_factor: partitions 0, 2 have 2 replicas, declared 3.`,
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
		if test.head == "" {
			test.head = withFactor(3)
		}
		test.key.Key, test.key.Since, test.key.Expected = factorKey, withFactor(2), []plans.OwnValue{"2"}
		d := decide(t, test.head, test.head, test.live, acceptAll, test.key)
		if got := outcome(d); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		} else if got != "" && !slices.Equal(d.Cursor.Open[0].Closed, test.wantClosed) {
			t.Errorf("%s: closed %v, want %v", name, d.Cursor.Open[0].Closed, test.wantClosed)
		}
	}
}

func TestANewFactorExpectsEachLiveOne(t *testing.T) {
	d := decide(t, `topic "a" {}`, withFactor(3), clusterWithFactors(2, 1, 2), acceptAll)
	if got := d.Cursor.Open[0].Expected; !slices.Equal(got, []plans.OwnValue{"1", "2", "3"}) {
		t.Fatalf("got %q, want %+v", got, []string{"1", "2", "3"})
	}
	d = decide(t, withFactor(3), withFactor(3), clusterWithFactors(4), acceptAll, d.Cursor.Open...)
	if got := outcome(d); !strings.HasSuffix(got, "not 1 or 2 or 3 as expected.") {
		t.Errorf("got %+v, want %q at the end of it", got, "not 1 or 2 or 3 as expected.")
	}
}

func TestTheVerdictOfAnACL(t *testing.T) {
	for name, test := range map[string]struct{ base, head, live, want string }{
		"it is granted":                       {"", "Read", "", "Read"},
		"it is granted already":               {"", "Read", "Read", ""},
		"it is revoked":                       {"Read", "", "Read", "Read"},
		"it is revoked already":               {"Read", "", "", ""},
		"a grant takes nothing along":         {"", "Read", "Describe", "Read"},
		"what it implies goes with it":        {"Read", "", "Describe Read", "Describe Read"},
		"what it implied is left":             {"Read", "", "Describe", "Describe Read"},
		"one that was added by hand stays":    {"Read", "", "Read Write", "Read"},
		"one that a wider one replaces stays": {"Read", "All", "Describe Read", "All"},
		"what another one implies stays":      {"Read Write", "Write", "Describe Read Write", "Read"},
		"what is declared in its place stays": {"Read", "Describe", "Describe Read", "Read"},
	} {
		d := decide(t, allows(strings.Fields(test.base)...), allows(strings.Fields(test.head)...), clusterAllowing(t, strings.Fields(test.live)...), acceptAll)
		if got := strings.NewReplacer("principal.User:app acl ", "", ` on topic "a"`, "", ",", "").Replace(outcome(d)); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestTheRevertOfAGrantThatWasNeverSentRevokesNothing(t *testing.T) {
	open := decide(t, "", allows("Read"), cluster(""), plannerRefusing("", "acl")).Cursor.Open
	if got := outcome(decide(t, allows("Read"), "", clusterAllowing(t, "Describe"), acceptAll, open...)); got != "" {
		t.Errorf("got %+v, want an empty text", got)
	}
}

func TestAGrantExpectsNoACLEvenIfItHasToWait(t *testing.T) {
	for _, access := range []*state.Access{nil, {Unreadable: "no permission"}} {
		d := decide(t, "", allows("Read"), &state.Snapshot{Access: access}, acceptAll)
		if got := outcome(d); got != `Pending: principal "User:app": Read on topic "a": the ACLs cannot be read.` {
			t.Errorf("with %+v: %s", access, got)
		} else if got := d.Cursor.Open[0].Expected; !slices.Equal(got, []plans.OwnValue{plans.Absent}) {
			t.Errorf("with %+v, it expects %q", access, got)
		}
	}
}

func TestAConflictOfAFactorAlsoNamesThePartitionsThatMayHaveBeenTakenBack(t *testing.T) {
	longAgo := []journal.Sent{{Request: journal.MoveRequest(plans.Reassign, "a", 1), At: time.Time{}.Add(-time.Hour)}}
	key := journal.OpenChange{Key: factorKey, Since: withFactor(2), Expected: []plans.OwnValue{"2"}, Sent: longAgo}
	got := outcome(decide(t, withFactor(3), withFactor(3), clusterWithFactors(4, 2, 4), acceptAll, key))
	const want = "partitions 0, 2 have 4 replicas, not 2 as expected. Also, partition 1 has 2 replicas, although a run"
	if !strings.Contains(got, want) {
		t.Errorf("got %+v, want %q in it", got, want)
	}
}
