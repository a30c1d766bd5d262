package apply_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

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
	if strings.Join(got, " ") != want {
		l.Errorf("%s is in %q, want %q\n%s", topic, got, want, l.eventLog())
	}
	if rate, set := snap.Broker(2).Config[state.LogDirRate]; set {
		l.Errorf("the throttle %v is left\n%s", rate, l.eventLog())
	}
	if slices.ContainsFunc(snap.Broker(2).LogDirs, func(d state.LogDir) bool { return d.Offline }) {
		l.Errorf("a log dir has failed\n%s", l.eventLog())
	}
}

// cordonDirs cordons log dirs of broker 2, as another tool would. Nil removes the cordon.
func (l *lab) cordonDirs(paths *string) {
	l.must(l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "2"}, state.CordonConfig, paths))
}

func TestACopyIsCancelledBeforeItFillsADisk(t *testing.T) {
	l := newLab(t, liveTopic("orders", 300*mb, list(1), list(3)))
	l.once(copying, func() { l.must(l.SetDisk(2, 100*mb)) })
	res := l.expectStopped(l.plan(desiredState(5*mb, pinnedTopic("orders", list(2), list(4)))))
	if len(res.Failed) != 1 || !strings.Contains(res.Failed[0].Why, `log dir "/var/lib/kafka/broker-2" of broker 2 has only`) || res.Moves.Done != 1 {
		t.Errorf("want len(Failed) = 1, %q in Failed[0].Why and Moves.Done = 1, got %+v\n%s",
			`log dir "/var/lib/kafka/broker-2" of broker 2 has only`, res, l.eventLog())
	}
	l.expectLogDirs("orders", " ")
	l.must(l.SetDisk(2, 1000*mb))
	l.expectDone(l.planAgain())
}

// Broker 3 has joined the ISR of "orders" and broker 2 has left it. Cancelling that move would
// therefore stop the topic's producers. Only one of the two copies to broker 5 still fits.
func TestAFullDiskFirstCancelsTheMovesThatProducersDoNotNeed(t *testing.T) {
	l := newLab(t, withOverride(liveTopic("orders", 300*mb, list(1, 2)), state.MinISRConfig, "2"), liveTopic("logs", 280*mb, list(4)))
	d := desiredState(5*mb, withMinISR(pinnedTopic("orders", list(1, 3, 5)), "2"), pinnedTopic("logs", list(5)))
	d.Apply.StallTimeout = 0
	l.once(func(e event.Event) bool { return copying(e) && e.Progress.InFlight == 2 }, func() {
		l.must(l.StopBroker(5))
		l.after(5*time.Minute, func() {
			l.must(l.StopBroker(2))
			l.must(l.RestartBroker(5))
			l.must(l.SetDisk(5, 400*mb))
		})
	})
	res := l.expectStopped(l.plan(d))
	if len(res.Failed) != 1 || res.Failed[0].Topic != "logs" {
		t.Errorf("want len(Failed) = 1 and Failed[0].Topic = %q, got %+v\n%s", "logs", res.Failed, l.eventLog())
	}
}

func TestACopyLeavesRoomForThatOfAnotherTool(t *testing.T) {
	l := newLab(t, liveTopic("orders", 300*mb, list(1)), liveTopic("theirs", 300*mb, list(3)))
	l.must(l.SetDisk(2, 500*mb))
	l.once(copying, func() {
		l.StallMove("theirs", 0)
		l.must(l.ForeignReassignment("theirs", 0, 2))
	})
	l.expectStopped(l.plan(desiredState(5*mb, pinnedTopic("orders", list(2)))))
	l.expectMessage("Cancelling the move of orders-0")
}

func TestNoCopyStartsWhileTheFreeSpaceIsUnknown(t *testing.T) {
	l := newLab(t, liveTopic("orders", 10*mb, list(1)))
	l.once(began, func() {
		l.InjectFault(sandbox.Fault{Key: kmsg.DescribeLogDirs.Int16(), Brokers: list(2), Code: kerr.KafkaStorageError.Code})
	})
	l.expectStopped(l.plan(desiredState(5*mb, pinnedTopic("orders", list(2)))))
	l.expectMessage("broker 2 does not report its free space")
}

