package render

import (
	"fmt"
	"io"
	"strings"

	"ballast/planner"
)

// Explanation writes why a plan places the replicas of a partition as it does.
func Explanation(w io.Writer, e *planner.Explanation, o Options) error {
	return write(w, o, func(t *text) {
		reasons := make([]string, len(e.Reasons))
		for i, r := range e.Reasons {
			reasons[i] = reasonWord(r)
		}
		why := ""
		if len(reasons) > 0 {
			why = "  (" + strings.Join(reasons, ", ") + ")"
		}
		t.line("%s: %s -> %s%s",
			partitionName(e.Topic, e.Partition), t.replicas(e.Before, e.After, "-", red), t.replicas(e.After, e.Before, "+", green), why)
		t.blank()
		if e.Serves != "" {
			t.line("This change serves the balance of %s.", e.Serves.Words())
			t.blank()
		}
		for _, d := range e.Failed {
			t.notice(d)
		}
		if len(e.Rules) > 0 {
			t.line("Rules:")
			for _, r := range e.Rules {
				t.wrapped("  - ", r)
			}
			t.blank()
		}
		for _, r := range e.Replicas {
			t.explained(r)
		}
	})
}

func (t *text) explained(r planner.ExplainedReplica) {
	kept := "new"
	if r.Kept {
		kept = "kept"
	}
	t.line("%s", t.paint(bold, fmt.Sprintf("Broker %d%s, %s", r.Broker, inRack(r.Rack), kept)))
	t.wrapped("  ", r.Why)
	n := t.shownCount(len(r.Others), foldItems)
	for _, a := range r.Others[:n] {
		t.wrapped(fmt.Sprintf("  broker %d%s instead: ", a.Broker, inRack(a.Rack)), a.Verdict)
	}
	t.folded("  ", len(r.Others)-n, "broker")
	t.blank()
}

func inRack(rack string) string {
	if rack == "" {
		return ""
	}
	return " in " + quoteIfNeeded(rack)
}
