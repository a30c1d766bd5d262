package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"ballast/apply/journal"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/internal/waits"
)

// lockPoll is the time between two tries to take a lock that another run holds.
const lockPoll = time.Second

// Lock takes the journal's lock, and reads what earlier runs have left. From then on, another command's
// Preempt stops this one, as Ctrl-C does. The error is a refusal if the lock stays held for LockTimeout.
func (s *Session) Lock() error {
	err := s.lockAndRead(s.Journal.Lock, "Waiting for the lock of %s, held by %s")
	if locked, isLocked := errors.AsType[*journal.LockedError](err); isLocked {
		return s.lockRefusal(locked, "Another run holds the lock of this cluster's journal",
			"To wait for it, add -lock-timeout 10m",
			diag.Remedy{Purpose: "To stop that run and slow its copies", Command: phrase.PauseCommand},
			diag.Remedy{Purpose: "To see its moves", Command: phrase.StatusCommand})
	}
	if err != nil {
		return err
	}
	s.Journal.OnPreempt(s.ReadCtx, func(requester journal.Holder) {
		s.preemptedBy.Store(&requester)
		s.interrupt()
	})
	return nil
}

// Preempt is like Lock, but asks the run that holds the lock to stop. Use it only for short commands, because the
// caller cannot be preempted in turn.
func (s *Session) Preempt() error {
	err := s.lockAndRead(s.Journal.Preempt, "Asking the run that holds the lock of %s to stop: %s")
	if locked, isLocked := errors.AsType[*journal.LockedError](err); isLocked {
		return s.lockRefusal(locked, "The run that holds the lock has not stopped yet",
			"Repeat this command. If that fails, first end that job or process")
	}
	return err
}

// PreemptedBy returns the command that has asked this one to stop, or nil.
func (s *Session) PreemptedBy() *journal.Holder { return s.preemptedBy.Load() }

// lockAndRead calls waitForLock with its arguments, and then reads the journal. If only the reading fails, the lock
// stays held.
func (s *Session) lockAndRead(take func(context.Context, journal.Holder) error, warning string) (err error) {
	if err := s.waitForLock(take, warning); err != nil {
		return err
	}
	s.watchLogin()
	if s.Recorded, err = s.Journal.Latest(s.ReadCtx); err != nil {
		return cmp.Or(s.StopReason(), err)
	}
	s.noteEarlierMoves()
	return nil
}

// waitForLock calls take until it has the lock. It gives up at the first signal, which ends s.ReadCtx, or when
// LockTimeout has passed. That timeout counts from s.Began, not from this call.
//
// It warns once about each holder that it waits for. The argument warning is a format string with two verbs: the
// journal's name, and then the holder.
func (s *Session) waitForLock(take func(context.Context, journal.Holder) error, warning string) error {
	endWait := waits.Begin(s.Ctx, "the lock of "+s.Journal.Name())
	defer endWait()
	var reported journal.Holder
	for {
		err := take(s.ReadCtx, s.Holder)
		if err == nil {
			return nil
		}
		locked, isLocked := errors.AsType[*journal.LockedError](err)
		isOutOfTime := s.Elapsed()+lockPoll > s.LockTimeout
		if !isLocked {
			return cmp.Or(s.StopReason(), err) // A signal is the cause if it has cut the request short.
		}
		if isOutOfTime || s.ReadCtx.Err() != nil {
			return err
		}
		// The holder is unknown for a moment while the lock changes hands.
		if locked.Holder != reported && locked.Holder != (journal.Holder{}) {
			reported = locked.Holder
			s.Warn(warning, s.Journal.Name(), locked.Holder)
		}
		_ = s.Sleep(lockPoll) // The next iteration notices if ReadCtx has ended.
	}
}

// lockRefusal returns a refusal that says who holds the lock. The advice in next has no final full stop.
func (s *Session) lockRefusal(locked *journal.LockedError, summary, next string, remedies ...diag.Remedy) error {
	if locked.Expires > 0 {
		next += fmt.Sprintf(" (the lock of a dead run expires within %s)", locked.Expires)
	}
	items := []string{locked.Holder.String(), "journal: " + s.Journal.Name()}
	return diag.RefuseIfAny(items, "locked", summary, next+".", remedies...)
}
