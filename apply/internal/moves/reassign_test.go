package moves

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	"ballast/apply/internal/disks"
	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// copyFixture is a fixture whose plan copies orders-0 to broker 3, without a throttle. That broker
// has the log dirs "/a" and "/b".
type copyFixture struct {
	*Fixture
	kind *Reassign
	move *move
	a, b *disks.LogDir
}

var newReplica = disks.ReplicaOf(Orders0, 3)

func newCopyFixture(t *testing.T) *copyFixture {
	f := &copyFixture{Fixture: NewFixture(t, "1,2")}
	f.Limits.Throttle = config.Throttle{}
	f.a, f.b = f.AddLogDir(3)
	f.kind, f.move = planMove(f.Fixture, "1,2", "1,2,3")
	f.kind.space.refresh()
	return f
}

// start sends the move, and takes a reading that shows its copy in "/a".
func (f *copyFixture) start() {
	f.Send(f.kind, f.move.Task)
	f.SetPartitions("1,2,3 isr=1,2 adding=3")
	f.Advance(time.Second)
	f.Disks.Logs[newReplica] = disks.ReplicaLog{Dir: f.a}
	f.kind.meter.measured = f.View.At
	f.kind.space.refresh()
	f.Stub.Writes = 0
}

func TestAMoveStartsOnlyIfItIsKnownToFit(t *testing.T) {
	for name, c := range map[string]struct {
		change          func(*copyFixture)
		gate            string
		starts, choices int
	}{
		"fits":                 {func(*copyFixture) {}, "open", 1, 1},
		"Kafka chooses":        {func(f *copyFixture) { f.Stub.Old = true }, "open", 1, 0},
		"the choice fails":     {func(f *copyFixture) { f.Stub.Answer = errors.New("timeout") }, "open", 0, 1},
		"no log dirs at all":   {func(f *copyFixture) { clear(f.Disks.Dirs) }, "open", 1, 0},
		"none of the receiver": {func(f *copyFixture) { delete(f.Disks.Dirs, 3) }, "unknown", 0, 0},
		"a silent receiver":    {func(f *copyFixture) { f.kind.meter.unresponsive[3] = f.View.At }, "unknown", 0, 0},
		"no size":              {func(f *copyFixture) { clear(f.kind.meter.sizes) }, "unknown", 0, 0},
		"it has grown":         {func(f *copyFixture) { f.kind.meter.sizes[Orders0] = 999 }, "disk", 0, 0},
	} {
		f := newCopyFixture(t)
		c.change(f)
		Expect(t, name, GateOf(f.kind.Gate(f.move.Task)), c.gate)
		Expect(t, name+", not ready", f.Admitted(f.kind), 0)
		Expect(t, name+", starts", f.Admitted(f.kind, f.move.Task), c.starts)
		Expect(t, name+", choices of a log dir", f.Stub.Writes, c.choices)
		Expect(t, name+", leader changes", f.LeaderChanges.Used, 0)
	}
}

func TestTwoMovesDoNotGetTheSameSpace(t *testing.T) {
	f := NewFixture(t, "1,2", "1,2")
	f.Limits.Throttle = config.Throttle{}
	f.Disks.Dirs[3][0].Usable.Bytes = 200
	second := StepTo("1,2", "1,3")
	second.Moves[0].Partition = 1
	k := newReassign(f)
	tasks := k.Tasks([]*plans.Step{StepTo("1,2", "1,3"), second})
	k.space.refresh()
	Expect(t, "starts", f.Admitted(k, tasks...), 1)
	f.Must(k.Ended(nil))
	Expect(t, "claims if no request follows", len(f.Disks.Claims), 0)

	tasks[0].Status = step.Submitted
	f.Advance(0)
	f.Must(k.Ended(nil))
	_, _, blocker := k.space.chooseLogDirs(k.queue.front[1])
	Expect(t, "room during the first copy", GateOf(blocker), "disk")
	Expect(t, "gate during the first copy", GateOf(k.Gate(tasks[1])), "open")
	f.SetPartitions("1,3", "1,2")
	f.Advance(0)
	f.Must(k.Ended(nil))
	Expect(t, "gate after it", GateOf(k.Gate(tasks[1])), "disk")
	f.View.Alive[3] = false
	Expect(t, "health comes first", GateOf(k.Gate(tasks[1])), "targets_alive")
}

