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
	past  []step // oldest first
	value float64
}

// demand is what should pass a throttle, in bytes per second.
type demand struct{ backlog, live float64 }

func (d demand) total() float64 { return d.backlog + d.live }

// step is a demand from a moment until the next step. It is zero while no copy needs the throttle.
type step struct {
	since time.Time
	demand
}

// A throttle is only written again if it is off by this part of the rate for the backlog.
const (
	fineTolerance   = 0.02
	coarseTolerance = 0.25
)

// throttle notes the present demand, and returns the value to set. A value always falls gradually.
// With gradualRise it rises so, too. Without exact, it takes fewer and larger steps.
func (w *window) throttle(now time.Time, want demand, exact, gradualRise bool) int64 {
	w.note(now, want)
	value := w.mean(now)
	if !gradualRise {
		value = max(value, want.total())
	}
	tolerance := coarseTolerance
	if hasArrived := math.Abs(value-want.total()) < 1; exact || hasArrived {
		tolerance = fineTolerance
	}
	if math.Abs(value-w.value) > tolerance*want.backlog {
		w.value = value
	}
	return int64(math.Round(w.value))
}

// pause notes that no copy needs the throttle.
func (w *window) pause(now time.Time) { w.note(now, demand{}) }

func (w *window) note(now time.Time, d demand) {
	if len(w.past) == 0 || w.past[len(w.past)-1].demand != d {
		w.past = append(w.past, step{now, d})
	}
	for len(w.past) > 1 && now.Sub(w.past[1].since) >= quotaWindow {
		w.past = w.past[1:]
	}
}

// mean returns the mean demand of the window that ends with the next change, without pauses.
func (w *window) mean(now time.Time) float64 {
	until := now.Add(growEvery)
	start := until.Add(-quotaWindow)
	var bytes, seconds float64
	for i := len(w.past) - 1; i >= 0 && until.After(start); i-- {
		s := w.past[i]
		if s.total() > 0 {
			length := min(until.Sub(s.since), until.Sub(start)).Seconds()
			bytes += s.total() * length
			seconds += length
		}
		until = s.since
	}
	return bytes / seconds
}

// limitPast corrects the past if copies have been slower than demanded.
func (w *window) limitPast(achieved float64) {
	for i := range w.past {
		w.past[i].backlog = min(w.past[i].backlog, achieved)
	}
}
