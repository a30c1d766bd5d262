package apply_test

import (
	"context"
	"slices"
	"time"

	"ballast/apply"
	"ballast/state"
	"ballast/test/checker/harness"
)

// schedulePause asks the next run to stop at a random time, if the scenario has a pause.
func (s *soak) schedulePause() {
	if s.pauses == nil {
		return
	}
	s.after(time.Duration(s.pauses.Int64N(int64(8*time.Second))), func() {
		s.note("a pause asks the run to stop")
		s.askToStop()
	})
}

// duringPause records the scenario's pause, sometimes in a process that is killed, and applies a new plan.
func (s *soak) duringPause() {
	if s.pauses == nil {
		return
	}
	k := killPoint{write: s.pauses.IntN(2) == 0, at: 1 + s.pauses.IntN(12), before: s.pauses.IntN(2) == 0}
	s.inKillableProcess(k, func(ctx context.Context, env apply.Env) {
		env.Events = s.event
		res, err := harness.Pause(ctx, s.checker, env, time.Hour)
		s.note("pause, to be killed at %+v: %+v, %v", k, res, err)
	})
	// A plan that is made without any log dir warns that it checks no space. See docs/safety.md.
	hasLogDirs := func(b state.Broker) bool { return b.LogDirs != nil }
	if snap, err := s.client.Snapshot(s.Context()); err == nil && slices.ContainsFunc(snap.Brokers, hasLogDirs) {
		s.attempt(s.planOf(s.desired, snap))
	}
}
