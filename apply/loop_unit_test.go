package apply

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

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
func partsOf(f *Fixture) parts {
	return parts{f.Session, f.Job, f.Health, f.Disks, f.Settings, f.LeaderChanges}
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
		Expect(t, name, showSame(task, c.a, c.b), c.want)
		Expect(t, name+", in reverse", showSame(task, c.b, c.a), c.want)
	}
}

func TestWhatAnAnswerMeansForATask(t *testing.T) {
	for name, c := range map[string]struct {
		answer         error
		now            step.Status
		accepted       bool
		failure, retry string
	}{
		"accepted":     {nil, step.Submitted, true, "", ""},
		"already done": {KafkaError(kerr.ElectionNotNeeded), step.Submitted, true, "", ""},
		"no answer":    {errors.New("timeout"), step.Submitted, false, "", "timeout"},
		"transient":    {KafkaError(kerr.NotController), step.Pending, false, "", "NOT_CONTROLLER"},
		"too early":    {KafkaError(kerr.PreferredLeaderNotAvailable), step.Pending, false, "", "PREFERRED"},
		"deleted":      {KafkaError(kerr.UnknownTopicOrPartition), step.Outdated, false, "no longer exists", ""},
		"refused":      {KafkaError(kerr.PolicyViolation), step.Failed, false, "POLICY", ""},
	} {
		f := NewFixture(t, "1,2 isr=2,1")
		f.Stub.Answer = c.answer
		l := loopOf(f, StepOf(plans.ElectLeaders))
		f.Advance(time.Second)
		f.Must(l.finish())
		f.Must(l.start())
		sent := l.tasks[0]
		Expect(t, name, sent.Status, c.now)
		Expect(t, name+", ours", sent.Ours, true)
		Expect(t, name+", accepted", sent.Reply != step.Unconfirmed, c.accepted)
		Expect(t, name+", last change", l.lastChange, f.Stub.Time)
		Expect(t, name+", moves in the journal", len(f.Recorded.Moves), 0)
		ExpectText(t, name, sent.Failure, c.failure)
		ExpectText(t, name, f.Said(event.Failed), c.failure)
		ExpectText(t, name, f.Said(event.Retry), c.retry)
	}
}

func TestARefusalForACordonIsRetriedOnlyBriefly(t *testing.T) {
	f := NewFixture(t, "1,2 isr=2,1")
	f.Stub.Answer = &state.Error{Code: kerr.InvalidReplicaAssignment.Code, Message: "all its log directories are cordoned."}
	l := loopOf(f, StepOf(plans.ElectLeaders))
	for _, want := range []step.Status{step.Pending, step.Pending, step.Failed} {
		f.Advance(session.MetadataGracePeriod / 2)
		f.Must(l.finish())
		f.Must(l.start())
		Expect(t, "status", l.tasks[0].Status, want)
	}
	ExpectText(t, "failure", l.tasks[0].Failure, "cordoned")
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
		f := NewFixture(t, "1,2")
		edit := plans.StepConfig{Name: c.key, Before: new("1"), After: new("2")}
		entity := state.Entity{Block: state.BrokerDefaults.Block}
		f.Plan.Values = []plans.ValueChange{{Entity: entity, Values: []plans.ValueEdit{{StepConfig: edit}}}}
		change := plans.Step{Kind: plans.SetValues, Address: plans.EntityAddress(entity), Config: []plans.StepConfig{edit}}
		l := loopOf(f, change)
		l.tasks[0].Seen = step.StageNotStarted
		f.Stub.Live = NewFixture(t, c.othersShow).Stub.Live
		f.Must(l.start())
		Expect(t, name, f.Stub.Writes, c.writes)
	}
}

