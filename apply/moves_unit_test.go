package apply

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// copyFixture copies orders-0 to broker 3, which has two log dirs. The plan has no throttle.
type copyFixture struct {
	*fixture
	kind *reassign
	move *move
	a, b *logDir
}

var newReplica = replica{orders0, 3}

func newCopyFixture(t *testing.T) *copyFixture {
	f := &copyFixture{fixture: newFixture(t, "1,2")}
	f.limits.Throttle = config.Throttle{}
	f.a, f.b = f.addLogDir(3)
	f.kind, f.move = f.planMove("1,2", "1,2,3")
	f.kind.space.refresh()
	return f
}

// start sends the move, and takes a reading that shows its copy in "/a".
func (f *copyFixture) start() {
	f.must((&loop{run: f.run}).send(f.kind, []*task{f.move.task}))
	f.setPartitions("1,2,3 isr=1,2 adding=3")
	f.advance(time.Second)
	f.disks.logs[newReplica] = replicaLog{dir: f.a}
	f.kind.meter.measured = f.view.at
	f.kind.space.refresh()
	f.stub.writes = 0
}

func TestAMoveStartsOnlyIfItIsKnownToFit(t *testing.T) {
	for name, c := range map[string]struct {
		change          func(*copyFixture)
		gate            string
		starts, choices int
	}{
		"fits":                 {func(*copyFixture) {}, "open", 1, 1},
		"Kafka chooses":        {func(f *copyFixture) { f.stub.old = true }, "open", 1, 0},
		"the choice fails":     {func(f *copyFixture) { f.stub.answer = errors.New("timeout") }, "open", 0, 1},
		"no log dirs at all":   {func(f *copyFixture) { clear(f.disks.dirs) }, "open", 1, 0},
		"none of the receiver": {func(f *copyFixture) { delete(f.disks.dirs, 3) }, "unknown", 0, 0},
		"a silent receiver":    {func(f *copyFixture) { f.kind.meter.unresponsive[3] = f.view.at }, "unknown", 0, 0},
		"no size":              {func(f *copyFixture) { clear(f.kind.meter.sizes) }, "unknown", 0, 0},
		"it has grown":         {func(f *copyFixture) { f.kind.meter.sizes[orders0] = 999 }, "disk", 0, 0},
	} {
		f := newCopyFixture(t)
		c.change(f)
		expect(t, name, gateOf(f.kind.gate(f.move.task)), c.gate)
		expect(t, name+", not ready", f.admitted(f.kind), 0)
		expect(t, name+", starts", f.admitted(f.kind, f.move.task), c.starts)
		expect(t, name+", choices of a log dir", f.stub.writes, c.choices)
		expect(t, name+", leader changes", f.leaderChanges.used, 0)
	}
}

func TestTwoMovesDoNotGetTheSameSpace(t *testing.T) {
	f := newFixture(t, "1,2", "1,2")
	f.limits.Throttle = config.Throttle{}
	f.disks.dirs[3][0].Usable.Bytes = 200
	second := stepTo("1,2", "1,3")
	second.Moves[0].Partition = 1
	k := &reassign{basicKind: basicKind{f.run}}
	tasks := k.tasks([]*plans.Step{stepTo("1,2", "1,3"), second})
	k.space.refresh()
	expect(t, "starts", f.admitted(k, tasks...), 1)
	f.must(k.ended(nil))
	expect(t, "claims if no request follows", len(f.disks.claims), 0)

	tasks[0].status = submitted
	f.advance(0)
	f.must(k.ended(nil))
	expect(t, "room during the first copy", gateOf(k.space.gate(k.moves[1])), "disk")
	expect(t, "gate during the first copy", gateOf(k.gate(tasks[1])), "open")
	f.setPartitions("1,3", "1,2")
	f.advance(0)
	f.must(k.ended(nil))
	expect(t, "gate after it", gateOf(k.gate(tasks[1])), "disk")
	f.view.alive[3] = false
	expect(t, "health comes first", gateOf(k.gate(tasks[1])), "targets_alive")
}

