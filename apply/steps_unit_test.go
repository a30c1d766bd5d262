package apply

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/temporary"
	"ballast/plans"
	"ballast/state"
)

func TestTheStageOfAMove(t *testing.T) {
	for live, want := range map[string]struct{ pending, submitted stage }{
		"1,2":                    {stageNotStarted, stageNotStarted},
		"1,2,3 isr=1,2 adding=3": {stageInProgress, stageInProgress},
		"1,2,3 isr=1,2":          {stageCompleted, stageInProgress},
		"1,2,3":                  {stageCompleted, stageCompleted},
		"1,2,4 isr=1,2 adding=4": {stageNotStarted, stageConflict},
		"1,4":                    {stageConflict, stageConflict},
	} {
		f := newFixture(t, live)
		k, m := f.planMove("1,2", "1,2,3")
		expect(t, live+", pending", k.check(m.task).stage, want.pending)
		m.status = submitted
		expect(t, live+", submitted", k.check(m.task).stage, want.submitted)
		f.view.movesUnknown = true
		expect(t, live+", moves unknown", k.check(m.task).stage, stageUnknown)
		expect(t, live+", can be in flight", m.inFlight(f.view), true)
	}
}

func TestTheStageOfAConfig(t *testing.T) {
	for name, c := range map[string]struct {
		live, silent     string
		change, creation stage
	}{
		"old value":   {"1", "", stageNotStarted, stageConflict},
		"new value":   {"2", "", stageCompleted, stageCompleted},
		"third value": {"3", "", stageConflict, stageConflict},
		"no answer":   {"2", "1,2,3,4,5", stageUnknown, stageUnknown},
	} {
		f := newFixture(t, "1,2")
		f.setConfig(state.RetentionMs, c.live)
		f.stub.silent = parseBrokers(c.silent)
		step := stepTo("", "1,2")
		step.Config = []plans.StepConfig{{Name: state.RetentionMs, Before: new("1"), After: new("2")}}
		stageOf := func(k stepKind) stage {
			tasks := k.tasks([]*plans.Step{step})
			f.must(k.read(tasks))
			return k.check(tasks[0]).stage
		}
		expect(t, name, stageOf(&setConfig{basicKind: basicKind{f.run}}), c.change)
		expect(t, name+" of a new topic", stageOf(&createTopic{basicKind: basicKind{f.run}}), c.creation)
	}
}

func TestTheStageAndGateOfNewPartitions(t *testing.T) {
	for live, want := range map[string]struct {
		stage stage
		gate  string
	}{
		"1,2":           {stageNotStarted, "open"},
		"1,2 adding=2":  {stageNotStarted, "foreign_move"},
		"1":             {stageNotStarted, "topic_still"},
		"1,2; 3,4 isr=": {stageInProgress, "open"},
		"1,2; 3,4":      {stageCompleted, "open"},
		"1,2; 3,5":      {stageConflict, "open"},
		"1,2; 3,4; 3,4": {stageConflict, "open"},
	} {
		k := &addPartitions{basicKind{newFixture(t, strings.Split(live, ";")...).run}}
		step := stepTo("", "3,4")
		step.Moves[0].Partition = 1
		expect(t, live, k.check(taskOf(k, step)).stage, want.stage)
		expect(t, live, gateOf(k.gate(taskOf(k, step))), want.gate)
	}
}

func TestTheStageAndGateOfAnElection(t *testing.T) {
	for live, want := range map[string]struct {
		stage stage
		gate  string
	}{
		"1,2":                 {stageCompleted, "open"},
		"1,2 isr=2,1":         {stageNotStarted, "open"},
		"1,2 isr=2":           {stageNotStarted, "in_sync"},
		"1,2 isr=2 offline=1": {stageNotStarted, "in_sync, lasting"},
		"1,2,3 adding=3":      {stageNotStarted, "foreign_move"},
		"1,3":                 {stageConflict, "foreign_move"},
	} {
		k := &electLeaders{basicKind{newFixture(t, live).run}}
		election := taskOf(k, stepTo("1,2", "1,2"))
		expect(t, live, k.check(election).stage, want.stage)
		expect(t, live, gateOf(k.gate(election)), want.gate)
	}
}

func TestTheStageOfACLs(t *testing.T) {
	acls := []state.ACL{{Principal: "User:a"}, {Principal: "User:b"}}
	for name, c := range map[string]struct {
		shown         []brokerACLs
		grant, revoke stage
	}{
		"all":             {[]brokerACLs{{acls: acls}}, stageCompleted, stageNotStarted},
		"some":            {[]brokerACLs{{acls: acls[:1]}}, stageNotStarted, stageNotStarted},
		"none":            {[]brokerACLs{{}}, stageNotStarted, stageCompleted},
		"one broker lags": {[]brokerACLs{{acls: acls}, {}}, stageNotStarted, stageNotStarted},
		"no answer":       {[]brokerACLs{{err: errors.New("timeout")}}, stageUnknown, stageUnknown},
	} {
		k := &changeACLs{shown: c.shown}
		change := taskOf(k, &plans.Step{ACLs: acls})
		expect(t, name+", grant", k.check(change).stage, c.grant)
		k.revokes = true
		expect(t, name+", revoke", k.check(change).stage, c.revoke)
	}
}