func TestTheLoopRunsStepsInTheirOrder(t *testing.T) {
	f := NewFixture(t, "1,2 isr=2,1")
	deletion := StepOf(plans.DeleteTopic)
	deletion.WaitsFor = []int{1}
	l := loopOf(f, StepOf(plans.ElectLeaders), deletion)
	Expect(t, "blocked at first", l.tasks[1].Blocked(), true)
	f.Stub.Effect = func() {
		f.SetPartitions("1,2")
		f.Stub.Effect = func() { f.Stub.Live.Topics = nil }
	}
	f.Must(l.runRounds())
	Expect(t, "writes", f.Stub.Writes, 2)
	Expect(t, "election", l.tasks[0].Status, step.Succeeded)
	Expect(t, "deletion", l.tasks[1].Status, step.Succeeded)
	Expect(t, "last change", l.lastChange, f.Stub.Time)
	Expect(t, "the view of the gates", f.Health.View, f.View)
	ExpectText(t, "report", f.Said(event.StepDone), "Deleted")
}

func TestConsentIsCheckedRightBeforeTheRequest(t *testing.T) {
	f := NewFixture(t, "1,2")
	l := loopOf(f, StepOf(plans.DeleteTopic))
	f.Stub.Live = NewFixture(t, "1,2", "1,2").Stub.Live
	f.Must(l.finish())
	f.Must(l.start())
	Expect(t, "writes", f.Stub.Writes, 0)
	ExpectText(t, "failure", l.tasks[0].Failure, "more than max_bytes")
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
		f := NewFixture(t, "1,2 isr=2,1")
		l := loopOf(f, StepOf(plans.ElectLeaders), StepOf(plans.DeleteTopic))
		f.Stub.Effect = func() { c.duringRequest(f) }
		f.Must(l.finish())
		f.Must(l.start())
		Expect(t, name, f.Stub.Writes, c.writes)
	}
}

func TestSlowReadsDoNotKeepTasksFromStarting(t *testing.T) {
	f := NewFixture(t, "1,2")
	l := loopOf(f, StepOf(plans.DeleteTopic))
	f.Must(l.finish())
	f.Stub.Time = f.Stub.Time.Add(time.Minute)
	f.Must(l.start())
	Expect(t, "writes", f.Stub.Writes, 1)
}

// Within a case, the observations are one metadata grace period apart.
func TestOnlyALastingMismatchFailsATask(t *testing.T) {
	moving := step.InProgress(nil)
	onlyOn := func(shows, lacks state.BrokerID) step.Observation {
		answers := &step.Answers{ShownBy: []state.BrokerID{shows}, Behind: []state.BrokerID{lacks}}
		return step.Observation{Stage: step.StageLate, Answers: answers}
	}
	for name, c := range map[string]struct {
		observations []step.Observation
		want         step.Status
		gate         string
	}{
		"one stale answer":    {[]step.Observation{moving, step.NotStarted}, step.Submitted, "open"},
		"late":                {[]step.Observation{moving, step.NotStarted, step.NotStarted}, step.Submitted, "metadata"},
		"late on another":     {[]step.Observation{onlyOn(1, 2), onlyOn(1, 2)}, step.Submitted, "metadata"},
		"undone":              {[]step.Observation{onlyOn(1, 2), onlyOn(2, 1)}, step.Outdated, "open"},
		"stale twice":         {[]step.Observation{moving, step.NotStarted, moving, step.NotStarted}, step.Submitted, "open"},
		"two brief conflicts": {[]step.Observation{step.TopicMissing, step.NotStarted, step.TopicMissing}, step.Pending, "open"},
		"unreadable":          {[]step.Observation{step.Unreadable("no"), step.Unreadable("no")}, step.Pending, "unknown"},
		"held up":             {[]step.Observation{step.InProgress(&event.Blocker{Gate: "leader"})}, step.Submitted, "leader"},
	} {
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
		Expect(t, name, l.tasks[0].Status, c.want)
		Expect(t, name, GateOf(l.tasks[0].Blocker), c.gate)
		Expect(t, name+", retries", l.tasks[0].Retries, 0)
	}
}

func TestRetriesSlowDownAndEndAtTheGateTimeout(t *testing.T) {
	f := NewFixture(t, "1,2")
	l := loopOf(f, StepOf(plans.ElectLeaders))
	election := l.tasks[0]
	for _, pause := range []time.Duration{100 * time.Millisecond, 200 * time.Millisecond} {
		l.retry(election, kerr.NotController)
		Expect(t, "pause", election.NextTry.Sub(f.Stub.Time), pause)
		f.Advance(f.Limits.GateTimeout.Duration() / 2)
	}
	l.retry(election, kerr.NotController)
	ExpectText(t, "failure", election.Failure, "did not carry it out")
}

