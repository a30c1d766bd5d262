package throttle

import (
	"cmp"
	"math"
	"time"

	"ballast/apply/delay"
	"ballast/state"
)

// broker is the gate's state of one broker. When its writes wait too long, its copies pause until
// the queues have drained. Like congestion control in TCP, the gate also cuts its rate by a factor.
// The rate then returns quickly to just below the one that was too high, and passes it slowly.
type broker struct {
	rate       float64   // for its backlog; +Inf if only the ceiling limits it
	used       float64   // the part of rate that its copies have got
	paused     bool      // its delay was above the limit, and its queues have not drained yet
	highAt     time.Time // when it was last above the limit
	runsSince  time.Time // when its copies began, or went on after a pause
	tooHigh    float64   // the rate at which the delay last rose above its limit, or 0
	best       float64   // the highest of those
	cutAt      time.Time
	firstCut   time.Time
	strain     float64 // the part of max_write_delay that its copies have used lately
	adjustedAt time.Time
	// waitsForPeer means that the other ends of its copies left most of its rate unused at adjustedAt. Of
	// the present round, that would change as soon as the next copy is listed, and before it starts.
	waitsForPeer bool
}

const (
	firstRate = 2_000_000
	// A cut is deep if the last one, within Kafka's quota window, was not enough.
	cutFactor, deepCutFactor = 0.8, 0.5
	// cutEvery leaves time for a cut to reach the brokers, and for their queues to drain.
	cutEvery = 2 * time.Second
	// longestDrain ends a pause while the delay is within its limit, but stays near it.
	longestDrain = 6 * time.Second

	// After a cut, a rate grows by approach times its distance from the rate that was too high. That
	// slows down with each calmEvery since the first cut: a long run knows its limit, and seldom tests it.
	approach, leastDistance, calmest = 0.5, 0.2, 12
	calmEvery                        = 2 * time.Minute
	fastestGrowth                    = 0.6
	// steadyStrain is the part of max_write_delay at which a rate stays. Above it, the rate falls by
	// up to easing per second, since the slowest writes wait many times as long as the measured ones.
	steadyStrain, easing = 0.7, 0.5
	waryFor              = 30 * time.Second
	// mostUnused is how many times the achieved rate a rate can grow to without any strain.
	mostUnused = 8
)

// StartSlowly makes all brokers start at a low rate, which [Rates.Steer] then raises. Without
// it they start at the ceiling.
func (r *Rates) StartSlowly() {
	r.slowStart = true
	r.inherited = nil // the gate can have lowered them
	clear(r.brokers)
	clear(r.windows)
}

// Steer adapts the rate of each broker that copies to its write delay. A broker without a
// reading has no producers that the gate could see.
func (r *Rates) Steer(now time.Time, readings map[state.BrokerID]delay.Reading) {
	for id, b := range r.brokers {
		d := readings[id]
		wasPaused := b.paused
		isHigh := b.noteDelay(now, d)
		if b.used == 0 || wasPaused || b.runsSince.IsZero() {
			b.runsSince = now
		}
		achieved := math.Inf(1)
		if now.Sub(b.runsSince) >= showsAfter {
			achieved = r.achieved(id)
		}
		switch {
		case b.used == 0, now.Sub(b.cutAt) < cutEvery:
		case !b.paused:
			r.adjust(now, b, achieved)
		case now.Sub(b.cutAt) >= quotaWindow: // its copies can be far below their throttle
			b.noteTooHigh(min(b.used, achieved))
			r.cut(now, b, cutFactor*b.tooHigh)
		case wasPaused && isHigh: // the broker itself can have stalled, which says nothing about the rate
			r.cut(now, b, deepCutFactor*b.rate)
		default: // the delay is back, or the queues drain slowly
			b.noteTooHigh(min(b.used, b.rate))
			r.cut(now, b, deepCutFactor*b.tooHigh)
		}
	}
}