func TestAMoveStartsOnlyUnderItsThrottleAndItsHold(t *testing.T) {
	f := NewFixture(t, "1")
	f.MinISRHolds["orders"] = &plans.TemporaryMinISR{Value: 1, Before: 2}
	k, m := planMove(f, "1", "2")
	k.space.refresh()
	Expect(t, "the hold before its turn", WantedBy(k, OrdersMinISR), "restore")
	Expect(t, "at first", f.Admitted(k, m.Task), 0)
	Expect(t, "the hold", WantedBy(k, OrdersMinISR), "1")
	Expect(t, "the list", WantedBy(k, temporary.TopicKey("orders", state.FollowerList)), "0:2")
	f.Provide(k)
	f.Advance(0)
	Expect(t, "once they show", f.Admitted(k, m.Task), 1)
	Expect(t, "leader changes", f.LeaderChanges.Used, 1)

	// Broker 1 stops answering, so the temporary min ISR cannot be confirmed after it changes.
	f.Stub.Silent = ParseBrokers("1")
	wanted := temporary.Wanted{}
	k.Temporary(wanted)
	for _, value := range []string{"2", "1"} {
		wanted[OrdersMinISR] = temporary.Want{Value: value, Brokers: ParseBrokers("1")}
		f.Must(f.Settings.Reconcile(wanted))
	}
	f.Stub.Silent = nil
	f.Advance(time.Minute)
	Expect(t, "an unconfirmed hold", f.Admitted(k, m.Task), 0)
	Expect(t, "its gate", GateOf(k.Gate(m.Task)), "min_isr_hold")
	m.Postponed = true
	Expect(t, "postponed for the hold", WantedBy(k, OrdersMinISR), "1")

	next, _ := planMove(f, "1", "2")
	Expect(t, "in the next run", WantedBy(next, OrdersMinISR), "1")
	f.SetPartitions("1,2")
	k, m = planMove(f, "1,2", "1,3")
	Expect(t, "a move that needs no hold", WantedBy(k, OrdersMinISR), "restore")
	Expect(t, "its gate", GateOf(k.Gate(m.Task)), "open")
}

func TestWhenACopyIsRedirectedToAnotherLogDir(t *testing.T) {
	for name, c := range map[string]struct {
		// chosen is the log dir that ballast chose, or "" if an earlier run started the copy.
		chosen     string
		change     func(*copyFixture)
		redirected bool
	}{
		"as chosen":              {"/a", func(*copyFixture) {}, false},
		"as chosen, but full":    {"/a", func(f *copyFixture) { f.a.Usable.Bytes = 99 }, false},
		"not as chosen":          {"/b", func(*copyFixture) {}, true},
		"the choice is full":     {"/b", func(f *copyFixture) { f.b.Usable.Bytes = 99 }, false},
		"the choice is cordoned": {"/b", func(f *copyFixture) { f.b.Cordoned = true }, false},
		"old brokers":            {"/b", func(f *copyFixture) { f.Stub.Old = true }, false},
		"no new reading":         {"/b", func(f *copyFixture) { f.kind.space.checked = f.View.At }, false},
		"running":                {"", func(*copyFixture) {}, false},
		"running, draining":      {"", func(f *copyFixture) { f.a.Closed = true }, true},
		"running, full":          {"", func(f *copyFixture) { f.a.Usable.Bytes = 99 }, true},
	} {
		f := newCopyFixture(t)
		f.start()
		f.kind.space.chosen[newReplica] = f.Disks.Dir(3, c.chosen)
		c.change(f)
		// At this low rate, "/a" does not fill up before the next reading.
		_, err := f.kind.space.guardDisks(1)
		f.Must(err)
		Expect(t, name, f.Stub.Writes == 1, c.redirected)
		Expect(t, name+", claimed", len(f.b.Claims) == 1, c.redirected)
		Expect(t, name+", reported", f.Said(event.Warning) != "", c.redirected)
	}
}

