package apply_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
)

// expectBlocker checks that the result has a blocker of the given gate, whose text contains why and
// which tells the user what to do.
func (l *lab) expectBlocker(res apply.Result, gate, why string) {
	l.Helper()
	for _, h := range res.Blockers {
		if h.Gate == gate && strings.Contains(h.String(), why) && (h.Do != "" || h.Remedies != nil) {
			return
		}
	}
	l.Errorf("no hold of gate %s that says %q: %+v\n%s", gate, why, res.Blockers, l.eventLog())
}

// Each gate keeps a move from starting and reports why. The move starts once the cause is gone.
func TestGatesHoldMovesAndLetThemGo(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		gate, why    string
		break_, mend func(l *lab) error
	}{
		{"targets_alive", "broker 2 is down, but should get replicas", func(l *lab) error { return l.StopBroker(2) }, func(l *lab) error { return l.RestartBroker(2) }},
		{"disk", "broker 2 has only 60 MB free", func(l *lab) error { return l.SetDisk(2, 59_999_999) }, func(l *lab) error { return l.SetDisk(2, 500*mb) }},
		{"offline", "single-0: it lost its leader", func(l *lab) error { return l.StopBroker(4) }, func(l *lab) error { return l.RestartBroker(4) }},
		{"min_isr", "other-0: it has only 1 replica in sync, fewer than min.insync.replicas = 2", func(l *lab) error { return l.StopBroker(5) }, func(l *lab) error { return l.RestartBroker(5) }},
		{"foreign_move", "orders-0: another tool is moving it to [1 6]", func(l *lab) error {
			l.StallMove("orders", 0)
			return l.ForeignReassignment("orders", 0, 1, 6)
		}, func(l *lab) error {
			l.ResumeMove("orders", 0)
			return l.ForeignReassignment("orders", 0)
		}},
	} {
		t.Run(c.gate, func(t *testing.T) {
			t.Parallel()
			orders := liveTopic("orders", 50*mb, list(1))
			l := newLab(t, orders, liveTopic("single", mb, list(4)), withOverride(liveTopic("other", mb, list(3, 5)), "min.insync.replicas", "2"))
			d := desiredState(50*mb, pinnedTopic("orders", list(2)))
			p := l.plan(d)
			l.once(began, func() { l.must(c.break_(l)) })
			res := l.expectStopped(p)
			l.expectBlocker(res, c.gate, c.why)
			if len(l.submitCounts()) > 1 || res.Elapsed < 180 || res.Elapsed > 200 || len(res.Deferred) != 1 {
				t.Errorf("want len(l.submitCounts()) at most 1, Elapsed at least 180, Elapsed at most 200 and len(Deferred) = 1, got %+v\n%s",
					res, l.eventLog())
			}
			l.onEvent, l.events = nil, nil
			if c.gate != "foreign_move" { // Apply refuses a saved plan whose partition is moving elsewhere.
				l.expectBlocker(l.expectStopped(p), c.gate, c.why)
				if len(l.submitCounts()) > 0 {
					t.Errorf("the next run has started the move")
				}
			}
			l.must(c.mend(l))
			l.passTime(time.Minute)
			l.expectDone(l.planAgain())
			l.expectConverged(d, "")
		})
	}
}

// A move that only adds a live replica does not wait for problems of other partitions.
func TestTroubleDoesNotHoldWhatStrengthensAPartition(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 50*mb, list(1)), liveTopic("single", mb, list(4)))
	p := l.plan(desiredState(50*mb, pinnedTopic("orders", list(1, 2))))
	l.once(began, func() { l.must(l.StopBroker(4)) })
	l.expectDone(p)
}

// After a problem, the cluster must stay healthy for gate_settle before another move starts.
func TestAfterTroubleTheClusterSettlesFirst(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 50*mb, list(1)), liveTopic("single", mb, list(4)))
	d := desiredState(50*mb, pinnedTopic("orders", list(2)))
	d.Apply.GateSettle = 30
	l.once(began, func() { l.must(l.StopBroker(4)) })
	l.after(time.Minute, func() { l.must(l.RestartBroker(4)) })
	if res := l.expectDone(l.plan(d)); res.Elapsed < 90 || res.Elapsed > 95 {
		t.Errorf("took %.0f s, want 90 to 95 s: a minute of trouble and 30 s to settle\n%s", res.Elapsed, l.eventLog())
	}
}

