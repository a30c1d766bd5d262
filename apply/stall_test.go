package apply_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// expectNoStall checks that the copies have ended, and that no write has waited long for their end.
func (l *lab) expectNoStall() {
	l.Helper()
	assert.False(l, l.Sandbox.Snapshot().MayBeMoving(), "the copies have not ended")
	l.Inspect(func(v sandbox.View) {
		assert.Less(l, v.LongestStall(), 3*time.Second)
	})
}

func TestNoWriteStallsWhenCopiesEndAtALowRate(t *testing.T) {
	t.Parallel()
	before := slices.Repeat([][]state.BrokerID{given.On(1, 2), given.On(2, 3), given.On(3, 1)}, 3)
	after := slices.Repeat([][]state.BrokerID{given.On(1, 3), given.On(2, 1), given.On(3, 2)}, 3)
	l := newLab(t, given.WithWriteRate(given.SizedTopic("orders", 6*mb, before...), 1000))
	d := desiredState(50_000, pinnedTopic("orders", after...))
	d.Apply.MaxWriteDelay = 0
	l.mustApply(d)
	l.expectNoStall()
}

// newLowestRateLab has a copy whose write delay is too high from the tenth second on, whatever its rate is.
func newLowestRateLab(t *testing.T, size int64) (*lab, *config.Desired) {
	l := newLab(t, given.WithWriteRate(given.SizedTopic("orders", size, given.On(1, 2)), 1000),
		given.WithWriteRate(given.SizedTopic("busy", mb, given.On(1, 4)), 10*mb))
	l.after(10*time.Second, func() { l.SetLink(10*mb, 4) })
	return l, desiredState(2*mb, pinnedTopic("orders", given.On(1, 3)))
}

func TestNoWriteStallsWhenACopyEndsAtTheGatesLowestRate(t *testing.T) {
	t.Parallel()
	l, d := newLowestRateLab(t, 80*mb)
	l.mustApply(d)
	l.expectMessage("has copied at the lowest rate")
	l.expectNoStall()
}

func TestNoWriteStallsWhenACopyEndsAfterTheRun(t *testing.T) {
	t.Parallel()
	for name, afterStop := range map[string]func(*lab){"a stop": func(*lab) {}, "a pause": func(l *lab) { l.pause() }} {
		t.Run(name, func(t *testing.T) {
			l, d := newLowestRateLab(t, 200*mb)
			l.applyFor(2*time.Minute, l.plan(d))
			l.expectMessage("has copied at the lowest rate")
			afterStop(l)
			l.passTime(2 * time.Minute)
			p := l.partition("orders", 0)
			assert.True(t, p.InFlight(), "the copy has ended at more than 1 MB/s")
			l.passTime(2 * time.Minute)
			l.expectNoStall()
		})
	}
}

func TestTheEndsOfSmallCopiesDoNotAddUpOnTheirSender(t *testing.T) {
	slow.Test(t, "simulates long runs")
	t.Parallel()
	const rate, total = 10 * mb, 600 * mb
	for _, size := range []int64{4 * mb, 8 * mb, 20 * mb} {
		t.Run(fmt.Sprintf("size=%v", size), func(t *testing.T) {
			count := int(total / size)
			after := slices.Repeat([][]state.BrokerID{given.On(1, 2), given.On(1, 3), given.On(1, 4), given.On(1, 5)},
				count/4+1)[:count]
			l := newLab(t, given.SizedTopic("orders", size, slices.Repeat([][]state.BrokerID{given.On(1)}, count)...))
			res := l.expectDone(l.plan(desiredState(rate, pinnedTopic("orders", after...))))
			assert.LessOrEqual(t, total/res.Elapsed, 1.2*rate)
		})
	}
}
