package moves

import (
	"time"

	"ballast/state"
)

// writeMeter follows how fast producers write to a partition that is copied. Its windows start
// short and grow, both at the start of the run and at the start of the copy.
type writeMeter struct {
	writeRate int64 // bytes per second; 0 until it is measured

	log        state.LogReading
	last       state.Rate // the rate in the last window
	since      time.Time  // the first reading of the run, or of the copy
	duringCopy bool       // the last reading was taken
}

// isDue reports whether it is time for the next reading.
func (w *writeMeter) isDue(now time.Time, copying bool) bool {
	window := now.Sub(w.since) / 2
	if copying {
		window = min(window, trafficWindow)
	}
	return w.since.IsZero() || copying != w.duringCopy || now.Sub(w.log.At) >= window
}

// addReading ends a window. Before the copy, the lower of two windows counts: a burst that is over
// must not raise the throttle. During it the higher one does: offsets stand still for a while if a
// follower fails, but the records still have to be copied.
func (w *writeMeter) addReading(log state.LogReading, copying bool) {
	if rate := state.WriteRate(w.log, log); rate.Known && !w.since.IsZero() {
		w.writeRate = rate.BytesPerSecond
		switch {
		case w.duringCopy:
			w.writeRate = max(w.writeRate, w.last.BytesPerSecond)
		case w.last.Known:
			w.writeRate = min(w.writeRate, w.last.BytesPerSecond)
		}
		w.last = rate
		if copying && !w.duringCopy {
			w.last = state.KnownRate(w.writeRate)
		}
	}
	if w.since.IsZero() || copying != w.duringCopy {
		w.since = log.At
	}
	w.log = log
	w.duringCopy = copying
}
