package apply_test

import (
	"slices"
	"testing"
	"time"

	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
)

// expectNoStall checks that the copies have ended, and that no write has waited long for their end.
func (l *lab) expectNoStall() {
	l.Helper()
	if l.Sandbox.Snapshot().MayBeMoving() {
		l.Errorf("the copies have not ended\n%s", l.eventLog())
	}
	l.Inspect(func(v sandbox.View) {
		if stall := v.LongestStall(); stall >= 3*time.Second {
			l.Errorf("writes have waited for %s\n%s", stall, l.eventLog())
		}
	})
}

func TestNoWriteStallsWhenCopiesEndAtALowRate(t *testing.T) {
	t.Parallel()
	before := slices.Repeat([][]state.BrokerID{list(1, 2), list(2, 3), list(3, 1)}, 3)
	after := slices.Repeat([][]state.BrokerID{list(1, 3), list(2, 1), list(3, 2)}, 3)
	l := newLab(t, writtenAt(liveTopic("orders", 6*mb, before...), 1000))
	d := desiredState(50_000, pinnedTopic("orders", after...))
	d.Apply.MaxWriteDelay = 0
	l.mustApply(d)
	l.expectNoStall()
}

// newLowestRateLab has a copy whose write delay is too high from the tenth second on, whatever its rate is.
func newLowestRateLab(t *testing.T, size int64) (*lab, *config.Desired) {
	l := newLab(t, writtenAt(liveTopic("orders", size, list(1, 2)), 1000), writtenAt(liveTopic("busy", mb, list(1, 4)), 10*mb))
	l.after(10*time.Second, func() { l.SetLink(10*mb, 4) })
	return l, desiredState(2*mb, pinnedTopic("orders", list(1, 3)))
}

func TestNoWriteStallsWhenACopyEndsAtTheGatesLowestRate(t *testing.T) {
	t.Parallel()
	l, d := newLowestRateLab(t, 40*mb)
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
			if p := l.partition("orders", 0); !p.InFlight() {
				t.Errorf("the copy has ended at more than 1 MB/s")
			}
			l.passTime(2 * time.Minute)
			l.expectNoStall()
		})
	}
}

func TestTheEndsOfSmallCopiesDoNotAddUpOnTheirSender(t *testing.T) {
	t.Parallel()
	const rate, total = 10 * mb, 600 * mb
	for _, size := range []int64{4 * mb, 8 * mb, 20 * mb} {
		count := int(total / size)
		after := slices.Repeat([][]state.BrokerID{list(1, 2), list(1, 3), list(1, 4), list(1, 5)}, count/4+1)[:count]
		l := newLab(t, liveTopic("orders", size, slices.Repeat([][]state.BrokerID{list(1)}, count)...))
		res := l.expectDone(l.plan(desiredState(rate, pinnedTopic("orders", after...))))
		if sent := total / res.Elapsed; sent > 1.2*rate {
			t.Errorf("partitions of %d MB: the leader sent %.1f MB/s, with a throttle of 10", size/mb, sent/mb)
		}
	}
}