func TestAMoveStartsOnlyUnderItsThrottleAndItsHold(t *testing.T) {
	f := newFixture(t, "1")
	f.minISRHolds["orders"] = &plans.MinISRHold{Value: 1, Before: 2}
	k, m := f.planMove("1", "2")
	k.space.refresh()
	expect(t, "the hold before its turn", wantedBy(k, ordersMinISR), "restore")
	expect(t, "at first", f.admitted(k, m.task), 0)
	expect(t, "the hold", wantedBy(k, ordersMinISR), "1")
	expect(t, "the list", wantedBy(k, temporary.TopicKey("orders", state.FollowerList)), "0:2")
	f.provide(k)
	f.advance(0)
	expect(t, "once they show", f.admitted(k, m.task), 1)
	expect(t, "leader changes", f.leaderChanges.used, 1)

	f.settings.inUse[ordersMinISR].shownBy = nil
	f.advance(time.Minute)
	expect(t, "an unconfirmed hold", f.admitted(k, m.task), 0)
	expect(t, "its gate", gateOf(k.gate(m.task)), "min_isr_hold")
	m.postponed = true
	expect(t, "postponed for the hold", wantedBy(k, ordersMinISR), "1")

	resumed, _ := f.planMove("1", "2")
	expect(t, "in the next run", wantedBy(resumed, ordersMinISR), "1")
	f.setPartitions("1,2")
	k, m = f.planMove("1,2", "1,3")
	expect(t, "a move that needs no hold", wantedBy(k, ordersMinISR), "restore")
	expect(t, "its gate", gateOf(k.gate(m.task)), "open")
}

func TestWhenACopyIsRedirectedToAnotherLogDir(t *testing.T) {
	for name, c := range map[string]struct {
		chosen     string // "" if an earlier run started it
		change     func(*copyFixture)
		redirected bool
	}{
		"as chosen":              {"/a", func(*copyFixture) {}, false},
		"as chosen, but full":    {"/a", func(f *copyFixture) { f.a.Usable.Bytes = 99 }, false},
		"not as chosen":          {"/b", func(*copyFixture) {}, true},
		"the choice is full":     {"/b", func(f *copyFixture) { f.b.Usable.Bytes = 99 }, false},
		"the choice is cordoned": {"/b", func(f *copyFixture) { f.b.Cordoned = true }, false},
		"old brokers":            {"/b", func(f *copyFixture) { f.stub.old = true }, false},
		"no new reading":         {"/b", func(f *copyFixture) { f.kind.space.checked = f.view.at }, false},
		"resumed":                {"", func(*copyFixture) {}, false},
		"resumed, draining":      {"", func(f *copyFixture) { f.a.closed = true }, true},
		"resumed, full":          {"", func(f *copyFixture) { f.a.Usable.Bytes = 99 }, true},
	} {
		f := newCopyFixture(t)
		f.start()
		f.kind.space.chosen[newReplica] = f.disks.dir(3, c.chosen)
		c.change(f)
		_, err := f.kind.space.check(1) // so slow that "/a" lasts until the next reading
		f.must(err)
		expect(t, name, f.stub.writes == 1, c.redirected)
		expect(t, name+", claimed", len(f.b.claims) == 1, c.redirected)
		expect(t, name+", reported", f.said(EventWarning) != "", c.redirected)
	}
}

func TestARedirectedCopyMustNotFillItsFirstLogDir(t *testing.T) {
	f := newCopyFixture(t)
	f.start()
	f.disks.claim(newReplica, f.b, 100)
	for free, want := range map[state.Size]string{state.KnownSize(100): "", state.KnownSize(99): "Kafka has put it", {}: ""} {
		f.a.Usable = free
		expectText(t, fmt.Sprint(free), f.kind.space.whyCopyUnsafe(newReplica, 0), want)
	}
}