func TestEachReasonToKeepATopic(t *testing.T) {
	for why, change := range map[string]func(*fixture, *plans.Step){
		"no max_bytes":           func(_ *fixture, s *plans.Step) { s.MaxBytes = nil },
		"no longer shows":        func(f *fixture, _ *plans.Step) { f.stub.live.Topics = nil },
		"created again":          func(f *fixture, _ *plans.Step) { f.orders.ID = "second" },
		"configs cannot be read": func(f *fixture, _ *plans.Step) { f.orders.Config = nil },
		"uses tiered storage":    func(f *fixture, _ *plans.Step) { f.setConfig(state.RemoteStorage, "true") },
		"has no leader":          func(f *fixture, _ *plans.Step) { f.setPartitions("1 isr=") },
		"size cannot be read":    func(f *fixture, _ *plans.Step) { f.orders.Partitions[0].Size.Known = false },
		"more than max_bytes":    func(f *fixture, _ *plans.Step) { f.orders.Partitions[0].Size.Bytes = 1 },
		"may hold records":       func(f *fixture, _ *plans.Step) { f.stub.offsets = nil },
		"has records":            func(f *fixture, _ *plans.Step) { f.stub.offsets[0] = state.Offsets{Latest: 1} },
	} {
		f := newFixture(t, "1")
		f.orders.Partitions[0].Size.Bytes = 0
		f.stub.offsets = map[int32]state.Offsets{0: {}}
		k := &deleteTopic{basicKind{f.run}}
		step := &plans.Step{Topic: "orders", MaxBytes: new(int64(0))}
		expect(t, "an empty topic", k.unconsented(step, f.stub.live), "")
		change(f, step)
		if got := k.unconsented(step, f.stub.live); !strings.Contains(got, why) {
			t.Errorf("got %q, want %q", got, why)
		}
	}
}

func TestATaskStartsOnlyOnWhatThePlanAssumes(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fixture, *task)
		ready  int
		later  taskStatus
	}{
		"as assumed":        {func(*fixture, *task) {}, 1, pending},
		"blocked":           {func(_ *fixture, t *task) { t.blocked = true }, 0, pending},
		"just tried":        {func(f *fixture, t *task) { t.nextTry = f.view.at.Add(time.Second) }, 0, pending},
		"unanswered":        {func(_ *fixture, t *task) { t.status = submitted }, 0, pending},
		"not in metadata":   {func(f *fixture, _ *task) { f.view.unconfirmed["orders"] = true }, 0, pending},
		"created again":     {func(f *fixture, _ *task) { f.orders.ID = "second" }, 0, failed},
		"moved by somebody": {func(f *fixture, _ *task) { f.setPartitions("1,4") }, 0, failed},
	} {
		f := newFixture(t, "1,2")
		k, m := f.planMove("1,2", "1,3")
		sibling := &task{address: m.address}
		l := &loop{run: f.run, tasks: []*task{m.task, sibling}}
		c.change(f, m.task)
		l.updateStatus(m.task, l.check(m.task))
		expect(t, name+", ready", len(l.ready(&queue{k, []*task{m.task}})), c.ready)
		expect(t, name+", ended by one answer", m.finished(), false)
		f.advance(metadataGracePeriod)
		l.updateStatus(m.task, l.check(m.task))
		expect(t, name+", later", m.status, c.later)
		expect(t, name+", another task of the topic", sibling.status, c.later)
	}
}

func TestATaskWaitsForEarlierOnes(t *testing.T) {
	for name, c := range map[string]struct {
		earlier           task
		ifAfter, ifNeeded bool
	}{
		"in progress":       {task{status: submitted}, true, true},
		"succeeded":         {task{status: succeeded}, false, false},
		"failed":            {task{status: failed}, false, true},
		"postponed":         {task{postponed: true}, false, true},
		"same partition":    {task{move: &plans.Move{}}, true, true},
		"another partition": {task{move: &plans.Move{Partition: 1}}, false, false},
	} {
		steps := []plans.Step{{ID: 1}, {ID: 2, WaitsFor: []int{1}}, {ID: 3, WaitsFor: []int{1}, Needs: []int{1}}}
		c.earlier.step = &steps[0]
		after := &task{step: &steps[1], move: &plans.Move{}}
		needs := &task{step: &steps[2], move: &plans.Move{}}
		newDependencies(steps, []*task{&c.earlier, after, needs}).update()
		expect(t, name+", comes after it", after.blocked, c.ifAfter)
		expect(t, name+", needs it", needs.blocked, c.ifNeeded)
	}
}