func TestOneLostPartitionStopsNothingElse(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("lost", mb, list(1), list(6)), liveTopic("orders", 10*mb, list(1), list(3)))
	l.must(l.StopBroker(6))
	d := desiredState(5*mb, declaredTopic("lost", 4, 2), declaredTopic("orders", 4, 2))
	d.Brokers = []config.Broker{{ID: 6, Drain: true}}
	res := l.expectStopped(l.plan(d))
	if len(res.Deferred) != 1 || res.Deferred[0].Topic != "lost" || fmt.Sprint(res.Deferred[0].Partitions) != "[1]" || len(res.Failed)+len(res.Left) != 0 || res.Elapsed > 30 {
		t.Errorf("want len(Deferred) = 1, Deferred[0].Topic = %q, fmt.Sprint(Deferred[0].Partitions) = %q, len(Failed)+len(Left) = 0 and Elapsed at most 30, got %+v\n%s",
			"lost", "[1]", res, l.eventLog())
	}
	if again := l.plan(d); len(again.Changes) != 1 || len(again.Changes[0].Assignments) != 1 {
		t.Errorf("left to do: %+v, want one partition of one topic", again.Changes)
	}
}

func TestAReplicaThatCatchesUpIsWaitedFor(t *testing.T) {
	t.Parallel()
	orders := liveTopic("orders", 10*mb, list(1, 2), list(3, 4))
	orders.Partitions[0].ISR = list(1)
	l := newLabWith(t, func(o *sandbox.Options) { o.Stalled = []state.TopicPartition{{Topic: "orders"}} }, orders)
	l.after(time.Minute, func() { l.ResumeMove("orders", 0) })
	p := l.plan(desiredState(50*mb, pinnedTopic("orders", list(2, 5), list(4, 5))))
	start, submitted := l.clock.Now(), map[int32]time.Duration{}
	l.onEvent = func(e event.Event) {
		for _, tp := range e.Partitions {
			if e.Kind == event.Submitted {
				submitted[tp.Partition] = l.clock.Now().Sub(start)
			}
		}
	}
	l.expectDone(p)
	if submitted[0] < time.Minute || submitted[1] > 10*time.Second {
		t.Errorf("submitted after %v, want partition 0 after at least a minute, and partition 1 within 10s\n%s",
			submitted, l.eventLog())
	}
}

// A move that keeps a dead replica would end with fewer live replicas than it started with.
func TestAMoveThatKeepsADeadReplicaIsLeft(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 20*mb, list(1, 2), list(2, 3)))
	d := desiredState(50*mb, pinnedTopic("orders", list(1, 4), list(2, 4)))
	p := l.plan(d)
	l.once(began, func() { l.must(l.StopBroker(1)) })
	res := l.expectStopped(p)
	if len(res.Deferred) != 1 || fmt.Sprint(res.Deferred[0].Partitions) != "[0]" || res.Moves.Done != 1 {
		t.Errorf("want len(Deferred) = 1, fmt.Sprint(Deferred[0].Partitions) = %q and Moves.Done = 1, got %+v\n%s",
			"[0]", res, l.eventLog())
	}
	l.expectBlocker(res, "in_sync", "orders-0: its replica on broker 1 is out of sync")
}

func TestMinISRIsNotRaisedAboveWhatIsInSync(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", mb, list(1, 2)))
	topic := pinnedTopic("orders", list(1, 2))
	topic.Config["min.insync.replicas"] = "2"
	d := desiredState(mb, topic)
	p := l.plan(d)
	l.once(began, func() { l.must(l.StopBroker(2)) })
	l.expectBlocker(l.expectStopped(p), "min_isr_change", "orders-0: it has 1 replica in sync, fewer than the new min.insync.replicas = 2")
	if len(l.Writes()) != 0 {
		t.Errorf("got %+v, want len(Writes()) = 0", l.Writes())
	}
	l.must(l.RestartBroker(2))
	l.clock.Advance(time.Second)
	l.expectDone(l.planAgain())
	l.expectConverged(d, "")
}

