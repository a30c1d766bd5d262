package session

import (
	"time"

	"ballast/config"
	"ballast/planner/plans"
)

// Poller decides how long the loop waits between two rounds. Every round reads the metadata of the whole cluster, so
// that gates never decide on old data. Three rules set the wait, and the longest result wins:
//   - Back-off: the wait grows while the run has no activity. Activity means that a task starts, ends or is
//     postponed, or that a setting is written.
//   - Budget: on average, there is at most one round per Interval. This limits the load on a large cluster.
//   - Jump: a rehearsal sleeps toward the next event of the simulated cluster, such as the end of a copy. This long
//     wait is called a jump. It skips rounds in which nothing would happen.
type Poller struct {
	// Interval is the budget's time per round. NewPoller sets it in proportion to the number of partitions.
	Interval time.Duration
	// Cost is how long the last read of the metadata took. The loop sets it in each round.
	Cost time.Duration
	// budgetUsedUntil is the earliest time at which the budget allows the next round. See chargeRound.
	budgetUsedUntil time.Time

	// The remaining fields are set only in a rehearsal.

	// foresee returns the time until the simulated cluster's next event, or 0. See apply.Options.Foresee.
	foresee func() time.Duration
	// jumpAfterActivity is how long a jump can be right after activity. See jump.
	jumpAfterActivity time.Duration
	// longestJump limits every jump, so that the rehearsal notices a stalled copy in time.
	longestJump time.Duration
	// askedForReadBack is the result of wantsReadBack in the latest call of ShortenInRehearsal.
	askedForReadBack bool
}

const (
	// ShortestWait and LongestWait are the usual bounds of the time between two reads of the cluster.
	ShortestWait = 50 * time.Millisecond
	LongestWait  = time.Second

	// partitionsPerSecond limits the metadata that a run reads to about 1 MB per second.
	partitionsPerSecond = 25_000
	// burstRounds is how many rounds can follow each other without waiting for Interval. It keeps a small
	// plan quick on a large cluster.
	burstRounds = 6
	// partitionsPerRehearsal limits the total number of partitions that all rounds of a rehearsal read.
	partitionsPerRehearsal = 2_000_000
	// jumpsPerRehearsal sets jumpAfterActivity: the plan's estimated duration, divided by this number. A jump of
	// that length is too short to matter for the total duration.
	jumpsPerRehearsal = 500
	// jumpsPerStallTimeout sets longestJump: the stall timeout, divided by this number. It is a rough choice that
	// lets a rehearsal look at a copy several times before the copy counts as stalled.
	jumpsPerStallTimeout = 4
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
		poll.jumpAfterActivity = config.Seconds(p.Estimate.Seconds).Duration() / jumpsPerRehearsal
		poll.longestJump = p.Apply.StallTimeout.Duration() / jumpsPerStallTimeout
		// Space the rounds so that together they read at most partitionsPerRehearsal partitions. For example, if one
		// round reads 1 % of that limit, then it must cover 1 % of the estimated duration.
		sharePerRound := float64(partitions) / partitionsPerRehearsal
		timePerRound := config.Seconds(sharePerRound * float64(p.Estimate.Seconds)).Duration()
		poll.Interval = max(poll.Interval, timePerRound)
	}
	return poll
}

func (p *Poller) isRehearsal() bool { return p.foresee != nil }

// Next returns how long to wait before the next round. Call it once per round, because it charges the budget.
func (p *Poller) Next(now, lastActivity time.Time) time.Duration {
	quiet := now.Sub(lastActivity)
	p.chargeRound(now)
	untilBudgetAllows := p.budgetUsedUntil.Sub(now)
	wait := max(p.backOff(quiet), untilBudgetAllows)
	// A rehearsal does not jump after a round with activity. The run may have more to do at once, and foresee knows
	// only the events of the cluster.
	if p.isRehearsal() && quiet > 0 {
		return max(wait, p.jump(quiet))
	}
	return wait
}

// backOff returns a wait that grows with quiet, the time since the last activity. A quick write is then noticed soon,
// and a long copy causes few reads. Adding half of quiet makes each wait 1.5 times the previous one: 50 ms, 75 ms,
// 112 ms, and so on up to backOffLimit.
func (p *Poller) backOff(quiet time.Duration) time.Duration {
	return min(ShortestWait+quiet/2, p.backOffLimit(quiet))
}

