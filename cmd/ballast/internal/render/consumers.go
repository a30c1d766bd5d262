package render

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"

	"ballast/calculators/allocation"
	"ballast/calculators/consumers"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/phrase"
	"ballast/planner/findings"
	"ballast/state"
)

// Without -full, these constants limit the members that are shown per group, and the ranges of partitions per member.
const (
	foldMembers = 24
	foldRanges  = 4
)

// Consumers writes the result of `ballast consumers`: which member of each group reads which partitions, now
// and after a plan.
func Consumers(w io.Writer, d *consumers.Document, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		t.Line("Cluster %s", quoteIfNeeded(cmp.Or(d.ClusterName, d.ClusterID)))
		writePlanEffect(t, d)
		for _, n := range findings.Unread(d.Unread) {
			writeNotice(t, n)
		}
		if len(d.Groups) == 0 {
			writeWhyNoGroups(t, d)
		}
		for i := range d.Groups {
			t.Blank()
			writeGroup(t, &d.Groups[i])
		}
	})
}

// ConsumersMarkdown is like Consumers, but writes a comment for a pull request.
func ConsumersMarkdown(w io.Writer, d *consumers.Document) error {
	var text bytes.Buffer
	if err := Consumers(&text, d, layout.Options{Width: 120}); err != nil {
		return err
	}
	const roomForHeading = 100
	block := layout.Fenced("text", text.String(), layout.MarkdownLimit-roomForHeading, "To see all: -format text")
	_, err := io.WriteString(w, "### Consumer groups\n\n"+block)
	return err
}

// hasPlan reports whether the document is about a plan. d.Plan is the digest of that plan.
func hasPlan(d *consumers.Document) bool { return d.Plan != "" }

// writeWhyNoGroups explains an empty list of groups. It writes nothing for a plan that changes no partition count,
// because the line from writePlanEffect is explanation enough.
func writeWhyNoGroups(t *layout.Writer, d *consumers.Document) {
	switch {
	case !hasPlan(d):
		t.Line("No consumer groups found that ballast has permission to see.")
	case len(d.Topics) > 0:
		t.Line("The plan affects none of the consumer groups that ballast has permission to see.")
	}
}

// writePlanEffect writes the topics whose number of partitions the plan changes, or says that there is no plan.
func writePlanEffect(t *layout.Writer, d *consumers.Document) {
	switch {
	case !hasPlan(d):
		t.Line("There is no plan, so this report predicts the next rebalance for the current topics.")
	case len(d.Topics) == 0 && len(d.Groups) == 0:
		t.Line("The plan adds or deletes no partitions. To see a group anyway: -group NAME")
	case len(d.Topics) == 0:
		t.Line("The plan adds or deletes no partitions.")
	default:
		t.Line("The plan changes these partition counts:")
	}
	for _, resized := range d.Topics {
		switch {
		case resized.Before == 0:
			t.Line("  %s: %d, new topic", quoteIfNeeded(resized.Topic), resized.After)
		case resized.After == 0:
			t.Line("  %s: %d, deleted", quoteIfNeeded(resized.Topic), resized.Before)
		default:
			t.Line("  %s: %d -> %d", quoteIfNeeded(resized.Topic), resized.Before, resized.After)
		}
	}
}

func writeGroup(t *layout.Writer, g *consumers.Group) {
	var parts []string
	for _, p := range []string{string(g.Type), g.State, g.Assignor} {
		if p != "" {
			parts = append(parts, quoteIfNeeded(p))
		}
	}
	if g.Error == "" {
		parts = append(parts, phrase.Count(len(g.Members), "member"))
	}
	title := "Group " + strconv.Quote(g.Group)
	if len(parts) > 0 {
		title += ": " + strings.Join(parts, ", ")
	}
	t.Line("%s", t.Paint(layout.Bold, title))
	if g.Error != "" {
		t.Wrapped("  ", "Cannot read this group: "+g.Error+".")
		return
	}
	writeWhoReadsWhat(t, g)
	if len(g.Unassigned) > 0 {
		t.Wrapped("  ", "Not read by any member: "+partitionRanges(t, g.Unassigned)+".")
	}
	if len(g.Missing) > 0 {
		t.Wrapped("  ", "Subscribed topics that do not exist: "+t.List(g.Missing)+".")
	}
	for _, note := range g.Notes {
		t.Wrapped("  ", note)
	}
	for _, a := range g.Advice {
		t.Wrapped("  ", "Advice: "+a)
	}
}

// writeWhoReadsWhat writes which member of a group reads which partitions, as far as that is known.
func writeWhoReadsWhat(t *layout.Writer, g *consumers.Group) {
	isShareOrStreams := g.Type == state.ShareGroup || g.Type == state.StreamsGroup
	switch {
	case len(g.Forecasts) > 0:
		// Each forecast shows the present assignment too.
		for i := range g.Forecasts {
			writeForecast(t, g, &g.Forecasts[i])
		}
	case g.Now != nil:
		// The present assignment is known, but no assignor could be predicted.
		writePresentMembers(t, g)
		t.Line("  Now: %s.", describeSpread(*g.Now))
	case isShareOrStreams && len(g.Members) > 0:
		// Kafka reports what these members read, but ballast computes neither g.Now nor forecasts for such a group.
		writePresentMembers(t, g)
	default:
		// There is no assignment to show, for example because the group is empty or is rebalancing. g.Notes says why.
	}
}

