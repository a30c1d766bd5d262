package throttle

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"ballast/apply/internal/delay"
	"ballast/state"
)

// broker is the state of one broker's rate control. Rates are bytes per second. The package comment has the two rules.
type broker struct {
	rate     float64 // how fast it can copy its backlog
	mean     mean
	overload float64 // the sum of the latest delay ratios, as long as each is above 1
	isRising bool    // the last adjustment has raised the rate noticeably

	isCut       bool // its rate halves each second, because of the overload
	isReturning bool // its rate is still rising from a cut to the rate of its means
	wasSlowed   bool // either rule has lowered its rate in this run

	share        float64 // how much of its rate it can use, given the rates of the brokers it copies with
	isBottleneck bool    // its share was about its whole rate when shares were last computed
	extraCopies  int     // how many large copies it can have besides the first; see CopyLimit
	movesLogDir  bool    // it moves replicas between its log dirs

	cutAt, measuredAt, adjustedAt, throttlesUpdatedAt time.Time

	rampUntil    time.Time // until then, its rate and its throttles change every second
	copyingSince time.Time // when its copies began or continued; zero before the first one
	lowestSince  time.Time // when it fell to the lowest rate; zero if it is faster

	worst delay.Reading // the reading with the highest delay since its rate has last recovered
}

// Rates are bytes per second.
const (
	firstRate = 5_000_000
	minRate   = 100_000 // the lowest rate, unless the max rate is lower; producers' writes come on top
	// A broker that has fallen to minRate counts as being at the lowest rate until it exceeds recoveredRate.
	recoveredRate = 4 * minRate
)

// Delays are values of [delay.Reading.Ratio], so 1 is the limit.
const (
	// targetDelay is below 1, since the slowest writes wait many times as long as the measured delay.
	targetDelay = 0.4
	calmDelay   = 0.25 // below this mean, no rate falls
	highDelay   = 0.7  // above this mean, writes are probably queueing inside the producers

	// cutOverload is the overload at which a rate is cut. One reading adds at most maxReading, so that a single pause
	// of a broker cuts nothing.
	cutOverload = 15
	maxReading  = cutOverload / 2.0
)

// These are factors of a rate.
const (
	maxStep     = 1.6  // the most that one adjustment raises it by
	maxUnused   = 1.75 // how far it can exceed the part in use
	maxHeadroom = 8    // the same if there is no delay
	maxPriority = 1.2  // the most that a broker's time left raises or lowers it by
	// restBand is the least change at rest. Kafka repeats the uneven second of each such change in all later windows, so
	// many small changes add up to bursts.
	restBand = 0.1
	afterCut = 2.0 / 3 // what it returns to after a cut
)

// A broker is on a ramp while its rate is far from the right one, and otherwise at rest.
const (
	rampInterval, restInterval = time.Second, 20 * time.Second // the time between two adjustments
	rampMemory, restMemory     = 20 * time.Second, time.Minute // the time that the means cover
	// cooldown is how long the means keep restMemory after a cut. A disk gives no sign before its next stall.
	cooldown    = 45 * time.Second
	startPeriod = 90 * time.Second // the length of the first ramp; many runs end within it
)

// mean has the moving averages of a broker's rate, and of the delay at that rate.
type mean struct {
	rate, delay float64
	covers      time.Duration
}

// add counts a rate and a delay that have lasted for some time. Older values fade within about the given memory.
func (m *mean) add(rate, delay float64, lasted, memory time.Duration) {
	m.covers = min(m.covers+lasted, max(memory, lasted))
	if m.covers > 0 {
		weight := lasted.Seconds() / m.covers.Seconds()
		m.rate += weight * (rate - m.rate)
		m.delay += weight * (delay - m.delay)
	}
}

// headroom returns the factor by which the rate must change for the delay to be targetDelay.
func (m mean) headroom() float64 { return min(math.Sqrt(targetDelay/m.delay), maxHeadroom) }

func (m mean) rateAtTarget() float64 { return m.rate * m.headroom() }

// StartSlowly makes all brokers start at a low rate, which [Rates.Steer] then raises. Without
// it they start at the max rate.
func (r *Rates) StartSlowly() {
	r.startsSlowly = true
	r.usual = r.bounded(firstRate)
	r.inherited = nil // an earlier run's throttles may be low because of a past delay, so they must not cap the rates
	clear(r.brokers)
	clear(r.quotas)
}

