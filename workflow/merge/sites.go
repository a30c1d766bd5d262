package merge

import (
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/findings"
)

// This file handles pull requests that change site blocks. There are two kinds of change:
//
//   - Regrouping racks, such as moving rack e2 from site east to site west. The placement rules of topics then mean
//     something else, so the merge applies those rules again. That can copy replicas. Adding the first site blocks, or
//     removing the last, also counts as regrouping.
//   - Adding a rack or another site. The merge moves no replicas, because brokers can join the new rack between
//     the review and the merge. Copies to those brokers would then run although no review has shown them.

// followsSites reports whether regrouping racks can move a topic's replicas. That is so if the topic's rules spread
// the replicas evenly over the sites. Three rules do not:
//   - PerRack sets the number of replicas in each rack, whatever the rack's site is.
//   - SpreadKeep moves no replica because of its rack.
//   - SpreadNone ignores racks.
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
// fail. A hosted cluster is not checked, because it places its replicas itself.
func (r *reviewer) checkSites() {
	before, after := r.base.Sites, r.head.Sites
	if asJSON(before) == asJSON(after) || r.head.Cluster.Hosted {
		return
	}
	for _, f := range findings.BrokersWithoutSite(&r.head.Desired, r.live) {
		r.addErrorOnce(f)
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

// addErrorOnce adds a finding to the plan as an error, unless the plan has it already. The planner reports racks
// without a site too, but only for plans that need the sites.
func (r *reviewer) addErrorOnce(f findings.Finding) {
	d := f.Warning()
	d.Severity = diag.SeverityError
	isSame := func(other diag.Diagnostic) bool { return other.Summary == d.Summary }
	if !slices.ContainsFunc(r.plan.Diagnostics, isSame) {
		r.plan.Diagnostics = append(r.plan.Diagnostics, d)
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
	if len(r.live.Topics) == 0 {
		return // There is nothing to copy.
	}
	inSnapshot := map[string]bool{}
	for _, b := range r.live.Brokers {
		inSnapshot[b.Rack] = true
	}
	missing := lists.Filter(racks, func(rack string) bool { return !inSnapshot[rack] })
	if len(missing) > 0 {
		r.warn("", "racks_not_reviewed", "The snapshot has no brokers in "+phrase.NounAndList("rack", "%q", missing),
			"If some join before the merge, it can copy more than this review shows. "+
				"Add such racks in a later pull request.")
	}
}
