package kinds

import (
	"cmp"
	"errors"
	"strings"
	"testing"

	"ballast/apply/event"
	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/health"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/planner/plans"
	"ballast/state"
)

func TestTheStageOfAConfig(t *testing.T) {
	for name, c := range map[string]struct {
		live, silent     string
		change, creation step.Stage
	}{
		"old value":   {"1", "", step.StageNotStarted, step.StageConflict},
		"new value":   {"2", "", step.StageCompleted, step.StageCompleted},
		"third value": {"3", "", step.StageConflict, step.StageConflict},
		"no answer":   {"2", "1,2,3,4,5", step.StageUnknown, step.StageUnknown},
	} {
		f := NewFixture(t, "1,2")
		f.SetConfig(state.RetentionMs, c.live)
		f.Stub.Silent = ParseBrokers(c.silent)
		s := StepTo("", "1,2")
		s.Config = []plans.StepConfig{{Name: state.RetentionMs, Before: new("1"), After: new("2")}}
		stageOf := func(k step.Kind) step.Stage {
			tasks := k.Tasks([]*plans.Step{s})
			f.Must(k.Read(tasks))
			return k.Check(tasks[0]).Stage
		}
		Expect(t, name, stageOf(NewSetConfig(f.Session, f.Job, f.Health, f.Settings)), c.change)
		Expect(t, name+" of a new topic", stageOf(NewCreateTopic(f.Session, f.Health, f.Disks, f.Settings)), c.creation)
	}
}

func TestTheStageAndGateOfNewPartitions(t *testing.T) {
	for live, want := range map[string]struct {
		stage step.Stage
		gate  string
	}{
		"1,2":           {step.StageNotStarted, "open"},
		"1,2 adding=2":  {step.StageNotStarted, "foreign_move"},
		"1":             {step.StageNotStarted, "topic_still"},
		"1,2; 3,4 isr=": {step.StageInProgress, "open"},
		"1,2; 3,4":      {step.StageCompleted, "open"},
		"1,2; 3,5":      {step.StageConflict, "open"},
		"1,2; 3,4; 3,4": {step.StageConflict, "open"},
	} {
		f := NewFixture(t, strings.Split(live, ";")...)
		k := NewAddPartitions(f.Session, f.Health, f.Disks)
		step := StepTo("", "3,4")
		step.Moves[0].Partition = 1
		Expect(t, live, k.Check(TaskOf(k, step)).Stage, want.stage)
		Expect(t, live, GateOf(k.Gate(TaskOf(k, step))), want.gate)
	}
}

func TestTheStageAndGateOfAnElection(t *testing.T) {
	for live, want := range map[string]struct {
		stage step.Stage
		gate  string
	}{
		"1,2":                 {step.StageCompleted, "open"},
		"1,2 isr=2,1":         {step.StageNotStarted, "open"},
		"1,2 isr=2":           {step.StageNotStarted, "in_sync"},
		"1,2 isr=2 offline=1": {step.StageNotStarted, "in_sync, lasting"},
		"1,2,3 adding=3":      {step.StageNotStarted, "foreign_move"},
		"1,3":                 {step.StageConflict, "foreign_move"},
	} {
		f := NewFixture(t, live)
		k := NewElectLeaders(f.Session, f.Health, f.LeaderChanges)
		election := TaskOf(k, StepTo("1,2", "1,2"))
		Expect(t, live, k.Check(election).Stage, want.stage)
		Expect(t, live, GateOf(k.Gate(election)), want.gate)
	}
}

func TestTheStageOfACLs(t *testing.T) {
	acls := []state.ACL{{Principal: "User:a"}, {Principal: "User:b"}}
	for name, c := range map[string]struct {
		shown         []brokerACLs
		grant, revoke step.Stage
	}{
		"all":             {[]brokerACLs{{acls: acls}}, step.StageCompleted, step.StageNotStarted},
		"some":            {[]brokerACLs{{acls: acls[:1]}}, step.StageNotStarted, step.StageNotStarted},
		"none":            {[]brokerACLs{{}}, step.StageNotStarted, step.StageCompleted},
		"one broker lags": {[]brokerACLs{{acls: acls}, {}}, step.StageNotStarted, step.StageNotStarted},
		"no answer":       {[]brokerACLs{{err: errors.New("timeout")}}, step.StageUnknown, step.StageUnknown},
	} {
		k := &ChangeACLs{shown: c.shown}
		change := TaskOf(k, &plans.Step{ACLs: acls})
		Expect(t, name+", grant", k.Check(change).Stage, c.grant)
		k.revokes = true
		Expect(t, name+", revoke", k.Check(change).Stage, c.revoke)
	}
}

