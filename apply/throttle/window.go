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
	past      []step  // oldest first
	live      float64 // of the last demand
	value     float64
	changedAt time.Time // of the value
}

// demand is what should pass a throttle, in bytes per second.
type demand struct{ backlog, live float64 }

func (d demand) total() float64 { return d.backlog + d.live }

// step is the bytes per second that pass a throttle from a moment until the next step.
type step struct {
	since  time.Time
	rate   float64
	paused bool // no copy needs the throttle
}

// A throttle is only written again if it is off by this part of the rate for the backlog.
const (
	fineTolerance   = 0.02
	coarseTolerance = 0.25
)

// changeEvery is the least time between two changes of a rate, or of a throttle.
const changeEvery = time.Second

// throttle notes the present demand, and returns the value to set. A value always falls gradually.
// With gradualRise it rises so, too. Without exact, it takes fewer and larger steps.
func (w *window) throttle(now time.Time, want demand, exact, gradualRise bool) int64 {
	w.note(step{since: now, rate: want.total()})
	w.live = want.live
	value := max(w.mean(now), min(want.backlog, minRate)) // a run can be killed at any value
	if !gradualRise {
		value = max(value, want.total())
	}
	tolerance := coarseTolerance
	if hasArrived := math.Abs(value-want.total()) < 1; exact || hasArrived {
		tolerance = fineTolerance
	}
	if math.Abs(value-w.value) > tolerance*want.backlog && now.Sub(w.changedAt) >= changeEvery {
		w.changedAt = now
		w.value = value
	}
	return int64(math.Round(w.value))
}

// pause notes that no copy needs the throttle.
func (w *window) pause(now time.Time) {
	w.note(step{since: now, paused: true})
	w.changedAt = time.Time{}
}

func (w *window) note(s step) {
	if last := len(w.past) - 1; last < 0 || w.past[last].rate != s.rate || w.past[last].paused != s.paused {
		w.past = append(w.past, s)
	}
	for len(w.past) > 1 && s.since.Sub(w.past[1].since) >= quotaWindow {
		w.past = w.past[1:]
	}
}

// mean returns the mean demand of the window that ends with the next change, without pauses.
func (w *window) mean(now time.Time) float64 {
	until := now.Add(changeEvery)
	start := until.Add(-quotaWindow)
	var bytes, seconds float64
	for i := len(w.past) - 1; i >= 0 && until.After(start); i-- {
		s := w.past[i]
		if !s.paused {
			length := min(until.Sub(s.since), until.Sub(start)).Seconds()
			bytes += s.rate * length
			seconds += length
		}
		until = s.since
	}
	return bytes / seconds
}

// limitPast corrects the past if copies have been slower than demanded. Kafka would otherwise let
// them make up for that.
func (w *window) limitPast(achieved float64) {
	w.changedAt = time.Time{}
	for i := range w.past {
		w.past[i].rate = min(w.past[i].rate, achieved+w.live)
	}
}