func TestADeletionIsGatedByWhatTheTopicHolds(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		max    int64
		change func(*lab) error
		// want is the reason for keeping the topic, or "" if the topic must be deleted.
		want string
	}{
		{"empty", 0, func(l *lab) error { return nil }, ""},
		{"small enough", 1000, func(l *lab) error { return l.Fill("old", 0, 1000) }, ""},
		{"too big", 999, func(l *lab) error { return l.Fill("old", 0, 1000) }, "it holds 1,000 bytes, more than max_bytes = 999"},
		{"tiered", 0, func(l *lab) error {
			return l.ForeignConfig(state.ConfigResource{Type: state.TopicResource, Name: "old"}, "remote.storage.enable", ptr("true"))
		}, "tiered storage"},
		{"not measurable", 0, func(l *lab) error { return l.StopBroker(1) }, "no leader"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			l := newLab(t, liveTopic("old", 0, list(1)), liveTopic("orders", mb, list(3)))
			d := desiredState(mb, pinnedTopic("orders", list(3, 5)))
			d.Absent = []config.AbsentTopic{{Name: "old", MaxBytes: c.max}}
			p := l.plan(d)
			l.once(began, func() { l.must(c.change(l)) })
			res := l.apply(p)
			gone := l.Sandbox.Snapshot().Topic("old") == nil
			if gone != (c.want == "") || (res.Exit == apply.ExitDone) != gone || len(l.partition("orders", 0).Replicas) != 2 {
				t.Fatalf("exit %d, topic deleted: %t; want success and the deletion: %t, and 2 replicas of orders-0 in any case\n%s",
					res.Exit, gone, c.want == "", l.eventLog())
			}
			if c.want != "" && (len(res.Failed) != 1 || !strings.Contains(res.Failed[0].Why, c.want)) {
				t.Errorf("want %q: %+v", c.want, res.Failed)
			}
		})
	}
}

func TestADrainEndsWithALookAtTheLogDirs(t *testing.T) {
	t.Parallel()
	l := newLabWith(t, func(o *sandbox.Options) { o.Snapshot.Voters = []state.Voter{{ID: 1}, {ID: 3}, {ID: 5}} }, liveTopic("orders", 20*mb, list(1, 3), list(3, 2)))
	d := desiredState(50*mb, declaredTopic("orders", 2, 2))
	d.Brokers = []config.Broker{{ID: 3, Drain: true}}
	l.mustApply(d)
	l.expectMessage("Broker 3 is empty, and can be removed")
	l.expectMessage("Broker 3 votes in the metadata quorum, with [1 5]")
	if n := len(l.messages(event.Drained)); n != 1 {
		t.Errorf("%d brokers are called drained, want 1\n%s", n, l.eventLog())
	}
}

func TestADrainedBrokerThatGetsAReplicaAgainIsNotCalledRemovable(t *testing.T) {
	t.Parallel()
	withVoter := func(o *sandbox.Options) { o.Snapshot.Voters = []state.Voter{{ID: 3}} }
	l := newLabWith(t, withVoter, liveTopic("orders", 20*mb, list(1, 3)), liveTopic("other", 20*mb, list(1, 2)))
	d := desiredState(50*mb, declaredTopic("orders", 1, 2))
	d.Brokers = []config.Broker{{ID: 3, Drain: true}}
	// The warning about the quorum comes after the verification, and before the look at the log dirs.
	isAboutQuorum := func(e event.Event) bool { return strings.Contains(e.Message, "votes in the metadata quorum") }
	l.once(isAboutQuorum, func() {
		broker := state.ConfigResource{Type: state.BrokerResource, Name: "3"}
		l.must(l.ForeignConfig(broker, state.CordonConfig, nil))
		l.must(l.ForeignReassignment("other", 0, 1, 3))
		l.passTime(time.Second)
		l.must(l.ForeignConfig(broker, state.CordonConfig, new("*")))
	})
	l.apply(l.plan(d))
	l.expectMessage("Broker 3 has replicas again: other-0")
	if drained := l.messages(event.Drained); len(drained) > 0 {
		t.Errorf("a broker with a replica is called drained: %q", drained)
	}
}

// A run is interrupted while it throttles broker 5, and that broker then stays down for several
// runs.
func TestAThrottleOnABrokerThatNeverReturnsHoldsUpNoRun(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 100*mb, list(1, 3)))
	d := desiredState(5*mb, pinnedTopic("orders", list(1, 5)))
	l.applyInterrupted(l.plan(d))
	l.must(l.KillBroker(5))
	l.clock.Advance(20 * time.Second)
	l.cancel(false)
	d = desiredState(5*mb, declaredTopic("orders", 1, 2))
	d.Brokers = []config.Broker{{ID: 5, Drain: true}}
	for range 3 {
		l.events = nil
		l.expectDone(l.plan(d))
		if said := l.messages(event.Skipped); len(said) != 1 || !strings.Contains(said[0], "Broker 5 is down and keeps its throttle") {
			t.Errorf("got %s, want len(said) = 1 and %q in said[0]", l.eventLog(), "Broker 5 is down and keeps its throttle")
		}
	}
	l.must(l.RestartBroker(5))
	l.clock.Advance(time.Second)
	l.expectDone(l.plan(d))
	l.expectConverged(d, "")
}
