package kafka

import (
	"context"
	"time"
)

// A command asks the holder of the lock to stop by joining the lock's group with a claim that says
// so. That needs no right beyond those of the lock, and the request ends with its process.

// Preempt is like Lock. If another run holds the lock, it also asks that run to stop. The request
// stands until a later call gets the lock, or until Close. No caller of Lock gets the lock before. It fails
// as Lock does, also while the holder has not let go yet.
func (l *Log) Preempt(ctx context.Context, holder []byte) error {
	return l.lockWith(ctx, claim{Holder: holder, Preempts: true})
}

// OnPreempt calls stop once, from another goroutine, if somebody waits in Preempt before ctx ends.
// Its argument is what was passed to Preempt. Call OnPreempt after Lock. It sends requests only
// after a rebalance, which a new member always causes.
func (l *Log) OnPreempt(ctx context.Context, stop func(requester []byte)) {
	go func(lock *groupLock) {
		// A member that preempts would have won the first assignment.
		for seen := lock.awaitAssignments(ctx, 1); seen > 0; seen = lock.awaitAssignments(ctx, seen) {
			if requester, found := l.findPreemptor(ctx); found {
				stop(requester)
				return
			}
		}
	}(l.lock)
}

// awaitAssignments waits until g.assignments is above seen, and returns it. It returns 0 if ctx ends or
// the lock is released first.
func (g *groupLock) awaitAssignments(ctx context.Context, seen int) int {
	for {
		g.mu.Lock()
		assignments := g.assignments
		changed := g.changed
		g.mu.Unlock()
		if assignments > seen {
			return assignments
		}
		select {
		case <-changed:
		case <-g.done:
			return 0
		case <-ctx.Done():
			return 0
		}
	}
}

// findPreemptor returns the description of a member that asks the holder to stop. It retries a failed
// read until ctx ends.
func (l *Log) findPreemptor(ctx context.Context) (requester []byte, found bool) {
	group, err := l.readLockGroup(ctx)
	for err != nil {
		if sleep(ctx, time.Second) != nil {
			return nil, false
		}
		group, err = l.readLockGroup(ctx)
	}
	for _, m := range group.Members {
		if c, isAssigned := claimOf(m); c.Preempts && !isAssigned {
			return c.Holder, true
		}
	}
	return nil, false
}