func TestWhichMovesAreCancelled(t *testing.T) {
	stalled := &Hold{Gate: stallGate, Why: "no progress"}
	for name, c := range map[string]struct {
		hold                                  *Hold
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
		"Kafka refuses":        {full: true, answer: kafkaError(kerr.PolicyViolation), warning: "Cannot cancel"},
	} {
		f := newCopyFixture(t)
		f.admitted(f.kind, f.move.task)
		f.start()
		if c.full {
			f.a.Usable.Bytes = 99
		}
		if c.onFailedGate {
			f.limits.OnFailedGate = config.CancelOnFailedGate
		}
		if c.needed {
			f.setPartitions("1,2,3 isr=1,3 adding=3")
		}
		f.move.hold = c.hold
		f.move.postponed = c.postponed
		f.stub.answer = c.answer
		f.stub.effect = func() { f.setPartitions("1,2") }
		tried, err := f.kind.cancelUnsafe()
		f.must(err)
		expect(t, name+", tried", tried, f.stub.writes > 0)
		expectText(t, name, f.move.failure, c.failure)
		expectText(t, name, f.said(EventWarning), c.warning)
	}
}

func TestAMoveOfAnotherToolIsReportedOnce(t *testing.T) {
	f := newCopyFixture(t)
	f.start()
	clear(f.journalState.Moves)
	f.setPartitions("1,2,3 isr=1,2 adding=3", "4,5 isr=4 adding=5")
	f.kind.meter.sizes[orders0] = 2000
	f.move.status = pending
	for _, isNews := range []bool{true, false} {
		f.advance(time.Second)
		f.kind.meter.measured = f.view.at
		f.kind.check(f.move.task)
		f.move.status = submitted
		f.must(f.kind.ended(nil))
		f.admitted(f.kind)
		expect(t, "adopted", f.said(EventAdopted) != "", isNews)
		expect(t, "warning of a full disk", f.said(EventWarning) != "", isNews)
	}
}

func TestTheJournalKeepsHowAMoveEnded(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*copyFixture)
		record  journal.Kind
		resumed taskStatus
	}{
		"arrived":            {func(*copyFixture) {}, journal.KindEnded, succeeded},
		"moved back since":   {func(f *copyFixture) { f.setPartitions("1,2") }, journal.KindEnded, pending},
		"failed":             {func(f *copyFixture) { f.move.status = failed }, journal.KindLost, pending},
		"of an earlier plan": {func(f *copyFixture) { f.move.step = nil }, journal.KindLost, pending},
		"of another tool":    {func(f *copyFixture) { clear(f.journalState.Moves) }, journal.KindAnswer, pending},
	} {
		f := newCopyFixture(t)
		f.start()
		f.setPartitions("1,2,3")
		f.move.status = succeeded
		c.change(f)
		f.must(f.kind.ended([]*task{f.move.task}))
		expect(t, name, f.journalState.Last.Kind, c.record)
		expect(t, name+", in flight", f.move.inFlight(f.view), false)
		_, again := f.planMove("1,2", "1,2,3")
		expect(t, name+", resumed", again.status, c.resumed)
	}
}

func TestALaterPlanTakesOverAMove(t *testing.T) {
	f := newCopyFixture(t)
	f.start()
	l := f.loopOf()
	expect(t, "without a step", l.tasks[0].status, submitted)
	expect(t, "it keeps its settings", len(l.wantedSettings()) > 0, true)
	k, m := f.planMove("1,2,3", "1,2,3")
	expect(t, "moves", len(k.moves), 1)
	expectText(t, "receivers", m.receivers, "[3]")

	f.setPartitions("1,4")
	expectText(t, "in flight in the plan", k.check(m.task).why, "was cancelled since")
	expectText(t, "submitted", f.kind.check(f.move.task).why, "another tool has cancelled")
	f.move.status = pending
	expectText(t, "pending", f.kind.check(f.move.task).why, "its replicas are now")
}

