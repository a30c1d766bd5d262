package review

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/plans"
)

// planDeletions stands in for the planner. It deletes the absent topics in scope.
func planDeletions(d *config.Desired, scope plans.Scope) *plans.Plan {
	p := &plans.Plan{Scope: scope, Apply: d.Apply}
	for _, t := range d.Absent {
		if scope.Has(plans.TopicAddress(t.Name)) {
			p.Changes = append(p.Changes, plans.Change{Topic: t.Name, Action: plans.Delete, MaxBytes: &t.MaxBytes})
			p.Summary.TopicsDelete++
		}
	}
	return p
}

// reviewedDeletion returns the merge of a pull request that deletes an empty topic.
func reviewedDeletion() *Merge {
	d := &config.Desired{Absent: []config.AbsentTopic{{Name: "a", MaxBytes: 1e9}}}
	p := planDeletions(d, plans.Only("topic.a"))
	return &Merge{Desired: d, Drift: p, Make: planDeletions, Reviews: []Reviewed{{ID: "1", Plan: p, Scope: p.Scope}}}
}

func TestTheStateOfAnApprovalAfterADecision(t *testing.T) {
	recorded := func(review string, state journal.ApprovalState) func(*Merge) {
		return func(m *Merge) { m.Recorded = []journal.Approval{{Review: review, Address: "topic.a", State: state}} }
	}
	for name, c := range map[string]struct {
		change func(*Merge)
		want   journal.ApprovalState // "" if the run leaves it alone
	}{
		"as reviewed":            {func(*Merge) {}, journal.ApprovalOpen},
		"nothing left to do":     {func(m *Merge) { m.Desired.Absent = nil }, journal.ApprovalDone},
		"more than reviewed":     {func(m *Merge) { m.Desired.Absent[0].MaxBytes++ }, journal.ApprovalRefused},
		"an unusable review":     {func(m *Merge) { m.Reviews[0].Plan = nil }, journal.ApprovalRefused},
		"other targets":          {func(m *Merge) { m.Within = plans.Only("topic.b") }, ""},
		"done earlier":           {recorded("1", journal.ApprovalDone), ""},
		"refused earlier":        {recorded("1", journal.ApprovalRefused), ""},
		"another review is done": {recorded("0", journal.ApprovalDone), journal.ApprovalOpen},
	} {
		m := reviewedDeletion()
		c.change(m)
		d := m.Decide()
		var got journal.ApprovalState
		if len(d.Approvals) > 0 {
			got = d.Approvals[0].State
		}
		if got != c.want || d.Plan.Empty() == (c.want == journal.ApprovalOpen) {
			t.Errorf("%s: got %q with %d changes, want %q", name, got, len(d.Plan.Changes), c.want)
		}
	}
}

func TestADeletionIsLimitedToItsReviewedSize(t *testing.T) {
	if got := *reviewedDeletion().Decide().Plan.Changes[0].MaxBytes; got != 1_000_000 {
		t.Errorf("max_bytes is %d", got)
	}
}

func TestAJournalCannotRaiseABudget(t *testing.T) {
	forged := []journal.Approval{{Review: "1", Address: "topic.a", Bytes: -5}}
	if left := reviewedDeletion().approved(forged).BytesLeft("topic.a"); left != 0 {
		t.Errorf("%d bytes are left", left)
	}
}

