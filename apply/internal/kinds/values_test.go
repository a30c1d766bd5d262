package kinds

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

const (
	defaultRetention = "log.retention.ms"
	oneDay, oneWeek  = "86400000", "604800000"
)

func retentionOf(value string) map[string]map[string]string {
	return map[string]map[string]string{"": {defaultRetention: value}}
}

// withDefaults is a cluster that responds to requests for its broker defaults.
type withDefaults struct {
	session.Cluster
	// reads has the results of successive calls of AddValues. The last one repeats.
	reads []state.ValueSet
	// shown has the default retention on brokers 1, 2 and so on. The remaining brokers do not respond.
	shown []string
	// asked counts the calls of ValuesFrom.
	asked atomic.Int32
}

func (c *withDefaults) AddValues(_ context.Context, s *state.Snapshot, _ []*state.ValueKind) error {
	s.Values = map[string]*state.ValueSet{state.BrokerDefaults.Block: &c.reads[0]}
	if len(c.reads) > 1 {
		c.reads = c.reads[1:]
	}
	return nil
}

func (c *withDefaults) ValuesFrom(
	_ context.Context, id state.BrokerID, _ *state.ValueKind,
) (map[string]map[string]string, error) {
	c.asked.Add(1)
	if int(id) > len(c.shown) {
		return nil, errors.New("no response")
	}
	return retentionOf(c.shown[id-1]), nil
}

// lowerRetention returns a SetValues kind and its task, which lowers the default retention from a week to a
// day. The topic "orders" inherits that default.
func lowerRetention(f *Fixture, cluster *withDefaults) (*SetValues, *step.Task) {
	cluster.Cluster, f.Cluster = f.Stub, cluster
	f.Orders.Config[state.RetentionMs] = state.ConfigValue{Value: oneWeek, Source: state.SourceCluster}
	edit := plans.StepConfig{Name: defaultRetention, Before: new(oneWeek), After: new(oneDay)}
	entity := state.Entity{Block: state.BrokerDefaults.Block}
	f.Plan.Values = []plans.ValueChange{{Entity: entity, Values: []plans.ValueEdit{{StepConfig: edit}}}}
	k := NewSetValues(f.Session, f.Spec, f.Health)
	return k, TaskOf(k, &plans.Step{Address: plans.EntityAddress(entity), Config: []plans.StepConfig{edit}})
}

func TestTheStageOfAPlainValue(t *testing.T) {
	for name, c := range map[string]struct {
		shown          []string
		blocked        bool
		atFirst, later step.Stage
	}{
		"no broker shows it": {
			shown: []string{oneWeek, oneWeek}, atFirst: step.StageNotStarted, later: step.StageNotStarted,
		},
		"all that respond show it": {
			shown: []string{oneDay, oneDay}, atFirst: step.StageCompleted, later: step.StageCompleted,
		},
		"one broker lags": {shown: []string{oneDay, oneWeek}, atFirst: step.StageLate, later: step.StageLate},
		"a third value":   {shown: []string{oneDay, "1000"}, atFirst: step.StageConflict, later: step.StageConflict},
		"no response":     {atFirst: step.StageUnknown, later: step.StageUnknown},
		"before its turn": {
			shown: []string{oneDay, oneDay}, blocked: true, atFirst: step.StageNotStarted, later: step.StageNotStarted,
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1")
			k, change := lowerRetention(f, &withDefaults{shown: c.shown})
			change.Status = step.Submitted
			change.AwaitsTask = c.blocked
			require.NoError(t, k.Read([]*step.Task{change}))
			assert.Equal(t, c.atFirst, k.Check(change).Stage)
			f.Advance(session.MetadataGracePeriod)
			assert.Equal(t, c.later, k.Check(change).Stage, "later")
		})
	}
}

