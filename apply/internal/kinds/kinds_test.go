package kinds

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
		"old value":   {live: "1", change: step.StageNotStarted, creation: step.StageConflict},
		"new value":   {live: "2", change: step.StageCompleted, creation: step.StageCompleted},
		"third value": {live: "3", change: step.StageConflict, creation: step.StageConflict},
		"no response": {live: "2", silent: "1,2,3,4,5", change: step.StageUnknown, creation: step.StageUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2")
			f.SetConfig(state.RetentionMs, c.live)
			f.Stub.Silent = ParseBrokers(c.silent)
			s := StepTo("", "1,2")
			s.Config = []plans.StepConfig{{Name: state.RetentionMs, Before: new("1"), After: new("2")}}
			stageOf := func(k step.Kind) step.Stage {
				tasks := k.Tasks([]*plans.Step{s})
				require.NoError(t, k.Read(tasks))
				return k.Check(tasks[0]).Stage
			}
			assert.Equal(t, c.change, stageOf(NewSetConfig(f.Session, f.Spec, f.Health, f.Settings)))
			assert.Equal(t, c.creation, stageOf(NewCreateTopic(f.Session, f.Health, f.Disks, f.Settings)), "of a new topic")
		})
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
		t.Run(live, func(t *testing.T) {
			f := NewFixture(t, strings.Split(live, ";")...)
			k := NewAddPartitions(f.Session, f.Health, f.Disks)
			step := StepTo("", "3,4")
			step.Moves[0].Partition = 1
			assert.Equal(t, want.stage, k.Check(TaskOf(k, step)).Stage)
			assert.Equal(t, want.gate, GateOf(k.Gate(TaskOf(k, step))))
		})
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
		"1,2 isr=2 offline=1": {step.StageNotStarted, "in_sync, permanent"},
		"1,2,3 adding=3":      {step.StageNotStarted, "foreign_move"},
		"1,3":                 {step.StageConflict, "foreign_move"},
	} {
		t.Run(live, func(t *testing.T) {
			f := NewFixture(t, live)
			k := NewElectLeaders(f.Session, f.Health, f.LeaderChanges)
			election := TaskOf(k, StepTo("1,2", "1,2"))
			assert.Equal(t, want.stage, k.Check(election).Stage)
			assert.Equal(t, want.gate, GateOf(k.Gate(election)))
		})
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
		"no response":     {[]brokerACLs{{err: errors.New("timeout")}}, step.StageUnknown, step.StageUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			k := &ChangeACLs{shown: c.shown}
			change := TaskOf(k, &plans.Step{ACLs: acls})
			assert.Equal(t, c.grant, k.Check(change).Stage, "grant")
			k.revokes = true
			assert.Equal(t, c.revoke, k.Check(change).Stage, "revoke")
		})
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
		t.Run(why, func(t *testing.T) {
			f := NewFixture(t, "1")
			f.Orders.Partitions[0].Size.Bytes = 0
			f.Stub.LogOffsets = map[int32]state.Offsets{0: {}}
			k := NewDeleteTopic(f.Session, f.Spec)
			step := &plans.Step{Topic: "orders", MaxBytes: new(int64(0))}
			assert.Empty(t, k.Unconsented(step, f.Stub.Live), "an empty topic")
			change(f, step)
			assert.Contains(t, k.Unconsented(step, f.Stub.Live), why)
		})
	}
}

func TestConfigsThatWereNotReadDecideNothing(t *testing.T) {
	f := NewFixture(t, "1,2")
	s := StepTo("", "1,2")
	s.Config = []plans.StepConfig{{Name: state.MinISRConfig, After: new("2")}}
	change := NewSetConfig(f.Session, f.Spec, f.Health, f.Settings)
	unread := TaskOf(change, s)
	admitted, err := change.Admit([]*step.Task{unread})
	require.NoError(t, err)
	assert.Empty(t, admitted)
	assert.Equal(t, step.StageNotStarted, change.Check(unread).Stage, "not read")

	change.shown = map[temporary.Key]session.Reading{
		OrdersMinISR: {Observed: temporary.Observed{Known: true, Deleted: true}},
	}
	creation := NewCreateTopic(f.Session, f.Health, f.Disks, f.Settings)
	creation.shown = change.shown
	assert.Equal(t, step.StageUnknown, change.Check(unread).Stage, "a broker lacks the topic")
	assert.Equal(t, step.StageUnknown, creation.Check(unread).Stage, "a broker lacks the new topic")
}

