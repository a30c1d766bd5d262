package session

import (
	"sync"
	"time"

	"ballast/internal/phrase"
)

// slowAfter is how long a request can take before the run warns that it is waiting.
const slowAfter = 10 * time.Second

// reportIfSlow starts to watch a request, and warns repeatedly if it takes long. Without that, the run
// would be silent until a hanging broker times out. Call the returned function right after the request.
// The warnings come from another goroutine, so the caller must not emit events until then.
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
				s.Warn("Waiting for %s for %s. A broker or the controller may hang", what, phrase.Round(time.Since(began)))
			}
		}
	})
	return func() {
		close(answered)
		reporter.Wait()
	}
}
