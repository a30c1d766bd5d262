package render

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/report/status"
)

// This file builds the tables of brokers that plans and status reports show.

// concernsBrokers reports whether the load of brokers matters to a plan's reader: the plan drains, repairs or balances,
// or it takes at least longPlanSeconds.
func concernsBrokers(p *plans.Plan) bool {
	for address := range p.Work() {
		if _, isBroker := address.Broker(); isBroker || address == plans.BalanceAddress {
			return true
		}
	}
	return p.Estimate.Seconds >= longPlanSeconds
}

// writeBrokers writes the table of the brokers that a plan changes. If there are too many, it shows those that
// change most, and adds a line with the highest usage of any broker.
func writeBrokers(t *layout.Writer, p *plans.Plan) {
	affected := slices.DeleteFunc(slices.Clone(p.Brokers), isUnaffected)
	if !p.MovesReplicasOrLeaders() || len(affected) == 0 {
		return
	}
	if !t.Full && !concernsBrokers(p) {
		return
	}
	shown := highest(affected, t.ShownCount(len(affected), layout.FoldBrokers), relativeChange)
	t.Line("Brokers:")
	t.Table("  ", brokerTable(shown))
	writeFoldedBrokers(t, len(affected)-len(shown), "with smaller changes")
	if n := len(p.Brokers) - len(affected); n > 0 {
		t.Line("  %s not affected", english.Plural(n, "broker is", "brokers are"))
	}
	if len(shown) < len(affected) {
		writeHighestUsage(t, p.Brokers)
	}
	writeUsageNote(t, planUsages(affected))
	t.Blank()
}

// relativeChange adds up the fractions by which a broker's bytes, replicas and leaders change. So a new or a drained
// broker ranks highest, even if it is small, or sizes are unknown.
func relativeChange(b plans.Broker) float64 {
	fractionChanged := func(before, after float64) float64 {
		larger := max(before, after, 1) // The 1 avoids a division by 0.
		return math.Abs(after-before) / larger
	}
	return fractionChanged(float64(b.Before.Bytes), float64(b.After.Bytes)) +
		fractionChanged(float64(b.Before.Replicas), float64(b.After.Replicas)) +
		fractionChanged(float64(b.Before.Leaders), float64(b.After.Leaders))
}

// writeFoldedBrokers writes that n brokers are left out. The last argument describes them, such as "with
// smaller changes".
func writeFoldedBrokers(t *layout.Writer, n int, which string) {
	if n > 0 {
		t.Line("  … %s %s; use -full to see all", more(n, "broker"), which)
	}
}

func isUnaffected(b plans.Broker) bool {
	before := loadOf(b.Before)
	sameLoad := before == loadOf(b.After) && before == loadOf(b.Peak)
	return sameLoad && reflect.DeepEqual(b.Before.Usage, b.After.Usage) && b.BytesIn+b.BytesOut == 0
}

// highest returns the n items with the highest weights. They keep the order that they have in the list.
func highest[T any](list []T, n int, weight func(T) float64) (out []T) {
	indexes := make([]int, len(list))
	for i := range indexes {
		indexes[i] = i
	}
	highestFirst := func(a, b int) int { return cmp.Compare(weight(list[b]), weight(list[a])) }
	slices.SortStableFunc(indexes, highestFirst)
	chosen := indexes[:n]
	slices.Sort(chosen)
	for _, i := range chosen {
		out = append(out, list[i])
	}
	return out
}

// writeHighestUsage writes the highest known disk use and traffic of any broker, before and after a plan.
func writeHighestUsage(t *layout.Writer, all []plans.Broker) {
	usagesBefore := lists.Map(all, func(b plans.Broker) state.Usage { return b.Before.Usage })
	usagesAfter := lists.Map(all, func(b plans.Broker) state.Usage { return b.After.Usage })
	var parts []string
	for _, m := range measures {
		before := slices.MaxFunc(usagesBefore, m.compare)
		after := slices.MaxFunc(usagesAfter, m.compare)
		if m.value(before) != nil {
			parts = append(parts, m.head+" "+arrow(m.text(before), m.text(after)))
		}
	}
	if len(parts) > 0 {
		t.Wrapped("  ", "Highest of all brokers: "+strings.Join(parts, ", "))
	}
}

// measure is a column that shows one figure of a state.Usage. The field head is the column's title, which
// includes the unit.
type measure struct {
	head      string
	isTraffic bool
	// value returns the figure in that unit, or nil if it is unknown.
	value func(state.Usage) *float64
}

var (
	diskUse = measure{
		head:  "disk %",
		value: func(u state.Usage) *float64 { return u.DiskPercent },
	}
	trafficIn = measure{
		head:      "in MB/s",
		isTraffic: true,
		value:     func(u state.Usage) *float64 { return megabytes(u.NetworkIn) },
	}
	trafficOut = measure{
		head:      "out MB/s",
		isTraffic: true,
		value:     func(u state.Usage) *float64 { return megabytes(u.NetworkOut) },
	}
	measures = []measure{diskUse, trafficIn, trafficOut}
)