func TestARedirectedCopyMustNotFillItsFirstLogDir(t *testing.T) {
	f := newCopyFixture(t)
	f.start()
	f.Disks.Claim(newReplica, f.b, 100)
	for free, want := range map[state.Size]string{state.KnownSize(100): "", state.KnownSize(99): "Kafka has put it", {}: ""} {
		f.a.Usable = free
		ExpectText(t, fmt.Sprint(free), f.kind.space.whyCopyUnsafe(newReplica, 0), want)
	}
}

func TestWhichMovesAreCancelled(t *testing.T) {
	stalled := &event.Blocker{Gate: stallGate, Why: "no progress"}
	for name, c := range map[string]struct {
		hold                                  *event.Blocker
		full, onFailedGate, postponed, needed bool
		answer                                error
		failure, warning                      string
	}{
		"advances":             {onFailedGate: true},
		"stalled":              {hold: stalled},
		"with on_failed_gate":  {hold: stalled, onFailedGate: true, failure: "no progress"},
		"already postponed":    {hold: stalled, onFailedGate: true, postponed: true},
		"writes need the copy": {hold: stalled, onFailedGate: true, needed: true, warning: "Cannot cancel"},
		"a full disk":          {full: true, failure: "still need", warning: "Cancelling"},
		"Kafka refuses":        {full: true, answer: KafkaError(kerr.PolicyViolation), warning: "Cannot cancel"},
	} {
		f := newCopyFixture(t)
		f.Admitted(f.kind, f.move.Task)
		f.start()
		if c.full {
			f.a.Usable.Bytes = 99
		}
		if c.onFailedGate {
			f.Limits.OnFailedGate = config.CancelOnFailedGate
		}
		if c.needed {
			f.SetPartitions("1,2,3 isr=1,3 adding=3")
		}
		f.move.Blocker = c.hold
		f.move.Postponed = c.postponed
		f.Stub.Answer = c.answer
		f.Stub.Effect = func() { f.SetPartitions("1,2") }
		tried, err := f.kind.CancelUnsafe()
		f.Must(err)
		Expect(t, name+", tried", tried, f.Stub.Writes > 0)
		ExpectText(t, name, f.move.Failure, c.failure)
		ExpectText(t, name, f.Said(event.Warning), c.warning)
	}
}

func TestAMoveOfAnotherToolIsReportedOnce(t *testing.T) {
	f := newCopyFixture(t)
	f.start()
	clear(f.Recorded.Moves)
	f.SetPartitions("1,2,3 isr=1,2 adding=3", "4,5 isr=4 adding=5")
	f.kind.meter.sizes[Orders0] = 2000
	f.move.Status = step.Pending
	for _, isNews := range []bool{true, false} {
		f.Advance(time.Second)
		f.kind.meter.measured = f.View.At
		f.kind.Check(f.move.Task)
		f.move.Status = step.Submitted
		f.Must(f.kind.Ended(nil))
		f.Admitted(f.kind)
		Expect(t, "adopted", f.Said(event.Adopted) != "", isNews)
		Expect(t, "warning of a full disk", f.Said(event.Warning) != "", isNews)
	}
}

func TestTheJournalKeepsHowAMoveEnded(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*copyFixture)
		record journal.Kind
	}{
		"arrived":            {func(*copyFixture) {}, journal.KindEnded},
		"failed":             {func(f *copyFixture) { f.move.Status = step.Failed }, journal.KindLost},
		"of an earlier plan": {func(f *copyFixture) { f.move.Step = nil }, journal.KindLost},
		"of another tool":    {func(f *copyFixture) { clear(f.Recorded.Moves) }, journal.KindAnswer},
	} {
		f := newCopyFixture(t)
		f.start()
		f.SetPartitions("1,2,3")
		f.move.Status = step.Succeeded
		c.change(f)
		f.Must(f.kind.Ended([]*step.Task{f.move.Task}))
		Expect(t, name, f.Recorded.Last.Kind, c.record)
		Expect(t, name+", in flight", f.move.inFlight(f.View), false)
	}
}

