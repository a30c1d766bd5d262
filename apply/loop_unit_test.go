package apply

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/kinds"
	"ballast/apply/internal/moves"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// partsOf collects the parts of a run from a fixture.
func partsOf(f *Fixture) components {
	return components{f.Session, f.Spec, f.Health, f.Disks, f.Settings, f.LeaderChanges}
}

// loopOf gives the fixture's plan the steps, and returns a loop for it.
func loopOf(f *Fixture, steps ...plans.Step) *loop {
	for i := range steps {
		steps[i].ID = i + 1
	}
	f.Plan.Steps = steps
	return newLoop(partsOf(f), newKinds(partsOf(f)))
}

func TestWhenTwoBrokersAgreeOnATask(t *testing.T) {
	showing := func(partitions ...string) *state.Snapshot { return NewFixture(t, partitions...).Stub.Live }
	recreated := showing("1,2")
	recreated.Topics[0].ID = "second"
	task := &step.Task{Topic: "orders", Move: &plans.Move{Topic: "orders"}}
	for name, c := range map[string]struct {
		a, b *state.Snapshot
		want bool
	}{
		"only the ISR differs":  {showing("1,2"), showing("1,2 isr=1"), true},
		"both lack the topic":   {&state.Snapshot{}, &state.Snapshot{}, true},
		"one lacks the topic":   {showing("1,2"), &state.Snapshot{}, false},
		"one lacks a partition": {showing("1,2"), showing("1,2", "1,2"), false},
		"other replicas":        {showing("1,2"), showing("1,3"), false},
		"another topic id":      {showing("1,2"), recreated, false},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, c.want, showSame(task, c.a, c.b))
			assert.Equal(t, c.want, showSame(task, c.b, c.a), "in reverse")
		})
	}
}

func TestWhatAResponseMeansForATask(t *testing.T) {
	for name, c := range map[string]struct {
		response       error
		now            step.Status
		accepted       bool
		failure, retry string
	}{
		"accepted":     {now: step.Submitted, accepted: true, retry: ""},
		"already done": {response: KafkaError(kerr.ElectionNotNeeded), now: step.Submitted, accepted: true, retry: ""},
		"no response":  {response: errors.New("timeout"), now: step.Submitted, retry: "timeout"},
		"transient":    {response: KafkaError(kerr.NotController), now: step.Pending, retry: "NOT_CONTROLLER"},
		"too early":    {response: KafkaError(kerr.PreferredLeaderNotAvailable), now: step.Pending, retry: "PREFERRED"},
		"deleted": {
			response: KafkaError(kerr.UnknownTopicOrPartition), now: step.Outdated, failure: "no longer exists", retry: "",
		},
		"refused": {response: KafkaError(kerr.PolicyViolation), now: step.Failed, failure: "POLICY", retry: ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2 isr=2,1")
			f.Stub.Response = c.response
			l := loopOf(f, StepOf(plans.ElectLeaders))
			f.Advance(time.Second)
			require.NoError(t, l.finish())
			require.NoError(t, l.start())
			sent := l.tasks[0]
			assert.Equal(t, c.now, sent.Status)
			assert.True(t, sent.Ours, "ours")
			assert.Equal(t, c.accepted, sent.Reply != step.Unconfirmed, "accepted")
			assert.Equal(t, f.Stub.Time, l.lastChange, "last change")
			assert.Empty(t, f.Recorded.Moves, "moves in the journal")
			if c.failure == "" {
				assert.Empty(t, sent.Failure)
				assert.Empty(t, f.Said(event.Failed))
			} else {
				assert.Contains(t, sent.Failure, c.failure)
				assert.Contains(t, f.Said(event.Failed), c.failure)
			}
			if c.retry == "" {
				assert.Empty(t, f.Said(event.Retry))
			} else {
				assert.Contains(t, f.Said(event.Retry), c.retry)
			}
		})
	}
}

func TestADeletedPartitionWithSeveralStepsIsGivenUpOnce(t *testing.T) {
	f := NewFixture(t, "1,2")
	demotion := *StepTo("1,2", "2,1")
	demotion.Kind = plans.Demote
	l := loopOf(f, demotion, *StepTo("2,1", "2,3"), StepOf(plans.ElectLeaders))
	f.Stub.Live = &state.Snapshot{Brokers: f.Stub.Live.Brokers}
	for range 3 {
		f.Advance(session.MetadataGracePeriod)
		require.NoError(t, l.finish())
	}
	assert.Equal(t, 1, strings.Count(f.Said(event.Failed), "Gave up on orders-0"))
}

