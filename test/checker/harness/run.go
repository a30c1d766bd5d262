// Package harness runs apply under a checker, which can be in the same process or in another one. It is the
// only link between apply and the checker, and passes nothing but JSON documents and the exit code.
package harness

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/state"
	"ballast/test/checker"
)

// checkedRun is a *checker.Run, or a connection to one.
type checkedRun interface {
	Approve(plan []byte) error
	Event(event []byte) error
	End(exit int)
}

// Run calls apply.Run under a checker. The run must use the clock of the checker's cluster. A run that
// outlasts its timeouts is aborted, and a run whose context ends counts as killed.
func Run(ctx context.Context, c *checker.Checker, o apply.Options) (apply.Result, error) {
	ctx, abort := context.WithCancel(ctx)
	defer abort()
	options := runOptions(o)
	options.Abort = abort
	return run(ctx, c.Begin(options), o)
}

// Cancel calls apply.Cancel under a checker, which evaluates its writes but not its result.
func Cancel(ctx context.Context, c *checker.Checker, env apply.Env, all bool) (apply.CancelResult, error) {
	defer c.Begin(checker.RunOptions{Journal: env.Journal.Name(), Recovery: true}).End(checker.Killed)
	return apply.Cancel(ctx, env, all)
}

// Pause calls apply.Pause under a checker, which evaluates its writes but not its result.
func Pause(ctx context.Context, c *checker.Checker, env apply.Env, length time.Duration) (apply.PauseResult, error) {
	defer c.Begin(checker.RunOptions{Journal: env.Journal.Name(), Recovery: true}).End(checker.Killed)
	result, err := apply.Pause(ctx, env, length, "")
	recorded, readErr := env.Journal.Read(context.WithoutCancel(ctx))
	if readErr == nil && recorded.PauseAt(env.Clock.Now()) != nil {
		c.PauseFor(length)
	}
	return result, err
}

func runOptions(o apply.Options) checker.RunOptions {
	return checker.RunOptions{
		Journal:      o.Journal.Name(),
		Throttle:     o.Throttle,
		IgnorePause:  o.IgnorePause,
		IgnoreOutage: o.IgnoreOutage,
	}
}

// run calls apply.Run, and passes the approved plan, the exit code, and the events about throttles
// and postponed moves to the checker.
func run(ctx context.Context, checked checkedRun, o apply.Options) (apply.Result, error) {
	watched := o
	watched.Approve = func(live *state.Snapshot) error {
		if o.Approve != nil {
			if err := o.Approve(live); err != nil {
				return err
			}
		}
		return asJSON(checked.Approve, o.Plan)
	}
	var eventErr error
	watched.Events = func(e event.Event) {
		if len(e.Throttles) > 0 || e.Kind == event.Deferred {
			eventErr = errors.Join(eventErr, asJSON(checked.Event, e))
		}
		if o.Events != nil {
			o.Events(e)
		}
	}
	result, err := apply.Run(ctx, watched)
	switch {
	case ctx.Err() != nil:
		checked.End(checker.Killed)
	case err != nil:
		checked.End(int(apply.ExitRefused))
	default:
		checked.End(int(result.Exit))
	}
	if eventErr != nil {
		return result, eventErr
	}
	return result, err
}

func asJSON(to func([]byte) error, value any) error {
	document, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return to(document)
}
