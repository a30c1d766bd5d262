package render

import (
	"fmt"
	"io"
	"strings"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/planner"
)

// Explanation writes the result of `ballast plan -explain`: why the plan places the replicas of a partition as
// it does.
func Explanation(w io.Writer, e *planner.Explanation, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		reasons := make([]string, len(e.Reasons))
		for i, r := range e.Reasons {
			reasons[i] = reasonWord(r)
		}
		why := ""
		if len(reasons) > 0 {
			why = "  (" + strings.Join(reasons, ", ") + ")"
		}
		before := replicaList(t, e.Before, e.After, layout.Red)  // Removed brokers are red.
		after := replicaList(t, e.After, e.Before, layout.Green) // Added brokers are green.
		t.Line("%s: %s -> %s%s", partitionName(e.Topic, e.Partition), before, after, why)
		t.Blank()
		if e.Serves != "" {
			t.Line("This change improves the balance of %s.", e.Serves.Describe())
			t.Blank()
		}
		for _, d := range e.Failed {
			writeNotice(t, d)
		}
		if len(e.Rules) > 0 {
			t.Line("Rules:")
			for _, r := range e.Rules {
				t.Wrapped("  - ", r)
			}
			t.Blank()
		}
		for _, r := range e.Replicas {
			writeExplained(t, r)
		}
	})
}

// writeExplained writes why one broker gets a replica, and why each other broker does not.
func writeExplained(t *layout.Writer, r planner.ExplainedReplica) {
	origin := "new"
	if r.Kept {
		origin = "kept"
	}
	t.Line("%s", t.Paint(layout.Bold, fmt.Sprintf("Broker %d%s, %s", r.Broker, inRack(r.Rack), origin)))
	t.Wrapped("  ", r.Why)
	n := t.ShownCount(len(r.Others), layout.FoldItems)
	for _, a := range r.Others[:n] {
		t.Wrapped(fmt.Sprintf("  broker %d%s instead: ", a.Broker, inRack(a.Rack)), a.Verdict)
	}
	t.Folded("  ", len(r.Others)-n, "broker")
	t.Blank()
}

func inRack(rack string) string {
	if rack == "" {
		return ""
	}
	return " in " + quoteIfNeeded(rack)
}