// StartAgain repeats the slow start, after a delay has turned out not to be the producers'. The readings are without
// that delay. A broker whose reading is still high keeps its low rate.
func (r *Rates) StartAgain(now time.Time, readings map[state.BrokerID]delay.Reading) {
	for id, b := range r.brokers {
		if readings[id].Ratio() <= highDelay && !b.copyingSince.IsZero() {
			b.rate, b.mean, b.isReturning = max(b.rate, r.bounded(firstRate)), mean{}, false
			b.copyingSince, b.adjustedAt, b.rampUntil = now, now, now.Add(startPeriod)
		}
	}
}

// Steer adapts the rate of each broker that copies to its write delay. A broker without a reading counts
// as having no delay.
func (r *Rates) Steer(now time.Time, readings map[state.BrokerID]delay.Reading) {
	priorities := r.priorities()
	for id, b := range r.brokers {
		rateBefore := b.rate
		if b.usableRate() > 0 {
			r.addReading(now, id, readings[id].Ratio())
			r.changeRate(now, id, cmp.Or(priorities[id], 1))
		}
		b.measuredAt = now
		r.noteLowest(now, b)
		b.noteWorst(readings[id], rateBefore)
	}
	if r.startsSlowly {
		r.updateUsual(now)
	}
}

// SetBraking makes Steer cut all rates, whatever the delay is, until it is called with false.
func (r *Rates) SetBraking(isBraking bool) { r.isBraking = isBraking }

// addReading adds a broker's delay ratio to its overload and to its means, and decides whether its rate is cut.
func (r *Rates) addReading(now time.Time, id state.BrokerID, ratio float64) {
	b := r.brokers[id]
	if ratio > 1 {
		b.overload += min(ratio, maxReading)
	} else {
		b.overload = 0
	}
	if b.overload >= cutOverload || r.isBraking {
		if !b.isCut {
			r.beginCut(now, id)
		}
		return
	}
	b.isCut = false

	memory := restMemory
	if isCoolingDown := now.Sub(b.cutAt) < cooldown && !b.isCalm(); b.isRamping(now) && !isCoolingDown {
		memory = rampMemory
	}
	rate := r.testedRate(now, id)
	if b.isReturning {
		rate = b.mean.rate
	}
	b.mean.add(rate, min(ratio, 1), now.Sub(b.measuredAt), memory)
}

// beginCut sets the means to which a broker returns after the cut. Their delay is the limit, so that the rate then
// rises only as fast as low readings outweigh the overload.
func (r *Rates) beginCut(now time.Time, id state.BrokerID) {
	b := r.brokers[id]
	b.rate = min(b.rate, r.achieved(now, id))
	before := b.rate
	if b.isReturning {
		before = min(b.mean.rate, b.mean.rateAtTarget())
	}
	b.mean = mean{rate: afterCut * before / math.Sqrt(targetDelay), delay: 1, covers: restMemory}
	b.isCut, b.isReturning, b.wasSlowed = true, true, true
	b.cutAt, b.adjustedAt = now, time.Time{}
}

// changeRate applies one of the two rules to a broker, if an adjustment is due.
func (r *Rates) changeRate(now time.Time, id state.BrokerID, priority float64) {
	b := r.brokers[id]
	if isFarOff := b.isReturning || b.mean.delay > highDelay || (b.isCalm() && b.isRising); isFarOff {
		b.ramp(now)
	}
	if now.Sub(b.adjustedAt) < b.interval(now) {
		return
	}
	goal := b.mean.rateAtTarget() * priority
	next := min(goal, maxStep*b.rate)
	if !b.isReturning { // A rate that the copies do not use is untested, so it must not rise.
		next = min(next, max(b.rate, r.inUse(now, id)*max(b.mean.headroom(), maxUnused)))
	}
	switch {
	case b.isCut:
		next = b.rate / 2
	case b.isCalm():
		next = max(next, b.rate)
	case !b.isRamping(now) && math.Abs(next-b.rate) < restBand*b.rate:
		next = b.rate
	}
	next = r.bounded(next)
	b.isRising = next > (1+leastChange)*b.rate
	b.isReturning = b.isCut || (b.isReturning && next < r.bounded(goal))
	b.wasSlowed = b.wasSlowed || next < b.rate
	b.rate, b.adjustedAt = next, now
}

