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

	standby bool // the broker would only send if it became a leader
	ramping bool // the rate for the backlog changes every second
	wasCut  bool // a high write delay has cut the rate for the backlog at some time
}

func (d demand) total() float64 { return d.backlog + d.live }

// lowest returns the lowest throttle with which the copies still finish. No throttle is set lower, because
// a run that is killed leaves its last value in place.
func (d demand) lowest() float64 { return min(d.backlog, minRate) + d.live }

// quota is one throttle of one broker.
type quota struct {
	value    float64 // 0 until it is first chosen
	demanded series  // bytes that should have passed
	last     demand  // the demand that was noted last
	copied   series  // measured growth of the copies: backlog plus live writes, minus what retention deletes
}

// next adds a demand to the quota's history, and returns the throttle that meets it. It does not set q.value.
//
// At rest, the throttle is the demand itself. On a ramp, the demand changes in large steps, which need onRamp.
func (q *quota) next(now time.Time, want demand) float64 {
	q.noteDemand(now, want)
	value := want.total()
	if want.ramping {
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

// onRamp returns the throttle that lets exactly the demand pass in the next second.
//
// Kafka does not limit each second. It limits the bytes in its whole window, to the throttle times 11 seconds. Say that
// the last 10 seconds ran at 1 MB/s, and the demand rises to 5.4 MB/s:
//   - A throttle of 5.4 MB/s would allow 59.4 MB in the window. Only 10 MB are used, so 49.4 MB would pass in a burst.
//   - The window should hold 10 MB + 5.4 MB. So the right throttle is 15.4 MB / 11 s = 1.4 MB/s.
//
// A large step down has the opposite effect: the window is overfull, and the copies stop for seconds.
func (q *quota) onRamp(now time.Time, want demand) float64 {
	pastBytes, pastSeconds := q.demanded.lastOf(pastWindow)
	// Until the first cut, assume that all demanded bytes have passed. A cut shows that copies can delay the producers,
	// so from then on, use the measured bytes to keep bursts small.
	isMeasured := len(q.copied) > 1
	if want.wasCut && isMeasured {
		pastBytes = q.estimatePassed(now, want, pastBytes, pastSeconds)
	}
	nextBytes := want.total() * rampInterval.Seconds()
	return (pastBytes + nextBytes) / (pastSeconds + rampInterval.Seconds())
}

// estimatePassed estimates how many bytes Kafka has counted in the last pastSeconds. The result is at most
// demandedBytes.
//
// Copies can run slower than demanded, so the estimate can be wrong in two ways. Say that 6 MB have passed:
//   - An estimate of 10 MB makes the throttle too high, which releases the other 4 MB in one burst.
//   - An estimate of 2 MB makes the throttle too low, which stalls the copies.
//
// The measured bytes guard against the burst. All that is added to them guards against the stall.
func (q *quota) estimatePassed(now time.Time, want demand, demandedBytes, pastSeconds float64) float64 {
	const allowedBurstSeconds = 0.25 // A burst of this many seconds of backlog is tolerated.
	measuredAt := q.copied[len(q.copied)-1].at
	sinceMeasured := min(max(now.Sub(measuredAt), 0), pastWindow)
	measuredBytes, _ := q.copied.lastOf(pastWindow - sinceMeasured)
	if measuredBytes <= 0 {
		// Assume that nothing has passed lately. Kafka then starts a new window, and releases no burst.
		return demandedBytes
	}
	// Assume that the backlog has passed at the demanded rate since the last measurement.
	backlogSince := (sinceMeasured.Seconds() + allowedBurstSeconds) * want.backlog
	// Kafka counts all live writes. But q.copied measures how the copies grow, and retention can delete as much as the
	// producers write. So add all live writes, even if that counts some of them twice.
	hiddenLiveWrites := pastSeconds * want.live
	passed := measuredBytes + backlogSince + hiddenLiveWrites
	// want.live is only an estimate, so the sum can still be too low. Half of the present demand is a rough lower bound.
	return min(demandedBytes, max(passed, pastSeconds*want.total()/2))
}

// isUrgent reports whether a new value must replace q.value at once. There are two reasons:
//   - With q.value, the copies would not end.
//   - q.value is far from the new value. This does not count on a ramp.
func (q *quota) isUrgent(value float64, want demand) bool {
	isFarTooHigh := q.value > 1.5*value
	isFarTooLow := q.value-want.live < (value-want.live)/2 // the backlog gets less than half of its rate
	isFarOff := isFarTooHigh || isFarTooLow
	wouldNotEnd := q.value < want.lowest()
	return wouldNotEnd || (isFarOff && !want.ramping)
}

// isWorthUpdating reports whether a new value differs enough from the present one. The rate of live writes
// is only an estimate, so a throttle can stay slightly too high when that rate falls.
func (q *quota) isWorthUpdating(value float64, want demand) bool {
	tolerance := leastChange * want.backlog
	if want.ramping { // The error of the whole window falls on the next second.
		tolerance /= 3
	}
	liveRateError := 0.1 * want.live
	// The backlog and the live writes share one throttle. If the throttle allows for 10 MB/s of live writes and only
	// 9 MB/s come, the backlog is copied 1 MB/s faster. Such a speedup is harmless up to a quarter of the backlog's rate,
	// or up to 2 MB/s.
	harmlessSpeedup := max(0.25*want.backlog, 2_000_000)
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
