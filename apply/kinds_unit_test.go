package apply

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/planner/plans"
	"ballast/state"
)

func TestACordonKeepsTheLogDirsThatOthersHaveCordoned(t *testing.T) {
	key := temporary.BrokerKey(1, state.CordonConfig)
	for name, c := range map[string]struct {
		drain, oneDir           bool
		own                     *string
		static, earlier, silent string
		stage                   step.Stage
		written                 *string
		recorded                string
	}{
		"a drain":       {drain: true, stage: step.StageNotStarted, written: new("*")},
		"an empty list": {drain: true, own: new(""), stage: step.StageNotStarted, written: new("*")},
		"a list": {
			drain: true, own: new("/b"), stage: step.StageNotStarted, written: new("/b,/a"), recorded: "/b",
		},
		"one log dir":        {drain: true, oneDir: true, own: new("/a"), stage: step.StageNotStarted, written: new("*")},
		"already cordoned":   {drain: true, own: new("*"), stage: step.StageCompleted},
		"no response":        {silent: "1", stage: step.StageUnknown},
		"the end of a drain": {own: new("*"), stage: step.StageNotStarted},
		"back to the list": {
			own: new("/b,/a"), earlier: "/b", stage: step.StageNotStarted, written: new("/b"), recorded: "/b",
		},
		"the list is lost": {own: new("/b,/a"), stage: step.StageConflict},
		"only the list":    {own: new("/b"), stage: step.StageCompleted},
		"no cordon":        {stage: step.StageCompleted},
		"a static cordon":  {static: "*", stage: step.StageConflict},
		"a static list":    {static: "/b", stage: step.StageCompleted},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1")
			if !c.oneDir {
				f.AddLogDir(1)
			}
			f.View.Broker(1).Config[key.Name] = state.ConfigValue{Value: c.static}
			if c.own != nil {
				f.Show(key, *c.own)
			}
			f.Recorded.Cordons[1] = c.earlier
			f.Stub.Silent = ParseBrokers(c.silent)
			l := loopOf(f, plans.Step{Kind: plans.Cordon, Broker: new(state.BrokerID(1)), Cordon: &c.drain})
			require.NoError(t, l.observeAll())
			assert.Equal(t, c.stage, l.check(l.tasks[0]).Stage)
			require.NoError(t, l.finish())
			require.NoError(t, l.start())
			assert.Equal(t, c.recorded, f.Recorded.Cordons[1], "recorded")
			if c.stage != step.StageNotStarted {
				assert.Empty(t, f.Recorded.Last.Kind, "last record")
				return
			}
			written := f.Stub.Last.([]state.AlterConfigs)[0].Changes[0].Value
			assert.Equal(t, state.QuoteValue(c.written), state.QuoteValue(written))
		})
	}
}

func TestTheStagesOfAMissingTopic(t *testing.T) {
	for kind, want := range map[plans.Kind]step.Observation{
		plans.CreateTopic:   step.NotStarted,
		plans.DeleteTopic:   step.Completed,
		plans.SetConfig:     step.TopicMissing,
		plans.AddPartitions: step.TopicMissing,
		plans.Reassign:      step.TopicMissing,
		plans.ElectLeaders:  step.TopicMissing,
	} {
		t.Run(string(kind), func(t *testing.T) {
			f := NewFixture(t, "1,2")
			l := loopOf(f, StepOf(kind))
			f.View.Topics = nil
			assert.Equal(t, want, l.check(l.tasks[0]))
		})
	}
}

func TestATopicIsNeverDeletedTwice(t *testing.T) {
	f := NewFixture(t, "1,2")
	l := loopOf(f, StepOf(plans.DeleteTopic))
	deletion := l.tasks[0]
	deletion.Ours = true
	assert.Equal(t, step.NotStarted, l.check(deletion), "it still shows")
	f.Orders.ID = "second"
	assert.Equal(t, step.Completed, l.check(deletion), "created again after the request")
	deletion.Ours = false
	assert.Equal(t, step.Recreated, l.check(deletion), "created again before it")
}

func TestATopicIsCreatedWithItsReplicasAndOverrides(t *testing.T) {
	f := NewFixture(t, "1,3")
	step := StepOf(plans.CreateTopic)
	step.Config = []plans.StepConfig{{Name: "a", After: new("1")}, {Name: "b"}}
	l := loopOf(f, step)
	assert.Contains(t, l.check(l.tasks[0]).Why, "partition 0 is on [1 3]", "created by a client")
	f.View.Topics = nil
	require.NoError(t, l.finish())
	require.NoError(t, l.start())
	created := f.Stub.Last.([]state.NewTopic)[0]
	assert.Equal(t, [][]state.BrokerID{{1, 2}}, created.Assignments)
	assert.Equal(t, map[string]string{"a": "1"}, created.Config)
}

func TestACLsAreSentAndTheirErrorsReported(t *testing.T) {
	acls := []state.ACL{{Principal: "User:a"}, {Principal: "User:b"}}
	for kind, want := range map[plans.Kind][]string{
		plans.Grant:  {"+User:a", "+User:b"},
		plans.Revoke: {"-User:a", "-User:b"},
	} {
		t.Run(string(kind), func(t *testing.T) {
			f := NewFixture(t, "1")
			l := loopOf(f, plans.Step{Kind: kind, ACLs: acls})
			checks := preflight{session: f.Session, spec: f.Spec, kinds: newKinds(partsOf(f))}
			require.ErrorContains(t, checks.preconditions(), "no authorizer", "without an authorizer")
			f.Stub.Authorization = state.Access{Authorizer: true, ACLs: acls[:1]}
			require.NoError(t, checks.preconditions())
			f.Stub.Response = KafkaError(kerr.PolicyViolation)
			require.NoError(t, l.runRounds())
			assert.Equal(t, want, f.Stub.Last)
			assert.Contains(t, l.tasks[0].Failure, "POLICY")
		})
	}
}