func TestNoCopyStartsIfOneOfItsBrokersNeverReportsItsLogDirs(t *testing.T) {
	for silent, why := range map[state.BrokerID]string{1: "its size", 2: "its free space"} {
		l := newLab(t, liveTopic("orders", 10*mb, list(1)))
		heal := l.InjectFault(sandbox.Fault{Key: kmsg.DescribeLogDirs.Int16(), Brokers: list(silent), Code: kerr.KafkaStorageError.Code})
		l.after(time.Minute, heal)
		l.expectDone(l.plan(desiredState(5*mb, pinnedTopic("orders", list(2)))))
		l.expectMessage("does not report " + why)
	}
}

// newCrowdedDiskLab returns a lab and a configuration that copies a partition to broker 2. Kafka
// would choose the log dir /b, because it has fewer replicas, but /b has too little free space.
func newCrowdedDiskLab(t *testing.T) (*lab, *config.Desired) {
	l := newLabWith(t, twoDisks, liveTopic("orders", 300*mb, list(1)), liveTopic("small", mb, list(2, 3)))
	l.must(l.SetLogDir(2, "/b", 90*mb))
	return l, desiredState(5*mb, pinnedTopic("orders", list(2)))
}

func TestNewReplicasGoToTheDiskWithRoom(t *testing.T) {
	l, d := newCrowdedDiskLab(t)
	d.Topics = append(d.Topics, pinnedTopic("fresh", list(2)))
	l.mustApply(d)
	l.expectLogDirs("orders", "/a")
	l.expectLogDirs("fresh", "/a")
}

func TestApplyChoosesAgainIfThePlannedDiskHasFilled(t *testing.T) {
	l, d := newCrowdedDiskLab(t)
	p := l.plan(d)
	l.must(l.SetLogDir(2, "/a", 90*mb))
	l.must(l.SetLogDir(2, "/b", 900*mb))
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
	l.after(time.Minute, func() { l.must(l.SetLogDir(2, "/b", 500*mb)) })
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
	return newLabWith(t, twoDisks, liveTopic("orders", 100*mb, lists...)), d
}

func TestANewDiskGetsItsShareAtTheThrottle(t *testing.T) {
	l, d := newEmptyDiskLab(t, 2*mb)
	estimate := float64(l.plan(d).Estimate.Seconds)
	if res := l.mustApply(d); res.Elapsed < 100 || res.Elapsed > estimate {
		t.Errorf("200 MB at 2 MB/s took %.0f s, want between 100 s and the estimate of %.0f s", res.Elapsed, estimate)
	}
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
	l.must(l.Traffic("orders", p.LogDirMoves[0].Partition, 2*mb))
	l.expectDone(p)
	l.expectLogDirs("orders", "/a /a /a /b")
}

func TestAMoveBetweenDisksIsCancelledBeforeItFillsOne(t *testing.T) {
	for _, path := range []string{"/a", "/b"} {
		l, d := newEmptyDiskLab(t, mb)
		d.Balance.MaxCopy = new(int64(100 * mb))
		p := l.plan(d)
		l.must(l.Traffic("orders", p.LogDirMoves[0].Partition, mb))
		l.once(copying, func() { l.must(l.SetLogDir(2, path, 50*mb)) })
		l.expectStopped(p)
		l.expectMessage(`log dir "` + path + `" of broker 2 has only`)
		l.expectLogDirs("orders", "/a /a /a /a")
	}
}

func TestAMoveOutOfACordonedDiskIsPausedUntilItCanBeCancelled(t *testing.T) {
	l, d := newEmptyDiskLab(t, mb)
	l.once(copying, func() {
		l.cordonDirs(new("/a"))
		l.must(l.SetLogDir(2, "/b", 50*mb))
	})
	d.Balance.MaxCopy = new(int64(100 * mb))
	l.expectStopped(l.plan(d))
	l.expectMessage("cannot cancel a move out of a cordoned log dir")
	l.passTime(5 * time.Minute)
	l.cordonDirs(nil)
	if res := l.cancel(false); res.Exit != apply.ExitDone || len(res.Canceled) != 1 {
		t.Errorf("got %+v, want Exit = %v and len(Canceled) = 1", res, apply.ExitDone)
	}
	l.expectLogDirs("orders", "/a /a /a /a")
}

