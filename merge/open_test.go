package merge

import (
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/plans"
)

func expectEqual[T any](t *testing.T, name string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", name, got, want)
	}
}

func TestAnOpenKeyCountsOnlyIfGitConfirmsIt(t *testing.T) {
	const dropped = `Dropped: topic "a": segment.ms: the journal has it as open, but git shows no change of it.`
	for since, want := range map[string]string{withSegment(1): "topic.a config segment.ms", withSegment(2): dropped, "unusable": dropped} {
		key := journal.OpenKey{Key: segmentKey, Since: since, Expected: []string{`"1"`}}
		m := &Merge{Head: withSegment(2), Cursor: journal.Cursor{Commit: withSegment(2), Open: []journal.OpenKey{key}}, Live: cluster("1")}
		m.ConfigurationAt = func(commit string) (*config.Desired, error) {
			if commit == "unusable" {
				return nil, ErrUnusableCommit
			}
			return load(t, commit), nil
		}
		if d, err := m.Decide(planOf); err != nil || outcome(d) != want {
			t.Errorf("since %s: got %+v, %v", since, d, err)
		}
	}
}

func TestACommitThatCannotBeReadFailsTheRun(t *testing.T) {
	failure := errors.New("git has failed")
	for _, failing := range []string{"head", "cursor", "since"} {
		m := &Merge{Head: "head", Cursor: journal.Cursor{Commit: "cursor", Open: []journal.OpenKey{{Key: segmentKey, Since: "since"}}}, Live: cluster("")}
		m.ConfigurationAt = func(commit string) (*config.Desired, error) {
			if commit == failing {
				return nil, failure
			}
			return &config.Desired{}, nil
		}
		if _, err := m.Decide(planOf); !errors.Is(err, failure) {
			t.Errorf("without the %s: got %v", failing, err)
		}
	}
}

func TestEachCommitIsReadOnce(t *testing.T) {
	var read []string
	m := &Merge{Head: "head", Cursor: journal.Cursor{Commit: "base", Open: []journal.OpenKey{{Key: segmentKey, Since: "head"}}}, Live: cluster("")}
	m.ConfigurationAt = func(commit string) (*config.Desired, error) {
		read = append(read, commit)
		return &config.Desired{}, nil
	}
	if _, err := m.Decide(planOf); err != nil || !slices.Equal(read, []string{"head", "base"}) {
		t.Errorf("read %q: %v", read, err)
	}
}

func TestAKeyIsAsOldAsItsFirstMerge(t *testing.T) {
	now := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	earlier := journal.OpenKey{Key: segmentKey, Opened: now.Add(-time.Hour), Expected: []string{`"0"`}}
	for _, test := range []struct {
		live string
		open []journal.OpenKey
		want journal.OpenKey
	}{
		{"1", nil, journal.OpenKey{Opened: now, Expected: []string{`"1"`, `"2"`}}},
		{"0", []journal.OpenKey{earlier}, journal.OpenKey{Opened: earlier.Opened, Expected: []string{`"0"`, `"2"`}}},
	} {
		m := &Merge{Head: withSegment(2), Cursor: journal.Cursor{Commit: withSegment(1), Open: test.open}, Live: cluster(test.live), Now: now}
		m.ConfigurationAt = func(commit string) (*config.Desired, error) { return load(t, commit), nil }
		d, err := m.Decide(func(*config.Desired, plans.Scope) *plans.Plan { return &plans.Plan{Digest: "plan"} })
		if err != nil {
			t.Fatal(err)
		}
		test.want.Key, test.want.Since, test.want.Started = segmentKey, withSegment(1), true
		expectEqual(t, "the cursor", d.Cursor, journal.Cursor{Commit: withSegment(2), Open: []journal.OpenKey{test.want}, Plan: "plan"})
	}
}

func TestTheLastMomentToRepeatARequest(t *testing.T) {
	key := journal.OpenKey{Sent: []journal.Sent{{}}}
	for after, want := range map[time.Duration]int{2 * time.Minute: 0, 2*time.Minute + time.Second: 1} {
		if got := doubtfulOf(key, time.Time{}.Add(after)); len(got) != want {
			t.Errorf("after %s: %+v", after, got)
		}
	}
}

func TestAKeyOfAnEarlierRunForgetsThatRunsPlan(t *testing.T) {
	const drain = `broker "1" { drain = true }`
	key := journal.OpenKey{Key: plans.BrokerKey(1, plans.FieldDrain, ""), Since: drain}
	earlier := key
	earlier.Reason, earlier.Started, earlier.Partial, earlier.Awaits, earlier.Copies = "old", true, true, []journal.Request{{}}, []journal.Copy{{}}
	expectEqual(t, "carried over", carriedOver(earlier), key)

	d := decide(t, "", "", cluster(""), refusing("", "drain"), earlier)
	key.Reason = "No drain"
	expectEqual(t, "the cursor", d.Cursor, journal.Cursor{Open: []journal.OpenKey{key}})
	expectEqual(t, "the notes", d.Notes, Notes{Waiting: []Note{{Key: key.Key, Reason: "No drain"}}})
}
