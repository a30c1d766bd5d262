package throttle

import (
	"maps"
	"math"
	"slices"
	"time"

	"ballast/apply/internal/delay"
	"ballast/state"
)

// broker is the state of one broker's rate control. Rates are bytes per second.
//
// The max rate is the highest rate that the run allows. The limit is the highest write delay that the run allows. A cut
// lowers the rate sharply when the delay exceeds the limit. phase.go defines the ramp, rest, slow start and the pause.
type broker struct {
	rate      float64 // how fast it can copy its backlog; +Inf if only the max rate limits it
	threshold float64 // the rate at which slow start ends
	ownPeak   float64 // its highest throughput while its delay was within the limit
	isRising  bool    // the last adjustment has raised the rate noticeably

	// pressure is the write delay that steers the rate, from 0 to 1. It is a moving average of the readings. Each
	// reading counts as its [delay.Reading.Ratio] times the broker's sensitivity, but as at most 1.
	pressure  float64
	deviation float64 // the moving average of a reading's distance from pressure
	isHigh    bool    // the last reading was above the limit
	paused    bool

	share        float64 // how much of its rate it can use, given the rates of the brokers it copies with
	isBottleneck bool    // its share was about its whole rate when shares were last computed
	waitsForPeer bool    // its delay is low, and slower brokers hold it below half of its rate
	movesLogDir  bool    // it moves replicas between its log dirs

	measuredAt, adjustedAt, cutAt time.Time
	throttlesUpdatedAt            time.Time

	rampUntil    time.Time // until then, its rate and its throttles change every second
	copyingSince time.Time // when its copies began or continued; zero before the first one
	lowestSince  time.Time // when it fell to the lowest rate; zero if it is faster

	worst delay.Reading // the reading with the highest delay since its rate has last recovered
}

// Rates are bytes per second.
const (
	firstRate = 2_000_000
	minRate   = 100_000 // the lowest rate, unless the max rate is lower; producers' writes come on top
	// A broker that has fallen to minRate counts as being at the lowest rate until it exceeds recoveredRate.
	recoveredRate = 4 * minRate
)

const (
	rampInterval = time.Second      // the time between two adjustments on a ramp
	restInterval = 20 * time.Second // the time between two adjustments at rest
	cutInterval  = 2 * time.Second  // the time for a cut to reach the broker, and for its queues to drain
	relapseTime  = 30 * time.Second // a second cut within this time pauses the copies
	startPeriod  = 90 * time.Second // the length of the first ramp; many runs end within it
	cooldown     = 2 * time.Minute  // after a cut, the steps at rest grow back to their full size in this time
)

// Steer aims at these values of a broker's pressure. They are below 1, since the slowest writes wait many times as long
// as the measured delay.
const (
	rampTarget     = 0.5             // on a ramp, a rate grows until the pressure reaches this
	easingPressure = delay.NearLimit // above this, a rate falls
)

// These fractions set the size of a full step of one adjustment.
const (
	slowStartStep = 0.6  // up in slow start, as a fraction of the rate
	climbStep     = 0.1  // up in a climb, as a fraction of the rate
	restStep      = 0.25 // up at rest, as a fraction of a mean of two rates (see nextHigherRateAtRest)
	easingStep    = 0.25 // down above easingPressure, as a fraction of the rate in use
)

// A cut multiplies a rate by one of these factors.
const (
	cutFactor     = 0.8
	deepCutFactor = 0.5
)

// StartSlowly makes all brokers start at a low rate, which [Rates.Steer] then raises. Without
// it they start at the max rate.
func (r *Rates) StartSlowly() {
	r.startsSlowly = true
	r.usual = firstRate
	r.inherited = nil // an earlier run's throttles may be low because of a past delay, so they must not cap the rates
	clear(r.brokers)
	clear(r.quotas)
}

