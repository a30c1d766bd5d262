package session

import (
	"testing"
	"time"
)

func TestOnlyARehearsalAddsRoundsForThrottlesAndElections(t *testing.T) {
	rehearsal := &Poller{Interval: time.Hour, foresee: func() time.Duration { return 0 }}
	for i, round := range []struct {
		poller               *Poller
		wroteSettings        bool
		untilElections, want time.Duration
	}{
		{rehearsal, false, 0, time.Hour},
		{rehearsal, true, 0, LongestWait},
		{rehearsal, true, 0, time.Hour},
		{rehearsal, false, time.Minute, time.Minute},
		{&Poller{Interval: time.Hour}, true, time.Minute, time.Hour},
	} {
		if got := round.poller.Hurry(time.Hour, round.wroteSettings, round.untilElections); got != round.want {
			t.Errorf("round %d waits %s, want %s", i, got, round.want)
		}
	}
}
