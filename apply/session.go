package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/journal"
	"ballast/plans"
	"ballast/state"
)

// session is one command at work. It reads the cluster, and writes to it and to the journal.
type session struct {
	Env
	journalState *journal.State
	view         *view // the cluster as it was last read
	began        time.Time
	maxDuration  time.Duration // 0: no limit
	journalLost  bool          // the journal or its lock is lost, so nothing more may be written
	wrote        bool          // a write to the cluster was sent
	configReads  uint64        // so far; the seed of someBrokers

	ctx       context.Context // ends with the second signal: stop at once
	readCtx   context.Context // ends with the first: start nothing more
	writeCtx  context.Context // ends writeGrace after readCtx
	interrupt func()          // ends readCtx
	end       func()          // releases the contexts
}

// writeGrace is how long a write can continue after the first signal.
const writeGrace = 5 * time.Second

func newSession(ctx context.Context, e Env) *session {
	if e.Clock == nil {
		e.Clock = WallClock{}
	}
	if e.Events == nil {
		e.Events = func(Event) {}
	}
	writes, endWrites := context.WithCancel(ctx)
	reads, endReads := context.WithCancel(writes)
	interrupt := sync.OnceFunc(func() {
		endReads()
		time.AfterFunc(writeGrace, endWrites)
	})
	go func() {
		select {
		case <-e.Stop: // never if it is nil
			interrupt()
		case <-reads.Done():
		}
	}()
	return &session{
		Env:          e,
		journalState: journal.Replay(nil),
		began:        e.Clock.Now(),
		ctx:          ctx,
		readCtx:      reads,
		writeCtx:     writes,
		interrupt:    interrupt,
		end:          endWrites,
	}
}

// lockAndObserve begins a session with the journal's lock and the cluster's metadata.
func lockAndObserve(ctx context.Context, e Env) (*session, error) {
	s := newSession(ctx, e)
	if err := s.lock(); err != nil {
		return s, err
	}
	return s, s.observe(cancelTimeout)
}

// Lock takes the journal's lock, and returns what earlier runs have left. Use it to plan under
// the lock; Run then continues with the same journal. The error is a *Refusal if another run
// holds the lock for longer than LockTimeout.
func Lock(ctx context.Context, e Env) (*journal.State, error) {
	s := newSession(ctx, e)
	defer s.end()
	err := s.lock()
	return s.journalState, err
}

// LockTimeoutWithin returns how long a run with a maximum duration can wait for the lock. A
// maximum of 0 is no limit.
func LockTimeoutWithin(timeout, maxDuration time.Duration) time.Duration {
	return min(timeout, cmp.Or(maxDuration, timeout))
}

// lockPoll is how often a lock that another run holds is tried again.
const lockPoll = time.Second

// lock takes the journal's lock, and reads what earlier runs have left.
func (s *session) lock() error {
	if err := s.waitForLock(); err != nil {
		return err
	}
	records, err := s.Journal.Records(s.readCtx)
	if err != nil {
		return err
	}
	s.journalState = journal.Replay(records)
	return nil
}

// waitForLock tries the lock until LockTimeout has passed. It names each holder once.
func (s *session) waitForLock() error {
	var reported journal.Holder
	for {
		err := s.Journal.Lock(s.readCtx, s.Holder)
		held, isHeld := errors.AsType[*journal.LockedError](err)
		if !isHeld {
			return err
		}
		if s.elapsed()+lockPoll > s.LockTimeout || s.readCtx.Err() != nil {
			return s.lockRefusal(held)
		}
		if held.Holder != reported {
			reported = held.Holder
			s.warn("Waiting for the lock of %s, held by %s", s.Journal.Name(), held.Holder)
		}
		_ = s.sleep(lockPoll) // the next try sees a stop
	}
}

// lockRefusal says who holds the lock, and what to do.
func (s *session) lockRefusal(held *journal.LockedError) error {
	wait := "Wait for it with -lock-timeout 10m"
	if held.Expires > 0 {
		wait += fmt.Sprintf(" (the lock of a dead run expires within %s)", held.Expires)
	}
	return &Refusal{
		Code:    "locked",
		Summary: "Another run holds the lock of this cluster's journal",
		Items:   []string{held.Holder.String(), "journal: " + s.Journal.Name()},
		Next:    wait + ", or interrupt that run and continue with `ballast apply -resume`. `ballast status` shows its moves.",
	}
}

func (s *session) emit(e Event) {
	e.At = s.Clock.Now()
	s.Events(e)
}

func (s *session) warn(format string, args ...any) {
	s.emit(Event{Kind: EventWarning, Message: fmt.Sprintf(format, args...)})
}

func (s *session) elapsed() time.Duration { return s.Clock.Now().Sub(s.began) }

var errInterrupted = errors.New("interrupted")

// stopReason returns an error once a signal or -max-duration asks the run to stop.
func (s *session) stopReason() error {
	if s.maxDuration > 0 && s.elapsed() >= s.maxDuration {
		return fmt.Errorf("-max-duration %s is over", s.maxDuration)
	}
	select {
	case <-s.Stop: // the goroutine of newSession may not have run yet
		s.interrupt()
	default:
	}
	if s.readCtx.Err() != nil {
		return errInterrupted
	}
	return nil
}