func TestARefusalForACordonIsRetriedOnlyBriefly(t *testing.T) {
	f := NewFixture(t, "1,2 isr=2,1")
	f.Stub.Response = &state.Error{
		Code: kerr.InvalidReplicaAssignment.Code, Message: "all its log directories are cordoned.",
	}
	l := loopOf(f, StepOf(plans.ElectLeaders))
	for _, want := range []step.Status{step.Pending, step.Pending, step.Failed} {
		f.Advance(session.MetadataGracePeriod / 2)
		require.NoError(t, l.finish())
		require.NoError(t, l.start())
		assert.Equal(t, want, l.tasks[0].Status)
	}
	assert.Contains(t, l.tasks[0].Failure, "cordoned")
}

func TestADefaultMinISRIsWrittenOnlyIfTwoBrokersConfirmTheISRs(t *testing.T) {
	for name, c := range map[string]struct {
		key, othersShow string
		writes          int
	}{
		"they confirm the view": {state.MinISRConfig, "1,2", 1},
		"the ISR has shrunk":    {state.MinISRConfig, "1,2 isr=1", 0},
		"another default":       {"message.max.bytes", "1,2 isr=1", 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2")
			edit := plans.StepConfig{Name: c.key, Before: new("1"), After: new("2")}
			entity := state.Entity{Block: state.BrokerDefaults.Block}
			f.Plan.Values = []plans.ValueChange{{Entity: entity, Values: []plans.ValueEdit{{StepConfig: edit}}}}
			change := plans.Step{Kind: plans.SetValues, Address: plans.EntityAddress(entity), Config: []plans.StepConfig{edit}}
			l := loopOf(f, change)
			l.tasks[0].Seen = step.StageNotStarted
			f.Stub.Live = NewFixture(t, c.othersShow).Stub.Live
			require.NoError(t, l.start())
			assert.Equal(t, c.writes, f.Stub.Writes)
		})
	}
}

func TestTheLoopRunsStepsInTheirOrder(t *testing.T) {
	f := NewFixture(t, "1,2 isr=2,1")
	deletion := StepOf(plans.DeleteTopic)
	deletion.WaitsFor = []int{1}
	l := loopOf(f, StepOf(plans.ElectLeaders), deletion)
	assert.True(t, l.tasks[1].AwaitsTask, "blocked at first")
	f.Stub.Effect = func() {
		f.SetPartitions("1,2")
		f.Stub.Effect = func() { f.Stub.Live.Topics = nil }
	}
	require.NoError(t, l.runRounds())
	assert.Equal(t, 2, f.Stub.Writes)
	assert.Equal(t, step.Succeeded, l.tasks[0].Status, "election")
	assert.Equal(t, step.Succeeded, l.tasks[1].Status, "deletion")
	assert.Equal(t, f.Stub.Time, l.lastChange)
	assert.Same(t, f.View, f.Health.View, "the view of the gates")
	assert.Contains(t, f.Said(event.StepDone), "Deleted", "report")
}

func TestConsentIsCheckedRightBeforeTheRequest(t *testing.T) {
	f := NewFixture(t, "1,2")
	l := loopOf(f, StepOf(plans.DeleteTopic))
	f.Stub.Live = NewFixture(t, "1,2", "1,2").Stub.Live
	require.NoError(t, l.finish())
	require.NoError(t, l.start())
	assert.Zero(t, f.Stub.Writes)
	assert.Contains(t, l.tasks[0].Failure, "more than max_bytes")
}

func TestNoRequestReliesOnOutdatedMetadata(t *testing.T) {
	for name, c := range map[string]struct {
		duringRequest func(*Fixture)
		writes        int
	}{
		"quick":         {func(f *Fixture) { f.Stub.Time = f.Stub.Time.Add(maxViewAge) }, 2},
		"slow":          {func(f *Fixture) { f.Stub.Time = f.Stub.Time.Add(maxViewAge + 1) }, 1},
		"a new view":    {func(f *Fixture) { f.Advance(0) }, 1},
		"a smaller ISR": {func(f *Fixture) { f.Stub.Live = NewFixture(t, "1,2 isr=1").Stub.Live }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2 isr=2,1")
			l := loopOf(f, StepOf(plans.ElectLeaders), StepOf(plans.DeleteTopic))
			f.Stub.Effect = func() { c.duringRequest(f) }
			require.NoError(t, l.finish())
			require.NoError(t, l.start())
			assert.Equal(t, c.writes, f.Stub.Writes)
		})
	}
}