func TestACreatedTopicBelowItsMinISRClosesTheGate(t *testing.T) {
	for name, c := range map[string]struct {
		declared        *string
		inherited, want string
		end             step.Status
	}{
		"declared":            {declared: new("3"), inherited: "1", want: "min_isr", end: step.Succeeded},
		"enough in sync":      {declared: new("2"), inherited: "3", want: "open", end: step.Succeeded},
		"inherited":           {inherited: "3", want: "min_isr", end: step.Succeeded},
		"the creation failed": {declared: new("3"), inherited: "3", want: "open", end: step.Failed},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2,3")
			for _, b := range f.Initial.Brokers {
				b.Config[state.MinISRConfig] = state.ConfigValue{Value: c.inherited, Source: state.SourceCluster}
			}
			f.Health = health.New(f.Session, f.Spec)
			k := NewCreateTopic(f.Session, f.Health, f.Disks, f.Settings)
			s := &plans.Step{Topic: "payments"}
			if c.declared != nil {
				s.Config = []plans.StepConfig{{Name: state.MinISRConfig, After: c.declared}}
			}
			creation := TaskOf(k, s)
			creation.Status = c.end
			require.NoError(t, k.Ended([]*step.Task{creation}))

			partitions := []state.Partition{ParsePartition("1,2,3")}
			f.Stub.Live.Topics = append(f.Stub.Live.Topics, state.Topic{Name: s.Topic, Partitions: partitions})
			f.Advance(0)
			partitions[0] = ParsePartition("1,2,3 isr=1,2")
			f.Advance(0)
			assert.Equal(t, c.want, GateOf(f.Health.OutageGate(state.TopicPartition{})))
		})
	}
}

func TestAllowRemoteCoversTieredStorage(t *testing.T) {
	f := NewFixture(t, "1,2")
	k := NewDeleteTopic(f.Session, f.Spec)
	step := &plans.Step{Topic: "orders", MaxBytes: new(int64(100)), AllowRemote: true}
	f.SetConfig(state.RemoteStorage, "true")
	assert.Empty(t, k.whyNotDeletable(step, f.View.Snapshot), "tiered")
	f.Orders.Config = nil
	assert.Empty(t, k.whyNotDeletable(step, f.View.Snapshot), "unknown")
}

func TestNewPartitionsWaitOnlyWhileThatCanHelp(t *testing.T) {
	f := NewFixture(t, "1")
	k := NewAddPartitions(f.Session, f.Health, f.Disks)
	growth := TaskOf(k, StepTo("", "3,4"))
	growth.WaitFor(k.Gate(growth), f.View.At)
	assert.Equal(t, "topic_still", GateOf(k.Gate(growth)), "metadata can lag")
	assert.Contains(t, fmt.Sprint(k.Gate(growth)), "orders-0: it has 1 replica", "reason")
	f.Advance(state.LagTimeout)
	assert.Equal(t, "topic_still, permanent", GateOf(k.Gate(growth)), "later")
	f.SetPartitions("1,2 adding=2")
	f.Recorded.Moves[Orders0] = plans.Move{}
	assert.Equal(t, "topic_still", GateOf(k.Gate(growth)), "during a move of ours")
	f.SetPartitions()
	assert.Equal(t, step.TopicMissing, k.Check(growth), "no partitions")
}

func TestElectionsWaitForTheirTurn(t *testing.T) {
	f := NewFixture(t, "1,2 isr=2,1")
	f.LeaderChanges.Limit.Count = 1
	k := NewElectLeaders(f.Session, f.Health, f.LeaderChanges)
	election := TaskOf(k, StepTo("1,2", "1,2"))
	f.Admitted(k) // an interval begins with its first election
	for _, want := range []int{1, 0, 1} {
		f.Advance(f.Limits.Elections.Every.Duration() / 2)
		assert.Equal(t, want, f.Admitted(k, election, election), "elections")
	}
	f.View.Alive[1] = false
	assert.Equal(t, "in_sync", GateOf(k.Gate(election)), "down, but still in the ISR")
	f.SetPartitions("3,4")
	election.AwaitsTask = true
	assert.Equal(t, step.NotStarted, k.Check(election), "before its move")
}

