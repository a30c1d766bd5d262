package render

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"

	"ballast/cmd/ballast/internal/allocation"
	"ballast/cmd/ballast/internal/consumers"
	"ballast/internal/phrase"
	"ballast/planner/consumer"
	"ballast/state"
)

const (
	foldMembers = 24 // members of a group
	foldRanges  = 4  // ranges of partitions of a member
)

// Consumers writes which member of a group reads what, now and after a plan.
func Consumers(w io.Writer, d *consumers.Document, o Options) error {
	return write(w, o, func(t *text) {
		t.line("Cluster %s", quoteIfNeeded(d.ClusterID))
		t.resized(d)
		for _, u := range d.Unread {
			t.painted(yellow, "", "  ", fmt.Sprintf("Warning: broker %s did not return its consumer groups: %s", u.Name, u.Reason))
		}
		switch {
		case len(d.Groups) > 0:
		case d.Plan == "":
			t.line("No consumer groups found that you can describe.")
		case len(d.Topics) > 0:
			t.line("No consumer group that you can describe is affected.")
		}
		for i := range d.Groups {
			t.blank()
			t.group(&d.Groups[i])
		}
	})
}

// ConsumersMarkdown writes the same as a comment for a pull request.
func ConsumersMarkdown(w io.Writer, d *consumers.Document) error {
	var text bytes.Buffer
	if err := Consumers(&text, d, Options{Width: 120}); err != nil {
		return err
	}
	_, err := io.WriteString(w, "### Consumer groups\n\n"+fenced("text", text.String(), MarkdownLimit-100))
	return err
}

// resized writes the topics whose number of partitions the plan changes.
func (t *text) resized(d *consumers.Document) {
	switch {
	case d.Plan == "":
		t.line("No plan: this is what the next rebalance gives with the present topics.")
	case len(d.Topics) == 0 && len(d.Groups) == 0:
		t.line("The plan adds or deletes no partitions. To see a group anyway: -group NAME")
	case len(d.Topics) == 0:
		t.line("The plan adds or deletes no partitions.")
	default:
		t.line("The plan changes the partitions of:")
	}
	for _, x := range d.Topics {
		switch {
		case x.Before == 0:
			t.line("  %s: %d, new topic", quoteIfNeeded(x.Topic), x.After)
		case x.After == 0:
			t.line("  %s: %d, deleted", quoteIfNeeded(x.Topic), x.Before)
		default:
			t.line("  %s: %d -> %d", quoteIfNeeded(x.Topic), x.Before, x.After)
		}
	}
}

func (t *text) group(g *consumers.Group) {
	var parts []string
	for _, p := range []string{string(g.Type), g.State, g.Assignor} {
		if p != "" {
			parts = append(parts, quoteIfNeeded(p))
		}
	}
	if g.Error == "" {
		parts = append(parts, phrase.Count(len(g.Members), "member"))
	}
	t.line("%s", t.paint(bold, strings.TrimSuffix("Group "+strconv.Quote(g.Group)+": "+strings.Join(parts, ", "), ": ")))
	if g.Error != "" {
		t.wrapped("  ", "Cannot read this group: "+g.Error+".")
		return
	}
	if len(g.Forecasts) == 0 && g.Now != nil {
		t.presentMembers(g)
		t.line("  Now: %s.", spreadWords(*g.Now))
	}
	for i := range g.Forecasts {
		t.forecast(g, &g.Forecasts[i])
	}
	if len(g.Unassigned) > 0 {
		t.wrapped("  ", "Not read by any member: "+t.partitionRanges(g.Unassigned)+".")
	}
	if len(g.Missing) > 0 {
		t.wrapped("  ", "Subscribed topics that do not exist: "+t.list(g.Missing)+".")
	}
	for _, note := range g.Notes {
		t.wrapped("  ", note)
	}
	for _, a := range g.Advice {
		t.wrapped("  ", "Advice: "+a)
	}
}

