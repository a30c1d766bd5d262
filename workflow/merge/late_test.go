package merge

import (
	"testing"
	"time"

	"ballast/apply/journal"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
)

func TestWhichWritesAJobWaitsFor(t *testing.T) {
	// The last job has sent a change from 1 to 2.
	for name, test := range map[string]struct {
		outcome journal.Outcome
		age     time.Duration
		head    int
		live    string
		want    bool
	}{
		"accepted":                {journal.Accepted, 0, 2, "1", true},
		"shown":                   {journal.Accepted, 0, 1, "2", false},
		"overwritten by hand":     {journal.Accepted, 0, 1, "3", false},
		"overdue":                 {journal.Accepted, state.LagTimeout + 1, 1, "1", false},
		"dated in the future":     {journal.Accepted, -time.Hour, 1, "1", false},
		"unanswered":              {journal.Unanswered, 0, 2, "1", false},
		"unanswered and reverted": {journal.Unanswered, 0, 1, "1", true},
	} {
		open := journal.OpenChange{
			Key: segmentKey, Value: plans.SetTo("2"), Expected: []plans.OwnValue{plans.SetTo("1"), plans.SetTo("2")},
			Sent: []journal.Sent{{At: time.Time{}.Add(-test.age), Outcome: test.outcome}},
		}
		cursor := journal.Cursor{Commit: withSegment(2), Open: []journal.OpenChange{open}}
		_, got := mergeOf(t, withSegment(test.head), cursor, cluster(test.live)).LateWrite(journal.Empty())
		expectEqual(t, name, got, test.want)
	}
}

func TestARevertWaitsForTheMovesAndCordonsOfTheLastJob(t *testing.T) {
	const drain = `broker "1" { drain = true }`
	live := sandbox.Empty(3, 1)
	list := []state.BrokerID{1, 2}
	live.Topics = cluster("").Topics
	live.Topics[0].Partitions[0] = state.Partition{Replicas: list, ISR: list, Leader: 1, Size: state.KnownSize(1)}
	for i := range live.Brokers {
		live.Brokers[i].Config = map[string]state.ConfigValue{state.CordonConfig: {Source: state.SourceDefault}}
	}
	d := decide(t, "", drain, live, plannerFor(live, planner.Options{}))
	encoded, err := journal.EncodePlan(d.Plan)
	if err != nil || d.Plan.Steps[0].Kind != plans.Cordon {
		t.Fatalf("got %+v and %v, want a cordon first", d.Plan.Steps, err)
	}
	for _, request := range []journal.Request{journal.StepRequest(&d.Plan.Steps[0]), journal.MoveRequest(plans.Reassign, "a", 0)} {
		recorded := journal.Empty()
		recorded.Begin = &journal.Begin{Plan: encoded}
		waits := func(head string) bool {
			_, found := mergeOf(t, head, d.Cursor, live).LateWrite(recorded)
			return found
		}
		expectEqual(t, "before the request", waits(""), false)
		recorded.Outcomes[request] = journal.Accepted
		expectEqual(t, "a revert after "+string(request.Op), waits(""), true)
		expectEqual(t, "another merge", waits(drain+"\n"), false)
	}
}

func TestACordonMustShowInTheLogDirsAndInTheConfig(t *testing.T) {
	for value, want := range map[string]bool{"": false, "/a": false, "/a, /b": true, "*": true} {
		b := &state.Broker{Cordoned: true, LogDirs: []state.LogDir{{Path: "/a"}, {Path: "/b"}}}
		b.Config = map[string]state.ConfigValue{state.CordonConfig: {Value: value}}
		expectEqual(t, value, showsCordon(b, true), want)
	}
}
