package apply_test

import (
	"context"
	"errors"
	"fmt"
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
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/checker/harness"
	"ballast/test/slow"
)

// Each kind of write request must survive a change of controller, a lost request, a lost response,
// a late response and a quota.
func TestAnswersToWritesAreLateLostOrNotController(t *testing.T) {
	slow.Test(t, "tries a fault at every request")
	t.Parallel()
	for _, key := range []kmsg.Key{kmsg.CreateTopics, kmsg.CreatePartitions, kmsg.IncrementalAlterConfigs, kmsg.AlterPartitionAssignments, kmsg.ElectLeaders, kmsg.DeleteTopics} {
		for name, order := range map[string]func(*lab){
			"not controller": func(l *lab) { l.InjectFault(sandbox.Fault{Key: int16(key), Code: 41, Times: 2}) },
			"lost request":   func(l *lab) { l.InjectFault(sandbox.Fault{Key: int16(key), NoRequest: true, Times: 2}) },
			"lost answer":    func(l *lab) { l.InjectFault(sandbox.Fault{Key: int16(key), NoAnswer: true, Times: 1}) },
			"late":           func(l *lab) { l.InjectFault(sandbox.Fault{Key: int16(key), Delay: 5 * time.Second, Times: 2}) },
			"quota": func(l *lab) {
				l.InjectFault(sandbox.Fault{Key: int16(key), Throttle: 100 * time.Millisecond, Times: 2})
			},
		} {
			t.Run(kmsg.NameForKey(int16(key))+"/"+name, func(t *testing.T) {
				t.Parallel()
				l, d := newAllStepsLab(t)
				order(l)
				l.mustApply(d)
			})
		}
	}
}

// Each kind of read request must survive a lost request, a lost response and a late response in the
// middle of a copy.
func TestAnswersToQuestionsAreLateOrLost(t *testing.T) {
	slow.Test(t, "tries a fault at every request")
	t.Parallel()
	for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.ListPartitionReassignments, kmsg.DescribeConfigs, kmsg.DescribeLogDirs, kmsg.ListOffsets} {
		for name, order := range map[string]func(*lab){
			"lost request": func(l *lab) { l.InjectFault(sandbox.Fault{Key: int16(key), NoRequest: true, Times: 5}) },
			"lost answer":  func(l *lab) { l.InjectFault(sandbox.Fault{Key: int16(key), NoAnswer: true, Times: 5}) },
			"late":         func(l *lab) { l.InjectFault(sandbox.Fault{Key: int16(key), Delay: 5 * time.Second, Times: 5}) },
		} {
			t.Run(kmsg.NameForKey(int16(key))+"/"+name, func(t *testing.T) {
				t.Parallel()
				l := newLab(t, liveTopic("old", 0, list(1)), liveTopic("orders", 20*mb, list(1), list(3)))
				d := desiredState(5*mb, declaredTopic("orders", 3, 2))
				d.Absent = []config.AbsentTopic{{Name: "old"}}
				l.once(copying, func() { order(l) })
				l.mustApply(d)
			})
		}
	}
}

// Before Kafka 4.0, a plan cannot see that a broker which is down was also unregistered.
func TestARefusedListNamesItsBrokerThatIsDown(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", mb, list(1, 2)))
	l.must(l.KillBroker(2))
	p := l.plan(desiredState(5*mb, pinnedTopic("orders", list(1, 2, 3))))
	l.InjectFault(sandbox.Fault{Key: int16(kmsg.AlterPartitionAssignments), Code: kerr.InvalidReplicaAssignment.Code})
	l.apply(p)
	l.expectMessage("Broker 2 is down, and may be unregistered")
}

func TestTheSourcesLeaderDies(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 100*mb, list(2, 3)))
	p := l.plan(desiredState(5*mb, pinnedTopic("orders", list(2, 3, 5))))
	l.once(copying, func() { l.must(l.KillBroker(2)) })
	// Broker 2 is down, so its throttle cannot be removed. The exit code is therefore not checked.
	res := l.apply(p)
	if q := l.partition("orders", 0); q.Leader != 3 || !slices.Contains(q.ISR, 5) || res.Moves.Done != 1 {
		t.Errorf("want Leader = 3, 5 in ISR and Moves.Done = 1, got %+v\n%s", q, l.eventLog())
	}
}

