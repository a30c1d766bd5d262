package planner

import (
	"fmt"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

// firstACLs holds back the ACLs that would close a topic or a group, while its clients would be left without a grant.
// See findings.OpenUse.
func firstACLs(c *clusterModel, p *plans.Plan, _ *state.Snapshot) (holds []plans.Hold) {
	open := findings.OpenUses(c.fullConfig, c.snapshot, p)
	if len(open) == 0 {
		return nil
	}
	g := closing{c.fullConfig, c.snapshot, p, plans.NewAccessTransition(p, c.snapshot)}
	unplanned := g.unplannedGrants()
	declared := state.NewAuthorizer(slices.Concat(withAccess(c.snapshot, p.Access).ACLs(), unplanned))
	var undeclared, ungranted, unread []findings.OpenUse
	for _, u := range open {
		switch {
		case !g.locksOut(u):
		case u.Missing != nil:
			unread = append(unread, u)
		case len(u.Grantees(declared)) > 0:
			ungranted = append(ungranted, u)
		default:
			undeclared = append(undeclared, u)
		}
	}
	if undeclared != nil {
		holds = append(holds, g.awaitBlocks(undeclared, open))
	}
	if ungranted != nil {
		holds = append(holds, g.awaitGrants(ungranted, state.NewAuthorizer(unplanned)))
	}
	if unread != nil {
		holds = append(holds, g.awaitFacts(unread))
	}
	return holds
}

// closing is a plan that can add the first ACL to a resource in use.
type closing struct {
	config *config.Desired
	live   *state.Snapshot
	plan   *plans.Plan
	acls   *plans.AccessTransition
}

func (g closing) locksOut(u findings.OpenUse) bool {
	return len(u.ClosedBy(g.acls.After)) > 0 && len(u.Grantees(g.acls.After)) == 0
}

// unplannedGrants returns the declared ACLs that the cluster and the plan both lack.
func (g closing) unplannedGrants() (missing []state.ACL) {
	for _, a := range g.config.Access(g.live.ACLs()) {
		if !a.Broken {
			missing = append(missing, a.Missing()...)
		}
	}
	planned, _ := plans.ChangedACLs(g.plan.Access)
	return state.ACLsWithout(missing, planned)
}

// addClosers adds the ACLs that close the resources of some uses to a hold, and sets its Why. The effect ends the
// summary.
func (g closing) addClosers(h *plans.Hold, uses []findings.OpenUse, code diag.Code, effect, detail string) {
	var closed []state.Resource
	for _, u := range uses {
		closed = append(closed, u.ClosedBy(g.acls.After)...)
	}
	isHeld := map[state.ACL]bool{}
	for _, same := range lists.GroupBy(closed, func(r state.Resource) state.Resource { return r }) {
		for _, acl := range g.acls.After.On(same[0]) {
			if !isHeld[acl] {
				isHeld[acl] = true
				h.Add(plans.ACLKey(acl), fmt.Sprintf("it is the first ACL of %s, and %s", same[0].Describe(), effect))
			}
		}
	}
	cause, names := g.acls.Cause(closed[0]), lists.SortedUnique(lists.Map(closed, state.Resource.Describe))
	h.Why = whyHeld(plans.AccessAddress(cause.Grantee), code, cause.Source,
		fmt.Sprintf("The first ACL of %s %s", phrase.Few("%s", names), effect), whyOpen(g.live.Access)+" "+detail)
	h.IsAlone = true // A revocation, or a grant that ends a lockout, must not wait with it.
}

const locksOutClients = "would lock out running clients"

// awaitBlocks returns the hold for the uses that no block grants. open has all open uses.
func (g closing) awaitBlocks(uses, open []findings.OpenUse) plans.Hold {
	h := plans.Hold{Until: plans.UntilEdit}
	g.addClosers(&h, uses, plans.FirstACL, locksOutClients,
		"If it is true, these clients work without an ACL, and would have no grant: "+describeUses(uses)+".")
	var hosts []string
	for _, u := range uses {
		hosts = append(hosts, u.DeniedHosts(g.acls.After)...)
	}
	if hosts != nil {
		h.Why.Detail += " Members run on " + phrase.List("%s", lists.SortedUnique(hosts)) + ", which the grants leave out."
	}
	h.Why.Remedies = []diag.Remedy{g.blocksFor(g.withNeighbors(uses, open)), g.consent(uses)}
	return h
}

// awaitGrants returns the hold for the uses whose grants are declared, but outside of the plan or held back.
func (g closing) awaitGrants(uses []findings.OpenUse, unplanned *state.Authorizer) plans.Hold {
	h := plans.Hold{Until: plans.UntilOperator}
	g.addClosers(&h, uses, plans.FirstACL, locksOutClients,
		"Your files have grants for "+describeUses(uses)+", but this plan lacks them.")
	var outside, closers []state.ACL
	for _, u := range uses {
		for _, r := range u.Resources() {
			outside = append(outside, lists.Filter(unplanned.On(r), func(acl state.ACL) bool {
				return acl.Allows(u.Operation(), r) && !g.plan.Scope.Held[plans.ACLKey(acl)]
			})...)
		}
		for _, r := range u.Open {
			closers = append(closers, g.acls.After.On(r)...)
		}
	}
	if outside == nil {
		h.Until = plans.UntilLater // Another hold says what the grants wait for.
		return h
	}
	targets := lists.Map(state.SortedACLs(outside, closers), func(acl state.ACL) string {
		return plans.AccessAddress(g.config.GranteeOf(acl)).Target()
	})
	command := phrase.ApplyCommand.With(phrase.TargetFlags(lists.SortedUnique(append(targets, g.plan.Targets...)))...)
	h.Why.Remedies = []diag.Remedy{{Purpose: "To grant them together", Command: command}}
	return h
}

// awaitFacts returns the hold for the uses that can be neither seen nor ruled out.
func (g closing) awaitFacts(uses []findings.OpenUse) plans.Hold {
	var missing []string
	for _, u := range uses {
		missing = append(missing, u.Missing...)
	}
	h := plans.Hold{Until: plans.UntilLater}
	g.addClosers(&h, uses, diag.ClientsUnknown, "may lock out clients that ballast cannot see",
		strings.Join(lists.SortedUnique(missing), " ")+" The ACL waits for a run that can read the clients.")
	h.Why.Remedies = []diag.Remedy{g.consent(uses)}
	return h
}

func describeUses(uses []findings.OpenUse) string {
	return findings.DescribeUses(lists.Map(uses, func(u findings.OpenUse) findings.Use { return u.Use }))
}

// consent returns the narrowest block that accepts the lockout of some uses.
func (g closing) consent(uses []findings.OpenUse) diag.Remedy {
	var topics []string
	for _, u := range uses {
		topics = append(topics, lists.Map(u.ClosedBy(g.acls.After), plans.TopicIn)...)
	}
	remedy := diag.Remedy{Purpose: "If the setting is false, or the clients may stop"}
	remedy.Declare, remedy.Notes = blockToIgnore(g.config, plans.FirstACL, topics)
	return remedy
}