func TestEachReasonToKeepATopic(t *testing.T) {
	for why, change := range map[string]func(*Fixture, *plans.Step){
		"no max_bytes":           func(_ *Fixture, s *plans.Step) { s.MaxBytes = nil },
		"no longer shows":        func(f *Fixture, _ *plans.Step) { f.Stub.Live.Topics = nil },
		"created again":          func(f *Fixture, _ *plans.Step) { f.Orders.ID = "second" },
		"configs cannot be read": func(f *Fixture, _ *plans.Step) { f.Orders.Config = nil },
		"uses tiered storage":    func(f *Fixture, _ *plans.Step) { f.SetConfig(state.RemoteStorage, "true") },
		"has no leader":          func(f *Fixture, _ *plans.Step) { f.SetPartitions("1 isr=") },
		"size cannot be read":    func(f *Fixture, _ *plans.Step) { f.Orders.Partitions[0].Size.Known = false },
		"more than max_bytes":    func(f *Fixture, _ *plans.Step) { f.Orders.Partitions[0].Size.Bytes = 1 },
		"may hold records":       func(f *Fixture, _ *plans.Step) { f.Stub.LogOffsets = nil },
		"has records":            func(f *Fixture, _ *plans.Step) { f.Stub.LogOffsets[0] = state.Offsets{Latest: 1} },
	} {
		f := NewFixture(t, "1")
		f.Orders.Partitions[0].Size.Bytes = 0
		f.Stub.LogOffsets = map[int32]state.Offsets{0: {}}
		k := NewDeleteTopic(f.Session, f.Job)
		step := &plans.Step{Topic: "orders", MaxBytes: new(int64(0))}
		Expect(t, "an empty topic", k.Unconsented(step, f.Stub.Live), "")
		change(f, step)
		if got := k.Unconsented(step, f.Stub.Live); !strings.Contains(got, why) {
			t.Errorf("got %q, want %q", got, why)
		}
	}
}

func TestConfigsThatWereNotReadDecideNothing(t *testing.T) {
	f := NewFixture(t, "1,2")
	s := StepTo("", "1,2")
	s.Config = []plans.StepConfig{{Name: state.MinISRConfig, After: new("2")}}
	change := NewSetConfig(f.Session, f.Job, f.Health, f.Settings)
	unread := TaskOf(change, s)
	admitted, err := change.Admit([]*step.Task{unread})
	f.Must(err)
	Expect(t, "admitted", len(admitted), 0)
	Expect(t, "not read", change.Check(unread).Stage, step.StageNotStarted)

	change.shown = map[temporary.Key]session.Reading{OrdersMinISR: {Observed: temporary.Observed{Known: true, Deleted: true}}}
	creation := NewCreateTopic(f.Session, f.Health, f.Disks, f.Settings)
	creation.shown = change.shown
	Expect(t, "a broker lacks the topic", change.Check(unread).Stage, step.StageUnknown)
	Expect(t, "a broker lacks the new topic", creation.Check(unread).Stage, step.StageUnknown)
}

