package session

import (
	"time"

	"ballast/config"
	"ballast/plans"
)

// Poller decides how long the loop waits between two rounds. Every round reads the metadata
// of the whole cluster, so that gates never decide on old data. Rounds on a large cluster are
// therefore further apart.
type Poller struct {
	Interval        time.Duration // the least mean time between two rounds
	Cost            time.Duration // how long the last read of the metadata took
	budgetUsedUntil time.Time     // until when the past rounds have used up the budget

	// Of a rehearsal:
	foresee  func() time.Duration // see Options.Foresee
	skip     time.Duration        // how long it can wait as soon as nothing happens
	idleWait time.Duration        // the longest wait, if that is above the interval
}

const (
	ShortestWait = 50 * time.Millisecond
	LongestWait  = time.Second

	// partitionsPerSecond limits the metadata that a run reads to about 1 MB per second.
	partitionsPerSecond = 25_000
	// burstRounds can follow each other at once, so a small change is quick on any cluster.
	burstRounds = 6
	// partitionsPerRehearsal limits the metadata that a whole rehearsal reads.
	partitionsPerRehearsal = 3_000_000
	// skipsPerRehearsal divides the estimate into waits that are too short to change the result.
	skipsPerRehearsal = 500
)

// NewPoller returns the poller for a plan on a cluster of the view's size.
func NewPoller(v *View, p *plans.Plan, foresee func() time.Duration) *Poller {
	partitions := 0
	for i := range v.Topics {
		partitions += len(v.Topics[i].Partitions)
	}
	poll := &Poller{Interval: time.Duration(partitions) * time.Second / partitionsPerSecond, foresee: foresee}
	if foresee != nil {
		poll.skip = config.Seconds(p.Estimate.Seconds).Duration() / skipsPerRehearsal
		share := float64(partitions) / partitionsPerRehearsal
		poll.idleWait = p.Apply.StallTimeout.Duration() / 4
		poll.Interval = max(poll.Interval, config.Seconds(share*float64(p.Estimate.Seconds)).Duration())
	}
	return poll
}

// Next returns the time until the next round. It grows with the time since the last change.
func (p *Poller) Next(now, changed time.Time) time.Duration {
	quiet := now.Sub(changed)
	// The wait has a ceiling, which is higher if reads are slow, and in a quiet rehearsal.
	longest := max(LongestWait, 5*p.Cost, min(quiet/50, p.idleWait))
	wait := min(ShortestWait+quiet/2, longest)
	if p.foresee != nil && quiet > 0 {
		// On average, a real run sees a change half a wait after it.
		if next := p.foresee(); next > 0 {
			wait = max(wait, min(next+LongestWait/2, max(p.skip, quiet), p.idleWait))
		}
	}

	// A token bucket: each round costs one interval, and burstRounds can be saved up.
	p.budgetUsedUntil = Latest(p.budgetUsedUntil, now.Add(-burstRounds*p.Interval)).Add(p.Interval)
	return max(wait, p.budgetUsedUntil.Sub(now))
}

// Every returns the time between two reads that are due every so many rounds on a large
// cluster, and after a fixed time on a small one.
func (p *Poller) Every(least time.Duration, rounds int) time.Duration {
	return max(least, time.Duration(rounds)*p.Interval)
}

// Latest returns the later of two times.
func Latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
