package apply

import (
	"testing"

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
		"a drain":            {drain: true, stage: step.StageNotStarted, written: new("*")},
		"an empty list":      {drain: true, own: new(""), stage: step.StageNotStarted, written: new("*")},
		"a list":             {drain: true, own: new("/b"), stage: step.StageNotStarted, written: new("/b,/a"), recorded: "/b"},
		"one log dir":        {drain: true, oneDir: true, own: new("/a"), stage: step.StageNotStarted, written: new("*")},
		"already cordoned":   {drain: true, own: new("*"), stage: step.StageCompleted},
		"no answer":          {silent: "1", stage: step.StageUnknown},
		"the end of a drain": {own: new("*"), stage: step.StageNotStarted},
		"back to the list":   {own: new("/b,/a"), earlier: "/b", stage: step.StageNotStarted, written: new("/b"), recorded: "/b"},
		"the list is lost":   {own: new("/b,/a"), stage: step.StageConflict},
		"only the list":      {own: new("/b"), stage: step.StageCompleted},
		"no cordon":          {stage: step.StageCompleted},
		"a static cordon":    {static: "*", stage: step.StageConflict},
		"a static list":      {static: "/b", stage: step.StageCompleted},
	} {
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
		f.Must(l.observeAll())
		Expect(t, name, l.check(l.tasks[0]).Stage, c.stage)
		f.Must(l.finish())
		f.Must(l.start())
		Expect(t, name+", recorded", f.Recorded.Cordons[1], c.recorded)
		if c.stage != step.StageNotStarted {
			Expect(t, name+", last record", f.Recorded.Last.Kind, "")
			continue
		}
		written := f.Stub.Last.([]state.AlterConfigs)[0].Changes[0].Value
		Expect(t, name, state.QuoteValue(written), state.QuoteValue(c.written))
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
		f := NewFixture(t, "1,2")
		l := loopOf(f, StepOf(kind))
		f.View.Topics = nil
		Expect(t, string(kind), l.check(l.tasks[0]), want)
	}
}

func TestATopicIsNeverDeletedTwice(t *testing.T) {
	f := NewFixture(t, "1,2")
	l := loopOf(f, StepOf(plans.DeleteTopic))
	deletion := l.tasks[0]
	deletion.Ours = true
	Expect(t, "it still shows", l.check(deletion), step.NotStarted)
	f.Orders.ID = "second"
	Expect(t, "created again after the request", l.check(deletion), step.Completed)
	deletion.Ours = false
	Expect(t, "created again before it", l.check(deletion), step.Recreated)
}

func TestATopicIsCreatedWithItsReplicasAndOverrides(t *testing.T) {
	f := NewFixture(t, "1,3")
	step := StepOf(plans.CreateTopic)
	step.Config = []plans.StepConfig{{Name: "a", After: new("1")}, {Name: "b"}}
	l := loopOf(f, step)
	ExpectText(t, "created by a client", l.check(l.tasks[0]).Why, "partition 0 is on [1 3]")
	f.View.Topics = nil
	f.Must(l.finish())
	f.Must(l.start())
	ExpectText(t, "replicas", f.Stub.Last, "[[1 2]]")
	ExpectText(t, "configs", f.Stub.Last, "map[a:1]")
}

func TestACLsAreSentAndTheirErrorsReported(t *testing.T) {
	acls := []state.ACL{{Principal: "User:a"}, {Principal: "User:b"}}
	for kind, want := range map[plans.Kind]string{plans.Grant: "[+User:a +User:b]", plans.Revoke: "[-User:a -User:b]"} {
		f := NewFixture(t, "1")
		l := loopOf(f, plans.Step{Kind: kind, ACLs: acls})
		checks := preflight{session: f.Session, job: f.Job, kinds: newKinds(partsOf(f))}
		ExpectText(t, "without an authorizer", checks.preconditions(), "no authorizer")
		f.Stub.Authorization = state.Access{Authorizer: true, ACLs: acls[:1]}
		f.Must(checks.preconditions())
		f.Stub.Answer = KafkaError(kerr.PolicyViolation)
		f.Must(l.runRounds())
		ExpectText(t, "request", f.Stub.Last, want)
		ExpectText(t, "failure", l.tasks[0].Failure, "POLICY")
	}
}
