package findings

import (
	"math"
	"slices"
	"strings"

	"ballast/plans"
	"ballast/state"
)

// This file forecasts the size of partitions.

// forecastSeconds is how far a forecast looks ahead, in seconds.
const forecastSeconds = 365 * 24 * 60 * 60

// retention is how much of each partition a broker keeps on its disks. No limit is infinite.
type retention struct{ seconds, bytes float64 }

// retentionOf returns a topic's limits. It returns false if they do not decide its size, since
// it is compacted, or if they are unknown.
func (c *cluster) retentionOf(t *state.Topic) (retention, bool) {
	limit := func(key, localKey string) float64 {
		value := c.value(t, key)
		if local := c.value(t, localKey); t.Tiered() && local != "-2" { // KIP-405
			value = local
		}
		if n := plans.ParseLimit(value); n < math.MaxInt64 {
			return float64(n)
		}
		return math.Inf(1)
	}
	r := retention{
		seconds: limit(state.RetentionMs, state.LocalRetentionMs) / 1000,
		bytes:   limit(state.RetentionBytes, state.LocalRetentionBytes),
	}
	return r, t.Config != nil && !state.Compacts(c.value(t, state.CleanupPolicy))
}

// growth is how each replica of a partition changes in size within the horizon.
type growth struct {
	bytes   float64 // negative if it shrinks
	rate    float64 // bytes per second; 0 if it shrinks, or if the speed is unknown
	isGuess bool    // it does not rest on a measured rate
}

// after returns the change after some seconds. One without a rate counts at once.
func (g growth) after(seconds float64) float64 {
	if g.rate == 0 {
		return g.bytes
	}
	return min(g.bytes, g.rate*seconds)
}

// growthOf forecasts a partition that was measured with one retention, and has another now.
// Without a steady rate, it assumes that the partition has reached the size that the old one allows.
func growthOf(p *state.Partition, was, now retention) growth {
	if !p.Size.Known {
		return growth{}
	}
	size := float64(p.Size.Bytes)
	g := growth{isGuess: true}
	if was.hasSteadyRate(p) {
		g = growth{rate: float64(p.WriteRate.BytesPerSecond)}
	}
	final := size
	switch {
	case !g.isGuess:
		final = min(size+g.rate*forecastSeconds, g.rate*min(now.seconds, math.MaxInt64), now.bytes)
	case was == now || size == 0:
	case was.isReachedBy(p) && now.bytes > was.bytes && !math.IsInf(now.bytes, 1):
		final = now.bytes
	case was.seconds > 0 && !math.IsInf(was.seconds, 1):
		g.rate = size / was.seconds
		final = min(size+g.rate*forecastSeconds, g.rate*now.seconds, now.bytes)
	default:
		final = min(size, now.bytes)
	}
	g.bytes = final - size
	if g.bytes <= 0 {
		// A low rate can be a quiet hour, so only a lower limit frees space.
		kept := min(size, now.bytes)
		if now.seconds < was.seconds && !math.IsInf(was.seconds, 1) {
			kept = min(kept, size*now.seconds/was.seconds)
		}
		return growth{bytes: max(final, kept) - size}
	}
	return g
}

// hasSteadyRate reports whether a partition's write rate says more about its future than its size does.
// The mean of a whole day always does. A rate of a short time does not, if the log's start already moves:
// it is then that of a burst, or the application purges the log long before its retention.
func (r retention) hasSteadyRate(p *state.Partition) bool {
	coversDay := p.TrafficPeriod >= state.Day && !p.WriteRate.Approximate
	startMoves := p.Offsets != nil && p.Offsets.Earliest > 0
	if !p.WriteRate.Known || coversDay || !startMoves || r.isReachedBy(p) {
		return p.WriteRate.Known
	}
	covered := float64(p.Size.Bytes) / float64(max(1, p.WriteRate.BytesPerSecond)) // the seconds that the log holds at this rate
	if p.TrafficPeriod > 0 {
		covered = min(covered, p.TrafficPeriod.Seconds())
	}
	return covered > min(r.seconds/2, state.Day.Seconds())
}

// isReachedBy reports whether the limit of bytes is what keeps a partition from growing.
func (r retention) isReachedBy(p *state.Partition) bool { return float64(p.Size.Bytes) >= 0.9*r.bytes }

// growthOfNew forecasts a partition that is added beside an existing one. It takes its records
// from the others, so the topic only grows if these are at their limit of bytes.
func growthOfNew(sibling *state.Partition, was, now retention) growth {
	if !was.isReachedBy(sibling) || math.IsInf(now.bytes, 1) {
		return growth{}
	}
	if sibling.WriteRate.Known && sibling.WriteRate.BytesPerSecond == 0 {
		return growth{}
	}
	return growth{bytes: now.bytes, rate: float64(sibling.WriteRate.BytesPerSecond), isGuess: !sibling.WriteRate.Known}
}

// growthOfNewTopic forecasts each partition of a topic that has no rate yet. It reaches its limit of
// bytes, unless that is only the cluster's default and records also expire by age.
func growthOfNewTopic(t *state.Topic, r retention) growth {
	isOwnLimit := t.Config[state.RetentionBytes].Source == state.SourceTopic || t.Config[state.LocalRetentionBytes].Source == state.SourceTopic
	if math.IsInf(r.bytes, 1) || (!isOwnLimit && !math.IsInf(r.seconds, 1)) {
		return growth{}
	}
	return growth{bytes: r.bytes, isGuess: true}
}

// topicGrowth is the forecast of a topic.
type topicGrowth struct {
	topic      *state.Topic
	partitions []growth
	isChanged  bool // it is new, or its retention or its number of partitions differs from the live one
}

// forecast returns the topics that change in size.
func forecast(c *cluster) (all []topicGrowth) {
	for i := range c.snapshot.Topics {
		t := &c.snapshot.Topics[i]
		live := c.live.Topic(t.Name)
		now, isLimited := c.retentionOf(t)
		if !isLimited || isPurgedByStreams(t) {
			continue
		}
		if live == nil || len(live.Partitions) == 0 {
			partitions := slices.Repeat([]growth{growthOfNewTopic(t, now)}, len(t.Partitions))
			all = append(all, topicGrowth{topic: t, partitions: partitions, isChanged: true})
			continue
		}
		was, _ := c.retentionOf(live)
		g := topicGrowth{topic: t, isChanged: was != now || len(t.Partitions) != len(live.Partitions)}
		if !g.isChanged && !live.HasRates() {
			continue
		}
		for j := range t.Partitions {
			if j < len(live.Partitions) {
				g.partitions = append(g.partitions, growthOf(&live.Partitions[j], was, now))
			} else {
				g.partitions = append(g.partitions, growthOfNew(&live.Partitions[0], was, now))
			}
		}
		all = append(all, g)
	}
	return all
}

// isPurgedByStreams reports whether a topic has the name of a repartition topic. Kafka Streams deletes
// their records once it has processed them (KIP-204), also while they are too young to show that.
func isPurgedByStreams(t *state.Topic) bool { return strings.HasSuffix(t.Name, "-repartition") }