func TestADefaultChangesOnlyIfItIsReadableAndDeletesNoMoreThanAgreed(t *testing.T) {
	asPlanned := state.ValueSet{Entities: retentionOf(oneWeek)}
	for name, c := range map[string]struct {
		reads []state.ValueSet
		// shows says whether the plan shows the loss in "orders", and allows whether the block allows losses.
		shows, allows bool
		// newTopic adds a topic that inherits the default, after the plan was made.
		newTopic             bool
		refusal, unconsented string
	}{
		"as agreed":           {reads: []state.ValueSet{asPlanned}, shows: true, allows: true},
		"after a timeout":     {reads: []state.ValueSet{{Unreadable: "timeout"}, asPlanned}, shows: true, allows: true},
		"a loss is not shown": {reads: []state.ValueSet{asPlanned}, refusal: "data_loss", unconsented: `topic "orders"`},
		"one more topic loses": {
			reads:       []state.ValueSet{asPlanned},
			shows:       true,
			allows:      true,
			newTopic:    true,
			refusal:     "data_loss",
			unconsented: `topic "payments"`,
		},
		"it is not offered": {
			reads: []state.ValueSet{{NotOffered: true}}, refusal: "unsupported", unconsented: "cannot be read",
		},
		"it is denied": {
			reads:       []state.ValueSet{{Unreadable: "no permission", Denied: true}},
			refusal:     "unsupported",
			unconsented: "cannot be read",
		},
		"somebody changed it": {reads: []state.ValueSet{{Entities: retentionOf("1000")}}, refusal: "stale_plan"},
		// apply.CheckPlan refuses this plan, with better advice.
		"a shown loss lacks consent": {reads: []state.ValueSet{asPlanned}, shows: true, unconsented: `topic "orders"`},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1")
			k, change := lowerRetention(f, &withDefaults{reads: c.reads})
			if f.Plan.Values[0].AllowDataLoss = c.allows; c.shows {
				f.Plan.Values[0].FindInheritingTopics(f.Stub.Live, nil)
			}
			if c.newTopic {
				payments := *f.Orders
				payments.Name = "payments"
				f.Stub.Live.Topics = append(slices.Clip(f.Stub.Live.Topics), payments)
				f.Initial.Snapshot = f.Stub.Live
			}
			refusal := &diag.Failure{}
			if err := k.Precondition(); !errors.As(err, &refusal) {
				require.NoError(t, err)
			}
			assert.EqualValues(t, c.refusal, refusal.Code)
			if got := k.Unconsented(change.Step, f.Stub.Live); c.unconsented == "" {
				assert.Empty(t, got, "before its request")
			} else {
				assert.Contains(t, got, c.unconsented, "before its request")
			}
		})
	}
}

func TestARefusalSaysWhyValuesCannotBeRead(t *testing.T) {
	for want, set := range map[string]state.ValueSet{
		"no permission": {Unreadable: "no permission", Denied: true}, "does not offer": {NotOffered: true},
	} {
		t.Run(want, func(t *testing.T) {
			f := NewFixture(t, "1")
			k, _ := lowerRetention(f, &withDefaults{reads: []state.ValueSet{set}})
			assert.ErrorContains(t, k.Precondition(), want)
		})
	}
}

func TestOnlyADefaultMinISRThatWouldStopProducersWaits(t *testing.T) {
	for name, want := range map[string]string{state.MinISRConfig: "min_isr_change", defaultRetention: "open"} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2 isr=1")
			f.Orders.Config[state.MinISRConfig] = state.ConfigValue{Value: "1", Source: state.SourceCluster}
			k, change := lowerRetention(f, &withDefaults{})
			f.Plan.Values[0].Values[0].StepConfig = plans.StepConfig{Name: name, Before: new("1"), After: new("2")}
			assert.Equal(t, want, GateOf(k.Gate(change)))
		})
	}
}

func TestARunNamesTheBrokerThatLacksAValue(t *testing.T) {
	f := NewFixture(t, "1")
	k, change := lowerRetention(f, &withDefaults{shown: []string{oneDay, oneWeek, oneDay}})
	change.Status = step.Submitted
	require.NoError(t, k.Read([]*step.Task{change}))
	assert.Equal(t, given.On(2), k.Check(change).ShownByBrokers.Behind)
}

func TestEachBrokerIsAskedOnceForTheValuesThatAreDue(t *testing.T) {
	for blocked, want := range map[bool]int32{false: 5, true: 0} {
		t.Run(fmt.Sprintf("blocked=%v", blocked), func(t *testing.T) {
			f := NewFixture(t, "1")
			cluster := &withDefaults{}
			k, change := lowerRetention(f, cluster)
			change.AwaitsTask = blocked
			require.NoError(t, k.Read([]*step.Task{change, change}))
			assert.Equal(t, want, cluster.asked.Load(), "requests")
		})
	}
}
