package session

import (
	"time"

	"ballast/config"
	"ballast/planner/plans"
)

// Poller decides how long the loop waits between two rounds. Every round reads the metadata
// of the whole cluster, so that gates never decide on old data. Rounds on a large cluster are
// therefore further apart.
type Poller struct {
	// Interval is the minimum average time between two rounds. It grows with the number of partitions.
	Interval time.Duration
	// Cost is how long the last read of the metadata took.
	Cost time.Duration
	// budgetUsedUntil is the time up to which past rounds have used the budget of one round per Interval.
	budgetUsedUntil time.Time

	// The remaining fields are set only in a rehearsal, which skips rounds to run quickly.

	// foresee returns the time until the simulated cluster changes next. See apply.Options.Foresee.
	foresee func() time.Duration
	// firstJump limits a jump right after a change. Later, a jump can be as long as the time since that change.
	firstJump time.Duration
	// longestJump is short enough for a stalled copy to be noticed in time.
	longestJump time.Duration
	// addedRound is true if the last call of Hurry has asked for an early round, to confirm settings just written.
	addedRound bool
}

const (
	// ShortestWait and LongestWait are the usual bounds of the time between two reads of the cluster.
	ShortestWait = 50 * time.Millisecond
	LongestWait  = time.Second

	// partitionsPerSecond limits the metadata that a run reads to about 1 MB per second.
	partitionsPerSecond = 25_000
	// burstRounds is how many rounds can follow each other without waiting for Interval. It keeps a small
	// change quick on a large cluster.
	burstRounds = 6
	// partitionsPerRehearsal limits the total number of partitions that all rounds of a rehearsal read.
	partitionsPerRehearsal = 2_000_000
	// jumpsPerRehearsal is the number of jumps into which the plan's estimated duration is divided. Each
	// jump is then too short to change the result of the rehearsal.
	jumpsPerRehearsal = 500
)

// NewPoller returns the poller for a plan, on a cluster of the view's size. The function foresee is nil
// unless the run is a rehearsal.
func NewPoller(v *View, p *plans.Plan, foresee func() time.Duration) *Poller {
	partitions := 0
	for i := range v.Topics {
		partitions += len(v.Topics[i].Partitions)
	}
	poll := &Poller{Interval: time.Duration(partitions) * time.Second / partitionsPerSecond, foresee: foresee}
	if foresee != nil {
		poll.firstJump = config.Seconds(p.Estimate.Seconds).Duration() / jumpsPerRehearsal
		poll.longestJump = p.Apply.StallTimeout.Duration() / 4
		// Space the rounds so that together they read at most partitionsPerRehearsal partitions. For example, if one
		// round reads 1 % of that limit, then it must cover 1 % of the estimated duration.
		sharePerRound := float64(partitions) / partitionsPerRehearsal
		timePerRound := config.Seconds(sharePerRound * float64(p.Estimate.Seconds)).Duration()
		poll.Interval = max(poll.Interval, timePerRound)
	}
	return poll
}

func (p *Poller) isRehearsal() bool { return p.foresee != nil }

// Next returns how long to wait before the next round. The argument changed is when something last
// happened in the run. The longer ago that is, the longer the wait. Each call counts as one round.
func (p *Poller) Next(now, changed time.Time) time.Duration {
	quiet := now.Sub(changed)
	// The wait has an upper limit. The limit is higher if reads are slow, or if a rehearsal is idle.
	forSlowReads := 5 * p.Cost
	forIdleRehearsal := min(quiet/50, p.longestJump)
	longest := max(LongestWait, forSlowReads, forIdleRehearsal)
	wait := min(ShortestWait+quiet/2, longest)
	if p.isRehearsal() && quiet > 0 {
		wait = max(wait, p.jump(quiet))
	}

	// Each round moves budgetUsedUntil forward by one Interval, and the next round waits for that time. In a quiet
	// period, budgetUsedUntil falls behind now by at most burstRounds intervals, which allows a burst of rounds.
	oldestSaved := now.Add(-burstRounds * p.Interval)
	p.budgetUsedUntil = Latest(p.budgetUsedUntil, oldestSaved).Add(p.Interval)
	return max(wait, p.budgetUsedUntil.Sub(now))
}

// jump returns how far a rehearsal can skip ahead toward the next change in the cluster, or 0 if it foresees none. The
// argument quiet is the time since the last change.
func (p *Poller) jump(quiet time.Duration) time.Duration {
	untilChange := p.foresee()
	if untilChange <= 0 {
		return 0
	}
	// A real run notices a change half a wait late on average, so the rehearsal adds the same delay.
	untilNoticed := untilChange + LongestWait/2
	allowed := max(p.firstJump, quiet)
	return min(untilNoticed, allowed, p.longestJump)
}

// Hurry shortens a wait from Next in a rehearsal, whose rounds can be minutes apart. As in a real run, moves must start
// right after their throttles are written, and leaders must change as soon as the limit allows. The argument
// untilElections is the time until leaders can change again, or 0 if they can change now.
func (p *Poller) Hurry(wait time.Duration, wroteSettings bool, untilElections time.Duration) time.Duration {
	if !p.isRehearsal() {
		return wait
	}
	earliest := wait
	if untilElections != 0 {
		earliest = untilElections
	}
	// Add an early round to confirm the settings that this round has written. An added round never adds another one.
	hasLongRounds := p.Interval > 2*LongestWait
	addsRound := wroteSettings && hasLongRounds && !p.addedRound
	p.addedRound = addsRound
	if addsRound {
		earliest = LongestWait
	}
	if earliest >= wait {
		return wait
	}
	p.budgetUsedUntil = p.budgetUsedUntil.Add(-p.Interval) // The early round does not count against the budget.
	return earliest
}

// Rounds returns how long n rounds take at least. That grows with the size of the cluster, so callers use it as the
// lower bound of a period or a timeout.
func (p *Poller) Rounds(n int) time.Duration { return time.Duration(n) * p.Interval }

// CopiesEvery returns how long to wait between two measurements of the copies' progress. The argument is the minimum.
// A real run measures at most in every second round.
func (p *Poller) CopiesEvery(least time.Duration) time.Duration {
	if p.isRehearsal() {
		// A rehearsal's rounds can be minutes apart. With an old measurement, a broker that has nearly finished would
		// still look busy. So wait for less than one round, which lets every round measure.
		return max(least, p.Interval/2)
	}
	return max(least, p.Rounds(2))
}

// Latest returns the later of two times.
func Latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
