package session

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ballast/apply/event"
	"ballast/apply/journal"
)

// slowLog is a journal.Log that takes a minute to append each record.
type slowLog struct{ journal.Log }

func (slowLog) Name() string                              { return "the topic" }
func (slowLog) Checkpoint(context.Context, []byte) error  { return nil }
func (slowLog) Records(context.Context) ([][]byte, error) { return nil, nil }

func (slowLog) Append(context.Context, []byte) error {
	time.Sleep(time.Minute) // This sleeps on the simulated clock of synctest.
	return nil
}

// stoppedClock is a simulated clock on which no time passes.
type stoppedClock struct{ Clock }

func (stoppedClock) Now() time.Time { return time.Unix(1e9, 0) }

func TestRealTimeDoesNotCountOnASimulatedClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(t.Context(), Env{Clock: stoppedClock{}, Journal: journal.Open(slowLog{}, ""), Events: func(e event.Event) { t.Error(e.Message) }})
		defer s.End()
		err := s.LimitTo(time.Second, func() error { return s.Record(journal.Record{Kind: journal.KindStop}) })
		if err != nil || s.ReadCtx.Err() != nil {
			t.Errorf("%v; reads end with %v", err, s.ReadCtx.Err())
		}
	})
}

func TestARunSaysThatItWaitsForItsJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said []string
		s := New(t.Context(), Env{Journal: journal.Open(slowLog{}, ""), Events: func(e event.Event) { said = append(said, e.Message) }})
		defer s.End()
		if err := s.Record(journal.Record{Kind: journal.KindStop}); err != nil {
			t.Fatal(err)
		}
		if len(said) != 2 || !strings.HasPrefix(said[0], "Waiting for the journal in the topic for 10s") {
			t.Errorf("it says %q, want 2 messages, the first about a wait of 10s for the journal", said)
		}
	})
}
