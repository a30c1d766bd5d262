// Package harness runs apply under a checker, in the same process or in another one. It is
// the only link between the two, and passes nothing but JSON documents and the exit code.
package harness

import (
	"context"
	"encoding/json"
	"errors"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/internal/checker"
	"ballast/plans"
	"ballast/state"
)

// checkedRun is a *checker.Run, or a connection to one.
type checkedRun interface {
	Approve(plan []byte) error
	Event(event []byte) error
	End(exit int)
}

// Run is apply.Run under a checker whose cluster has the same clock. It aborts a run that
// outlasts its timeouts. A run whose context ends counts as killed.
func Run(ctx context.Context, c *checker.Checker, o apply.Options) (apply.Result, error) {
	ctx, abort := context.WithCancel(ctx)
	defer abort()
	options := runOptions(o)
	options.Abort = abort
	return run(ctx, c.Begin(options), o)
}

// Cancel is apply.Cancel under a checker, which judges its writes but not its result.
func Cancel(ctx context.Context, c *checker.Checker, env apply.Env, all bool) (apply.CancelResult, error) {
	defer c.Begin(checker.RunOptions{Journal: env.Journal.Name(), Recovery: true}).End(checker.Killed)
	return apply.Cancel(ctx, env, all)
}

func runOptions(o apply.Options) checker.RunOptions {
	return checker.RunOptions{Journal: o.Journal.Name(), Throttle: o.Throttle, OwnPace: o.Rate != nil || o.Settings != nil}
}

func run(ctx context.Context, j checkedRun, o apply.Options) (apply.Result, error) {
	watched := o
	watched.Approve = func(p *plans.Plan, live *state.Snapshot) error {
		if o.Approve != nil {
			if err := o.Approve(p, live); err != nil {
				return err
			}
		}
		approved := *p
		if o.Settings != nil {
			approved.Apply = *o.Settings
		}
		return asJSON(j.Approve, &approved)
	}
	var unread error
	watched.Events = func(e event.Event) {
		if len(e.Throttles) > 0 {
			unread = errors.Join(unread, asJSON(j.Event, e))
		}
		if o.Events != nil {
			o.Events(e)
		}
	}
	result, err := apply.Run(ctx, watched)
	switch {
	case ctx.Err() != nil:
		j.End(checker.Killed)
	case err != nil:
		j.End(int(apply.ExitRefused))
	default:
		j.End(int(result.Exit))
	}
	if unread != nil {
		return result, unread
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
