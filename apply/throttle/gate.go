package throttle

import (
	"cmp"
	"math"
	"time"

	"ballast/apply/delay"
	"ballast/apply/temporary"
	"ballast/state"
)

// broker is the gate's state of one broker. Like congestion control in TCP, the gate cuts a rate
// by a factor when writes wait too long. It then returns quickly to just below the rate that was
// too high, and passes it slowly.
type broker struct {
	rate       float64       // for its backlog; +Inf if only the ceiling limits it
	used       float64       // the part of rate that its copies have got
	tooHigh    float64       // the rate at which the delay last rose above its limit, or 0
	cutAt      time.Time     // of the last cut
	cutFor     time.Duration // the delay that caused it; 0 once the delay is within its limit again
	firstCut   time.Time
	strain     float64 // the part of max_write_delay that its copies have used lately
	adjustedAt time.Time
}

const (
	firstRate = 2_000_000
	// A cut is deeper if the delay is a multiple of its limit.
	cutFactor, deepCutFactor, deepCutAbove = 0.85, 0.5, 2
	// cutEvery leaves time for a cut to reach the brokers, and for their queues to drain.
	cutEvery = 2 * time.Second

	// After a cut, a rate grows by approach times its distance from the rate that was too high. That
	// slows down with each calmEvery since the first cut: a long run knows its limit, and seldom tests it.
	approach, leastDistance, calmest = 0.5, 0.2, 8
	calmEvery                        = 2 * time.Minute
	fastestGrowth                    = 0.6
	// steadyStrain is the part of max_write_delay at which a rate stays. Above it, the rate falls by
	// up to easing per second, since the slowest writes wait many times as long as the measured ones.
	steadyStrain, easing = 0.7, 0.1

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
	for len(r.copied) > 2 && c.At.Sub(r.copied[1].At) >= achievedOver {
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
	for _, from := range r.copied[:len(r.copied)-1] { // a rate that is rising shows in the shortest span
		bytes := max(last.Received[id]-from.Received[id], last.Sent[id]-from.Sent[id])
		highest = max(highest, float64(bytes)/last.At.Sub(from.At).Seconds())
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
			r.adjust(now, b)
		case !isRecovering:
			r.cut(now, id, d)
		}
	}
}

// isStarting reports whether no write delay has held the broker's rate back yet.
func (b *broker) isStarting() bool { return b.cutAt.IsZero() && b.strain < steadyStrain/2 }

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
	if d.Delay > deepCutAbove*d.Limit {
		factor = deepCutFactor
	}
	present := max(min(b.used, r.achieved(id)), r.floor())
	if b.cutFor == 0 { // further cuts only let queues drain
		b.tooHigh = present
	}
	b.rate = max(factor*present, r.floor())
	b.firstCut = cmp.Or(b.firstCut, now)
	b.cutFor = d.Delay
	b.cutAt = now
	for _, name := range []string{state.FollowerRate, state.LeaderRate} {
		if w := r.windows[temporary.BrokerKey(id, name)]; w != nil {
			w.limitPast(r.achieved(id))
		}
	}
}

// adjust changes the rate of a broker whose delay is within its limit. Only a rate that is in use
// grows. An unused one would prove nothing, and arrive all at once later.
func (r *Rates) adjust(now time.Time, b *broker) {
	b.adjustedAt = cmp.Or(b.adjustedAt, now)
	passed := min(now.Sub(b.adjustedAt), 2*changeEvery)
	if passed < changeEvery {
		return
	}
	b.adjustedAt = now
	switch spare := 1 - b.strain/steadyStrain; {
	case spare < 0:
		b.rate = max(r.rateOf(b)*(1+easing*spare*passed.Seconds()), r.floor())
	case b.used < b.rate/2:
	case b.tooHigh == 0:
		b.rate *= 1 + fastestGrowth*spare*spare
	default:
		distance := max(math.Abs(b.rate/b.tooHigh-1), leastDistance)
		calm := min(1+float64(now.Sub(b.firstCut)/calmEvery), calmest)
		b.rate *= 1 + min(approach*distance/calm*passed.Seconds(), fastestGrowth)*spare
	}
	if b.rate >= float64(r.ceiling) {
		b.rate = math.Inf(1)
	}
}
