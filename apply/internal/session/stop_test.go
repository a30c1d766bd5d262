package session

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/internal/waits"
)

// hangingLog is an empty journal in which each record takes some time.
type hangingLog struct {
	journal.Log
	takes time.Duration
}

func (hangingLog) Name() string                                 { return "slow" }
func (hangingLog) Lock(context.Context, []byte) error           { return nil }
func (hangingLog) OnPreempt(context.Context, func([]byte))      {}
func (hangingLog) Records(context.Context) ([][]byte, error)    { return nil, nil }
func (hangingLog) Checkpoint(context.Context, []byte) error     { return nil }
func (l hangingLog) Append(ctx context.Context, _ []byte) error { return waits.Sleep(ctx, l.takes) }

func TestOnlyASignalCutsOffASlowJournal(t *testing.T) {
	for name, c := range map[string]struct {
		signalAt, takes, ends time.Duration
		want                  error
	}{
		"no signal":      {signalAt: time.Hour, takes: time.Minute, ends: time.Minute, want: nil},
		"a quick record": {signalAt: 0, takes: time.Second, ends: time.Second, want: nil},
		"a slow record":  {signalAt: time.Second, takes: time.Minute, ends: time.Second + writeGrace, want: errJournalCutOff},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := New(t.Context(), Env{Journal: journal.Open(hangingLog{takes: c.takes}, "")})
				defer s.End()
				defer time.AfterFunc(c.signalAt, s.interrupt).Stop()
				err := s.Record(journal.Record{Kind: journal.KindStop, Holder: &s.Holder})
				require.ErrorIs(t, err, c.want)
				assert.Equal(t, c.ends, s.Elapsed())
				assert.Equal(t, err != nil, s.JournalLost, "%v", err)
			})
		})
	}
}

var errRotated = errors.New("the password was rotated")

type refusingCluster struct{ Cluster }

func (refusingCluster) WatchLogin(_ context.Context, warn func(error)) error {
	warn(errRotated)
	warn(errRotated)
	return errRotated
}

func TestALostLoginIsWhyARunStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		warnings := 0
		s := New(t.Context(), Env{
			Cluster: refusingCluster{},
			Journal: journal.Open(hangingLog{takes: time.Hour}, ""),
			Events:  func(event.Event) { warnings++ },
		})
		defer s.End()
		require.NoError(t, s.Lock())
		for _, err := range []error{s.Sleep(time.Hour), s.Record(journal.Record{Kind: journal.KindStop, Holder: &s.Holder})} {
			require.ErrorIs(t, err, errRotated)
			assert.Equal(t, 1, warnings)
		}
	})
}
