package apply_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/checker/harness"
	"ballast/test/given"
	"ballast/test/slow"
)

// twoDisks gives broker 2 the log dirs /a and /b, of 1 GB each, and puts all its replicas in /a.
func twoDisks(o *sandbox.Options) {
	const total = 1000 * mb
	var used int64
	for _, p := range o.Snapshot.Partitions {
		if slices.Contains(p.Replicas, 2) {
			p.LogDirs = state.ReplicaDirs{{Broker: 2, Path: "/a"}}
			used += p.Size.Bytes
		}
	}
	o.Snapshot.Broker(2).LogDirs = []state.LogDir{
		{Path: "/a", Total: state.KnownSize(total), Usable: state.KnownSize(total - used)},
		{Path: "/b", Total: state.KnownSize(total), Usable: state.KnownSize(total)},
	}
}

// expectLogDirs checks which log dirs of broker 2 hold the partitions of a topic. In want, the
// paths are sorted and separated by spaces, and a partition that is not on broker 2 has an empty
// path. It also checks that broker 2 has no log dir throttle left and no failed log dir.
func (l *lab) expectLogDirs(topic, want string) {
	l.Helper()
	snap := l.Sandbox.Snapshot()
	var got []string
	for _, p := range snap.Topic(topic).Partitions {
		got = append(got, p.LogDirs.On(2)+p.Future[2].Path)
	}
	slices.Sort(got)
	assert.Equal(l, want, strings.Join(got, " "), topic)
	assert.NotContains(l, snap.Broker(2).Config, state.LogDirRate)
	for _, dir := range snap.Broker(2).LogDirs {
		assert.False(l, dir.Offline, dir.Path)
	}
}

// cordonDirs cordons log dirs of broker 2, as another tool would. Nil removes the cordon.
func (l *lab) cordonDirs(paths *string) {
	require.NoError(l, l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "2"},
		state.CordonConfig, paths))
}

func TestACopyIsCancelledBeforeItFillsADisk(t *testing.T) {
	l := newLab(t, given.SizedTopic("orders", 300*mb, given.On(1), given.On(3)))
	l.once(copying, func() { require.NoError(l, l.SetDisk(2, 100*mb)) })
	res := l.expectStopped(l.plan(desiredState(5*mb, pinnedTopic("orders", given.On(2), given.On(4)))))
	require.Len(t, res.Failed, 1)
	assert.Contains(t, res.Failed[0].Why, `log dir "/var/lib/kafka/broker-2" of broker 2 has only`)
	assert.Equal(t, 1, res.Moves.Done)
	l.expectLogDirs("orders", " ")
	require.NoError(l, l.SetDisk(2, 1000*mb))
	l.expectDone(l.planAgain())
}

// Broker 3 has joined the ISR of "orders" and broker 2 has left it. Cancelling that move would
// therefore stop the topic's producers. Only one of the two copies to broker 5 still fits.
func TestAFullDiskFirstCancelsTheMovesThatProducersDoNotNeed(t *testing.T) {
	l := newLab(t, given.WithOverrides(given.SizedTopic("orders", 300*mb, given.On(1, 2)), state.MinISRConfig, "2"),
		given.SizedTopic("logs", 280*mb, given.On(4)))
	d := desiredState(5*mb, withMinISR(pinnedTopic("orders", given.On(1, 3, 5)), "2"), pinnedTopic("logs", given.On(5)))
	d.Apply.StallTimeout = 0
	l.once(func(e event.Event) bool { return copying(e) && e.Progress.InFlight == 2 }, func() {
		require.NoError(l, l.StopBroker(5))
		l.after(5*time.Minute, func() {
			require.NoError(l, l.StopBroker(2))
			require.NoError(l, l.RestartBroker(5))
			require.NoError(l, l.SetDisk(5, 400*mb))
		})
	})
	res := l.expectStopped(l.plan(d))
	require.Len(t, res.Failed, 1)
	assert.Equal(t, "logs", res.Failed[0].Topic)
}

func TestACopyLeavesRoomForThatOfAnotherTool(t *testing.T) {
	l := newLab(t, given.SizedTopic("orders", 300*mb, given.On(1)), given.SizedTopic("theirs", 300*mb, given.On(3)))
	require.NoError(l, l.SetDisk(2, 500*mb))
	l.once(copying, func() {
		l.StallMove("theirs", 0)
		require.NoError(l, l.ForeignReassignment("theirs", 0, 2))
	})
	l.expectStopped(l.plan(desiredState(5*mb, pinnedTopic("orders", given.On(2)))))
	l.expectMessage("Cancelling the move of orders-0")
}