func TestTheStageAndGateOfAMoveBetweenLogDirs(t *testing.T) {
	type scene struct {
		*fixture
		broker *dirBroker
		to     *logDir
		log    replicaLog
	}
	for name, c := range map[string]struct {
		change func(*scene)
		stage  stage
		gate   string // if it has not started
	}{
		"as planned":        {func(*scene) {}, stageNotStarted, "open"},
		"being reassigned":  {func(s *scene) { s.setPartitions("1,2 adding=2") }, stageNotStarted, "foreign_move"},
		"cordoned":          {func(s *scene) { s.to.Cordoned = true }, stageNotStarted, "disk"},
		"full":              {func(s *scene) { s.to.Usable = state.KnownSize(1) }, stageNotStarted, "disk"},
		"unhealthy cluster": {func(s *scene) { s.health.unhealthy = &Hold{Gate: "offline"} }, stageNotStarted, "offline"},
		"no answer":         {func(s *scene) { s.broker.answered = false }, stageUnknown, ""},
		"moving":            {func(s *scene) { s.log.future = s.to }, stageInProgress, ""},
		"arrived":           {func(s *scene) { s.log.dir = s.to }, stageCompleted, ""},
		"deleted":           {func(s *scene) { s.view.Topics = nil }, stageConflict, ""},
		"on another broker": {func(s *scene) { s.setPartitions("2") }, stageConflict, ""},
		"target has failed": {func(s *scene) { s.to.Offline = true }, stageConflict, ""},
		"source has failed": {func(s *scene) { s.log.dir = nil }, stageConflict, ""},
		"moving elsewhere":  {func(s *scene) { s.log.future = &logDir{} }, stageConflict, ""},
		"moved elsewhere":   {func(s *scene) { s.log.dir = &logDir{} }, stageConflict, ""},
	} {
		f := newFixture(t, "1")
		f.disks.store(nil, state.BrokerLogDirs{Broker: 1, Dirs: []state.LogDir{{Path: "/a"}, {Path: "/b"}}})
		k := &moveLogDir{basicKind: basicKind{f.run}}
		m := taskOf(k, &plans.Step{LogDirMoves: []plans.LogDirMove{{TopicPartition: orders0, Broker: 1, From: "/a", To: "/b"}}})
		k.byTask[m].size = 100
		s := &scene{f, k.brokers[1], f.disks.dir(1, "/b"), replicaLog{dir: f.disks.dir(1, "/a")}}
		s.broker.answered = true
		c.change(s)
		f.disks.logs[replica{orders0, 1}] = s.log
		expect(t, name, k.check(m).stage, c.stage)
		if c.stage == stageNotStarted {
			expect(t, name, gateOf(k.gate(m)), c.gate)
		}
	}
}

func TestConfigsThatWereNotReadDecideNothing(t *testing.T) {
	f := newFixture(t, "1,2")
	step := stepTo("", "1,2")
	step.Config = []plans.StepConfig{{Name: state.MinISRConfig, After: new("2")}}
	change := &setConfig{basicKind: basicKind{f.run}}
	unread := taskOf(change, step)
	admitted, err := change.admit([]*task{unread})
	f.must(err)
	expect(t, "admitted", len(admitted), 0)
	expect(t, "not read", change.check(unread).stage, stageNotStarted)

	change.shown = map[temporary.Key]reading{ordersMinISR: {Observed: temporary.Observed{Known: true, Deleted: true}}}
	creation := &createTopic{change.basicKind, change.shown}
	expect(t, "a broker lacks the topic", change.check(unread).stage, stageUnknown)
	expect(t, "a broker lacks the new topic", creation.check(unread).stage, stageUnknown)
}

func TestTheStagesOfAMissingTopic(t *testing.T) {
	for kind, want := range map[plans.Kind]finding{
		plans.CreateTopic:   notStarted,
		plans.DeleteTopic:   completed,
		plans.SetConfig:     topicMissing,
		plans.AddPartitions: topicMissing,
		plans.Reassign:      topicMissing,
		plans.ElectLeaders:  topicMissing,
	} {
		f := newFixture(t, "1,2")
		l := f.loopOf(stepOf(kind))
		f.view.Topics = nil
		expect(t, string(kind), l.check(l.tasks[0]), want)
	}
}

func TestATopicIsNeverDeletedTwice(t *testing.T) {
	f := newFixture(t, "1,2")
	l := f.loopOf(stepOf(plans.DeleteTopic))
	deletion := l.tasks[0]
	deletion.ours = true
	expect(t, "it still shows", l.check(deletion), notStarted)
	f.orders.ID = "second"
	expect(t, "created again after the request", l.check(deletion), completed)
	deletion.ours = false
	expect(t, "created again before it", l.check(deletion), recreated)
}

