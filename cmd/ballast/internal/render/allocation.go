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

// figureFacts returns the figures that rate a placement, always in the same order. Counts of problems, such
// as replicas on dead brokers, have an empty text if they are 0.
func figureFacts(f *allocation.Figures) []layout.Fact {
	ifAny := func(n int) string {
		if n == 0 {
			return ""
		}
		return strconv.Itoa(n)
	}
	uneven := ""
	if f.UnevenRacks != nil {
		uneven = strconv.Itoa(*f.UnevenRacks)
	}
	return []layout.Fact{
		{Label: "replicas of the topic per broker", Text: rangeWords(&f.Replicas)},
		{Label: "leaders of the topic per broker", Text: rangeWords(&f.Leaders)},
		{Label: "largest excess over an even share", Text: fmt.Sprintf("%.1f", f.AboveShare)},
		{Label: "brokers without a replica", Text: strconv.Itoa(f.Unused)},
		{Label: "partitions spread unevenly over racks", Text: uneven},
		{Label: "replicas on dead brokers", Text: ifAny(f.Dead)},
		{Label: "replicas on draining brokers", Text: ifAny(f.Draining)},
		{Label: "replicas outside the topic's rules", Text: ifAny(f.Outside)},
		{Label: "replicas of all topics per broker", Text: rangeWords(f.AllReplicas)},
		{Label: "leaders of all topics per broker", Text: rangeWords(f.AllLeaders)},
	}
}

// writeFigures compares the figures of both placements in a table. A row such as "replicas on dead brokers" is left out
// if it is empty for both. Below the table, it sums up Kafka's random placements, if there are any.
func writeFigures(t *layout.Writer, d *allocation.Document) {
	if d.Kafka == nil && d.Ballast == nil {
		return
	}
	rows := layout.NewTable(layout.Left("across eligible brokers"), layout.Right("Kafka"), layout.Right("ballast"))
	none := &allocation.Figures{} // This supplies the row labels for an allocator that could not place the topic.
	kafkaFacts := figureFacts(cmp.Or(d.Kafka, none))
	ballastFacts := figureFacts(cmp.Or(d.Ballast, none))
	cell := func(f *allocation.Figures, text string) string {
		if f == nil { // This allocator could not place the topic.
			return "-"
		}
		if text == "" { // The row is shown because the other column has a value.
			return "0"
		}
		return text
	}
	for i := range kafkaFacts {
		kafkaText, ballastText := kafkaFacts[i].Text, ballastFacts[i].Text
		if kafkaText != "" || ballastText != "" {
			rows.Add(kafkaFacts[i].Label, cell(d.Kafka, kafkaText), cell(d.Ballast, ballastText))
		}
	}
	t.Table("  ", rows)
	t.Blank()
	if draws := d.Draws; draws != nil {
		t.Wrapped("", fmt.Sprintf("Kafka spread the leaders evenly in %s of %s. "+
			"In those placements, the highest leader count on a broker was %s, and the highest replica count was %s.",
			humanize.Comma(int64(draws.EvenLeaders)), phrase.Count(draws.Count, "random placement"),
			rangeWords(&draws.MostLeaders), rangeWords(&draws.MostReplicas)))
		t.Blank()
	}
}

// rangeWords returns "3" or "2 to 4", or "" for nil.
func rangeWords(s *allocation.Span) string {
	switch {
	case s == nil:
		return ""
	case s.Least == s.Most:
		return strconv.Itoa(s.Least)
	}
	return fmt.Sprintf("%d to %d", s.Least, s.Most)
}
