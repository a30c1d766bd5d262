package apply

import (
	"time"

	"ballast/config"
	"ballast/plans"
)

// poller decides how long the loop waits between two rounds. Every round reads the metadata
// of the whole cluster, so that gates never decide on old data. Rounds on a large cluster are
// therefore further apart.
type poller struct {
	interval        time.Duration // the least mean time between two rounds
	idleWait        time.Duration // the longest wait, if that is above the interval
	cost            time.Duration // of the last read of the metadata
	budgetUsedUntil time.Time     // until when the past rounds have used up the budget
}

const (
	shortestWait = 50 * time.Millisecond
	longestWait  = time.Second

	// partitionsPerSecond limits the metadata that a run reads to about 1 MB per second.
	partitionsPerSecond = 25_000
	// burstRounds can follow each other at once, so a small change is quick on any cluster.
	burstRounds = 6
	// partitionsPerRehearsal limits the metadata that a whole rehearsal reads.
	partitionsPerRehearsal = 10_000_000
)

func newPoller(v *view, p *plans.Plan, rehearsal bool) *poller {
	partitions := 0
	for i := range v.Topics {
		partitions += len(v.Topics[i].Partitions)
	}
	poll := &poller{interval: time.Duration(partitions) * time.Second / partitionsPerSecond}
	if rehearsal {
		share := float64(partitions) / partitionsPerRehearsal
		poll.idleWait = p.Apply.StallTimeout.Duration() / 4
		poll.interval = max(poll.interval, config.Seconds(share*float64(p.Estimate.Seconds)).Duration())
	}
	return poll
}

// next returns the time until the next round. It grows with the time since the last change.
func (p *poller) next(now, changed time.Time) time.Duration {
	quiet := now.Sub(changed)
	// The wait has a ceiling, which is higher if reads are slow, and in a quiet rehearsal.
	longest := max(longestWait, 5*p.cost, min(quiet/50, p.idleWait))
	wait := min(shortestWait+quiet/2, longest)

	// A token bucket: each round costs one interval, and burstRounds can be saved up.
	p.budgetUsedUntil = latest(p.budgetUsedUntil, now.Add(-burstRounds*p.interval)).Add(p.interval)
	return max(wait, p.budgetUsedUntil.Sub(now))
}

// every returns the time between two reads that are due every so many rounds on a large
// cluster, and after a fixed time on a small one.
func (p *poller) every(least time.Duration, rounds int) time.Duration {
	return max(least, time.Duration(rounds)*p.interval)
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