func megabytes(bytes *int64) *float64 {
	if bytes == nil {
		return nil
	}
	return new(float64(*bytes) / 1e6)
}

// text returns the figure without its unit. Only traffic below 10 MB/s gets a decimal place, as in "2.5" but "25".
func (m measure) text(u state.Usage) string {
	v := m.value(u)
	if v == nil {
		return "unknown"
	}
	mark := approximately(m.isTraffic && u.Approximate)
	if m.isTraffic && *v != 0 {
		switch {
		case *v < 0.05: // It would be rounded to 0.0.
			return "<0.1"
		case *v < 9.95: // A higher rate is rounded to 10 or more.
			return fmt.Sprintf("%s%.1f", mark, *v)
		}
	}
	return fmt.Sprintf("%s%.0f", mark, *v)
}

// change returns a broker's figure before and after a plan, without its unit.
func (m measure) change(b plans.Broker) string {
	return arrow(m.text(b.Before.Usage), m.text(b.After.Usage))
}

// estimateMark precedes a figure that is an estimate.
const estimateMark = "~"

// approximately returns estimateMark for a figure that is an estimate, and "" otherwise.
func approximately(isEstimate bool) string {
	if isEstimate {
		return estimateMark
	}
	return ""
}

// compare orders two usages by this measure. Unknown values come first.
func (m measure) compare(a, b state.Usage) int {
	return cmp.Compare(valueOr(m.value(a), -1), valueOr(m.value(b), -1))
}

func valueOr[T any](v *T, otherwise T) T {
	if v == nil {
		return otherwise
	}
	return *v
}

// brokerTable returns the table of a plan's brokers. It leaves out the columns that would be empty for all
// brokers. A narrow terminal also hides Optional columns: Optional(6) first, and Optional(1) last.
func brokerTable(list []plans.Broker) (t layout.Table) {
	type row = plans.Broker
	anyRow := func(has func(row) bool) bool { return slices.ContainsFunc(list, has) }
	add := func(c layout.Column, cell func(row) any) { layout.AddColumn(&t, list, c, cell) }

	add(layout.Right("broker"), func(b row) any { return int32(b.ID) })
	if anyRow(func(b row) bool { return b.Site != "" }) {
		add(layout.Left("site").Optional(1), func(b row) any { return quoteIfNeeded(b.Site) })
	}
	add(layout.Left("rack").Optional(1), func(b row) any { return quoteIfNeeded(b.Rack) })
	add(layout.Left("replicas"), func(b row) any { return arrowInt(b.Before.Replicas, b.After.Replicas) })
	if anyRow(func(b row) bool { return b.Peak.Replicas > max(b.Before.Replicas, b.After.Replicas) }) {
		add(layout.Right("peak").Optional(5), func(b row) any { return b.Peak.Replicas })
	}
	add(layout.Left("leaders"), func(b row) any { return arrowInt(b.Before.Leaders, b.After.Leaders) })
	if anyRow(func(b row) bool { return b.Before.Bytes+b.After.Bytes > 0 }) {
		add(layout.Left("data").Optional(2), func(b row) any {
			return arrow(phrase.Bytes(b.Before.Bytes), phrase.Bytes(b.After.Bytes))
		})
	}
	if anyRow(func(b row) bool { return b.Peak.Bytes > max(b.Before.Bytes, b.After.Bytes) }) {
		add(layout.Right("peak").Optional(4), func(b row) any { return phrase.Bytes(b.Peak.Bytes) })
	}
	for _, m := range measures {
		if anyRow(func(b row) bool { return m.value(b.Before.Usage) != nil }) {
			column := layout.Left(m.head)
			if m.isTraffic {
				column = column.Optional(1)
			}
			add(column, func(b row) any { return m.change(b) })
		}
	}
	if anyRow(func(b row) bool { return b.BytesIn+b.BytesOut > 0 }) {
		receives, sends := transferColumns(list)
		add(receives, func(b row) any { return phrase.Bytes(b.BytesIn) })
		add(sends, func(b row) any { return phrase.Bytes(b.BytesOut) })
	}
	return t
}

// transferColumns returns the columns for the bytes that brokers receive and send during copies. The column
// with the highest value shows the bottleneck. So only the other column is Optional.
func transferColumns(list []plans.Broker) (receives, sends layout.Column) {
	var in, out int64
	for i := range list {
		in = max(in, list[i].BytesIn)
		out = max(out, list[i].BytesOut)
	}
	if out > in {
		return layout.Right("receives").Optional(3), layout.Right("sends")
	}
	return layout.Right("receives"), layout.Right("sends").Optional(6)
}

