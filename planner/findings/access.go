package findings

import (
	"fmt"
	"slices"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file names the changes of ACLs that do more or less than they seem to. plans.Lockouts checks the effects for the
// brokers and for ballast.

// diagnoseAccess compares who can do what before and after a plan. c.live is the cluster before the plan, and
// c.snapshot is the cluster after it.
func diagnoseAccess(c *cluster, p *plans.Plan) []Finding {
	if c.live.Access == nil || len(p.Access) == 0 {
		return nil
	}
	t := plans.NewAccessTransition(p, c.live)
	found := slices.Concat(firstACLs(c, t), lastACLs(c, t))
	own := c.live.Access.OwnPrincipals()
	for i := range p.Access {
		found = append(found, remainingAccess(t, &p.Access[i])...)
		if !slices.Contains(own, p.Access[i].Principal) {
			found = append(found, wideGrants(t, &p.Access[i])...)
		}
	}
	return found
}

// firstACLs warns of the resources that get their first ACL. If the cluster allows access by default, other clients
// lose access to them. A first ACL is normal for a new topic, so a new topic counts only if the cluster may allow
// access by default.
func firstACLs(c *cluster, t *plans.AccessTransition) []Finding {
	mayAllowByDefault := t.SeemsOpen || len(c.live.ACLs()) == 0 // Without any ACL, clients can only rely on the default.
	// A changed ACL applies to each of t.Resources. If a resource had no ACL before, that change adds one.
	closed := lists.Filter(t.Resources, func(r state.Resource) bool {
		getsFirstACL := len(t.Before.On(r)) == 0 && exists(c.snapshot, r)
		return getsFirstACL && (mayAllowByDefault || exists(c.live, r))
	})
	if len(closed) == 0 {
		return nil
	}
	isOfCluster := closed[0] == state.WholeCluster // If the cluster is among the resources, it comes first.
	return aboutAccess("first_acl", t.Cause(closed[0]), "This plan adds the first ACL to "+resourceList(closed),
		"If the brokers have allow.everyone.if.no.acl.found=true, "+
			"the first ACL locks out all other clients, including ballast. Only super users are exempt.",
		sentenceIf(isOfCluster, "Brokers that are left without ClusterAction take all partitions offline."),
		"Declare every principal that needs access.")
}

// lastACLs names the resources that lose their last ACL. If the cluster allows access by default, anybody can use them.
func lastACLs(c *cluster, t *plans.AccessTransition) []Finding {
	// A changed ACL applies to each of t.Resources. If a resource has no ACL afterwards, that change removes one.
	opened := lists.Filter(t.Resources, func(r state.Resource) bool {
		losesLastACL := len(t.After.On(r)) == 0 && exists(c.snapshot, r)
		if r.Kind == state.OnGroup { // A group is named only if the cluster seems to allow access by default.
			return losesLastACL && t.SeemsOpen
		}
		return losesLastACL
	})
	if len(opened) == 0 {
		return nil
	}
	return aboutAccess("last_acl", t.Cause(opened[0]), "This plan removes the last ACL of "+resourceList(opened),
		"Without any ACL, everybody has full access, unless the brokers have allow.everyone.if.no.acl.found=false.",
		sentenceIf(t.SeemsOpen, "That setting seems to be true here, because clients are using resources that have no ACLs."),
		"To keep access restricted, keep one ACL, such as a grant to ballast's principal.")
}

// wideGrants names new access for everybody, or to every topic. Such access can be an accident: "${var.prefix}*"
// matches every topic if the variable is empty.
func wideGrants(t *plans.AccessTransition, change *plans.AccessChange) []Finding {
	allTopics := state.Resource{Kind: state.OnTopic, Name: state.Wildcard}
	wide := lists.Filter(change.Grants, func(acl state.ACL) bool {
		onlyDescribes := acl.Operation == state.OpDescribe || acl.Operation == state.OpDescribeConfigs
		isWide := acl.Principal == state.AnyUser || acl.Resource == allTopics
		if !isWide || onlyDescribes {
			return false
		}
		return !isAllowed(t.Before, acl) && isAllowed(t.After, acl)
	})
	if len(wide) == 0 {
		return nil
	}
	if change.Principal == state.AnyUser {
		return aboutAccess("wide_access", change, "Everybody who can connect gets "+phrase.List("%s", wide),
			`"User:*" also matches clients that do not log in. If you can, name the principals instead.`)
	}
	operations := lists.SortedUnique(lists.Map(wide, func(acl state.ACL) string { return string(acl.Operation) }))
	summary := fmt.Sprintf("Principal %q gets %s on every topic", change.Principal, phrase.List("%s", operations))
	return aboutAccess("wide_access", change, summary,
		"That includes Kafka's internal topics and ballast's journal. To limit the access, put a prefix before the *.")
}

// remainingAccess names the revocations that have no effect, because an existing ACL allows the same access.
// An ACL that the same plan adds does not count.
func remainingAccess(t *plans.AccessTransition, change *plans.AccessChange) []Finding {
	var kept []state.ACL
	var reasons []string
	for _, revoked := range change.Revocations {
		if revoked.Deny {
			continue
		}
		before, after := t.Before.On(revoked.Resource), t.After.On(revoked.Resource)
		i := slices.IndexFunc(after, func(other state.ACL) bool {
			return stillGrants(t.After, other, revoked) && slices.Contains(before, other)
		})
		if i >= 0 {
			kept = append(kept, revoked)
			reasons = append(reasons, fmt.Sprintf("%q has %s", after[i].Principal, after[i]))
		}
	}
	if len(kept) == 0 {
		return nil
	}
	summary := fmt.Sprintf("Principal %q keeps %s through another ACL", change.Principal, phrase.List("%s", kept))
	return aboutAccess("principal_keeps_access", change, summary,
		phrase.List("%s", lists.SortedUnique(reasons))+". To end the access, remove that ACL, too.")
}

// stillGrants reports whether another ACL on the same resource still grants the revoked access, at least from one host.
func stillGrants(after *state.Authorizer, other, revoked state.ACL) bool {
	if other.Matches(revoked.Attempt()) && isAllowed(after, revoked) {
		return true
	}
	// A part of the access may remain. For example, host "*" is revoked, and the other ACL names host 10.0.0.1.
	fromOtherHost := revoked
	fromOtherHost.Host = other.Host
	attempt := fromOtherHost.Attempt()
	revokedCoversOtherHost := revoked.Matches(attempt) // The principal and the operation are the same.
	hostsOverlap := other.Host == state.Wildcard || revokedCoversOtherHost
	return hostsOverlap && other.Matches(attempt) && isAllowed(after, fromOtherHost)
}

// isAllowed reports whether an authorizer allows what a rule names.
func isAllowed(a *state.Authorizer, rule state.ACL) bool {
	return a.On(rule.Resource).Decide(rule.Attempt()) == state.Allowed
}

// exists reports whether a snapshot has a resource. Only topics are looked up, since plans create and delete no other
// resources.
func exists(s *state.Snapshot, r state.Resource) bool {
	return r.Kind != state.OnTopic || s.Topic(r.Name) != nil
}

func resourceList(resources []state.Resource) string {
	return phrase.List("%s", lists.Map(resources, state.Resource.Words))
}

// aboutAccess returns one finding that points to the block of a change.
func aboutAccess(code string, change *plans.AccessChange, summary string, detail ...string) []Finding {
	return []Finding{{
		Code:    code,
		Address: plans.AccessAddress(change.Grantee),
		Source:  change.Source,
		Summary: summary,
		Detail:  joinSentences(detail...),
	}}
}
