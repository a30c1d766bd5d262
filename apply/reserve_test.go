package apply_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/temporary"
	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// smallDisks gives each broker one log dir of 1 GB, so its reserve is 50 MB.
func smallDisks(o *sandbox.Options) {
	loads := o.Snapshot.Loads()
	for i := range o.Snapshot.Brokers {
		b := &o.Snapshot.Brokers[i]
		b.LogDirs = []state.LogDir{
			{Path: "/a", Total: state.KnownSize(1000 * mb), Usable: state.KnownSize(1000*mb - loads[b.ID].Bytes)},
		}
	}
}

func TestASavedPlanLeavesTheReserve(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		size, freeLater int64
		headroom        float64
		done            int
	}{
		"two of four fit":               {size: 10 * mb, freeLater: 75 * mb, headroom: 1.2, done: 2},
		"tiny copies":                   {size: mb, freeLater: 30 * mb, headroom: 1.2, done: 4},
		"tiny copies that add up":       {size: 2 * mb, freeLater: 30 * mb, headroom: 1.2, done: 0},
		"disk_headroom = 1 allows them": {size: 10 * mb, freeLater: 45 * mb, headroom: 1, done: 4},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLabWith(t, smallDisks,
				given.SizedTopic("orders", c.size, given.On(1), given.On(1), given.On(1), given.On(1)))
			d := desiredState(20*mb, pinnedTopic("orders", given.On(2), given.On(2), given.On(2), given.On(2)))
			d.Apply.DiskHeadroom, d.Apply.GateTimeout = c.headroom, 10
			p := l.plan(d)
			require.NoError(l, l.SetDisk(2, c.freeLater))
			res := l.apply(p)
			require.Equal(t, c.done, res.Moves.Done)
			if c.done < 4 {
				l.expectMessage("must keep 5 % free")
				l.expectStopped(p)
				require.NoError(l, l.SetDisk(2, 100*mb))
				l.expectDone(p)
			}
		})
	}
}

func TestACopyCanUseTheReserveUntilAnotherReplicaLeaves(t *testing.T) {
	t.Parallel()
	l := newLabWith(t, smallDisks, given.SizedTopic("large", 40*mb, given.On(1)),
		given.SizedTopic("small", 30*mb, given.On(2)))
	require.NoError(l, l.SetDisk(1, 40*mb))
	require.NoError(l, l.SetDisk(2, 65*mb))
	l.mustApply(desiredState(20*mb, pinnedTopic("large", given.On(2)), pinnedTopic("small", given.On(1))))
}

func TestAMoveBetweenLogDirsLeavesTheReserve(t *testing.T) {
	t.Parallel()
	l := newLabWith(t, twoDisks, given.SizedTopic("orders", 10*mb, given.On(2), given.On(2)))
	d := desiredState(100 * mb)
	d.Apply.GateTimeout = 10
	d.Brokers = []config.Broker{{ID: 2, LogDirs: config.LogDirs{{Path: "/a", Drain: true}}}}
	p := l.plan(d)
	require.NoError(l, l.SetLogDir(2, "/b", 65*mb))
	l.expectStopped(p)
	l.expectLogDirs("orders", "/a /b")
}

// tightOutage returns a lab in which both partitions of "orders" have lost brokers 4 and 5, and refuse writes.
func tightOutage(t *testing.T, before43 bool, others ...state.Topic) (*lab, *config.Desired) {
	l := newLabWith(t, func(o *sandbox.Options) {
		o.Snapshot, o.Before43 = sandbox.Empty(5, 1), before43
		o.Snapshot.Topics = append(others,
			given.WithOverrides(given.SizedTopic("orders", 20*mb, given.On(1, 4, 5), given.On(4, 5, 1)),
				state.MinISRConfig, "2"))
		smallDisks(o)
	})
	d := desiredState(10 * mb)
	d.Apply.GateTimeout, d.Apply.OnFailedGate = 10, config.CancelOnFailedGate
	for _, id := range given.On(4, 5) {
		require.NoError(l, l.StopBroker(id))
		d.Brokers = append(d.Brokers, config.Broker{ID: id, Dead: true})
	}
	return l, d
}

func (l *lab) setDisks(usable int64, ids ...state.BrokerID) {
	for _, id := range ids {
		require.NoError(l, l.SetDisk(id, usable))
	}
}

// expectInSync checks the number of replicas in sync of both partitions of tightOutage, and that nothing is throttled.
func (l *lab) expectInSync(want int) {
	l.Helper()
	for id := range 2 {
		p := l.partition("orders", id)
		require.Len(l, p.ISR, want)
		require.Len(l, p.Target(), 3)
		require.Empty(l, l.throttles())
	}
}

func TestARepairInPartRestoresWritesAndIsCompletedLater(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before43, isInterrupted, losesJournal bool }{
		"the move ends":          {},
		"the move stays open":    {before43: true},
		"the run is interrupted": {before43: true, isInterrupted: true},
		"the journal is lost":    {before43: true, losesJournal: true},
	} {
		t.Run(name, func(t *testing.T) {
			l, d := tightOutage(t, c.before43)
			l.setDisks(60*mb, 2, 3)
			if c.isInterrupted {
				l.applyInterrupted(l.plan(d))
			}
			res := l.expectStopped(l.plan(d))
			assert.True(t, res.Finished)
			assert.False(t, res.CanCancel)
			l.expectInSync(2)
			if c.losesJournal {
				l.log = &memoryLog{}
			}
			l.expectDone(l.plan(desiredState(mb, declaredTopic("unrelated", 1, 1))))
			again := l.plan(d)
			assert.Empty(t, again.Steps)
			d.Apply.DiskHeadroom = 1
			l.expectDone(l.plan(d))
			l.expectInSync(3)
			l.expectCancels(0)
		})
	}
}

