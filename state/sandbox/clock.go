package sandbox

import (
	"context"
	"sync"
	"time"
)

// Clock is the time of a cluster. Copies, broker sessions and the delays of faults follow it.
// Consumer groups use the wall clock, as their clients do.
type Clock interface {
	Now() time.Time
	// Sleep returns when d has passed, or with the context's error before that.
	Sleep(ctx context.Context, d time.Duration) error
}

// NewScaled returns a clock that starts at the present and runs faster than the wall clock by the
// given factor. A factor of 0 or less counts as 1.
func NewScaled(speed float64) Clock {
	if speed <= 0 {
		speed = 1
	}
	return &scaled{start: time.Now(), speed: speed}
}

// scaled is the Clock that NewScaled returns.
type scaled struct {
	start time.Time
	speed float64
}

func (c *scaled) Now() time.Time {
	return c.start.Add(time.Duration(float64(time.Since(c.start)) * c.speed))
}

func (c *scaled) Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(time.Duration(float64(d) / c.speed))
	defer t.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-t.C:
		return nil
	}
}

// Manual is a clock that moves only when Advance is called.
type Manual struct {
	mu  sync.Mutex
	now time.Time
	// waiting has a channel for each caller of Sleep, with the time at which Advance must close it.
	waiting map[chan struct{}]time.Time
}

// NewManual returns a manual clock that shows the given time.
func NewManual(start time.Time) *Manual {
	return &Manual{now: start, waiting: map[chan struct{}]time.Time{}}
}

// Now returns the time that the clock shows.
func (c *Manual) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// Advance moves the clock forward by d, and wakes the sleepers that are due.
func (c *Manual) Advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
	for ch, at := range c.waiting {
		if !at.After(c.now) {
			close(ch)
			delete(c.waiting, ch)
		}
	}
}

// Sleeping returns how many callers wait in Sleep.
func (c *Manual) Sleeping() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.waiting)
}

// Sleep waits until the clock has been advanced by d. It fails only if ctx ends.
func (c *Manual) Sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return ctx.Err()
	}
	ch := make(chan struct{})
	c.mu.Lock()
	c.waiting[ch] = c.now.Add(d)
	c.mu.Unlock()
	select {
	case <-ch:
		return nil
	case <-ctx.Done():
		c.mu.Lock()
		delete(c.waiting, ch)
		c.mu.Unlock()
		return ctx.Err()
	}
}

// Virtual is a clock whose Sleep advances the clock instead of waiting. If apply and a sandbox
// share one, hours pass at once, and every run gives the same result.
//
// Only one goroutine should sleep on it. If two goroutines each sleep for a minute, the clock advances by two minutes.
type Virtual struct{ Manual }

// NewVirtual returns a virtual clock that shows the given time.
func NewVirtual(start time.Time) *Virtual {
	return &Virtual{Manual{now: start, waiting: map[chan struct{}]time.Time{}}}
}

// Sleep advances the clock by d, and returns at once. It fails only if ctx ends.
func (c *Virtual) Sleep(ctx context.Context, d time.Duration) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if d > 0 {
		c.Advance(d)
	}
	return nil
}