func TestNoCopyStartsWhileTheFreeSpaceIsUnknown(t *testing.T) {
	l := newLab(t, given.SizedTopic("orders", 10*mb, given.On(1)))
	l.once(began, func() {
		l.InjectFault(sandbox.Fault{
			Key: kmsg.DescribeLogDirs.Int16(), Brokers: given.On(2), Code: kerr.KafkaStorageError.Code,
		})
	})
	l.expectStopped(l.plan(desiredState(5*mb, pinnedTopic("orders", given.On(2)))))
	l.expectMessage("broker 2 does not report its free space")
}

func TestNoCopyStartsIfOneOfItsBrokersNeverReportsItsLogDirs(t *testing.T) {
	for silent, why := range map[state.BrokerID]string{1: "its size", 2: "its free space"} {
		t.Run(fmt.Sprintf("silent=%v", silent), func(t *testing.T) {
			l := newLab(t, given.SizedTopic("orders", 10*mb, given.On(1)))
			heal := l.InjectFault(sandbox.Fault{
				Key: kmsg.DescribeLogDirs.Int16(), Brokers: given.On(silent), Code: kerr.KafkaStorageError.Code,
			})
			l.after(time.Minute, heal)
			l.expectDone(l.plan(desiredState(5*mb, pinnedTopic("orders", given.On(2)))))
			l.expectMessage("does not report " + why)
		})
	}
}

// newCrowdedDiskLab returns a lab and a configuration that copies a partition to broker 2. Kafka
// would choose the log dir /b, because it has fewer replicas, but /b has too little free space.
func newCrowdedDiskLab(t *testing.T) (*lab, *config.Desired) {
	l := newLabWith(t, twoDisks, given.SizedTopic("orders", 300*mb, given.On(1)),
		given.SizedTopic("small", mb, given.On(2, 3)))
	require.NoError(l, l.SetLogDir(2, "/b", 90*mb))
	return l, desiredState(5*mb, pinnedTopic("orders", given.On(2)))
}

func TestNewReplicasGoToTheDiskWithRoom(t *testing.T) {
	l, d := newCrowdedDiskLab(t)
	d.Topics = append(d.Topics, pinnedTopic("fresh", given.On(2)))
	l.mustApply(d)
	l.expectLogDirs("orders", "/a")
	l.expectLogDirs("fresh", "/a")
}

func TestApplyChoosesAgainIfThePlannedDiskHasFilled(t *testing.T) {
	l, d := newCrowdedDiskLab(t)
	p := l.plan(d)
	require.NoError(l, l.SetLogDir(2, "/a", 90*mb))
	require.NoError(l, l.SetLogDir(2, "/b", 900*mb))
	l.expectDone(p)
	l.expectLogDirs("orders", "/b")
}

func TestAForgottenChoiceIsCorrected(t *testing.T) {
	l, d := newCrowdedDiskLab(t)
	l.InjectFault(sandbox.Fault{Key: kmsg.AlterReplicaLogDirs.Int16(), Code: kerr.ReplicaNotAvailable.Code, Times: 1})
	l.mustApply(d)
	l.expectMessage(`Moving it to "/a"`)
	l.expectLogDirs("orders", "/a")
}

func TestIfKafkaChoosesACopyMustFitIntoEveryDisk(t *testing.T) {
	l, d := newCrowdedDiskLab(t)
	l.InjectFault(sandbox.Fault{Key: kmsg.AlterReplicaLogDirs.Int16(), Code: kerr.PolicyViolation.Code})
	l.after(time.Minute, func() { require.NoError(l, l.SetLogDir(2, "/b", 500*mb)) })
	l.mustApply(d)
	l.expectMessage("does not let ballast choose log dirs")
	l.expectLogDirs("orders", "/b")
}

// newEmptyDiskLab returns a lab in which the second disk of broker 2 is empty, and a configuration
// that balances by disk use.
func newEmptyDiskLab(t *testing.T, rate int64) (*lab, *config.Desired) {
	lists := slices.Repeat([][]state.BrokerID{{2}}, 4)
	d := desiredState(rate, pinnedTopic("orders", lists...))
	d.Balance = &config.ClusterBalance{By: []config.Measure{config.ByDisk}, Tolerance: config.DefaultTolerance}
	return newLabWith(t, twoDisks, given.SizedTopic("orders", 100*mb, lists...)), d
}

func TestANewDiskGetsItsShareAtTheThrottle(t *testing.T) {
	l, d := newEmptyDiskLab(t, 2*mb)
	estimate := float64(l.plan(d).Estimate.Seconds)
	res := l.mustApply(d)
	assert.GreaterOrEqual(t, res.Elapsed, 100.0)
	assert.LessOrEqual(t, res.Elapsed, estimate)
	l.expectLogDirs("orders", "/a /a /b /b")
}

