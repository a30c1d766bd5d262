package merge

import (
	"fmt"
	"slices"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
)

// checkLeaderRacks fails a pull request that adds an unknown rack to leaders.racks. A plan only warns of such a rack,
// since no replica moves for it. But the merge would count as applied, and the rule would never have an effect.
func (r *reviewer) checkLeaderRacks(changes []*change) {
	if len(r.live.Brokers) == 0 || r.head.Cluster.Hosted {
		return
	}
	var racks []string
	for _, b := range r.live.Brokers {
		if !b.Alive && b.Rack == "" && r.head.DeclaredBroker(b.ID).Rack == "" {
			return // This broker could be in any rack.
		}
		racks = append(racks, b.Rack)
	}
	for _, b := range r.head.Brokers {
		racks = append(racks, b.Rack)
	}
	racks = lists.Filter(lists.SortedUnique(racks), func(rack string) bool { return rack != "" })

	// One line of a defaults block can name a rack for many topics. A new topic that inherits an old line adds no name.
	type mention struct{ place, rack string }
	isOld, isReported := map[mention]bool{}, map[mention]bool{}
	for i := range r.head.Topics {
		t := &r.head.Topics[i]
		if old := r.base.Topic(t.Name); old != nil {
			for _, rack := range old.Leaders.Racks {
				isOld[mention{t.At("leaders.racks").Place(), rack}] = true
			}
		}
	}
	hasError := map[string]bool{}
	for _, c := range changes {
		t := r.head.Topic(topicOf(c.Key))
		if c.Field != plans.FieldLeaders || t == nil {
			continue
		}
		at := t.At("leaders.racks")
		for _, rack := range t.Leaders.Racks {
			m := mention{at.Place(), rack}
			if slices.Contains(racks, rack) || isOld[m] {
				continue
			}
			if !isReported[m] {
				r.plan.Diagnostics = append(r.plan.Diagnostics, diag.Diagnostic{
					Severity: diag.SeverityError, Code: "no_such_rack",
					Address: string(c.Address), Topic: t.Name, File: at.File, Line: at.Line,
					Summary: fmt.Sprintf("Unknown rack %q in leaders.racks", rack),
					Detail:  r.unknownRackAdvice(rack, racks),
				})
			}
			hasError[t.Name], isReported[m] = true, true
		}
	}
	r.plan.Diagnostics = slices.DeleteFunc(r.plan.Diagnostics, func(d diag.Diagnostic) bool {
		return hasError[d.Topic] && (d.Code == "rack_without_brokers" || d.Code == "leaders_no_replica")
	})
}

func (r *reviewer) unknownRackAdvice(rack string, racks []string) string {
	const ifNew = "If the rack is new, declare it in a broker block."
	switch {
	case r.head.Sites.Named(rack) != nil:
		return "That is a site: list its racks instead, or name it in leaders.sites."
	case len(racks) == 0:
		return "No broker has a rack. " + ifNew
	}
	return "The cluster's racks are " + phrase.List("%q", racks) + "." + phrase.DidYouMean(rack, racks) + " " + ifNew
}
