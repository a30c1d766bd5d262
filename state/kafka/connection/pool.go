package connection

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file has a Broker's pool of connections.

// acquire returns an idle connection. If there is none, it waits until one is opened or released.
// The caller must release the connection.
func (b *Broker) acquire(ctx context.Context) (*conn, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	attemptsBefore := b.attempts
	for {
		b.closeExpired()
		failedMeanwhile := b.failure != nil && b.attempts > attemptsBefore
		hasNoConnection := b.busy+len(b.idle) == 0
		isUnreachable := b.silent || (failedMeanwhile && hasNoConnection)
		if isUnreachable {
			return nil, b.unlessStopped(ctx, b.failure)
		}
		if hasEnded := ctx.Err() != nil || b.lifetime.Err() != nil; hasEnded {
			if b.failure != nil { // The last failure says more than a timeout.
				return nil, b.unlessStopped(ctx, b.failure)
			}
			return nil, b.unlessStopped(ctx, b.noAnswer(state.CauseTimeout, errNoAnswerInTime))
		}
		if len(b.idle) > 0 {
			last := len(b.idle) - 1
			c := b.idle[last]
			b.idle = b.idle[:last]
			b.busy++
			return c, nil
		}
		// After a failed attempt, wait for a busy connection instead of trying again.
		if !failedMeanwhile && b.busy < maxConnections {
			b.startConnecting()
		}
		b.waitForChange(ctx)
	}
}

// waitForChange waits until notify is called, ctx ends or the Broker is closed. b.mu must be locked, and is
// unlocked during the wait.
func (b *Broker) waitForChange(ctx context.Context) {
	changed := b.changed
	b.mu.Unlock()
	defer b.mu.Lock()
	select {
	case <-changed:
	case <-ctx.Done():
	case <-b.lifetime.Done():
	}
}

// closeExpired closes the connections that have been idle for longer than maxIdleTime. b.mu must be locked.
func (b *Broker) closeExpired() {
	for len(b.idle) > 0 && time.Since(b.idle[0].usableAt) > maxIdleTime {
		b.idle[0].close()
		b.idle = b.idle[1:]
	}
}

// release returns a connection to the pool, or closes it if its request failed.
func (b *Broker) release(c *conn, resp kmsg.Response, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.notify()
	b.busy--
	switch {
	case err == nil:
		b.keep(c, muteOf(resp))
	case errors.Is(err, kerr.UnsupportedVersion): // Nothing was sent, so the connection is still usable.
		b.idle = append(b.idle, c)
	default:
		c.close()
	}
}

// muteOf returns how long the broker will not read from the connection after an answer (KIP-219).
func muteOf(resp kmsg.Response) time.Duration {
	if throttled, ok := resp.(kmsg.ThrottleResponse); ok {
		if millis, afterAnswer := throttled.Throttle(); afterAnswer {
			return time.Duration(millis) * time.Millisecond
		}
	}
	return 0
}

// keep records that the broker has answered on a connection, and keeps the connection for later
// requests. It closes a connection that is muted for longer than maxMute, so that unrelated
// requests need not wait. That does not evade the quota, which Kafka also enforces with refusals
// and empty answers. b.mu must be locked.
func (b *Broker) keep(c *conn, mute time.Duration) {
	b.versions, b.lastAnswerAt = c.versions, time.Now()
	b.failure, b.silent = nil, false
	if mute > 0 {
		b.mutedAt = time.Now()
	}
	isPoolFull := len(b.idle)+b.busy >= maxConnections
	isClientClosed := b.lifetime.Err() != nil
	if mute > maxMute || isPoolFull || isClientClosed {
		c.close()
		return
	}
	c.usableAt = time.Now().Add(mute) // A muted connection becomes free only when its mute ends.
	b.idle = append(b.idle, c)
}

func (b *Broker) closeIdle() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.idle {
		c.close()
	}
	b.idle = nil
}

// notify wakes the callers of acquire. b.mu must be locked.
func (b *Broker) notify() {
	close(b.changed)
	b.changed = make(chan struct{})
}

// MutedAt returns when the broker last enforced a quota, or the zero time.
func (b *Broker) MutedAt() time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mutedAt
}