func TestWhichTasksFailWithAnotherOne(t *testing.T) {
	for name, c := range map[string]struct {
		failing, other step.Task
		want           step.Status
	}{
		"not started":       {step.Task{Kind: &moves.Reassign{}, Step: &plans.Step{}, Topic: "orders"}, step.Task{}, step.Failed},
		"started":           {step.Task{Kind: &moves.Reassign{}, Step: &plans.Step{}, Topic: "orders"}, step.Task{Status: step.Submitted}, step.Submitted},
		"another address":   {step.Task{Kind: &moves.Reassign{}, Step: &plans.Step{}, Topic: "orders"}, step.Task{Address: "topic.b"}, step.Pending},
		"a deleted topic":   {step.Task{Kind: &moves.Reassign{}, Step: &plans.Step{}, Topic: "deleted"}, step.Task{Status: step.Submitted}, step.Failed},
		"not of a topic":    {step.Task{Kind: &kinds.Cordon{}, Step: &plans.Step{}}, step.Task{Status: step.Submitted}, step.Submitted},
		"an election":       {step.Task{Kind: &kinds.ElectLeaders{}, Step: &plans.Step{}}, step.Task{}, step.Pending},
		"of an earlier run": {step.Task{Kind: &moves.Reassign{}}, step.Task{}, step.Pending},
	} {
		l := loopOf(NewFixture(t, "1"))
		l.tasks = []*step.Task{&c.other}
		l.fail(&c.failing, "no")
		Expect(t, name, c.other.Status, c.want)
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
		f := NewFixture(t, c.live)
		next := StepOf(plans.DeleteTopic)
		next.WaitsFor = []int{1}
		l := loopOf(f, StepOf(plans.ElectLeaders), next)
		f.Must(l.finish())
		f.Must(l.start())
		Expect(t, name+", writes", f.Stub.Writes, 0)
		f.Advance(c.waited)
		l.postpone()
		Expect(t, name, l.tasks[0].Postponed, c.postponed)
		Expect(t, name+", the next one waits", l.tasks[1].Blocked(), !c.postponed)
		Expect(t, name+", counts as a change", l.lastChange.Equal(f.Stub.Time), c.postponed)
		Expect(t, name+", reported", f.Said(event.Deferred) != "", c.postponed)
		l.postpone()
		Expect(t, name+", reported again", f.Said(event.Deferred), "")
	}
}