func TestSlowReadsDoNotKeepTasksFromStarting(t *testing.T) {
	f := NewFixture(t, "1,2")
	l := loopOf(f, StepOf(plans.DeleteTopic))
	require.NoError(t, l.finish())
	f.Stub.Time = f.Stub.Time.Add(time.Minute)
	require.NoError(t, l.start())
	assert.Equal(t, 1, f.Stub.Writes)
}

// Within a case, the observations are one metadata grace period apart.
func TestOnlyAPermanentMismatchFailsATask(t *testing.T) {
	moving := step.InProgress(nil)
	onlyOn := func(shows, lacks state.BrokerID) step.Observation {
		responses := &step.Propagation{ShownBy: []state.BrokerID{shows}, Behind: []state.BrokerID{lacks}}
		return step.Observation{Stage: step.StageLate, ShownByBrokers: responses}
	}
	for name, c := range map[string]struct {
		observations []step.Observation
		want         step.Status
		gate         string
	}{
		"one stale response": {[]step.Observation{moving, step.NotStarted}, step.Submitted, "open"},
		"late":               {[]step.Observation{moving, step.NotStarted, step.NotStarted}, step.Submitted, "metadata"},
		"late on another":    {[]step.Observation{onlyOn(1, 2), onlyOn(1, 2)}, step.Submitted, "metadata"},
		"undone":             {[]step.Observation{onlyOn(1, 2), onlyOn(2, 1)}, step.Outdated, "open"},
		"stale twice":        {[]step.Observation{moving, step.NotStarted, moving, step.NotStarted}, step.Submitted, "open"},
		"two brief conflicts": {
			[]step.Observation{step.TopicMissing, step.NotStarted, step.TopicMissing},
			step.Pending,
			"open",
		},
		"unreadable": {[]step.Observation{step.Unreadable("no"), step.Unreadable("no")}, step.Pending, "unknown"},
		"held up": {
			[]step.Observation{step.InProgress(&event.Blocker{Gate: "leader"})},
			step.Submitted,
			"leader",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2")
			l := loopOf(f, StepOf(plans.ElectLeaders))
			for _, found := range c.observations {
				if found.Stage == step.StageLate {
					l.tasks[0].SetStatus(step.Submitted)
				}
				l.updateStatus(l.tasks[0], found)
				l.lag.update(l.tasks)
				f.Advance(session.MetadataGracePeriod)
			}
			assert.Equal(t, c.want, l.tasks[0].Status)
			assert.Equal(t, c.gate, GateOf(l.tasks[0].Blocker))
			assert.Zero(t, l.tasks[0].Retries, "retries")
		})
	}
}

func TestRetriesSlowDownAndEndAtTheGateTimeout(t *testing.T) {
	f := NewFixture(t, "1,2")
	l := loopOf(f, StepOf(plans.ElectLeaders))
	election := l.tasks[0]
	for _, pause := range []time.Duration{100 * time.Millisecond, 200 * time.Millisecond} {
		l.retry(election, kerr.NotController)
		assert.Equal(t, pause, election.NextTry.Sub(f.Stub.Time))
		f.Advance(f.Limits.GateTimeout.Duration() / 2)
	}
	l.retry(election, kerr.NotController)
	assert.Contains(t, election.Failure, "did not carry it out")
}

func TestWhichTasksFailWithAnotherOne(t *testing.T) {
	for name, c := range map[string]struct {
		failing, other step.Task
		want           step.Status
	}{
		"not started": {
			step.Task{Kind: &moves.Reassign{}, Step: &plans.Step{}, Topic: "orders"},
			step.Task{},
			step.Failed,
		},
		"started": {
			step.Task{Kind: &moves.Reassign{}, Step: &plans.Step{}, Topic: "orders"},
			step.Task{Status: step.Submitted},
			step.Submitted,
		},
		"another address": {
			step.Task{Kind: &moves.Reassign{}, Step: &plans.Step{}, Topic: "orders"},
			step.Task{Address: "topic.b"},
			step.Pending,
		},
		"a deleted topic": {
			step.Task{Kind: &moves.Reassign{}, Step: &plans.Step{}, Topic: "deleted"},
			step.Task{Status: step.Submitted},
			step.Failed,
		},
		"not of a topic": {
			step.Task{Kind: &kinds.Cordon{}, Step: &plans.Step{}},
			step.Task{Status: step.Submitted},
			step.Submitted,
		},
		"an election":       {step.Task{Kind: &kinds.ElectLeaders{}, Step: &plans.Step{}}, step.Task{}, step.Pending},
		"of an earlier run": {step.Task{Kind: &moves.Reassign{}}, step.Task{}, step.Pending},
	} {
		t.Run(name, func(t *testing.T) {
			l := loopOf(NewFixture(t, "1"))
			l.tasks = []*step.Task{&c.other}
			l.fail(&c.failing, "no")
			assert.Equal(t, c.want, c.other.Status)
		})
	}
}

