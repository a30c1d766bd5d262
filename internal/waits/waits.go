// Package waits keeps track of what a command is waiting for, so that a command that falls silent can say why.
//
// The tracker travels in a context, as the hooks of net/http/httptrace do. Without one, Begin does nothing.
package waits

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Wait is one thing that a command is waiting for.
type Wait struct {
	// What is the text that follows "Waiting for", such as "broker 3 to respond Metadata".
	What  string
	Since time.Time
}

// Tracker has the waits that are in progress. Its zero value is ready to use, also by several goroutines.
type Tracker struct {
	mutex sync.Mutex
	// waits starts with the oldest.
	waits []*Wait
}

type trackerKey struct{}

// WithTracker returns a context in which Begin adds waits to t.
func WithTracker(ctx context.Context, t *Tracker) context.Context {
	return context.WithValue(ctx, trackerKey{}, t)
}

// Begin adds a wait to the context's tracker. Call the returned function when the wait is over.
func Begin(ctx context.Context, what string) (end func()) {
	t, isTracked := ctx.Value(trackerKey{}).(*Tracker)
	if !isTracked {
		return func() {}
	}
	t.mutex.Lock()
	defer t.mutex.Unlock()
	wait := &Wait{What: what, Since: time.Now()}
	t.waits = append(t.waits, wait)
	return func() { t.remove(wait) }
}

func (t *Tracker) remove(ended *Wait) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.waits = slices.DeleteFunc(t.waits, func(w *Wait) bool { return w == ended })
}

// Oldest returns the wait in progress that began first. It returns false if there is none.
func (t *Tracker) Oldest() (Wait, bool) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if len(t.waits) == 0 {
		return Wait{}, false
	}
	return *t.waits[0], true
}

// Sleep waits for d. It returns the error of ctx if that ends first. The tracker does not list such a pause.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
