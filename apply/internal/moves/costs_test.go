package moves

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ballast/internal/lists"
	"ballast/state"
)

func manyMoves(t *testing.T, n int) *Reassign {
	return planMoves(sizedFixture(t, 1e6, slices.Repeat([]string{"1,2"}, n)...), slices.Repeat([]string{"1,3"}, n)...)
}

func TestPendingMovesAreMeasuredInTurns(t *testing.T) {
	k := manyMoves(t, 4*pendingPerReading)
	assert.Len(t, k.meter.receiverQueries()[3], 1, "partitions that the receiver is asked about")
	measured := map[*move]bool{}
	for range 3 {
		due := k.meter.chooseForLeaders(nil)
		assert.Len(t, due, 2*pendingPerReading, "moves in a reading")
		maps.Copy(measured, lists.Set(due))
	}
	assert.Len(t, measured, len(k.queue.front), "moves in three readings")
}

func TestAMoveDoesNotStartWithAnOldSize(t *testing.T) {
	k := manyMoves(t, 2)
	k.meter.leadersAsked = k.session.Clock.Now()
	k.meter.unresponsive[1] = k.meter.leadersAsked.Add(time.Hour)
	fresh, stale := k.queue.front[0], k.queue.front[1]
	fresh.wasSizeRequested = true
	k.meter.measureBeforeStart([]*move{fresh, stale})
	assert.Equal(t, int64(1e6), fresh.remaining.Bytes, "the size that was just read")
	assert.Equal(t, int64(-1), stale.remaining.Bytes, "the size that its leader does not confirm")
}

func TestEachReceiverKeepsMovesThatCanStartInAnyRound(t *testing.T) {
	q := manyMoves(t, 5000).queue
	moves := slices.Clone(q.front)
	moves[3500].receivers = []state.BrokerID{4}
	q.setAside(moves, moves[3600:3601])
	for i, want := range map[int]bool{0: false, 3499: true, 3500: false, 3600: false, 4999: false} {
		t.Run(fmt.Sprintf("move %d", i), func(t *testing.T) {
			assert.Equal(t, want, moves[i].IsFarBack, "move %d is far back", i)
		})
	}
}

func TestMovesThatWereSetAsideComeBackWhenOneIsChecked(t *testing.T) {
	k := manyMoves(t, 5000)
	k.queue.setAside(k.queue.front, nil)
	near := k.queue.front
	assert.Less(t, len(near), 5000, "some are set aside")
	assert.Empty(t, lists.Filter(near, func(m *move) bool { return m.IsFarBack }),
		"moves in front that are far back")
	k.Check(k.queue.back[0].Task)
	assert.Len(t, lists.Set(k.queue.front), 5000, "different moves in front")
}
