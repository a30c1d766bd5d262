package moves

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/delay"
	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/apply/throttle"
	"ballast/state"
)

// producingCluster is a stub cluster whose partitions get one record per millisecond, unless idle
// is set. Each record is committed after delay.
type producingCluster struct {
	*StubCluster
	delay time.Duration
	idle  bool
	err   error
	// Each answer takes shared, as at all brokers, plus overload.
	shared, overload time.Duration
}

func (p *producingCluster) SharedLateness(context.Context) time.Duration { return p.shared }

func (p *producingCluster) offsets(partitions []state.TopicPartition, behind time.Duration) (map[state.TopicPartition]int64, error) {
	if late := p.shared + p.overload; late > 0 {
		p.Time = p.Time.Add(late)
	}
	offsets := map[state.TopicPartition]int64{}
	for _, tp := range partitions {
		offsets[tp] = p.Time.Add(-behind).UnixMilli()
		if p.idle {
			offsets[tp] = 7
		}
	}
	return offsets, p.err
}

func (p *producingCluster) LogEnds(_ context.Context, _ state.BrokerID, partitions []state.TopicPartition) (map[state.TopicPartition]int64, error) {
	return p.offsets(partitions, 0)
}

func (p *producingCluster) HighWatermarks(_ context.Context, _ state.BrokerID, partitions []state.TopicPartition) (map[state.TopicPartition]int64, error) {
	return p.offsets(partitions, p.delay)
}

// pacerFixture is a fixture whose plan copies orders-0 from broker 1 to broker 3 while producers
// write to it.
type pacerFixture struct {
	*Fixture
	producers *producingCluster
	kind      *Reassign
	pacer     *pacer
	move      *move
}

func newPacerFixture(t *testing.T) *pacerFixture {
	f := &pacerFixture{Fixture: NewFixture(t, "1,2")}
	f.producers = &producingCluster{StubCluster: f.Stub}
	f.Cluster = f.producers
	f.kind, f.move = planMove(f.Fixture, "1,2", "1,3")
	f.pacer = f.kind.pacer
	return f
}

// start measures the baseline, and starts the copy.
func (f *pacerFixture) start() {
	f.pacer.measure()
	submit(f.Fixture, f.move)
	f.kind.throttles.recompute()
}

func (f *pacerFixture) measureAfter(d time.Duration) {
	f.Advance(d)
	f.pacer.measure()
}

func TestCopiesStartSlowlyOnlyBesideProducersThatCanBeMeasured(t *testing.T) {
	for name, c := range map[string]struct {
		change           func(*pacerFixture)
		measured, slowly bool
		skipped, warning string
	}{
		"producers":            {change: func(*pacerFixture) {}, measured: true, slowly: true},
		"no producers":         {change: func(f *pacerFixture) { f.producers.idle = true }, measured: true},
		"no max_write_delay":   {change: func(f *pacerFixture) { f.Limits.MaxWriteDelay = 0 }},
		"no throttle":          {change: func(f *pacerFixture) { f.kind.throttles.rates = nil }},
		"an earlier run's":     {change: func(f *pacerFixture) { f.move.Step = nil }},
		"the move has ended":   {change: func(f *pacerFixture) { f.move.Status = step.Succeeded }},
		"nothing to copy":      {change: func(f *pacerFixture) { f.move.receivers = nil }},
		"the run has to stop":  {change: func(f *pacerFixture) { f.MaxDuration = 1 }},
		"no follower in sync":  {change: func(f *pacerFixture) { f.SetPartitions("1,2 isr=1") }, skipped: "fixed rate"},
		"no right for offsets": {change: func(f *pacerFixture) { f.producers.err = errors.New("denied") }, warning: "denied"},
	} {
		f := newPacerFixture(t)
		rates := f.kind.throttles.rates
		c.change(f)
		f.pacer.measure()
		Expect(t, name+", measured", f.pacer.monitor != nil, c.measured)
		Expect(t, name+", slowly", rates.Of(3) < rates.MaxRate(), c.slowly)
		ExpectText(t, name, f.Said(event.Skipped), c.skipped)
		ExpectText(t, name, f.Said(event.Warning), c.warning)
		f.measureAfter(time.Minute)
		ExpectText(t, name+", later", f.Said(event.Skipped)+f.Said(event.Warning), "")
		Expect(t, name+", a report without copies", f.kind.WriteDelay(), nil)
	}
}