func (t *text) forecast(g *consumers.Group, f *consumer.Forecast) {
	if !f.Own {
		t.line("  With assignor %s:", quoteIfNeeded(string(f.Assignor)))
	}
	t.forecastMembers(g, f.Members)
	t.line("  Now:   %s.", spreadWords(*g.Now))
	t.line("  After: %s.", spreadWords(f.After))
	colour := plain
	if len(f.Moved) > 0 {
		colour = yellow
	}
	changes := nonEmpty(countIfAny("%s", len(f.Added), "new partition"), countIfAny("%s removed", len(f.Gone), "partition"))
	moves := english.Plural(len(f.Moved), "partition moves", "partitions move") + " to another member"
	t.painted(colour, "  ", "  ", strings.Join(append([]string{moves}, changes...), ", ")+".")
	switch {
	case len(f.Moved)+len(f.Added)+len(f.Gone) == 0:
		t.line("  No member is affected.")
	case f.Assignor == "cooperative-sticky": // KIP-429
		t.line("  Only partitions that move pause during the rebalance (%s).", phrase.Count(f.Rebalances, "rebalance"))
	default:
		t.line("  All members pause during the rebalance, because this assignor is eager.")
	}
}

func spreadWords(s consumer.Spread) string {
	words := fmt.Sprintf("%s, %s per member",
		phrase.Count(s.Partitions, "partition"), rangeWords(&allocation.Span{Least: s.Least, Most: s.Most}))
	if s.Idle > 0 {
		words += ", " + english.Plural(s.Idle, "member is idle", "members are idle")
	}
	return words
}

// presentMembers writes what each member reads.
func (t *text) presentMembers(g *consumers.Group) {
	rows := newTable(left("member"), right("now"), left("reads now").optional(1))
	names := memberNames(g, t.Full)
	n := t.shownCount(len(g.Members), foldMembers)
	for _, m := range g.Members[:n] {
		rows.add(names[m.ID], len(m.Assigned), t.partitionRanges(m.Assigned))
	}
	t.table("  ", rows)
	t.folded("  ", len(g.Members)-n, "member")
}

// forecastMembers writes what each member reads now, and after the next rebalance.
func (t *text) forecastMembers(g *consumers.Group, changes []consumer.Change) {
	rows := newTable(
		left("member"), right("now"), right("after"), right("gains"), right("loses"),
		left("reads now").optional(2), left("reads after").optional(1),
	)
	names := memberNames(g, t.Full)
	n := t.shownCount(len(changes), foldMembers)
	for _, c := range changes[:n] {
		rows.add(names[c.ID], len(c.Before), len(c.After), len(c.Gained), len(c.Lost),
			t.partitionRanges(c.Before), t.partitionRanges(c.After))
	}
	t.table("  ", rows)
	t.folded("  ", len(changes)-n, "member")
}

// memberNames names static members by their instance id and others by their id,
// without most of its UUID.
func memberNames(g *consumers.Group, full bool) map[string]string {
	names := map[string]string{}
	for _, m := range g.Members {
		switch {
		case m.InstanceID != "":
			names[m.ID] = quoteIfNeeded(m.InstanceID) + " (static)"
		case full:
			names[m.ID] = quoteIfNeeded(m.ID)
		default:
			names[m.ID] = quoteIfNeeded(uuidEnd.ReplaceAllString(m.ID, "…"))
		}
	}
	return names
}

// uuidEnd matches a UUID at the end of a name, after its first 8 digits.
var uuidEnd = regexp.MustCompile(`(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// partitionRanges returns partitions by topic, with ranges: "orders 0-2,5; audit 1".
func (t *text) partitionRanges(list []state.TopicPartition) string {
	var parts []string
	for i := 0; i < len(list); {
		end := i + 1
		for end < len(list) && list[end].Topic == list[i].Topic && list[end].Partition == list[end-1].Partition+1 {
			end++
		}
		run := strconv.Itoa(int(list[i].Partition))
		if end-i > 1 {
			run += "-" + strconv.Itoa(int(list[end-1].Partition))
		}
		switch {
		case i == 0:
			run = quoteIfNeeded(list[i].Topic) + " " + run
		case list[i-1].Topic == list[i].Topic:
			run = "," + run
		default:
			run = "; " + quoteIfNeeded(list[i].Topic) + " " + run
		}
		parts = append(parts, run)
		i = end
	}
	if len(parts) > foldRanges && !t.Full {
		parts = append(parts[:foldRanges], " …")
	}
	if len(parts) == 0 {
		return "-"
	}
	return strings.Join(parts, "")
}