func TestACreatedTopicBelowItsMinISRClosesTheGate(t *testing.T) {
	for name, c := range map[string]struct {
		declared        *string
		inherited, want string
		end             step.Status
	}{
		"declared":            {new("3"), "1", "min_isr", step.Succeeded},
		"enough in sync":      {new("2"), "3", "open", step.Succeeded},
		"inherited":           {nil, "3", "min_isr", step.Succeeded},
		"the creation failed": {new("3"), "3", "open", step.Failed},
	} {
		f := NewFixture(t, "1,2,3")
		for _, b := range f.Initial.Brokers {
			b.Config[state.MinISRConfig] = state.ConfigValue{Value: c.inherited, Source: state.SourceCluster}
		}
		f.Health = health.New(f.Session, f.Job)
		k := NewCreateTopic(f.Session, f.Health, f.Disks, f.Settings)
		s := &plans.Step{Topic: "payments"}
		if c.declared != nil {
			s.Config = []plans.StepConfig{{Name: state.MinISRConfig, After: c.declared}}
		}
		creation := TaskOf(k, s)
		creation.Status = c.end
		f.Must(k.Ended([]*step.Task{creation}))

		partitions := []state.Partition{ParsePartition("1,2,3")}
		f.Stub.Live.Topics = append(f.Stub.Live.Topics, state.Topic{Name: s.Topic, Partitions: partitions})
		f.Advance(0)
		partitions[0] = ParsePartition("1,2,3 isr=1,2")
		f.Advance(0)
		Expect(t, name, GateOf(f.Health.OutageGate(state.TopicPartition{})), c.want)
	}
}

func TestAllowRemoteCoversTieredStorage(t *testing.T) {
	f := NewFixture(t, "1,2")
	k := NewDeleteTopic(f.Session, f.Job)
	step := &plans.Step{Topic: "orders", MaxBytes: new(int64(100)), AllowRemote: true}
	f.SetConfig(state.RemoteStorage, "true")
	Expect(t, "tiered", k.whyNotDeletable(step, f.View.Snapshot), "")
	f.Orders.Config = nil
	Expect(t, "unknown", k.whyNotDeletable(step, f.View.Snapshot), "")
}

func TestNewPartitionsWaitOnlyWhileThatCanHelp(t *testing.T) {
	f := NewFixture(t, "1")
	k := NewAddPartitions(f.Session, f.Health, f.Disks)
	growth := TaskOf(k, StepTo("", "3,4"))
	growth.WaitFor(k.Gate(growth), f.View.At)
	Expect(t, "metadata can lag", GateOf(k.Gate(growth)), "topic_still")
	ExpectText(t, "reason", k.Gate(growth), "orders-0: it has 1 replica")
	f.Advance(state.LagTimeout)
	Expect(t, "later", GateOf(k.Gate(growth)), "topic_still, lasting")
	f.SetPartitions("1,2 adding=2")
	f.Recorded.Moves[Orders0] = plans.Move{}
	Expect(t, "during a move of ours", GateOf(k.Gate(growth)), "topic_still")
	f.SetPartitions()
	Expect(t, "no partitions", k.Check(growth), step.TopicMissing)
}

func TestElectionsWaitForTheirTurn(t *testing.T) {
	f := NewFixture(t, "1,2 isr=2,1")
	f.LeaderChanges.Limit.Count = 1
	k := NewElectLeaders(f.Session, f.Health, f.LeaderChanges)
	election := TaskOf(k, StepTo("1,2", "1,2"))
	f.Admitted(k) // an interval begins with its first election
	for _, want := range []int{1, 0, 1} {
		f.Advance(f.Limits.Elections.Every.Duration() / 2)
		Expect(t, "elections", f.Admitted(k, election, election), want)
	}
	f.View.Alive[1] = false
	Expect(t, "down, but still in the ISR", GateOf(k.Gate(election)), "in_sync")
	f.SetPartitions("3,4")
	election.Turn = step.AwaitsTask
	Expect(t, "before its move", k.Check(election), step.NotStarted)
}

func TestOneBrokerThatLagsDoesNotFailAGrant(t *testing.T) {
	f := NewFixture(t, "1")
	acls := []state.ACL{{Principal: "User:a"}}
	k := NewGrant(f.Session, f.Job)
	grant := TaskOf(k, &plans.Step{ACLs: acls})
	grant.Turn = step.AwaitsTask
	f.Must(k.Read([]*step.Task{grant, {Postponed: true}}))
	Expect(t, "reads before its turn", len(k.shown), 0)
	Expect(t, "before its turn", k.Check(grant), step.NotStarted)

	grant.Turn = step.Next
	grant.Status = step.Submitted
	k.shown = []brokerACLs{{acls: acls}, {}}
	Expect(t, "one broker shows it", k.Check(grant).Stage, step.StageLate)
	k.shown = []brokerACLs{{}, {}}
	Expect(t, "no broker shows it", k.Check(grant).Stage, step.StageNotStarted)
}