func TestAClosedGatePostponesATask(t *testing.T) {
	for name, c := range map[string]struct {
		live      string
		waited    time.Duration
		postponed bool
	}{
		"before gate_timeout":   {"1,2 isr=2", 29 * time.Minute, false},
		"at gate_timeout":       {"1,2 isr=2", 30 * time.Minute, true},
		"waiting does not help": {"1,2 isr=2 offline=1", time.Second, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, c.live)
			next := StepOf(plans.DeleteTopic)
			next.WaitsFor = []int{1}
			l := loopOf(f, StepOf(plans.ElectLeaders), next)
			require.NoError(t, l.finish())
			require.NoError(t, l.start())
			assert.Zero(t, f.Stub.Writes, "writes")
			f.Advance(c.waited)
			l.postpone()
			assert.Equal(t, c.postponed, l.tasks[0].Postponed)
			assert.Equal(t, !c.postponed, l.tasks[1].AwaitsTask, "the next one waits")
			assert.Equal(t, c.postponed, l.lastChange.Equal(f.Stub.Time), "counts as a change")
			assert.Equal(t, c.postponed, f.Said(event.Deferred) != "", "reported")
			l.postpone()
			assert.Empty(t, f.Said(event.Deferred), "reported again")
		})
	}
}

func TestWhenARunGivesUp(t *testing.T) {
	const limit = 61*time.Minute + 10*time.Second
	for name, c := range map[string]struct {
		tasks []*step.Task
		idle  time.Duration
		want  string
	}{
		"too long": {
			[]*step.Task{{LacksTime: true}, {AwaitsTask: true}, {Status: step.Succeeded}},
			0,
			"not finish in time",
		},
		"another one fits":      {[]*step.Task{{LacksTime: true}, {}}, 0, ""},
		"too long, at a gate":   {[]*step.Task{{LacksTime: true, Blocker: &event.Blocker{}}}, 0, ""},
		"idle":                  {[]*step.Task{{}}, limit, ""},
		"idle for too long":     {[]*step.Task{{}}, limit + 1, "could not start"},
		"behind a long copy":    {[]*step.Task{{}, {Status: step.Submitted}}, limit + 1, ""},
		"behind a stalled copy": {[]*step.Task{{}, {Status: step.Submitted, Postponed: true}}, limit + 1, "could not start"},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1")
			l := loopOf(f)
			l.tasks = c.tasks
			for _, task := range l.tasks {
				task.Kind = &moves.Reassign{}
			}
			f.Advance(c.idle)
			if c.want == "" {
				require.NoError(t, l.checkDeadlines())
			} else {
				require.ErrorContains(t, l.checkDeadlines(), c.want)
			}
		})
	}
}

func TestATaskWaitsForAllOfItsEarlierSteps(t *testing.T) {
	steps := []plans.Step{{ID: 1}, {ID: 2}, {ID: 3, WaitsFor: []int{1, 2}, Needs: []int{1, 2}}}
	first := &step.Task{Step: &steps[0], Move: &plans.Move{}}
	ofTopic := &step.Task{Step: &steps[2]}
	ofPartition := &step.Task{Step: &steps[2], Move: &plans.Move{}}
	started := &step.Task{Step: &steps[2], Status: step.Submitted}
	d := newDependencies(steps, []*step.Task{first, ofTopic, ofPartition, started})
	first.Postponed = true
	d.update()
	assert.Same(t, first, ofTopic.UnmetNeed, "missing")
	first.Postponed = false
	d.update()
	assert.Nil(t, ofTopic.UnmetNeed, "missing once its gate opens")
	assert.True(t, ofTopic.AwaitsTask, "a task of the topic")
	assert.True(t, ofPartition.AwaitsTask, "a task of the partition")
	assert.False(t, started.AwaitsTask, "a task that has started")
}