// The receiving broker dies during a move. After stall_timeout, apply stops waiting for it,
// finishes the other moves and keeps the throttle. Once the broker is back, a new run succeeds.
func TestTheTargetDiesAndComesBack(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 100*mb, list(1, 3)), liveTopic("other", 1000*mb, list(2)))
	d := desiredState(5*mb, pinnedTopic("orders", list(1, 3, 5)), pinnedTopic("other", list(2, 4)))
	p := l.plan(d)
	l.once(copying, func() { l.must(l.KillBroker(5)) })
	res := l.expectStopped(p)
	l.expectBlocker(res, "stall", "broker 5 is down, but should get replicas")
	if len(res.Blockers) != 1 || len(res.InFlight) != 1 || len(res.Throttles) == 0 || res.Next == nil || !res.CanCancel || res.Moves.Done != 1 {
		t.Errorf("want len(Blockers) = 1, len(InFlight) = 1, Throttles not empty, a command in Next, CanCancel = true and Moves.Done = 1, got %+v\n%s",
			res, l.eventLog())
	}
	l.must(l.RestartBroker(5))
	l.clock.Advance(time.Second)
	l.onEvent = nil
	l.expectDone(l.plan(d))
	l.expectConverged(d, "")
}

func TestProgressNamesADownBrokerInsteadOfTheTimeLeft(t *testing.T) {
	t.Parallel()
	for role, id := range map[string]state.BrokerID{"the receiver": 5, "the only source": 1} {
		t.Run(role, func(t *testing.T) {
			l := newLab(t, liveTopic("orders", 500*mb, list(1)), liveTopic("other", 1000*mb, list(2)))
			p := l.plan(desiredState(5*mb, pinnedTopic("orders", list(1, 5)), pinnedTopic("other", list(2, 4))))
			var killed, back time.Time
			l.once(copying, func() {
				l.must(l.KillBroker(id))
				killed = l.clock.Now()
				l.after(time.Minute, func() { l.must(l.RestartBroker(id)); back = l.clock.Now() })
			})
			l.expectDone(p)
			var isNamed, hasEstimateAgain bool
			for _, e := range l.events {
				if e.Kind != event.Progressed {
					continue
				}
				isNamed = isNamed || strings.Contains(e.Message, fmt.Sprintf("waiting for broker %d (down)", id))
				hasEstimate := e.Progress.Left > 0
				hasEstimateAgain = hasEstimateAgain || (hasEstimate && e.At.After(back))
				// The rate covers 15 seconds, so it still includes the outage shortly after the restart.
				if hasEstimate && e.At.After(killed) && e.At.Before(back.Add(5*time.Second)) {
					t.Errorf("%s after the kill, %.0f seconds are said to be left", e.At.Sub(killed), e.Progress.Left)
				}
			}
			if !isNamed || !hasEstimateAgain {
				t.Errorf("the broker is named: %t, an estimate returns: %t; want both\n%s", isNamed, hasEstimateAgain, l.eventLog())
			}
		})
	}
}

func TestAStalledMoveIsTakenBackIfThePlanSaysSo(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 100*mb, list(1, 3)))
	d := desiredState(5*mb, pinnedTopic("orders", list(1, 3, 5)))
	d.Apply.OnFailedGate = config.CancelOnFailedGate
	p := l.plan(d)
	l.once(copying, func() { l.must(l.KillBroker(5)) })
	if res := l.expectStopped(p); len(res.InFlight) != 0 || len(l.messages(event.Canceled)) != 1 || fmt.Sprint(l.partition("orders", 0).Replicas) != "[1 3]" {
		t.Errorf("want InFlight empty, len(l.messages(event.Canceled)) = 1 and fmt.Sprint(l.partition(orders, 0).Replicas) = %q, got %+v\n%s",
			"[1 3]", res, l.eventLog())
	}
}

