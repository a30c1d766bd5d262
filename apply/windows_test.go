package apply_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/config"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// withWindow declares a daily window, in UTC. A lab starts at midnight.
func withWindow(d *config.Desired, from, to string) *config.Desired {
	d.Apply.Windows = config.Windows{{From: from, To: to, TimeZone: config.TimeZone{Location: time.UTC}}}
	return d
}

// atNoon declares a window that is closed when a lab starts.
func atNoon(d *config.Desired) *config.Desired { return withWindow(d, "12:00", "13:00") }

// expectWaiting applies p, and checks that only a window holds back the rest, and that no throttle stays.
func (l *lab) expectWaiting(p *plans.Plan) apply.Result {
	l.Helper()
	res := l.expectStopped(p)
	require.True(l, res.WaitsOnlyForWindow(), res.Reason)
	assert.Zero(l, res.MovesInProgress())
	assert.Empty(l, res.LoweredMinISR)
	l.expectThrottles("")
	return res
}

// The clock of Berlin skips from 02:00 to 03:00 in the second night. Two copies fit into a window.
func TestADrainTakesThreeNightsAcrossAChangeOfTheClock(t *testing.T) {
	t.Parallel()
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	noon := time.Date(2026, 3, 27, 12, 0, 0, 0, berlin)
	l := newLabWith(t, func(o *sandbox.Options) { o.Clock = sandbox.NewVirtual(noon) },
		given.SizedTopic("orders", 100*mb, slices.Repeat([][]state.BrokerID{{1}}, 6)...))
	d := desiredState(mb, declaredTopic("orders", 6, 1))
	d.Brokers, d.Unmanaged.Replicas = []config.Broker{{ID: 1, Drain: true, Weight: 1}}, config.UnmanagedDrain
	d.Apply.MaxBatchPartitions = 1
	d.Apply.Windows = config.Windows{{From: "02:00", To: "02:03", TimeZone: config.TimeZone{Location: berlin}}}

	started := map[string]int{}
	l.onEvent = func(e event.Event) {
		if e.Batch != nil {
			open, _ := d.Apply.Windows.Around(e.At)
			assert.False(t, open.IsZero(), "a copy starts at %s", e.At)
			started[open.Opens.Format("Mon 15:04")] += len(e.Partitions)
		}
	}
	for hour := range 72 {
		l.clock.Advance(noon.Add(time.Duration(hour) * time.Hour).Sub(l.clock.Now()))
		if res := l.apply(l.plan(d)); res.Exit != apply.ExitDone {
			require.True(t, res.WaitsOnlyForWindow(), res.Reason)
			require.Less(t, res.Elapsed, 15*60.0, "the run sleeps")
		}
		l.expectThrottles("")
		l.expectCordon(1, true)
	}
	assert.Len(t, started, 3)
	assert.Contains(t, started, "Sun 03:00")
	l.expectConverged(d, "")
}

func TestOnlyTheFirstRunInAWindowStartsACopyThatIsTooLong(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("large", 4000*mb, given.On(1), given.On(1)), given.SizedTopic("small", mb, given.On(3)))
	d := withWindow(desiredState(20*mb, pinnedTopic("large", given.On(2), given.On(2))), "00:00", "00:02")
	res := l.expectWaiting(l.plan(d))
	assert.Equal(t, 1, res.Moves.Done)
	assert.InDelta(t, 220, res.Elapsed, 60, "the copy keeps its rate after the window")

	l.clock.Advance(res.NextWindow.Sub(l.clock.Now()))
	l.targets, d.Topics = []string{"topic.small"}, append(d.Topics, pinnedTopic("small", given.On(4)))
	l.expectDone(l.plan(d))
	l.targets = nil
	res = l.expectWaiting(l.plan(d))
	assert.Zero(t, res.Moves.Done, "in the second run of a window")

	l.clock.Advance(res.NextWindow.Sub(l.clock.Now()))
	l.expectDone(l.plan(d))
}