func TestADrainGoesOnWithoutACordonThatSomethingKeepsRemoving(t *testing.T) {
	for name, c := range map[string]struct {
		cordon, accepted, isCordoned bool
		atFirst, later               step.Stage
		warning                      string
	}{
		"it is removed":          {true, true, false, step.StageNotStarted, step.StageCompleted, "does not show its cordon"},
		"it stays":               {true, true, true, step.StageCompleted, step.StageCompleted, ""},
		"it was not accepted":    {true, false, false, step.StageNotStarted, step.StageNotStarted, ""},
		"an uncordon is ignored": {false, true, true, step.StageNotStarted, step.StageNotStarted, ""},
	} {
		f := NewFixture(t, "1")
		k := NewCordon(f.Session, f.Disks)
		task := TaskOf(k, &plans.Step{Broker: new(state.BrokerID(1)), Cordon: &c.cordon})
		if c.accepted {
			task.Reply = step.Confirmed
		}
		if c.isCordoned {
			f.Show(cordonKey(task), allLogDirs)
		}
		f.Must(k.Read([]*step.Task{task}))
		Expect(t, name, k.Check(task).Stage, c.atFirst)
		task.MismatchSince = f.View.At
		f.Advance(state.LagTimeout)
		Expect(t, name+", later", k.Check(task).Stage, c.later)
		ExpectText(t, name, f.Said(event.Warning), c.warning)
	}
}

func TestADrainRecordsTheListOfCordonsThatItExtends(t *testing.T) {
	f := NewFixture(t, "1")
	f.AddLogDir(1)
	k := NewCordon(f.Session, f.Disks)
	task := TaskOf(k, &plans.Step{Broker: new(state.BrokerID(1)), Cordon: new(true)})
	f.Show(cordonKey(task), "/b")
	f.Must(k.Read([]*step.Task{task}))
	Expect(t, "admitted", f.Admitted(k, task), 1)
	Expect(t, "record", f.Recorded.Last.Kind, journal.KindCordons)
	Expect(t, "list", f.Recorded.Cordons[1], "/b")
}

func TestAListOfCordonsStaysIfTheLogDirsAreUnknown(t *testing.T) {
	for name, cordon := range map[string]bool{"cordon": true, "uncordon": false} {
		f := NewFixture(t, "1")
		delete(f.Disks.Dirs, 1)
		k := NewCordon(f.Session, f.Disks)
		task := TaskOf(k, &plans.Step{Broker: new(state.BrokerID(1)), Cordon: &cordon})
		f.Show(cordonKey(task), "/a")
		f.Must(k.Read([]*step.Task{task}))
		Expect(t, name, k.Check(task).Stage, step.StageConflict)
	}
}

func TestADemotionOnlyReordersAndElectsAReplicaInSync(t *testing.T) {
	for name, c := range map[string]struct {
		partition       string
		isOurs, isMoved bool
		gate            string
	}{
		"at rest":                       {partition: "1,2"},
		"the demoted broker lags":       {partition: "1,2 isr=2"},
		"the new leader lags":           {partition: "1,2 isr=1", gate: "in_sync"},
		"ballast's move":                {partition: "1,2 adding=1", isOurs: true},
		"another tool's move":           {partition: "1,2 adding=1", gate: "foreign_move"},
		"other replicas":                {partition: "1,2,3", gate: "replicas_changed"},
		"a move that does not show yet": {partition: "1,2", isMoved: true, gate: "replicas_changed"},
	} {
		f := NewFixture(t, c.partition)
		if c.isOurs {
			f.Recorded.Moves[Orders0] = StepTo("2", "1,2").Moves[0]
		}
		if c.isMoved {
			f.Recorded.Outcomes[journal.MoveRequest(plans.Reassign, "orders", 0)] = journal.Accepted
		}
		k := NewDemote(f.Session, f.Job, f.Health, f.LeaderChanges)
		blocker := cmp.Or(k.Gate(k.Tasks([]*plans.Step{StepTo("1,2", "2,1")})[0]), &event.Blocker{})
		Expect(t, name, blocker.Gate, c.gate)
	}
}
