package plans

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/state"
)

// This file finds out whether a change of ACLs locks somebody out, above all ballast itself.
// Brokers do not show super.users and allow.everyone.if.no.acl.found, so the checks rely on the
// ACLs alone.

// WhyACLsCannotChange returns the code, the summary and the advice of an error if ballast cannot
// change the cluster's ACLs. All three are "" if it can.
func WhyACLsCannotChange(live *state.Access) (code, summary, advice string) {
	switch {
	case !live.Authorizer:
		return "no_authorizer", "The cluster has no authorizer, so it cannot have ACLs",
			"Set authorizer.class.name on all brokers and controllers, or remove the principal blocks."
	case live.Unreadable != "":
		return "acls_unreadable", "The ACLs could not be read: " + live.Unreadable,
			"Check the rights of ballast's principal, or remove the principal blocks."
	}
	return "", "", ""
}

// Unprotected has the sorted names of the existing topics and groups that no ACL covers. The cluster resource
// can be among them too. With allow.everyone.if.no.acl.found, everybody can use such a resource. Its first
// ACL then locks out all other principals.
type Unprotected map[state.ResourceKind][]string

// FindUnprotected returns the resources that no ACL covers. The snapshot's ACLs must be known.
func FindUnprotected(s *state.Snapshot) Unprotected {
	hasACL := map[state.Resource]bool{}
	for _, acl := range s.ACLs() {
		name, isPrefix := acl.Prefix()
		hasACL[state.Resource{Kind: acl.Kind, Name: name, Prefixed: isPrefix}] = true
	}
	found := Unprotected{}
	check := func(kind state.ResourceKind, name string) {
		protected := hasACL[state.Resource{Kind: kind, Name: name}]
		for end := 0; end <= len(name) && !protected; end++ {
			protected = hasACL[state.Resource{Kind: kind, Name: name[:end], Prefixed: true}]
		}
		if !protected {
			found[kind] = append(found[kind], name)
		}
	}
	for i := range s.Topics {
		check(state.OnTopic, s.Topics[i].Name)
	}
	for _, group := range s.Access.Groups {
		check(state.OnGroup, group)
	}
	check(state.OnCluster, state.WholeCluster.Name)
	return found
}

// Within returns the unprotected resources that r covers. r can be a name, a prefix or a wildcard.
func (u Unprotected) Within(r state.Resource) []state.Resource {
	prefix, _ := r.Prefix()
	start, _ := slices.BinarySearch(u[r.Kind], prefix)
	var covered []state.Resource
	for _, name := range u[r.Kind][start:] {
		one := state.Resource{Kind: r.Kind, Name: name}
		if !r.Covers(one) {
			break
		}
		covered = append(covered, one)
	}
	return covered
}

// Lockout is a change after which ballast lacks a right that it uses.
type Lockout struct {
	Change *AccessChange
	// Why names the lost right. It is a sentence without the final full stop.
	Why string
}

// LockoutAdvice says what to do about a Lockout.
const LockoutAdvice = "Remove that change, or first grant ballast's principal the right with kafka-acls."

// Lockouts returns the changes of a plan that take a right from ballast itself. The ACLs of
// the snapshot must be known.
func Lockouts(p *Plan, s *state.Snapshot) []Lockout {
	grants, revocations := ChangedACLs(p.Access)
	after := append(state.ACLsWithout(s.ACLs(), revocations), grants...)
	admins := s.Access.Admins()
	unprotected := FindUnprotected(s)
	var found []Lockout
	for _, principal := range s.Access.OwnPrincipals() {
		isAdmin := slices.Contains(admins, principal) || slices.Contains(admins, state.AnyUser)
		isForOthers := func(a state.ACL) bool { return a.Principal != principal && a.Principal != state.AnyUser }
		own := ownRights{
			principal:   principal,
			isAdmin:     isAdmin,
			needsACLs:   isAdmin && slices.Contains(s.Access.Reader, principal),
			journal:     p.Journal,
			unprotected: unprotected,
			after:       slices.DeleteFunc(slices.Clone(after), isForOthers),
		}
		for i := range p.Access {
			if why := own.describeLostRight(&p.Access[i]); why != "" {
				found = append(found, Lockout{Change: &p.Access[i], Why: why})
			}
		}
	}
	return found
}