func TestALaterRunWaitsOnlyBrieflyForACopyToABrokerThatIsDown(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 100*mb, list(1, 3)))
	d := desiredState(5*mb, pinnedTopic("orders", list(1, 3, 5)))
	d.Apply.StallTimeout = 900
	l.applyInterrupted(l.plan(d))
	l.must(l.StopBroker(5))
	l.passTime(time.Minute)
	began := l.clock.Now()
	l.configureRun = func(o *apply.Options) { o.Began = began.Add(-5 * time.Minute) } // It has waited for the lock.
	l.expectBlocker(l.expectStopped(l.tryPlan(d)), "stall", "broker 5 is down")
	if took := l.clock.Now().Sub(began); took < time.Minute || took > 2*time.Minute || len(l.partition("orders", 0).Adding) == 0 {
		t.Errorf("the run took %s, want it to wait a minute and to leave the move\n%s", took, l.eventLog())
	}
	l.must(l.RestartBroker(5))
	l.expectDone(l.plan(d))
}

// A broker dies while throttles are being set. No move to it is submitted until it is back, and
// then the run succeeds.
func TestNothingIsSubmittedToABrokerThatHasDied(t *testing.T) {
	t.Parallel()
	l, d := newSlowCopyLab(t)
	p := l.plan(d)
	l.once(func(e event.Event) bool { return e.Kind == event.ThrottleSet }, func() { l.must(l.StopBroker(5)) })
	back := time.Time{}
	l.after(time.Minute, func() { l.must(l.RestartBroker(5)); back = l.clock.Now() })
	l.expectDone(p)
	for _, r := range l.Requests(int16(kmsg.AlterPartitionAssignments)) {
		if r.At.Before(back) {
			t.Errorf("submitted while the broker was dead\n%s", l.eventLog())
		}
	}
	l.expectConverged(d, "")
}

// If another tool changes a topic during a run, only the steps of that topic fail.
func TestWhatSomebodyElseChanges(t *testing.T) {
	t.Parallel()
	topic := func(name string) state.ConfigResource {
		return state.ConfigResource{Type: state.TopicResource, Name: name}
	}
	for _, c := range []struct {
		topic, why string
		change     func(*lab) error
	}{
		{"orders", `retention.ms is now 7 ms`, func(l *lab) error { return l.ForeignConfig(topic("orders"), "retention.ms", ptr("7")) }},
		{"orders", "it no longer exists", func(l *lab) error { return l.ForeignDelete("orders") }},
		{"orders", "it already exists, but it has 5 partitions", func(l *lab) error { return l.ForeignPartitions("orders", 5) }},
		{"orders", "its replicas are now [4]", func(l *lab) error {
			return errors.Join(l.ForeignReassignment("orders", 0, 4))
		}},
		{"led", "it no longer exists", func(l *lab) error { return l.ForeignDelete("led") }},
	} {
		t.Run(c.why, func(t *testing.T) {
			t.Parallel()
			l, d := newAllStepsLab(t)
			p := l.plan(d)
			l.once(began, func() { l.must(c.change(l)) })
			res := l.expectStopped(p)
			if len(res.Failed) == 0 || res.Failed[0].Topic != c.topic || !strings.Contains(res.Failed[0].Why, strings.TrimPrefix(c.why, "it already exists, but ")) {
				t.Errorf("want %q: %+v\n%s", c.why, res.Failed, l.eventLog())
			}
			if !res.Outdated {
				t.Error("the result does not ask for a new plan")
			}
			for _, x := range slices.Concat(res.Failed, res.Left, res.Deferred) {
				if x.Topic != c.topic {
					t.Errorf("topic %s is left, too: %+v", x.Topic, x)
				}
			}
			if l.Sandbox.Snapshot().Topic("old") != nil {
				t.Error("other topics did not go on")
			}
		})
	}
}

func TestAMoveIsTakenBackBySomebodyElse(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 100*mb, list(1), list(2)))
	d := desiredState(5*mb, pinnedTopic("orders", list(1, 3), list(2, 4)))
	p := l.plan(d)
	l.once(copying, func() { l.must(l.ForeignReassignment("orders", 0)) })
	res := l.expectStopped(p)
	if len(res.Failed) != 1 || fmt.Sprint(res.Failed[0].Partitions) != "[0]" || !strings.Contains(res.Failed[0].Why, "cancelled its move") || res.Moves.Done != 1 || l.throttles() != "" {
		t.Errorf("want len(Failed) = 1, fmt.Sprint(Failed[0].Partitions) = %q, %q in Failed[0].Why, Moves.Done = 1 and an empty l.throttles(), got %+v\n%s",
			"[0]", "cancelled its move", res, l.eventLog())
	}
}

