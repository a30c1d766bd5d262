package render

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
	"ballast/workflow/offsets"
)

// ResetPlan writes the plan of `ballast reset-offsets`.
func ResetPlan(w io.Writer, p *offsets.Plan, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		t.Wrapped("", resetHeading(p))
		t.Blank()
		effect, summary := resetEffect, resetSummary
		if p.Deletes() {
			effect, summary = deletionEffect, deletionSummary
		}
		rows := layout.NewTable(layout.Left("partition"), layout.Left("offset"), layout.Left(""))
		for _, c := range p.Changes {
			rows.Add(c.TopicPartition.String(), offsets.Format(c.Old)+" -> "+offsets.Format(c.New), effect(p, c))
		}
		if len(p.Changes) > 0 {
			writeWholeTable(t, "  ", rows)
			t.Blank()
		}
		writeSkippedRecords(t, p)
		t.Paragraph(layout.Bold, summary(p))
		if file, _ := p.To.(offsets.File); len(file.OtherGroups) > 0 {
			others := slices.Sorted(maps.Keys(file.OtherGroups))
			t.Wrapped("", "Warning: the plan leaves out the file's lines for "+phrase.NounAndList("group", "%q", others)+".")
		}
		if p.HasWrites() {
			writeResetNotes(t, p)
		}
	})
}

// writeResetNotes writes the caveats that can apply to a plan with writes.
func writeResetNotes(t *layout.Writer, p *offsets.Plan) {
	if p.Deletes() {
		writeDeletionNotes(t, p)
	} else {
		writeUnrestorable(t, p)
	}
	if slices.ContainsFunc(p.Changed(), func(c offsets.Change) bool {
		_, areGapsKnown := p.Gaps[c.TopicPartition]
		return !areGapsKnown && !c.IsListed() && (c.Skipped() != 0 || c.Standing.Unread() > 0)
	}) {
		t.Wrapped("", "ballast cannot see whether compaction or transactions make these counts too high.")
	}
	hasMetadata := lists.Set(p.Before.WithMetadata)
	with := lists.Filter(p.Changed(), func(c offsets.Change) bool { return hasMetadata[c.TopicPartition] })
	if len(with) > 0 {
		t.Wrapped("", "This clears the metadata that a consumer has stored with "+phrase.Count(len(with), "offset")+
			". An undo does not restore it.")
	}
	if p.IsStreams {
		t.Wrapped("", "The Streams application keeps its stores. To reset them, see kafka-streams-application-reset.")
	}
	// Consumers that call assign() never join, so their group has no protocol.
	if g := p.Before; len(g.Committed) > 0 && g.ProtocolType == "" && g.Type != state.StreamsGroup {
		t.Wrapped("", "ballast cannot see consumers that call assign(). Stop them too, or they overwrite the offsets.")
	}
}

func resetHeading(p *offsets.Plan) string {
	group, members := "Group "+phrase.Quote(p.Group), phrase.Count(len(p.Before.Members), "member")
	switch {
	case p.Similar != "":
		return group + " does not exist, and will be created. Did you mean " + phrase.Quote(p.Similar) + "?"
	case p.Before.IsMissing:
		return group + " does not exist, and will be created."
	case len(p.MembersToStop(p.Before)) > 0:
		return group + " has " + members + ". Stop its consumers before the " + p.Noun() + "."
	case len(p.Before.Members) == 0:
		return group + " has no members."
	case lists.All(p.Topics(), p.Before.IsUnsubscribed):
		return group + " has " + members + ", and none subscribes to " + phrase.List("%q", p.Topics()) + "."
	}
	return group + " has " + members + ". Kafka refuses the deletion if one subscribes to these topics."
}

// resetEffect says what a change does to the consumers of its partition.
func resetEffect(p *offsets.Plan, c offsets.Change) string {
	parts := []string{describeMove(p, c)}
	if c.Standing.Missed > 0 {
		parts = append(parts, countOffsets(c.Standing.Missed, p.Gaps[c.TopicPartition])+" missed")
	}
	switch _, isTime := p.To.(offsets.Time); {
	case isTime && c.Log.Earliest == c.Log.Latest && c.Log.Latest > 0:
		parts = append(parts, "all records of the log are deleted")
	case !c.BeginsAt.IsZero():
		parts = append(parts, "the log begins later, at "+c.BeginsAt.UTC().Format(time.RFC3339))
	case c.MayBeEarly:
		parts = append(parts, "this is the log's start, because Kafka's lookup by time misses its newer records")
	}
	if open := c.Log.OpenTransaction; open != nil {
		parts = append(parts, fmt.Sprint("read_committed consumers wait for an open transaction at ", *open))
	}
	return strings.Join(parts, "; ")
}

