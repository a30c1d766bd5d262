package schedule

import (
	"math"
	"slices"
	"time"
)

// This file decides whether a move can end before the deadline of a run.

// endsInTime reports whether a move can end before the run's deadline and its own, if there are any.
func (w *Window) endsInTime(m *Move) bool {
	meets := func(secondsLeft float64) bool { return secondsLeft <= 0 || w.EndsWithin(m, secondsLeft) }
	return meets(w.SecondsLeft) && meets(m.SecondsLeft)
}

// EndsWithin reports whether the brokers of a move can finish the move and their copies in flight within the given
// time. An emergency only has to finish itself, while it shares the rate with the copies in flight.
func (w *Window) EndsWithin(m *Move, seconds float64) bool {
	isLate := func(t *transfers, newCopies int, rate float64) bool {
		others := t.bytes
		if m.Urgency().IsEmergency() {
			// All copies get the same rate. So until this copy ends, each other copy transfers at most m.size() bytes.
			copiesInFlight := int64(len(t.peers))
			copiedMeanwhile := copiesInFlight * m.size()
			others = min(others, copiedMeanwhile)
		}
		own := int64(newCopies) * m.size()
		return float64(others+own)/rate > seconds
	}
	if m.Source != None && isLate(&w.out[m.Source], len(m.To), w.expectedRate(w.SendRates, m.Source)) {
		return false
	}
	receivesLate := func(b int32) bool { return isLate(&w.in[b], 1, w.expectedRate(w.ReceiveRates, b)) }
	return !slices.ContainsFunc(m.To, receivesLate)
}

// MeasuredAfter is how long a broker must have copied before its measured rate is reliable. A throttle lets bytes
// through in bursts, and a run starts slowly.
const MeasuredAfter = 30 * time.Second

// UncertainBytes is a sort key for waiting moves. A copy is uncertain if all of these are true:
//   - The move is neither a repair nor an emergency.
//   - The rate of the move's first receiver is not measured yet.
//   - A slow link would make the copy miss the deadline.
//   - The copy takes longer than MeasuredAfter. A shorter copy is expected to end before it gives a measured rate.
//
// The key is the size of an uncertain copy, and 0 for any other move. So uncertain copies start last, the smallest
// first. If the links turn out to be slow, little is then still running at the deadline.
func (w *Window) UncertainBytes(m *Move) int64 {
	// A slow link is assumed to be this many times slower than w.rate.
	const slowdown = 10
	hasDeadline := w.SecondsLeft > 0
	if !hasDeadline || len(m.To) == 0 {
		return 0
	}
	if isRepairOrEmergency := m.Urgency() >= LacksRedundancy; isRepairOrEmergency {
		return 0
	}
	if isMeasured := w.ReceiveRates != nil && w.ReceiveRates[m.To[0]] > 0; isMeasured {
		return 0
	}
	seconds := float64(m.size()) / w.rate(m.To[0])
	endsInTimeIfSlow := seconds <= w.SecondsLeft/slowdown
	endsBeforeMeasurement := seconds <= MeasuredAfter.Seconds()
	if endsInTimeIfSlow || endsBeforeMeasurement {
		return 0
	}
	return m.size()
}

// awaitsMeasurement reports whether a copy is uncertain, and one of its brokers already has a large copy that
// will soon give a measured rate. Idle brokers do not wait, since rates can differ between brokers.
func (w *Window) awaitsMeasurement(m *Move) bool {
	if isCertain := w.UncertainBytes(m) == 0; isCertain {
		return false
	}
	isReceiving := func(b int32) bool { return w.in[b].largeCopies > 0 }
	isSending := m.Source != None && w.out[m.Source].largeCopies > 0
	return isSending || slices.ContainsFunc(m.To, isReceiving)
}

// expectedRate returns the lower of the throttle and a broker's measured rate, in bytes per second. It is
// infinite if there is neither.
func (w *Window) expectedRate(measured []int64, b int32) float64 {
	rate := math.Inf(1)
	if w.Rate > 0 {
		rate = deliveredRate(w.Rate)
	}
	if measured != nil && measured[b] > 0 {
		rate = min(rate, float64(measured[b]))
	}
	return rate
}
