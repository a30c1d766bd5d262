package apply_test

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner"
	"ballast/state"
	"ballast/test/checker/harness"
	"ballast/test/given"
)

// In these tests, a second command meets the copies of an interrupted run, and must not make anything worse.

// besideACopy returns a lab in which orders-0 is being copied from broker 1 to broker 2, at the given rate. Its next
// plans only move orders-1 from broker 5 to the receiver.
func besideACopy(t *testing.T, rate int64, receiver state.BrokerID) (*lab, *config.Desired) {
	t.Parallel()
	orders := given.SizedTopic("orders", 200*cmp.Or(rate, 100*mb), given.On(1), given.On(5))
	orders.Partitions[1].Size = state.KnownSize(10 * mb)
	l := newLab(t, orders)
	l.applyInterrupted(l.plan(desiredState(rate, pinnedTopic("orders", given.On(2), given.On(5)))))
	d := desiredState(50*mb, pinnedTopic("orders", given.On(2), given.On(receiver)))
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
			res := l.expectDone(l.plan(d))
			assert.Equal(t, 1, res.Moves.Done)
			l.expectThrottles(before)
		})
	}
}

func TestAnInterruptedTargetLeavesASharedBrokerItsRate(t *testing.T) {
	l, d := besideACopy(t, mb/10, 2)
	d.Apply.BytesPerSecond = mb
	l.applyFor(3*time.Second, l.plan(d))
	p := l.partition("orders", 1)
	assert.True(t, p.InFlight())
	assert.Contains(t, l.throttles(), "broker 2 "+state.FollowerRate+"=100000 ")
}

func TestCancelSparesTheRepairsThatAPauseSpares(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.WithOverrides(given.SizedTopic("audit", 100*mb, given.On(3, 5)), state.MinISRConfig, "2"),
		given.SizedTopic("orders", 100*mb, given.On(1, 5)))
	require.NoError(l, l.StopBroker(5))
	l.applyInterrupted(
		l.plan(desiredState(mb, withMinISR(pinnedTopic("audit", given.On(3, 4)), "2"),
			pinnedTopic("orders", given.On(1, 2)))))
	spared := l.pause().Repairs
	res := l.cancel(false)
	assert.Equal(t, spared, res.Repairs)
	assert.Equal(t, []string{"audit-0"}, partitionNames(res.Repairs))
	assert.Equal(t, []string{"orders-0"}, partitionNames(res.Canceled))
	assert.False(t, l.recorded().Unfinished())
	assert.Contains(t, l.throttles(), "broker 4")
	res = l.cancel(true)
	assert.Len(t, res.Canceled, 1)
	assert.Equal(t, apply.ExitDone, res.Exit)
}

func TestOfTwoPausesTheLaterEndCounts(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	first := l.pause().Pause
	for _, length := range []time.Duration{time.Minute, 2 * time.Hour} {
		l.journal(func(j *journal.Journal) {
			_, err := harness.Pause(l.Context(), l.checker, l.env(j), length)
			require.NoError(l, err)
		})
		got := l.recorded().PauseAt(l.clock.Now()).Until.Sub(first.Since).Round(time.Minute)
		assert.Equal(t, max(length, time.Hour), got, "length %s", length)
	}
}

func TestTheEndOfADrainCancelsItsCopies(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change  func(*lab, *config.Desired)
		cancels int
	}{
		"a full plan": {func(*lab, *config.Desired) {}, 1},
		"a target":    {func(l *lab, _ *config.Desired) { l.targets = []string{"broker.1"} }, 1},
		"an undeclared topic": {
			func(_ *lab, d *config.Desired) { d.Topics, d.Unmanaged.Replicas = nil, config.UnmanagedDrain }, 1,
		},
		"during a pause":         {func(l *lab, _ *config.Desired) { l.targets = []string{"broker.1"}; l.pause() }, 1},
		"an old replica is down": {func(l *lab, _ *config.Desired) { require.NoError(l, l.StopBroker(5)) }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			l, d := interruptedDrain(t)
			d.Brokers = []config.Broker{{ID: 1, Undrain: true}}
			c.change(l, d)
			p := l.plan(d)
			assert.Empty(t, planner.Undeclared(d, p), "as a saved plan")
			l.expectDone(p)
			l.expectCancels(c.cancels)
			l.expectCordon(1, false)
			got := l.partition("orders", 0)
			assert.False(t, got.InFlight())
			assert.Equal(t, c.cancels == 1, slices.Contains(got.Replicas, 1), "%+v", got)
		})
	}
}