// Apply cannot reach the receiving broker, but still notices the end of the copy. It reports the
// throttle that it could not remove from that broker, and the next run removes it.
func TestTheNetworkToOneBrokerFails(t *testing.T) {
	t.Parallel()
	l, d := newSlowCopyLab(t)
	p := l.plan(d)
	heal := func() {}
	l.once(copying, func() { heal = l.InjectFault(sandbox.Fault{Key: sandbox.AnyKey, Brokers: list(5), NoRequest: true}) })
	res := l.expectStopped(p)
	if len(res.InFlight) > 0 || len(res.Throttles) != 1 || res.Throttles[0].Resource.Name != "5" || res.Next == nil || len(l.partition("orders", 0).ISR) != 3 {
		t.Errorf("want InFlight empty, len(Throttles) = 1, Throttles[0].Resource.Name = %q, a command in Next and len(l.partition(orders, 0).ISR) = 3, got %+v\n%s",
			"5", res, l.eventLog())
	}
	heal()
	l.onEvent = nil
	l.expectDone(l.planAgain())
	l.expectConverged(d, "")
}

// A throttled copy advances in bursts, and it can start late. Neither counts as a stall.
func TestBurstsAndASlowStartAreNoStall(t *testing.T) {
	t.Parallel()
	l := newLabWith(t, func(o *sandbox.Options) { o.SizeStep, o.CopyDelay = 50*mb, 25*time.Second }, liveTopic("orders", 100*mb, list(1)))
	d := desiredState(5*mb, pinnedTopic("orders", list(1, 3)))
	d.Apply.StallTimeout = 20
	l.mustApply(d)
}

// Metadata shows each change only after a delay. Apply must not submit a move twice because of
// that.
func TestMetadataLagsBehind(t *testing.T) {
	t.Parallel()
	l := newLabWith(t, func(o *sandbox.Options) { o.MetadataLag = 1500 * time.Millisecond }, ledBy(liveTopic("led", mb, list(1, 3)), 3), liveTopic("old", 0, list(1)), liveTopic("orders", 5*mb, list(1), list(3)))
	led := pinnedTopic("led", list(1, 3))
	led.Leaders.Balance = config.BalanceTopic
	d := desiredState(5*mb, led, declaredTopic("new", 2, 1), declaredTopic("orders", 4, 2))
	d.Absent = []config.AbsentTopic{{Name: "old"}}
	p := l.plan(d)
	l.expectDone(p)
	l.clock.Advance(2 * time.Second)
	l.expectConverged(d, "")
	for what, times := range l.submitCounts() {
		if times > 1 {
			t.Errorf("%s was submitted %d times, want once\n%s", what, times, l.eventLog())
		}
	}
}

// fullDiskLog is a journal.Log on a disk that fills up: it accepts only left more records.
type fullDiskLog struct {
	journal.Log
	left int
}

func (f *fullDiskLog) Append(ctx context.Context, record []byte) error {
	if f.left--; f.left < 0 {
		return errors.New("no space left on device")
	}
	return f.Log.Append(ctx, record)
}

func TestALostSuspendedPlanDoesNotDenyTheWritesOfTheRun(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 100*mb, list(1)))
	l.applyInterrupted(l.plan(desiredState(5*mb, pinnedTopic("orders", list(2)))))
	p := l.plan(desiredState(5*mb, declaredTopic("new", 1, 1)))
	p.Scope.Limited = true
	l.journalIn(&fullAfterEndLog{Log: l.log}, func(j *journal.Journal) {
		res, err := harness.Run(t.Context(), l.checker, apply.Options{Plan: p, Env: l.env(j)})
		if want := "Nothing more was written"; err != nil || !strings.Contains(res.Reason, want) {
			t.Errorf("got the reason %q and the error %v, want no error and %q in the reason", res.Reason, err, want)
		}
		if strings.Contains(res.Reason, "Nothing was written") {
			t.Errorf("the run has created a topic, but says %q", res.Reason)
		}
	})
}