func TestAnotherRunDoesNotTakeTheTurnOfTheFirstJob(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("large", 4000*mb, given.On(1)), given.SizedTopic("small", mb, given.On(3)))
	l.expectDone(l.plan(withWindow(desiredState(20*mb, pinnedTopic("small", given.On(4))), "00:00", "00:02")))
	job := l.plan(withWindow(desiredState(20*mb, pinnedTopic("large", given.On(2))), "00:00", "00:02"))
	job.Scope.IsMerge = true
	l.expectDone(job)
}

func TestARunOutsideOfAWindowFinishesOnlyTheRunningCopies(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 200*mb, given.On(1, 3), given.On(1, 3)))
	d := desiredState(10*mb, pinnedTopic("orders", given.On(1, 5), given.On(1, 5)))
	d.Apply.MaxBatchPartitions = 1
	l.applyInterrupted(l.plan(d))
	res := l.expectWaiting(l.plan(atNoon(d)))
	assert.Equal(t, 1, res.Moves.Done)
	assert.Less(t, res.Elapsed, 60.0)
}

func TestWhatDependsOnACopyWaitsWithIt(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", mb, given.On(1, 3)), given.SizedTopic("users", mb, given.On(1, 3)))
	d := atNoon(desiredState(10*mb, declaredTopic("new", 1, 2), withMinISR(declaredTopic("orders", 2, 3), "2"),
		pinnedTopic("users", given.On(3, 1))))
	res := l.expectWaiting(l.plan(d))
	assert.Less(t, res.Elapsed, 30.0)
	assert.NotNil(t, l.Snapshot().Topic("new"))
	assert.Equal(t, given.On(3, 1), l.partition("users", 0).Replicas)
	assert.Len(t, l.Snapshot().Topic("orders").Partitions, 1)
	assert.Empty(t, l.override("orders", state.MinISRConfig))

	l.clock.Advance(12 * time.Hour)
	l.mustApply(d)
}

func TestNoTemporaryMinISRStaysBetweenWindows(t *testing.T) {
	t.Parallel()
	orders := given.SizedTopic("orders", 100*mb, given.On(1), given.On(1))
	l := newLab(t, given.WithOverrides(orders, state.MinISRConfig, "2"))
	d := withWindow(desiredState(mb, withMinISR(pinnedTopic("orders", given.On(1, 2), given.On(1, 2)), "2")), "00:00", "00:01")
	p := l.plan(d)
	require.NotEmpty(t, p.TemporaryMinISRs)
	assert.Equal(t, 1, l.expectWaiting(p).Moves.Done)
	assert.Equal(t, "2", l.override("orders", state.MinISRConfig))
}

func TestHandoversWaitForTheWindow(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 100*mb, ledByOne...))
	l.expectWaiting(l.plan(atNoon(drainOfOne("orders", mb))))
	assert.Len(t, ledByOne, l.Snapshot().Loads()[1].Leaders)
}

func TestMovesBetweenLogDirsWaitForTheWindow(t *testing.T) {
	t.Parallel()
	l, d := newEmptyDiskLab(t, 20*mb)
	l.expectWaiting(l.plan(atNoon(d)))
	l.expectLogDirs("orders", "/a /a /a /a")
	l.clock.Advance(12 * time.Hour)
	l.expectDone(l.plan(d))
	l.expectLogDirs("orders", "/a /a /b /b")
}

