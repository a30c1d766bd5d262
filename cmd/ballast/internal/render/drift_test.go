package render

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/report/drift"
)

func TestDriftSaysWhatDiffersAndWhatIsUnknown(t *testing.T) {
	for want, r := range map[string]drift.Report{
		"No drift.": {},
		"No drift in the parts that could be read.": {Unread: []state.Unread{{What: state.PartTopicConfig}}},
		"Drift is unknown.":                         {Errored: true},
		`quota "User:app": differs`:                 {Drifted: true, Durable: []drift.Item{{Address: "quota.User:app", Detail: "differs"}}},
		`principal "User:app": differs`:             {Drifted: true, Durable: []drift.Item{{Principal: "User:app", Detail: "differs"}}},
	} {
		var b strings.Builder
		if err := Drift(&b, &r, layout.Options{}); err != nil {
			t.Fatal(err)
		}
		checkShown(t, b.String(), true, want)
	}
}

func TestDriftHasASectionOnlyForWhatItFound(t *testing.T) {
	pending := drift.OpenChange{Key: plans.TopicKey("a", plans.FieldExists, "")}
	principal := drift.UnmanagedGrantee{Grantee: config.Grantee{Principal: "User:old"}, ACLs: []state.ACL{{Operation: state.OpRead}}}
	for want, r := range map[string]drift.Report{
		"Temporary differences: broker 2 is down":       {Transient: []drift.Item{{Kind: drift.DeadBroker, Detail: "broker 2 is down"}}},
		"not drained To finish: ballast apply -changed": {Durable: []drift.Item{{Detail: "not drained", Remedies: []diag.Remedy{{Purpose: "To finish", Command: phrase.ApplyChangedCommand}}}}},
		`absent_principal block): principal "User:old"`: {Principals: []drift.UnmanagedGrantee{principal}},
		"Merged, but pending: topic":                    {Pending: []drift.OpenChange{pending}},
		"2 more changes":                                {Pending: slices.Repeat([]drift.OpenChange{pending}, layout.FoldTopics+2)},
		"pending for 5m":                                {Pending: []drift.OpenChange{{Key: pending.Key, Cause: "pending", AgeSeconds: 300}}},
	} {
		var found, nothing strings.Builder
		if err := errors.Join(Drift(&found, &r, layout.Options{}), Drift(&nothing, &drift.Report{}, layout.Options{})); err != nil {
			t.Fatal(err)
		}
		checkShown(t, found.String(), true, want)
		checkShown(t, nothing.String(), false, "Temporary differences:", "To finish", "Undeclared principals", "Merged, but pending")
	}
}

func TestDriftBeginsWithOutages(t *testing.T) {
	r := &drift.Report{
		Durable:   []drift.Item{{Detail: "a config"}},
		Transient: []drift.Item{{Kind: drift.Leader, Detail: "a leader"}, {Kind: drift.Offline, Detail: "offline"}},
	}
	var out strings.Builder
	err := Drift(&out, r, layout.Options{})
	want := "`ballast status`): offline Differences: a config Temporary differences: a leader No drift"
	if got := strings.Join(strings.Fields(out.String()), " "); err != nil || !strings.Contains(got, want) {
		t.Errorf("got %q, %v; want %q in it", got, err, want)
	}
}

func TestTheDriftSummaryFoldsNoLossOrGrantAndCannotBeForged(t *testing.T) {
	const forged = "x\n```\n### No drift</code>"
	r := &drift.Report{Drifted: true, Cluster: plans.Cluster{Name: "prod"}}
	r.Durable = slices.Repeat([]drift.Item{{Topic: "a", Detail: forged}, {Topic: "b", Loss: "old records"}}, 40)
	r.Durable = append(r.Durable, drift.Item{Kind: drift.ACLSurplus, Principal: "User:last"})
	r.Remedies = []diag.Remedy{{Purpose: "To undo it", Command: phrase.ApplyCommand.With("-target", forged), Notes: []string{forged}}}
	var out strings.Builder
	if err := DriftMarkdown(&out, r, layout.Options{}); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{
		"-->\n### prod: drift, 81 differences\n": 1, "\n###": 1, "\n````": 2, `topic "a"`: 1, "old records": 40, "User:last": 1,
	} {
		if got := strings.Count(out.String(), text); got != want {
			t.Errorf("%q appears %d times, want %d:\n%s", text, got, want, &out)
		}
	}
}

func TestEqualDifferencesDoNotHideAnother(t *testing.T) {
	r := &drift.Report{Drifted: true}
	for i := range 300 {
		r.Durable = append(r.Durable, drift.Item{Topic: "t" + strconv.Itoa(i), Detail: "common"})
	}
	r.Durable = append(r.Durable, drift.Item{Topic: "z", Detail: "rare"})
	for full, want := range map[bool]int{false: 1, true: 300} {
		var out strings.Builder
		err := Drift(&out, r, layout.Options{Full: full})
		if got := strings.Count(out.String(), "common"); err != nil || got != want {
			t.Errorf("got the common difference %d times and %v, want it %d times", got, err, want)
		}
		checkShown(t, out.String(), true, `"t0"`, `topic "z": rare`, "301 differences")
	}
}