// priorities returns the factors of the rates that let all brokers finish at about the same time. They also keep a
// broker from starving for a delay that faster brokers cause. A broker whose time left is unknown has no entry.
func (r *Rates) priorities() map[state.BrokerID]float64 {
	timeLeft := map[state.BrokerID]float64{}
	for _, pair := range r.pairs {
		// A copy is only as fast as its slower end, so both ends get the longer time.
		if seconds := max(r.secondsLeft(pair.from), r.secondsLeft(pair.to)); seconds > 0 {
			timeLeft[pair.from], timeLeft[pair.to] = max(timeLeft[pair.from], seconds), max(timeLeft[pair.to], seconds)
		}
	}
	var meanTimeLeft float64
	for _, seconds := range slices.Sorted(maps.Values(timeLeft)) {
		meanTimeLeft += seconds / float64(len(timeLeft))
	}
	factors := map[state.BrokerID]float64{}
	for id, seconds := range timeLeft {
		factors[id] = min(max(seconds/meanTimeLeft, 1/maxPriority), maxPriority)
	}
	return factors
}

// secondsLeft returns how long a broker must still copy at its mean rate, or 0 if that is unknown.
func (r *Rates) secondsLeft(id state.BrokerID) float64 {
	if rate := r.brokers[id].mean.rate; rate > 0 {
		return float64(r.bytesLeft[id]) / rate
	}
	return 0
}

// inUse returns the part of a broker's rate that its copies use.
func (r *Rates) inUse(now time.Time, id state.BrokerID) float64 {
	return min(r.brokers[id].usableRate(), r.achieved(now, id))
}

// testedRate returns a broker's rate, unless its copies use far less. The delay says nothing about a higher rate.
func (r *Rates) testedRate(now time.Time, id state.BrokerID) float64 {
	return min(r.brokers[id].rate, maxUnused*r.inUse(now, id))
}

// usableRate returns how much of the broker's rate its copies can use, in bytes per second. It is 0 if the broker
// has no copy.
func (b *broker) usableRate() float64 {
	if b.movesLogDir {
		return b.rate
	}
	return b.share
}

func (b *broker) isCalm() bool { return b.mean.delay < calmDelay }

func (b *broker) isRamping(now time.Time) bool { return now.Before(b.rampUntil) }

// ramp lets the broker's throttles change every second, until Kafka's quota window reflects the new rate.
func (b *broker) ramp(now time.Time) {
	if until := now.Add(quotaWindow + rampInterval); until.After(b.rampUntil) {
		b.rampUntil = until
	}
}

// interval returns the time between two adjustments, and between two throttle updates that are not urgent.
func (b *broker) interval(now time.Time) time.Duration {
	if b.isRamping(now) {
		return rampInterval
	}
	return restInterval
}

// noteLowest tracks how long a broker has been at the lowest rate. A small rise does not reset that time.
func (r *Rates) noteLowest(now time.Time, b *broker) {
	switch {
	case b.usableRate() == 0, b.rate > recoveredRate:
		b.lowestSince = time.Time{}
	case b.wasSlowed && b.rate <= r.bounded(0) && b.lowestSince.IsZero():
		b.lowestSince = now
	}
}

// noteWorst updates b.worst, which explains why a broker is slow. The latest reading cannot explain that, because slow
// copies soon bring the delay back down. When the rate recovers, b.worst starts over with the latest reading.
func (b *broker) noteWorst(latest delay.Reading, rateBefore float64) {
	isRecovering := b.rate > rateBefore && b.rate > recoveredRate
	if isRecovering || latest.Delay >= b.worst.Delay {
		b.worst = latest
	}
}

// updateUsual finds the rate for brokers that begin to copy later. It is the median tested rate of the copying
// brokers. If each new broker began at firstRate instead, a long run's rates would never settle.
func (r *Rates) updateUsual(now time.Time) {
	var rates []float64
	for id, b := range r.brokers {
		if b.usableRate() > 0 {
			rates = append(rates, r.testedRate(now, id))
		}
	}
	if len(rates) > 0 {
		slices.Sort(rates)
		median := rates[(len(rates)-1)/2]
		r.usual = r.bounded(max(median, firstRate))
	}
}
