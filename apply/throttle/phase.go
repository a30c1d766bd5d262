package throttle

import (
	"math"
	"time"

	"ballast/apply/internal/delay"
	"ballast/state"
)

// This file defines the phases of a broker, and the transitions between them.
//
// A broker is on a ramp until its rampUntil, and at rest afterwards. On a ramp, its rate is adjusted every second. At
// rest, its rate is adjusted every 20 seconds. A ramp has four phases, and the first one that matches applies:
//
//	phase       condition                        while the delay is low, the rate
//	pause       paused is set                    falls, and the throttles are as low as possible
//	slow start  the rate is below the threshold  grows in large steps, as in TCP
//	climb       the run is in its startPeriod    grows in small steps
//	settling    otherwise                        stays the same
//
// These are the transitions:
//
//	from        to                 when                                         see
//	first copy  ramp               a run that starts slowly is in startPeriod   joinFirstRamp
//	slow start  climb or settling  the rate reaches the threshold               inSlowStart
//	climb       settling           startPeriod is over                          isClimbing
//	ramp        rest               rampUntil passes without being extended      extendRamp
//	ramp        pause              the rate is cut                              pauseIfCutIsNotEnough
//	rest        pause              the rate is cut twice within relapseTime     pauseIfCutIsNotEnough
//	pause       next that matches  the producers' queues have drained           endPauseIfDrained
//	not paused  slow start         a slow broker's congestion is over           resumeSlowStartIfRecovered
//	any         slow start         the delay came from ballast's own link       StartAgain
//
// The threshold is +Inf at first. If a high delay lowers the rate, cut and adjust usually move the threshold to about
// the new rate. A pause lowers the rate further, so slow start usually follows a pause.

func (b *broker) isRamping(now time.Time) bool { return now.Before(b.rampUntil) }

func (b *broker) isAtRest(now time.Time) bool { return !b.isRamping(now) }

func (b *broker) inSlowStart(now time.Time) bool {
	return b.isRamping(now) && !b.paused && b.rate < b.threshold
}

func (r *Rates) isClimbing(now time.Time, b *broker) bool {
	inStartPeriod := now.Sub(r.began) < startPeriod
	return b.isRamping(now) && !b.paused && !b.inSlowStart(now) && inStartPeriod
}

// joinFirstRamp puts a broker on a ramp until the end of the run's startPeriod. After that period, the broker begins
// at rest.
func (r *Rates) joinFirstRamp(now time.Time, b *broker) {
	b.rampUntil = r.began.Add(startPeriod)
	b.isRising = b.isRamping(now)
}

// StartAgain repeats the slow start, after a delay has turned out not to be the producers'. The readings are without
// that delay. A broker whose reading is still high keeps its low rate.
func (r *Rates) StartAgain(now time.Time, readings map[state.BrokerID]delay.Reading) {
	r.began = now
	for id, b := range r.brokers {
		if ratio := readings[id].Ratio(); ratio <= easingPressure && !b.copyingSince.IsZero() {
			b.rate, b.threshold = max(b.rate, firstRate), math.Inf(1)
			b.pressure, b.deviation, b.paused = ratio, 0, false
			b.copyingSince, b.adjustedAt = now, now
			r.joinFirstRamp(now, b)
		}
	}
}

// ramp lets the broker's throttles change every second, until Kafka's quota window reflects the new rate.
func (b *broker) ramp(now time.Time) {
	if until := now.Add(quotaWindow + rampInterval); until.After(b.rampUntil) {
		b.rampUntil = until
	}
}

// extendRamp keeps a broker on a ramp while it is paused, or while its rate is rising.
func (b *broker) extendRamp(now time.Time) {
	// Check the ramp at the previous reading, not now. Otherwise one late reading could put a rising broker at rest.
	wasOnRamp := b.isRamping(b.measuredAt)
	if b.paused || (wasOnRamp && b.isRising) {
		b.ramp(now)
	}
}

// pauseIfCutIsNotEnough decides whether a cut also pauses the copies. Call it before updating b.cutAt.
//
// A single cut at rest needs no pause: Kafka stops the copies by itself until their average is below the new throttle.
func (b *broker) pauseIfCutIsNotEnough(now time.Time) {
	isRelapse := now.Sub(b.cutAt) < relapseTime
	b.paused = isRelapse || b.isRamping(now)
	if b.paused {
		b.ramp(now)
	}
}

// endPauseIfDrained ends a pause once the delay is within the limit and the producers' queues have drained.
func (b *broker) endPauseIfDrained(now time.Time) {
	if !b.isHigh && !b.hasQueuedWrites(now) {
		b.paused = false
	}
}

// resumeSlowStartIfRecovered returns a slow broker to slow start once its congestion is over.
func (r *Rates) resumeSlowStartIfRecovered(now time.Time, b *broker) {
	isCongestionOver := b.isCalm() && b.rate > b.rateBeforeCut()
	const farBelowFraction = 2.0 / 3
	isFarBelowPeak := b.rate < farBelowFraction*r.clusterPeak
	if isCongestionOver && isFarBelowPeak {
		b.threshold = cutFactor * r.clusterPeak // above b.rate, as slow start requires
		b.ramp(now)
	}
}

// rateBeforeCut estimates the rate that last caused congestion. A cut at 10 MB/s sets the threshold to 8 MB/s, so a
// threshold of 8 MB/s gives 10 MB/s. The result is +Inf until a high delay has set the threshold.
func (b *broker) rateBeforeCut() float64 { return b.threshold / cutFactor }
