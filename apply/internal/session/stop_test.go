package session

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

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
		"no signal":      {time.Hour, time.Minute, time.Minute, nil},
		"a quick record": {0, time.Second, time.Second, nil},
		"a slow record":  {time.Second, time.Minute, time.Second + writeGrace, errJournalCutOff},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := New(t.Context(), Env{Journal: journal.Open(hangingLog{takes: c.takes}, "")})
			defer s.End()
			defer time.AfterFunc(c.signalAt, s.interrupt).Stop()
			err := s.Record(journal.Record{Kind: journal.KindStop, Holder: &s.Holder})
			if !errors.Is(err, c.want) || s.Elapsed() != c.ends || s.JournalLost != (err != nil) {
				t.Errorf("%s: got %v after %s", name, err, s.Elapsed())
			}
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
		if err := s.Lock(); err != nil {
			t.Fatal(err)
		}
		for _, err := range []error{s.Sleep(time.Hour), s.Record(journal.Record{Kind: journal.KindStop, Holder: &s.Holder})} {
			if !errors.Is(err, errRotated) || warnings != 1 {
				t.Errorf("got %v and %d warnings", err, warnings)
			}
		}
	})
}
