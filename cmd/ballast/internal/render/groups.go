package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
	"ballast/workflow/offsets"
	"ballast/workflow/report/groups"
)

// Groups writes the result of `ballast groups`, with a row for each group.
func Groups(w io.Writer, r *groups.Report, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) { writeGroups(t, r) })
}

// GroupPartitions is like Groups, but adds a row for each partition.
func GroupPartitions(w io.Writer, r *groups.Report, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		writeGroups(t, r)
		for _, g := range r.Groups {
			if len(g.Partitions) > 0 {
				t.Blank()
				t.Line("Group %s:", phrase.Quote(g.Name))
				writeGroupPartitions(t, g)
				writeUnsubscribed(t, g)
			}
		}
	})
}

func writeGroups(t *layout.Writer, r *groups.Report) {
	if len(r.Groups) == 0 {
		t.Line("No groups were found.")
		return
	}
	rows := layout.NewTable(layout.Left("group").Overflowing(t.LineWidth()/2), layout.Left("kind").Optional(3),
		layout.Left("state").Optional(2), layout.Right("members"), layout.Left("topics").Optional(1),
		layout.Right("lag"), layout.Right("missed"), layout.Left(""))
	for _, g := range r.Groups {
		members, topics := "unknown", "unknown"
		if g.Members != nil {
			members, topics = fmt.Sprint(*g.Members), cellOf(t.Options, g.Topics, quoteIfNeeded)
		}
		isPartial := g.Partial || (g.Lag == nil && g.WithoutOffset == 0 && len(g.Topics) > 0) // It never commits.
		rows.Add(quoteIfNeeded(g.Name), cmp.Or(string(g.Kind), "unknown"), cmp.Or(g.State, "unknown"), members, topics,
			formatLag(g.Progress, isPartial), formatBacklog(g.Missed, isPartial), groupNotes(g))
	}
	writeWholeTable(t, "", rows)
}

const beyondEnd = "offset beyond the end"

// groupNotes says what needs attention, besides the lag.
func groupNotes(g groups.Group) string {
	without := lists.Filter(g.Partitions, func(p groups.Partition) bool { return p.WithoutOffset > 0 })
	return strings.Join(NonEmpty(
		noteIf(g.BeyondEnd, beyondEnd),
		CountIfAny("no offset in %s", len(without), "partition"),
		noteIf(len(g.Unsubscribed) > 0, "no member subscribes to "+phrase.Fold(g.Unsubscribed, 2, quoteIfNeeded)),
	), "; ")
}

// maxMemberInRow is the longest name of a member that a table repeats. A longer one gets a number, and is named once.
const maxMemberInRow = 40

// writeGroupPartitions writes a row for each of a group's partitions.
func writeGroupPartitions(t *layout.Writer, g groups.Group) {
	rows := layout.NewTable(layout.Left("partition"), layout.Right("offset"), layout.Right("end"), layout.Right("lag"),
		layout.Right("missed"), layout.Left("member"), layout.Left(""))
	var long []string
	label := func(m groups.Member) string {
		name := quoteIfNeeded(m.ClientID) + " on " + quoteIfNeeded(strings.TrimPrefix(m.Host, "/"))
		if len(name) <= maxMemberInRow {
			return name
		} else if !slices.Contains(long, name) {
			long = append(long, name)
		}
		return fmt.Sprint("#", slices.Index(long, name)+1)
	}
	for _, p := range g.Partitions {
		note := noteIf(p.BeyondEnd, beyondEnd)
		if p.OpenTransaction != nil {
			note = cmp.Or(note, fmt.Sprint("open transaction at ", *p.OpenTransaction))
		}
		rows.Add(p.TopicPartition.String(), formatOffset(p.Offset, "none"), formatOffset(p.End, "unknown"),
			formatLag(p.Progress, p.End == nil), formatBacklog(p.Missed, p.End == nil),
			cmp.Or(strings.Join(lists.Map(p.Members, label), ", "), "-"), note)
	}
	writeWholeTable(t, "  ", rows)
	for i, name := range long {
		t.Line("  #%d is %s", i+1, name)
	}
}

func formatOffset(offset *int64, without string) string {
	if offset == nil {
		return without
	}
	return fmt.Sprint(*offset)
}

// writeUnsubscribed names both causes of offsets that no member uses, and how to remove them.
func writeUnsubscribed(t *layout.Writer, g groups.Group) {
	for _, topic := range g.Unsubscribed {
		t.Blank()
		t.Wrapped("", "No member subscribes to "+phrase.Quote(topic)+". Either the group has left that topic, "+
			"or another service with the same group id has stopped, and still needs these offsets.")
		if g.Kind != state.ShareGroup {
			t.Command("If the group has left it", offsets.Command(g.Name).With("-topic", topic, "-delete", "-dry-run"))
		}
	}
}

// formatLag is formatBacklog for a lag, which is an upper limit if a partition has records but no offset.
func formatLag(p groups.Progress, isPartial bool) string {
	if p.WithoutOffset > 0 && !isPartial {
		return "up to " + humanize.Comma(p.Unread())
	}
	return formatBacklog(p.Lag, isPartial)
}

// formatBacklog formats a number of records, which is nil for a group without offsets. If a part of the number could
// not be read, it is never shown as 0.
func formatBacklog(n *int64, isPartial bool) string {
	switch {
	case isPartial && (n == nil || *n == 0):
		return "unknown"
	case n == nil:
		return "-"
	case isPartial:
		return "at least " + humanize.Comma(*n)
	}
	return humanize.Comma(*n)
}