// writeStatusBrokers writes the brokers of a live cluster. If there are many, it writes those that
// are down or far from the average, such as a full, a new or a draining one.
func writeStatusBrokers(t *layout.Writer, all []status.Broker) {
	var average [4]float64 // the average of each of the loadFigures
	for _, b := range all {
		for i, v := range loadFigures(b) {
			average[i] += v / float64(len(all))
		}
	}
	largestDeviation := func(b status.Broker) (deviation float64) {
		if !b.Alive {
			return math.Inf(1)
		}
		for i, v := range loadFigures(b) {
			relativeDistance := math.Abs(v-average[i]) / max(1, average[i])
			deviation = max(deviation, relativeDistance)
		}
		return deviation
	}
	shown := highest(all, t.ShownCount(len(all), layout.FoldBrokers), largestDeviation)
	t.Table("  ", statusBrokerTable(shown))
	writeFoldedBrokers(t, len(all)-len(shown), "closer to the average")
	if lists.All(all, func(b status.Broker) bool { return b.NetworkIn == nil }) {
		t.Line("  %s", t.Paint(layout.Dim, "traffic is unknown"))
	}
	writeUsageNote(t, statusUsages(all))
	t.Blank()
}

func statusUsages(list []status.Broker) []state.Usage {
	return lists.Map(list, func(b status.Broker) state.Usage { return b.Usage })
}

func planUsages(list []plans.Broker) []state.Usage {
	return lists.Map(list, func(b plans.Broker) state.Usage { return b.Before.Usage })
}

func writeUsageNote(t *layout.Writer, usages []state.Usage) {
	if note := usageNote(usages); note != "" {
		t.Wrapped("  ", note)
	}
}

// usageNote returns the note on traffic that goes below a table of brokers, or "" if the table shows no
// traffic.
func usageNote(usages []state.Usage) string {
	firstWithTraffic := slices.IndexFunc(usages, func(u state.Usage) bool { return u.NetworkIn != nil })
	if firstWithTraffic < 0 {
		return ""
	}
	showsEstimate := func(u state.Usage) bool {
		return slices.ContainsFunc(measures, func(m measure) bool {
			return strings.HasPrefix(m.text(u), estimateMark)
		})
	}
	return trafficNote(usages[firstWithTraffic].Seconds, slices.ContainsFunc(usages, showsEstimate))
}

// trafficNote returns a sentence that says which period the traffic rates cover, or "" if that is unknown.
func trafficNote(seconds int64, hasApproximate bool) string {
	if seconds == 0 {
		return ""
	}
	note := "Traffic is averaged over the last " + formatSeconds(seconds) + "."
	if hasApproximate {
		note += " Rates with ~ are estimates."
	}
	return note
}

// loadFigures returns the figures that decide how far a broker is from the average. Unknown figures count as
// 0.
func loadFigures(b status.Broker) [4]float64 {
	return [4]float64{
		float64(valueOr(b.Bytes, 0)),
		valueOr(b.DiskPercent, 0),
		float64(valueOr(b.NetworkIn, 0)),
		float64(valueOr(b.NetworkOut, 0)),
	}
}

// statusBrokerTable returns the table of a live cluster's brokers.
func statusBrokerTable(list []status.Broker) (t layout.Table) {
	type row = status.Broker
	add := func(c layout.Column, cell func(row) any) { layout.AddColumn(&t, list, c, cell) }

	add(layout.Right("broker"), func(b row) any { return int32(b.ID) })
	if slices.ContainsFunc(list, func(b row) bool { return b.Site != "" }) {
		add(layout.Left("site"), func(b row) any { return quoteIfNeeded(b.Site) })
	}
	add(layout.Left("rack"), func(b row) any { return quoteIfNeeded(b.Rack) })
	if slices.ContainsFunc(list, func(b row) bool { return !b.Alive }) {
		add(layout.Left("state"), func(b row) any {
			if b.Alive {
				return "alive"
			}
			return "DOWN"
		})
	}
	add(layout.Right("replicas"), func(b row) any { return b.Replicas })
	add(layout.Right("leaders"), func(b row) any { return b.Leaders })
	add(layout.Right("data").Optional(1), func(b row) any { return sizeWords(b.Bytes) })
	add(layout.Right("free").Optional(2), func(b row) any { return sizeWords(freeBytes(b.LogDirs)) })
	for _, m := range measures {
		if slices.ContainsFunc(list, func(b row) bool { return m.value(b.Usage) != nil }) {
			add(layout.Right(m.head), func(b row) any { return m.text(b.Usage) })
		}
	}
	return t
}

// freeBytes returns the free space of all online log dirs, or nil if it is unknown.
func freeBytes(dirs []status.LogDir) (free *int64) {
	for _, d := range dirs {
		if d.Offline {
			continue
		}
		if d.UsableBytes == nil {
			return nil
		}
		free = new(valueOr(free, 0) + *d.UsableBytes)
	}
	return free
}

func sizeWords(bytes *int64) string {
	if bytes == nil {
		return "unknown"
	}
	return phrase.Bytes(*bytes)
}
