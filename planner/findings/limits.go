package findings

import (
	"fmt"
	"math"
	"slices"
	"time"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file says which of a topic's limits decides its retention. quotas.go does the same for clients.

// AddLimitsInEffect sets the field InEffect of a plan's changes of retention and quotas. The snapshots are the
// cluster before and after the plan. Call AddStakes first.
func AddLimitsInEffect(d *config.Desired, live, after *state.Snapshot, p *plans.Plan) {
	c := newCluster(d, live, after)
	for i := range p.Changes {
		change := &p.Changes[i]
		if change.Changed(state.RetentionMs) != nil || change.Changed(state.RetentionBytes) != nil {
			change.InEffect = retentionInEffect(c, change, live.Topic(change.Topic), after.Topic(change.Topic))
		}
	}
	for _, change := range quotaChanges(c, p) {
		for i := range change.Values {
			change.Values[i].InEffect = quotaInEffect(c, change.Entity, &change.Values[i])
		}
	}
}

// retained is how much data a topic keeps under a retention limit, at its measured write rates.
type retained struct {
	// seconds is the age that the records of the busiest partition reach. It can be +Inf.
	seconds float64
	// bytes is the size of all partitions, counting one replica of each.
	bytes float64
	// bySize means that retention.bytes deletes records before retention.ms does.
	bySize bool
}

// retainedBy returns how much data a topic would keep under the given limit. The size limit applies to each partition,
// so the busiest partition keeps its records for the shortest time. For example, with limits of 7 days and 10 GB, a
// partition that gets 5 GB a day keeps 2 days.
func retainedBy(limit state.Limit, measured *state.Topic) retained {
	r := retained{seconds: limit.Seconds}
	for i := range measured.Partitions {
		rate := float64(measured.Partitions[i].WriteRate.BytesPerSecond)
		r.bytes += limit.BytesAt(rate)
		if rate <= 0 {
			continue
		}
		if secondsToFill := limit.Bytes / rate; secondsToFill < r.seconds {
			r.seconds, r.bySize = secondsToFill, true
		}
	}
	return r
}

// longestAge stands for "forever": a topic that keeps records for this long or longer counts as having no limit.
const longestAge = 100 * 365 * state.Day

func (r retained) age() string {
	return phrase.Roughly(time.Duration(min(r.seconds, longestAge.Seconds())) * time.Second)
}

// period is like String, but has no size.
func (r retained) period() string {
	if r.seconds >= longestAge.Seconds() {
		return "no limit"
	}
	return r.age() + sentenceIf(r.bySize, " (by %s)", state.RetentionBytes)
}

func (r retained) String() string {
	if r.seconds >= longestAge.Seconds() {
		return "no limit"
	}
	return fmt.Sprintf("%s (%s%s)", r.age(), formatBytes(r.bytes), sentenceIf(r.bySize, ", by "+state.RetentionBytes))
}

// formatBytes formats a calculated size, which can be infinite or too large for an int64.
func formatBytes(bytes float64) string { return phrase.Bytes(wholeBytes(bytes)) }

// wholeBytes converts a calculated size to an integer. It caps the size, so that it fits an int64.
func wholeBytes(bytes float64) int64 { return int64(min(bytes, 1<<62)) }

// retentionLimits returns the limits of a topic before and after a plan. It returns false unless cleanup.policy is
// "delete" in both states. Either topic can be nil.
func retentionLimits(c *cluster, before, after *state.Topic) (oldLimit, newLimit state.Limit, ok bool) {
	for _, t := range []*state.Topic{before, after} {
		if t == nil || c.value(t, state.CleanupPolicy) != "delete" {
			return oldLimit, newLimit, false
		}
	}
	return c.inheritance.RetentionOf(before).Total, c.inheritance.RetentionOf(after).Total, true
}

// retentionInEffect describes how much data a topic keeps before and after a plan, for plans.Change.InEffect. It
// returns "" if retentionLimits has no result, if the limits do not change, or if the topic has no measured traffic.
//
// These sizes are projections, and would seem to contradict a stake. So beside one, the text has only the periods, and
// only if retention.bytes decides one of them.
func retentionInEffect(c *cluster, change *plans.Change, before, after *state.Topic) string {
	oldLimit, newLimit, ok := retentionLimits(c, before, after)
	if !ok || oldLimit == newLimit {
		return ""
	}
	writes := UsersOf(before).Writes
	if !writes.Known || writes.BytesPerSecond <= 0 {
		return ""
	}
	rate := sentenceIf(writes.Approximate, "~") + phrase.Bytes(writes.BytesPerSecond)
	from, to := retainedBy(oldLimit, before), retainedBy(newLimit, before)
	switch {
	case !slices.ContainsFunc(change.Config, func(k plans.ConfigChange) bool { return k.Stake.Kind != "" }):
		return fmt.Sprintf("%s -> %s at %s/s", from, to, rate)
	case from.bySize || to.bySize:
		return fmt.Sprintf("%s -> %s at %s/s", from.period(), to.period(), rate)
	}
	return ""
}

// switchesToSizeLimit reports whether a change makes retention.ms unlimited, and also changes retention.bytes. For
// example, a topic goes from 7 days to retention.ms = -1 with 100 GB per partition. Its author wants the size to decide
// when records are deleted, and needs no warning about that.
func switchesToSizeLimit(oldLimit, newLimit state.Limit) bool {
	return math.IsInf(newLimit.Seconds, 1) && newLimit.Bytes != oldLimit.Bytes
}

// isClearlyShorterThan reports whether records stay for less than 90 % of a time limit. The margin is a rough choice.
// An infinite limit counts as longestAge. Otherwise even records that stay for centuries would fall short of it.
func (r retained) isClearlyShorterThan(limitSeconds float64) bool {
	return r.seconds < 0.9*min(limitSeconds, longestAge.Seconds())
}

// cappedRetention warns if retention.ms rises, but retention.bytes deletes records sooner.
func cappedRetention(t *topicChange) {
	if !t.updates(state.RetentionMs) {
		return
	}
	oldLimit, newLimit, ok := retentionLimits(t.cluster, t.before, t.after)
	if !ok || newLimit.Seconds <= oldLimit.Seconds {
		return
	}
	if switchesToSizeLimit(oldLimit, newLimit) {
		return
	}
	why := fmt.Sprintf("retention.bytes limits each partition to %s. Raise that limit, too.", formatBytes(newLimit.Bytes))
	if kept := retainedBy(newLimit, t.before); kept.isClearlyShorterThan(newLimit.Seconds) {
		problem := "keeps records for only " + kept.age() + ", although retention.ms rises"
		t.warn("retention_capped", "config."+state.RetentionMs, problem, UsersOf(t.before).describeProducers(), why)
		return
	}
	// If a partition's write rate is unknown, check whether its size has already reached retention.bytes.
	isAtLimit := func(p state.Partition) bool {
		return !p.WriteRate.Known && newLimit.IsReachedBy(t.before.WholeSize(&p))
	}
	if slices.ContainsFunc(t.before.Partitions, isAtLimit) {
		t.warn("retention_capped", "config."+state.RetentionMs, "keeps no more records, although retention.ms rises", why)
	}
}