// timeLeft returns how much of -max-duration is left, or 0 if there is no limit.
func (s *session) timeLeft() time.Duration {
	if s.maxDuration == 0 {
		return 0
	}
	return max(s.maxDuration-s.elapsed(), time.Nanosecond)
}

// limitTo runs work until a time after the session's start; 0 is no limit. In real time, the
// limit also ends requests that hang.
func (s *session) limitTo(maxDuration time.Duration, work func() error) error {
	s.maxDuration = maxDuration
	defer func() { s.maxDuration = 0 }()
	if _, realTime := s.Clock.(WallClock); realTime && maxDuration > 0 {
		defer time.AfterFunc(s.timeLeft(), s.interrupt).Stop()
	}
	return work()
}

// allowCleanUp lets an interrupted session read and write for a few seconds more.
func (s *session) allowCleanUp() (done func()) {
	if s.readCtx.Err() == nil {
		return func() {}
	}
	ctx, cancel := context.WithTimeout(s.ctx, writeGrace)
	s.readCtx = ctx
	s.writeCtx = ctx
	return cancel
}

// sleep waits on the session's clock, or until it has to stop.
func (s *session) sleep(d time.Duration) error {
	_ = s.Clock.Sleep(s.readCtx, min(d, cmp.Or(s.timeLeft(), d)))
	return s.stopReason()
}

// recordMoves writes a record about some moves, if there are any.
func (s *session) recordMoves(kind journal.Kind, moves []plans.Move) error {
	if len(moves) == 0 {
		return nil
	}
	return s.record(journal.Record{Kind: kind, Moves: moves})
}

// record writes a record to the journal.
func (s *session) record(r journal.Record) error {
	r.At = s.Clock.Now().UTC()
	r, err := s.Journal.Append(context.WithoutCancel(s.ctx), r)
	if err != nil {
		s.journalLost = true
		return fmt.Errorf("%w. Nothing more was written to the cluster", err)
	}
	s.journalState.Add(r)
	return nil
}

// begin replaces the journal by one that begins with b and with the moves and settings
// that an earlier run has left.
func (s *session) begin(b *journal.Begin) error {
	b.History = s.journalState.History()
	b.Approvals = journal.Recent(journal.WithUpdates(s.journalState.Approvals, b.Approvals))
	b.Moves = s.journalState.SortedMoves()
	b.LogDirMoves = s.journalState.SortedLogDirMoves()
	b.Cordons = s.journalState.Cordons
	b.Settings = s.journalState.SortedSettings()
	r, err := s.Journal.Begin(context.WithoutCancel(s.ctx), journal.Record{At: s.Clock.Now().UTC(), Holder: &s.Holder, Begin: b})
	if err != nil {
		return fmt.Errorf("%w. Nothing was written to the cluster", err)
	}
	s.journalState = journal.Replay([]journal.Record{r})
	return nil
}

// write sends one write to the cluster between its two records, and returns what
// became of each of its n items. The second result means that nothing more may be
// written. A lock alone keeps nobody from writing, so it is checked right before.
func (s *session) write(w journal.Write, n int, send func(ctx context.Context) ([]error, error)) ([]error, error) {
	if err := s.Journal.Held(s.writeCtx); err != nil {
		s.journalLost = true
		return nil, fmt.Errorf("the lock of %s was lost (%v). Another run may have started, so this one stopped writing",
			s.Journal.Name(), err)
	}
	if err := s.record(journal.Record{Kind: journal.KindWrite, Write: &w}); err != nil {
		return nil, err
	}
	s.wrote = true
	errs, failed := send(s.writeCtx)
	if failed != nil {
		if s.ctx.Err() != nil {
			return nil, errInterrupted // the next run reads what became of it
		}
		// A write can take several requests. Those that succeeded must not count as refused.
		isPartial := outcomeOf(failed) != unanswered && len(errs) == n && errors.Join(errs...) != nil
		if !isPartial {
			errs = slices.Repeat([]error{failed}, n)
		}
	}
	answer := answerTo(s.journalState.Last.Seq, errs)
	return errs, s.record(journal.Record{Kind: journal.KindAnswer, Answer: answer})
}

// answerTo returns the journal's form of the errors of a write.
func answerTo(seq int64, errs []error) *journal.Answer {
	a := &journal.Answer{Write: seq, Refused: map[int]string{}, Unknown: map[int]string{}}
	for i, e := range errs {
		switch outcomeOf(e) {
		case rejected, retriable:
			a.Refused[i] = e.Error()
		case unanswered:
			a.Unknown[i] = e.Error()
		case accepted:
		}
	}
	return a
}

// outcome is what became of one item of a write.
type outcome int

const (
	accepted   outcome = iota
	retriable          // not carried out; the same request may succeed later
	rejected           // not carried out, and never will be
	unanswered         // no answer: it may have been carried out
)

// transientErrors are the refusals that a later request may not get again.
var transientErrors = []error{
	kerr.NotController, kerr.ThrottlingQuotaExceeded, kerr.LeaderNotAvailable, kerr.NotLeaderForPartition,
	kerr.BrokerNotAvailable, kerr.NetworkException, kerr.CoordinatorLoadInProgress,
}

func outcomeOf(err error) outcome {
	var answer *state.Error
	switch {
	case err == nil:
		return accepted
	case !errors.As(err, &answer) || answer.Is(kerr.RequestTimedOut):
		return unanswered
	case slices.ContainsFunc(transientErrors, answer.Is):
		return retriable
	}
	return rejected
}
