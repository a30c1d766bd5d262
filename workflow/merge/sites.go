package merge

import (
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/findings"
)

// This file handles changes of site blocks. Sites are part of the placement rules of topics, so a merge
// that groups racks differently applies those rules again.
//
// Adding a rack or a site moves nothing, just as adding a broker moves nothing. A merge should copy only
// what the pull request has shown. The new brokers may join later, so the pull request cannot show copies to them.

// followsSites reports whether a topic's rules spread its replicas evenly over the sites.
func followsSites(r *config.Replicas) bool {
	return r.PerRack == nil && r.RackSpread != config.SpreadKeep && r.RackSpread != config.SpreadNone
}

// regroupsRacks reports whether a configuration starts or stops using sites, or moves a rack to another
// site.
func regroupsRacks(before, after config.Sites) bool {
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

// checkSites adds errors and warnings to the plan if the site blocks have changed. A broker whose rack is
// in no site is an error even if this merge places no replicas, because it would make all later placements
// fail.
func (r *reviewer) checkSites() {
	before, after := r.base.Sites, r.head.Sites
	if asJSON(before) == asJSON(after) || r.head.Cluster.Hosted {
		return
	}
	for _, f := range findings.BrokersWithoutSite(&r.head.Desired, r.live) {
		d := f.Warning()
		d.Severity = diag.SeverityError
		isSame := func(other diag.Diagnostic) bool { return other.Summary == d.Summary }
		if !slices.ContainsFunc(r.plan.Diagnostics, isSame) {
			r.plan.Diagnostics = append(r.plan.Diagnostics, d)
		}
	}
	var racks []string
	for _, site := range after {
		racks = append(racks, site.Racks...)
	}
	if regroupsRacks(before, after) {
		r.warnOfRacksWithoutBrokers(racks)
	} else {
		r.warnOfAddedRacks(racks)
	}
}

// warnOfAddedRacks warns that the merge moves nothing to the racks that the base does not have.
func (r *reviewer) warnOfAddedRacks(racks []string) {
	added := lists.Filter(racks, func(rack string) bool { return r.base.Sites.Of(rack) == "" })
	if len(added) == 0 {
		return
	}
	summary := "The merge moves no replicas to " + phrase.NounAndList("rack", "%q", added)
	r.warn("", "racks_added", summary, "Later changes can use new racks.", diag.Remedy{
		Purpose: "To spread existing topics there once their brokers have joined, and to correct all other drift",
		Command: phrase.ApplyCommand,
	})
}

// warnOfRacksWithoutBrokers warns that the review cannot show the copies to racks that the snapshot does not have.
func (r *reviewer) warnOfRacksWithoutBrokers(racks []string) {
	inSnapshot := map[string]bool{}
	for _, b := range r.live.Brokers {
		inSnapshot[b.Rack] = true
	}
	missing := lists.Filter(racks, func(rack string) bool { return !inSnapshot[rack] })
	if len(missing) > 0 && len(r.live.Topics) > 0 {
		r.warn("", "racks_not_reviewed", "The snapshot has no brokers in "+phrase.NounAndList("rack", "%q", missing),
			"If some join before the merge, it can copy more than this review shows. "+
				"Add such racks in a later pull request.")
	}
}
