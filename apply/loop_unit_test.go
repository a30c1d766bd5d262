package apply

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/plans"
	"ballast/state"
)

// stepOf returns a step of a kind that is about orders-0 on brokers 1 and 2.
func stepOf(kind plans.Kind) plans.Step {
	s := stepTo("1,2", "1,2")
	s.Kind = kind
	s.MaxBytes = new(int64(100))
	return *s
}

// loopOf returns the loop of a plan, as far along as the journal says.
func (f *fixture) loopOf(steps ...plans.Step) *loop {
	for i := range steps {
		steps[i].ID = i + 1
	}
	f.plan.Steps = steps
	return newLoop(f.run, newKinds(f.run), f.journalState.Outcomes)
}

func TestWhatAnAnswerMeansForATaskAndForAResume(t *testing.T) {
	for name, c := range map[string]struct {
		answer         error
		now, resumed   taskStatus
		accepted       bool
		failure, retry string
	}{
		"accepted":     {nil, submitted, submitted, true, "", ""},
		"already done": {kafkaError(kerr.ElectionNotNeeded), submitted, pending, true, "", ""},
		"no answer":    {errors.New("timeout"), submitted, submitted, false, "", "timeout"},
		"transient":    {kafkaError(kerr.NotController), pending, pending, false, "", "NOT_CONTROLLER"},
		"too early":    {kafkaError(kerr.PreferredLeaderNotAvailable), pending, pending, false, "", "PREFERRED"},
		"deleted":      {kafkaError(kerr.UnknownTopicOrPartition), failed, pending, false, "no longer exists", ""},
		"refused":      {kafkaError(kerr.PolicyViolation), failed, pending, false, "POLICY", ""},
	} {
		f := newFixture(t, "1,2 isr=2,1")
		f.stub.answer = c.answer
		l := f.loopOf(stepOf(plans.ElectLeaders))
		f.advance(time.Second)
		f.must(l.finish())
		f.must(l.start())
		sent := l.tasks[0]
		expect(t, name, sent.status, c.now)
		expect(t, name+", ours", sent.ours, true)
		expect(t, name+", accepted", sent.accepted, c.accepted)
		expect(t, name+", last change", l.changed, f.stub.now)
		expect(t, name+", moves in the journal", len(f.journalState.Moves), 0)
		expectText(t, name, sent.failure, c.failure)
		expectText(t, name, f.said(EventFailed), c.failure)
		expectText(t, name, f.said(EventRetry), c.retry)

		resumed := f.loopOf(stepOf(plans.ElectLeaders)).tasks[0]
		expect(t, name+", resumed", resumed.status, c.resumed)
		expect(t, name+", resumed as ours", resumed.ours, c.resumed == submitted)
		expect(t, name+", resumed as accepted", resumed.accepted, c.answer == nil)
	}
}

func TestTheLoopRunsStepsInTheirOrder(t *testing.T) {
	f := newFixture(t, "1,2 isr=2,1")
	deletion := stepOf(plans.DeleteTopic)
	deletion.WaitsFor = []int{1}
	l := f.loopOf(stepOf(plans.ElectLeaders), deletion)
	expect(t, "blocked at first", l.tasks[1].blocked, true)
	f.stub.effect = func() {
		f.setPartitions("1,2")
		f.stub.effect = func() { f.stub.live.Topics = nil }
	}
	f.must(l.carryOut())
	expect(t, "writes", f.stub.writes, 2)
	expect(t, "election", l.tasks[0].status, succeeded)
	expect(t, "deletion", l.tasks[1].status, succeeded)
	expect(t, "last change", l.changed, f.stub.now)
	expect(t, "the view of the gates", f.health.view, f.view)
	expectText(t, "report", f.said(EventStepDone), "Deleted")
}

func TestConsentIsCheckedRightBeforeTheRequest(t *testing.T) {
	f := newFixture(t, "1,2")
	l := f.loopOf(stepOf(plans.DeleteTopic))
	f.stub.live = newFixture(t, "1,2", "1,2").stub.live
	f.must(l.finish())
	f.must(l.start())
	expect(t, "writes", f.stub.writes, 0)
	expectText(t, "failure", l.tasks[0].failure, "more than max_bytes")
}

func TestNoRequestReliesOnOutdatedMetadata(t *testing.T) {
	for name, c := range map[string]struct {
		duringRequest func(*fixture)
		writes        int
	}{
		"quick":         {func(f *fixture) { f.stub.now = f.stub.now.Add(maxViewAge) }, 2},
		"slow":          {func(f *fixture) { f.stub.now = f.stub.now.Add(maxViewAge + 1) }, 1},
		"a new view":    {func(f *fixture) { f.advance(0) }, 1},
		"a smaller ISR": {func(f *fixture) { f.stub.live = newFixture(t, "1,2 isr=1").stub.live }, 1},
	} {
		f := newFixture(t, "1,2 isr=2,1")
		l := f.loopOf(stepOf(plans.ElectLeaders), stepOf(plans.DeleteTopic))
		f.stub.effect = func() { c.duringRequest(f) }
		f.must(l.finish())
		f.must(l.start())
		expect(t, name, f.stub.writes, c.writes)
	}
}

