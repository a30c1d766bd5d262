package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/phrase"
	"ballast/workflow/report/check"
)

// Check writes the result of `ballast check`: the reasons for a failure, the brokers that would take over
// leaders, and the verdict.
func Check(w io.Writer, r *check.Report, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		writeBriefNotices(t, r.Findings) // These are other problems of the cluster, which do not affect the verdict.
		for _, f := range r.Reasons {
			writeFinding(t, layout.Red, "", f)
		}
		for _, f := range r.Warnings {
			writeFinding(t, layout.Yellow, "Warning: ", f)
		}
		writeLeaderChanges(t, r.Leaders)
		if p := r.Busiest; p != nil && p.NetworkOut >= idleTraffic {
			t.Wrapped("", fmt.Sprintf("The busiest would be broker %d, which would send %s.", p.Broker, perSecond(p.NetworkOut)))
			t.Blank()
		}
		problems := phrase.Count(len(r.Reasons), "problem")
		asksAboutRestart := len(r.Without) > 0 // Without lists the nodes that would stop.
		switch {
		case r.Removable:
			t.Paragraph(layout.Green, "Safe to restart or remove "+phrase.Brokers(r.Without)+".")
		case r.OK && asksAboutRestart:
			t.Paragraph(layout.Green, "Safe to restart "+phrase.Brokers(r.Without)+".")
		case r.OK && slices.ContainsFunc(r.Warnings, func(f check.Finding) bool { return f.Code == check.Accepted }):
			t.Paragraph(layout.Green, "Healthy, except for the accepted partitions.")
		case r.OK:
			t.Paragraph(layout.Green, "Healthy: every partition has a leader and accepts acks=all writes.")
		case asksAboutRestart:
			t.Paragraph(layout.BoldRed, "Not safe to restart "+phrase.Brokers(r.Without)+": "+problems+".")
		default:
			t.Paragraph(layout.BoldRed, "Not healthy: "+problems+".")
		}
	})
}

func writeFinding(t *layout.Writer, colour layout.Style, prefix string, f check.Finding) {
	t.Painted(colour, "", "  ", prefix+f.Summary)
	if len(f.Partitions) > 0 {
		t.Wrapped("  ", t.List(partitionNames(f.Partitions)))
	}
	if f.Detail != "" {
		t.Wrapped("  ", f.Detail)
	}
	t.Remedies("  ", f.Remedies...)
	t.Blank()
}

// writeLeaderChanges writes the brokers that take over partitions. Those that would lead the most come first.
func writeLeaderChanges(t *layout.Writer, changes []check.LeaderChange) {
	if len(changes) == 0 {
		return
	}
	mostLeadersFirst := func(a, b check.LeaderChange) int { return cmp.Compare(b.After, a.After) }
	sorted := slices.SortedStableFunc(slices.Values(changes), mostLeadersFirst)
	shown := sorted[:t.ShownCount(len(sorted), layout.FoldItems)]
	type row = check.LeaderChange
	var rows layout.Table
	layout.AddColumn(&rows, shown, layout.Right("broker"), func(b row) any { return int32(b.Broker) })
	layout.AddColumn(&rows, shown, layout.Left("rack"), func(b row) any { return quoteIfNeeded(b.Rack) })
	layout.AddColumn(&rows, shown, layout.Left("leaders"), func(b row) any { return arrowInt(b.Before, b.After) })
	// The column "sends" needs a broker with notable traffic. If one row has rates, then all rows have both OutBefore
	// and OutAfter, so these pointers are not nil.
	if slices.ContainsFunc(sorted, func(b row) bool { return valueOr(b.OutAfter, 0) >= idleTraffic }) {
		layout.AddColumn(&rows, shown,
			layout.Left("sends"), func(b row) any { return arrow(perSecond(*b.OutBefore), perSecond(*b.OutAfter)) })
	}
	t.Line("These brokers would take over as leaders:")
	t.Table("  ", rows)
	t.Folded("  ", len(sorted)-len(shown), "broker")
	t.Blank()
}
