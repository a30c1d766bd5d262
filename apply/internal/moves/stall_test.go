package moves

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	. "ballast/apply/internal/fixture"
	"ballast/state"
)

// minutesUntilStall copies a partition for two hours, with a stall_timeout of 15m. It returns the minute in which the
// move stalls, or 0. backlogAt returns the bytes left to copy in a minute, or unknownBytes.
func minutesUntilStall(t *testing.T, backlogAt func(minute int64) int64) int64 {
	f := NewFixture(t, movingTo3)
	k, m := planMove(f, "1,2", "1,3")
	for minute := range int64(120) {
		m.advanced = f.View.At
		m.copies, m.arrived = 1, minute*1000
		m.remaining.Bytes = unknownBytes
		if backlog := backlogAt(minute); backlog != unknownBytes {
			m.remaining.Bytes = m.arrived + backlog
		}
		if k.meter.checkStall(m, f.View.Partition(Orders0), nil) != nil {
			return minute
		}
		f.Advance(time.Minute)
	}
	return 0
}

func TestASizeThatWasUnknownDoesNotMakeACopyFallBehind(t *testing.T) {
	f := NewFixture(t, movingTo3)
	k, m := planMove(f, "1,2", "1,3")
	m.copies = 1
	for _, size := range []int64{unknownBytes, 5000, 5000} {
		m.remaining.Bytes = size
		m.arrived += 100
		k.meter.checkStall(m, f.View.Partition(Orders0), nil)
		assert.False(t, m.fallsBehind(), "the copy falls behind")
		f.Advance(time.Minute)
	}
}

func TestACopyStallsIfItStaysBehindItsProducers(t *testing.T) {
	shrinks := func(minute int64) int64 { return 5000 - 10*minute }
	unknownAtFirst := func(minute int64) int64 {
		if minute == 0 {
			return unknownBytes
		}
		return shrinks(minute)
	}
	hourlyBursts := func(minute int64) int64 { return shrinks(minute) + 1200*(minute/60) }
	for name, c := range map[string]struct {
		backlogAt func(minute int64) int64
		stallsAt  int64
	}{
		"shrinks":                       {shrinks, 0},
		"shrinks after an unknown size": {unknownAtFirst, 0},
		"grows in hourly bursts":        {hourlyBursts, 89},
		"stays":                         {func(int64) int64 { return 50 }, 30},
		"grows":                         {func(minute int64) int64 { return 50 + minute }, 30},
		"grows with dips":               {func(minute int64) int64 { return 50 + 10*minute + 25*(minute%2) }, 30},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, c.stallsAt, minutesUntilStall(t, c.backlogAt), "the minute of the stall if the backlog "+name)
		})
	}
}

func TestWhenACopyIsNearlyDone(t *testing.T) {
	const mb = 1_000_000
	for name, c := range map[string]struct {
		untiered state.Size
		onDisk   int64
		want     bool
	}{
		"half of the log":                       {onDisk: 500 * mb},
		"its last fetches":                      {onDisk: 998 * mb, want: true},
		"the last fetches of the local records": {state.KnownSize(100 * mb), 98 * mb, true},
		"a tiered copy that began earlier":      {state.KnownSize(100 * mb), 300 * mb, false},
	} {
		t.Run(name, func(t *testing.T) {
			progress := copyProgress{untiered: c.untiered, onDisk: map[state.BrokerID]int64{3: c.onDisk}}
			progress.remaining.Bytes = progress.copySize(1000 * mb)
			assert.Equal(t, c.want, progress.isNearlyCopied(3))
		})
	}
}
