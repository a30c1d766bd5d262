package render

import (
	"cmp"
	"fmt"
	"io"
	"strconv"

	"github.com/dustin/go-humanize"

	"ballast/calculators/allocation"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/phrase"
)

// Allocation writes the result of `ballast allocate`, which compares Kafka's placement of partitions with
// ballast's.
func Allocation(w io.Writer, d *allocation.Document, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		t.Line("%s", allocationTitle(d))
		t.Blank()
		writeAllocated(t, d)
		writeAllocatedBrokers(t, d)
		writeFigures(t, d)
		for _, note := range d.Notes {
			t.Wrapped("- ", note)
		}
	})
}

func allocationTitle(d *allocation.Document) string {
	racks := map[string]bool{}
	for _, b := range d.Brokers {
		racks[b.Rack] = true
	}
	delete(racks, "")
	onBrokers := phrase.Count(len(d.Brokers), "broker") + inRacks(len(racks))
	shape := phrase.Count(d.Partitions, "partition") + " of " + phrase.Count(d.RF, "replica")
	if topicExists := d.Existing > 0; topicExists {
		return fmt.Sprintf("Topic %q grows from %d to %s, on %s", d.Topic, d.Existing, shape, onBrokers)
	}
	return fmt.Sprintf("New topic %q: %s, on %s", d.Topic, shape, onBrokers)
}

// allocatorName returns the heading of Kafka's column, which names the allocator and its inputs.
func allocatorName(d *allocation.Document) string {
	// Kafka's striped allocator takes a random seed. The other allocator takes a start index and a shift.
	// So the document has either Seed, or both Start and Shift.
	if d.Seed != nil {
		return fmt.Sprintf("Kafka %s, seed %d", d.Allocator, *d.Seed)
	}
	return fmt.Sprintf("Kafka %s, start %d, shift %d", d.Allocator, *d.Start, *d.Shift)
}

// writeAllocated writes the replica list of each partition in both placements.
func writeAllocated(t *layout.Writer, d *allocation.Document) {
	n := t.ShownCount(len(d.Rows), layout.FoldPartitions)
	rows := layout.NewTable(layout.Right("partition"), layout.Left(allocatorName(d)), layout.Left("ballast"))
	for _, r := range d.Rows[:n] {
		rows.Add(r.Partition, brokerList(r.Kafka), brokerList(r.Ballast))
	}
	t.Table("  ", rows)
	t.Folded("  ", len(d.Rows)-n, "partition")
	t.Blank()
}

func brokerList[T any](list []T) string {
	if len(list) == 0 {
		return "-"
	}
	return fmt.Sprint(list)
}

// writeAllocatedBrokers writes how many replicas and leaders of the topic each broker gets in both placements.
func writeAllocatedBrokers(t *layout.Writer, d *allocation.Document) {
	n := t.ShownCount(len(d.Brokers), layout.FoldBrokers)
	rows := layout.NewTable(
		layout.Right("broker"), layout.Left("rack"), layout.Left("state"),
		layout.Right("Kafka: replicas"), layout.Right("leaders"), layout.Right("ballast: replicas"), layout.Right("leaders"),
	)
	for _, b := range d.Brokers[:n] {
		rows.Add(int32(b.ID), quoteIfNeeded(b.Rack), stateWord(b),
			b.Kafka.Replicas, b.Kafka.Leaders, b.Ballast.Replicas, b.Ballast.Leaders)
	}
	t.Table("  ", rows)
	t.Folded("  ", len(d.Brokers)-n, "broker")
	t.Blank()
}

func stateWord(b allocation.Broker) string {
	switch {
	case !b.Alive:
		return "DEAD"
	case b.Drain:
		return "draining"
	case !b.Eligible:
		return "not eligible"
	case b.Weight != 1:
		return fmt.Sprintf("weight %d", b.Weight)
	}
	return "alive"
}

// figureRow is a row of the table that compares the two placements.
type figureRow struct {
	label string
	// text returns the row's figure for one placement, or "" if there is nothing to report.
	text func(f *allocation.Figures) string
}

// figureRows are the figures that rate a placement, in the order of the table.
var figureRows = []figureRow{
	{"replicas of the topic per broker", func(f *allocation.Figures) string { return formatRange(&f.Replicas) }},
	{"leaders of the topic per broker", func(f *allocation.Figures) string { return formatRange(&f.Leaders) }},
	{"largest excess over an even share", func(f *allocation.Figures) string { return fmt.Sprintf("%.1f", f.AboveShare) }},
	{"brokers without a replica", func(f *allocation.Figures) string { return strconv.Itoa(f.Unused) }},
	{"partitions spread unevenly over racks", unevenRacksText},
	{"replicas on dead brokers", func(f *allocation.Figures) string { return problemCountText(f.Dead) }},
	{"replicas on draining brokers", func(f *allocation.Figures) string { return problemCountText(f.Draining) }},
	{"replicas outside the topic's rules", func(f *allocation.Figures) string { return problemCountText(f.Outside) }},
	{"replicas of all topics per broker", func(f *allocation.Figures) string { return formatRange(f.AllReplicas) }},
	{"leaders of all topics per broker", func(f *allocation.Figures) string { return formatRange(f.AllLeaders) }},
}

func unevenRacksText(f *allocation.Figures) string {
	if f.UnevenRacks == nil {
		return ""
	}
	return strconv.Itoa(*f.UnevenRacks)
}

// problemCountText returns a number of problems as text, or "" if there are none.
func problemCountText(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// hasText reports whether a placement has something to report in this row.
func (r figureRow) hasText(f *allocation.Figures) bool { return f != nil && r.text(f) != "" }

// cell returns what the table shows for a placement. f is nil if the allocator could not place the topic.
func (r figureRow) cell(f *allocation.Figures) string {
	if f == nil {
		return "-"
	}
	return cmp.Or(r.text(f), "0")
}

// writeFigures compares the figures of both placements in a table. It leaves out a row such as "replicas on dead
// brokers" if neither placement has anything to report there. Below the table, it sums up Kafka's random placements,
// if there are any.
func writeFigures(t *layout.Writer, d *allocation.Document) {
	if d.Kafka == nil && d.Ballast == nil {
		return
	}
	rows := layout.NewTable(layout.Left("across eligible brokers"), layout.Right("Kafka"), layout.Right("ballast"))
	for _, row := range figureRows {
		if row.hasText(d.Kafka) || row.hasText(d.Ballast) {
			rows.Add(row.label, row.cell(d.Kafka), row.cell(d.Ballast))
		}
	}
	t.Table("  ", rows)
	t.Blank()
	if draws := d.Draws; draws != nil {
		t.Wrapped("", fmt.Sprintf("Kafka spread the leaders evenly in %s of %s. "+
			"In those placements, the highest leader count on a broker was %s, and the highest replica count was %s.",
			humanize.Comma(int64(draws.EvenLeaders)), phrase.Count(draws.Count, "random placement"),
			formatRange(&draws.MostLeaders), formatRange(&draws.MostReplicas)))
		t.Blank()
	}
}

// formatRange returns "3" or "2 to 4", or "" for nil.
func formatRange(s *allocation.Span) string {
	switch {
	case s == nil:
		return ""
	case s.Least == s.Most:
		return strconv.Itoa(s.Least)
	}
	return fmt.Sprintf("%d to %d", s.Least, s.Most)
}