func TestMaxCopyLimitsMovesBetweenDisks(t *testing.T) {
	l, d := newEmptyDiskLab(t, 20*mb)
	d.Balance.MaxCopy = new(int64(150 * mb))
	l.expectDone(l.plan(d))
	l.expectLogDirs("orders", "/a /a /a /b")
}

func TestAMoveBetweenDisksOutrunsItsProducers(t *testing.T) {
	l, d := newEmptyDiskLab(t, mb)
	d.Balance.MaxCopy = new(int64(100 * mb))
	p := l.plan(d)
	require.NoError(l, l.Traffic("orders", p.LogDirMoves[0].Partition, 2*mb))
	l.expectDone(p)
	l.expectLogDirs("orders", "/a /a /a /b")
}

func TestAMoveBetweenDisksIsCancelledBeforeItFillsOne(t *testing.T) {
	for _, path := range []string{"/a", "/b"} {
		t.Run(path, func(t *testing.T) {
			l, d := newEmptyDiskLab(t, mb)
			d.Balance.MaxCopy = new(int64(100 * mb))
			p := l.plan(d)
			require.NoError(l, l.Traffic("orders", p.LogDirMoves[0].Partition, mb))
			l.once(copying, func() { require.NoError(l, l.SetLogDir(2, path, 50*mb)) })
			l.expectStopped(p)
			l.expectMessage(`log dir "` + path + `" of broker 2 has only`)
			l.expectMessage("Restart broker 2, unless you run Kafka 4.2 or later")
			l.expectLogDirs("orders", "/a /a /a /a")
		})
	}
}

func TestAMoveOutOfACordonedDiskIsPausedUntilItCanBeCancelled(t *testing.T) {
	l, d := newEmptyDiskLab(t, mb)
	l.once(copying, func() {
		l.cordonDirs(new("/a"))
		require.NoError(l, l.SetLogDir(2, "/b", 50*mb))
	})
	d.Balance.MaxCopy = new(int64(100 * mb))
	l.expectStopped(l.plan(d))
	l.expectMessage("cannot cancel a move out of a cordoned log dir")
	l.passTime(5 * time.Minute)
	l.cordonDirs(nil)
	res := l.cancel(false)
	assert.Equal(t, apply.ExitDone, res.Exit)
	assert.Len(t, res.Canceled, 1)
	l.expectLogDirs("orders", "/a /a /a /a")
}

func TestMovesBetweenDisksSurviveAKillAtAnyRecord(t *testing.T) {
	slow.Test(t, "simulates long runs")
	// The first two records are the checkpoint and the plan, so the kills start at the third.
	for at, killed := 3, true; killed; at++ {
		l, d := newEmptyDiskLab(t, 50*mb)
		ctx, die := context.WithCancel(t.Context())
		p := &killableProcess{
			Log: l.log, Cluster: l.client, die: die, kill: killPoint{at: at, before: true}, counts: map[bool]int{},
		}
		l.journalIn(p, func(j *journal.Journal) {
			o := apply.Options{Plan: l.plan(d), Env: l.env(j)}
			o.Cluster = p
			harness.Run(ctx, l.checker, o)
		})
		killed = p.dead
		if killed && at%2 == 0 {
			l.expectDone(l.planAgain())
		} else {
			l.expectDone(l.plan(d))
		}
		l.expectLogDirs("orders", "/a /a /b /b")
	}
}

func TestAFailedDiskIsRepairedWithOneBlock(t *testing.T) {
	l := newLabWith(t, twoDisks, given.SizedTopic("orders", 10*mb, given.On(2, 3, 5), given.On(4, 2, 6)),
		given.SizedTopic("theirs", 10*mb, given.On(2, 4, 6)))
	require.NoError(l, l.FailLogDir(2, "/a"))
	d := desiredState(5*mb, declaredTopic("orders", 2, 3))
	d.Balance = &config.ClusterBalance{Tolerance: config.DefaultTolerance}
	d.Brokers = []config.Broker{{ID: 2, LogDirs: config.LogDirs{{Path: "/a", Dead: true}}}}
	l.mustApply(d)
	for tp, p := range l.Sandbox.Snapshot().Partitions {
		assert.Len(t, p.ISR, 3, "%s", tp)
		assert.NotContains(t, p.Replicas, state.BrokerID(2), "%s", tp)
	}
}

