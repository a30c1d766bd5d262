package apply

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/throttle"
	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// dirFixture moves two partitions of broker 1 from "/a" to "/b". Each takes ten seconds.
type dirFixture struct {
	*fixture
	kind          *moveLogDir
	first, second *dirMove
	broker        *dirBroker
	from, to      *logDir
}

func dirMoveOf(partition int32) plans.LogDirMove {
	tp := state.TopicPartition{Topic: "orders", Partition: partition}
	return plans.LogDirMove{TopicPartition: tp, Broker: 1, From: "/a", To: "/b", Bytes: new(int64(100)), Cause: "broker.1"}
}

func newDirFixture(t *testing.T) *dirFixture {
	f := &dirFixture{fixture: newFixture(t, "1", "1")}
	f.limits.Throttle.BytesPerSecond = 10
	f.from, f.to = f.addLogDir(1)
	l := f.loopOf(plans.Step{Kind: plans.MoveLogDir, LogDirMoves: []plans.LogDirMove{dirMoveOf(0), dirMoveOf(1)}})
	f.kind = l.tasks[0].kind.(*moveLogDir)
	f.first = f.kind.moves[0]
	f.second = f.kind.moves[1]
	f.broker = f.kind.brokers[1]
	f.stub.logs = []state.ReplicaSize{{TopicPartition: orders0, Broker: 1, Dir: "/a", Bytes: 100}}
	f.readAfter(0)
	return f
}

func (f *dirFixture) readAfter(d time.Duration) {
	f.advance(d)
	f.must(f.kind.read([]*task{f.first.task}))
}

// start sends the request of the first move.
func (f *dirFixture) start() {
	f.must((&loop{run: f.run}).send(f.kind, []*task{f.first.task}))
	f.copiedAfter(time.Second, 0, 100)
}

// copiedAfter reads how far the first move is after some time.
func (f *dirFixture) copiedAfter(d time.Duration, copied, size int64) {
	f.stub.logs = []state.ReplicaSize{
		{TopicPartition: orders0, Broker: 1, Dir: "/a", Bytes: size},
		{TopicPartition: orders0, Broker: 1, Dir: "/b", Bytes: copied, Future: true},
	}
	f.readAfter(d)
}

func (f *dirFixture) setThrottle(rate int64) {
	f.kind.reassign.throttles.rates = nil
	if rate > 0 {
		f.kind.reassign.throttles.rates = throttle.NewRates(rate, true)
	}
}

func TestHowManyLogDirMovesStartWithoutAThrottle(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*dirFixture)
		want   int
	}{
		"small ones":           {func(*dirFixture) {}, 2},
		"max_batch_partitions": {func(f *dirFixture) { f.limits.MaxBatchPartitions = 1 }, 1},
		"room for one":         {func(f *dirFixture) { f.to.Usable.Bytes = 200 }, 1},
		"time for one":         {func(f *dirFixture) { f.maxDuration = shortestWait }, 1},
	} {
		f := newDirFixture(t)
		f.setThrottle(0)
		c.change(f)
		expect(t, name, f.admitted(f.kind, f.first.task, f.second.task), c.want)
		expect(t, name+", gate of the second", gateOf(f.kind.gate(f.second.task)), "open")
	}
}

func TestLogDirMovesStartOneByOneUnderTheirThrottle(t *testing.T) {
	f := newDirFixture(t)
	expect(t, "before the throttle shows", f.admitted(f.kind, f.first.task, f.second.task), 0)
	f.provide(f.kind)
	expect(t, "once it shows", f.admitted(f.kind, f.first.task, f.second.task), 1)
	f.start()
	f.copiedAfter(time.Second, 90, 100)
	expect(t, "a second before the end", f.admitted(f.kind, f.second.task), 0)
	f.copiedAfter(time.Second, 99, 100)
	expect(t, "right before the end", f.admitted(f.kind, f.second.task), 1)
}