func TestWhenARunGivesUp(t *testing.T) {
	const limit = 61*time.Minute + 10*time.Second
	for name, c := range map[string]struct {
		tasks []*step.Task
		idle  time.Duration
		want  string
	}{
		"too long":              {[]*step.Task{{Turn: step.TooLong}, {Turn: step.AwaitsTask}, {Status: step.Succeeded}}, 0, "not finish in time"},
		"another one fits":      {[]*step.Task{{Turn: step.TooLong}, {}}, 0, ""},
		"too long, at a gate":   {[]*step.Task{{Turn: step.TooLong, Blocker: &event.Blocker{}}}, 0, ""},
		"idle":                  {[]*step.Task{{}}, limit, ""},
		"idle for too long":     {[]*step.Task{{}}, limit + 1, "could not start"},
		"behind a long copy":    {[]*step.Task{{}, {Status: step.Submitted}}, limit + 1, ""},
		"behind a stalled copy": {[]*step.Task{{}, {Status: step.Submitted, Postponed: true}}, limit + 1, "could not start"},
	} {
		f := NewFixture(t, "1")
		l := loopOf(f)
		l.tasks = c.tasks
		for _, task := range l.tasks {
			task.Kind = &moves.Reassign{}
		}
		f.Advance(c.idle)
		ExpectText(t, name, l.checkDeadlines(), c.want)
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
	Expect(t, "missing", ofTopic.UnmetNeed, first)
	first.Postponed = false
	d.update()
	Expect(t, "missing once its gate opens", ofTopic.UnmetNeed, nil)
	Expect(t, "a task of the topic", ofTopic.Blocked(), true)
	Expect(t, "a task of the partition", ofPartition.Blocked(), true)
	Expect(t, "a task that has started", started.Blocked(), false)
}

func TestARunEndsWhenOnlyAClosedGateIsLeft(t *testing.T) {
	f := NewFixture(t, "1,2 isr=2")
	f.Limits.GateTimeout = 60
	l := loopOf(f, StepOf(plans.ElectLeaders))
	f.Must(l.runRounds())
	Expect(t, "postponed", l.tasks[0].Postponed, true)
	ExpectText(t, "report", f.Said(event.GateWaiting), "out of sync")

	changed := l.lastChange
	f.Advance(time.Second)
	f.Must(l.finish())
	l.tasks[0].Turn = step.AwaitsTask
	f.Must(l.start())
	Expect(t, "last change after an idle round", l.lastChange, changed)
	Expect(t, "the gate of a blocked task", GateOf(l.tasks[0].Blocker), "open")
}

func TestAGateThatKeepsOpeningAndClosingEndsTheRun(t *testing.T) {
	f := NewFixture(t, "1")
	l := loopOf(f)
	flapping := &step.Task{Kind: &moves.Reassign{}}
	l.tasks = []*step.Task{flapping}
	for range 3 {
		flapping.WaitFor(&event.Blocker{Lasting: true}, f.View.At)
		l.postpone()
		flapping.WaitFor(nil, f.View.At)
		f.Advance(30 * time.Minute)
	}
	ExpectText(t, "the end", l.checkDeadlines(), "could not start")
	Expect(t, "reports", strings.Count(f.Said(event.Deferred), "Postponed"), 1)
}

func TestARunWithTargetsDoesNotWaitForOtherMoves(t *testing.T) {
	f := NewFixture(t, "1,2,3 isr=1,2 adding=3")
	f.Recorded.Moves[Orders0] = StepTo("1,2", "1,2,3").Moves[0]
	Expect(t, "without targets", loopOf(f).tasks[0].Active(), true)
	f.Plan.Targets = []string{"topic.other"}
	f.Plan.Scope = plans.Only("topic.other")
	Expect(t, "with targets", loopOf(f).tasks[0].Active(), false)
}

func TestATaskStartsOnlyOnWhatThePlanAssumes(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Fixture, *step.Task)
		ready  int
		later  step.Status
	}{
		"as assumed":        {func(*Fixture, *step.Task) {}, 1, step.Pending},
		"blocked":           {func(_ *Fixture, t *step.Task) { t.Turn = step.AwaitsTask }, 0, step.Pending},
		"just tried":        {func(f *Fixture, t *step.Task) { t.NextTry = f.View.At.Add(time.Second) }, 0, step.Pending},
		"unanswered":        {func(_ *Fixture, t *step.Task) { t.Status = step.Submitted }, 0, step.Pending},
		"not in metadata":   {func(f *Fixture, _ *step.Task) { f.View.Unconfirmed["orders"] = true }, 0, step.Pending},
		"created again":     {func(f *Fixture, _ *step.Task) { f.Orders.ID = "second" }, 0, step.Outdated},
		"moved by somebody": {func(f *Fixture, _ *step.Task) { f.SetPartitions("1,4") }, 0, step.Outdated},
	} {
		f := NewFixture(t, "1,2")
		move := StepTo("1,2", "1,3")
		move.Kind = plans.Reassign
		l := loopOf(f, *move)
		m := l.tasks[0]
		sibling := &step.Task{Address: m.Address}
		l.tasks = append(l.tasks, sibling)
		c.change(f, m)
		l.updateStatus(m, l.check(m))
		Expect(t, name+", ready", len(l.ready(&queue{m.Kind, []*step.Task{m}})), c.ready)
		Expect(t, name+", ended by one answer", m.Finished(), false)
		f.Advance(session.MetadataGracePeriod)
		l.updateStatus(m, l.check(m))
		Expect(t, name+", later", m.Status, c.later)
		Expect(t, name+", another task of the topic fails", sibling.Status == step.Failed, c.later == step.Outdated)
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
		steps := []plans.Step{{ID: 1}, {ID: 2, WaitsFor: []int{1}}, {ID: 3, WaitsFor: []int{1}, Needs: []int{1}}}
		c.earlier.Step = &steps[0]
		after := &step.Task{Step: &steps[1], Move: &plans.Move{}}
		needs := &step.Task{Step: &steps[2], Move: &plans.Move{}}
		newDependencies(steps, []*step.Task{&c.earlier, after, needs}).update()
		Expect(t, name+", comes after it", after.Blocked(), c.ifAfter)
		Expect(t, name+", needs it", needs.Blocked(), c.ifNeeded)
	}
}

