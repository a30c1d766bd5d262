package apply

import (
	"slices"
	"strconv"
	"time"

	"ballast/apply/temporary"
	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner/schedule"
	"ballast/state"
)

// rates chooses the rates of throttles, in bytes per second. Senders get the limit.
// Receivers get a share of it, so that all finish together. The rate at which
// producers write to the moving partitions is added to both.
type rates struct {
	window   *window
	limit    int64                   // per broker; 0 if there is no throttle
	produced map[temporary.Key]int64 // the part of a rate that producers use up
	earlier  map[temporary.Key]int64 // rates of an earlier run, which are not raised until this one starts a move

	ramped          time.Time // when the limit last took a step
	underReplicated int       // partitions with a replica out of sync at that time
}

// rampEvery is the time between two steps of a throttle that ramps up. That is long enough for
// a rate to show in the ISRs, since Kafka averages it over 11 s.
const rampEvery = 30 * time.Second

func newRates(r *run, w *window) rates {
	out := rates{window: w, limit: firstLimit(r.limits.Throttle), produced: map[temporary.Key]int64{}, earlier: map[temporary.Key]int64{}}
	for key, record := range r.journalState.Settings {
		if value := record.Latest(); value != nil && key.Type == state.BrokerResource && !r.throttleGiven {
			out.earlier[key] = int64(config.IntValue(*value))
		}
	}
	return out
}

// firstLimit returns the limit with which a run begins.
func firstLimit(t config.Throttle) int64 {
	if t.Network > 0 {
		return t.Network / 100 * int64(t.StartPercent)
	}
	return t.BytesPerSecond
}

// rateOf returns the value that a broker's rate should have.
func (r *rates) rateOf(key temporary.Key) string {
	rate := r.limit
	if id, _ := key.Broker(); key.Name == state.FollowerRate {
		rate = schedule.RateOf(r.window.shareOf(id), rate)
	}
	if earlier := r.earlier[key]; earlier > 0 {
		rate = min(rate, earlier)
	}
	return strconv.FormatInt(rate+r.produced[key], 10)
}

// adaptLimit changes the limit at a signal, and as the throttle ramps up.
func (r *rates) adaptLimit(run *run) {
	before := r.limit
	select {
	case factor := <-run.rateFactors:
		r.scale(run, factor)
	default:
		r.ramp(run)
	}
	if r.limit != before {
		clear(r.earlier)
	}
}

func (r *rates) scale(run *run, factor float64) {
	before := r.limit
	if before <= 0 {
		run.emit(Event{Kind: EventSkipped, Message: "Signal ignored: this run has no throttle"})
		return
	}
	r.limit = max(1, int64(float64(before)*factor))
	if run.limits.Network > 0 {
		r.limit = min(r.limit, run.limits.Highest())
	}
	run.warn("Throttle changed from %s/s to %s/s per broker by a signal", phrase.Bytes(before), phrase.Bytes(r.limit))
}

// ramp adds a quarter while replicas stay in sync, since a jump would release a burst. It
// halves the limit if they fall out of sync.
func (r *rates) ramp(run *run) {
	const lowest = 1_000_000 // bytes per second
	throttle := run.limits.Throttle
	if throttle.Network == 0 || run.view.at.Sub(r.ramped) < rampEvery {
		return
	}
	before := r.limit
	switch {
	case r.ramped.IsZero():
	case run.health.underReplicated <= r.underReplicated:
		r.limit = min(before+before/4, throttle.Highest())
	default:
		floor := min(lowest, firstLimit(throttle), before) // a signal can have gone below it
		r.limit = max(before/2, floor)
	}
	r.ramped = run.view.at
	r.underReplicated = run.health.underReplicated
	if r.limit < before {
		run.warn("Replicas fall out of sync, so the throttle is lowered from %s/s to %s/s per broker",
			phrase.Bytes(before), phrase.Bytes(r.limit))
	}
}

// addProducers works out how much of each rate producers use up. A copy also fetches what is
// written meanwhile, and Kafka counts what the followers of a throttled partition fetch.
// Without this, a copy that is slower than its producers would never end.
func (r *rates) addProducers(v *view, inFlight []*move) {
	produced := map[temporary.Key]int64{}
	for key := range r.produced {
		produced[key] = 0
	}
	for _, m := range inFlight {
		for _, id := range m.receivers {
			produced[temporary.BrokerKey(id, state.FollowerRate)] += m.writeRate
		}
		if p := v.Partition(m.partition()); p != nil && p.Leader != state.NoLeader {
			followers := len(union(slices.Clone(p.ISR), m.receivers...)) - 1
			produced[temporary.BrokerKey(p.Leader, state.LeaderRate)] += m.writeRate * int64(followers)
		}
	}
	for key, rate := range produced {
		r.produced[key] = withHysteresis(r.produced[key], rate, r.limit)
	}
}

// withHysteresis returns the producers' part of a throttle after a new measurement, in bytes per
// second. It ignores noise and follows a drop late: lowering a rate stops its copies for seconds.
func withHysteresis(current, measured, limit int64) int64 {
	noise := limit / 10
	hasRisen := measured > current+noise
	hasHalved := measured < current/2-noise
	if hasRisen || hasHalved {
		return measured
	}
	return current
}
