package topics

import (
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// Access says whether the cluster's ACLs let a principal read or write a topic, and if not, why.
type Access string

// These are the values of Access.
const (
	// Allowed means from every host.
	Allowed   Access = "allowed"
	SomeHosts Access = "some_hosts"
	// Unprotected means that the topic has no ACL, so state.AllowEveryoneConfig decides.
	Unprotected Access = "unprotected"
	// DescribeDenied means that the operation is allowed, but clients fail when they look up the topic.
	DescribeDenied Access = "describe_denied"
	Denied         Access = "denied"
	NotGranted     Access = "not_granted"
)

// withAccess returns the topics with their fields Read and Write. Unless o.Globs asks about a topic, an operation
// without a grant is left out, and so is a topic without any.
func (o Options) withAccess(list []Topic, permissions *state.Authorizer) []Topic {
	kept := []Topic{}
	for _, t := range list {
		t.Read, t.Write = o.accessTo(t.Name, state.OpRead, permissions), o.accessTo(t.Name, state.OpWrite, permissions)
		if t.Read != "" || t.Write != "" {
			kept = append(kept, t)
		}
	}
	return kept
}

func (o Options) accessTo(topic string, op state.Operation, permissions *state.Authorizer) Access {
	r := state.Resource{Kind: state.OnTopic, Name: topic}
	acls := permissions.For(o.Principal, r)
	deniesEverywhere := func(acl state.ACL) bool {
		return acl.Deny && acl.Matches(state.Attempt{Principal: o.Principal, Host: state.Wildcard, Operation: op})
	}
	switch {
	case !permissions.Protects(r):
		return Unprotected
	case slices.ContainsFunc(acls, func(acl state.ACL) bool { return acl.Allows(op, r) }):
		return grantedAccess(acls, o.Principal, op)
	case len(o.Globs) == 0:
		return ""
	case slices.ContainsFunc(acls, deniesEverywhere):
		return Denied
	}
	return NotGranted
}

// grantedAccess returns what the hosts and DENY rules of acls leave of a grant. As in state.ResourceACLs.Allow, only
// the hosts that the rules name need to be tried.
func grantedAccess(acls state.ResourceACLs, principal string, op state.Operation) Access {
	worksFromItsHost := func(acl state.ACL) bool { return acls.WorksFrom(acl.Host, principal, op) }
	isHarmless := func(acl state.ACL) bool { return !acl.Deny || worksFromItsHost(acl) }
	switch {
	case acls.WorksFrom(state.Wildcard, principal, op) && lists.All(acls, isHarmless):
		return Allowed
	case slices.ContainsFunc(acls, worksFromItsHost):
		return SomeHosts
	case acls.Allow(principal, op):
		return DescribeDenied
	}
	return Denied
}
