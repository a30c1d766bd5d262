package session

import (
	"sync"
	"time"

	"ballast/internal/phrase"
)

// slowAfter is how long a request can take before the run says that it waits.
const slowAfter = 10 * time.Second

// reportIfSlow says what the session waits for, if that takes long: a broker that hangs answers
// nothing until a timeout. Call done right after the request; no event may be sent in between.
func (s *Session) reportIfSlow(what string) (done func()) {
	if !s.IsRealTime() {
		return func() {}
	}
	began := time.Now()
	answered := make(chan struct{})
	var reporter sync.WaitGroup
	reporter.Go(func() {
		for wait := slowAfter; ; wait = RepeatEvery {
			select {
			case <-answered:
				return
			case <-time.After(wait):
				s.Warn("Waiting for %s for %s. A broker may hang, or be failing over", what, phrase.Round(time.Since(began)))
			}
		}
	})
	return func() {
		close(answered)
		reporter.Wait()
	}
}