func TestADrainedDiskSendsAwayOnlyWhatDoesNotFit(t *testing.T) {
	l := newLabWith(t, twoDisks, given.SizedTopic("orders", 100*mb, given.On(2), given.On(2)),
		given.SizedTopic("theirs", 10*mb, given.On(2)))
	require.NoError(l, l.SetLogDir(2, "/b", 180*mb))
	d := desiredState(20*mb, declaredTopic("orders", 2, 1))
	d.Brokers = []config.Broker{{ID: 2, LogDirs: config.LogDirs{{Path: "/a", Drain: true}}}}
	l.mustApply(d)
	l.expectLogDirs("orders", " /b")
	l.expectLogDirs("theirs", "/b")
}

func TestADrainAndItsEndKeepSomebodyElsesCordon(t *testing.T) {
	l := newLabWith(t, twoDisks)
	l.cordonDirs(new("/b"))
	for _, block := range []config.Broker{{ID: 2, Drain: true}, {ID: 2, Undrain: true}} {
		d := desiredState(mb)
		d.Brokers = []config.Broker{block}
		l.mustApply(d)
		dirs := l.Sandbox.Snapshot().Broker(2).LogDirs
		assert.Equal(t, block.Drain, dirs[0].Cordoned, "with drain = %v", block.Drain)
		assert.True(t, dirs[1].Cordoned, "with drain = %v", block.Drain)
	}
}

// A copy can start without a check of the disks only if its plan warned that sizes are unknown.
func TestNoCopyStartsIfAllBrokersStopReportingTheirLogDirs(t *testing.T) {
	l := newLab(t, given.SizedTopic("orders", 10*mb, given.On(1)))
	d := desiredState(5*mb, pinnedTopic("orders", given.On(2)))
	withSizes := l.plan(d)
	l.InjectFault(sandbox.Fault{Key: kmsg.DescribeLogDirs.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
	l.expectStopped(withSizes)
	l.expectMessage("broker 2 does not report its free space")
	l.expectDone(l.plan(d))
}

func TestACopyThatCannotBeMeasuredIsNotSaidToStandStill(t *testing.T) {
	l := newLab(t, given.SizedTopic("orders", 900*mb, given.On(1)))
	d := desiredState(5*mb, pinnedTopic("orders", given.On(2)))
	d.Apply.StallTimeout = 30
	l.once(copying, func() {
		l.InjectFault(sandbox.Fault{Key: kmsg.DescribeLogDirs.Int16(), Code: kerr.KafkaStorageError.Code})
	})
	l.expectStopped(l.plan(d))
	l.expectMessage("broker 2 does not report the progress of its copies")
}

// Broker 3 has already joined the ISR when the disk of broker 5 fails. Cancelling cannot save that
// disk, so the move is cancelled only if the old replicas can still accept writes.
func TestAMoveToAFailedDiskIsCancelledUnlessProducersNeedIt(t *testing.T) {
	slow.Test(t, "simulates long runs")
	for stopped, want := range map[state.BrokerID]string{
		2: "Cannot cancel the move of orders-0",
		6: "Cancelled 1 move: orders-0",
	} {
		t.Run(fmt.Sprintf("stopped=%v", stopped), func(t *testing.T) {
			l := newLab(t, given.WithOverrides(given.SizedTopic("orders", 300*mb, given.On(1, 2)), state.MinISRConfig, "2"))
			d := desiredState(5*mb, withMinISR(pinnedTopic("orders", given.On(1, 3, 5)), "2"))
			d.Apply.StallTimeout = 600
			l.once(copying, func() {
				require.NoError(l, l.StopBroker(5))
				l.after(5*time.Minute, func() {
					require.NoError(l, l.StopBroker(stopped))
					require.NoError(l, l.RestartBroker(5))
					require.NoError(l, l.FailLogDir(5, "/var/lib/kafka/broker-5"))
				})
			})
			l.expectStopped(l.plan(d))
			l.expectMessage("of broker 5 has failed")
			assert.Equal(t, 1, strings.Count(l.eventLog(), want))
		})
	}
}

// Broker 2 has returned with an empty disk of 1 GB, and must fetch 800 MB. The move of "slow" keeps
// the run going after apply has stopped waiting for broker 2 to catch up.
func TestNoCopyTakesTheSpaceThatARefillingBrokerNeeds(t *testing.T) {
	l := newLabWith(t, func(o *sandbox.Options) {
		logs := &o.Snapshot.Topic("logs").Partitions[0]
		logs.ISR = given.On(1)
		logs.Copied = map[state.BrokerID]int64{2: 0}
		o.Stalled = []state.TopicPartition{{Topic: "logs"}}
	}, given.SizedTopic("logs", 800*mb, given.On(1, 2)), given.SizedTopic("orders", 300*mb, given.On(3)),
		given.SizedTopic("slow", 1500*mb, given.On(4)))
	p := l.plan(desiredState(5*mb, pinnedTopic("orders", given.On(2)), pinnedTopic("slow", given.On(5))))
	require.NoError(l, l.SetDisk(2, 1000*mb))
	res := l.expectStopped(p)
	require.Len(t, res.Deferred, 1)
	assert.Contains(t, res.Deferred[0].Why, "once it has fetched 800 MB for replicas out of sync")
}

// tightCluster returns a topic with one replica per partition, and gives brokers 1 to 4 log dirs that are mostly full.
func tightCluster(r *rand.Rand) (state.Topic, func(*sandbox.Options)) {
	dirs := 1 + r.IntN(3)
	orders := given.SizedTopic("orders", 0, slices.Repeat([][]state.BrokerID{given.On(1)}, 12*dirs)...)
	used := map[state.ReplicaDir]int64{}
	for i := range orders.Partitions {
		at := state.ReplicaDir{Broker: state.BrokerID(1 + i%4), Path: fmt.Sprint("/", i/4%dirs)}
		p := &orders.Partitions[i]
		p.Replicas, p.ISR, p.Leader, p.LogDirs = given.On(at.Broker), given.On(at.Broker), at.Broker, state.ReplicaDirs{at}
		p.Size = state.KnownSize((10 + r.Int64N(90)) * mb)
		used[at] += p.Size.Bytes
	}
	return orders, func(o *sandbox.Options) {
		for _, id := range given.On(1, 2, 3, 4) {
			b := o.Snapshot.Broker(id)
			b.LogDirs = make([]state.LogDir, dirs)
			for i := range b.LogDirs {
				at, free := state.ReplicaDir{Broker: id, Path: fmt.Sprint("/", i)}, (50+r.Int64N(60))*mb
				b.LogDirs[i] = state.LogDir{Path: at.Path, Total: state.KnownSize(used[at] + free), Usable: state.KnownSize(free)}
			}
		}
	}
}

// Each broker passes all of its replicas on to the next one, so most copies need the space of others.
func TestAnAcceptedPlanFinishesOnTightDisks(t *testing.T) {
	seeds, accepted := slow.Size(12, 60), 0
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			orders, withDisks := tightCluster(rand.New(rand.NewPCG(uint64(seed), 0)))
			var targets [][]state.BrokerID
			for _, p := range orders.Partitions {
				targets = append(targets, given.On(p.Leader%4+1))
			}
			l, d := newLabWith(t, withDisks, orders), desiredState(20*mb, pinnedTopic("orders", targets...))
			if !planner.Make(d, l.Sandbox.Snapshot(), planner.Options{}).Errored {
				accepted++
				l.expectDone(l.plan(d))
			}
		})
	}
	assert.GreaterOrEqual(t, accepted, seeds/3)
}

