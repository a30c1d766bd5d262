package moves

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/state"
)

func manyMoves(t *testing.T, n int) *Reassign {
	return planMoves(sizedFixture(t, 1e6, slices.Repeat([]string{"1,2"}, n)...), slices.Repeat([]string{"1,3"}, n)...)
}

func TestPendingMovesAreMeasuredInTurns(t *testing.T) {
	k := manyMoves(t, 4*pendingPerReading)
	Expect(t, "partitions that the receiver is asked about", len(k.meter.receiverQueries()[3]), 1)
	measured := map[*move]bool{}
	for range 3 {
		due := k.meter.chooseForLeaders(nil)
		Expect(t, "moves in a reading", len(due), 2*pendingPerReading)
		maps.Copy(measured, lists.Set(due))
	}
	Expect(t, "moves in three readings", len(measured), len(k.queue.front))
}

func TestAMoveDoesNotStartWithAnOldSize(t *testing.T) {
	k := manyMoves(t, 2)
	k.meter.leadersAsked = k.session.Clock.Now()
	k.meter.unresponsive[1] = k.meter.leadersAsked.Add(time.Hour)
	fresh, stale := k.queue.front[0], k.queue.front[1]
	fresh.wasSizeRequested = true
	k.meter.measureBeforeStart([]*move{fresh, stale})
	Expect(t, "the size that was just read", fresh.remaining.Bytes, 1e6)
	Expect(t, "the size that its leader does not confirm", stale.remaining.Bytes, -1)
}

func TestEachReceiverKeepsMovesThatCanStartInAnyRound(t *testing.T) {
	q := manyMoves(t, 5000).queue
	moves := slices.Clone(q.front)
	moves[3500].receivers = []state.BrokerID{4}
	q.setAside(moves, moves[3600:3601])
	for i, want := range map[int]bool{0: false, 3499: true, 3500: false, 3600: false, 4999: false} {
		Expect(t, fmt.Sprintf("move %d is far back", i), moves[i].Turn == step.FarBack, want)
	}
}

func TestMovesThatWereSetAsideComeBackWhenOneIsChecked(t *testing.T) {
	k := manyMoves(t, 5000)
	k.queue.setAside(k.queue.front, nil)
	near := k.queue.front
	Expect(t, "some are set aside", len(near) < 5000, true)
	Expect(t, "moves in front that are far back", len(lists.Filter(near, func(m *move) bool { return m.Turn == step.FarBack })), 0)
	k.Check(k.queue.back[0].Task)
	Expect(t, "different moves in front", len(lists.Set(k.queue.front)), 5000)
}
