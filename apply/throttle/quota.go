package throttle

import (
	"time"
)

// quotaWindow is the time over which Kafka averages the bytes that it compares with a throttle
// (replication.quota.window.num and alter.log.dirs.replication.quota.window.num).
const quotaWindow = 11 * time.Second

// leastChange is the fraction by which a rate must change to be worth a throttle update.
const leastChange = 0.03

// demand is what should pass a throttle, in bytes per second.
type demand struct {
	backlog float64 // the rate for the records that the partitions already have
	live    float64 // the rate at which producers write new records

	standby bool      // the broker would only send if it became a leader
	paused  bool      // the throttle should be as low as possible for now
	ramping bool      // the rate for the backlog changes every second
	cutAt   time.Time // when a high write delay last cut the rate for the backlog
}

func (d demand) total() float64 {
	if d.paused {
		return 0
	}
	return d.backlog + d.live
}

// lowest returns the lowest throttle with which the copies still finish. No throttle is set lower, because
// a run that is killed leaves its last value in place.
func (d demand) lowest() float64 { return min(d.backlog, minRate) + d.live }

// quota is one throttle of one broker.
type quota struct {
	value     float64 // 0 until it is first chosen
	demanded  series  // bytes that should have passed
	last      demand  // the demand that was noted last
	copied    series  // measured growth of the copies: backlog plus live writes, minus what retention deletes
	updatedAt time.Time
}

// next adds a demand to the quota's history, and returns the throttle that meets it. It does not set q.value.
//
// Kafka compares a throttle with the mean rate over its window. So raising a throttle releases eleven seconds' worth of
// the increase in one burst. Lowering it stops the copies for seconds, and then lets them run at the old rate. Both
// patterns repeat in every window, and only small steps are harmless.
//
// On a ramp, the steps are large, so the result is the mean demand over the window. For example, after 10 s at 1 MB/s,
// a demand of 12 MB/s gives a throttle of 2 MB/s. That allows 22 MB in the window, of which 12 MB are left.
func (q *quota) next(now time.Time, want demand) float64 {
	q.noteDemand(now, want)
	value := want.total()
	if want.ramping && !want.paused {
		value = q.onRamp(now, want)
	}
	return max(value, want.lowest())
}

// noteDemand adds the bytes that should have passed since the last call to q.demanded, and makes want the last demand.
func (q *quota) noteDemand(now time.Time, want demand) {
	n := len(q.demanded)
	isInUse := n > 0 && now.Sub(q.demanded[n-1].at) < quotaWindow
	if isInUse {
		previous := q.demanded[n-1]
		bytesSince := q.last.total() * now.Sub(previous.at).Seconds()
		q.demanded.add(sample{now, previous.bytes + bytesSince})
	} else {
		q.demanded = series{{at: now}} // Kafka forgets the window of a throttle that is not in use, too
	}
	q.last = want
}

// pastWindow is the part of Kafka's window that will still count at the end of the next second.
const pastWindow = quotaWindow - rampInterval

// onRamp returns the throttle that lets exactly the demand pass in the next second, given the bytes that
// Kafka has already counted in its window.
func (q *quota) onRamp(now time.Time, want demand) float64 {
	pastBytes, pastSeconds := q.demanded.lastOf(pastWindow)
	wasCut := !want.cutAt.IsZero()
	isMeasured := len(q.copied) > 1
	if wasCut && isMeasured {
		pastBytes = q.estimatePassed(now, want, pastBytes, pastSeconds)
	}
	nextBytes := want.total() * rampInterval.Seconds()
	return (pastBytes + nextBytes) / (pastSeconds + rampInterval.Seconds())
}

