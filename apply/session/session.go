package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// Session is one command at work. It reads the cluster, and writes to it and to the journal.
type Session struct {
	Env
	Recorded    *journal.State // empty before Lock; from then on, the journal keeps it up to date
	View        *View          // the cluster as it was last read
	Began       time.Time
	MaxDuration time.Duration // 0: no limit
	JournalLost bool          // the journal or its lock is lost, so nothing more may be written
	Wrote       bool          // a write to the cluster was sent
	configReads uint64        // so far; the seed of SomeBrokers

	Poll     *Poller // how often to read; nil until a run begins
	Stopping bool    // no task starts any more

	Ctx       context.Context // ends with the second signal: stop at once
	ReadCtx   context.Context // ends with the first: start nothing more
	writeCtx  context.Context // ends writeGrace after ReadCtx
	interrupt func()          // ends ReadCtx
	End       func()          // releases the contexts
}

// writeGrace is how long a write can continue after the first signal.
const writeGrace = 5 * time.Second

// New begins a session. The end of ctx is the second signal. Call End afterwards.
func New(ctx context.Context, e Env) *Session {
	if e.Clock == nil {
		e.Clock = WallClock{}
	}
	if e.Events == nil {
		e.Events = func(event.Event) {}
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
	return &Session{
		Env:       e,
		Recorded:  journal.Empty(),
		Began:     e.Clock.Now(),
		Ctx:       ctx,
		ReadCtx:   reads,
		writeCtx:  writes,
		interrupt: interrupt,
		End:       endWrites,
	}
}

// lockPoll is how often a lock that another run holds is tried again.
const lockPoll = time.Second

// Lock takes the journal's lock, and reads what earlier runs have left.
func (s *Session) Lock() error {
	if err := s.waitForLock(); err != nil {
		return err
	}
	var err error
	s.Recorded, err = s.Journal.Read(s.ReadCtx)
	return err
}

// waitForLock tries the lock until LockTimeout has passed. It names each holder once.
func (s *Session) waitForLock() error {
	var reported journal.Holder
	for {
		err := s.Journal.Lock(s.ReadCtx, s.Holder)
		held, isHeld := errors.AsType[*journal.LockedError](err)
		if !isHeld {
			return err
		}
		if s.Elapsed()+lockPoll > s.LockTimeout || s.ReadCtx.Err() != nil {
			return s.lockRefusal(held)
		}
		if held.Holder != reported {
			reported = held.Holder
			s.Warn("Waiting for the lock of %s, held by %s", s.Journal.Name(), held.Holder)
		}
		_ = s.Sleep(lockPoll) // the next try sees a stop
	}
}

// lockRefusal says who holds the lock, and what to do.
func (s *Session) lockRefusal(held *journal.LockedError) error {
	wait := "Wait for it with -lock-timeout 10m"
	if held.Expires > 0 {
		wait += fmt.Sprintf(" (the lock of a dead run expires within %s)", held.Expires)
	}
	return &Refusal{
		Code:    "locked",
		Summary: "Another run holds the lock of this cluster's journal",
		Items:   []string{held.Holder.String(), "journal: " + s.Journal.Name()},
		Next: wait + ", or interrupt that run and continue with `" + phrase.ResumeCommand + "`. " +
			"`" + phrase.StatusCommand + "` shows its moves.",
	}
}

// Emit reports an event, with the present time.
func (s *Session) Emit(e event.Event) {
	e.At = s.Clock.Now()
	s.Events(e)
}

// Warn reports a warning.
func (s *Session) Warn(format string, args ...any) {
	s.Emit(event.Event{Kind: event.Warning, Message: fmt.Sprintf(format, args...)})
}

// Elapsed returns the time since Began.
func (s *Session) Elapsed() time.Duration { return s.Clock.Now().Sub(s.Began) }

var errInterrupted = errors.New("interrupted")

// StopReason returns an error once a signal or -max-duration asks the run to stop.
func (s *Session) StopReason() error {
	if s.MaxDuration > 0 && s.Elapsed() >= s.MaxDuration {
		return fmt.Errorf("-max-duration %s is over", s.MaxDuration)
	}
	select {
	case <-s.Stop: // the goroutine of New may not have run yet
		s.interrupt()
	default:
	}
	if s.ReadCtx.Err() != nil {
		return errInterrupted
	}
	return nil
}

// TimeLeft returns how much of -max-duration is left, or 0 if there is no limit.
func (s *Session) TimeLeft() time.Duration {
	if s.MaxDuration == 0 {
		return 0
	}
	return max(s.MaxDuration-s.Elapsed(), time.Nanosecond)
}

// LimitTo runs work until a time after the session's start; 0 means no limit. In real time, the
// limit also ends requests that hang.
func (s *Session) LimitTo(maxDuration time.Duration, work func() error) error {
	s.MaxDuration = maxDuration
	defer func() { s.MaxDuration = 0 }()
	if s.IsRealTime() && maxDuration > 0 {
		defer time.AfterFunc(s.TimeLeft(), s.interrupt).Stop()
	}
	return work()
}

// AllowCleanUp lets an interrupted session read and write for a few seconds more.
func (s *Session) AllowCleanUp() (done func()) {
	if s.ReadCtx.Err() == nil {
		return func() {}
	}
	ctx, cancel := context.WithTimeout(s.Ctx, writeGrace)
	s.ReadCtx = ctx
	s.writeCtx = ctx
	return cancel
}

// Sleep waits on the session's clock, or until it has to stop.
func (s *Session) Sleep(d time.Duration) error {
	_ = s.Clock.Sleep(s.ReadCtx, min(d, cmp.Or(s.TimeLeft(), d)))
	return s.StopReason()
}

// RecordMoves writes a record about some moves, if there are any.
func (s *Session) RecordMoves(kind journal.Kind, moves []plans.Move) error {
	if len(moves) == 0 {
		return nil
	}
	return s.Record(journal.Record{Kind: kind, Moves: moves})
}

// Record writes a record to the journal.
func (s *Session) Record(r journal.Record) error {
	if err := s.append(r); err != nil {
		s.JournalLost = true
		return fmt.Errorf("%w. Nothing more was written to the cluster", err)
	}
	return nil
}

// Begin records that a new plan begins. It takes over the moves and settings that earlier runs have left.
func (s *Session) Begin(b *journal.Begin) error {
	if err := s.append(journal.Record{Kind: journal.KindBegin, Holder: &s.Holder, Begin: b}); err != nil {
		return fmt.Errorf("%w. Nothing was written to the cluster", err)
	}
	return nil
}

func (s *Session) append(r journal.Record) error {
	r.At = s.Clock.Now().UTC()
	defer s.reportIfSlow("the journal in " + s.Journal.Name())()
	return s.Journal.Append(context.WithoutCancel(s.Ctx), r)
}

// Write sends one write to the cluster between its two records, and returns what
// became of each of its n items. The second result means that nothing more may be
// written.
func (s *Session) Write(w journal.Write, n int, send func(ctx context.Context) ([]error, error)) ([]error, error) {
	if err := s.checkLock(); err != nil {
		return nil, err
	}
	if err := s.Record(journal.Record{Kind: journal.KindWrite, Write: &w}); err != nil {
		return nil, err
	}
	errs, err := s.send(n, send)
	if err != nil {
		return nil, err
	}
	answer := answerTo(s.Recorded.Last.Seq, errs)
	return errs, s.Record(journal.Record{Kind: journal.KindAnswer, Answer: answer})
}

// WriteUnrecorded is like Write, but adds no records. It is for a write that earlier records cover.
func (s *Session) WriteUnrecorded(n int, send func(ctx context.Context) ([]error, error)) ([]error, error) {
	if err := s.checkLock(); err != nil {
		return nil, err
	}
	return s.send(n, send)
}

// checkLock comes right before each write, since a lock alone keeps nobody from writing.
func (s *Session) checkLock() error {
	done := s.reportIfSlow("the lock of " + s.Journal.Name())
	err := s.Journal.Held(s.writeCtx)
	done()
	if err != nil {
		s.JournalLost = true
		return fmt.Errorf("the lock of %s was lost (%v). Another run may have started, so this one stopped writing",
			s.Journal.Name(), err)
	}
	return nil
}

// send sends a write, and returns one error for each of its n items.
func (s *Session) send(n int, send func(ctx context.Context) ([]error, error)) ([]error, error) {
	s.Wrote = true
	done := s.reportIfSlow("the answer to a write")
	errs, failed := send(s.writeCtx)
	done()
	if failed != nil {
		if s.Ctx.Err() != nil {
			return nil, errInterrupted // the next run reads what became of it
		}
		// A write can take several requests. Those that succeeded must not count as refused.
		isPartial := OutcomeOf(failed) != Unanswered && len(errs) == n && errors.Join(errs...) != nil
		if !isPartial {
			errs = slices.Repeat([]error{failed}, n)
		}
	}
	return errs, nil
}

// answerTo returns the journal's form of the errors of a write.
func answerTo(seq int64, errs []error) *journal.Answer {
	a := &journal.Answer{Write: seq, Refused: map[int]string{}, Unknown: map[int]string{}}
	for i, e := range errs {
		switch OutcomeOf(e) {
		case Rejected, Retriable:
			a.Refused[i] = e.Error()
		case Unanswered:
			a.Unknown[i] = e.Error()
		case Accepted:
		}
	}
	return a
}

// Outcome is what became of one item of a write.
type Outcome int

const (
	Accepted   Outcome = iota
	Retriable          // not carried out; the same request may succeed later
	Rejected           // not carried out, and never will be
	Unanswered         // no answer: it may have been carried out
)

// transientErrors are the refusals that a later request may not get again.
var transientErrors = []error{
	kerr.NotController, kerr.ThrottlingQuotaExceeded, kerr.LeaderNotAvailable, kerr.NotLeaderForPartition,
	kerr.BrokerNotAvailable, kerr.NetworkException, kerr.CoordinatorLoadInProgress,
}

// OutcomeOf returns what the error of one item of a write means.
func OutcomeOf(err error) Outcome {
	var answer *state.Error
	switch {
	case err == nil:
		return Accepted
	case !errors.As(err, &answer) || answer.Is(kerr.RequestTimedOut):
		return Unanswered
	case slices.ContainsFunc(transientErrors, answer.Is):
		return Retriable
	}
	return Rejected
}
