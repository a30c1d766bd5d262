package session

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestOnlyARehearsalAddsRoundsForThrottlesAndElections(t *testing.T) {
	rehearsal := &Poller{Interval: time.Hour, foresee: func() time.Duration { return 0 }}
	for i, round := range []struct {
		poller               *Poller
		wroteSettings        bool
		untilElections, want time.Duration
	}{
		{poller: rehearsal, want: time.Hour},
		{poller: rehearsal, wroteSettings: true, want: LongestWait},
		{poller: rehearsal, wroteSettings: true, want: time.Hour},
		{poller: rehearsal, untilElections: time.Minute, want: time.Minute},
		{poller: &Poller{Interval: time.Hour}, wroteSettings: true, untilElections: time.Minute, want: time.Hour},
	} {
		assert.Equal(t, round.want, round.poller.ShortenInRehearsal(time.Hour, round.wroteSettings, round.untilElections), "round %d", i)
	}
}