func TestALaterPlanTakesOverAMove(t *testing.T) {
	f := newCopyFixture(t)
	f.start()
	later := newReassign(f.Fixture)
	watched := later.Tasks(nil)[0]
	wanted := temporary.Wanted{}
	later.Temporary(wanted)
	Expect(t, "without a step", watched.Status, step.Submitted)
	Expect(t, "it keeps its settings", len(wanted) > 0, true)
	k, m := planMove(f.Fixture, "1,2,3", "1,2,3")
	Expect(t, "moves", len(k.queue.front), 1)
	ExpectText(t, "receivers", m.receivers, "[3]")

	f.SetPartitions("1,4")
	ExpectText(t, "in flight in the plan", k.Check(m.Task).Why, "was cancelled since")
	Expect(t, "submitted, and possibly late", f.kind.Check(f.move.Task), step.NotStarted)
	f.move.Status = step.Pending
	ExpectText(t, "pending", f.kind.Check(f.move.Task).Why, "its replicas are now")
}

func TestMovesNeedTheRightsForTheirTemporarySettings(t *testing.T) {
	f := newCopyFixture(t)
	dirs := NewMoveLogDir(f.Session, f.Job, f.Health, f.Disks, f.Settings, nil)
	alter := state.Right{Operation: state.OpAlter}
	ofBrokers := state.Right{Operation: state.OpAlterConfigs}
	ofTopic := state.Right{Operation: state.OpAlterConfigs, Topic: "orders"}
	expectRights := func(k step.Kind, want ...state.Right) {
		t.Helper()
		Expect(t, "rights", fmt.Sprint(k.Rights(f.move.Step)), fmt.Sprint(want))
	}
	expectRights(f.kind, alter)
	expectRights(dirs, alter)
	f.MinISRHolds["orders"] = &plans.TemporaryMinISR{}
	expectRights(f.kind, alter, ofTopic)
	clear(f.MinISRHolds)
	f.Limits.Throttle.BytesPerSecond = 1
	expectRights(f.kind, alter, ofBrokers, ofTopic)
	expectRights(dirs, alter, ofBrokers)
}

func TestACopyClaimsTheLogDirThatItIsIn(t *testing.T) {
	f := newCopyFixture(t)
	f.start()
	clear(f.kind.meter.sizes) // The size from the start of the run then counts.
	f.Disks.Logs[newReplica] = disks.ReplicaLog{Dir: f.b}
	f.Must(f.kind.Ended(nil))
	Expect(t, "room in /a", f.Disks.Unclaimed(f.a), 1000)
	Expect(t, "room in /b", f.Disks.Unclaimed(f.b), 880)
	ExpectText(t, "progress", f.Said(event.Progressed), "0 of 1 move")

	clear(f.Disks.Logs)
	f.Must(f.kind.Ended(nil))
	f.Admitted(f.kind)
	Expect(t, "claims in an unknown log dir", len(f.Disks.Claims), 0)
}

func TestNoMoveStartsInTheRoundOfACancel(t *testing.T) {
	f := NewFixture(t, "1,2,3 isr=1,2 adding=3", "1,2")
	f.Limits.Throttle = config.Throttle{}
	f.Limits.OnFailedGate = config.CancelOnFailedGate
	f.Recorded.Moves[Orders0] = StepTo("1,2", "1,2,3").Moves[0]
	next := StepTo("1,2", "1,4")
	next.Moves[0].Partition = 1
	k := newReassign(f)
	tasks := k.Tasks([]*plans.Step{next})
	tasks[1].Blocker = &event.Blocker{Gate: stallGate}
	k.space.refresh()
	f.Stub.Effect = func() { f.SetPartitions("1,2", "1,2") }
	Expect(t, "in that round", f.Admitted(k, tasks[0]), 0)
	Expect(t, "in the next one", f.Admitted(k, tasks[0]), 1)
}

func TestAWaitingMoveDoesNotThrottleThatOfAnotherTool(t *testing.T) {
	f := NewFixture(t, "1,2")
	list := temporary.TopicKey("orders", state.LeaderList)
	k, m := planMove(f, "1,2", "1,3")
	k.space.refresh()
	f.Admitted(k, m.Task)
	Expect(t, "before its start", WantedBy(k, list), "0:1,0:2")
	f.SetPartitions("1,2,4 isr=1,2 adding=4")
	Expect(t, "once another tool moves the partition", WantedBy(k, list), "restore")
}