func TestSlowReadsDoNotKeepTasksFromStarting(t *testing.T) {
	f := newFixture(t, "1,2")
	l := f.loopOf(stepOf(plans.DeleteTopic))
	f.must(l.finish())
	f.stub.now = f.stub.now.Add(time.Minute)
	f.must(l.start())
	expect(t, "writes", f.stub.writes, 1)
}

// The findings of a case are one grace period apart.
func TestOnlyALastingMismatchFailsATask(t *testing.T) {
	moving := inProgress(nil)
	for name, c := range map[string]struct {
		findings []finding
		want     taskStatus
		gate     string
	}{
		"one stale answer":    {[]finding{moving, notStarted}, submitted, "open"},
		"undone":              {[]finding{moving, notStarted, notStarted}, failed, "open"},
		"stale twice":         {[]finding{moving, notStarted, moving, notStarted}, submitted, "open"},
		"two brief conflicts": {[]finding{topicMissing, notStarted, topicMissing}, pending, "open"},
		"unreadable":          {[]finding{unreadable("no"), unreadable("no")}, pending, "unknown"},
		"held up":             {[]finding{inProgress(&Hold{Gate: "leader"})}, submitted, "leader"},
	} {
		f := newFixture(t, "1,2")
		l := f.loopOf(stepOf(plans.ElectLeaders))
		for _, found := range c.findings {
			l.updateStatus(l.tasks[0], found)
			f.advance(metadataGracePeriod)
		}
		expect(t, name, l.tasks[0].status, c.want)
		expect(t, name, gateOf(l.tasks[0].hold), c.gate)
		expect(t, name+", retries", l.tasks[0].retries, 0)
	}
}

func TestRetriesSlowDownAndEndAtTheGateTimeout(t *testing.T) {
	f := newFixture(t, "1,2")
	l := f.loopOf(stepOf(plans.ElectLeaders))
	election := l.tasks[0]
	for _, pause := range []time.Duration{100 * time.Millisecond, 200 * time.Millisecond} {
		l.retry(election, kerr.NotController)
		expect(t, "pause", election.nextTry.Sub(f.stub.now), pause)
		f.advance(f.limits.GateTimeout.Duration() / 2)
	}
	l.retry(election, kerr.NotController)
	expectText(t, "failure", election.failure, "did not carry it out")
}

func TestWhichTasksFailWithAnotherOne(t *testing.T) {
	for name, c := range map[string]struct {
		failing, other task
		want           taskStatus
	}{
		"not started":       {task{kind: &reassign{}, step: &plans.Step{}, topic: "orders"}, task{}, failed},
		"started":           {task{kind: &reassign{}, step: &plans.Step{}, topic: "orders"}, task{status: submitted}, submitted},
		"another address":   {task{kind: &reassign{}, step: &plans.Step{}, topic: "orders"}, task{address: "topic.b"}, pending},
		"a deleted topic":   {task{kind: &reassign{}, step: &plans.Step{}, topic: "deleted"}, task{status: submitted}, failed},
		"not of a topic":    {task{kind: &cordon{}, step: &plans.Step{}}, task{status: submitted}, submitted},
		"an election":       {task{kind: &electLeaders{}, step: &plans.Step{}}, task{}, pending},
		"of an earlier run": {task{kind: &reassign{}}, task{}, pending},
	} {
		l := &loop{run: newFixture(t, "1").run, tasks: []*task{&c.other}}
		l.fail(&c.failing, "no")
		expect(t, name, c.other.status, c.want)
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
		f := newFixture(t, c.live)
		next := stepOf(plans.DeleteTopic)
		next.WaitsFor = []int{1}
		l := f.loopOf(stepOf(plans.ElectLeaders), next)
		f.must(l.finish())
		f.must(l.start())
		expect(t, name+", writes", f.stub.writes, 0)
		f.advance(c.waited)
		l.postpone()
		expect(t, name, l.tasks[0].postponed, c.postponed)
		expect(t, name+", the next one waits", l.tasks[1].blocked, !c.postponed)
		expect(t, name+", counts as a change", l.changed.Equal(f.stub.now), c.postponed)
		expect(t, name+", reported", f.said(EventDeferred) != "", c.postponed)
		l.postpone()
		expect(t, name+", reported again", f.said(EventDeferred), "")
	}
}

