package state

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Access is what a cluster's authorizer allows.
type Access struct {
	Authorizer bool   `json:"authorizer"`           // false: the cluster cannot have ACLs
	Unreadable string `json:"unreadable,omitempty"` // why the ACLs are unknown; "" if they are known
	// Reader has the principals that the credentials of the reading client usually map to.
	// Kafka has no request that reports it.
	Reader []string `json:"reader,omitempty"`
	Groups []string `json:"groups,omitempty"` // consumer groups that exist, as far as known
	ACLs   []ACL    `json:"acls,omitempty"`   // sorted by ACL.Compare
}

// ACLs returns the ACLs that are known. See Access for whether these are all.
func (s *Snapshot) ACLs() []ACL {
	if s.Access == nil {
		return nil
	}
	return s.Access.ACLs
}

// ACL is one rule of Kafka's authorizer.
type ACL struct {
	Principal string `json:"principal"` // such as "User:app", or AnyUser
	Resource
	Operation Operation `json:"operation"`
	Host      string    `json:"host"` // the client's address, or Wildcard
	Deny      bool      `json:"deny,omitempty"`
}

// Resource is a name, or all names with a prefix (KIP-290).
type Resource struct {
	Kind     ResourceKind `json:"resource"`
	Name     string       `json:"name"` // can be Wildcard
	Prefixed bool         `json:"prefixed,omitempty"`
}

// ResourceKind is Kafka's resource type in lower case.
type ResourceKind string

// The kinds that ballast knows. Clusters can have others.
const (
	OnTopic           ResourceKind = "topic"
	OnGroup           ResourceKind = "group"
	OnTransactionalID ResourceKind = "transactional_id"
	OnCluster         ResourceKind = "cluster"
	OnDelegationToken ResourceKind = "delegation_token"
	OnUser            ResourceKind = "user"
)

// ResourceKinds are all kinds that ballast knows.
var ResourceKinds = []ResourceKind{OnTopic, OnGroup, OnTransactionalID, OnCluster, OnDelegationToken, OnUser}

// The wildcards of ACLs.
const (
	Wildcard = "*"
	AnyUser  = "User:*"
)

// WholeCluster is the resource of operations on the cluster itself.
var WholeCluster = Resource{Kind: OnCluster, Name: "kafka-cluster"}

// Prefix returns how all names of the resource begin. It returns false for a single name.
func (r Resource) Prefix() (string, bool) {
	if r.Name == Wildcard && !r.Prefixed {
		return "", true
	}
	return r.Name, r.Prefixed
}

// Covers reports whether every name of another resource is one of this resource.
func (r Resource) Covers(other Resource) bool {
	prefix, isPrefix := r.Prefix()
	otherPrefix, _ := other.Prefix()
	return r == other || (isPrefix && r.Kind == other.Kind && strings.HasPrefix(otherPrefix, prefix))
}

// Overlaps reports whether two rules can apply to the same request.
func (a ACL) Overlaps(b ACL) bool {
	includes := func(x, y ACL) bool {
		x.Deny = false
		return x.Allows(y.Operation, x.Resource)
	}
	samePrincipal := a.Principal == b.Principal || a.Principal == AnyUser || b.Principal == AnyUser
	return samePrincipal && (a.Covers(b.Resource) || b.Covers(a.Resource)) && (includes(a, b) || includes(b, a))
}

// Glob returns the name, followed by * if it is a prefix.
func (r Resource) Glob() string {
	if r.Prefixed {
		return r.Name + "*"
	}
	return r.Name
}

// Words returns the resource for a sentence: `topic "orders.*"`. No two resources have the same words.
func (r Resource) Words() string {
	if r == WholeCluster {
		return "the cluster"
	}
	words := fmt.Sprintf("%s %q", strings.ReplaceAll(string(r.Kind), "_", " "), r.Glob())
	if !r.Prefixed && r.Name != Wildcard && strings.HasSuffix(r.Name, "*") {
		words += " (literal)"
	}
	return words
}

// String returns the rule without its principal: `Read on topic "orders.*"`.
func (a ACL) String() string {
	text := string(a.Operation) + " on " + a.Words()
	if a.Deny {
		text = "DENY " + text
	}
	if a.Host != Wildcard {
		text += " from host " + a.Host
	}
	return text
}

// ResourceNameIn returns the Glob of the resource in the String of an ACL, or "" for the cluster.
func ResourceNameIn(rule string) string {
	quoted, _ := strconv.QuotedPrefix(rule[max(0, strings.IndexByte(rule, '"')):])
	name, _ := strconv.Unquote(quoted) // it is "" after an error
	return name
}

// Compare orders ACLs by principal and resource.
func (a ACL) Compare(b ACL) int {
	order := cmp.Or(strings.Compare(a.Principal, b.Principal), cmp.Compare(a.Kind, b.Kind), strings.Compare(a.Name, b.Name))
	if order != 0 {
		return order
	}
	return cmp.Or(
		compareBools(a.Prefixed, b.Prefixed),
		cmp.Compare(a.Operation, b.Operation),
		cmp.Compare(a.Host, b.Host),
		compareBools(a.Deny, b.Deny),
	)
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// SortedACLs returns the ACLs of some lists in order, each once.
func SortedACLs(lists ...[]ACL) []ACL {
	return slices.Compact(slices.SortedFunc(slices.Values(slices.Concat(lists...)), ACL.Compare))
}

// ACLsWithout returns the ACLs of a list that are not in a sorted one, or nil.
func ACLsWithout(list, sorted []ACL) []ACL {
	var left []ACL
	for _, acl := range list {
		if _, found := slices.BinarySearchFunc(sorted, acl, ACL.Compare); !found {
			left = append(left, acl)
		}
	}
	return left
}

// impliedBy has the operations that also allow another one (Kafka's class StandardAuthorizerData).
var impliedBy = map[Operation][]Operation{
	OpDescribe:        {OpRead, OpWrite, OpDelete, OpAlter},
	OpDescribeConfigs: {OpAlterConfigs},
}

// Allows reports whether the rule allows its principal an operation on all of a resource,
// from some host. Another rule can still deny it.
func (a ACL) Allows(op Operation, r Resource) bool {
	includesOperation := a.Operation == op || a.Operation == OpAll || slices.Contains(impliedBy[op], a.Operation)
	return !a.Deny && a.Covers(r) && includesOperation
}

// Admins returns the principals that ACLs allow to change ACLs.
func (a *Access) Admins() []string {
	var admins []string
	for _, acl := range a.ACLs {
		if acl.Allows(OpAlter, WholeCluster) {
			admins = append(admins, acl.Principal)
		}
	}
	return slices.Compact(admins)
}

// OwnPrincipals returns the principals that ballast can have when it changes ACLs. These are
// the Reader's. If no ACL makes the Reader an admin, the brokers may map its name differently,
// or apply may use other credentials, so all Admins count, too.
func (a *Access) OwnPrincipals() []string {
	if a == nil {
		return nil
	}
	admins := slices.DeleteFunc(a.Admins(), func(p string) bool { return p == AnyUser })
	if slices.ContainsFunc(a.Reader, func(p string) bool { return slices.Contains(admins, p) }) {
		return a.Reader
	}
	return slices.Concat(a.Reader, admins)
}

func (a *Access) normalize() error {
	if a == nil {
		return nil
	}
	for i, acl := range a.ACLs {
		if acl.Kind == "" || acl.Operation == "" {
			return fmt.Errorf(`acls[%d]: "resource" or "operation" is missing`, i)
		}
	}
	sortBy(a.ACLs, ACL.Compare)
	sortBy(a.Groups, cmp.Compare)
	return nil
}