// Steer adapts the rate of each broker that copies to its write delay. A broker without a reading counts
// as having no delay.
//
// The order of the calls matters:
//  1. extendRamp goes by the previous reading, which addReading replaces.
//  2. endPauseIfDrained and changeRate go by the new reading. The pause ends first, since a paused rate only falls.
//  3. The note methods record the outcome, so they need the new rate.
func (r *Rates) Steer(now time.Time, readings map[state.BrokerID]delay.Reading) {
	// The brokers share r.clusterPeak, so their order affects the rates.
	for _, id := range slices.Sorted(maps.Keys(r.brokers)) {
		b := r.brokers[id]
		wasHigh, rateBefore := b.isHigh, b.rate
		b.extendRamp(now)
		if b.paused {
			b.copyingSince = now // leave the pause out of the measured throughput
		}

		b.addReading(now, readings[id].Ratio())
		b.endPauseIfDrained(now)
		r.changeRate(now, id, wasHigh)

		r.noteLowest(now, b)
		b.noteWorst(readings[id], rateBefore)
		r.notePeaks(id)
	}
	if r.startsSlowly {
		r.updateUsual(now)
	}
}

// changeRate cuts or adjusts a broker's rate, if either is due. The argument wasHigh is true if the previous reading
// was above the limit.
func (r *Rates) changeRate(now time.Time, id state.BrokerID, wasHigh bool) {
	b := r.brokers[id]
	switch {
	case b.usableRate() == 0: // it copies nothing
	case now.Sub(b.cutAt) < cutInterval: // the last cut has not taken effect yet
	case b.isHigh:
		r.cut(now, id, wasHigh)
	case now.Sub(b.adjustedAt) >= b.interval(now):
		r.adjust(now, id)
	}
}

// usableRate returns how much of the broker's rate its copies can use, in bytes per second. It is 0 if the broker
// has no copy.
func (b *broker) usableRate() float64 {
	if b.movesLogDir {
		return b.rate
	}
	return b.share
}

// interval returns the time between two adjustments, and between two throttle updates that are not urgent.
func (b *broker) interval(now time.Time) time.Duration {
	if b.isRamping(now) {
		return rampInterval
	}
	return restInterval
}

// addReading adds a delay ratio to the broker's moving averages, which cover about one interval.
func (b *broker) addReading(now time.Time, ratio float64) {
	intervalsPassed := now.Sub(b.measuredAt).Seconds() / b.interval(now).Seconds()
	weight := 1 - math.Exp(-intervalsPassed) // the older the averages are, the more the new reading counts
	reading := min(ratio*b.sensitivity(now), 1)
	distance := math.Abs(reading - b.pressure)
	b.deviation += weight * (distance - b.deviation)
	b.pressure += weight * (reading - b.pressure)
	b.isHigh = ratio > 1
	b.measuredAt = now
}

// sensitivity returns the factor, from 1 to 2, by which addReading multiplies a delay ratio. With a factor of 2, a
// ratio of 0.25 counts as 0.5, so the rate stops growing at half of the usual ratio.
//
// The factor is above 1 for a while after a cut, if the broker's rate is far below its peak throughput. The broker
// once copied that fast within the limit, and now cannot, so clients must have taken the spare bandwidth of its links.
// With so little to spare, their queued writes only drain if the delay stays well below the usual target.
func (b *broker) sensitivity(now time.Time) float64 {
	if now.Sub(b.cutAt) >= relapseTime {
		return 1
	}
	rateAfterOneCut := cutFactor * b.ownPeak // a single cut is normal, so only a lower rate counts as slow
	timesSlower := rateAfterOneCut / b.rate
	return min(max(timesSlower, 1), 2)
}

// hasQueuedWrites reports whether the writes that queued up before a recent cut are still waiting. One low
// reading does not show that they are gone, so this uses the moving average.
func (b *broker) hasQueuedWrites(now time.Time) bool {
	return b.pressure > easingPressure && now.Sub(b.cutAt) < relapseTime
}

// isCalm reports whether the delay is nearer to the baseline than to the target of a ramp.
func (b *broker) isCalm() bool { return b.pressure < rampTarget/2 }