// The large copy has the first turn, but no longer fits when the run starts. The small ones run one at a time.
func TestACopyThatIsPostponedGivesUpItsTurn(t *testing.T) {
	l := newLab(t, given.SizedTopic("large", 300*mb, given.On(1)),
		given.SizedTopic("small", 25*mb, given.On(3), given.On(3), given.On(3), given.On(3)))
	require.NoError(l, l.SetDisk(2, 450*mb))
	d := desiredState(5*mb, pinnedTopic("large", given.On(2)),
		pinnedTopic("small", given.On(2), given.On(2), given.On(2), given.On(2)))
	d.Apply.MaxBatchPartitions = 1
	p := l.plan(d)
	require.NoError(l, l.SetDisk(2, 200*mb))
	res := l.expectStopped(p)
	assert.Equal(t, 4, res.Moves.Done)
	assert.LessOrEqual(t, res.Elapsed, 4*d.Apply.GateTimeout.Duration().Seconds())
}

// The large copy has the first turn, but would take five minutes.
func TestACopyThatWouldEndTooLateGivesUpItsTurn(t *testing.T) {
	l := newLab(t, given.SizedTopic("large", 300*mb, given.On(1)), given.SizedTopic("small", 20*mb, given.On(3)))
	require.NoError(l, l.SetDisk(2, 370*mb))
	l.configureRun = func(o *apply.Options) { o.MaxDuration = 2 * time.Minute }
	res := l.expectStopped(l.plan(desiredState(mb, pinnedTopic("large", given.On(2)), pinnedTopic("small", given.On(2)))))
	assert.Equal(t, 1, res.Moves.Done, "want the small one")
}