// estimatePassed estimates how many bytes Kafka has counted in the last pastSeconds. The result is between half of
// demandedBytes and all of them.
//
// Copies can run slower than demanded. If 10 MB were demanded and only 6 MB have passed, a throttle that assumes 10 MB
// releases the other 4 MB in one burst.
func (q *quota) estimatePassed(now time.Time, want demand, demandedBytes, pastSeconds float64) float64 {
	const allowedBurstSeconds = 0.25 // A burst of this many seconds of backlog is tolerated.
	measuredAt := q.copied[len(q.copied)-1].at
	unmeasured := min(max(now.Sub(measuredAt), 0), pastWindow)
	copied, _ := q.copied.lastOf(pastWindow - unmeasured)
	if copied <= 0 { // nothing has passed lately, so Kafka starts a new window and releases no burst
		return demandedBytes
	}
	// Assume that the backlog has passed at the demanded rate since the last measurement.
	backlogSince := (unmeasured.Seconds() + allowedBurstSeconds) * want.backlog
	// Kafka counts all live writes, but retention can hide them from q.copied. Assume that it hides all of them.
	hiddenLiveWrites := pastSeconds * want.live
	passed := copied + backlogSince + hiddenLiveWrites
	passed = max(passed, demandedBytes/2) // want.live is only an estimate, so the sum can still be too low.
	return min(demandedBytes, passed)
}

// isUrgent reports whether a new value must replace q.value at once. There are three reasons:
//   - With q.value, the copies would not end.
//   - A high write delay has cut or paused the copies.
//   - q.value is far from the new value. This does not count on a ramp.
func (q *quota) isUrgent(value float64, want demand) bool {
	isCutOrPaused := want.paused || want.cutAt.After(q.updatedAt)
	isClearlyLower := value < q.value && q.isWorthUpdating(value, want)
	mustSlowDown := isCutOrPaused && isClearlyLower
	isFarTooHigh := q.value > 1.5*value
	isFarTooLow := q.value-want.live < (value-want.live)/2 // the backlog gets less than half of its rate
	isFarOff := isFarTooHigh || isFarTooLow
	wouldNotEnd := q.value < want.lowest()
	return wouldNotEnd || mustSlowDown || (isFarOff && !want.ramping)
}

// isWorthUpdating reports whether a new value differs enough from the present one. The rate of live writes
// is only an estimate, so a throttle can stay slightly too high when that rate falls.
func (q *quota) isWorthUpdating(value float64, want demand) bool {
	tolerance := leastChange * want.backlog
	liveRateError := 0.1 * want.live
	// An excess in the throttle speeds up the backlog. That is harmless up to a quarter of the backlog's rate, or up to
	// the low rate at which slow start begins.
	harmlessSpeedup := max(0.25*want.backlog, firstRate)
	harmlessExcess := min(liveRateError, harmlessSpeedup)
	mustRise := value > q.value+tolerance
	mustFall := value < q.value-tolerance-harmlessExcess
	return mustRise || mustFall
}

// sample is a running total of bytes at a moment.
type sample struct {
	at    time.Time
	bytes float64
}

// series has the samples that cover the last quota window, oldest first.
type series []sample

// add appends a sample. It drops the oldest samples for as long as the others still cover a whole window.
func (s *series) add(next sample) {
	*s = append(*s, next)
	for len(*s) > 2 && next.at.Sub((*s)[1].at) >= quotaWindow {
		*s = (*s)[1:]
	}
}

// lastOf returns the bytes in a span that ends with the last sample, and the span's length in seconds. If
// the series is shorter than the span, it covers the whole series. The series must not be empty.
func (s series) lastOf(span time.Duration) (bytes, seconds float64) {
	last := s[len(s)-1]
	start := last.at.Add(-span)
	for i, from := range s[:len(s)-1] {
		if !from.at.Before(start) {
			return last.bytes - from.bytes, last.at.Sub(from.at).Seconds()
		}
		if to := s[i+1]; to.at.After(start) { // the span starts between these two samples, so interpolate
			partInSpan := to.at.Sub(start).Seconds() / to.at.Sub(from.at).Seconds()
			return last.bytes - to.bytes + partInSpan*(to.bytes-from.bytes), span.Seconds()
		}
	}
	return 0, 0
}