func TestTheLogDirThrottleFollowsTheProducers(t *testing.T) {
	f := newDirFixture(t)
	f.second.writeRate = 99 // it is not in flight
	f.start()
	size := int64(100)
	for _, c := range []struct {
		produced int64
		want     string
	}{{1, "10"}, {10, "20"}, {9, "20"}, {3, "13"}} {
		f.copiedAfter(time.Second, 0, size)
		size += c.produced * int64(trafficWindow/time.Second)
		f.copiedAfter(trafficWindow-time.Second, 0, size)
		f.admitted(f.kind)
		expect(t, "write rate", f.first.writeRate, c.produced)
		expect(t, "throttle", f.kind.rateOf(1), c.want)
	}
}

func TestWhichThrottleLogDirMovesNeed(t *testing.T) {
	for name, c := range map[string]struct {
		status                                       taskStatus
		foreign, admitted, flag, unlimited, stopping bool
		produced                                     int64
		stuck                                        *Hold
		want                                         string
	}{
		"not its turn":        {want: "restore"},
		"about to start":      {admitted: true, want: "10"},
		"pending at a stop":   {admitted: true, stopping: true, want: "restore"},
		"in flight":           {status: submitted, admitted: true, want: "10"},
		"of another tool":     {status: submitted, admitted: true, foreign: true, want: "restore"},
		"of an earlier run":   {status: submitted, want: "keep"},
		"with -throttle":      {status: submitted, flag: true, want: "10"},
		"with -throttle none": {status: submitted, flag: true, unlimited: true, want: "restore"},
		"with producers":      {status: submitted, produced: 5, want: "15"},
		"a plan without one":  {status: submitted, produced: 5, unlimited: true, want: "keep"},
		"cannot be cancelled": {status: submitted, stuck: &Hold{}, want: "1"},
		"ended":               {status: succeeded, admitted: true, stuck: &Hold{}, want: "restore"},
	} {
		f := newDirFixture(t)
		if !c.foreign {
			f.start()
		}
		if c.unlimited {
			f.setThrottle(0)
		}
		f.second.status = succeeded
		f.first.status = c.status
		f.first.stuck = c.stuck
		f.broker.throttled = c.admitted
		f.broker.produced = c.produced
		f.throttleGiven = c.flag
		f.stopping = c.stopping
		expect(t, name, wantedBy(f.kind, dirRateKey(1)), c.want)
	}
}

func TestAStalledLogDirMoveHoldsBackTheNextOne(t *testing.T) {
	f := newDirFixture(t)
	expectStall := func(what string, want bool) {
		t.Helper()
		expect(t, what, f.kind.check(f.first.task).hold != nil, want)
		expect(t, what+", the next one", f.kind.gate(f.second.task) != nil, want)
	}
	f.advance(time.Hour)
	f.start()
	expectStall("at the start", false)
	f.copiedAfter(f.limits.StallTimeout.Duration()+2*trafficWindow, 10, 110)
	expectStall("no closer to its end", true)
	expectText(t, "by default", f.kind.whyUnsafe(f.first), "")
	f.limits.OnFailedGate = config.CancelOnFailedGate
	expectText(t, "with on_failed_gate", f.kind.whyUnsafe(f.first), "no progress")
	f.copiedAfter(time.Second, 11, 110)
	expectStall("closer", false)
	expectText(t, "closer", f.kind.whyUnsafe(f.first), "")
	f.limits.StallTimeout = 0
	f.readAfter(time.Hour)
	expectStall("without stall_timeout", false)
}

func TestALogDirMoveMustNotFillItsSource(t *testing.T) {
	f := newDirFixture(t)
	f.start()
	f.first.writeRate = 100
	for free, want := range map[state.Size]string{state.KnownSize(1000): "", state.KnownSize(999): "stops retention", {}: ""} {
		f.from.Usable = free
		expectText(t, fmt.Sprint(free), f.kind.whyUnsafe(f.first), want)
	}
}