func TestARunEndsWhenOnlyAClosedGateIsLeft(t *testing.T) {
	f := NewFixture(t, "1,2 isr=2")
	f.Limits.GateTimeout = 60
	l := loopOf(f, StepOf(plans.ElectLeaders))
	require.NoError(t, l.runRounds())
	assert.True(t, l.tasks[0].Postponed)
	assert.Contains(t, f.Said(event.GateWaiting), "out of sync", "report")

	changed := l.lastChange
	f.Advance(time.Second)
	require.NoError(t, l.finish())
	l.tasks[0].AwaitsTask = true
	require.NoError(t, l.start())
	assert.Equal(t, changed, l.lastChange, "last change after an idle round")
	assert.Equal(t, "open", GateOf(l.tasks[0].Blocker), "the gate of a blocked task")
}

func TestAGateThatKeepsOpeningAndClosingEndsTheRun(t *testing.T) {
	f := NewFixture(t, "1")
	l := loopOf(f)
	flapping := &step.Task{Kind: &moves.Reassign{}}
	l.tasks = []*step.Task{flapping}
	for range 3 {
		flapping.WaitFor(&event.Blocker{Permanent: true}, f.View.At)
		l.postpone()
		flapping.WaitFor(nil, f.View.At)
		f.Advance(30 * time.Minute)
	}
	require.ErrorContains(t, l.checkDeadlines(), "could not start", "the end")
	assert.Equal(t, 1, strings.Count(f.Said(event.Deferred), "Postponed"), "reports")
}

func TestARunWithTargetsDoesNotWaitForOtherMoves(t *testing.T) {
	f := NewFixture(t, "1,2,3 isr=1,2 adding=3")
	f.Recorded.Moves[Orders0] = StepTo("1,2", "1,2,3").Moves[0]
	assert.True(t, loopOf(f).tasks[0].Active(), "without targets")
	f.Plan.Targets = []string{"topic.other"}
	f.Plan.Scope = plans.Only("topic.other")
	assert.False(t, loopOf(f).tasks[0].Active(), "with targets")
}

func TestATaskStartsOnlyOnWhatThePlanAssumes(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Fixture, *step.Task)
		ready  int
		later  step.Status
	}{
		"as assumed":        {func(*Fixture, *step.Task) {}, 1, step.Pending},
		"blocked":           {func(_ *Fixture, t *step.Task) { t.AwaitsTask = true }, 0, step.Pending},
		"just tried":        {func(f *Fixture, t *step.Task) { t.NextTry = f.View.At.Add(time.Second) }, 0, step.Pending},
		"unanswered":        {func(_ *Fixture, t *step.Task) { t.Status = step.Submitted }, 0, step.Pending},
		"not in metadata":   {func(f *Fixture, _ *step.Task) { f.View.Unconfirmed["orders"] = true }, 0, step.Pending},
		"created again":     {func(f *Fixture, _ *step.Task) { f.Orders.ID = "second" }, 0, step.Outdated},
		"moved by somebody": {func(f *Fixture, _ *step.Task) { f.SetPartitions("1,4") }, 0, step.Outdated},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2")
			move := StepTo("1,2", "1,3")
			move.Kind = plans.Reassign
			l := loopOf(f, *move)
			m := l.tasks[0]
			sibling := &step.Task{Address: m.Address}
			l.tasks = append(l.tasks, sibling)
			c.change(f, m)
			l.updateStatus(m, l.check(m))
			assert.Len(t, l.ready(&queue{m.Kind, []*step.Task{m}}), c.ready, "ready")
			assert.False(t, m.Finished(), "ended by one response")
			f.Advance(session.MetadataGracePeriod)
			l.updateStatus(m, l.check(m))
			assert.Equal(t, c.later, m.Status, "later")
			assert.Equal(t, c.later == step.Outdated, sibling.Status == step.Failed, "another task of the topic fails")
		})
	}
}

func TestATaskWaitsForEarlierOnes(t *testing.T) {
	for name, c := range map[string]struct {
		earlier           step.Task
		ifAfter, ifNeeded bool
	}{
		"in progress":       {step.Task{Status: step.Submitted}, true, true},
		"succeeded":         {step.Task{Status: step.Succeeded}, false, false},
		"failed":            {step.Task{Status: step.Failed}, false, true},
		"postponed":         {step.Task{Postponed: true}, false, true},
		"same partition":    {step.Task{Move: &plans.Move{}}, true, true},
		"another partition": {step.Task{Move: &plans.Move{Partition: 1}}, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			steps := []plans.Step{{ID: 1}, {ID: 2, WaitsFor: []int{1}}, {ID: 3, WaitsFor: []int{1}, Needs: []int{1}}}
			c.earlier.Step = &steps[0]
			after := &step.Task{Step: &steps[1], Move: &plans.Move{}}
			needs := &step.Task{Step: &steps[2], Move: &plans.Move{}}
			newDependencies(steps, []*step.Task{&c.earlier, after, needs}).update()
			assert.Equal(t, c.ifAfter, after.AwaitsTask, "comes after it")
			assert.Equal(t, c.ifNeeded, needs.AwaitsTask, "needs it")
		})
	}
}