// cut lowers the rate of a broker whose delay is above its limit, and may pause its copies.
// The argument wasHigh is true if the previous reading was above the limit, too.
func (r *Rates) cut(now time.Time, id state.BrokerID, wasHigh bool) {
	b := r.brokers[id]
	if now.Sub(b.cutAt) < quotaWindow {
		r.cutAgain(b, wasHigh)
	} else { // the measured throughput covers only the time since the last cut, so the new rate can be based on it
		r.lower(b, min(b.usableRate(), r.achieved(now, id)), cutFactor)
		b.threshold = b.rate
	}

	b.pauseIfCutIsNotEnough(now)
	b.cutAt = now
	b.adjustedAt = now
	b.isRising = false
}

// cutAgain makes a deep cut, for a broker whose last cut is still within Kafka's quota window.
//
// There are two cases:
//   - The delay fell and rose again. The threshold becomes cutFactor times the rate before this cut.
//   - The delay stayed high. The copies may not be the cause, so the threshold does not change.
func (r *Rates) cutAgain(b *broker, stayedHigh bool) {
	if !stayedHigh {
		b.threshold = max(cutFactor*r.rateOf(b), r.floor())
	}
	r.lower(b, b.rate, deepCutFactor)
}

// lower sets a broker's rate to factor times inUse, the bytes per second that its copies really use. If inUse is above
// the present rate, it starts from that rate instead. The rate does not fall below r.floor().
func (r *Rates) lower(b *broker, inUse, factor float64) {
	b.rate = max(factor*min(inUse, r.rateOf(b)), r.floor())
}

// adjust changes the rate of a broker whose delay is within its limit.
func (r *Rates) adjust(now time.Time, id state.BrokerID) {
	b := r.brokers[id]
	before := b.rate
	isRateInUse := b.usableRate() >= b.rate/2
	switch {
	case b.paused: // the longer a pause lasts, the lower the rate at which the copies continue
		r.lower(b, b.rate, math.Sqrt(deepCutFactor)) // two adjustments make one deep cut
	case b.pressure > easingPressure:
		// The step grows from nothing at easingPressure to easingStep at a pressure of 1.
		step := easingStep * (b.pressure - easingPressure) / (1 - easingPressure)
		r.lower(b, r.achieved(now, id), 1-step)
		if b.isAtRest(now) { // on a ramp, pressure covers only a second, too little to set the threshold by
			b.threshold = b.rate
		}
	case isRateInUse && b.rate < float64(r.maxRate):
		r.raise(now, id)
	}
	b.adjustedAt = now
	b.isRising = b.rate > (1+leastChange)*before
	if b.rate >= float64(r.maxRate) {
		b.rate = math.Inf(1) // from now on, only the max rate limits the broker
	}
}

// raise raises the rate of a broker, as far as its delay and its throughput allow.
func (r *Rates) raise(now time.Time, id state.BrokerID) {
	b := r.brokers[id]
	r.resumeSlowStartIfRecovered(now, b)
	next := min(r.nextHigherRate(now, b), r.safeRate(now, id))
	b.rate = max(b.rate, next)
}

// safeRate returns the highest rate to which a broker may rise. A rate far above its throughput would be untested.
//
// The lower the delay, the further the rate may exceed the throughput. Twice the load is assumed to cause four times
// the delay. So at a quarter of the target delay, the rate may be twice the throughput.
func (r *Rates) safeRate(now time.Time, id state.BrokerID) float64 {
	const maxFactor = 8
	roomForDelay := rampTarget / r.brokers[id].pressure // +Inf if there is no delay
	return r.achieved(now, id) * min(math.Sqrt(roomForDelay), maxFactor)
}

// nextHigherRate returns a broker's rate after one step up. The step shrinks to 0 as the delay nears its target.
func (r *Rates) nextHigherRate(now time.Time, b *broker) float64 {
	if b.isAtRest(now) {
		return r.nextHigherRateAtRest(now, b)
	}
	headroom := max(1-b.pressure/rampTarget, 0)
	switch {
	case b.inSlowStart(now):
		return min(b.rate*(1+slowStartStep*headroom*headroom), b.threshold)
	case r.isClimbing(now, b):
		return b.rate * (1 + climbStep*headroom)
	}
	return b.rate // the broker is settling
}