func TestMovesBetweenDisksSurviveAKillAtAnyRecord(t *testing.T) {
	// The first two records are the checkpoint and the plan, so the kills start at the third.
	for at, killed := 3, true; killed; at++ {
		l, d := newEmptyDiskLab(t, 50*mb)
		ctx, die := context.WithCancel(t.Context())
		p := &killableProcess{Log: l.log, Cluster: l.client, die: die, kill: killPoint{at: at, before: true}, counts: map[bool]int{}}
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
	l := newLabWith(t, twoDisks, liveTopic("orders", 10*mb, list(2, 3, 5), list(4, 2, 6)), liveTopic("theirs", 10*mb, list(2, 4, 6)))
	l.must(l.FailLogDir(2, "/a"))
	d := desiredState(5*mb, declaredTopic("orders", 2, 3))
	d.Balance = &config.ClusterBalance{Tolerance: config.DefaultTolerance}
	d.Brokers = []config.Broker{{ID: 2, LogDirs: config.LogDirs{{Path: "/a", Dead: true}}}}
	l.mustApply(d)
	for tp, p := range l.Sandbox.Snapshot().Partitions {
		if len(p.ISR) != 3 || slices.Contains(p.Replicas, 2) {
			t.Errorf("%s: got %+v, want len(ISR) = 3 and no 2 in Replicas", tp, p)
		}
	}
}

func TestADrainedDiskSendsAwayOnlyWhatDoesNotFit(t *testing.T) {
	l := newLabWith(t, twoDisks, liveTopic("orders", 100*mb, list(2), list(2)), liveTopic("theirs", 10*mb, list(2)))
	l.must(l.SetLogDir(2, "/b", 180*mb))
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
		if dirs := l.Sandbox.Snapshot().Broker(2).LogDirs; dirs[0].Cordoned != block.Drain || !dirs[1].Cordoned {
			t.Errorf("drain = %t: %+v", block.Drain, dirs)
		}
	}
}

