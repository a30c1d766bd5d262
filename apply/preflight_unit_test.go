package apply

import (
	"errors"
	"testing"

	"ballast/apply/event"
	. "ballast/apply/internal/fixture"
	"ballast/apply/temporary"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

func TestPreflight(t *testing.T) {
	needsHold := func(shown ...plans.TemporaryMinISR) func(*Fixture) {
		return func(f *Fixture) {
			f.MinISRHolds["orders"] = &plans.TemporaryMinISR{Topic: "orders", Value: 1, Before: 2}
			f.Plan.TemporaryMinISRs = shown
		}
	}
	movesUnread := func(cause state.Cause) func(*Fixture) {
		return func(f *Fixture) { f.View.Unread = []state.Unread{{What: state.PartReassignments, Cause: cause}} }
	}
	for name, c := range map[string]struct {
		change  func(*Fixture)
		refusal string
	}{
		"as planned":      {func(*Fixture) {}, ""},
		"another cluster": {func(f *Fixture) { f.Plan.Cluster.ID = "other" }, "other_cluster"},
		"errors":          {func(f *Fixture) { f.Plan.Errored = true }, "errored_plan"},
		"no consent": {func(f *Fixture) {
			f.Plan.Changes[0].Config = []plans.ConfigChange{{Loss: plans.RecordLoss{{Rule: plans.LossByAge}}}}
		}, "data_loss"},
		"moved by somebody": {func(f *Fixture) { f.SetPartitions("4") }, "stale_plan"},
		"hold is shown":     {needsHold(plans.TemporaryMinISR{Topic: "orders", Value: 1}), ""},
		"hold is not shown": {needsHold(plans.TemporaryMinISR{Topic: "other", Value: 1}), "stale_plan"},
		"hold is lower now": {needsHold(plans.TemporaryMinISR{Topic: "orders", Value: 2}), "stale_plan"},
		"moves are denied":  {movesUnread(state.CauseUnauthorized), "unsupported"},
		"moves are unread":  {movesUnread(state.CauseError), ""},
		"old brokers":       {func(f *Fixture) { f.Stub.Old = true }, "unsupported"},
		"missing right":     {func(f *Fixture) { f.Stub.Missing = []state.Right{{Operation: state.OpAlter}} }, "missing_rights"},
	} {
		f := NewFixture(t, "1")
		f.Plan.Steps = []plans.Step{{Kind: plans.Reassign, Topic: "orders"}}
		f.Plan.Changes = []plans.Change{{Topic: "orders", Action: plans.Update,
			Assignments: []plans.Assignment{{Before: ParseBrokers("1"), After: ParseBrokers("1,2")}}}}
		f.Plan.Assumptions.Brokers = lists.Map(f.View.Brokers, func(b state.Broker) plans.AssumedBroker { return plans.AssumedBroker{ID: b.ID} })
		c.change(f)
		code := ""
		if err := (preflight{session: f.Session, job: f.Job, kinds: newKinds(partsOf(f))}).check(); err != nil {
			code = err.(*Refusal).Code
		}
		Expect(t, name, code, c.refusal)
	}
}

func TestPreflightAsksOnlyForWhatIsStillNeeded(t *testing.T) {
	f := NewFixture(t, "1")
	f.Stub.Old = true
	f.Stub.Missing = []state.Right{{Operation: state.OpAlter}}
	f.MinISRHolds["orders"] = &plans.TemporaryMinISR{Value: 2, Before: 3} // already in effect
	p := preflight{session: f.Session, job: f.Job, kinds: newKinds(partsOf(f))}
	f.Must(p.check())
	p.options.Approve = func(*state.Snapshot) error { return errors.New("a policy fails") }
	ExpectText(t, "the caller's check", p.check(), "a policy fails")
}

func TestARefusalSaysWhatToChange(t *testing.T) {
	p := &plans.Plan{Errored: true}
	ExpectText(t, "only errors", CheckPlan(p), "Correct the errors first")
	p.Changes = []plans.Change{{Topic: "a", Source: &diag.Source{File: "a.hcl", Line: 3},
		Config: []plans.ConfigChange{{}, {Loss: plans.RecordLoss{{Rule: plans.LossByAge}}}}}}
	ExpectText(t, "errors and changes", CheckPlan(p), "-target")
	p.Errored = false
	ExpectText(t, "a loss", diag.Text("", diag.RemediesOf(CheckPlan(p))), `topic "a" (a.hcl:3)`)
	Expect(t, "losses", len(CheckPlan(p).(*Refusal).Items), 1)

	p.Changes = nil
	defaults := state.Entity{Block: state.BrokerDefaults.Block}
	p.Values = []plans.ValueChange{{Entity: defaults, Source: diag.Source{File: "b.hcl", Line: 7},
		Values: []plans.ValueEdit{{Losses: []plans.InheritedLoss{{}}}}}}
	ExpectText(t, "a loss by a default", diag.Text("", diag.RemediesOf(CheckPlan(p))), defaults.Words()+" (b.hcl:7)")

	f := NewFixture(t, "1")
	f.Plan.Cluster.ID = "other"
	ExpectText(t, "another cluster", preflight{session: f.Session, job: f.Job}.check().(*Refusal).Remedies[0].Purpose, "Check the bootstrap addresses")
}

func TestPreflightKnowsAStepThatSetsValues(t *testing.T) {
	for kind, want := range map[plans.Kind]string{plans.SetValues: "", "newer": "cannot apply all steps"} {
		f := NewFixture(t, "1")
		f.Plan.Steps = []plans.Step{{Kind: kind}}
		ExpectText(t, string(kind), preflight{session: f.Session, job: f.Job, kinds: newKinds(partsOf(f))}.knownKinds(), want)
	}
}

func TestPreflightRefusesALossThatThePlanDoesNotShow(t *testing.T) {
	f := NewFixture(t, "1")
	f.Plan.Assumptions.Overrides = map[string]map[string]string{"orders": f.Orders.Overrides()}
	f.Plan.Changes = []plans.Change{{Topic: "orders", Action: plans.Update, AllowDataLoss: true,
		Config: []plans.ConfigChange{{Name: state.RetentionMs, After: new("1"), AfterSource: state.SourceTopic}}}}
	ExpectText(t, "refusal", preflight{session: f.Session, job: f.Job}.check(), "without consent")
}

func TestPreflightNamesWhatALostJournalHasLeft(t *testing.T) {
	f := NewFixture(t, "1")
	inherited := map[string]state.ConfigValue{state.MinISRConfig: {Value: "2", Source: state.SourceCluster}}
	f.Initial.Topics = append(f.Initial.Topics, state.Topic{Name: "other", Config: inherited})
	f.LeftBehind(temporary.BrokerKey(1, state.LeaderRate), "5")
	f.LeftBehind(temporary.TopicKey("orders", state.FollowerList), "0:2")
	f.SetConfig(state.MinISRConfig, "1")
	p := preflight{session: f.Session, job: f.Job}
	f.Must(p.check())
	ExpectText(t, "with the journal", f.Said(event.Warning), "")

	clear(f.Recorded.Settings)
	f.Must(p.check())
	said := f.Said(event.Warning)
	ExpectText(t, "throttles", said, "2 throttles are not in the journal")
	ExpectText(t, "min ISR", said, "--topic orders --delete-config min.insync.replicas")
}
