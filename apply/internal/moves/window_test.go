package moves

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ballast/apply/event"
	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/planner/schedule"
	"ballast/state"
	"ballast/test/given"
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
		blocker  *event.Blocker
		starts   int
		changing []state.BrokerID
	}{
		"in flight": {status: step.Submitted, starts: 0, changing: given.On(2, 3)},
		"stalled":   {status: step.Submitted, blocker: &event.Blocker{Gate: stallGate}, starts: 1},
		"ended":     {status: step.Succeeded, starts: 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := NewFixture(t, "1,2", "1,2")
			f.Limits.MaxBatchPartitions = 1
			k := planMoves(f, "1,3", "1,4")
			k.queue.front[0].Status, k.queue.front[0].Blocker = c.status, c.blocker
			assert.Equal(t, c.changing, lists.Filter(f.View.LiveBrokers(), k.window.willChangeSpace), "free space changes")
			assert.Len(t, k.window.choose(k.queue.front[1:]), c.starts)
			assert.Empty(t, k.window.choose(k.queue.front[1:]), "again in that round")
		})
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
		"a single copy":            {left: 6_000_000, slowly: true},
		"in its last round":        {left: 1_000_000, slowly: true, starts: 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := sizedFixture(t, size, "1,2", "1,2")
			f.Poll.Interval = c.interval
			k := planMoves(f, "1,3", "1,3")
			if c.slowly {
				k.throttles.rates.StartSlowly()
			}
			k.queue.front[0].Status, k.queue.front[0].arrived = step.Submitted, size-c.left
			assert.Len(t, k.window.choose(k.queue.front[1:]), c.starts)
		})
	}
}

func TestWhetherACopyIsSmallDependsOnThePresentRate(t *testing.T) {
	f := sizedFixture(t, 10_000_000, "1,2", "1,2")
	k := planMoves(f, "1,3", "1,3")
	assert.Len(t, k.window.choose(k.queue.front), 2, "at the max rate")
	k.throttles.rates.StartSlowly()
	f.Advance(0)
	assert.Len(t, k.window.choose(k.queue.front), 1, "at a low rate")
}

func TestTheTimeThatAMoveNeedsFollowsTheMaxRate(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.MaxDuration = time.Minute
	f.Limits.BytesPerSecond = 1
	k := planMoves(f, "1,3")
	assert.Empty(t, k.window.choose(k.queue.front), "starts")
}

func TestChosenMovesKeepTheirOrder(t *testing.T) {
	f := sizedFixture(t, 60_000_000, "1,2", "1,2", "2,1")
	k := planMoves(f, "1,3", "1,3", "2,4") // idle receivers are served first
	chosen := lists.Map(k.window.choose(k.queue.front), func(m *move) string { return m.Partition().String() })
	assert.Equal(t, []string{"orders-0", "orders-1", "orders-2"}, chosen)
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
		t.Run(name, func(t *testing.T) {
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
			m.LacksTime = !c.tooLong
			assert.Len(t, k.window.choose([]*move{m}), c.starts)
			assert.Equal(t, c.tooLong, m.LacksTime, "too long")
		})
	}
}

func TestAMoveNeverFitsOnlyIfAWholeRunIsTooShort(t *testing.T) {
	for limit, neverFits := range map[time.Duration]bool{2 * time.Second: true, time.Hour: false} {
		t.Run(fmt.Sprintf("limit=%v", limit), func(t *testing.T) {
			f := sizedFixture(t, 1_000_000_000, "1,2")
			k := planMoves(f, "3,2")
			f.MaxDuration = limit
			f.Advance(limit - time.Second)
			m := moveOf(k, 0)
			assert.Empty(t, k.window.choose([]*move{m}), "started")
			assert.Equal(t, neverFits, m.NeverFits)
		})
	}
}

func TestABrokerThatJoinsDuringARunIsNotMistakenForTheFirst(t *testing.T) {
	k := planMoves(NewFixture(t, "2,1"), "2,3")
	m := k.queue.front[0]
	m.Status = step.Submitted
	assert.True(t, k.window.willChangeSpace(1), "free space changes on broker 1")
	assert.False(t, k.window.willChangeSpace(9), "free space changes on broker 9")
	assert.Equal(t, int32(schedule.None), k.meter.remainingOf(m, new(ParsePartition("9,1"))).Source,
		"source if broker 9 leads")
}
