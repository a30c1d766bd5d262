package findings

import (
	"math"
	"slices"
	"strings"

	"ballast/planner/plans"
	"ballast/state"
)

// This file forecasts the size of partitions from their write rates and their retention. The rules for
// compacted and tiered topics come from Kafka's documentation, and were not tested.

// forecastSeconds is how far a forecast looks ahead: one year.
const forecastSeconds = 365 * 24 * 60 * 60

// retention is how much of each partition a broker keeps on its disks. A limit that is not set is +Inf.
type retention struct{ seconds, bytes float64 }

// retentionOf returns a topic's limits. It returns false if the topic is compacted, because its limits then do not
// decide its size. It also returns false if the topic's configs are unknown.
func (c *cluster) retentionOf(t *state.Topic) (retention, bool) {
	limit := func(key, localKey string) float64 {
		value := c.value(t, key)
		// A tiered topic keeps its local retention on the disks. The value -2 means "as the total retention"
		// (KIP-405).
		if local := c.value(t, localKey); t.Tiered() && local != "-2" {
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

// growth is how each replica of a partition changes in size within forecastSeconds.
type growth struct {
	// bytes is negative if the replica shrinks.
	bytes float64
	// rate is in bytes per second. It is 0 if the replica shrinks, or if the speed is unknown.
	rate float64
	// isGuess is set if the forecast is not based on a measured rate.
	isGuess bool
	// isUncertain is set if the forecast is based on a measured rate that is not known to be steady.
	isUncertain bool
}

// after returns the change in bytes after the given number of seconds. Without a rate, the whole change
// happens at once.
func (g growth) after(seconds float64) float64 {
	if g.rate == 0 {
		return g.bytes
	}
	return min(g.bytes, g.rate*seconds)
}

// growthOf forecasts an existing partition. Its last two arguments are the retention under which the
// partition was measured, and the retention that it will have.
// Without a steady write rate, the forecast assumes that the partition has reached the size that the old retention
// allows. If the retention is raised, a rate that implies more than that size is used anyway, and marked as
// uncertain: a short log does not prove that an application purges it.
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
	case now.seconds > was.seconds && p.WriteRate.Known && float64(p.WriteRate.BytesPerSecond)*was.seconds > size:
		g = growth{rate: float64(p.WriteRate.BytesPerSecond), isUncertain: true}
		final = min(size+g.rate*min(forecastSeconds, now.seconds-was.seconds), now.bytes)
	case was.seconds > 0 && !math.IsInf(was.seconds, 1):
		g.rate = size / was.seconds
		final = min(size+g.rate*forecastSeconds, g.rate*now.seconds, now.bytes)
	default:
		final = min(size, now.bytes)
	}
	g.bytes = final - size
	if g.bytes <= 0 {
		// A low rate can come from a quiet hour. So a partition is expected to shrink only as far as a lower limit
		// forces it.
		kept := min(size, now.bytes)
		if now.seconds < was.seconds && !math.IsInf(was.seconds, 1) {
			kept = min(kept, size*now.seconds/was.seconds)
		}
		return growth{bytes: max(final, kept) - size}
	}
	return g
}

// hasSteadyRate reports whether a partition's write rate predicts its future size better than its present size
// does. The mean rate of a whole day always does. A rate from a short period is not trusted if Kafka already
// deletes old records of the partition. The rate can then be a burst, or the application purges the log long
// before its retention ends.
func (r retention) hasSteadyRate(p *state.Partition) bool {
	coversDay := p.TrafficPeriod >= state.Day && !p.WriteRate.Approximate
	startMoves := p.Offsets != nil && p.Offsets.Earliest > 0
	if !p.WriteRate.Known || coversDay || !startMoves || r.isReachedBy(p) {
		return p.WriteRate.Known
	}
	// covered is how many seconds of writes the log holds at this rate.
	covered := float64(p.Size.Bytes) / float64(max(1, p.WriteRate.BytesPerSecond))
	if p.TrafficPeriod > 0 {
		covered = min(covered, p.TrafficPeriod.Seconds())
	}
	return covered > min(r.seconds/2, state.Day.Seconds())
}

// isReachedBy reports whether a partition has grown to about the limit of bytes.
func (r retention) isReachedBy(p *state.Partition) bool { return float64(p.Size.Bytes) >= 0.9*r.bytes }

// growthOfNew forecasts a partition that is added to an existing topic. The new partition takes over writes from
// the existing ones. So the topic as a whole grows only if the existing partitions are at their limit of
// bytes. The argument sibling is one of them.
func growthOfNew(sibling *state.Partition, was, now retention) growth {
	if !was.isReachedBy(sibling) || math.IsInf(now.bytes, 1) {
		return growth{}
	}
	if sibling.WriteRate.Known && sibling.WriteRate.BytesPerSecond == 0 {
		return growth{}
	}
	return growth{bytes: now.bytes, rate: float64(sibling.WriteRate.BytesPerSecond), isGuess: !sibling.WriteRate.Known}
}

// growthOfNewTopic forecasts each partition of a new topic, which has no rate yet. The partition is expected to
// reach its limit of bytes. But no growth is forecast if that limit is only the cluster's default, and
// records also expire by age.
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
	// isChanged is set if the topic is new, or if the plan changes its retention or its number of partitions.
	isChanged bool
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

// isPurgedByStreams reports whether a topic has the name of a repartition topic. Kafka Streams deletes the records
// of such a topic once it has processed them (KIP-204, not tested). The name is used because a young
// topic's offsets do not show such deletions yet.
func isPurgedByStreams(t *state.Topic) bool { return strings.HasSuffix(t.Name, "-repartition") }
