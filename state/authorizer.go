package state

import (
	"net/netip"
	"slices"

	"ballast/internal/lists"
)

// Authorizer decides requests as Kafka's class StandardAuthorizerData does. TestAuthorizerOnRealKafka compares the two.
// It ignores super users, because brokers do not report them.
type Authorizer struct {
	byResource map[Resource][]ACL
}

// NewAuthorizer indexes ACLs in any order.
func NewAuthorizer(acls []ACL) *Authorizer {
	a := &Authorizer{byResource: map[Resource][]ACL{}}
	for _, acl := range acls {
		a.byResource[acl.Resource] = append(a.byResource[acl.Resource], acl)
	}
	return a
}

// ResourceACLs are all ACLs that apply to one resource.
type ResourceACLs []ACL

// On returns the ACLs that cover a whole resource. For the topic "pay", these are the ACLs on "*", on the name "pay",
// and on the prefixes "p", "pa" and "pay". If r is a prefix or the wildcard, an ACL must cover all names that r
// matches. So the prefix "pay" does not get the ACLs on the name "pay", and the wildcard gets only the ACLs on "*".
func (a *Authorizer) On(r Resource) ResourceACLs {
	acls := slices.Clone(a.byResource[Resource{Kind: r.Kind, Name: Wildcard}])
	name, isPrefix := r.Prefix()
	if !isPrefix {
		acls = append(acls, a.byResource[r]...)
	}
	for length := 1; length <= len(name); length++ {
		prefix := Resource{Kind: r.Kind, Name: name[:length], Prefixed: true}
		acls = append(acls, a.byResource[prefix]...)
	}
	return acls
}

// Attempt is an operation that a client asks for.
type Attempt struct {
	// Principal is the client's principal. Use AnyUser to ask about a principal that no ACL names.
	Principal string
	// Host is the client's address, or a range of them. Use Wildcard to ask about an address that no ACL names.
	Host      string
	Operation Operation
}

// Attempt returns an attempt with the rule's principal, host and operation.
func (a ACL) Attempt() Attempt {
	return Attempt{Principal: a.Principal, Host: a.Host, Operation: a.Operation}
}

// Matches reports whether the rule applies to an attempt on the rule's resource. An ALLOW rule also covers implied
// operations, such as Describe for Read. A DENY rule does not.
func (a ACL) Matches(try Attempt) bool {
	if a.Principal != try.Principal && a.Principal != AnyUser {
		return false
	}
	matchesHost := a.Host == try.Host || a.Host == Wildcard || isInRange(try.Host, a.Host)
	if !matchesHost {
		return false
	}
	if a.Deny {
		return a.Operation == try.Operation || a.Operation == OpAll
	}
	return a.Operation.includes(try.Operation)
}

// isInRange reports whether an address, or a whole range, is within a range such as "10.0.0.0/8". Kafka 4.4 accepts
// such a range as the host of an ACL. In releases that compare hosts as text, a range matches no client.
func isInRange(host, network string) bool {
	outer, err := netip.ParsePrefix(network)
	if err != nil {
		return false
	}
	if inner, err := netip.ParsePrefix(host); err == nil {
		return inner.Bits() >= outer.Bits() && outer.Contains(inner.Addr())
	}
	address, err := netip.ParseAddr(host)
	return err == nil && outer.Contains(address)
}

// Verdict is the authorizer's answer to an attempt.
type Verdict string

// The verdicts.
const (
	Allowed Verdict = "allowed"
	Denied  Verdict = "denied"
	// Unprotected means that the resource has no ACL, so allow.everyone.if.no.acl.found decides.
	Unprotected Verdict = "unprotected"
)

// Decide returns the verdict on an attempt. A DENY rule wins over every ALLOW rule.
func (acls ResourceACLs) Decide(try Attempt) Verdict {
	if len(acls) == 0 {
		return Unprotected
	}
	verdict := Denied
	for _, acl := range acls {
		if !acl.Matches(try) {
			continue
		}
		if acl.Deny {
			return Denied
		}
		verdict = Allowed
	}
	return verdict
}

// Allow reports whether the ACLs allow a principal an operation from at least one host. It is false if there are
// no ACLs.
//
// Only the hosts that the rules name need to be tried. For example, one rule allows the host "*", and another denies
// 10.0.0.1. The attempt from "*" stands for an address that no rule names, and is allowed.
func (acls ResourceACLs) Allow(principal string, op Operation) bool {
	return slices.ContainsFunc(acls, func(acl ACL) bool { return acls.takesEffect(acl, principal, op) })
}

// Principals returns the principals that have an ALLOW rule for an operation, unless a DENY rule overrides that rule.
// The result is sorted and never nil.
func (acls ResourceACLs) Principals(op Operation) []string {
	effective := lists.Filter(acls, func(acl ACL) bool { return acls.takesEffect(acl, acl.Principal, op) })
	principals := lists.Map(effective, func(acl ACL) string { return acl.Principal })
	return NotNil(lists.SortedUnique(principals))
}

// NamedPrincipals is like Principals, but ignores grants on the resource name "*". Such a grant does not show that the
// principal uses this resource.
func (acls ResourceACLs) NamedPrincipals(op Operation) []string {
	isDenialOrNamed := func(acl ACL) bool { return acl.Deny || acl.Name != Wildcard }
	return ResourceACLs(lists.Filter(acls, isDenialOrNamed)).Principals(op)
}

// takesEffect reports whether a rule allows a principal an operation from the rule's own host, and no ACL denies that.
// It is always false for a DENY rule.
func (acls ResourceACLs) takesEffect(rule ACL, principal string, op Operation) bool {
	try := Attempt{Principal: principal, Host: rule.Host, Operation: op}
	return rule.Matches(try) && acls.Decide(try) == Allowed
}

// VitalPrincipals returns the principals that the brokers or ballast may be running as, sorted. Advice must never
// suggest retiring them.
func (a *Access) VitalPrincipals() []string {
	if a == nil {
		return nil
	}
	// Brokers need ClusterAction to replicate, so any principal with that right may be a broker.
	brokers := NewAuthorizer(a.ACLs).On(WholeCluster).Principals(OpClusterAction)
	return lists.SortedUnique(append(brokers, a.OwnPrincipals()...))
}
