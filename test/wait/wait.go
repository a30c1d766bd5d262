// Package wait lets a test wait for a condition that it can only poll, such as the
// state of another process. Tests never wait for a fixed time instead: that is too
// short on a busy machine, and too long on any other.
package wait

import (
	"errors"
	"testing"
	"time"
)

const (
	// timeout only ends a test that would hang. No passing test comes near it.
	timeout = 3 * time.Minute

	// The interval doubles, so quick conditions cost little time and slow ones little CPU.
	firstInterval = 2 * time.Millisecond
	maxInterval   = 100 * time.Millisecond
)

// Until calls a function until it returns true, and fails the test after three minutes. The
// argument what completes the sentence "waited until …". Call it from the test's own goroutine.
func Until(t testing.TB, what string, condition func() bool) {
	t.Helper()
	UntilNil(t, what, func() error {
		if !condition() {
			return errors.New("it did not happen")
		}
		return nil
	})
}

// UntilNil is [Until] for a check that can say what is still wrong. A failure shows
// its last error.
func UntilNil(t testing.TB, what string, check func() error) {
	t.Helper()
	deadline := time.Now().Add(timeout)
	for interval := firstInterval; ; interval = min(2*interval, maxInterval) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("waited %s until %s: %v", timeout, what, err)
		}
		time.Sleep(interval)
	}
}