func TestWhichRefusalsGetTheAdviceForHostedClusters(t *testing.T) {
	for name, c := range map[string]struct {
		answer      *kerr.Error
		hasReplicas bool
		advised     bool
	}{
		"replicas are refused":    {kerr.InvalidReplicaAssignment, true, true},
		"replicas are denied":     {kerr.ClusterAuthorizationFailed, true, true},
		"a step without replicas": {kerr.ClusterAuthorizationFailed, false, false},
		"another error":           {kerr.InvalidTopicException, true, false},
	} {
		f := NewFixture(t, "1,2")
		f.Stub.Answer = KafkaError(c.answer)
		s := StepOf(plans.DeleteTopic)
		if !c.hasReplicas {
			s.Moves = nil
		}
		l := loopOf(f, s)
		f.Must(l.send(l.tasks[0].Kind, l.tasks))
		ExpectText(t, name, l.tasks[0].Failure, c.answer.Message)
		Expect(t, name, strings.Contains(diag.Text("", l.tasks[0].Remedies), plans.HostedAdvice.Declare), c.advised)
	}
}

func TestATaskOverTheQuotaIsRetriedOftenAndReportedSeldom(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.Stub.Answer = KafkaError(kerr.ThrottlingQuotaExceeded)
	l := loopOf(f, StepOf(plans.DeleteTopic))
	for _, c := range []struct {
		after  time.Duration
		writes int
		report string
	}{{0, 1, "controller_mutation_rate"}, {quotaPoll - 1, 1, ""}, {1, 2, ""}, {session.RepeatEvery - quotaPoll, 3, "controller_mutation_rate"}} {
		f.Advance(c.after)
		f.Must(l.finish())
		f.Must(l.start())
		Expect(t, "writes", f.Stub.Writes, c.writes)
		ExpectText(t, "report", f.Said(event.Retry), c.report)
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
		{"without a wait", 0, nil, "", ""},
		{"at first", 0, full, "", ""},
		{"once it lasts", reportWaitsAfter, full, "Waiting: it is full", ""},
		{"soon after", session.RepeatEvery - 1, full, "", ""},
		{"later", 1, full, "Waiting: it is full", ""},
		{"for another reason", 1, down, "Waiting: it is down", ""},
		{"at its end", 1, nil, "", "No longer waiting"},
		{"after its end", time.Hour, nil, "", ""},
	} {
		f.Advance(c.after)
		waiting.WaitFor(c.blocker, f.View.At)
		reporter.report(f.Session, f.Limits.GateTimeout, []*step.Task{waiting, postponed})
		Expect(t, c.name, f.Said(event.GateWaiting), c.waits)
		Expect(t, c.name, f.Said(event.GateOpen), c.opens)
	}
	if atDisk, atTargets := reporter.longest["disk"], reporter.longest["targets_alive"]; atDisk != 33 || atTargets > 3 {
		t.Errorf("the task waited 33s at the first gate and a moment at the second, but the result says %v", reporter.longest)
	}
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
	f.Must(l.finish())
	disk, offline := &event.Blocker{Gate: "disk"}, &event.Blocker{Gate: "offline"}
	for _, c := range []struct {
		blocker *event.Blocker
		want    string
	}{{nil, ""}, {disk, "gate closed"}, {disk, ""}, {offline, "gate=offline"}, {nil, "gate opened"}} {
		logged.Reset()
		l.ready(&queue{gatedKind{blocker: c.blocker}, l.tasks})
		ExpectText(t, GateOf(c.blocker), logged.String(), c.want)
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
		blockers := lists.Map(res.Blockers, func(b event.Blocker) string { return fmt.Sprintf("%s for %.0f s", b.Gate, b.Seconds) })
		Expect(t, name, res.Reason, c.reason)
		Expect(t, name+", event", f.Said(event.Stopped), c.reason)
		Expect(t, name+", blockers", strings.Join(blockers, ", "), c.blockers)
		Expect(t, name+", can be cancelled", res.CanCancel, c.moving)
	}
}

