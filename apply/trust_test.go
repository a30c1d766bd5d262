package apply_test

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config"
	"ballast/plans"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
)

// Write access to the journal is not enough to get a plan applied: a resumed plan needs approval
// too.
func TestAResumedPlanIsApprovedFirst(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 100*mb, list(1)))
	p := l.plan(limited(5*mb, pinned("orders", list(2))))
	l.interrupted(p)
	writes := len(l.Writes())
	l.run = func(o *apply.Options) {
		o.Approve = func(got *plans.Plan, _ *state.Snapshot) error {
			if got.Digest != p.Digest {
				t.Errorf("asked about %s, not %s", got.Digest, p.Digest)
			}
			return errors.New("not this one")
		}
	}
	if res, err := l.try(nil); err == nil || res.Exit != apply.ExitRefused || len(l.Writes()) != writes {
		t.Errorf("exit %d, %v, %d writes", res.Exit, err, len(l.Writes())-writes)
	}
	l.run = nil
	l.done(nil)
}

// A plan in the journal is validated like a plan file: its steps must follow from its changes.
func TestAForgedPlanInTheJournalIsRefused(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 100*mb, list(1)), stored("users", mb, list(1)))
	l.interrupted(l.plan(limited(5*mb, pinned("orders", list(2)))))
	l.journal(func(j *journal.Journal) {
		b := *l.recorded().Begin
		steps := bytes.Replace(b.Plan, []byte(`"address":"topic.orders","topic":"orders"`), []byte(`"address":"topic.orders","topic":"users"`), 1)
		if bytes.Equal(steps, b.Plan) {
			t.Fatalf("the plan has no such step: %s", b.Plan)
		}
		b.Plan = steps
		l.must(j.Append(t.Context(), journal.Record{At: l.clock.Now(), Kind: journal.KindBegin, Begin: &b}))
	})
	l.refused(nil, "journal_plan")
}

// The configuration's limits hold for a resumed run, whatever the journal says.
func TestAForgedThrottleInTheJournalIsIgnored(t *testing.T) {
	t.Parallel()
	l, d := slow(t)
	l.interrupted(l.plan(d))
	l.journal(func(j *journal.Journal) {
		b := *l.recorded().Begin
		b.Throttle = new(int64)
		l.must(j.Append(t.Context(), journal.Record{At: l.clock.Now(), Kind: journal.KindBegin, Begin: &b}))
	})
	l.run = func(o *apply.Options) { o.Settings = &d.Apply }
	if res := l.done(nil); res.Elapsed < 15 {
		t.Errorf("100 MB were copied in %.0f s\n%s", res.Elapsed, l.story())
	}
}

// sharedJournal opens a journal in the topic "runs". Each call acts as a separate runner.
func (l *lab) shared() *journal.Journal {
	l.Helper()
	log, err := l.client.OpenLog(l.Context(), kafka.LogOptions{Topic: "runs", Session: 6 * time.Second})
	l.must(err)
	l.Cleanup(func() { log.Close() })
	return journal.Open(log, l.client.ClusterID())
}

func TestASecondRunIsRefusedAndToldWhoIsAtWork(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", mb, list(1)))
	first := l.shared()
	l.must(first.Lock(t.Context(), journal.Holder{User: "ann", Host: "runner-1", PID: 42, Command: "apply"}))
	p := l.plan(limited(0, pinned("orders", list(2))))
	l.run = func(o *apply.Options) { o.Journal = l.shared() }
	text := l.refused(p, "locked")
	for _, want := range []string{"apply by ann on runner-1 (process 42)", `the topic "runs"`, "expires within 6s", "-lock-timeout", "-resume"} {
		if !strings.Contains(text, want) {
			t.Errorf("it does not say %q:\n%s", want, text)
		}
	}
}

// A run with a lock timeout gets the lock when the first run releases it. While it waits, it
// reports the holder once.
func TestWaitingForALock(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", mb, list(1)))
	first := l.shared()
	l.must(first.Lock(t.Context(), journal.Holder{User: "ann"}))
	l.after(3*time.Second, func() { l.must(first.Close()) })
	l.run = func(o *apply.Options) { o.Journal, o.LockTimeout = l.shared(), time.Minute }
	l.done(l.plan(limited(0, pinned("orders", list(2)))))
	if said := l.messages(event.Warning); len(said) != 1 || !strings.HasPrefix(said[0], "Waiting for the lock") || !strings.Contains(said[0], "by ann") {
		t.Errorf("%q", said)
	}
}

// A run checks its lock before each write, and writes nothing more once the lock has expired. The
// next run finishes the work.
func TestARunThatHasLostItsLockStops(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 50*mb, list(1), list(2), list(3)))
	d := limited(50*mb, pinned("orders", list(4), list(5), list(6)))
	d.Apply.MaxBatchPartitions = 1
	const offsetCommit, unknownMember = 8, 25
	first := l.shared()
	l.run = func(o *apply.Options) { o.Journal = first }
	l.once(func(e event.Event) bool { return e.Kind == event.Submitted }, func() { l.InjectFault(sandbox.Fault{Key: offsetCommit, Code: unknownMember, Times: 1}) })
	if res := l.stopped(l.plan(d)); !strings.Contains(res.Reason, "the lock") || !res.CanResume || !res.JournalLost {
		t.Fatalf("%s\n%s", res.Reason, l.story())
	}
	l.must(first.Close())
	l.run = func(o *apply.Options) {
		o.Journal, o.LockTimeout = l.shared(), time.Minute
	}
	l.done(nil)
	l.expectConverged(d, "")
}

// A resumed run repeats a request that has no answer in the journal, but only if the plan contains
// it.
func TestAForgedMoveInTheJournalIsNotSubmitted(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 100*mb, list(1)), stored("users", mb, list(1, 3)))
	l.interrupted(l.plan(limited(5*mb, pinned("orders", list(2)))))
	l.journal(func(j *journal.Journal) {
		err := j.Append(t.Context(), journal.Record{At: l.clock.Now(), Kind: journal.KindWrite, Write: &journal.Write{
			Op:    journal.Op(plans.Reassign),
			Items: []journal.Item{{Address: plans.TopicAddress("users")}},
			Moves: []plans.Move{{Topic: "users", Before: list(1, 3), After: list(1)}},
		}})
		l.must(err)
	})
	l.done(nil)
	if p := l.partition("users", 0); len(p.Replicas) != 2 {
		t.Errorf("%+v\n%s", p, l.story())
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
	l := newLab(t, stored("orders", 0, list(1)))
	d := limited(0)
	d.Absent = []config.AbsentTopic{{Name: "orders"}}
	p := l.plan(d)
	l.done(p)
	l.mustApply(limited(0, pinned("orders", list(1))))
	l.run = func(o *apply.Options) { o.Cluster = &lateTopics{Cluster: l.client} }
	l.stopped(p)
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