func TestWhichThrottleReachesMovesInFlight(t *testing.T) {
	fixed := config.Throttle{BytesPerSecond: 5}
	for name, c := range map[string]struct {
		changed            bool
		reviewed, declared config.Throttle
		want               *int64
	}{
		"a reviewed change":  {true, fixed, fixed, &fixed.BytesPerSecond},
		"no change":          {false, fixed, fixed, nil},
		"no longer declared": {true, fixed, config.Throttle{}, nil},
	} {
		m := reviewedDeletion()
		m.Desired.Apply.Throttle = c.declared
		m.Reviews[0].Plan.Apply.Throttle = c.reviewed
		m.Reviews[0].Plan.Review = &plans.Review{ChangesThrottle: c.changed}
		if got := m.Decide().Throttle; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func errorOf(topic string) config.Diagnostic {
	return config.Diagnostic{Severity: config.SeverityError, Topic: topic, Summary: "Wrong"}
}

// outcome returns words such as "topic.a=open topic.b=postponed".
func outcome(d *Decision) string {
	var words []string
	for _, a := range d.Approvals {
		words = append(words, fmt.Sprintf("%s=%s", a.Address, a.State))
	}
	for _, address := range d.Postponed {
		words = append(words, string(address)+"=postponed")
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

func TestOneAddressDoesNotHoldUpTheOthers(t *testing.T) {
	for name, c := range map[string]struct {
		causes       []plans.Address // a plan with all of them gets the diagnostics
		diagnostics  []config.Diagnostic
		want, reason string
	}{
		"warnings": {nil, []config.Diagnostic{{Severity: config.SeverityWarning}, {Severity: config.SeverityWarning, Topic: "a"}},
			"topic.a=open topic.b=open", ""},
		"an error of everything": {nil, []config.Diagnostic{errorOf("")}, "", ""},
		"an error of a topic": {[]plans.Address{"topic.a"}, []config.Diagnostic{errorOf("a")},
			"topic.a=refused topic.b=open", `topic "a" has an error: Wrong`},
		"an error without a topic": {[]plans.Address{"topic.a"}, []config.Diagnostic{errorOf("")},
			"topic.a=refused topic.b=open", `topic "a" cannot be applied: Wrong`},
		"an error of another topic": {[]plans.Address{"topic.a"}, []config.Diagnostic{errorOf("c")},
			"topic.a=refused topic.b=open", `topic "a" cannot be applied: topic "c" has an error: Wrong`},
		"too much for one plan": {[]plans.Address{"topic.a", "topic.b"}, []config.Diagnostic{errorOf("")},
			"topic.a=open topic.b=postponed", ""},
		"one fails beside the other": {[]plans.Address{"topic.a", "topic.b"}, []config.Diagnostic{errorOf("a")},
			"topic.a=postponed topic.b=open", ""},
	} {
		desired := &config.Desired{Absent: []config.AbsentTopic{{Name: "a"}, {Name: "b"}}}
		reviewed := planDeletions(desired, plans.Scope{})
		m := &Merge{Desired: desired, Drift: reviewed, Reviews: []Reviewed{{Plan: reviewed}}}
		m.Make = func(d *config.Desired, scope plans.Scope) *plans.Plan {
			p := planDeletions(d, scope)
			if !slices.ContainsFunc(c.causes, func(a plans.Address) bool { return !scope.Has(a) }) {
				p.Diagnostics = c.diagnostics
				p.Errored = config.HasErrors(c.diagnostics)
			}
			return p
		}
		d := m.Decide()
		if got := outcome(d); got != c.want || strings.Join(d.Refused["topic.a"], "; ") != c.reason {
			t.Errorf("%s: got %q, refused %q", name, got, d.Refused)
		}
	}
}

func TestWhichAddressesAReviewOpens(t *testing.T) {
	m := reviewedDeletion()
	m.Drift = &plans.Plan{Changes: []plans.Change{{Topic: "b", Action: plans.Delete}}, Diagnostics: []config.Diagnostic{errorOf("c")}}
	for want, review := range map[string]Reviewed{
		"[topic.a]":                 m.Reviews[0],
		"[topic.a topic.b topic.c]": {Plan: m.Reviews[0].Plan},
		"[topic.b topic.c]":         {},
	} {
		if got := fmt.Sprint(m.addressesOf(review)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	m.Drift.Changes = append(m.Drift.Changes, m.Reviews[0].Plan.Changes...)
	m.Drift.Diagnostics = append(m.Drift.Diagnostics, errorOf("a"))
	if got := m.Decide().Plan.Outside; got != (plans.Outside{Drifted: 1, Errors: 1}) {
		t.Errorf("outside of its scope: %+v", got)
	}
}

func TestAReviewDoesNotReplaceAllowDataLoss(t *testing.T) {
	p := &plans.Plan{Changes: []plans.Change{{Topic: "a", Action: plans.Update, Config: []plans.ConfigChange{{Loss: plans.RecordLoss{{Rule: plans.LossByAge}}, DataLoss: "all"}}}}}
	s := &selector{approved: plans.NewApproved()}
	for _, want := range []string{"also lose all", "allow_data_loss"} {
		if got := fmt.Sprint(s.objections(p)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
		s.approved.Add(p, map[plans.Address]int64{"topic.a": 0})
	}
}

func TestTheBalanceCopiesNoMoreThanIsLeftOfItsReview(t *testing.T) {
	approved := plans.NewApproved()
	reviewed := &plans.Plan{LogDirMoves: []plans.LogDirMove{{Cause: plans.BalanceAddress, Bytes: new(int64(100))}}}
	approved.Add(reviewed, map[plans.Address]int64{plans.BalanceAddress: 30})
	for declared, want := range map[*int64]int64{nil: 70, new(int64(90)): 70, new(int64(50)): 50} {
		d := &config.Desired{Balance: &config.ClusterBalance{MaxCopy: declared}}
		if got := *withApprovedBalance(d, approved).Balance.MaxCopy; got != want {
			t.Errorf("got %d, want %d", got, want)
		}
		if d.Balance.MaxCopy != declared {
			t.Error("the configuration was changed")
		}
	}
}

func TestALaterReviewDoesNotReopenAUsedApproval(t *testing.T) {
	m := reviewedDeletion()
	m.Recorded = []journal.Approval{{Review: "1", Address: "topic.a", State: journal.ApprovalDone}}
	m.Reviews = append(m.Reviews, Reviewed{ID: "2", Plan: &plans.Plan{}, Scope: plans.Only("topic.a")})
	if got := outcome(m.Decide()); got != "topic.a=refused" {
		t.Error(got)
	}
}

func TestADecisionLeavesTheConfigurationAlone(t *testing.T) {
	m := reviewedDeletion()
	m.Decide()
	if !reflect.DeepEqual(m.Desired, reviewedDeletion().Desired) {
		t.Errorf("got %+v", m.Desired)
	}
}

func TestAnAddressIsTriedAgainWithoutTheRefusedOnes(t *testing.T) {
	m := reviewedDeletion()
	m.Desired.Absent = append(m.Desired.Absent, config.AbsentTopic{Name: "unreviewed"})
	s := &selector{makePlan: m.Make, desired: m.Desired, approved: m.approved(m.Open())}
	s.Decision = Decision{Plan: &plans.Plan{}, Refused: map[plans.Address][]string{}}
	s.refuseOrPostpone([]plans.Address{"topic.a", "topic.unreviewed"})
	if len(s.Refused) != 1 || !reflect.DeepEqual(s.Plan.Scope, plans.Only("topic.a")) {
		t.Errorf("planned %v, refused %q", s.Plan.Scope, s.Refused)
	}
}

func TestADefaultIsInEffectIfExistingTopicsHaveIt(t *testing.T) {
	desired := load(t, "defaults { partitions = 6 }\n"+`topic "a" { replication_factor = 1 }`).Desired
	approved := (&Merge{Desired: desired, Drift: &plans.Plan{}}).approved(nil)
	for value, want := range map[string]bool{"6": true, "7": false} {
		if got := approved.DefaultInEffect("partitions", value); got != want {
			t.Errorf("%s: got %t", value, got)
		}
	}
}

func TestATopicWithErrorsDoesNotPutADefaultInEffect(t *testing.T) {
	desired := load(t, "defaults { replication_factor = 1 }\n"+`topic "a" { partitions = 1 }`).Desired
	drift := &plans.Plan{Diagnostics: []config.Diagnostic{{Severity: config.SeverityError, Code: "rf_below_min_isr", Topic: "a"}}}
	if (&Merge{Desired: desired, Drift: drift}).approved(nil).DefaultInEffect("replication_factor", "1") {
		t.Error("the default needs no review")
	}
}
