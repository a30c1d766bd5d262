package findings

import (
	"math"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
)

// This file says which costly facts the findings about a plan depend on. A live command reads only these, and then
// plans again. TestALivePlanFindsWhatASnapshotFinds checks that nothing is missing.

// Needs are the facts that must be read from the cluster to diagnose the edits of a plan.
type Needs struct {
	// ofAll are needed for every topic.
	ofAll   diag.Facts
	byTopic map[string]diag.Facts
}

// Of returns the facts that are needed for a topic.
func (n Needs) Of(topic string) diag.Facts { return n.ofAll | n.byTopic[topic] }

// All returns the facts that are needed for any topic, or for the cluster.
func (n Needs) All() diag.Facts {
	all := n.ofAll
	for _, ofTopic := range n.byTopic {
		all |= ofTopic
	}
	return all
}

// configCodes has the findings about clients and limits that the change of a topic config can cause.
var configCodes = map[string][]string{
	state.CleanupPolicy:  {"keyless_records_refused"},
	state.MinISRConfig:   {"writes_refused"},
	state.RetentionMs:    {"retention_capped"},
	state.RetentionBytes: {"retention_capped"},
	maxBatchBytes:        {"max_message_bytes_lowered"},
	maxDecompressedBytes: {"max_message_bytes_lowered"},
	compression:          {"batches_uncompressed"},
	timestampType:        {"timestamps_change", "timestamps_refused"},
	maxPastMs:            {"timestamps_refused"},
	maxFutureMs:          {"timestamps_refused"},
	maxDifferenceMs:      {"timestamps_refused"},
}

// NeedsOf returns the facts that a plan's findings need, whether or not the snapshot already has them.
func NeedsOf(d *config.Desired, s *state.Snapshot, p *plans.Plan) Needs {
	n := Needs{ofAll: diag.Needs(clusterCodes(d, p)...), byTopic: map[string]diag.Facts{}}
	if promotesByTraffic(p) {
		n.ofAll |= diag.Traffic | diag.Groups
	}
	inheritance := state.NewInheritance(s)
	forecastsDisks := false
	add := func(c *plans.Change) {
		live := s.Topic(c.Topic)
		n.byTopic[c.Topic] |= diag.Needs(topicCodes(c, live)...)
		if d.Cluster.Hosted {
			return // The remaining facts are about disks.
		}
		configs := plans.NewConfigTransition(live, c.Config, inheritance)
		if needsSpace(c, configs) {
			forecastsDisks = true
			n.byTopic[c.Topic] |= diag.Needs("disk_will_fill")
			if hasCopies(c) {
				n.ofAll |= diag.Needs("disk_will_fill", "copy_too_slow")
			}
		}
	}
	for i := range p.Changes {
		add(&p.Changes[i])
	}
	for i := range s.Topics {
		if c := p.InheritedChange(s.Topics[i].Name); c != nil {
			add(c)
		}
	}
	// A disk forecast needs the write rates of all topics, not only of those that change.
	// Measuring a compacted topic takes seconds. So this loop adds compacted topics only if a disk is low on space.
	isLowOnSpace := len(s.BrokersLowOnSpace()) > 0
	for i := range s.Topics {
		t := &s.Topics[i]
		if forecastsDisks && (isLowOnSpace || !t.Compacted()) {
			n.byTopic[t.Name] |= diag.Needs("disk_will_fill")
		}
	}
	// Without offsets, the planner cannot see that a topic is empty, and may refuse to delete it. That deletion is then
	// missing from p.Changes. The facts for "deleted_topic_in_use" come with the offsets, so request those facts.
	for _, absent := range d.Absent {
		if s.Topic(absent.Name) != nil && p.Scope.Has(plans.TopicAddress(absent.Name)) {
			n.byTopic[absent.Name] |= diag.Needs("deleted_topic_in_use")
		}
	}
	return n
}

