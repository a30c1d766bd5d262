package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"ballast/cmd/ballast/internal/check"
	"ballast/internal/phrase"
)

// Check writes why a check fails, and who takes over the leaders, and then the verdict.
func Check(w io.Writer, r *check.Report, o Options) error {
	return write(w, o, func(t *text) {
		t.briefNotices(r.Findings)
		for _, f := range r.Reasons {
			t.finding(red, "", f)
		}
		for _, f := range r.Warnings {
			t.finding(yellow, "Warning: ", f)
		}
		reasons := phrase.Count(len(r.Reasons), "reason")
		t.leaderChanges(r.Leaders)
		if p := r.Busiest; p != nil {
			t.wrapped("", fmt.Sprintf("The busiest would be broker %d, which would send %s.", p.Broker, perSecond(p.NetworkOut)))
			t.blank()
		}
		switch stops := len(r.Without) > 0; {
		case r.OK && stops:
			t.paragraph(green, "Safe to stop "+phrase.Brokers(r.Without)+".")
		case r.OK && slices.ContainsFunc(r.Warnings, func(f check.Finding) bool { return f.Code == check.Accepted }):
			t.paragraph(green, "Healthy, except for the accepted partitions.")
		case r.OK:
			t.paragraph(green, "Healthy: every partition has a leader and takes acks=all writes.")
		case stops:
			t.paragraph(boldRed, "Not safe to stop "+phrase.Brokers(r.Without)+": "+reasons+".")
		default:
			t.paragraph(boldRed, "Not healthy: "+reasons+".")
		}
	})
}

func (t *text) finding(colour style, prefix string, f check.Finding) {
	t.painted(colour, "", "  ", prefix+f.Summary)
	if len(f.Partitions) > 0 {
		t.wrapped("  ", t.list(partitionNames(f.Partitions)))
	}
	if f.Detail != "" {
		t.wrapped("  ", f.Detail)
	}
	t.blank()
}

// leaderChanges writes the brokers that take over partitions, the busiest first.
func (t *text) leaderChanges(changes []check.LeaderChange) {
	if len(changes) == 0 {
		return
	}
	busiest := slices.SortedStableFunc(slices.Values(changes), func(a, b check.LeaderChange) int { return cmp.Compare(b.After, a.After) })
	n := t.shownCount(len(busiest), foldItems)
	type row = check.LeaderChange
	var rows table
	addColumn(&rows, busiest[:n], right("broker"), func(b row) any { return int32(b.Broker) })
	addColumn(&rows, busiest[:n], left("rack"), func(b row) any { return quoteIfNeeded(b.Rack) })
	addColumn(&rows, busiest[:n], left("leaders"), func(b row) any { return arrowInt(b.Before, b.After) })
	if busiest[0].OutAfter != nil {
		addColumn(&rows, busiest[:n], left("sends"), func(b row) any { return arrow(perSecond(*b.OutBefore), perSecond(*b.OutAfter)) })
	}
	t.line("These brokers would take over:")
	t.table("  ", rows)
	t.folded("  ", len(busiest)-n, "broker")
	t.blank()
}