// A copy can start without a check of the disks only if its plan warned that sizes are unknown.
func TestNoCopyStartsIfAllBrokersStopReportingTheirLogDirs(t *testing.T) {
	l := newLab(t, liveTopic("orders", 10*mb, list(1)))
	d := desiredState(5*mb, pinnedTopic("orders", list(2)))
	withSizes := l.plan(d)
	l.InjectFault(sandbox.Fault{Key: kmsg.DescribeLogDirs.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
	l.expectStopped(withSizes)
	l.expectMessage("broker 2 does not report its free space")
	l.expectDone(l.plan(d))
}

func TestACopyThatCannotBeMeasuredIsNotSaidToStandStill(t *testing.T) {
	l := newLab(t, liveTopic("orders", 900*mb, list(1)))
	d := desiredState(5*mb, pinnedTopic("orders", list(2)))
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
	for stopped, want := range map[state.BrokerID]string{
		2: "Cannot cancel the move of orders-0",
		6: "Cancelled 1 move: orders-0",
	} {
		l := newLab(t, withOverride(liveTopic("orders", 300*mb, list(1, 2)), state.MinISRConfig, "2"))
		d := desiredState(5*mb, withMinISR(pinnedTopic("orders", list(1, 3, 5)), "2"))
		d.Apply.StallTimeout = 600
		l.once(copying, func() {
			l.must(l.StopBroker(5))
			l.after(5*time.Minute, func() {
				l.must(l.StopBroker(stopped))
				l.must(l.RestartBroker(5))
				l.must(l.FailLogDir(5, "/var/lib/kafka/broker-5"))
			})
		})
		l.expectStopped(l.plan(d))
		l.expectMessage("of broker 5 has failed")
		if n := strings.Count(l.eventLog(), want); n != 1 {
			t.Errorf("%q is said %d times\n%s", want, n, l.eventLog())
		}
	}
}

// Broker 2 has returned with an empty disk of 1 GB, and must fetch 800 MB. The move of "slow" keeps
// the run going after apply has stopped waiting for broker 2 to catch up.
func TestNoCopyTakesTheSpaceThatARefillingBrokerNeeds(t *testing.T) {
	l := newLabWith(t, func(o *sandbox.Options) {
		logs := &o.Snapshot.Topic("logs").Partitions[0]
		logs.ISR = list(1)
		logs.Copied = map[state.BrokerID]int64{2: 0}
		o.Stalled = []state.TopicPartition{{Topic: "logs"}}
	}, liveTopic("logs", 800*mb, list(1, 2)), liveTopic("orders", 300*mb, list(3)), liveTopic("slow", 1500*mb, list(4)))
	p := l.plan(desiredState(5*mb, pinnedTopic("orders", list(2)), pinnedTopic("slow", list(5))))
	l.must(l.SetDisk(2, 1000*mb))
	res := l.expectStopped(p)
	if len(res.Deferred) != 1 || !strings.Contains(res.Deferred[0].Why, "once it has fetched 800 MB for replicas out of sync") {
		t.Errorf("want len(Deferred) = 1 and %q in Deferred[0].Why, got %+v\n%s",
			"once it has fetched 800 MB for replicas out of sync", res, l.eventLog())
	}
}

// tightCluster returns a topic with one replica per partition, and gives brokers 1 to 4 log dirs that are mostly full.
func tightCluster(r *rand.Rand) (state.Topic, func(*sandbox.Options)) {
	dirs := 1 + r.IntN(3)
	orders := liveTopic("orders", 0, slices.Repeat([][]state.BrokerID{list(1)}, 12*dirs)...)
	used := map[state.ReplicaDir]int64{}
	for i := range orders.Partitions {
		at := state.ReplicaDir{Broker: state.BrokerID(1 + i%4), Path: fmt.Sprint("/", i/4%dirs)}
		p := &orders.Partitions[i]
		p.Replicas, p.ISR, p.Leader, p.LogDirs = list(at.Broker), list(at.Broker), at.Broker, state.ReplicaDirs{at}
		p.Size = state.KnownSize((10 + r.Int64N(90)) * mb)
		used[at] += p.Size.Bytes
	}
	return orders, func(o *sandbox.Options) {
		for _, id := range list(1, 2, 3, 4) {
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
				targets = append(targets, list(p.Leader%4+1))
			}
			l, d := newLabWith(t, withDisks, orders), desiredState(20*mb, pinnedTopic("orders", targets...))
			if !planner.Make(d, l.Sandbox.Snapshot(), planner.Options{}).Errored {
				accepted++
				l.expectDone(l.plan(d))
			}
		})
	}
	if accepted < seeds/3 {
		t.Errorf("%d of %d plans are accepted, want at least a third", accepted, seeds)
	}
}

// The large copy has the first turn, but no longer fits when the run starts. The small ones run one at a time.
func TestACopyThatIsPostponedGivesUpItsTurn(t *testing.T) {
	l := newLab(t, liveTopic("large", 300*mb, list(1)), liveTopic("small", 25*mb, list(3), list(3), list(3), list(3)))
	l.must(l.SetDisk(2, 450*mb))
	d := desiredState(5*mb, pinnedTopic("large", list(2)), pinnedTopic("small", list(2), list(2), list(2), list(2)))
	d.Apply.MaxBatchPartitions = 1
	p := l.plan(d)
	l.must(l.SetDisk(2, 200*mb))
	if res := l.expectStopped(p); res.Moves.Done != 4 || res.Elapsed > 4*d.Apply.GateTimeout.Duration().Seconds() {
		t.Errorf("%d moves are done after %g s, want the small ones, without a wait before each\n%s", res.Moves.Done, res.Elapsed, l.eventLog())
	}
}

// The large copy has the first turn, but would take five minutes.
func TestACopyThatWouldEndTooLateGivesUpItsTurn(t *testing.T) {
	l := newLab(t, liveTopic("large", 300*mb, list(1)), liveTopic("small", 20*mb, list(3)))
	l.must(l.SetDisk(2, 370*mb))
	l.configureRun = func(o *apply.Options) { o.MaxDuration = 2 * time.Minute }
	if res := l.expectStopped(l.plan(desiredState(mb, pinnedTopic("large", list(2)), pinnedTopic("small", list(2))))); res.Moves.Done != 1 {
		t.Errorf("%d moves are done, want the small one\n%s", res.Moves.Done, l.eventLog())
	}
}