func TestAHighWriteDelaySlowsTheCopiesAndIsReported(t *testing.T) {
	f := newPacerFixture(t)
	f.producers.delay = 5 * time.Millisecond
	f.start()
	began, before := f.Stub.Time, f.kind.throttles.rates.Of(1)
	f.measureAfter(time.Second)
	f.producers.delay = time.Hour
	f.measureAfter(time.Second)
	Expect(t, "it is slower", f.kind.throttles.rates.Of(1) < before, true)
	pace, report := f.pacer.pace(), f.kind.WriteDelay()
	Expect(t, "pace", fmt.Sprintf("%v %s %v", *pace.WriteDelay, pace.LimitedBy, pace.Slowed), "1 producers [1]")
	Expect(t, "report", fmt.Sprint(report.Before, report.Highest, report.Slowed), "0.01 1 [1]")
	Expect(t, "measured", time.Duration(report.Seconds*1e9).Round(time.Second), f.Stub.Time.Sub(began).Round(time.Second))

	f.move.Status, f.move.Blocker = step.Pending, &event.Blocker{Gate: "disk"}
	Expect(t, "producers come before a gate", f.pacer.pace().LimitedBy, throttle.ByProducers)
}

// copyFor runs rounds for some time, and returns the highest rate of the leader in the last half of it. Unless
// eachRound is nil, it is told the leader's throttle before each round.
func (f *pacerFixture) copyFor(d time.Duration, eachRound func(throttle int64)) (highest int64) {
	rates := f.kind.throttles.rates
	copies := []*throttle.Copy{{Leader: 1, Sources: ParseBrokers("1"), Receivers: ParseBrokers("3")}}
	for end := f.Stub.Time.Add(d); f.Stub.Time.Before(end); {
		throttles := rates.Throttles(f.Stub.Time, copies)
		if eachRound != nil {
			eachRound(slices.Min(slices.Collect(maps.Values(throttles))))
		}
		f.measureAfter(time.Second)
		if end.Sub(f.Stub.Time) < d/2 {
			highest = max(highest, rates.Of(1))
		}
	}
	return highest
}

const lowestRate = 100_000

func TestOnlyLatenessThatAllBrokersShareIsPutDownToTheLink(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		shared, overload, delay time.Duration
		isFast                  bool
	}{
		"a slow link":                    {shared: 130 * ms, isFast: true},
		"a link that only stops growth":  {shared: 60 * ms, isFast: true},
		"an overloaded leader":           {overload: 130 * ms},
		"that behind a slow link":        {shared: 130 * ms, overload: 130 * ms},
		"slow writes behind a slow link": {shared: 130 * ms, delay: 200 * ms},
	} {
		f := newPacerFixture(t)
		f.start()
		f.producers.shared, f.producers.overload, f.producers.delay = c.shared, c.overload, c.delay
		want := int64(lowestRate)
		if c.isFast {
			want = f.kind.throttles.rates.MaxRate()
		}
		Expect(t, name, f.copyFor(50*time.Second, nil), want)
		Expect(t, name+", named", strings.Contains(f.Said(event.Warning), "this machine's link"), c.shared > 0)

		f.producers.shared, f.producers.overload, f.producers.delay = 0, 0, 0
		f.copyFor(time.Second, nil)
		f.producers.overload = 130 * ms
		Expect(t, name+", and then an overloaded leader", f.copyFor(2*time.Minute, nil), lowestRate)
	}
}

func TestLatenessThatTheCopiesCauseKeepsCounting(t *testing.T) {
	f := newPacerFixture(t)
	f.start()
	tests, wasTesting := 0, false
	highest := f.copyFor(linkTestEvery, func(throttle int64) {
		f.producers.shared = time.Duration(throttle/lowestRate) * time.Millisecond // 10 MB/s reach the limit.
		if f.pacer.testsLink && !wasTesting {
			tests++
		}
		wasTesting = f.pacer.testsLink
	})
	Expect(t, fmt.Sprint("a rate of ", highest), highest > 3e6 && highest < 10e6, true)
	Expect(t, "tests of the link", tests, 1)
	ExpectText(t, "warnings", f.Said(event.Warning), "")
}

func TestWhenTheWriteDelayIsMeasuredAgain(t *testing.T) {
	for name, c := range map[string]struct {
		interval, after time.Duration
		want            bool
	}{
		"at once":            {0, 0, false},
		"a second later":     {0, time.Second, true},
		"on a large cluster": {2 * time.Second, time.Second, false},
		"a round later":      {2 * time.Second, 2 * time.Second, true},
	} {
		f := newPacerFixture(t)
		f.Poll.Interval = c.interval
		f.start()
		f.measureAfter(c.after)
		Expect(t, name, f.pacer.pace().WriteDelay != nil, c.want)
	}
}

func TestTheTimeWithoutCopiesIsNotInTheReport(t *testing.T) {
	f := newPacerFixture(t)
	f.pacer.measure()
	f.Advance(time.Hour)
	f.start()
	f.measureAfter(time.Second)
	Expect(t, "seconds", f.kind.WriteDelay().Seconds, 1)
}