func TestUrgentCopiesDoNotWaitForAWindow(t *testing.T) {
	t.Parallel()
	withDisk := func(free, writeRate int64) func(*sandbox.Options) {
		return func(o *sandbox.Options) {
			o.Snapshot.Broker(2).LogDirs = []state.LogDir{
				{Path: "/a", Total: state.KnownSize(10_000 * mb), Usable: state.KnownSize(free)},
			}
			o.Snapshot.Topic("orders").Partitions[0].WriteRate = state.KnownRate(writeRate)
		}
	}
	for name, test := range map[string]struct {
		change   func(*sandbox.Options)
		isDown   bool
		isUrgent bool
	}{
		"a broker that is down":             {change: withDisk(5000*mb, 0), isDown: true, isUrgent: true},
		"a disk that is nearly full":        {change: withDisk(900*mb, 0), isUrgent: true},
		"a disk that fills in the window":   {change: withDisk(4500*mb, 100_000), isUrgent: true},
		"a disk that fills in the next day": {change: withDisk(9000*mb, 100_000)},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLabWith(t, test.change, given.SizedTopic("orders", 10*mb, given.On(1, 2)),
				given.SizedTopic("users", mb, given.On(1)))
			if test.isDown {
				require.NoError(t, l.StopBroker(2))
			}
			d := desiredState(10*mb, pinnedTopic("orders", given.On(1, 3)), pinnedTopic("users", given.On(1, 3)))
			l.expectWaiting(l.plan(atNoon(d)))
			assert.Equal(t, test.isUrgent, !l.Snapshot().Topic("orders").HasReplicasOn(2))
			assert.Equal(t, given.On(1), l.partition("users", 0).Replicas, "a higher factor is no repair")
		})
	}
}

func TestAMoveThatFreesTheSpaceForARepairDoesNotWait(t *testing.T) {
	t.Parallel()
	smallDisk := func(o *sandbox.Options) {
		o.Snapshot.Broker(3).LogDirs = []state.LogDir{
			{Path: "/a", Total: state.KnownSize(1000 * mb), Usable: state.KnownSize(200 * mb)},
		}
	}
	l := newLabWith(t, smallDisk, given.SizedTopic("logs", 500*mb, given.On(3)),
		given.SizedTopic("orders", 300*mb, given.On(1, 2)))
	require.NoError(t, l.StopBroker(2))
	l.expectDone(l.plan(atNoon(desiredState(50*mb, pinnedTopic("logs", given.On(4)), pinnedTopic("orders", given.On(1, 3))))))
}

func TestACopyThatNeedsTheSpaceOfAWaitingOneWaitsWithIt(t *testing.T) {
	slow.Test(t, "copies for many nights")
	t.Parallel()
	for seed := range 6 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			orders, withDisks := tightCluster(rand.New(rand.NewPCG(uint64(seed), 0)))
			var targets [][]state.BrokerID
			for _, p := range orders.Partitions {
				targets = append(targets, given.On(p.Leader%4+1))
			}
			l, d := newLabWith(t, withDisks, orders), withWindow(desiredState(mb, pinnedTopic("orders", targets...)), "01:00", "01:01")
			if planner.Make(d, l.Sandbox.Snapshot(), planner.Options{}).Errored {
				t.Skip("these copies never fit")
			}
			res := l.apply(l.plan(d))
			for res.Exit != apply.ExitDone {
				require.True(t, res.WaitsOnlyForWindow(), res.Reason)
				l.clock.Advance(res.NextWindow.Sub(l.clock.Now()))
				res = l.apply(l.plan(d))
				require.Positive(t, res.Moves.Done, "a window has passed without a copy")
			}
		})
	}
}

func TestOtherGatesComeBeforeTheWindow(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", mb, given.On(1, 3)))
	p := l.plan(atNoon(desiredState(10*mb, pinnedTopic("orders", given.On(1, 5)))))
	require.NoError(t, l.SetDisk(5, 1))
	res := l.expectStopped(p)
	require.Len(t, res.Blockers, 1)
	assert.Equal(t, plans.GateDiskSpace, res.Blockers[0].Gate)
	assert.False(t, res.WaitsOnlyForWindow())
}

func TestAPauseHoldsInAWindow(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", mb, given.On(1, 3)))
	l.pause()
	res := l.expectStopped(l.plan(withWindow(desiredState(10*mb, pinnedTopic("orders", given.On(1, 5))), "00:00", "01:00")))
	assert.NotNil(t, res.Pause)
	assert.False(t, res.WaitsOnlyForWindow())
}

func TestASavedPlanObeysAWindowThatWasDeclaredLater(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", mb, given.On(1, 3)))
	d := desiredState(10*mb, pinnedTopic("orders", given.On(1, 5)))
	p := l.plan(d)
	l.configureRun = func(o *apply.Options) { o.Declared = atNoon(d) }
	l.expectWaiting(p)
}