// SingleCopyRate returns how fast a broker really copies if it should have only one large copy in each
// direction, and otherwise 0. That is while the gate limits it, and a second one would not make it faster.
// Each copy adds its live writes, and a piece to every fetch that producers wait for.
func (r *Rates) SingleCopyRate(id state.BrokerID) int64 {
	b := r.broker(id)
	if b.rate >= float64(r.ceiling) || b.waitsForPeer {
		return 0
	}
	return int64(min(b.rate, r.achieved(id)))
}

// isStarting reports whether no write delay has held the broker's rate back yet.
func (b *broker) isStarting() bool { return b.cutAt.IsZero() && b.isCalm() }

func (b *broker) isCalm() bool { return b.strain < steadyStrain/2 }

// noteDelay adds a reading to the moving average of the strain, and begins or ends a pause. It reports
// whether the delay is above its limit.
func (b *broker) noteDelay(now time.Time, d delay.Reading) bool {
	const weight = 0.4
	strain := 0.0
	if d.Delay > d.Before {
		strain = min(float64(d.Delay-d.Before)/float64(d.Limit-d.Before), 1)
	}
	b.strain += weight * (strain - b.strain)
	isHigh := d.Delay > d.Limit
	if isHigh {
		b.highAt = now
	}
	b.paused = isHigh || (b.paused && strain > steadyStrain && now.Sub(b.highAt) < longestDrain)
	return isHigh
}

func (b *broker) noteTooHigh(rate float64) {
	b.tooHigh = rate
	b.best = max(b.best, rate)
}

func (r *Rates) cut(now time.Time, b *broker, rate float64) {
	b.rate = max(rate, r.floor())
	b.firstCut = cmp.Or(b.firstCut, now)
	b.cutAt = now
	b.waitsForPeer = false
	r.hasCut = true
}

// adjust changes the rate of a broker whose delay is within its limit. A rate never grows far beyond
// what is in use. It would prove nothing, and arrive all at once later.
func (r *Rates) adjust(now time.Time, b *broker, achieved float64) {
	b.adjustedAt = cmp.Or(b.adjustedAt, now)
	passed := min(now.Sub(b.adjustedAt), 2*changeEvery)
	if passed < changeEvery {
		return
	}
	b.adjustedAt = now
	isUnused := b.used < b.rate/2
	b.waitsForPeer = isUnused && b.isCalm()
	switch spare := 1 - b.strain/b.steadyStrain(now); {
	case spare < 0:
		b.rate = max(min(r.rateOf(b), achieved)*math.Exp(easing*max(spare, -0.5)*passed.Seconds()), r.floor())
	case !isUnused:
		highest := achieved * min(1/math.Sqrt(1-spare), mostUnused) // a queue grows faster than its load
		b.rate = max(b.rate, min(b.rate*(1+b.growth(now, spare, passed)), highest))
	}
	if b.rate >= float64(r.ceiling) {
		b.rate = math.Inf(1)
	}
}

// steadyStrain returns the strain at which the rate stays. For a while after a cut it is up to half as
// high, if the broker cannot spare what it once could. Its clients then fill its links, and their writes
// queue up behind each other for many times the measured delay.
func (b *broker) steadyStrain(now time.Time) float64 {
	if now.Sub(b.cutAt) >= waryFor {
		return steadyStrain
	}
	return steadyStrain * min(max(max(b.rate, b.tooHigh)/b.best, 0.5), 1)
}

// growth returns the part by which the rate can grow. Spare is 1 without any strain, and 0 at the steady one.
func (b *broker) growth(now time.Time, spare float64, passed time.Duration) float64 {
	if b.tooHigh == 0 {
		return fastestGrowth * spare * spare
	}
	distance := max(math.Abs(b.rate/b.tooHigh-1), leastDistance)
	calm := min(1+float64(now.Sub(b.firstCut)/calmEvery), calmest)
	return min(approach*distance/calm*passed.Seconds(), fastestGrowth) * spare
}
