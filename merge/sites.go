package merge

import (
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/findings"
	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// The site blocks are part of the placement rules of topics. If they group racks differently, the merge
// follows these rules again. A new rack or site alone starts nothing, just as a new broker starts
// nothing. Its brokers can join after the snapshot was taken, so the review could not show the copies.

// followsSites reports whether a topic's rules move replicas to make sites even.
func followsSites(r *config.Replicas) bool {
	return r.PerRack == nil && r.RackSpread != config.SpreadKeep && r.RackSpread != config.SpreadNone
}

// regroups reports whether sites are introduced or removed, or a rack changes its site.
func regroups(before, after config.Sites) bool {
	if len(before) == 0 || len(after) == 0 {
		return len(before) != len(after)
	}
	return slices.ContainsFunc(before, func(site config.Site) bool {
		return slices.ContainsFunc(site.Racks, func(rack string) bool {
			now := after.Of(rack)
			return now != "" && now != site.Name
		})
	})
}

// checkSites compares changed site blocks with the snapshot. A rack in no site fails the review even if
// this merge places nothing, because it would stop all later ones that do.
func (r *reviewer) checkSites() {
	before, after := r.base.Sites, r.head.Sites
	if asJSON(before) == asJSON(after) || r.head.Cluster.Hosted {
		return
	}
	for _, f := range findings.BrokersWithoutSite(&r.head.Desired, r.live) {
		d := f.Warning()
		d.Severity = diag.SeverityError
		if !slices.ContainsFunc(r.plan.Diagnostics, func(other diag.Diagnostic) bool { return other.Summary == d.Summary }) {
			r.plan.Diagnostics = append(r.plan.Diagnostics, d)
		}
	}
	var racks []string
	for _, site := range after {
		racks = append(racks, site.Racks...)
	}
	if !regroups(before, after) {
		if added := lists.Filter(racks, func(rack string) bool { return before.Of(rack) == "" }); len(added) > 0 {
			r.warn("", "racks_added", "The merge moves no replicas to "+phrase.NounAndList("rack", "%q", added),
				"Later changes can use new racks. To spread existing topics there, run `"+phrase.ApplyCommand+"` once their brokers have joined.")
		}
		return
	}
	inSnapshot := map[string]bool{}
	for _, b := range r.live.Brokers {
		inSnapshot[b.Rack] = true
	}
	if missing := lists.Filter(racks, func(rack string) bool { return !inSnapshot[rack] }); len(missing) > 0 && len(r.live.Topics) > 0 {
		r.warn("", "racks_not_reviewed", "The snapshot has no brokers in "+phrase.NounAndList("rack", "%q", missing),
			"If some join before the merge, it can copy more than this review shows. Add such racks in a later pull request.")
	}
}
