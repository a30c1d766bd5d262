package state

import (
	"net/netip"
	"slices"
	"sync"

	"ballast/internal/lists"
)

// Authorizer decides requests as Kafka's class StandardAuthorizerData does. TestAuthorizerOnRealKafka compares the two.
// It ignores super users, because brokers do not report them.
type Authorizer struct {
	byResource map[Resource][]ACL
	// byPrincipal returns the ACLs of each principal. Most callers never need that index.
	byPrincipal func() map[string]*Authorizer
}

// NewAuthorizer indexes ACLs in any order. The caller must not change them afterwards.
func NewAuthorizer(acls []ACL) *Authorizer {
	a := &Authorizer{byResource: map[Resource][]ACL{}}
	for _, acl := range acls {
		a.byResource[acl.Resource] = append(a.byResource[acl.Resource], acl)
	}
	a.byPrincipal = sync.OnceValue(func() map[string]*Authorizer {
		index := map[string]*Authorizer{}
		for _, own := range lists.GroupBy(acls, func(acl ACL) string { return acl.Principal }) {
			index[own[0].Principal] = NewAuthorizer(own)
		}
		return index
	})
	return a
}

// ResourceACLs are all ACLs that apply to one resource.
type ResourceACLs []ACL

// On returns the ACLs that cover a whole resource. For the topic "pay", these are the ACLs on "*", on the name "pay",
// and on the prefixes "p", "pa" and "pay". If r is a prefix or the wildcard, an ACL must cover all names that r
// matches. So the prefix "pay" does not get the ACLs on the name "pay", and the wildcard gets only the ACLs on "*".
func (a *Authorizer) On(r Resource) ResourceACLs { return slices.Concat(a.covering(r)...) }

// Protects reports whether On(r) has an ACL.
func (a *Authorizer) Protects(r Resource) bool { return len(a.covering(r)) > 0 }

// covering returns the ACLs of On, in one list for each name or prefix that has some.
func (a *Authorizer) covering(r Resource) (found [][]ACL) {
	add := func(pattern Resource) {
		if acls := a.byResource[pattern]; acls != nil {
			found = append(found, acls)
		}
	}
	add(Resource{Kind: r.Kind, Name: Wildcard})
	name, isPrefix := r.Prefix()
	if !isPrefix {
		add(r)
	}
	for length := 1; length <= len(name); length++ {
		add(Resource{Kind: r.Kind, Name: name[:length], Prefixed: true})
	}
	return found
}

// For returns those of On(r) that apply to a principal: its own, and then those for AnyUser. Other principals cost no
// time. The result shows whether an attempt is Allowed, but not whether the resource is Unprotected.
func (a *Authorizer) For(principal string, r Resource) (acls ResourceACLs) {
	for _, name := range slices.Compact([]string{principal, AnyUser}) {
		if own := a.byPrincipal()[name]; own != nil {
			acls = append(acls, own.On(r)...)
		}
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

// WorksFrom reports whether a principal's client can do an operation from a host. It also needs Describe, to look the
// resource up.
func (acls ResourceACLs) WorksFrom(host, principal string, op Operation) bool {
	return lists.All([]Operation{op, OpDescribe}, func(needed Operation) bool {
		return acls.Decide(Attempt{Principal: principal, Host: host, Operation: needed}) == Allowed
	})
}

// Principals returns the principals that have an ALLOW rule for an operation, unless a DENY rule overrides that rule.
// The result is sorted and never nil.
func (acls ResourceACLs) Principals(op Operation) []string {
	ofEverybody := lists.Filter(acls, func(acl ACL) bool { return acl.Principal == AnyUser })
	var principals []string
	for _, own := range lists.GroupBy(acls, func(acl ACL) string { return acl.Principal }) {
		deciding := ResourceACLs(slices.Concat(own, ofEverybody))
		if slices.ContainsFunc(own, func(acl ACL) bool { return deciding.takesEffect(acl, acl.Principal, op) }) {
			principals = append(principals, own[0].Principal)
		}
	}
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
	// Brokers need ClusterAction to replicate, so any principal with that permission may be a broker.
	brokers := NewAuthorizer(a.ACLs).On(WholeCluster).Principals(OpClusterAction)
	return lists.SortedUnique(append(brokers, a.OwnPrincipals()...))
}
