package workflow

import (
	"context"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/kafka"
)

// factReader adds the facts that are costly to read to the snapshot of a live cluster: ACLs, traffic rates and consumer
// groups. A command can make many plans, but the reader requests each fact only once, even if the read fails.
type factReader struct {
	client *kafka.Client
	// needsOf returns the facts that a plan needs.
	needsOf func(*config.Desired, *state.Snapshot, *plans.Plan) findings.Needs
	// traffic measures rates on demand. It is nil if the command has its rates already, or must not measure them.
	traffic *trafficMeter
	// hasOffsets means that the snapshot came with the offsets of all topics and groups.
	hasOffsets bool
	// looksUpAges is false in a rehearsal, where the timestamps of records are made up.
	looksUpAges bool
	// askedRates has the topics whose traffic rates must not be requested again. It matters only if traffic is set.
	askedRates map[string]bool
	// askedGroups has the topics whose consumer groups were requested, which means their offsets and their members.
	askedGroups map[string]bool
	// observed is the cluster as it was read. A review can add the topics and partitions of earlier merges to a copy.
	observed *state.Snapshot
}

// newFactReader returns the reader for a snapshot that was just read.
func (ws *workspace) newFactReader(t *trafficMeter, snap *state.Snapshot) *factReader {
	r := &factReader{client: ws.Client, observed: snap, askedRates: map[string]bool{}, askedGroups: map[string]bool{}}
	r.needsOf = findings.NeedsOf
	if ws.Options.Sandbox != "" {
		// A rehearsal has a simulated clock, so it measures nothing. It takes its rates from the snapshot file.
		return r
	}
	r.looksUpAges = true
	isMeasured := snap.TrafficPeriod > 0
	r.hasOffsets = isMeasured                    // Measuring the traffic reads the offsets, too.
	userChoseTraffic := ws.Options.Traffic != "" // Any value of -traffic turns off the measuring on demand.
	if !isMeasured && !userChoseTraffic {
		r.traffic = t
	}
	return r
}

// add reads the needed facts that were not asked for yet, and reports whether there were any. Failed reads go into
// snap.Unread. The only other error is the end of ctx, which the caller must check.
func (r *factReader) add(ctx context.Context, snap *state.Snapshot, needs findings.Needs) (hasRead bool) {
	if includes(needs.All(), diag.ACLs) && snap.Access == nil {
		_ = r.client.AddAccess(ctx, snap)
		hasRead = true
	}
	hasRead = r.addToTopics(ctx, snap, needs) || hasRead
	// The ages of records need the offsets, so they come last.
	if r.looksUpAges {
		hasRead = r.client.AddAges(ctx, snap, needs.AgeLimits) || hasRead
		hasRead = r.client.AddLastWrites(ctx, snap, needs.IsToBeDeleted) || hasRead
	}
	return hasRead
}

// addToTopics is add for the rates and the groups of topics.
func (r *factReader) addToTopics(ctx context.Context, snap *state.Snapshot, needs findings.Needs) (hasRead bool) {
	// r.read reads every topic of the snapshot that it gets. So give it a copy with only the topics that lack facts.
	part := &state.Snapshot{
		Brokers:       snap.Brokers,
		TakenAt:       snap.TakenAt,
		TrafficPeriod: snap.TrafficPeriod,
		Unread:        slices.Clone(snap.Unread),
	}
	for _, t := range snap.Topics {
		if existing := r.observed.Topic(t.Name); existing != nil && r.lacks(t.Name, needs.Of(t.Name)) {
			t.Partitions = t.Partitions[:min(len(t.Partitions), len(existing.Partitions))] // They are shared with snap.
			part.Topics = append(part.Topics, t)
		}
	}
	if len(part.Topics) == 0 {
		return false
	}
	withGroups := includes(needs.All(), diag.Groups)
	r.read(ctx, part, withGroups)
	for _, t := range part.Topics {
		r.askedRates[t.Name] = true // Each read includes the rates, if the reader may measure them.
		if withGroups {
			r.askedGroups[t.Name] = true
		}
	}
	// The facts about partitions are already in snap. Those about whole topics, such as the members of their groups,
	// are only in part.
	snap.CopyTraffic(part)
	snap.Unread = part.Unread
	return true
}

// lacks reports whether a topic needs a fact that the reader can read, and has not asked for yet.
func (r *factReader) lacks(topic string, needed diag.Facts) bool {
	canMeasure := r.traffic != nil
	lacksRates := includes(needed, diag.Traffic) && canMeasure && !r.askedRates[topic]
	lacksGroups := includes(needed, diag.Groups) && !r.askedGroups[topic]
	return lacksRates || lacksGroups
}

// includes reports whether a set of facts has the given one.
func includes(set, fact diag.Facts) bool { return set&fact != 0 }

// read adds facts about all topics of a snapshot:
//   - the rates and offsets, if the reader may measure traffic
//   - otherwise the offsets, unless the snapshot came with them
//   - the members of the consumer groups, if withGroups is set
func (r *factReader) read(ctx context.Context, snap *state.Snapshot, withGroups bool) {
	addMembers := func() {
		if withGroups {
			_ = r.client.AddMembers(ctx, snap)
		}
	}
	if r.traffic != nil {
		_ = r.traffic.measureLastDay(ctx, r.client, snap, withGroups, addMembers)
		return
	}
	if !r.hasOffsets {
		_ = r.client.AddOffsets(ctx, snap)
	}
	addMembers()
}