func TestWhichRefusalsGetTheAdviceForHostedClusters(t *testing.T) {
	for name, c := range map[string]struct {
		response    *kerr.Error
		hasReplicas bool
		advised     bool
	}{
		"replicas are refused":    {kerr.InvalidReplicaAssignment, true, true},
		"replicas are denied":     {kerr.ClusterAuthorizationFailed, true, true},
		"a step without replicas": {kerr.ClusterAuthorizationFailed, false, false},
		"another error":           {kerr.InvalidTopicException, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2")
			f.Stub.Response = KafkaError(c.response)
			s := StepOf(plans.DeleteTopic)
			if !c.hasReplicas {
				s.Moves = nil
			}
			l := loopOf(f, s)
			require.NoError(t, l.send(l.tasks[0].Kind, l.tasks))
			if c.response.Message == "" {
				assert.Empty(t, l.tasks[0].Failure)
			} else {
				assert.Contains(t, l.tasks[0].Failure, c.response.Message)
			}
			assert.Equal(t, c.advised, strings.Contains(diag.Text("", l.tasks[0].Remedies), plans.HostedAdvice.Declare))
		})
	}
}

func TestATaskOverTheQuotaIsRetriedOftenAndReportedSeldom(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.Stub.Response = KafkaError(kerr.ThrottlingQuotaExceeded)
	l := loopOf(f, StepOf(plans.DeleteTopic))
	for _, c := range []struct {
		after  time.Duration
		writes int
		report string
	}{
		{0, 1, "controller_mutation_rate"},
		{quotaPoll - 1, 1, ""},
		{1, 2, ""},
		{session.RepeatEvery - quotaPoll, 3, "controller_mutation_rate"},
	} {
		f.Advance(c.after)
		require.NoError(t, l.finish())
		require.NoError(t, l.start())
		assert.Equal(t, c.writes, f.Stub.Writes, "after another %v", c.after)
		if c.report == "" {
			assert.Empty(t, f.Said(event.Retry), "after another %v", c.after)
		} else {
			assert.Contains(t, f.Said(event.Retry), c.report, "after another %v", c.after)
		}
	}
}

func TestAWaitIsReportedWhenItBeginsOrEndsAndNowAndThen(t *testing.T) {
	f := NewFixture(t, "1")
	full, down := &event.Blocker{Gate: "disk", Why: "it is full"}, &event.Blocker{Gate: "targets_alive", Why: "it is down"}
	waiting, postponed := &step.Task{}, &step.Task{Blocker: down, Postponed: true}
	var reporter waitReporter
	for _, c := range []struct {
		name         string
		after        time.Duration
		blocker      *event.Blocker
		waits, opens string
	}{
		{name: "without a wait"},
		{name: "at first", blocker: full},
		{name: "once it lasts", after: reportWaitsAfter, blocker: full, waits: "Waiting: it is full"},
		{name: "soon after", after: session.RepeatEvery - 1, blocker: full},
		{name: "later", after: 1, blocker: full, waits: "Waiting: it is full"},
		{name: "for another reason", after: 1, blocker: down, waits: "Waiting: it is down"},
		{name: "at its end", after: 1, opens: "No longer waiting"},
		{name: "after its end", after: time.Hour},
	} {
		f.Advance(c.after)
		waiting.WaitFor(c.blocker, f.View.At)
		reporter.report(f.Session, f.Limits.GateTimeout, []*step.Task{waiting, postponed})
		assert.Equal(t, c.waits, f.Said(event.GateWaiting), c.name)
		assert.Equal(t, c.opens, f.Said(event.GateOpen), c.name)
	}
	atDisk, atTargets := reporter.longest["disk"], reporter.longest["targets_alive"]
	assert.Equal(t, 33.0, atDisk)
	assert.LessOrEqual(t, atTargets, 3.0)
}