func TestMovesNeedTheRightsForTheirTemporarySettings(t *testing.T) {
	f := newCopyFixture(t)
	dirs := &moveLogDir{basicKind: basicKind{f.run}}
	alter := state.Right{Operation: state.OpAlter}
	ofBrokers := state.Right{Operation: state.OpAlterConfigs}
	ofTopic := state.Right{Operation: state.OpAlterConfigs, Topic: "orders"}
	expectRights := func(k stepKind, want ...state.Right) {
		t.Helper()
		expect(t, "rights", fmt.Sprint(k.rights(f.move.step)), fmt.Sprint(want))
	}
	expectRights(f.kind, alter)
	expectRights(dirs, alter)
	f.minISRHolds["orders"] = &plans.MinISRHold{}
	expectRights(f.kind, alter, ofTopic)
	clear(f.minISRHolds)
	f.limits.Throttle.BytesPerSecond = 1
	expectRights(f.kind, alter, ofBrokers, ofTopic)
	expectRights(dirs, alter, ofBrokers)
}

func TestARunWithTargetsDoesNotWaitForOtherMoves(t *testing.T) {
	f := newCopyFixture(t)
	f.start()
	expect(t, "without targets", f.loopOf().tasks[0].active(), true)
	f.plan.Targets = []string{"topic.other"}
	f.plan.Scope = plans.Only("topic.other")
	expect(t, "with targets", f.loopOf().tasks[0].active(), false)
}

func TestACopyClaimsTheLogDirThatItIsIn(t *testing.T) {
	f := newCopyFixture(t)
	f.start()
	clear(f.kind.meter.sizes) // so the size from the start of the run counts
	f.disks.logs[newReplica] = replicaLog{dir: f.b}
	f.must(f.kind.ended(nil))
	expect(t, "room in /a", f.disks.unclaimed(f.a), 1000)
	expect(t, "room in /b", f.disks.unclaimed(f.b), 880)
	expectText(t, "progress", f.said(EventProgress), "0 of 1 move")

	clear(f.disks.logs)
	f.must(f.kind.ended(nil))
	f.admitted(f.kind)
	expect(t, "claims in an unknown log dir", len(f.disks.claims), 0)
}

func TestNoMoveStartsInTheRoundOfACancel(t *testing.T) {
	f := newFixture(t, "1,2,3 isr=1,2 adding=3", "1,2")
	f.limits.Throttle = config.Throttle{}
	f.limits.OnFailedGate = config.CancelOnFailedGate
	f.journalState.Moves[orders0] = stepTo("1,2", "1,2,3").Moves[0]
	next := stepTo("1,2", "1,4")
	next.Moves[0].Partition = 1
	k := &reassign{basicKind: basicKind{f.run}}
	tasks := k.tasks([]*plans.Step{next})
	tasks[1].hold = &Hold{Gate: stallGate}
	k.space.refresh()
	f.stub.effect = func() { f.setPartitions("1,2", "1,2") }
	expect(t, "in that round", f.admitted(k, tasks[0]), 0)
	expect(t, "in the next one", f.admitted(k, tasks[0]), 1)
}

func TestASignalChangesTheThrottleOfMoves(t *testing.T) {
	f := newFixture(t, "1,2")
	factors := make(chan float64, 1)
	factors <- 0.5
	f.rateFactors = factors
	k, _ := f.planMove("1,2", "1,3")
	f.admitted(k)
	expect(t, "throttle", k.throttles.ceiling(), f.limits.BytesPerSecond/2)
}

func TestOnlyTheLargestCopyIntoAFullDiskIsCancelled(t *testing.T) {
	f := newFixture(t, "1,3 isr=1 adding=3", "1,3 isr=1 adding=3", "1,3 adding=3")
	f.orders.Partitions[1].Size.Bytes = 950
	for tp := range f.view.Partitions {
		f.journalState.Moves[tp] = plans.Move{Topic: tp.Topic, Partition: tp.Partition, After: parseBrokers("1,3")}
	}
	tasks := f.loopOf().tasks
	k := tasks[0].kind.(*reassign)
	k.space.refresh()
	expect(t, "claims, without the replica in sync", len(f.disks.claims), 2)
	k.meter.measured = f.view.at
	reasons, err := k.space.check(0)
	f.must(err)
	expectText(t, "the small one", reasons[k.byTask[tasks[0]]], "")
	expectText(t, "the large one", reasons[k.byTask[tasks[1]]], "still need")
}
