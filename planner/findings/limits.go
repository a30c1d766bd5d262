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
// cluster before and after the plan.
func AddLimitsInEffect(d *config.Desired, live, after *state.Snapshot, p *plans.Plan) {
	c := newCluster(d, live, after)
	for i := range p.Changes {
		change := &p.Changes[i]
		if change.Changed(state.RetentionMs) != nil || change.Changed(state.RetentionBytes) != nil {
			change.InEffect = retentionInEffect(c, live.Topic(change.Topic), after.Topic(change.Topic))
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

// retainedBy returns how much data a topic would keep under the given limit.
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

// longestAge is the age from which a retention counts as unlimited.
const longestAge = 100 * 365 * state.Day

func (r retained) age() string {
	return phrase.Roughly(time.Duration(min(r.seconds, longestAge.Seconds())) * time.Second)
}

func (r retained) String() string {
	if r.seconds >= longestAge.Seconds() {
		return "no limit"
	}
	return fmt.Sprintf("%s (%s%s)", r.age(), byteWords(r.bytes), sentenceIf(r.bySize, ", by "+state.RetentionBytes))
}

// byteWords formats a calculated size, which can be infinite or too large for an int64.
func byteWords(bytes float64) string { return phrase.Bytes(wholeBytes(bytes)) }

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
// returns "" if the limits do not change, or if the topic has no measured traffic.
func retentionInEffect(c *cluster, before, after *state.Topic) string {
	oldLimit, newLimit, ok := retentionLimits(c, before, after)
	if !ok || oldLimit == newLimit {
		return ""
	}
	writes := UsersOf(before).Writes
	if !writes.Known || writes.BytesPerSecond <= 0 {
		return ""
	}
	rate := sentenceIf(writes.Approximate, "~") + phrase.Bytes(writes.BytesPerSecond)
	return fmt.Sprintf("%s -> %s at %s/s", retainedBy(oldLimit, before), retainedBy(newLimit, before), rate)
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
	// If an edit makes retention.ms unlimited and also changes retention.bytes, the size limit is intended.
	if math.IsInf(newLimit.Seconds, 1) && newLimit.Bytes != oldLimit.Bytes {
		return
	}
	why := fmt.Sprintf("retention.bytes limits each partition to %s. Raise that limit, too.", byteWords(newLimit.Bytes))
	const clearlyShorter = 0.9 // Warn if records stay for less than 90 % of retention.ms.
	declaredSeconds := min(newLimit.Seconds, longestAge.Seconds())
	if kept := retainedBy(newLimit, t.before); kept.seconds < clearlyShorter*declaredSeconds {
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
