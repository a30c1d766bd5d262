package apply_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner"
	"ballast/state"
	"ballast/test/checker/harness"
)

// In these tests, a second command meets the copies of an interrupted run, and must not make anything worse.

// besideACopy returns a lab in which orders-0 is being copied from broker 1 to broker 2, at the given rate. Its next
// plans only move orders-1 from broker 5 to the receiver.
func besideACopy(t *testing.T, rate int64, receiver state.BrokerID) (*lab, *config.Desired) {
	t.Parallel()
	orders := liveTopic("orders", 200*cmp.Or(rate, 100*mb), list(1), list(5))
	orders.Partitions[1].Size = state.KnownSize(10 * mb)
	l := newLab(t, orders)
	l.applyInterrupted(l.plan(desiredState(rate, pinnedTopic("orders", list(2), list(5)))))
	d := desiredState(50*mb, pinnedTopic("orders", list(2), list(receiver)))
	d.Brokers = []config.Broker{{ID: 5, Drain: true}}
	l.targets = []string{"broker.5"}
	return l, d
}

func TestCopiesOutsideOfATargetKeepTheirRate(t *testing.T) {
	for name, c := range map[string]struct {
		earlier  int64
		throttle *int64
		receiver state.BrokerID
	}{
		"other brokers":              {earlier: 2 * mb, receiver: 6},
		"other brokers, unthrottled": {earlier: 2 * mb, receiver: 6, throttle: new(int64(0))},
		"a shared broker":            {earlier: 2 * mb, receiver: 2},
		"shared, and slower":         {earlier: 2 * mb, receiver: 2, throttle: new(int64(mb))},
		"shared, and unthrottled":    {earlier: 2 * mb, receiver: 2, throttle: new(int64(0))},
		"they had no throttle":       {receiver: 6},
	} {
		t.Run(name, func(t *testing.T) {
			l, d := besideACopy(t, c.earlier, c.receiver)
			before := l.throttles()
			l.configureRun = func(o *apply.Options) { o.Throttle = c.throttle }
			l.onEvent = func(event.Event) {
				if c.earlier > 0 && !t.Failed() {
					l.expectThrottledCopy(2)
				}
			}
			if res := l.expectDone(l.plan(d)); res.Moves.Done != 1 {
				t.Errorf("moves = %+v, want one done", res.Moves)
			}
			l.expectThrottles(before)
		})
	}
}

func TestAnInterruptedTargetLeavesASharedBrokerItsRate(t *testing.T) {
	l, d := besideACopy(t, mb/10, 2)
	d.Apply.BytesPerSecond = mb
	l.applyFor(3*time.Second, l.plan(d))
	if p := l.partition("orders", 1); !p.InFlight() || !strings.Contains(l.throttles(), "broker 2 "+state.FollowerRate+"=100000 ") {
		t.Errorf("orders-1 = %+v, want it moving under the earlier rate of broker 2\n%s", p, l.throttles())
	}
}

func TestCancelSparesTheRepairsThatAPauseSpares(t *testing.T) {
	t.Parallel()
	l := newLab(t, withOverride(liveTopic("audit", 100*mb, list(3, 5)), state.MinISRConfig, "2"), liveTopic("orders", 100*mb, list(1, 5)))
	l.must(l.StopBroker(5))
	l.applyInterrupted(l.plan(desiredState(mb, withMinISR(pinnedTopic("audit", list(3, 4)), "2"), pinnedTopic("orders", list(1, 2)))))
	spared := l.pause().Repairs
	if res := l.cancel(false); !slices.Equal(res.Repairs, spared) || fmt.Sprint(res.Repairs, res.Canceled) != "[audit-0] [orders-0]" {
		t.Errorf("cancel = %+v, and the pause has spared %v, want both to spare only audit-0", res, spared)
	}
	if l.recorded().Unfinished() || !strings.Contains(l.throttles(), "broker 4") {
		t.Errorf("want a plan that has ended, and a throttled repair\n%s", l.throttles())
	}
	if res := l.cancel(true); len(res.Canceled) != 1 || res.Exit != apply.ExitDone {
		t.Errorf("cancel -all = %+v, want audit-0 cancelled", res)
	}
}

func TestOfTwoPausesTheLaterEndCounts(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	first := l.pause().Pause
	for _, length := range []time.Duration{time.Minute, 2 * time.Hour} {
		l.journal(func(j *journal.Journal) {
			_, err := harness.Pause(l.Context(), l.checker, l.env(j), length)
			l.must(err)
		})
		if got := l.recorded().PauseAt(l.clock.Now()).Until.Sub(first.Since).Round(time.Minute); got != max(length, time.Hour) {
			t.Errorf("pauses of 1h and %s last %s", length, got)
		}
	}
}

func TestTheEndOfADrainCancelsItsCopies(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change  func(*lab, *config.Desired)
		cancels int
	}{
		"a full plan":            {func(*lab, *config.Desired) {}, 1},
		"a target":               {func(l *lab, _ *config.Desired) { l.targets = []string{"broker.1"} }, 1},
		"an undeclared topic":    {func(_ *lab, d *config.Desired) { d.Topics, d.Unmanaged.Replicas = nil, config.UnmanagedDrain }, 1},
		"during a pause":         {func(l *lab, _ *config.Desired) { l.targets = []string{"broker.1"}; l.pause() }, 1},
		"an old replica is down": {func(l *lab, _ *config.Desired) { l.must(l.StopBroker(5)) }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			l, d := interruptedDrain(t)
			d.Brokers = []config.Broker{{ID: 1, Undrain: true}}
			c.change(l, d)
			p := l.plan(d)
			if what := planner.Undeclared(d, p); what != "" {
				t.Errorf("as a saved plan, it is refused because it %s", what)
			}
			l.expectDone(p)
			l.expectCancels(c.cancels)
			l.expectCordon(1, false)
			if got := l.partition("orders", 0); got.InFlight() || slices.Contains(got.Replicas, 1) != (c.cancels == 1) {
				t.Errorf("orders-0 = %+v, want it on broker 1 only after a cancel\n%s", got, l.eventLog())
			}
		})
	}
}
