package apply

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/event"
	. "ballast/apply/internal/fixture"
	"ballast/apply/temporary"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

func TestPreflight(t *testing.T) {
	needsLowering := func(shown ...plans.TemporaryMinISR) func(*Fixture) {
		return func(f *Fixture) {
			f.TemporaryMinISRs["orders"] = &plans.TemporaryMinISR{Topic: "orders", Value: 1, Before: 2}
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
		"hold is shown":     {needsLowering(plans.TemporaryMinISR{Topic: "orders", Value: 1}), ""},
		"hold is not shown": {needsLowering(plans.TemporaryMinISR{Topic: "other", Value: 1}), "stale_plan"},
		"hold is lower now": {needsLowering(plans.TemporaryMinISR{Topic: "orders", Value: 2}), "stale_plan"},
		"moves are denied":  {movesUnread(state.CauseUnauthorized), "unsupported"},
		"moves are unread":  {movesUnread(state.CauseError), ""},
		"old brokers":       {func(f *Fixture) { f.Stub.Old = true }, "unsupported"},
		"missing permission": {
			func(f *Fixture) { f.Stub.Missing = []state.Permission{{Operation: state.OpAlter}} }, "missing_rights",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1")
			f.Plan.Steps = []plans.Step{{Kind: plans.Reassign, Topic: "orders"}}
			f.Plan.Changes = []plans.Change{{Topic: "orders", Action: plans.Update,
				Assignments: []plans.Assignment{{Before: ParseBrokers("1"), After: ParseBrokers("1,2")}}}}
			f.Plan.Assumptions.Brokers = lists.Map(f.View.Brokers, func(b state.Broker) plans.AssumedBroker {
				return plans.AssumedBroker{ID: b.ID}
			})
			c.change(f)
			code := ""
			if err := (preflight{session: f.Session, spec: f.Spec, kinds: newKinds(partsOf(f))}).check(); err != nil {
				code = string(err.(*diag.Failure).Code)
			}
			assert.Equal(t, c.refusal, code)
		})
	}
}

func TestPreflightAsksOnlyForWhatIsStillNeeded(t *testing.T) {
	f := NewFixture(t, "1")
	f.Stub.Old = true
	f.Stub.Missing = []state.Permission{{Operation: state.OpAlter}}
	f.TemporaryMinISRs["orders"] = &plans.TemporaryMinISR{Value: 2, Before: 3} // already in effect
	p := preflight{session: f.Session, spec: f.Spec, kinds: newKinds(partsOf(f))}
	require.NoError(t, p.check())
	p.options.Approve = func(*state.Snapshot) error { return errors.New("a policy fails") }
	require.ErrorContains(t, p.check(), "a policy fails", "the caller's check")
}

func TestARefusalSaysWhatToChange(t *testing.T) {
	p := &plans.Plan{Errored: true}
	require.ErrorContains(t, CheckPlan(p), "Correct the errors first", "only errors")
	p.Changes = []plans.Change{{Topic: "a", Source: &diag.Source{File: "a.hcl", Line: 3},
		Config: []plans.ConfigChange{{}, {Loss: plans.RecordLoss{{Rule: plans.LossByAge}}}}}}
	require.ErrorContains(t, CheckPlan(p), "-target", "errors and changes")
	p.Errored = false
	assert.Contains(t, diag.Text("", diag.RemediesOf(CheckPlan(p))), `topic "a" (a.hcl:3)`, "a loss")
	assert.Len(t, CheckPlan(p).(*diag.Failure).Items, 1, "losses")

	p.Changes = nil
	defaults := state.Entity{Block: state.BrokerDefaults.Block}
	p.Values = []plans.ValueChange{{Entity: defaults, Source: diag.Source{File: "b.hcl", Line: 7},
		Values: []plans.ValueEdit{{Losses: []plans.InheritedLoss{{}}}}}}
	assert.Contains(t, diag.Text("", diag.RemediesOf(CheckPlan(p))), defaults.Describe()+" (b.hcl:7)", "a loss by a default")

	f := NewFixture(t, "1")
	f.Plan.Cluster.ID = "other"
	assert.Contains(t, preflight{session: f.Session, spec: f.Spec}.check().(*diag.Failure).Remedies[0].Purpose,
		"Check the bootstrap addresses", "another cluster")
}

func TestPreflightKnowsAStepThatSetsValues(t *testing.T) {
	for kind, want := range map[plans.Kind]string{plans.SetValues: "", "newer": "cannot apply all steps"} {
		t.Run(string(kind), func(t *testing.T) {
			f := NewFixture(t, "1")
			f.Plan.Steps = []plans.Step{{Kind: kind}}
			if err := (preflight{session: f.Session, spec: f.Spec, kinds: newKinds(partsOf(f))}.knownKinds()); want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, want)
			}
		})
	}
}

func TestPreflightRefusesALossThatThePlanDoesNotShow(t *testing.T) {
	f := NewFixture(t, "1")
	f.Plan.Assumptions.Overrides = map[string]map[string]string{"orders": f.Orders.Overrides()}
	f.Plan.Changes = []plans.Change{{Topic: "orders", Action: plans.Update, AllowDataLoss: true,
		Config: []plans.ConfigChange{{Name: state.RetentionMs, After: new("1"), AfterSource: state.SourceTopic}}}}
	require.ErrorContains(t, preflight{session: f.Session, spec: f.Spec}.check(), "without consent", "refusal")
}

func TestPreflightNamesWhatALostJournalHasLeft(t *testing.T) {
	f := NewFixture(t, "1")
	inherited := map[string]state.ConfigValue{state.MinISRConfig: {Value: "2", Source: state.SourceCluster}}
	f.Initial.Topics = append(f.Initial.Topics, state.Topic{Name: "other", Config: inherited})
	f.LeftBehind(temporary.BrokerKey(1, state.LeaderRate), "5")
	f.LeftBehind(temporary.TopicKey("orders", state.FollowerList), "0:2")
	f.SetConfig(state.MinISRConfig, "1")
	p := preflight{session: f.Session, spec: f.Spec}
	require.NoError(t, p.check())
	assert.Empty(t, f.Said(event.Warning), "with the journal")

	clear(f.Recorded.Settings)
	require.NoError(t, p.check())
	said := f.Said(event.Warning)
	assert.Contains(t, said, "2 throttles are not in the journal")
	assert.Contains(t, said, "--topic orders --delete-config min.insync.replicas", "min ISR")
}
