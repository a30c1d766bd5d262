package apply_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
)

// Write access to the journal is not enough to get a plan applied.
func TestAForgedPlanInTheJournalIsNotApplied(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 100*mb, list(1)), liveTopic("users", mb, list(1)))
	l.applyInterrupted(l.plan(desiredState(5*mb, pinnedTopic("orders", list(2)))))
	l.journal(func(j *journal.Journal) {
		b := *l.recorded().Begin
		p, err := b.DecodePlan("memory")
		l.must(err)
		p.Steps[0].Topic = "users"
		b.Plan, err = journal.EncodePlan(p)
		l.must(err)
		l.must(j.Append(t.Context(), journal.Record{At: l.clock.Now(), Kind: journal.KindBegin, Begin: &b}))
	})
	l.expectDone(l.planAgain())
	if p := l.partition("users", 0); p.Replicas[0] != 1 {
		t.Errorf("got %+v, want it still on broker 1\n%s", p, l.eventLog())
	}
}

// The configuration's limits hold, whatever the journal says.
func TestAForgedThrottleInTheJournalIsIgnored(t *testing.T) {
	t.Parallel()
	l, d := newSlowCopyLab(t)
	l.applyInterrupted(l.plan(d))
	l.journal(func(j *journal.Journal) {
		b := *l.recorded().Begin
		b.Throttle = new(int64)
		l.must(j.Append(t.Context(), journal.Record{At: l.clock.Now(), Kind: journal.KindBegin, Begin: &b}))
	})
	if res := l.expectDone(l.planAgain()); res.Elapsed < 15 {
		t.Errorf("100 MB were copied in %.0f s, want at least 15 under the configured throttle\n%s", res.Elapsed, l.eventLog())
	}
}

// sharedJournal opens a journal in the topic "runs". Each call acts as a separate runner.
func (l *lab) sharedJournal() *journal.Journal {
	l.Helper()
	log, err := l.client.OpenLog(l.Context(), kafka.LogOptions{Topic: "runs", Session: 6 * time.Second})
	l.must(err)
	l.Cleanup(func() { log.Close() })
	return journal.Open(log, l.client.ClusterID())
}

func TestASecondRunIsRefusedAndToldWhoIsAtWork(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", mb, list(1)))
	first := l.sharedJournal()
	l.must(first.Lock(t.Context(), journal.Holder{User: "ann", Host: "runner-1", PID: 42, Command: "apply"}))
	p := l.plan(desiredState(0, pinnedTopic("orders", list(2))))
	l.configureRun = func(o *apply.Options) { o.Journal = l.sharedJournal() }
	text := l.expectRefused(p, "locked")
	for _, want := range []string{"apply by ann on runner-1 (process 42)", `the topic "runs"`, "expires within 6s", "-lock-timeout", "ballast pause"} {
		if !strings.Contains(text, want) {
			t.Errorf("it does not say %q:\n%s", want, text)
		}
	}
}

// A run with a lock timeout gets the lock when the first run releases it. While it waits, it
// reports the holder once.
func TestWaitingForALock(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", mb, list(1)))
	first := l.sharedJournal()
	l.must(first.Lock(t.Context(), journal.Holder{User: "ann"}))
	l.after(3*time.Second, func() { l.must(first.Close()) })
	l.configureRun = func(o *apply.Options) { o.Journal, o.LockTimeout = l.sharedJournal(), time.Minute }
	l.expectDone(l.plan(desiredState(0, pinnedTopic("orders", list(2)))))
	if said := l.messages(event.Warning); len(said) != 1 || !strings.HasPrefix(said[0], "Waiting for the lock") || !strings.Contains(said[0], "by ann") {
		t.Errorf("got %q, want length = 1, %q at the start of said[0] and %q in said[0]", said, "Waiting for the lock", "by ann")
	}
}

// A run checks its lock before each write, and writes nothing more once the lock has expired. The
// next run finishes the work.
func TestARunThatHasLostItsLockStops(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 50*mb, list(1), list(2), list(3)))
	d := desiredState(50*mb, pinnedTopic("orders", list(4), list(5), list(6)))
	d.Apply.MaxBatchPartitions = 1
	const offsetCommit, unknownMember = 8, 25
	first := l.sharedJournal()
	l.configureRun = func(o *apply.Options) { o.Journal = first }
	l.once(func(e event.Event) bool { return e.Kind == event.Submitted }, func() { l.InjectFault(sandbox.Fault{Key: offsetCommit, Code: unknownMember, Times: 1}) })
	if res := l.expectStopped(l.plan(d)); !strings.Contains(res.Reason, "the lock") || res.Next == nil || !res.JournalLost {
		t.Fatalf("want %q in Reason, a command in Next and JournalLost = true, got %s\n%s", "the lock", res.Reason, l.eventLog())
	}
	l.must(first.Close())
	l.configureRun = func(o *apply.Options) {
		o.Journal, o.LockTimeout = l.sharedJournal(), time.Minute
	}
	l.expectDone(l.plan(d))
	l.expectConverged(d, "")
}

// A run sends only the requests of its own plan, even if the journal has another one without an answer.
func TestAForgedMoveInTheJournalIsNotSubmitted(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 100*mb, list(1)), liveTopic("users", mb, list(1, 3)))
	l.applyInterrupted(l.plan(desiredState(5*mb, pinnedTopic("orders", list(2)))))
	l.journal(func(j *journal.Journal) {
		err := j.Append(t.Context(), journal.Record{At: l.clock.Now(), Kind: journal.KindWrite, Write: &journal.Write{
			Op:    journal.Op(plans.Reassign),
			Items: []journal.Item{{Address: plans.TopicAddress("users")}},
			Moves: []plans.Move{{Topic: "users", Before: list(1, 3), After: list(1)}},
		}})
		l.must(err)
	})
	l.expectDone(l.planAgain())
	if p := l.partition("users", 0); len(p.Replicas) != 2 {
		t.Errorf("want len(Replicas) = 2, got %+v\n%s", p, l.eventLog())
	}
}

// Apply prints a command that undoes a temporary min ISR, and people paste it into a shell. The
// topic name in that command comes from the journal.
func TestAForgedHoldCannotInjectACommand(t *testing.T) {
	hold := temporary.Setting{Key: temporary.MinISRKey("orders; reboot"), Ours: []string{"1"}}
	if hold.Validate() == nil {
		t.Errorf("a journal can lead to: %s", hold.UndoCommand())
	}
}

func TestAnOldPlanKeepsATopicThatIsCreatedAgainAfterThePreflight(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 0, list(1)))
	d := desiredState(0)
	d.Absent = []config.AbsentTopic{{Name: "orders"}}
	p := l.plan(d)
	l.expectDone(p)
	l.mustApply(desiredState(0, pinnedTopic("orders", list(1))))
	l.configureRun = func(o *apply.Options) { o.Cluster = &lateTopics{Cluster: l.client} }
	l.expectStopped(p)
	l.expectMessage("deleted and created again")
}

// lateTopics is a cluster whose first snapshot has no topics.
type lateTopics struct {
	apply.Cluster
	wasRead bool
}

func (c *lateTopics) Snapshot(ctx context.Context) (*state.Snapshot, error) {
	snap, err := c.Cluster.Snapshot(ctx)
	if err == nil && !c.wasRead {
		snap.Topics = nil
		c.wasRead = true
	}
	return snap, err
}
