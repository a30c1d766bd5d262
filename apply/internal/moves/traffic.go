package moves

import (
	"time"

	"ballast/state"
)

// writeMeter measures how fast producers write to a partition that is moved. The throttle must allow for
// that rate, or the copy would never catch up. The rate is measured over windows between two readings of
// the offsets. At the start of the run, and again at the start of the copy, the windows are short and then
// grow.
type writeMeter struct {
	// writeRate is in bytes per second. It is 0 until the first window has ended.
	writeRate int64

	// log is the last reading.
	log state.LogReading
	// previousRate is the rate that addReading compares the next window with.
	previousRate state.Rate
	// since is the time of the last reading at which the windows started over; see startsOver.
	since time.Time
	// wasCopying is true if the last reading was taken during the copy.
	wasCopying bool
}

// isDue reports whether it is time for the next reading.
func (w *writeMeter) isDue(now time.Time, copying bool) bool {
	if w.startsOver(copying) {
		return true
	}
	// Each window is as long as all earlier windows together. A reading 4s after w.since makes the next due at 8s.
	window := now.Sub(w.since) / 2
	if copying {
		window = min(window, trafficWindow)
	}
	return now.Sub(w.log.At) >= window
}

// startsOver reports whether the windows become short again: at the first reading, and when a copy starts or stops.
func (w *writeMeter) startsOver(copying bool) bool {
	return w.since.IsZero() || copying != w.wasCopying
}

// addReading ends a window, and updates writeRate from the last two windows.
//
// Before the copy, the lower of the two rates counts, so that a burst that is over does not raise the throttle.
//
// During the copy, the higher rate counts, because one window can show too little. When a follower fails, the latest
// offset can stand still for a while, although producers keep writing.
func (w *writeMeter) addReading(log state.LogReading, copying bool) {
	isFirstReading := w.since.IsZero()
	if rate := state.WriteRate(w.log, log); rate.Known && !isFirstReading {
		switch {
		case w.wasCopying:
			w.writeRate = max(rate.BytesPerSecond, w.previousRate.BytesPerSecond)
		case w.previousRate.Known:
			w.writeRate = min(rate.BytesPerSecond, w.previousRate.BytesPerSecond)
		default:
			w.writeRate = rate.BytesPerSecond
		}
		hasCopyJustStarted := copying && !w.wasCopying
		if hasCopyJustStarted {
			// This window can contain a burst from before the copy. Keep that burst out of the next reading's max.
			w.previousRate = state.KnownRate(w.writeRate)
		} else {
			w.previousRate = rate
		}
	}
	if w.startsOver(copying) {
		w.since = log.At
	}
	w.log = log
	w.wasCopying = copying
}
