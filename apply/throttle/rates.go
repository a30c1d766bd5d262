package throttle

import (
	"maps"
	"math"
	"slices"
	"time"

	"ballast/apply/temporary"
	"ballast/planner/schedule"
	"ballast/state"
)

// Rates chooses the rates of throttles. All rates are bytes per second.
//
// Each broker has a rate for its backlog, in each direction: the ceiling, or less if the gate has
// lowered it. The copies that run share these rates. A receiver's throttle is the sum of its shares,
// and a sender's is its whole rate. The live writes of the copied partitions come on top of both.
type Rates struct {
	ceiling   int64
	bothSides bool
	slowStart bool
	hasCut    bool // the gate has cut some rate
	brokers   map[state.BrokerID]*broker
	windows   map[temporary.Key]*window
	inherited map[temporary.Key]int64
	slowedAt  time.Time // when a broker last copied as fast as the gate allows, below the ceiling
	copied    history
}

// minRate is the lowest rate at which a broker copies its backlog, unless the ceiling is lower.
// Live writes come on top, so every copy ends.
const minRate = 100_000

// receiverSlack raises a receiver's share while its sender's throttle holds the ceiling. It can
// then use what another receiver leaves.
const receiverSlack = 1.25

// NewRates returns rates up to a ceiling, which is above 0. Without bothSides, senders get no throttle.
func NewRates(ceiling int64, bothSides bool) *Rates {
	return &Rates{ceiling: ceiling, bothSides: bothSides, brokers: map[state.BrokerID]*broker{}, windows: map[temporary.Key]*window{}}
}

// Ceiling returns the highest rate at which a broker copies its backlog.
func (r *Rates) Ceiling() int64 { return r.ceiling }

// SetCeiling changes the ceiling at once.
func (r *Rates) SetCeiling(ceiling int64) {
	r.ceiling = ceiling
	r.inherited = nil
	clear(r.windows)
}

// Inherit keeps the rates for the backlog at or below the throttles that an earlier run has set.
// With nil, they are free again.
func (r *Rates) Inherit(throttles map[temporary.Key]int64) { r.inherited = throttles }

// Of returns the rate at which a broker can copy its backlog now.
func (r *Rates) Of(id state.BrokerID) int64 { return int64(r.rateOf(r.broker(id))) }

func (r *Rates) rateOf(b *broker) float64 { return min(b.rate, float64(r.ceiling)) }

func (r *Rates) floor() float64 { return float64(min(minRate, r.ceiling)) }

// Throttles returns the value of each broker's throttle for the copies that run now, or that are
// about to start. A value only changes if that matters, since each change is a write.
func (r *Rates) Throttles(now time.Time, copies []*Copy) map[temporary.Key]int64 {
	received := r.share(copies)
	if r.Gated() {
		r.slowedAt = now
	}
	isGated := now.Sub(r.slowedAt) < quotaWindow
	values := map[temporary.Key]int64{}
	for key, live := range r.liveWrites(copies) {
		id, _ := key.Broker()
		want := demand{backlog: r.rateOf(r.broker(id)), live: live, paused: r.broker(id).paused}
		isReceiver := key.Name == state.FollowerRate
		if isReceiver {
			share := received[id]
			if r.bothSides && !isGated {
				share *= receiverSlack
			}
			want.backlog = min(want.backlog, max(share, r.floor()))
			want.paused = share == 0
		}
		if earlier := r.inherited[key]; earlier > 0 {
			want.backlog = min(want.backlog, float64(earlier))
		}
		if r.windows[key] == nil {
			r.windows[key] = &window{}
		}
		if isGated && isReceiver {
			values[key] = r.windows[key].steadyThrottle(now, want, r.highestThrottle(now, id, want))
		} else {
			values[key] = r.windows[key].throttle(now, want, isGated)
		}
	}
	for key, w := range r.windows {
		if _, used := values[key]; !used {
			w.rest(now)
		}
	}
	return values
}

// share divides the brokers' rates among the pairs of brokers that copy, and notes how much each
// broker uses. It returns what each one receives, without the copies that pause.
func (r *Rates) share(copies []*Copy) map[state.BrokerID]float64 {
	var ids []state.BrokerID
	var rates []float64
	indexes := map[state.BrokerID]int32{}
	indexOf := func(id state.BrokerID) int32 {
		if _, known := indexes[id]; !known {
			indexes[id] = int32(len(ids))
			ids = append(ids, id)
			rates = append(rates, r.rateOf(r.broker(id)))
		}
		return indexes[id]
	}
	var flows []*schedule.Flow
	isKnown := map[schedule.Flow]bool{}
	for _, c := range copies {
		if c.Leader == state.NoLeader {
			continue
		}
		for _, to := range state.Without(c.Receivers, c.Stalled) {
			if flow := (schedule.Flow{From: indexOf(c.Leader), To: indexOf(to)}); !isKnown[flow] {
				isKnown[flow] = true
				flows = append(flows, &flow)
			}
		}
	}
	schedule.ShareBandwidth(flows, rates, rates)
	sent := map[state.BrokerID]float64{}
	received := map[state.BrokerID]float64{}
	running := map[state.BrokerID]float64{}
	for _, f := range flows {
		from, to := ids[f.From], ids[f.To]
		sent[from] += f.Rate
		received[to] += f.Rate
		if !r.brokers[from].paused && !r.brokers[to].paused {
			running[to] += f.Rate
		}
	}
	for id, b := range r.brokers {
		b.used = max(sent[id], received[id])
		b.waitsForPeer = b.waitsForPeer && b.used > 0
	}
	return running
}

// liveWrites returns for each throttle of some copies what Kafka charges to it beside the backlog.
// A receiver fetches each new record once. A leader sends it to all followers, also those in sync.
func (r *Rates) liveWrites(copies []*Copy) map[temporary.Key]float64 {
	live := map[temporary.Key]float64{}
	for _, c := range copies {
		for _, s := range c.Sides(r.bothSides) {
			for _, id := range s.Brokers {
				times := 0
				if s.Rate == state.FollowerRate {
					times = 1
				} else if id == c.Leader {
					times = c.Followers + len(c.Receivers)
				}
				live[temporary.BrokerKey(id, s.Rate)] += float64(c.WriteRate) * float64(times)
			}
		}
	}
	return live
}

// Gated reports whether the gate keeps some copy below the ceiling.
func (r *Rates) Gated() bool { return len(r.slowed()) > 0 }

// slowed returns the brokers that copy as fast as the gate allows, and below the ceiling.
func (r *Rates) slowed() []state.BrokerID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.brokers)), func(id state.BrokerID) bool {
		b := r.brokers[id]
		return b.rate >= float64(r.ceiling) || b.used < 0.9*b.rate
	})
}

func (r *Rates) broker(id state.BrokerID) *broker {
	if r.brokers[id] == nil {
		r.brokers[id] = &broker{rate: math.Inf(1)}
		if r.slowStart {
			r.brokers[id].rate = firstRate
		}
	}
	return r.brokers[id]
}
