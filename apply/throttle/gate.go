package throttle

import (
	"math"
	"slices"
	"time"

	"ballast/apply/delay"
	"ballast/apply/temporary"
	"ballast/state"
)

// broker is the gate's state of one broker. Like congestion control in TCP, the gate cuts a rate
// by a factor when writes wait too long. It then returns quickly to just below the rate that was
// too high, and passes it slowly.
type broker struct {
	rate     float64       // for its backlog; +Inf if only the ceiling limits it
	used     float64       // the part of rate that its copies have got
	tooHigh  float64       // the rate before the last cut; 0 if there was none
	cutAt    time.Time     // of that cut
	cutFor   time.Duration // the delay that caused it; 0 once the delay is within its limit again
	episodes int           // how often the delay has risen above its limit
	strain   float64       // the part of max_write_delay that its copies have used lately
	grownAt  time.Time
}

const (
	firstRate = 2_000_000
	// A cut is deeper if the delay is a multiple of its limit, or if the last cut has not helped.
	cutFactor, deepCutFactor, deepCutAbove = 0.8, 0.5, 2
	// cutEvery leaves time for a cut to reach the brokers, and for their queues to drain.
	cutEvery = 2 * time.Second

	// After a cut, a rate grows by approach times its distance from the rate that was too high. That
	// slows down with each episode, up to calmAfter: a long run knows its limit, and seldom tests it.
	approach, leastDistance, calmAfter = 0.5, 0.1, 12
	fastestGrowth                      = 0.6
	// steadyStrain is the part of max_write_delay at which a rate stops growing. Between it and
	// a cut, the rate stays, and the slowest writes already wait many times as long.
	steadyStrain = 0.75

	// achievedOver is the longest time over which the achieved rate is measured.
	achievedOver = 5 * time.Second
	// achievedMargin allows for the bursts in which bytes arrive.
	achievedMargin = 1.1
)

// Copied is how many bytes each broker has received and sent in a run, up to a moment.
type Copied struct {
	At             time.Time
	Received, Sent map[state.BrokerID]int64
}

// StartSlowly makes all brokers start at a low rate, which [Rates.Steer] then raises. Without
// it they start at the ceiling.
func (r *Rates) StartSlowly() {
	r.slowStart = true
	r.inherited = nil // the gate can have lowered them
	clear(r.brokers)
	clear(r.windows)
}

// NoteCopied adds a measurement of the copies. A cut starts from the rate that a broker has really
// achieved, which can be far below its throttle.
func (r *Rates) NoteCopied(c Copied) {
	r.copied = append(r.copied, c)
	for len(r.copied) > 2 && c.At.Sub(r.copied[1].At) >= quotaWindow {
		r.copied = r.copied[1:]
	}
}

// achieved returns the most that a broker can have copied per second lately, or +Inf if that is unknown.
func (r *Rates) achieved(id state.BrokerID) float64 {
	if len(r.copied) < 2 {
		return math.Inf(1)
	}
	last := r.copied[len(r.copied)-1]
	highest := 0.0
	for _, from := range slices.Backward(r.copied[:len(r.copied)-1]) { // a rate that is rising shows in the shortest span
		bytes := max(last.Received[id]-from.Received[id], last.Sent[id]-from.Sent[id])
		highest = max(highest, float64(bytes)/last.At.Sub(from.At).Seconds())
		if last.At.Sub(from.At) >= achievedOver {
			break
		}
	}
	return max(achievedMargin*highest, r.floor())
}

// Steer adapts the rate of each broker that copies to its write delay. A broker without a
// reading has no producers that the gate could see.
func (r *Rates) Steer(now time.Time, readings map[state.BrokerID]delay.Reading) {
	for id, b := range r.brokers {
		d := readings[id]
		b.noteStrain(d)
		isRecovering := now.Sub(b.cutAt) < 2*cutEvery && d.Delay < b.cutFor
		switch {
		case b.used == 0, now.Sub(b.cutAt) < cutEvery:
		case d.Delay <= d.Limit:
			b.cutFor = 0
			r.grow(now, b)
		case !isRecovering:
			r.cut(now, id, d)
		}
	}
}

// noteStrain adds a reading to a moving average.
func (b *broker) noteStrain(d delay.Reading) {
	const weight = 0.4
	strain := 0.0
	if d.Delay > d.Before {
		strain = min(float64(d.Delay-d.Before)/float64(d.Limit-d.Before), 1)
	}
	b.strain += weight * (strain - b.strain)
}

func (r *Rates) cut(now time.Time, id state.BrokerID, d delay.Reading) {
	b := r.brokers[id]
	factor := cutFactor
	if d.Delay > deepCutAbove*d.Limit || b.cutFor > 0 {
		factor = deepCutFactor
	}
	if b.cutFor == 0 {
		b.episodes++
	}
	b.tooHigh = max(min(b.used, r.achieved(id)), r.floor())
	b.rate = max(factor*b.tooHigh, r.floor())
	b.cutFor = d.Delay
	b.cutAt = now
	if w := r.windows[temporary.BrokerKey(id, state.FollowerRate)]; w != nil {
		w.correct(r.measured(func(c Copied) int64 { return c.Received[id] }, 0))
	}
	if w := r.windows[temporary.BrokerKey(id, state.LeaderRate)]; w != nil {
		w.correct(r.measured(func(c Copied) int64 { return c.Sent[id] }, w.live))
	}
}

// measured returns the rates at which a total has grown in the last seconds, with another rate on top.
func (r *Rates) measured(total func(Copied) int64, onTop float64) (steps []step) {
	for i := 1; i < len(r.copied); i++ {
		from, to := r.copied[i-1], r.copied[i]
		steps = append(steps, step{since: from.At, rate: float64(total(to)-total(from))/to.At.Sub(from.At).Seconds() + onTop})
	}
	return steps
}

// grow raises a rate that is in use. An unused one would prove nothing, and arrive all at once later.
func (r *Rates) grow(now time.Time, b *broker) {
	if b.grownAt.IsZero() {
		b.grownAt = now
	}
	if now.Sub(b.grownAt) < changeEvery || b.used < b.rate/2 {
		return
	}
	growth := fastestGrowth
	if b.tooHigh > 0 {
		distance := max(math.Abs(b.rate/b.tooHigh-1), leastDistance)
		growth = min(approach*distance/float64(min(b.episodes, calmAfter)), fastestGrowth)
	}
	b.grownAt = now
	spare := max(1-b.strain/steadyStrain, 0) // a delay that is rising shows that the limit is near
	b.rate *= 1 + growth*spare*spare
	if b.rate >= float64(r.ceiling) {
		b.rate = math.Inf(1)
	}
}
