package merge

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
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
		"accepted":               {outcome: journal.Accepted, age: 0, head: 2, live: "1", want: true},
		"shown":                  {outcome: journal.Accepted, age: 0, head: 1, live: "2", want: false},
		"overwritten by hand":    {outcome: journal.Accepted, age: 0, head: 1, live: "3", want: false},
		"overdue":                {outcome: journal.Accepted, age: state.LagTimeout + 1, head: 1, live: "1", want: false},
		"dated in the future":    {outcome: journal.Accepted, age: -time.Hour, head: 1, live: "1", want: false},
		"unanswered":             {outcome: journal.Unanswered, age: 0, head: 2, live: "1", want: false},
		"timed out and reverted": {outcome: journal.Unanswered, age: 0, head: 1, live: "1", want: true},
	} {
		t.Run(name, func(t *testing.T) {
			open := journal.OpenChange{
				Key: segmentKey, Value: plans.SetTo("2"), Expected: []plans.ExplicitValue{plans.SetTo("1"), plans.SetTo("2")},
				Sent: []journal.Sent{{At: time.Time{}.Add(-test.age), Outcome: test.outcome}},
			}
			cursor := journal.Cursor{Commit: withSegment(2), Open: []journal.OpenChange{open}}
			_, got := mergeOf(t, withSegment(test.head), cursor, cluster(test.live)).LateWrite(journal.Empty())
			assert.Equal(t, test.want, got)
		})
	}
}

func TestARevertWaitsForTheMovesAndCordonsOfTheLastJob(t *testing.T) {
	const drain = `broker "1" { drain = true }`
	live := sandbox.Empty(3, 1)
	live.Topics = []state.Topic{given.SizedTopic("a", 1, given.On(1, 2))}
	for i := range live.Brokers {
		live.Brokers[i].Config = map[string]state.ConfigValue{state.CordonConfig: {Source: state.SourceDefault}}
	}
	d := decide(t, "", drain, live, plannerFor(live, planner.Options{}))
	encoded, err := journal.EncodePlan(d.Plan)
	require.NoError(t, err)
	require.Equal(t, plans.Cordon, d.Plan.Steps[0].Kind, "want a cordon first")
	for _, request := range []journal.Request{
		journal.StepRequest(&d.Plan.Steps[0]), journal.MoveRequest(plans.Reassign, "a", 0),
	} {
		t.Run(string(request.Op), func(t *testing.T) {
			recorded := journal.Empty()
			recorded.Begin = &journal.Begin{Plan: encoded}
			waits := func(head string) bool {
				_, found := mergeOf(t, head, d.Cursor, live).LateWrite(recorded)
				return found
			}
			assert.False(t, waits(""), "before the request")
			recorded.Outcomes[request] = journal.Accepted
			assert.True(t, waits(""), "a revert after the request")
			assert.False(t, waits(drain+"\n"), "another merge")
		})
	}
}

func TestACordonMustShowInTheLogDirsAndInTheConfig(t *testing.T) {
	for value, want := range map[string]bool{"": false, "/a": false, "/a, /b": true, "*": true} {
		t.Run(value, func(t *testing.T) {
			b := &state.Broker{Cordoned: true, LogDirs: []state.LogDir{{Path: "/a"}, {Path: "/b"}}}
			b.Config = map[string]state.ConfigValue{state.CordonConfig: {Value: value}}
			assert.Equal(t, want, showsCordon(b, true))
		})
	}
}