func describeMove(p *offsets.Plan, c offsets.Change) string {
	switch n := c.SkippedRecords(); {
	case c.Old == c.New:
		return "unchanged"
	case n > 0:
		return "skips " + countRecords(p, n, c)
	case n < 0:
		return "reads " + countRecords(p, -n, c) + " again"
	case c.IsListed():
		return "skips no record, only transaction markers or compacted offsets"
	}
	return "leaves " + countOffsets(max(0, c.Log.Latest-c.New), p.Gaps[c.TopicPartition]) + " to read"
}

// countRecords formats a number of records that some changes skip, replay or leave unread.
func countRecords(p *offsets.Plan, n int64, in ...offsets.Change) string {
	return countOffsets(n, slices.ContainsFunc(in, func(c offsets.Change) bool {
		return c.Standing.WithoutOffset > 0 || (p.Gaps[c.TopicPartition] && !c.IsListed())
	}))
}

func countOffsets(n int64, isUpperLimit bool) string {
	if n > 0 && isUpperLimit {
		return "up to " + phrase.Count(int(n), "record")
	}
	return phrase.Count(int(n), "record")
}

// writeSkippedRecords lists the records of a small skip, or says why it cannot.
func writeSkippedRecords(t *layout.Writer, p *offsets.Plan) {
	rows := layout.NewTable(layout.Left("skipped in"), layout.Right("offset"), layout.Left("time"), layout.Right("size"),
		layout.Left(""))
	var failures []string
	small := lists.Filter(p.Changes, func(c offsets.Change) bool { return c.Listing != nil })
	for _, c := range small {
		for _, r := range c.Listing.Records {
			note := noteIf(r.IsAborted, "aborted, but consumers get it by default")
			rows.Add(c.TopicPartition.String(), r.Offset, r.At.UTC().Format(time.RFC3339), phrase.Bytes(r.Bytes), note)
		}
		if err := c.Listing.Err; err != nil && state.CauseOf(err).IsDenial() {
			failures = append(failures, "that needs "+state.Permission{Operation: state.OpRead, Topic: c.Topic}.String())
		} else if err != nil {
			failures = append(failures, fmt.Sprintf("%s: %v", c.TopicPartition, err))
		}
	}
	if len(rows.Rows) > 0 {
		writeWholeTable(t, "  ", rows)
		t.Blank()
	}
	if len(failures) > 0 {
		t.Wrapped("", "ballast could not look at the skipped records: "+strings.Join(slices.Compact(failures), "; ")+".")
	}
	for _, c := range lists.Filter(small, func(c offsets.Change) bool { return c.Listing.Next != nil }) {
		aborted := noteIf(c.Listing.Next.IsAborted, ", which is aborted")
		t.Command(fmt.Sprintf("To skip the next record, at offset %d%s", c.Listing.Next.Offset, aborted),
			offsets.Command(p.Group, c.TopicPartition).With("-to", fmt.Sprint(c.Listing.Next.Offset+1)))
	}
}

func resetSummary(p *offsets.Plan) string {
	var parts []string
	add := func(format string, sign int64) {
		changes := lists.Filter(p.Changes, func(c offsets.Change) bool { return sign*c.SkippedRecords() > 0 })
		var sum int64
		for _, c := range changes {
			sum += sign * c.SkippedRecords()
		}
		if sum > 0 {
			parts = append(parts, fmt.Sprintf(format, countRecords(p, sum, changes...), phrase.Count(len(changes), "partition")))
		}
	}
	add("skips %s in %s", 1)
	add("reads %s again in %s", -1)
	empty := lists.Filter(p.Changes, func(c offsets.Change) bool { return c.IsListed() && c.SkippedRecords() == 0 })
	if len(empty) > 0 {
		parts = append(parts, "skips no record in "+phrase.Count(len(empty), "partition"))
	}
	if others := lists.Filter(p.Changed(), func(c offsets.Change) bool { return c.Skipped() == 0 }); len(others) > 0 {
		parts = append(parts, "sets a valid offset in "+phrase.Count(len(others), "partition"))
	}
	if len(parts) == 0 {
		return "No changes."
	}
	return "Plan: " + strings.Join(parts, ", ") + "."
}

func noteIf(applies bool, note string) string {
	if applies {
		return note
	}
	return ""
}