func TestThePaceHasTheDelayOfTheSlowestBrokerWithProducers(t *testing.T) {
	f := newPacerFixture(t)
	f.start()
	readings := map[state.BrokerID]delay.Reading{1: {Delay: time.Second}, 2: {Delay: 3 * time.Second}, 3: {}}
	// The repetition covers different iteration orders of the map.
	for range 20 {
		f.pacer.addToReport(readings, time.Second)
		Expect(t, "the slowest", *f.pacer.pace().WriteDelay, 3)
	}
	f.pacer.addToReport(nil, time.Second)
	Expect(t, "without readings", f.pacer.pace().WriteDelay, nil)
	f.Advance(time.Hour)
	f.pacer.addToReport(readings, time.Second)
	Expect(t, "without producers", f.pacer.pace().WriteDelay, nil)
}

func TestEachLongFailureOfMeasurementsIsReportedOnce(t *testing.T) {
	f := newPacerFixture(t)
	f.start()
	for range 2 {
		f.producers.err = nil
		f.measureAfter(time.Minute)
		f.producers.err = errors.New("denied")
		for _, want := range []string{"", "denied", ""} {
			f.measureAfter(unmeasuredAfter / 2)
			ExpectText(t, "warning", f.Said(event.Warning), want)
			Expect(t, "delay", f.pacer.pace().WriteDelay, nil)
		}
	}
	f.pacer.warnedOfFailures, f.MaxDuration = false, 1
	f.measureAfter(time.Minute)
	ExpectText(t, "at a stop", f.Said(event.Warning), "")
}

func TestTheLiveBrokersAtBothEndsOfCopiesAreMeasured(t *testing.T) {
	f := NewFixture(t, "1,2", "1,4")
	k := planMoves(f, "1,3", "1,5")
	f.View.Alive[4] = false
	Expect(t, "brokers", state.SameSet(k.pacer.brokersOf(k.queue.front, nil), ParseBrokers("1,2,3,5")), true)
}

func TestOnlyMovesThatAreStillToStartShowAGateInThePace(t *testing.T) {
	held := step.Task{Blocker: &event.Blocker{Gate: "disk"}}
	for name, c := range map[string]struct {
		first, second step.Task
		want          throttle.Limit
	}{
		"the first is ready":     {step.Task{}, held, ""},
		"the other is blocked":   {held, step.Task{Turn: step.AwaitsTask}, throttle.ByGate},
		"the other is in flight": {held, step.Task{Status: step.Submitted}, throttle.ByGate},
		"a stalled copy":         {step.Task{Status: step.Submitted, Blocker: held.Blocker}, step.Task{Turn: step.AwaitsTask}, ""},
	} {
		p := planMoves(NewFixture(t, "1,2")).pacer
		p.queue.front = []*move{{Task: &c.first}, {Task: &c.second}}
		Expect(t, name, p.pace().LimitedBy, c.want)
	}
}

func TestThePaceListsTheCopiesInFlightThatFallBehind(t *testing.T) {
	f := NewFixture(t, "1,2", "1,2", "1,2", "1,2")
	// The largest partition becomes the first move, so the moves are not in partition order.
	f.Orders.Partitions[3].Size.Bytes = 200
	k := planMoves(f, "1,3", "1,3", "1,3", "1,3")
	for _, m := range k.queue.front {
		m.Status, m.behindSince = step.Submitted, f.View.At
	}
	moveOf(k, 1).Status = step.Succeeded
	moveOf(k, 2).behindSince = time.Time{}
	Expect(t, "behind", fmt.Sprint(k.pacer.pace().Behind), "[orders-0 orders-3]")
}

func TestTheJournalGetsThePaceNowAndThenWhileMovesAreLeft(t *testing.T) {
	f := newPacerFixture(t)
	recordsAfter := func(d time.Duration) bool {
		f.Advance(d)
		f.Recorded.Pace = nil
		f.Must(f.pacer.recordPace(throttle.Pace{}))
		return f.Recorded.Pace != nil
	}
	submit(f.Fixture, f.move)
	Expect(t, "at the start", recordsAfter(0), false)
	for range 2 {
		Expect(t, "too soon", recordsAfter(paceEvery-1), false)
		Expect(t, "in time", recordsAfter(1), true)
	}
	f.move.Status = step.Succeeded
	Expect(t, "after the last move", recordsAfter(paceEvery), false)
}