func TestARunIsNotDoneWhileItsMovesGoOn(t *testing.T) {
	f := NewFixture(t, "1,2,3 isr=1,2 adding=3")
	f.Limits.BytesPerSecond = 0
	f.Recorded.Moves[Orders0] = StepTo("1,2", "1,2,3").Moves[0]
	res := finishRun(loopOf(f), Options{}, nil)
	Expect(t, "reason", res.Reason, "1 move makes no progress")
	Expect(t, "exit", res.Exit, ExitStopped)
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
		change := plans.Change{Topic: "orders", Action: plans.Update, Hosted: true, Partitions: &plans.BeforeAfter{Before: 1, After: 3}}
		res := Result{Plan: &plans.Plan{Changes: []plans.Change{change}}}
		res.count(NewFixture(t, "1").View, c.tasks)
		Expect(t, name+", partitions", res.Counts.PartitionsAdded, c.partitions)
		Expect(t, name+", topics", res.Counts.TopicsUpdate, c.topics)
	}
}

func TestTheJournalNamesATaskByItsStepOrItsPartition(t *testing.T) {
	election := StepOf(plans.ElectLeaders)
	election.Moves[0].Partition = 1
	l := loopOf(NewFixture(t, "1,2", "1,2"), election, StepOf(plans.DeleteTopic))
	Expect(t, "an election", l.tasks[0].Item(), journal.Item{Address: "topic.orders", Partition: 1})
	Expect(t, "a deletion", l.tasks[1].Item(), journal.Item{Address: "topic.orders", Step: 2})
}

func TestARunThatWouldTakeTooLongSaysHowMuchTimeIsLeft(t *testing.T) {
	for elapsed, want := range map[time.Duration]string{20 * time.Second: "with 30s left", time.Minute: "with 0s left"} {
		f := NewFixture(t, "1,2")
		l := loopOf(f, StepOf(plans.ElectLeaders))
		l.tasks[0].Turn, f.MaxDuration = step.TooLong, 50*time.Second
		f.Advance(elapsed)
		ExpectText(t, elapsed.String(), l.checkDeadlines(), want)
	}
}

func TestTheEventsOfAWaitSayWhatWaitsAndForHowLong(t *testing.T) {
	f := NewFixture(t, "1,2 isr=2,1")
	last := map[event.Kind]event.Event{}
	f.Events = func(e event.Event) { last[e.Kind] = e }
	l := loopOf(f, StepOf(plans.ElectLeaders), StepOf(plans.DeleteTopic))
	l.waitForQuota(l.tasks[1:], false)
	Expect(t, "held back by the quota", last[event.Retry].StepKind, plans.DeleteTopic)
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
		Expect(t, string(kind), strings.Join(blockers, ", "), "2 at disk for 120 s")
	}
}

func TestARunIsNotDoneWhileAMoveBetweenLogDirsGoesOn(t *testing.T) {
	f := NewFixture(t, "1")
	f.Limits.BytesPerSecond = 0
	m := plans.LogDirMove{TopicPartition: Orders0, Broker: 1, From: "/a", To: "/b"}
	f.Recorded.LogDirMoves[m.Request()] = m
	res := finishRun(loopOf(f), Options{}, nil)
	Expect(t, "reason", res.Reason, "1 move makes no progress")
	Expect(t, "can be cancelled", res.CanCancel, true)
}

// fullLog is a journal that is empty, and fails every write.
type fullLog struct{ journal.Log }

func (fullLog) Name() string                              { return "full" }
func (fullLog) Held(context.Context) error                { return nil }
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
		f := NewFixture(t, "1,2")
		f.Journal = journal.Open(fullLog{}, "")
		change(f)
		ExpectText(t, name, finishRun(loopOf(f, StepOf(plans.DeleteTopic)), Options{}, nil).Reason, "no space left")
	}
}
