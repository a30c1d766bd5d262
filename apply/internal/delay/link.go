package delay

import (
	"context"
	"math"
	"time"

	"ballast/state"
)

// link tells a slow link of ballast's own from brokers that respond late. Lateness is put down to the link only if all
// brokers share it, and if it stays while the copies run at the lowest rate. The baselines never change.
type link struct {
	// before is the shared lateness at the time of the baseline, which the leaders' round trips already include.
	before time.Duration
	// lateness is how late each leader has responded to the last probe.
	lateness map[state.BrokerID]time.Duration
	// discounts has the part of each leader's lateness that does not count as a delay.
	discounts map[state.BrokerID]time.Duration

	// lateSince is when the lateness under examination began. It is zero if there is none.
	lateSince time.Time
	// lowestSince is when the copies reached the lowest rate during that lateness, and least is the least shared
	// lateness since then.
	lowestSince time.Time
	least       time.Duration
}

const (
	// askAllAfter is how long a leader must respond late before all brokers are asked.
	askAllAfter = 3 * time.Second
	// suspectAfter is how long lateness must last before it is worth slowing the copies to find its cause.
	suspectAfter = 10 * time.Second
	// provenAfter is how long lateness must stay at the lowest rate. It exceeds Kafka's quota window of 11 seconds.
	provenAfter = 12 * time.Second
	// askAllTimeout limits the wait for a broker that hangs.
	askAllTimeout = 3 * time.Second
)

// CheckLink examines the late responses of the last measurement. Call it before each Measure. atLowestRate says whether
// all copies run at the lowest rate.
//
// isSuspect means that all brokers keep responding late, and that only copying at the lowest rate can show why. Once
// that has shown the link to be the cause, one call returns the lateness that Measure leaves out from then on.
func (m *Monitor) CheckLink(ctx context.Context, atLowestRate bool) (discounted time.Duration, isSuspect bool) {
	l, now := &m.link, m.clock.Now()
	shared := time.Duration(math.MaxInt64) // Until the brokers are asked, any lateness can be shared.
	if l.lateSince.IsZero() {
		l.lateSince = now
	}
	asksAll := m.isWorthDiscounting(shared) && now.Sub(l.lateSince) >= askAllAfter
	if asksAll {
		shared = m.sharedLateness(ctx)
	}
	switch {
	case !m.isWorthDiscounting(shared):
		l.lateSince, l.lowestSince = time.Time{}, time.Time{}
		return 0, false
	case !asksAll || !atLowestRate:
		l.lowestSince = time.Time{}
	case l.lowestSince.IsZero():
		l.lowestSince, l.least = now, shared
	case now.Sub(l.lowestSince) < provenAfter:
		l.least = min(l.least, shared)
	default:
		discounted = min(l.least, shared)
		for id := range l.discounts {
			l.discounts[id] = discounted
		}
		l.lateSince, l.lowestSince = time.Time{}, time.Time{}
		return discounted, false
	}
	return 0, now.Sub(l.lateSince) >= suspectAfter
}

// isWorthDiscounting reports whether leaving out a shared lateness would lower some leader's delay by a third of
// max_write_delay. With less than that, the rates still grow.
func (m *Monitor) isWorthDiscounting(shared time.Duration) bool {
	for id, lateness := range m.link.lateness {
		if min(lateness, shared)-m.link.discounts[id] >= m.allowed/3 {
			return true
		}
	}
	return false
}

// sharedLateness returns how much later than at the baseline all brokers respond.
func (m *Monitor) sharedLateness(ctx context.Context) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, askAllTimeout)
	defer cancel()
	return m.cluster.SharedLateness(ctx) - m.link.before
}