func TestALogDirMoveIntoAFullDiskIsCancelled(t *testing.T) {
	for name, c := range map[string]struct {
		change           func(*dirFixture)
		cancelled, stuck bool
	}{
		"full":            {func(*dirFixture) {}, true, false},
		"Kafka refuses":   {func(f *dirFixture) { f.stub.answer = kafkaError(kerr.InvalidReplicaAssignment) }, false, true},
		"already refused": {func(f *dirFixture) { f.first.stuck = &Hold{} }, false, true},
		"it just fits":    {func(f *dirFixture) { f.to.Usable.Bytes++ }, false, false},
		"of another tool": {func(f *dirFixture) { clear(f.journalState.LogDirMoves) }, false, false},
		"an old reading":  {func(f *dirFixture) { f.broker.answered = false }, false, false},
		"not in flight":   {func(f *dirFixture) { f.first.status = pending }, false, false},
		"another target":  {func(f *dirFixture) { f.to.Path = "/c" }, false, false},
		"no source":       {func(f *dirFixture) { f.disks.logs[f.first.replica] = replicaLog{future: f.to} }, false, false},
		"arrived":         {func(f *dirFixture) { f.disks.logs[f.first.replica] = replicaLog{dir: f.to} }, false, false},
	} {
		f := newDirFixture(t)
		f.start()
		f.to.Usable.Bytes = 99
		f.stub.effect = func() { f.stub.logs = f.stub.logs[:1] }
		c.change(f)
		f.admitted(f.kind)
		expect(t, name, f.first.status == failed, c.cancelled)
		expect(t, name+", stuck", f.first.stuck != nil, c.stuck)
		if c.cancelled {
			expect(t, "claims", len(f.to.claims), 0)
			expectText(t, "warning", f.said(EventWarning), "Cancelling")
		}
	}
}

func TestWhichBrokersAreAskedForTheirLogDirs(t *testing.T) {
	f := newDirFixture(t)
	expectAfter := func(what string, d time.Duration, want stage, gate string) {
		t.Helper()
		f.readAfter(d)
		expect(t, what, f.kind.check(f.first.task).stage, want)
		expect(t, what, gateOf(f.kind.gate(f.first.task)), gate)
	}
	f.stub.silent = parseBrokers("1")
	expectAfter("just read", 0, stageNotStarted, "open")
	expectAfter("no answer", time.Second, stageUnknown, "unknown")
	f.stub.silent = nil
	expectAfter("right after a timeout", 0, stageUnknown, "unknown")
	expectAfter("later", time.Second, stageNotStarted, "open")
	f.first.dirMove.InFlight = true
	expectAfter("cancelled since the plan", time.Second, stageConflict, "open")
	f.first.dirMove.To = "/c"
	expectAfter("no such log dir", time.Second, stageConflict, "unknown")
	f.first.dirMove.To = "/b"
	f.first.blocked = true
	expectAfter("blocked", time.Second, stageNotStarted, "unknown")
	f.first.blocked = false
	f.view.Broker(1).Alive = false
	expectAfter("down", time.Second, stageUnknown, "unknown")
	f.first.step = nil
	expectAfter("down, with a move of an earlier run", time.Second, stageInProgress, "unknown")
	f.view.Broker(1).Alive = true
	expectAfter("back without that move", time.Second, stageConflict, "open")
}

func TestLogDirMovesAreTakenOverUntilTheyEnd(t *testing.T) {
	f := newDirFixture(t)
	f.start()
	watched := f.loopOf().tasks[0]
	expect(t, "by another plan", watched.status, submitted)
	expect(t, "address", watched.address, "broker.1")
	expect(t, "topic", watched.topic, "orders")

	step := &plans.Step{LogDirMoves: []plans.LogDirMove{dirMoveOf(0), dirMoveOf(1)}}
	step.LogDirMoves[1].InFlight = true
	tasks := (&moveLogDir{basicKind: basicKind{f.run}}).tasks([]*plans.Step{step})
	expect(t, "tasks of a plan that has it", len(tasks), 2)
	expect(t, "in the journal", tasks[0].status, submitted)
	expect(t, "in flight in the plan", tasks[1].status, submitted)

	f.first.status = succeeded
	f.second.status = succeeded
	f.must(f.kind.ended([]*task{f.first.task, f.second.task}))
	expect(t, "recorded ends", len(f.journalState.Last.LogDirMoves), 1)
	expect(t, "left in the journal", len(f.journalState.LogDirMoves), 0)
	expect(t, "claims", len(f.to.claims), 0)
	expectText(t, "progress", f.said(EventProgress), "2 of 2")
}
