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
	// last is the rate in the window that ended with that reading.
	last state.Rate
	// since is the time of the run's first reading. Once the copy has started, it is the time of the first
	// reading during the copy.
	since time.Time
	// duringCopy is true if the last reading was taken during the copy.
	duringCopy bool
}

// isDue reports whether it is time for the next reading.
func (w *writeMeter) isDue(now time.Time, copying bool) bool {
	window := now.Sub(w.since) / 2 // The windows grow with the time that has passed.
	if copying {
		window = min(window, trafficWindow)
	}
	return w.startsOver(copying) || now.Sub(w.log.At) >= window
}

// startsOver reports whether the windows become short again: at the first reading, and when a copy starts or stops.
func (w *writeMeter) startsOver(copying bool) bool {
	return w.since.IsZero() || copying != w.duringCopy
}

// addReading ends a window, and updates writeRate from the last two windows.
//
// Before the copy, the lower of their rates counts, so that a burst that is over does not raise the
// throttle. During the copy, the higher one counts. Offsets can stand still for a while when a follower
// fails, but the records that are written in that time still have to be copied.
func (w *writeMeter) addReading(log state.LogReading, copying bool) {
	isFirstReading := w.since.IsZero()
	if rate := state.WriteRate(w.log, log); rate.Known && !isFirstReading {
		w.writeRate = rate.BytesPerSecond
		switch {
		case w.duringCopy: // The copy was already running when this window began.
			w.writeRate = max(w.writeRate, w.last.BytesPerSecond)
		case w.last.Known:
			w.writeRate = min(w.writeRate, w.last.BytesPerSecond)
		}
		w.last = rate
		if hasCopyJustStarted := copying && !w.duringCopy; hasCopyJustStarted {
			// The next reading takes the higher of its own rate and w.last. So store the lower rate that was just
			// chosen. Otherwise a burst before the copy would raise the throttle after all.
			w.last = state.KnownRate(w.writeRate)
		}
	}
	if w.startsOver(copying) {
		w.since = log.At
	}
	w.log = log
	w.duringCopy = copying
}