func TestAllowRemoteCoversTieredStorage(t *testing.T) {
	f := newFixture(t, "1,2")
	k := &deleteTopic{basicKind{f.run}}
	step := &plans.Step{MaxBytes: new(int64(100)), AllowRemote: true}
	f.setConfig(state.RemoteStorage, "true")
	expect(t, "tiered", k.whyKept(step, f.orders), "")
	f.orders.Config = nil
	expect(t, "unknown", k.whyKept(step, f.orders), "")
}

func TestATopicIsCreatedWithItsReplicasAndOverrides(t *testing.T) {
	f := newFixture(t, "1,3")
	step := stepOf(plans.CreateTopic)
	step.Config = []plans.StepConfig{{Name: "a", After: new("1")}, {Name: "b"}}
	l := f.loopOf(step)
	expectText(t, "created by a client", l.check(l.tasks[0]).why, "partition 0 is on [1 3]")
	f.view.Topics = nil
	f.must(l.finish())
	f.must(l.start())
	expectText(t, "replicas", f.stub.last, "[[1 2]]")
	expectText(t, "configs", f.stub.last, "map[a:1]")
}

func TestNewPartitionsWaitOnlyWhileThatCanHelp(t *testing.T) {
	f := newFixture(t, "1")
	k := &addPartitions{basicKind{f.run}}
	growth := taskOf(k, stepTo("", "3,4"))
	growth.waitFor(k.gate(growth), f.view.at)
	expect(t, "metadata can lag", gateOf(k.gate(growth)), "topic_still")
	f.advance(metadataGracePeriod)
	expect(t, "later", gateOf(k.gate(growth)), "topic_still, lasting")
	f.setPartitions("1,2 adding=2")
	f.journalState.Moves[orders0] = plans.Move{}
	expect(t, "during a move of ours", gateOf(k.gate(growth)), "topic_still")
	f.setPartitions()
	expect(t, "no partitions", k.check(growth), topicMissing)
}

func TestElectionsWaitForTheirTurn(t *testing.T) {
	f := newFixture(t, "1,2 isr=2,1")
	f.leaderChanges.limit.Count = 1
	k := &electLeaders{basicKind{f.run}}
	election := taskOf(k, stepTo("1,2", "1,2"))
	f.admitted(k) // an interval begins with its first election
	for _, want := range []int{1, 0, 1} {
		f.advance(f.limits.Elections.Every.Duration() / 2)
		expect(t, "elections", f.admitted(k, election, election), want)
	}
	f.view.alive[1] = false
	expect(t, "down, but still in the ISR", gateOf(k.gate(election)), "in_sync")
	f.setPartitions("3,4")
	election.blocked = true
	expect(t, "before its move", k.check(election), notStarted)
}

func TestACLsAreSentAndTheirErrorsReported(t *testing.T) {
	acls := []state.ACL{{Principal: "User:a"}, {Principal: "User:b"}}
	for kind, want := range map[plans.Kind]string{plans.Grant: "[+User:a +User:b]", plans.Revoke: "[-User:a -User:b]"} {
		f := newFixture(t, "1")
		l := f.loopOf(plans.Step{Kind: kind, ACLs: acls})
		checks := preflight{run: f.run, kinds: newKinds(f.run)}
		expectText(t, "without an authorizer", checks.preconditions(), "no authorizer")
		f.stub.access = state.Access{Authorizer: true, ACLs: acls[:1]}
		f.must(checks.preconditions())
		f.stub.answer = kafkaError(kerr.PolicyViolation)
		f.must(l.carryOut())
		expectText(t, "request", f.stub.last, want)
		expectText(t, "failure", l.tasks[0].failure, "POLICY")
	}
}

func TestOneBrokerThatLagsDoesNotFailAGrant(t *testing.T) {
	f := newFixture(t, "1")
	acls := []state.ACL{{Principal: "User:a"}}
	k := &changeACLs{basicKind: basicKind{f.run}}
	grant := taskOf(k, &plans.Step{ACLs: acls})
	grant.blocked = true
	f.must(k.read([]*task{grant, {postponed: true}}))
	expect(t, "reads before its turn", len(k.shown), 0)
	expect(t, "before its turn", k.check(grant), notStarted)

	grant.blocked = false
	grant.status = submitted
	k.shown = []brokerACLs{{acls: acls}, {}}
	expect(t, "at first", k.check(grant), notStarted)
	f.advance(metadataGracePeriod)
	expect(t, "later", k.check(grant).stage, stageUnknown)
	k.shown = []brokerACLs{{}, {}}
	expect(t, "no broker shows it", k.check(grant), notStarted)
}
