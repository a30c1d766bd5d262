package workflow

import (
	"context"
	"slices"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/state"
	"ballast/state/kafka"
)

// factReader reads the costly facts that plans need, and adds them to the snapshot of a live cluster. A
// command can make many plans, but the reader requests each fact only once, even if the read fails.
type factReader struct {
	client *kafka.Client
	// traffic is nil if the command has its rates already, or must not measure them.
	traffic *trafficMeter
	// hasOffsets means that the snapshot came with the offsets of all topics and groups.
	hasOffsets bool
	// asked has the facts that were asked for, by topic.
	asked map[string]diag.Facts
}

// newFactReader returns the reader for a snapshot that was just read.
func (ws *workspace) newFactReader(t *trafficMeter, snap *state.Snapshot) *factReader {
	r := &factReader{client: ws.Client, asked: map[string]diag.Facts{}}
	r.hasOffsets = snap.TrafficPeriod > 0 && ws.Options.Sandbox == ""
	// A rehearsal has a simulated clock, and takes its rates from the snapshot file.
	if ws.Options.Traffic == "" && ws.Options.Sandbox == "" && snap.TrafficPeriod == 0 {
		r.traffic = t
	}
	return r
}

// add reads the needed facts that were not asked for yet, and reports whether there were any. Failed reads go into
// snap.Unread. The caller must check whether ctx has ended, which is the only error of these reads.
func (r *factReader) add(ctx context.Context, snap *state.Snapshot, needs findings.Needs) (hasRead bool) {
	if needs.All()&diag.ACLs != 0 && snap.Access == nil {
		_ = r.client.AddAccess(ctx, snap)
		hasRead = true
	}
	facts := needs.All() & (diag.Groups | diag.Traffic)
	if r.traffic == nil {
		facts &= diag.Groups
	}
	lacksFacts := func(t state.Topic) bool {
		needed := needs.Of(t.Name) & facts
		return needed&^r.asked[t.Name] != 0
	}
	part := &state.Snapshot{
		Brokers:       snap.Brokers,
		TakenAt:       snap.TakenAt,
		TrafficPeriod: snap.TrafficPeriod,
		Unread:        slices.Clone(snap.Unread),
		Topics:        lists.Filter(snap.Topics, lacksFacts), // These topics share their partitions with snap.
	}
	if len(part.Topics) == 0 {
		return hasRead
	}
	r.read(ctx, part, facts&diag.Groups != 0)
	for i := range part.Topics {
		r.asked[part.Topics[i].Name] |= facts | diag.Traffic
	}
	snap.CopyTraffic(part)
	snap.Unread = part.Unread
	return true
}

// read adds the offsets and rates of all topics to a snapshot, and optionally their groups.
func (r *factReader) read(ctx context.Context, snap *state.Snapshot, withGroups bool) {
	switch {
	case r.traffic != nil:
		_ = r.traffic.measureLastDay(ctx, r.client, snap, withGroups)
	case !r.hasOffsets:
		_ = r.client.AddOffsets(ctx, snap)
	}
	if withGroups {
		_ = r.client.AddMembers(ctx, snap)
	}
}
