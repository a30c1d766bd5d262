package forecast

import (
	"math"
	"time"

	"ballast/state"
)

// This file forecasts a topic that gets more partitions. The added partitions start empty, but take over their share of
// the writes. So within one retention time, data shifts to them from the existing partitions. The forecast assumes
// that each added partition gets the mean of all partitions' writes.

// shift is a change in size at a constant speed, because added partitions take over writes.
type shift struct {
	// bytes is positive for an added partition, and negative for an existing one.
	bytes float64
	// seconds is the topic's retention time, which is how long the whole change takes.
	seconds float64
}

func (s shift) after(d time.Duration) float64 { return s.bytes * min(1, d.Seconds()/max(1, s.seconds)) }

// SizeChanges returns by how many bytes one replica of each partition of a planned topic changes within Horizon. For
// an added partition, that is its expected size. The result is nil if nothing is forecast.
//
// It uses only the name, the configs and the number of partitions of planned, so it can run before placement.
// trafficPeriod is the Snapshot.TrafficPeriod of the live topic.
func SizeChanges(in *state.Inheritance, live, planned *state.Topic, trafficPeriod time.Duration) (changes []int64) {
	growths, _ := growthOfTopic(in, live, planned, trafficPeriod)
	for _, g := range growths {
		change := g.shift.after(Horizon)
		if !g.isCyclic {
			change += g.likelyTrend()
		}
		changes = append(changes, state.WholeBytes(change))
	}
	return changes
}

// likelyTrend returns the bytes of the trend, if a brief rate lasts for one day.
func (g *growth) likelyTrend() float64 {
	if g.isBrief {
		return g.trend.after(state.Day)
	}
	return g.trend.bytes
}

// forecastAdded forecasts the partitions that are added to a topic whose retention decides its size. The argument
// partitions has the forecasts of the live partitions, followed by a zero entry for each added one.
func forecastAdded(partitions []growth, live *state.Topic, old, next state.Retention) {
	existing, added := partitions[:len(live.Partitions)], partitions[len(live.Partitions):]
	keptShare := float64(len(existing)) / float64(len(partitions))
	first := &live.Partitions[0]
	laterSize := state.KnownSize(state.WholeBytes(float64(first.Size.Bytes) + existing[0].trend.bytes))
	staysAtSizeLimit := old.Local.IsReachedBy(first.Size) && next.Local.IsReachedBy(laterSize)
	if staysAtSizeLimit || math.IsInf(next.Local.Seconds, 1) { // The existing partitions do not shrink.
		sibling := &state.Partition{Size: first.Size, WriteRate: meanWriteRate(live, keptShare)}
		for i := range added {
			added[i] = growthOfAdded(sibling, old, next)
		}
		if takeOverWrites := added[0].trend.rate > 0; takeOverWrites {
			for i := range existing {
				existing[i].trend.rate *= keptShare
			}
		}
		return
	}
	// The shares follow the writes, so divide the sizes that the time limit alone would allow.
	byAge := next
	byAge.Local.Bytes = math.Inf(1)
	var total, measured float64
	basis := SteadyRates
	for i := range existing {
		p, g := &live.Partitions[i], &existing[i]
		if !p.Size.Known {
			continue
		}
		unlimited := growthOf(p, old, byAge)
		unlimited.isBrief = g.isBrief
		size := float64(p.Size.Bytes)
		kept := keptShare * (size + unlimited.likelyTrend())
		g.shift = shift{bytes: min(0, kept-size-g.likelyTrend()), seconds: next.Local.Seconds}
		total += kept
		measured++
		if !hasSteadyRate(p, old) {
			basis = SizesOnly
		}
	}
	expected := min(total/max(1, measured), next.Peak())
	for i := range added {
		added[i] = growth{shift: shift{bytes: expected, seconds: next.Local.Seconds}, basis: basis}
	}
}

// meanWriteRate returns a share of the mean write rate of a topic's measured partitions, rounded up. The result is
// unknown if none was measured.
func meanWriteRate(t *state.Topic, share float64) state.Rate {
	var total, measured float64
	for i := range t.Partitions {
		if rate := t.Partitions[i].WriteRate; rate.Known {
			total += float64(rate.BytesPerSecond)
			measured++
		}
	}
	if measured == 0 {
		return state.Rate{}
	}
	return state.KnownRate(state.WholeBytes(math.Ceil(share * total / measured)))
}
