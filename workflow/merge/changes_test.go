package merge

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

func TestAnOpenKeyCountsOnlyIfGitConfirmsIt(t *testing.T) {
	const dropped = `Dropped: topic "a": segment.ms: the journal has it as open, but git shows no change of it.`
	const unknown = `Conflict: topic "a": segment.ms: it is not as declared, and no applied commit shows whether a merge or a person has caused that.`
	for name, c := range map[string]struct {
		since, want string
	}{
		"another value":  {withSegment(1), "topic.a config segment.ms"},
		"the same value": {withSegment(2), dropped},
		"a syntax error": {"{", dropped},
		"a broken topic": {brokenTopic, unknown},
	} {
		t.Run(name, func(t *testing.T) {
			key := journal.OpenChange{Key: segmentKey, Since: c.since, Expected: []plans.ExplicitValue{`"1"`}}
			assert.Equal(t, c.want, outcome(decide(t, withSegment(2), withSegment(2), cluster("1"), acceptAll, key)))
		})
	}
}

func TestACommitThatGitCannotDeliverFailsTheRun(t *testing.T) {
	for failure, fails := range map[error]bool{errors.New("git has failed"): true, Unusable("not an ancestor"): false} {
		t.Run(fmt.Sprint(failure), func(t *testing.T) {
			m := mergeOf(t, "", journal.Cursor{Open: []journal.OpenChange{{Key: segmentKey, Since: "since"}}}, cluster(""))
			m.Read = func(string, string, config.Part) (*Version, error) { return nil, failure }
			_, err := m.Decide(acceptAll)
			assert.Equal(t, fails, err != nil, "for a key")
			_, err = ReadBase(nil, []state.AppliedCommit{{}}, m.Read)
			assert.Equal(t, fails, err != nil, "for the base")
		})
	}
}

func TestOpenKeysNeedOnlyTheFoldersOfTheirTeams(t *testing.T) {
	since, head := commitOf("s: t: u: +u1"), commitOf("s: t: t1=1 u:")
	revocation := plans.ACLKey(load(t, since).Principals[0].ACLs[0])
	open := []journal.OpenChange{
		{Key: plans.TopicKey("t1", plans.FieldExists, ""), Since: since},
		{Key: revocation, Since: since},
	}
	m := mergeOf(t, head, journal.Cursor{Commit: head, Open: open}, cluster(""))
	var read []string
	m.Read = func(commit, _ string, only config.Part) (*Version, error) {
		v := versionOf(t, commit, only)
		read = append(read, v.Desired.Files...)
		return v, nil
	}
	assert.Nil(t, mustDecide(t, m, acceptAll).Notes.With(Dropped), "unconfirmed")
	assert.Equal(t, []string{"main.hcl", "teams/t/main.hcl", "teams/u/main.hcl"}, read)
}

func TestOpenKeysNeedOnlyTheirTopics(t *testing.T) {
	const others = `
		topic "other" {
			for_each = ["b", "c"]
			name = each.value
		}
	`
	since, head := withSegment(1)+"\n"+others, withSegment(2)
	open := []journal.OpenChange{{Key: segmentKey, Since: since, Expected: []plans.ExplicitValue{`"1"`}}}
	m := mergeOf(t, head, journal.Cursor{Commit: head, Open: open}, cluster("1"))
	topics := 0
	m.Read = func(commit, _ string, only config.Part) (*Version, error) {
		v := versionOf(t, commit, only)
		topics += len(v.Desired.Topics)
		return v, nil
	}
	assert.Nil(t, mustDecide(t, m, acceptAll).Notes.With(Dropped), "unconfirmed")
	assert.Equal(t, 1, topics, "topics read")
}