// ownRights describes the rights of one principal that is known or suspected to be ballast's own.
type ownRights struct {
	principal string
	// isAdmin is true if an ACL lets the principal change ACLs.
	isAdmin bool
	// needsACLs is true if ballast logs in as the principal, and isAdmin is true. A super user would
	// not need that ACL, so the principal's rights probably depend on ACLs.
	needsACLs   bool
	journal     config.Journal
	unprotected Unprotected
	// after lists the ACLs that apply to the principal once the plan is applied.
	after []state.ACL
}

// describeLostRight returns a sentence about the first right that a change takes from the
// principal, or "" if it takes none. A change can do so by revoking an ALLOW rule, by adding a DENY
// rule, or by giving an unprotected resource its first ACL.
func (o *ownRights) describeLostRight(c *AccessChange) string {
	if c.Principal == o.principal || (c.Principal == state.AnyUser && o.needsACLs) {
		for _, revoked := range c.Revocations {
			for _, right := range o.missingRights(revoked) {
				if revoked.Allows(right.Operation, right.Resource) {
					return fmt.Sprintf("Without %s for %q, ballast as %q loses %s", revoked, c.Principal, o.principal, right)
				}
			}
		}
	}
	for _, granted := range c.Grants {
		if right, denied := o.deniedBy(granted); denied {
			return fmt.Sprintf("With %s for %q, ballast as %q loses %s", granted, c.Principal, o.principal, right)
		}
	}
	if !o.needsACLs {
		return ""
	}
	for _, granted := range c.Grants {
		for _, r := range o.unprotected.Within(granted.Resource) {
			if lacking := o.missingRights(state.ACL{Resource: r, Host: state.Wildcard}); len(lacking) > 0 {
				return fmt.Sprintf("Once %s has its first ACL, ballast as %q loses %s", r.Words(), o.principal, lacking[0])
			}
		}
	}
	return ""
}

// deniedBy returns a right that ballast uses and that a new rule denies. The host that ballast connects from
// is unknown, so a rule for ballast's principal counts regardless of its host.
func (o *ownRights) deniedBy(rule state.ACL) (right state.ACL, denied bool) {
	isForEverybody := rule.Principal == state.AnyUser && rule.Host == state.Wildcard && o.isAdmin
	if rule.Deny && (rule.Principal == o.principal || isForEverybody) {
		for _, right := range o.usedRights(rule.Resource) {
			if rule.Operation == state.OpAll || rule.Operation == right.Operation {
				return right, true
			}
		}
	}
	return state.ACL{}, false
}

// missingRights returns the rights that ballast uses on the rule's resource, but will not have
// after the plan. Only ACLs for all hosts, or for the rule's host, count as giving a right.
func (o *ownRights) missingRights(rule state.ACL) []state.ACL {
	return slices.DeleteFunc(o.usedRights(rule.Resource), func(right state.ACL) bool {
		return slices.ContainsFunc(o.after, func(a state.ACL) bool {
			return a.Allows(right.Operation, right.Resource) && (a.Host == state.Wildcard || a.Host == rule.Host)
		})
	})
}

// usedRights returns the rights that ballast uses on the resources that the given name, prefix or wildcard
// covers. docs/operations.md lists them for users.
func (o *ownRights) usedRights(within state.Resource) (rights []state.ACL) {
	need := func(r state.Resource, operations ...state.Operation) {
		for _, op := range operations {
			if within.Covers(r) {
				rights = append(rights, state.ACL{Resource: r, Operation: op, Host: state.Wildcard})
			}
		}
	}
	need(state.WholeCluster, state.OpAlter, state.OpDescribe, state.OpDescribeConfigs, state.OpAlterConfigs)
	if within.Kind == state.OnTopic {
		need(within, state.OpDescribe, state.OpDescribeConfigs, state.OpAlterConfigs, state.OpAlter, state.OpCreate, state.OpDelete)
	}
	if o.journal.Backend == config.KafkaJournal {
		need(state.Resource{Kind: state.OnTopic, Name: o.journal.Topic}, state.OpRead, state.OpWrite)
		need(state.Resource{Kind: state.OnGroup, Name: o.journal.Topic}, state.OpRead)
	}
	return rights
}