// gatedKind is a kind of step whose gate always returns the same blocker.
type gatedKind struct {
	step.Kind
	blocker *event.Blocker
}

func (k gatedKind) Gate(*step.Task) *event.Blocker { return k.blocker }

func TestTheDebugLogHasEachChangeOfAGate(t *testing.T) {
	var logged strings.Builder
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelDebug})))
	f := NewFixture(t, "1,2 isr=2,1")
	l := loopOf(f, StepOf(plans.ElectLeaders))
	require.NoError(t, l.finish())
	disk, offline := &event.Blocker{Gate: "disk"}, &event.Blocker{Gate: "offline"}
	for _, c := range []struct {
		blocker *event.Blocker
		want    string
	}{{nil, ""}, {disk, "gate closed"}, {disk, ""}, {offline, "gate=offline"}, {nil, "gate opened"}} {
		logged.Reset()
		l.ready(&queue{gatedKind{blocker: c.blocker}, l.tasks})
		if c.want == "" {
			assert.Empty(t, logged.String(), GateOf(c.blocker))
		} else {
			assert.Contains(t, logged.String(), c.want, GateOf(c.blocker))
		}
	}
}

func TestAStoppedRunSaysWhatItWaitedForAndWhetherItCanBeCancelled(t *testing.T) {
	for name, c := range map[string]struct {
		moving   bool
		stop     error
		reason   string
		blockers string
	}{
		"at its end":           {reason: "1 part of the plan was not applied"},
		"interrupted":          {stop: errors.New("interrupted"), reason: "interrupted", blockers: "disk for 60 s"},
		"with a move going on": {moving: true, reason: "1 part of the plan was not applied"},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2 isr=2,1", "1,2,3 isr=1,2 adding=3")
			f.Limits.BytesPerSecond = 0
			l := loopOf(f, StepOf(plans.ElectLeaders))
			if c.moving {
				m := plans.Move{Topic: "orders", Partition: 1, Before: ParseBrokers("1,2"), After: ParseBrokers("1,2,3")}
				f.Recorded.Moves[m.Key()] = m
			}
			l.tasks[0].WaitFor(&event.Blocker{Gate: "disk"}, f.View.At)
			f.Advance(time.Minute)
			res := finishRun(l, Options{}, c.stop)
			blockers := lists.Map(res.Blockers, func(b event.Blocker) string {
				return fmt.Sprintf("%s for %.0f s", b.Gate, b.Seconds)
			})
			assert.Equal(t, c.reason, res.Reason)
			assert.Equal(t, c.reason, f.Said(event.Stopped), "event")
			assert.Equal(t, c.blockers, strings.Join(blockers, ", "), "blockers")
			assert.Equal(t, c.moving, res.CanCancel, "can be cancelled")
		})
	}
}

func TestARunIsNotDoneWhileItsMovesGoOn(t *testing.T) {
	f := NewFixture(t, "1,2,3 isr=1,2 adding=3")
	f.Limits.BytesPerSecond = 0
	f.Recorded.Moves[Orders0] = StepTo("1,2", "1,2,3").Moves[0]
	res := finishRun(loopOf(f), Options{}, nil)
	assert.Equal(t, "1 move makes no progress", res.Reason)
	assert.Equal(t, ExitStopped, res.Exit)
}

func TestNewPartitionsOfAHostedClusterCountOnceTheyExist(t *testing.T) {
	task := func(kind plans.Kind, status step.Status) *step.Task {
		return &step.Task{Step: &plans.Step{Kind: kind}, Topic: "orders", Status: status, Ours: true}
	}
	added := task(plans.AddPartitions, step.Succeeded)
	configured, refused := task(plans.SetConfig, step.Succeeded), task(plans.SetConfig, step.Failed)
	for name, c := range map[string]struct {
		tasks              []*step.Task
		partitions, topics int
	}{
		"all is done":         {[]*step.Task{added, configured}, 2, 1},
		"another step failed": {[]*step.Task{added, configured, refused}, 2, 0},
		"they were not added": {[]*step.Task{configured, task(plans.AddPartitions, step.Failed)}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			change := plans.Change{
				Topic: "orders", Action: plans.Update, Hosted: true, Partitions: &plans.BeforeAfter{Before: 1, After: 3},
			}
			res := Result{Plan: &plans.Plan{Changes: []plans.Change{change}}}
			res.count(NewFixture(t, "1").View, c.tasks)
			assert.Equal(t, c.partitions, res.Counts.PartitionsAdded, "partitions")
			assert.Equal(t, c.topics, res.Counts.TopicsUpdate, "topics")
		})
	}
}