func TestARunWarnsOnceOfABrokerThatStaysAtTheLowestRate(t *testing.T) {
	f := newPacerFixture(t)
	f.start()
	f.producers.delay = time.Hour
	for range 10 {
		f.measureAfter(2 * time.Second)
	}
	ExpectText(t, "at first", f.Said(event.Warning), "")
	for _, want := range []string{"Broker 1 has copied at the lowest rate for a minute", ""} {
		f.measureAfter(lowestRateFor)
		ExpectText(t, "warning", f.Said(event.Warning), want)
		Expect(t, "in the pace", fmt.Sprint(f.pacer.pace().AtLowestRate), "[1]")
	}
	f.move.Status = step.Succeeded
	f.kind.throttles.recompute()
	f.measureAfter(time.Minute)
	Expect(t, "after the copy", len(f.pacer.pace().AtLowestRate), 0)
}

func TestTheJournalGetsThePaceOfLogDirMoves(t *testing.T) {
	f := newDirFixture(t)
	f.start()
	for _, want := range []bool{false, true} {
		f.Must(f.kind.reassign.pacer.recordPace(throttle.Pace{}))
		Expect(t, "recorded", f.Recorded.Pace != nil, want)
		f.Advance(paceEvery)
	}
}

// withoutOffsets is a stub cluster that reports the offsets of no partition.
type withoutOffsets struct{ *StubCluster }

func (withoutOffsets) PartitionOffsets(context.Context, []state.OffsetQuery) (map[state.TopicPartition]state.Offsets, error) {
	return nil, errors.New("no offsets")
}

// cutFor returns the rate of a broker after a write delay far above its limit.
func cutFor(f *Fixture, rates *throttle.Rates, id state.BrokerID) int64 {
	rates.Steer(f.View.At, map[state.BrokerID]delay.Reading{id: {Delay: time.Hour, Limit: time.Second}})
	return rates.Of(id)
}

// The copy gets 1 MB/s, far less than its throttle.
func TestACutStartsFromTheSpeedOfACopyIfItsReceiverReportsIt(t *testing.T) {
	for silent, isKnown := range map[string]bool{"": true, "3": false} {
		for _, id := range ParseBrokers("1,3") {
			f := NewFixture(t, "1,2")
			f.Cluster = withoutOffsets{f.Stub}
			f.Limits.MaxWriteDelay = 0
			k, m := planMove(f, "1,2", "1,3")
			submit(f, m)
			f.SetPartitions(movingTo3)
			k.throttles.recompute()
			for second := range int64(15) {
				if second == 10 {
					f.Stub.Silent = ParseBrokers(silent)
				}
				f.Stub.Logs = []state.ReplicaSize{{TopicPartition: Orders0, Broker: 3, Dir: "/a", Bytes: second * 1e6}}
				f.Advance(time.Second)
				f.Must(k.Read(nil))
			}
			rate := cutFor(f, k.throttles.rates, id)
			Expect(t, fmt.Sprintf("broker %d is cut to %d", id, rate), rate > 5e5 && rate < 1e6, isKnown)
			Expect(t, fmt.Sprintf("broker %d is cut to %d", id, rate), rate > 1e7, !isKnown)
		}
	}
}

// The move copies 1 MB/s, far less than its throttle.
func TestACutStartsFromTheSpeedOfALogDirMoveIfItsBrokerReportsIt(t *testing.T) {
	for silent, isKnown := range map[string]bool{"": true, "1": false} {
		f := newDirFixture(t)
		f.setThrottle(5e7)
		f.start()
		f.Provide(f.kind)
		for second := range int64(15) {
			if second == 14 {
				f.Stub.Silent = ParseBrokers(silent)
			}
			f.copiedAfter(time.Second, second*1e6, 1e9)
		}
		rate := cutFor(f.Fixture, f.kind.reassign.throttles.rates, 1)
		Expect(t, fmt.Sprint("it is cut to ", rate), rate > 5e5 && rate < 1e6, isKnown)
		Expect(t, fmt.Sprint("it is cut to ", rate), rate > 1e7, !isKnown)
	}
}

func TestASharedBrokerKeepsARateThatTheGateHasLowered(t *testing.T) {
	for _, isCut := range []bool{false, true} {
		f := NewFixture(t, movingTo3)
		f.LeftBehind(receiverRate, "900000000")
		k, m := planMove(f, "1,2", "1,3")
		submit(f, m)
		k.throttles.recompute()
		want := int64(900_000_000)
		if isCut {
			want = cutFor(f, k.throttles.rates, 3)
		}
		wanted := temporary.Wanted{}
		for _, isUsed := range []bool{true, false} {
			k.throttles.recompute()
			k.throttles.keepEarlierRates(wanted, rateUses{receiverRate: {byEarlierRun: true, byThisRun: isUsed}})
		}
		Expect(t, fmt.Sprint("the rate, with a cut: ", isCut), wanted[receiverRate].Value, fmt.Sprint(want))
	}
}
