package journal

import (
	"errors"
	"os"
	"testing"
	"time"
)

func TestARequestToStopGetsTheLocalLockFirst(t *testing.T) {
	dir := t.TempDir()
	holder, pause, waiting := open(t, dir, "c1"), open(t, dir, "c1"), open(t, dir, "c1")
	requester := Holder{Command: "pause", PID: os.Getpid()}
	must(t, holder.Lock(t.Context(), Holder{Command: "apply"}))
	asked := make(chan Holder)
	holder.OnPreempt(t.Context(), func(by Holder) { asked <- by })
	if err := pause.Preempt(t.Context(), requester); !errors.As(err, new(*LockedError)) {
		t.Fatalf("Preempt of a held lock = %v, want a LockedError", err)
	}
	if by := <-asked; by != requester {
		t.Errorf("asked to stop by %s, want by %s", by, requester)
	}
	must(t, holder.Close())
	if err := waiting.Lock(t.Context(), Holder{}); !errors.As(err, new(*LockedError)) {
		t.Fatalf("Lock while a request stands = %v, want a LockedError", err)
	}
	must(t, pause.Preempt(t.Context(), requester))
	must(t, pause.Close())
	must(t, waiting.Lock(t.Context(), Holder{}))
}

func TestAPauseOutlastsPlansAndCheckpoints(t *testing.T) {
	dir := t.TempDir()
	j := open(t, dir, "c1")
	until := time.Date(2026, 1, 1, 4, 0, 0, 0, time.UTC)
	must(t, j.Lock(t.Context(), Holder{}))
	must(t, j.Append(t.Context(), Record{Kind: KindPause, Pause: &Pause{Until: until}}))
	must(t, j.Append(t.Context(), Record{Kind: KindBegin, Begin: &Begin{}}))
	must(t, j.checkpoint(t.Context()))
	s, err := open(t, dir, "c1").Read(t.Context())
	must(t, err)
	if before, at := s.PauseAt(until.Add(-time.Second)), s.PauseAt(until); before == nil || at != nil {
		t.Errorf("pause before its expiry = %v, and at it = %v, want one and none", before, at)
	}
}