func TestWhenARunGivesUp(t *testing.T) {
	const limit = 61*time.Minute + 10*time.Second
	for name, c := range map[string]struct {
		tasks []*task
		idle  time.Duration
		want  string
	}{
		"too long":              {[]*task{{tooLong: true}, {blocked: true}, {status: succeeded}}, 0, "not finish in time"},
		"another one fits":      {[]*task{{tooLong: true}, {}}, 0, ""},
		"too long, at a gate":   {[]*task{{tooLong: true, hold: &Hold{}}}, 0, ""},
		"idle":                  {[]*task{{}}, limit, ""},
		"idle for too long":     {[]*task{{}}, limit + 1, "could not start"},
		"behind a long copy":    {[]*task{{}, {status: submitted}}, limit + 1, ""},
		"behind a stalled copy": {[]*task{{}, {status: submitted, postponed: true}}, limit + 1, "could not start"},
	} {
		f := newFixture(t, "1")
		l := f.loopOf()
		l.tasks = c.tasks
		for _, task := range l.tasks {
			task.kind = &reassign{}
		}
		f.advance(c.idle)
		expectText(t, name, l.checkDeadlines(), c.want)
	}
}

func TestATaskWaitsForAllOfItsEarlierSteps(t *testing.T) {
	steps := []plans.Step{{ID: 1}, {ID: 2}, {ID: 3, WaitsFor: []int{1, 2}, Needs: []int{1, 2}}}
	first := &task{step: &steps[0], move: &plans.Move{}}
	ofTopic := &task{step: &steps[2]}
	ofPartition := &task{step: &steps[2], move: &plans.Move{}}
	started := &task{step: &steps[2], status: submitted}
	d := newDependencies(steps, []*task{first, ofTopic, ofPartition, started})
	first.postponed = true
	d.update()
	expect(t, "missing", ofTopic.unmetNeed, first)
	first.postponed = false
	d.update()
	expect(t, "missing once its gate opens", ofTopic.unmetNeed, nil)
	expect(t, "a task of the topic", ofTopic.blocked, true)
	expect(t, "a task of the partition", ofPartition.blocked, true)
	expect(t, "a task that has started", started.blocked, false)
}

func TestARunEndsWhenOnlyAClosedGateIsLeft(t *testing.T) {
	f := newFixture(t, "1,2 isr=2")
	f.limits.GateTimeout = 60
	l := f.loopOf(stepOf(plans.ElectLeaders))
	f.must(l.carryOut())
	expect(t, "postponed", l.tasks[0].postponed, true)
	expectText(t, "report", f.said(EventGateWaiting), "out of sync")

	changed := l.changed
	f.advance(time.Second)
	f.must(l.finish())
	l.tasks[0].blocked = true
	f.must(l.start())
	expect(t, "last change after an idle round", l.changed, changed)
	expect(t, "the gate of a blocked task", gateOf(l.tasks[0].hold), "open")
}

func TestAGateThatKeepsOpeningAndClosingEndsTheRun(t *testing.T) {
	f := newFixture(t, "1")
	l := f.loopOf()
	flapping := &task{kind: &reassign{}}
	l.tasks = []*task{flapping}
	for range 3 {
		flapping.waitFor(&Hold{lasting: true}, f.view.at)
		l.postpone()
		flapping.waitFor(nil, f.view.at)
		f.advance(30 * time.Minute)
	}
	expectText(t, "the end", l.checkDeadlines(), "could not start")
	expect(t, "reports", strings.Count(f.said(EventDeferred), "Postponed"), 1)
}

func TestWhichAnswersContradictTheView(t *testing.T) {
	for name, c := range map[string]struct {
		view, answer string
		contradicts  bool
	}{
		"the same":                 {"1,2 isr=1", "1,2 isr=1", false},
		"all have caught up":       {"1,2 isr=1", "1,2", false},
		"a move has begun":         {"1,2", "1,2,3 isr=1,2", false},
		"one has fallen behind":    {"1,2", "1,2 isr=1", true},
		"only some have caught up": {"1,2,3 isr=1", "1,2,3 isr=1,2", true},
		"a new replica has failed": {"1,2", "1,2,3,4 isr=1,2,3", true},
	} {
		topic := func(text string) *state.Topic {
			return &state.Topic{Partitions: []state.Partition{parsePartition(text)}}
		}
		expect(t, name, contradictsISRs(topic(c.view), topic(c.answer)), c.contradicts)
	}
}

func TestNoWriteReliesOnAnOutdatedViewOfItsTopic(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"it has grown":         func(f *fixture) { f.setPartitions("1,2", "3,4 isr=3") },
		"it was created again": func(f *fixture) { f.orders.ID = "second" },
	} {
		newer := newFixture(t, "1,2")
		change(newer)
		f := newFixture(t, "1,2")
		f.stub.live = newer.stub.live
		confirmed := confirmedByOthers(f.session, []string{"orders"}, func(topic string) string { return topic })
		expect(t, name, len(confirmed), 0)
	}
}