func TestACancelEndsThePlanBesideAnOpenRepair(t *testing.T) {
	t.Parallel()
	l, d := tightOutage(t, true)
	l.setDisks(60*mb, 2, 3)
	l.applyInterrupted(l.plan(d))
	l.passTime(time.Minute)
	res := l.cancel(false)
	require.NotEmpty(t, res.Refused)
	assert.Contains(t, res.Refused[0].Why, "Leave it open", "want the advice to leave the repair open")
	l.expectThrottles("")
	l.expectNoUnfinishedApply()
}

func TestAnOpenRepairStaysIfTheReplacedBrokerReturns(t *testing.T) {
	t.Parallel()
	l, d := tightOutage(t, true)
	l.setDisks(60*mb, 2, 3)
	l.expectStopped(l.plan(d))
	replaced := l.partition("orders", 0).Removing[0]
	require.NoError(l, l.RestartBroker(replaced))
	l.passTime(time.Minute)
	l.setDisks(10*mb, replaced)
	d.Brokers = slices.DeleteFunc(d.Brokers, func(b config.Broker) bool { return b.ID == replaced })
	d.Apply.StallTimeout = 5
	res := l.expectStopped(l.plan(d))
	assert.True(t, res.Finished, "want a run that has finished its steps")
	l.expectCancels(0)
}

func TestAPlanSaysThatAChangeWaitsForAnOpenRepair(t *testing.T) {
	t.Parallel()
	l, d := tightOutage(t, true)
	l.setDisks(60*mb, 2, 3)
	l.expectStopped(l.plan(d))
	for _, orders := range []config.Topic{declaredTopic("orders", 3, 3), declaredTopic("orders", 2, 2)} {
		d.Topics = []config.Topic{orders}
		assert.Contains(t, fmt.Sprint(l.plan(d).Diagnostics), "must wait for the open repair", "%+v", orders)
	}
	d.Apply.StallTimeout = 5
	l.expectStopped(l.plan(d))
	l.expectMessage("its copies are in sync, but Kafka waits for the replica")
	l.expectCancels(0)
}

func TestTheLiveMinISRDecidesWhetherACopyCanUseTheReserve(t *testing.T) {
	t.Parallel()
	l, d := tightOutage(t, false)
	l.setByHand(temporary.MinISRKey("orders"), "1")
	l.passTime(time.Minute)
	d.Apply.GateTimeout = 60
	p := l.plan(d)
	l.setDisks(60*mb, 2, 3)
	l.after(10*time.Second, func() { l.setByHand(temporary.MinISRKey("orders"), "2") })
	l.expectDone(p)
}

func TestTheLiveISRDecidesWhetherACopyCanUseTheReserve(t *testing.T) {
	t.Parallel()
	for _, writesWork := range []bool{false, true} {
		t.Run(fmt.Sprintf("writesWork=%v", writesWork), func(t *testing.T) {
			l, d := tightOutage(t, !writesWork)
			p := l.plan(d)
			l.setDisks(60*mb, 2, 3)
			if writesWork {
				require.NoError(l, l.RestartBroker(4))
				l.passTime(10 * time.Second)
			}
			l.expectStopped(p)
			l.expectInSync(2)
		})
	}
}

func TestARefusedRepairInPartKeepsTheSpaceForTheNextPlan(t *testing.T) {
	t.Parallel()
	l, d := tightOutage(t, false, given.SizedTopic("logs", 20*mb, given.On(1, 4)))
	l.setDisks(10*mb, 3)
	d.Apply.MaxBatchPartitions = 1
	p := l.plan(d)
	l.InjectFault(sandbox.Fault{
		Key: kmsg.AlterPartitionAssignments.Int16(), Code: kerr.InvalidReplicaAssignment.Code, Times: 1,
	})
	res := l.expectStopped(p)
	assert.Zero(t, res.Moves.Done)
	assert.True(t, res.Outdated)
}

func TestAnAcceptedRepairFinishesOnTightDisks(t *testing.T) {
	t.Parallel()
	seeds := slow.Size(2, 60)
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 0))
			var topics []state.Topic
			for i := range 10 {
				replicas := given.On(1, 2, 3, 4, 5)
				r.Shuffle(5, func(a, b int) { replicas[a], replicas[b] = replicas[b], replicas[a] })
				topic := given.SizedTopic(fmt.Sprint("logs", i), (1+r.Int64N(60))*mb, slices.Clip(replicas[:3]))
				topics = append(topics, given.WithOverrides(topic, state.MinISRConfig, fmt.Sprint(1+r.IntN(2))))
			}
			l, d := tightOutage(t, seed%2 == 0, topics...)
			d.Apply.BytesPerSecond = 50 * mb
			for _, id := range given.On(1, 2, 3) {
				l.setDisks((30+r.Int64N(220))*mb, id)
			}
			res := l.apply(l.plan(d))
			require.True(t, res.Finished)
			require.Empty(t, l.throttles())
			l.setDisks(700*mb, 1, 2, 3)
			l.mustApply(d)
		})
	}
}
