package moves

import (
	"fmt"
	"testing"
	"time"

	"ballast/apply/event"
	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/planner/schedule"
	"ballast/state"
)

// sizedFixture returns a fixture whose partitions all have the given size. It has the default
// throttle of 50 MB/s.
func sizedFixture(t *testing.T, bytes int64, partitions ...string) *Fixture {
	f := NewFixture(t, partitions...)
	for i := range partitions {
		f.Orders.Partitions[i].Size.Bytes = bytes
	}
	return f
}

func TestOnlyAMoveThatAdvancesTakesRoomInTheWindow(t *testing.T) {
	for name, c := range map[string]struct {
		status   step.Status
		hold     *event.Blocker
		starts   int
		changing string
	}{
		"in flight": {step.Submitted, nil, 0, "[2 3]"},
		"stalled":   {step.Submitted, &event.Blocker{Gate: stallGate}, 1, "[]"},
		"ended":     {step.Succeeded, nil, 1, "[]"},
	} {
		f := NewFixture(t, "1,2", "1,2")
		f.Limits.MaxBatchPartitions = 1
		k := planMoves(f, "1,3", "1,4")
		k.queue.front[0].Status, k.queue.front[0].Blocker = c.status, c.hold
		Expect(t, name+", free space changes", fmt.Sprint(lists.Filter(f.View.LiveBrokers(), k.window.willChangeSpace)), c.changing)
		Expect(t, name, len(k.window.choose(k.queue.front[1:])), c.starts)
		Expect(t, name+", again in that round", len(k.window.choose(k.queue.front[1:])), 0)
	}
}

func TestWhenTheNextCopyOfABrokerStarts(t *testing.T) {
	const size = 1_000_000_000
	for name, c := range map[string]struct {
		left     int64
		interval time.Duration
		slowly   bool
		starts   int
	}{
		"much is left":             {left: size / 2},
		"the first is nearly over": {left: size / 10, starts: 1},
		"before a long round":      {left: size / 2, interval: 6 * time.Second, starts: 1},
		"at a low rate":            {left: size / 10, slowly: true},
		"a single copy":            {left: 3_000_000, slowly: true},
		"in its last round":        {left: 1_000_000, slowly: true, starts: 1},
	} {
		f := sizedFixture(t, size, "1,2", "1,2")
		f.Poll.Interval = c.interval
		k := planMoves(f, "1,3", "1,3")
		if c.slowly {
			k.throttles.rates.StartSlowly()
		}
		k.queue.front[0].Status, k.queue.front[0].arrived = step.Submitted, size-c.left
		Expect(t, name, len(k.window.choose(k.queue.front[1:])), c.starts)
	}
}

func TestWhetherACopyIsSmallDependsOnThePresentRate(t *testing.T) {
	f := sizedFixture(t, 10_000_000, "1,2", "1,2")
	k := planMoves(f, "1,3", "1,3")
	Expect(t, "at the max rate", len(k.window.choose(k.queue.front)), 2)
	k.throttles.rates.StartSlowly()
	f.Advance(0)
	Expect(t, "at a low rate", len(k.window.choose(k.queue.front)), 1)
}

func TestTheTimeThatAMoveNeedsFollowsTheMaxRate(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.MaxDuration = time.Minute
	f.Limits.BytesPerSecond = 1
	k := planMoves(f, "1,3")
	Expect(t, "starts", len(k.window.choose(k.queue.front)), 0)
}

func TestChosenMovesKeepTheirOrder(t *testing.T) {
	f := sizedFixture(t, 60_000_000, "1,2", "1,2", "2,1")
	k := planMoves(f, "1,3", "1,3", "2,4") // idle receivers are served first
	chosen := lists.Map(k.window.choose(k.queue.front), func(m *move) state.TopicPartition { return m.Partition() })
	Expect(t, "order", fmt.Sprint(chosen), "[orders-0 orders-1 orders-2]")
}

func TestAMoveIsTooLongOnlyIfNothingButTheTimeKeepsItBack(t *testing.T) {
	for name, c := range map[string]struct {
		timeLeft                     time.Duration
		inFlight, noLeaders, noMoves bool
		starts                       int
		tooLong                      bool
	}{
		"no time limit":     {starts: 1},
		"enough time":       {timeLeft: time.Hour, starts: 1},
		"too little time":   {timeLeft: time.Second, tooLong: true},
		"a move in flight":  {timeLeft: time.Second, inFlight: true},
		"no leader changes": {timeLeft: time.Hour, noLeaders: true},
		"another limit":     {noMoves: true},
	} {
		f := sizedFixture(t, 1_000_000_000, "1,2", "4,5")
		k := planMoves(f, "3,2", "4,1")
		f.MaxDuration = c.timeLeft
		if c.inFlight {
			moveOf(k, 1).Status = step.Submitted
		}
		if c.noLeaders {
			f.LeaderChanges.Limit.Count = 0
		}
		if c.noMoves {
			f.Limits.MaxBatchPartitions = 0
		}
		m := moveOf(k, 0)
		m.SetTurnIf(!c.tooLong, step.TooLong)
		Expect(t, name, len(k.window.choose([]*move{m})), c.starts)
		Expect(t, name+", too long", m.Turn == step.TooLong, c.tooLong)
	}
}

func TestAMoveNeverFitsOnlyIfAWholeRunIsTooShort(t *testing.T) {
	for limit, neverFits := range map[time.Duration]bool{2 * time.Second: true, time.Hour: false} {
		f := sizedFixture(t, 1_000_000_000, "1,2")
		k := planMoves(f, "3,2")
		f.MaxDuration = limit
		f.Advance(limit - time.Second)
		m := moveOf(k, 0)
		Expect(t, limit.String()+", started", len(k.window.choose([]*move{m})), 0)
		Expect(t, limit.String(), m.NeverFits, neverFits)
	}
}

func TestABrokerThatJoinsDuringARunIsNotMistakenForTheFirst(t *testing.T) {
	k := planMoves(NewFixture(t, "2,1"), "2,3")
	m := k.queue.front[0]
	m.Status = step.Submitted
	Expect(t, "free space changes on broker 1", k.window.willChangeSpace(1), true)
	Expect(t, "free space changes on broker 9", k.window.willChangeSpace(9), false)
	Expect(t, "source if broker 9 leads", k.meter.remainingOf(m, new(ParsePartition("9,1"))).Source, schedule.None)
}
