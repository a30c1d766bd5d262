package moves

import (
	"time"

	"ballast/state"
)

// writeMeter measures how fast producers write to a partition that is moved. The throttle must allow for
// that rate, or the copy would never catch up.
//
// The rate is measured over windows. A window is the time between two readings of the offsets. The first windows are
// short, and later ones grow; see isDue. They become short again when the copy starts or stops.
type writeMeter struct {
	// writeRate is in bytes per second. It is 0 until the first window has ended.
	writeRate int64

	// lastReading is the reading at which the present window began.
	lastReading state.LogReading
	// previousRate is the rate of the last window that has ended. If that window ended with the start of the copy,
	// previousRate equals writeRate instead; see updateRate.
	previousRate state.Rate
	// since is the time of the last reading at which the windows started over; see startsOver.
	since time.Time
	// wasCopying is true if the last reading was taken during the copy.
	wasCopying bool
}

// isDue reports whether it is time for the next reading.
//
// A window ends once it makes up half of all the time since the windows started over. So the windows double in length.
// For example, after a reading at 4s, the next is due at 8s: the window is then 4s long, which is half of 8s.
// The very first window is all of that time, so it ends at the next call. During the copy, a window also ends once it
// is as long as trafficWindow.
func (w *writeMeter) isDue(now time.Time, copying bool) bool {
	if w.startsOver(copying) {
		return true
	}
	windowLength := now.Sub(w.lastReading.At)
	totalTime := now.Sub(w.since)
	if copying && windowLength >= trafficWindow {
		return true
	}
	return windowLength >= totalTime/2
}

// startsOver reports whether the windows become short again: at the first reading, and when a copy starts or stops.
func (w *writeMeter) startsOver(copying bool) bool {
	return w.since.IsZero() || copying != w.wasCopying
}

// addReading ends the present window, and begins the next one. copying says whether the copy is running now.
func (w *writeMeter) addReading(log state.LogReading, copying bool) {
	isFirstReading := w.since.IsZero()
	if rate := state.WriteRate(w.lastReading, log); rate.Known && !isFirstReading {
		w.updateRate(rate, copying)
	}
	if w.startsOver(copying) {
		w.since = log.At
	}
	w.lastReading = log
	w.wasCopying = copying
}

// updateRate computes writeRate from two rates: that of the window that has just ended, and previousRate. A window
// belongs to the copy if it began during the copy, which w.wasCopying tells.
//
// Before the copy, the lower of the two rates counts, so that a burst that is over does not raise the throttle.
//
// During the copy, the higher rate counts, because one window can show too little. When a follower fails, the latest
// offset can stand still for a while, although producers keep writing.
func (w *writeMeter) updateRate(rate state.Rate, copying bool) {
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
		// Suppose that the last two windows before the copy show 1 MB/s and then a burst of 50 MB/s. writeRate is 1 MB/s.
		// The next call takes the higher of two rates, and would bring the burst back. So remember 1 MB/s instead.
		w.previousRate = state.KnownRate(w.writeRate)
	} else {
		w.previousRate = rate
	}
}