// promotesByTraffic reports whether a plan needs traffic rates to choose the partitions that a promoted broker leads.
// It returns false if the plan also demotes a broker, because a demotion is too urgent to wait for a measurement.
func promotesByTraffic(p *plans.Plan) bool {
	endsDemotion := func(c plans.Change) bool {
		return slices.ContainsFunc(c.Assignments, func(a plans.Assignment) bool { return a.EndsDemotion() })
	}
	demotes := func(s plans.Step) bool { return s.Kind == plans.Demote }
	return slices.ContainsFunc(p.Changes, endsDemotion) && !slices.ContainsFunc(p.Steps, demotes)
}

// clusterCodes returns the codes of the findings that a plan can cause for topics that it does not change.
func clusterCodes(d *config.Desired, p *plans.Plan) (codes []string) {
	if takesAccess(plans.ChangedACLs(p.Access)) {
		codes = append(codes, "revoked_access_in_use")
	}
	if len(p.LogDirMoves) > 0 {
		codes = append(codes, "disk_will_fill")
	}
	for _, b := range d.Values {
		if b.Kind() == state.Quotas && p.Scope.Has(plans.EntityAddress(b.Entity)) {
			codes = append(codes, "principal_misspelt")
		}
	}
	for _, c := range p.Values {
		codes = append(codes, "limits_ballast")
		isOfAbsentPrincipal := c.Cause != "" // Only an absent_principal block sets Cause.
		if !isOfAbsentPrincipal && slices.ContainsFunc(c.Values, isByteRate) {
			codes = append(codes, "quota_throttles")
		}
	}
	return codes
}

// topicCodes returns the codes of the findings that a change can cause for its own topic. The argument live is nil for
// a new topic.
func topicCodes(c *plans.Change, live *state.Topic) (codes []string) {
	if c.Action == plans.Delete {
		return []string{"deleted_topic_in_use"}
	}
	if c.Action == plans.Create {
		return nil
	}
	if c.Partitions != nil {
		codes = append(codes, "grown_topic_in_use", "streams_input_grows")
	}
	if c.LosesData() {
		codes = append(codes, "unread_records_deleted")
	}
	for _, k := range c.Config {
		if !isHarmless(k, live) {
			codes = append(codes, configCodes[k.Name]...)
		}
	}
	return codes
}

// isHarmless reports whether the change of a config cannot affect any client.
func isHarmless(k plans.ConfigChange, live *state.Topic) bool {
	if k.Pins {
		return true // The effective value stays the same.
	}
	if k.After == nil || live == nil {
		return false // There are no two values to compare.
	}
	after := plans.ParseLimit(*k.After)
	switch k.Name {
	case state.MinISRConfig:
		hasTooFewInSync := func(p state.Partition) bool { return int64(len(p.ISR)) < after }
		return !slices.ContainsFunc(live.Partitions, hasTooFewInSync)
	case compression:
		return *k.After != "uncompressed"
	case maxBatchBytes, maxDecompressedBytes, maxPastMs, maxFutureMs, maxDifferenceMs:
		return after >= plans.ParseLimit(live.Config[k.Name].Value)
	}
	return false
}

// needsSpace reports whether a change can make a disk fill sooner, according to state.DiskForecast.
func needsSpace(c *plans.Change, configs plans.ConfigTransition) bool {
	hasLimit := func(key string) bool {
		value, _ := configs.After(key)
		return plans.ParseLimit(value) < math.MaxInt64
	}
	addsPartitions := c.Action != plans.Delete && c.Partitions != nil
	// These limits apply per partition, so more partitions can hold more data.
	isLimitedBySize := hasLimit(state.RetentionBytes) || hasLimit(state.LocalRetentionBytes)
	if hasCopies(c) || (addsPartitions && isLimitedBySize) {
		return true
	}
	mayKeepMoreData := func(k plans.ConfigChange) bool {
		before, isKnown := configs.Before(k.Name)
		_, after := k.Values()
		switch k.Name {
		case state.RetentionMs, state.RetentionBytes, state.SegmentMs, state.SegmentBytes:
			return !isKnown || plans.ParseLimit(after) > plans.ParseLimit(before)
		case state.LocalRetentionMs, state.LocalRetentionBytes, state.RemoteStorage, state.CleanupPolicy:
			return before != after
		}
		return false
	}
	return c.Action == plans.Update && slices.ContainsFunc(c.Config, mayKeepMoreData)
}