// nextHigherRateAtRest is nextHigherRate for a broker that is not on a ramp.
//
// Brokers with the same producers compete for the allowed delay. If all rates grew by the same percentage, the fast
// brokers would use up that delay, and a slow broker would stay slow. So the step is a fraction of the geometric mean
// of the broker's rate and the peak throughput of any broker. If those are 4 MB/s and 100 MB/s, the mean is 20 MB/s,
// and a full step is 5 MB/s instead of 1 MB/s.
func (r *Rates) nextHigherRateAtRest(now time.Time, b *broker) float64 {
	peak := max(b.rate, r.clusterPeak)
	geometricMean := math.Sqrt(b.rate * peak)
	fullStep := restStep * geometricMean
	// The more the delay varies, the smaller the step, because the next spike would lower the rate again.
	const deviationsPerSpike = 2.5 // a spike is assumed to exceed the pressure by this many mean deviations
	spike := b.pressure + deviationsPerSpike*b.deviation
	headroom := max(1-spike/easingPressure, 0)
	cooledDown := min(now.Sub(b.cutAt).Seconds()/cooldown.Seconds(), 1) // from 0 at a cut to 1
	return b.rate + fullStep*headroom*cooledDown
}

// noteLowest tracks how long a broker has been at the lowest rate. A small rise does not reset that time.
func (r *Rates) noteLowest(now time.Time, b *broker) {
	switch {
	case b.usableRate() == 0, b.rate > recoveredRate:
		b.lowestSince = time.Time{}
	case b.rate <= r.floor() && b.lowestSince.IsZero():
		b.lowestSince = now
	}
}

func (r *Rates) notePeaks(id state.BrokerID) {
	b := r.brokers[id]
	if b.isHigh {
		return
	}
	throughput, _ := r.throughput(id, quotaWindow)
	b.ownPeak = max(b.ownPeak, min(throughput, r.rateOf(b)))
	r.clusterPeak = max(r.clusterPeak, b.ownPeak)
}

// noteWorst updates b.worst, which explains why a broker is slow. The latest reading cannot explain that, because slow
// copies soon bring the delay back down. When the rate recovers, b.worst starts over with the latest reading.
func (b *broker) noteWorst(latest delay.Reading, rateBefore float64) {
	isRecovering := b.rate > rateBefore && b.rate > recoveredRate
	if isRecovering || latest.Delay >= b.worst.Delay {
		b.worst = latest
	}
}

// updateUsual finds the rate for brokers that begin to copy later. It is the median rate of the copying brokers, each
// capped at twice its throughput. If each new broker began at firstRate instead, a long run's rates would never settle.
func (r *Rates) updateUsual(now time.Time) {
	const maxTimesThroughput = 2 // a rate far above the throughput is untested, so new brokers must not start at it
	var rates []float64
	for id, b := range r.brokers {
		if b.usableRate() > 0 {
			rates = append(rates, min(b.rate, maxTimesThroughput*r.achieved(now, id)))
		}
	}
	if len(rates) > 0 {
		slices.Sort(rates)
		median := rates[(len(rates)-1)/2]
		r.usual = max(median, firstRate)
	}
}

// SingleCopyRate returns the bytes per second that a broker copies, if its own write delay keeps it below the max rate.
// For any other broker, it returns 0.
//
// A broker that is limited in this way should have only one large copy in each direction. A second copy would not make
// the broker faster. That copy would only add more live writes, and enlarge every fetch that producers wait for.
func (r *Rates) SingleCopyRate(id state.BrokerID) int64 {
	b := r.brokers[id]
	isAtMaxRate := r.Of(id) >= r.maxRate
	isLimitedByPeers := b != nil && b.waitsForPeer
	if isAtMaxRate || isLimitedByPeers {
		return 0
	}
	if b == nil { // its throughput has not been measured yet
		return r.Of(id)
	}
	return int64(min(float64(r.Of(id)), r.achieved(b.measuredAt, id)))
}