func TestAGateLimitsThePaceOnlyIfNoMoveIsReady(t *testing.T) {
	f := NewFixture(t, "1,2", "1,2")
	second := StepTo("1,2", "1,3")
	second.Moves[0].Partition = 1
	k := newReassign(f)
	tasks := TasksOf(k, StepTo("1,2", "1,3"), second)
	tasks[0].Blocker = &event.Blocker{Gate: "disk"}
	Expect(t, "one move waits", k.pacer.pace().Gate, "")
	tasks[1].Blocker = tasks[0].Blocker
	Expect(t, "both wait", k.pacer.pace().Gate, "disk")
}

func TestOnlyTheLargestCopyIntoAFullDiskIsCancelled(t *testing.T) {
	f := NewFixture(t, "1,3 isr=1 adding=3", "1,3 isr=1 adding=3", "1,3 adding=3")
	f.Orders.Partitions[1].Size.Bytes = 950
	for tp := range f.View.Partitions {
		f.Recorded.Moves[tp] = plans.Move{Topic: tp.Topic, Partition: tp.Partition, After: ParseBrokers("1,3")}
	}
	k := newReassign(f)
	tasks := TasksOf(k)
	k.space.refresh()
	Expect(t, "claims, without the replica in sync", len(f.Disks.Claims), 2)
	k.meter.measured = f.View.At
	reasons, err := k.space.guardDisks(0)
	f.Must(err)
	ExpectText(t, "the small one", reasons[k.byTask[tasks[0]]], "")
	ExpectText(t, "the large one", reasons[k.byTask[tasks[1]]], "still need")
}

// planMove returns a Reassign kind with one move of orders-0. The replica lists are written like
// "1,2".
func planMove(f *Fixture, before, after string) (*Reassign, *move) {
	k := newReassign(f)
	t := TaskOf(k, StepTo(before, after))
	return k, k.byTask[t]
}

func newReassign(f *Fixture) *Reassign {
	return NewReassign(f.Session, f.Job, f.Health, f.Disks, f.Settings, f.LeaderChanges)
}

func TestProgressIsReportedAtMostOncePerSecond(t *testing.T) {
	f := newCopyFixture(t)
	f.start()
	for _, c := range []struct {
		after time.Duration
		want  string
	}{{0, "0 of 1 move"}, {time.Second - 1, ""}, {1, "0 of 1 move"}} {
		f.Advance(c.after)
		f.Must(f.kind.Ended(nil))
		ExpectText(t, c.after.String(), f.Said(event.Progressed), c.want)
	}
}

func TestAConflictBlamesAnotherToolOnlyIfTheJournalKnowsOwnMoves(t *testing.T) {
	starters := map[bool]string{true: "another tool", false: "a run that is not in this journal"}
	for knowsOwnMoves, starter := range starters {
		f := NewFixture(t, "1,2")
		f.Recorded.HasAllRuns = knowsOwnMoves
		k := planMoves(f, "1,3")
		m := moveOf(k, 0)
		m.Status = step.Submitted
		f.SetPartitions("1,2,4 adding=4")
		Expect(t, "the conflict", k.Check(m.Task).Why, starter+" is moving it to [1 2 4]")
	}
}

func TestARefusedRepairInPartKeepsTheSpaceThatWritesNeed(t *testing.T) {
	for answer, want := range map[*kerr.Error]string{
		kerr.InvalidReplicaAssignment: plans.GateDiskSpace + ", lasting",
		kerr.NotController:            "open",
	} {
		f := NewFixture(t, "1,2,3 isr=1", "1,4")
		f.View.Broker(2).Alive, f.View.Broker(3).Alive = false, false
		f.Advance(0)
		f.Plan.Brokers = []plans.Broker{{ID: 2, Drains: true}, {ID: 3, Drains: true}}
		k := newReassign(f)
		ordinary := StepTo("1,4", "1,5")
		ordinary.Moves[0].Partition = 1
		tasks := TasksOf(k, StepTo("1,2,3", "1,4,3"), ordinary)
		k.byTask[tasks[0]].remaining.Unwritable = true
		f.Stub.Answer = KafkaError(answer)
		_, err := k.Request(t.Context(), tasks[:1])
		f.Must(err)
		Expect(t, answer.Message, GateOf(k.placeholderGate(k.byTask[tasks[1]])), want)
	}
}