func TestAKeyIsAsOldAsItsFirstMerge(t *testing.T) {
	now := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	earlier := journal.OpenChange{Key: segmentKey, Opened: now.Add(-time.Hour), Expected: []plans.ExplicitValue{`"0"`}}
	for _, test := range []struct {
		live string
		open []journal.OpenChange
		want journal.OpenChange
	}{
		{"1", nil, journal.OpenChange{Opened: now, Expected: []plans.ExplicitValue{`"1"`, `"2"`}}},
		{
			"0",
			[]journal.OpenChange{earlier},
			journal.OpenChange{Opened: earlier.Opened, Expected: []plans.ExplicitValue{`"0"`, `"2"`}},
		},
	} {
		t.Run(test.live, func(t *testing.T) {
			m := mergeOf(t, withSegment(2), journal.Cursor{Commit: withSegment(1), Open: test.open}, cluster(test.live))
			m.Now = now
			d := mustDecide(t, m, func(*config.Desired, plans.Scope) *plans.Plan { return &plans.Plan{Digest: "plan"} })
			test.want.Key, test.want.Since, test.want.SinceDir, test.want.Started = segmentKey, withSegment(1), ".", true
			test.want.Value, test.want.Merge = `"2"`, withSegment(2)
			assert.Equal(t, journal.Cursor{Commit: withSegment(2), Dir: ".", Earlier: []string{withSegment(1)},
				Trees: map[string]string{withSegment(2): ""}, Open: []journal.OpenChange{test.want}, Plan: "plan"}, d.Cursor)
		})
	}
}

func TestTheLastMomentToRepeatARequest(t *testing.T) {
	key := journal.OpenChange{Sent: []journal.Sent{{}}}
	for after, want := range map[time.Duration]int{2 * time.Minute: 0, 2*time.Minute + time.Second: 1} {
		t.Run(fmt.Sprintf("after=%v", after), func(t *testing.T) {
			assert.Len(t, expiredRequestsOf(key, time.Time{}.Add(after)), want)
		})
	}
}

func TestAKeyOfAnEarlierRunForgetsThatRunsPlan(t *testing.T) {
	const drain = `broker "1" { drain = true }`
	key := journal.OpenChange{Key: plans.BrokerKey(1, plans.FieldDrain, ""), Since: drain, SinceDir: "."}
	earlier := key
	earlier.Reason, earlier.Started, earlier.Partial = "old", true, true
	earlier.Awaits, earlier.UnsentCopies = []journal.Request{{}}, []journal.Copy{{}}
	assert.Equal(t, key, withoutPlanState(earlier), "carried over")

	d := decide(t, "", "", cluster(""), plannerRefusing("", "drain"), earlier)
	key.Reason = "No drain"
	assert.Equal(t, journal.Cursor{Dir: ".", Trees: map[string]string{"": ""}, Open: []journal.OpenChange{key}}, d.Cursor)
	assert.Equal(t, Notes{{Key: key.Key, Label: Pending, Reason: "No drain", Opened: key.Opened, Own: true}}, d.Notes)
}

func TestAPendingChangeIsLookedUpInTheDirectoryOfItsCommit(t *testing.T) {
	key := journal.OpenChange{Key: segmentKey, Since: withSegment(1), SinceDir: "earlier"}
	m := mergeOf(t, withSegment(2),
		journal.Cursor{Commit: withSegment(2), Dir: "applied", Open: []journal.OpenChange{key}}, cluster("1"))
	var read []string
	m.Read = func(commit, dir string, only config.Part) (*Version, error) {
		read = append(read, dir)
		return versionOf(t, commit, only), nil
	}
	mustDecide(t, m, acceptAll)
	assert.Equal(t, []string{"earlier"}, read, "the directories")
}

func TestAChangeNamesTheCommitThatDeclaresItsOldValue(t *testing.T) {
	for name, test := range map[string]struct {
		commits []string
		// since is an index in commits.
		since int
	}{
		"the base":                         {[]string{"t: t1=1", "a=1 t: t1=1", "a=1 t: t1=2"}, 1},
		"a topic of a broken folder":       {[]string{"t: t1=1", "t: !", "t: t1=2"}, 0},
		"a grant of a broken folder":       {[]string{"t: +t1", "t: !", "t:"}, 0},
		"a grant that the base has, too":   {[]string{"t: +t1", "+t1 t: !", "t:"}, 1},
		"no commit can read the old value": {[]string{"t: !", "t: t3=1"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			since := lists.Map(playRuns(t, test.commits).Cursor.Open, func(k journal.OpenChange) string { return k.Since })
			assert.Equal(t, []string{commitOf(test.commits[test.since])}, lists.SortedUnique(since))
		})
	}
}
