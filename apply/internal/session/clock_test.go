package session

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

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
		s := New(t.Context(), Env{
			Clock: stoppedClock{}, Journal: journal.Open(slowLog{}, ""), Events: func(e event.Event) { t.Error(e.Message) },
		})
		defer s.End()
		err := s.LimitTo(time.Second, func() error { return s.Record(journal.Record{Kind: journal.KindStop}) })
		require.NoError(t, err)
		require.NoError(t, s.ReadCtx.Err())
	})
}