// backOffLimit returns the wait at which the back-off stops growing. That is LongestWait, except in the two cases
// below. Both factors are rough choices.
func (p *Poller) backOffLimit(quiet time.Duration) time.Duration {
	// Slow reads must not keep the cluster busy all the time. If a read takes 2 s, the wait can grow to 10 s.
	const waitPerReadTime = 5
	limit := max(LongestWait, waitPerReadTime*p.Cost)
	if !p.isRehearsal() {
		return limit
	}
	// A rehearsal that foresees no event cannot jump, but must still get through hours in few rounds. After 50 quiet
	// minutes, it can wait 1 minute. So it notices the end of a quiet period about 2 % late at most.
	const quietTimePerWait = 50
	return max(limit, min(quiet/quietTimePerWait, p.longestJump))
}

// chargeRound counts one round against the budget, by moving budgetUsedUntil forward by one Interval.
//
// If rounds are more than one Interval apart, budgetUsedUntil falls behind now. That unused time pays for later
// rounds, but for at most burstRounds of them. For example, take an Interval of 4 s and a long time without rounds.
// After the next round, the budget allows 6 more at once, and then one round every 4 s.
func (p *Poller) chargeRound(now time.Time) {
	furthestBehind := now.Add(-burstRounds * p.Interval)
	p.budgetUsedUntil = Latest(p.budgetUsedUntil, furthestBehind).Add(p.Interval)
}

// jump returns how far a rehearsal can skip toward the cluster's next event, or 0 if it foresees none.
//
// A jump is no longer than quiet, the time since the last activity, except that jumpAfterActivity is always allowed.
// With a jumpAfterActivity of 10 s, the jumps toward a distant event are about 10 s, 10 s, 20 s, 40 s, and so on up to
// longestJump.
func (p *Poller) jump(quiet time.Duration) time.Duration {
	untilEvent := p.foresee()
	if untilEvent <= 0 {
		return 0
	}
	// A real run notices an event half a wait late on average, so the rehearsal adds the same delay.
	untilNoticed := untilEvent + LongestWait/2
	allowed := max(p.jumpAfterActivity, quiet)
	return min(untilNoticed, allowed, p.longestJump)
}

// ShortenInRehearsal takes the wait that Next has just returned, and shortens it in a rehearsal. A rehearsal's rounds
// can be minutes apart, which would delay two things that a real run does promptly:
//   - A move starts only after a later round has read its throttles back. So if this round wrote settings, the next
//     round can come after LongestWait. See wantsReadBack.
//   - Leaders can change again after untilElections, so the next round comes by then. The value 0 means that leaders
//     can change now, which needs no early round.
//
// If both cases apply, the first one decides.
func (p *Poller) ShortenInRehearsal(
	wait time.Duration, wroteSettings bool, untilElections time.Duration,
) time.Duration {
	if !p.isRehearsal() {
		return wait
	}
	p.askedForReadBack = p.wantsReadBack(wroteSettings)
	switch {
	case p.askedForReadBack:
		return p.shorten(wait, LongestWait)
	case untilElections != 0:
		return p.shorten(wait, untilElections)
	}
	return wait
}

// wantsReadBack reports whether a rehearsal should add an early round to read back the settings of the current round.
func (p *Poller) wantsReadBack(wroteSettings bool) bool {
	if !wroteSettings {
		return false
	}
	// The current round is itself such an early round. If each could add another, a run that keeps writing settings
	// would escape the budget.
	if p.askedForReadBack {
		return false
	}
	// The early round comes after LongestWait. That gains little unless regular rounds are clearly further apart.
	// The factor is a rough choice.
	return p.Interval > 2*LongestWait
}

// shorten returns the shorter of wait and limit. If it cuts the wait, the next round is an extra one, so shorten takes
// back the Interval that Next has charged to the budget.
func (p *Poller) shorten(wait, limit time.Duration) time.Duration {
	if wait <= limit {
		return wait
	}
	p.budgetUsedUntil = p.budgetUsedUntil.Add(-p.Interval)
	return limit
}

// Rounds returns how long n rounds take at least. That grows with the size of the cluster, so callers use it as the
// lower bound of a period or a timeout.
func (p *Poller) Rounds(n int) time.Duration { return time.Duration(n) * p.Interval }

// CopiesEvery returns how long to wait between two measurements of the copies' progress. The result is never
// below least. In a real run, it is also at least twice Interval.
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