// writeForecast writes the predicted result of a group's next rebalance with one assignor. It relies on g.Now, which
// every group with a forecast has.
func writeForecast(t *layout.Writer, g *consumers.Group, f *consumers.Forecast) {
	if !f.Own { // The group uses another assignor now.
		t.Line("  With assignor %s:", quoteIfNeeded(string(f.Assignor)))
	}
	writeForecastMembers(t, g, f.Members)
	t.Line("  Now:   %s.", describeSpread(*g.Now))
	t.Line("  After: %s.", describeSpread(f.After))
	colour := layout.Plain
	if len(f.Moved) > 0 {
		colour = layout.Yellow
	}
	changes := NonEmpty(
		english.Plural(len(f.Moved), "partition moves", "partitions move")+" to another member",
		CountIfAny("%s", len(f.Added), "new partition"),
		CountIfAny("%s removed", len(f.Gone), "partition"),
	)
	t.Painted(colour, "  ", "  ", strings.Join(changes, ", ")+".")
	switch {
	case len(f.Moved)+len(f.Added)+len(f.Gone) == 0:
		t.Line("  No member is affected.")
	case f.Assignor == consumers.CooperativeSticky: // This assignor rebalances incrementally (KIP-429).
		t.Line("  The rebalance pauses only the partitions that move (%s).", phrase.Count(f.Rebalances, "rebalance"))
	default:
		t.Line("  All members pause during the rebalance, because this assignor is eager.")
	}
}

// describeSpread describes how evenly the partitions are spread over the members of a group.
func describeSpread(s consumers.Spread) string {
	words := fmt.Sprintf("%s, %s per member",
		phrase.Count(s.Partitions, "partition"), formatRange(&allocation.Span{Least: s.Least, Most: s.Most}))
	if s.Idle > 0 {
		words += ", " + english.Plural(s.Idle, "member is idle", "members are idle")
	}
	return words
}

// writePresentMembers writes what each member reads.
func writePresentMembers(t *layout.Writer, g *consumers.Group) {
	rows := layout.NewTable(memberColumn, layout.Right("now"), layout.Left("reads now").Optional(1))
	names := memberNames(g, t.Full)
	n := t.ShownCount(len(g.Members), foldMembers)
	for _, m := range g.Members[:n] {
		rows.Add(names[m.ID], len(m.Assigned), partitionRanges(t, m.Assigned))
	}
	t.Table("  ", rows)
	t.Folded("  ", len(g.Members)-n, "member")
}

// writeForecastMembers writes what each member reads now, and after the next rebalance.
func writeForecastMembers(t *layout.Writer, g *consumers.Group, changes []consumers.Change) {
	rows := layout.NewTable(
		memberColumn, layout.Right("now"), layout.Right("after"), layout.Right("gains"), layout.Right("loses"),
		layout.Left("reads now").Optional(2), layout.Left("reads after").Optional(1),
	)
	names := memberNames(g, t.Full)
	n := t.ShownCount(len(changes), foldMembers)
	for _, c := range changes[:n] {
		rows.Add(names[c.ID], len(c.Before), len(c.After), len(c.Gained), len(c.Lost),
			partitionRanges(t, c.Before), partitionRanges(t, c.After))
	}
	t.Table("  ", rows)
	t.Folded("  ", len(changes)-n, "member")
}

// memberColumn has the results of memberNames. Their length must not hide the partitions.
var memberColumn = layout.Left("member").Overflowing(0)

// memberNames maps the id of each member to a text that names it, its client and its host. A static member is shown by
// its instance id. A UUID at the end of an id is shortened unless the argument full is true.
func memberNames(g *consumers.Group, full bool) map[string]string {
	names := map[string]string{}
	for _, m := range g.Members {
		name := m.ID
		var remarks []string
		if m.InstanceID != "" {
			name, remarks = m.InstanceID, []string{"static"}
		} else if !full {
			name = uuidEnd.ReplaceAllString(name, "…")
		}
		// Only in a classic group does a member's id begin with its client id.
		if m.ClientID != "" && !strings.HasPrefix(name+"-", m.ClientID+"-") {
			remarks = append(remarks, quoteIfNeeded(m.ClientID))
		}
		name = quoteIfNeeded(name)
		if remarks != nil {
			name += " (" + strings.Join(remarks, ", ") + ")"
		}
		if m.Host != "" {
			name += " on " + quoteIfNeeded(strings.TrimPrefix(m.Host, "/")) // Java prints an address as "/10.0.0.7".
		}
		names[m.ID] = name
	}
	return names
}

// uuidEnd matches the part of a trailing UUID that follows its first 8 hex digits.
var uuidEnd = regexp.MustCompile(`(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// partitionRanges describes a sorted list of partitions compactly, such as "orders 0-2,5; audit 1". An empty list
// gives "-". Unless t.Full is set, the text ends with "…" after foldRanges ranges.
func partitionRanges(t *layout.Writer, list []state.TopicPartition) string {
	isNext := func(a, b state.TopicPartition) bool { return b.Topic == a.Topic && b.Partition == a.Partition+1 }
	var parts []string // Each part starts with its separator, such as "orders 0-2", ",5" and "; audit 1".
	previousTopic := ""
	for i, run := range splitIntoRuns(list, isNext) {
		first, last := run[0], run[len(run)-1]
		numbers := strconv.Itoa(int(first.Partition))
		if len(run) > 1 {
			numbers += "-" + strconv.Itoa(int(last.Partition))
		}
		switch {
		case i == 0:
			parts = append(parts, quoteIfNeeded(first.Topic)+" "+numbers)
		case first.Topic == previousTopic:
			parts = append(parts, ","+numbers)
		default:
			parts = append(parts, "; "+quoteIfNeeded(first.Topic)+" "+numbers)
		}
		previousTopic = first.Topic
	}
	if len(parts) > foldRanges && !t.Full {
		parts = append(parts[:foldRanges], " …")
	}
	if len(parts) == 0 {
		return "-"
	}
	return strings.Join(parts, "")
}