func TestOneBrokerThatLagsDoesNotFailAGrant(t *testing.T) {
	f := NewFixture(t, "1")
	acls := []state.ACL{{Principal: "User:a"}}
	k := NewGrant(f.Session, f.Spec)
	grant := TaskOf(k, &plans.Step{ACLs: acls})
	grant.AwaitsTask = true
	require.NoError(t, k.Read([]*step.Task{grant, {Postponed: true}}))
	assert.Empty(t, k.shown, "reads before its turn")
	assert.Equal(t, step.NotStarted, k.Check(grant), "before its turn")

	grant.AwaitsTask = false
	grant.Status = step.Submitted
	k.shown = []brokerACLs{{acls: acls}, {}}
	assert.Equal(t, step.StageLate, k.Check(grant).Stage, "one broker shows it")
	k.shown = []brokerACLs{{}, {}}
	assert.Equal(t, step.StageNotStarted, k.Check(grant).Stage, "no broker shows it")
}

func TestADrainGoesOnWithoutACordonThatSomethingKeepsRemoving(t *testing.T) {
	for name, c := range map[string]struct {
		cordon, accepted, isCordoned bool
		atFirst, later               step.Stage
		warning                      string
	}{
		"it is removed": {
			cordon:   true,
			accepted: true,
			atFirst:  step.StageNotStarted,
			later:    step.StageCompleted,
			warning:  "does not show its cordon",
		},
		"it stays": {
			cordon:     true,
			accepted:   true,
			isCordoned: true,
			atFirst:    step.StageCompleted,
			later:      step.StageCompleted,
		},
		"it was not accepted": {cordon: true, atFirst: step.StageNotStarted, later: step.StageNotStarted},
		"an uncordon is ignored": {
			accepted: true, isCordoned: true, atFirst: step.StageNotStarted, later: step.StageNotStarted,
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1")
			k := NewCordon(f.Session, f.Disks)
			task := TaskOf(k, &plans.Step{Broker: new(state.BrokerID(1)), Cordon: &c.cordon})
			if c.accepted {
				task.Reply = step.Confirmed
			}
			if c.isCordoned {
				f.Show(cordonKey(task), allLogDirs)
			}
			require.NoError(t, k.Read([]*step.Task{task}))
			assert.Equal(t, c.atFirst, k.Check(task).Stage)
			task.MismatchSince = f.View.At
			f.Advance(state.LagTimeout)
			assert.Equal(t, c.later, k.Check(task).Stage, "later")
			if got := f.Said(event.Warning); c.warning == "" {
				assert.Empty(t, got)
			} else {
				assert.Contains(t, got, c.warning)
			}
		})
	}
}

func TestADrainRecordsTheListOfCordonsThatItExtends(t *testing.T) {
	f := NewFixture(t, "1")
	f.AddLogDir(1)
	k := NewCordon(f.Session, f.Disks)
	task := TaskOf(k, &plans.Step{Broker: new(state.BrokerID(1)), Cordon: new(true)})
	f.Show(cordonKey(task), "/b")
	require.NoError(t, k.Read([]*step.Task{task}))
	assert.Equal(t, 1, f.Admitted(k, task))
	assert.Equal(t, journal.KindCordons, f.Recorded.Last.Kind)
	assert.Equal(t, "/b", f.Recorded.Cordons[1], "list")
}

func TestAListOfCordonsStaysIfTheLogDirsAreUnknown(t *testing.T) {
	for name, cordon := range map[string]bool{"cordon": true, "uncordon": false} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1")
			delete(f.Disks.Dirs, 1)
			k := NewCordon(f.Session, f.Disks)
			task := TaskOf(k, &plans.Step{Broker: new(state.BrokerID(1)), Cordon: &cordon})
			f.Show(cordonKey(task), "/a")
			require.NoError(t, k.Read([]*step.Task{task}))
			assert.Equal(t, step.StageConflict, k.Check(task).Stage)
		})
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
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, c.partition)
			if c.isOurs {
				f.Recorded.Moves[Orders0] = StepTo("2", "1,2").Moves[0]
			}
			if c.isMoved {
				f.Recorded.Outcomes[journal.MoveRequest(plans.Reassign, "orders", 0)] = journal.Accepted
			}
			k := NewDemote(f.Session, f.Spec, f.Health, f.LeaderChanges)
			blocker := cmp.Or(k.Gate(k.Tasks([]*plans.Step{StepTo("1,2", "2,1")})[0]), &event.Blocker{})
			assert.Equal(t, c.gate, blocker.Gate)
		})
	}
}