func TestTheJournalNamesATaskByItsStepOrItsPartition(t *testing.T) {
	election := StepOf(plans.ElectLeaders)
	election.Moves[0].Partition = 1
	l := loopOf(NewFixture(t, "1,2", "1,2"), election, StepOf(plans.DeleteTopic))
	assert.Equal(t, journal.Item{Address: "topic.orders", Partition: 1}, l.tasks[0].Item(), "an election")
	assert.Equal(t, journal.Item{Address: "topic.orders", Step: 2}, l.tasks[1].Item(), "a deletion")
}

func TestARunThatWouldTakeTooLongSaysHowMuchTimeIsLeft(t *testing.T) {
	for elapsed, want := range map[time.Duration]string{20 * time.Second: "with 30s left", time.Minute: "with 0s left"} {
		t.Run(fmt.Sprintf("elapsed=%v", elapsed), func(t *testing.T) {
			f := NewFixture(t, "1,2")
			l := loopOf(f, StepOf(plans.ElectLeaders))
			l.tasks[0].LacksTime, f.MaxDuration = true, 50*time.Second
			f.Advance(elapsed)
			if want == "" {
				require.NoError(t, l.checkDeadlines())
			} else {
				require.ErrorContains(t, l.checkDeadlines(), want)
			}
		})
	}
}

func TestTheEventsOfAWaitSayWhatWaitsAndForHowLong(t *testing.T) {
	f := NewFixture(t, "1,2 isr=2,1")
	last := map[event.Kind]event.Event{}
	f.Events = func(e event.Event) { last[e.Kind] = e }
	l := loopOf(f, StepOf(plans.ElectLeaders), StepOf(plans.DeleteTopic))
	l.waitForQuota(l.tasks[1:], false)
	assert.Equal(t, plans.DeleteTopic, last[event.Retry].StepKind, "held back by the quota")
	for _, task := range l.tasks {
		task.WaitFor(&event.Blocker{Gate: "disk"}, f.View.At)
		f.Advance(time.Minute)
	}
	l.waiting.report(f.Session, f.Limits.GateTimeout, l.tasks)
	finishRun(l, Options{}, errors.New("interrupted"))
	for _, kind := range []event.Kind{event.GateWaiting, event.Stopped} {
		blockers := lists.Map(last[kind].Blockers, func(b event.Blocker) string {
			return fmt.Sprintf("%d at %s for %.0f s", b.Partitions, b.Gate, b.Seconds)
		})
		assert.Equal(t, "2 at disk for 120 s", strings.Join(blockers, ", "), string(kind))
	}
}

func TestARunIsNotDoneWhileAMoveBetweenLogDirsGoesOn(t *testing.T) {
	f := NewFixture(t, "1")
	f.Limits.BytesPerSecond = 0
	m := plans.LogDirMove{TopicPartition: Orders0, Broker: 1, From: "/a", To: "/b"}
	f.Recorded.LogDirMoves[m.Request()] = m
	res := finishRun(loopOf(f), Options{}, nil)
	assert.Equal(t, "1 move makes no progress", res.Reason)
	assert.True(t, res.CanCancel, "can be cancelled")
}

// fullLog is a journal that is empty, and fails every write.
type fullLog struct{ journal.Log }

func (fullLog) Name() string                              { return "full" }
func (fullLog) ConfirmLock(context.Context) error         { return nil }
func (fullLog) Records(context.Context) ([][]byte, error) { return nil, nil }
func (fullLog) Checkpoint(context.Context, []byte) error  { return errors.New("no space left") }
func (fullLog) Append(context.Context, []byte) error      { return errors.New("no space left") }

func TestARunSaysWhyItCouldNotLeaveItsSettingsInOrder(t *testing.T) {
	for name, change := range map[string]func(*Fixture){
		"a copy needs a throttle": func(f *Fixture) {
			f.SetPartitions("1,2,3 isr=1,2 adding=3")
			f.Recorded.Moves[Orders0] = StepTo("1,2", "1,2,3").Moves[0]
		},
		"a throttle is left": func(f *Fixture) { f.LeftBehind(temporary.BrokerKey(1, state.LeaderRate), "5") },
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2")
			f.Journal = journal.Open(fullLog{}, "")
			change(f)
			assert.Contains(t, finishRun(loopOf(f, StepOf(plans.DeleteTopic)), Options{}, nil).Reason, "no space left")
		})
	}
}