// fullAfterEndLog is a journal.Log that accepts no record after the end of a plan.
type fullAfterEndLog struct {
	journal.Log
	isFull bool
}

func (f *fullAfterEndLog) Append(ctx context.Context, record []byte) error {
	if f.isFull {
		return errors.New("no space left on device")
	}
	r, err := journal.Decode(record)
	f.isFull = err == nil && r.Kind == journal.KindEnd
	return f.Log.Append(ctx, record)
}

func (f *fullAfterEndLog) Checkpoint(ctx context.Context, record []byte) error {
	if f.isFull {
		return errors.New("no space left on device")
	}
	return f.Log.Checkpoint(ctx, record)
}

func TestAJournalThatCannotBeWrittenEndsAllWriting(t *testing.T) {
	t.Parallel()
	l, d := newAllStepsLab(t)
	p := l.plan(d)
	l.journalIn(&fullDiskLog{l.log, 6}, func(j *journal.Journal) {
		res, err := harness.Run(t.Context(), l.checker, apply.Options{Plan: p, Env: l.env(j)})
		if err != nil || res.Exit != apply.ExitStopped || !strings.Contains(res.Reason, "no space left on device. Nothing more was written") {
			t.Errorf("got %+v, %v, want no error, Exit = %v and %q in Reason",
				res, err, apply.ExitStopped, "no space left on device. Nothing more was written")
		}
	})
	l.expectDone(l.planAgain())
	l.expectConverged(d, "broker 1 "+followerRate+"=7777777 (cluster)\n"+l.throttles()[strings.Index(l.throttles(), "\n")+1:])
}

// Before Kafka 4.3, a move hangs if it keeps a dead replica. Its new replica is in sync, so
// old metadata after the cancel looks as if the move had ended.
func TestACancelledMoveIsNotTakenForDone(t *testing.T) {
	t.Parallel()
	l := newLabWith(t, func(o *sandbox.Options) {
		o.Before43 = true
		o.MetadataLag = 1500 * time.Millisecond
	}, liveTopic("orders", 50*mb, list(1, 3)))
	d := desiredState(5*mb, pinnedTopic("orders", list(1, 3, 5)))
	d.Apply.OnFailedGate = config.CancelOnFailedGate
	l.once(copying, func() { l.must(l.StopBroker(3)) })
	if res := l.expectStopped(l.plan(d)); res.Moves.Done != 0 || len(l.messages(event.Canceled)) != 1 {
		t.Errorf("want Moves.Done = 0 and len(l.messages(event.Canceled)) = 1, got %+v\n%s", res, l.eventLog())
	}
}

func TestARunWaitsForTheQuotaOfNewPartitions(t *testing.T) {
	l := newLabWith(t, func(o *sandbox.Options) { o.MutationRate = 2 })
	d := desiredState(0)
	d.Apply.GateTimeout = 20 // This is shorter than the whole wait.
	for i := range 24 {
		d.Topics = append(d.Topics, declaredTopic(fmt.Sprintf("t%02d", i), 6, 3))
	}
	began := l.clock.Now()
	l.mustApply(d)
	l.expectMessage("Waiting for the quota controller_mutation_rate")
	if took := l.clock.Now().Sub(began); took < 55*time.Second || took > 70*time.Second {
		t.Errorf("144 partitions at 2 per second, of which 22 are saved up, took %s, want 55s to 70s", took)
	}
}

func TestARunEndsIfTheQuotaLetsNothingThrough(t *testing.T) {
	l := newLab(t)
	p := l.plan(desiredState(0, declaredTopic("t", 1, 3)))
	l.InjectFault(sandbox.Fault{Key: kmsg.CreateTopics.Int16(), Code: kerr.ThrottlingQuotaExceeded.Code})
	l.expectStopped(p)
	l.expectMessage("Raise that quota, or gate_timeout")
}

func TestRefusedPartitionsOfATopicWithMixedFactorsNameThatCause(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", mb, list(1, 3), list(1, 3), list(1)))
	l.InjectFault(sandbox.Fault{Key: kmsg.CreatePartitions.Int16(), Code: kerr.InvalidReplicaAssignment.Code})
	l.expectStopped(l.plan(desiredState(mb, declaredTopic("orders", 4, 0))))
	l.expectMessage("different numbers of replicas")
}
