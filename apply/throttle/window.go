package throttle

import (
	"math"
	"time"
)

// quotaWindow is the time over which Kafka averages the bytes that it compares with a throttle
// (replication.quota.window.num).
const quotaWindow = 11 * time.Second

// window follows the demand on one throttle over Kafka's quota window.
//
// A throttle that steps up releases eleven seconds of the difference at once. One that steps down
// stops its copies for seconds, and then lets them run at the old rate. Both patterns come back with
// every window. Copies run at the demanded rate if the throttle is the mean demand of the window.
type window struct {
	past      []step // oldest first
	value     float64
	changedAt time.Time // of the value
}

// demand is what should pass a throttle, in bytes per second.
type demand struct {
	backlog, live float64
	paused        bool // nothing should pass for now
}

func (d demand) total() float64 {
	if d.paused {
		return 0
	}
	return d.backlog + d.live
}

// lowest returns the lowest throttle with which the copies end. A run can be killed at any value.
func (d demand) lowest() float64 { return min(d.backlog, minRate) + d.live }

// step is the bytes per second that pass a throttle from a moment until the next step.
type step struct {
	since  time.Time
	rate   float64
	unused bool // no copy needs the throttle
}

// A throttle is only written again if it is off by this part of the rate for the backlog.
const (
	fineTolerance   = 0.02
	coarseTolerance = 0.25
)

// changeEvery is the least time between two changes of a rate, or of a throttle.
const changeEvery = time.Second

// throttle notes the present demand, and returns the value to set. It rises at once, and falls
// gradually. Without exact, it takes fewer and larger steps.
func (w *window) throttle(now time.Time, want demand, exact bool) int64 {
	w.note(step{since: now, rate: want.total()})
	value := max(w.mean(now), want.total())
	tolerance := coarseTolerance
	if hasArrived := math.Abs(value-want.total()) < 1; exact || hasArrived {
		tolerance = fineTolerance
	}
	return w.set(now, want, value, tolerance)
}

// steadyThrottle is like throttle, but the value also rises gradually, and not above highest.
func (w *window) steadyThrottle(now time.Time, want demand, highest float64) int64 {
	w.note(step{since: now, rate: want.total()})
	return w.set(now, want, min(w.mean(now), highest), fineTolerance)
}

// set changes the value if that matters, and returns it. For a pause it falls at once: the copies then
// stand still until the mean of their window is as low.
func (w *window) set(now time.Time, want demand, value, tolerance float64) int64 {
	if want.paused || value < want.lowest() {
		value = want.lowest()
	}
	isDue := now.Sub(w.changedAt) >= changeEvery || (want.paused && value < w.value)
	if w.value < want.lowest() || (isDue && math.Abs(value-w.value) > tolerance*want.backlog) {
		w.changedAt = now
		w.value = value
	}
	return int64(math.Round(w.value))
}

// rest notes that no copy needs the throttle.
func (w *window) rest(now time.Time) {
	w.note(step{since: now, unused: true})
	w.changedAt = time.Time{}
}

func (w *window) note(s step) {
	if last := len(w.past) - 1; last < 0 || w.past[last].rate != s.rate || w.past[last].unused != s.unused {
		w.past = append(w.past, s)
	}
	for len(w.past) > 1 && s.since.Sub(w.past[1].since) >= quotaWindow {
		w.past = w.past[1:]
	}
}

// mean returns the mean demand of the window that ends with the next change, without rests.
func (w *window) mean(now time.Time) float64 {
	until := now.Add(changeEvery)
	start := until.Add(-quotaWindow)
	var bytes, seconds float64
	for i := len(w.past) - 1; i >= 0 && until.After(start); i-- {
		s := w.past[i]
		if !s.unused {
			length := min(until.Sub(s.since), until.Sub(start)).Seconds()
			bytes += s.rate * length
			seconds += length
		}
		until = s.since
	}
	return bytes / seconds
}
