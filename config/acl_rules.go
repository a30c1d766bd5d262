package config

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"

	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/internal/budget"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file reads the allow and deny blocks inside a principal block. They can declare any ACL, while the
// attributes in principals.go cover only the common ones.

// PatternType says whether the resource names in an allow or deny block are whole names or prefixes.
type PatternType string

// These are the values of the attribute pattern_type. If it is not set, a name that ends in * is a prefix.
const (
	byLastCharacter PatternType = ""
	literalPattern  PatternType = "literal"
	prefixedPattern PatternType = "prefixed"
)

// CanDeclare reports whether a principal block can express an ACL. It cannot if ballast does not know the
// operation or the kind of resource, or if a name cannot be written in HCL (see isRepresentable).
// Plans leave such ACLs alone.
func CanDeclare(acl state.ACL) bool {
	isKnown := slices.Contains(state.Operations, acl.Operation) && slices.Contains(state.ResourceKinds, acl.Kind)
	hasNames := acl.Name != "" && strings.Contains(acl.Principal, ":")
	return isKnown && hasNames && isRepresentable(acl.Principal) && isRepresentable(acl.Name) && isRepresentable(acl.Host)
}

// SpellResource returns a resource as it is written in an allow or deny block, such as
// "topic:orders.*". It also returns the pattern_type to write with it. That is byLastCharacter, or "", if the block
// needs no pattern_type.
func SpellResource(r state.Resource) (string, PatternType) {
	if r == state.WholeCluster {
		return string(state.OnCluster), byLastCharacter
	}
	text := string(r.Kind) + ":" + r.Glob()
	// The text alone is enough if reading it back gives the same resource.
	if parsed, err := parseResource(text, byLastCharacter); err == nil && parsed == r {
		return text, byLastCharacter
	}
	// Without a pattern_type, the text would not mean this resource. For example, the name itself has a *.
	if r.Prefixed {
		return string(r.Kind) + ":" + r.Name, prefixedPattern
	}
	return text, literalPattern
}

// parseResource reads "KIND:NAME" or "cluster".
func parseResource(text string, pattern PatternType) (state.Resource, error) {
	if text == string(state.OnCluster) && pattern != prefixedPattern {
		return state.WholeCluster, nil
	}
	kindText, name, _ := strings.Cut(text, ":")
	if name == "" {
		return state.Resource{}, fmt.Errorf(`write %s as KIND:NAME, such as "topic:orders.*", or use "cluster"`,
			phrase.Quote(text))
	}
	kind, err := asOneOf(state.ResourceKinds...)(cty.StringVal(kindText))
	if err != nil {
		return state.Resource{}, fmt.Errorf("%s is not a kind of resource; %w", phrase.Quote(kindText), err)
	}
	r := state.Resource{Kind: kind, Name: name, Prefixed: pattern == prefixedPattern}
	if pattern != byLastCharacter { // With a pattern_type, a * is part of the name.
		return r, nil
	}
	if name == state.Wildcard { // In Kafka, a * alone is a literal name that matches everything, not an empty prefix.
		return r, nil
	}
	r.Name, r.Prefixed = strings.CutSuffix(name, "*")
	if strings.Contains(r.Name, "*") {
		return r, fmt.Errorf("ACLs have only whole names, and prefixes that end in *. "+
			"If the name %s really has a *, set pattern_type", phrase.Quote(name))
	}
	return r, nil
}

// aclRule is an allow or deny block. It declares one ACL for each combination of resource, operation and host.
type aclRule struct {
	resources  []state.Resource
	operations []state.Operation
	hosts      []string
}

// readRule returns the ACLs of an allow or deny block. team is nil in the top folder.
func readRule(b *block, principal string, team *Team) (acls []state.ACL) {
	if !b.exists() {
		return nil
	}
	denies := b.path == "principal.deny"
	if denies && team != nil {
		b.fail("not_allowed_in_team", "A team cannot declare a DENY",
			"A DENY would override the grants of other teams. "+
				"Move the block out of the team's folder, into the top folder.", b.at)
		return nil
	}
	r := readRuleAttributes(b)
	hasLongResource := slices.ContainsFunc(r.resources, func(on state.Resource) bool { return isTooLong(on.Name) })
	if hasLongResource || isTooLong(principal) || slices.ContainsFunc(r.hosts, isTooLong) {
		b.fail("invalid_value", "A name in this block is too long",
			fmt.Sprintf("Kafka takes at most %d bytes for a principal, a resource or a host.", math.MaxInt16), b.at)
		return nil
	}
	checkUnusualNames(b, team, principal, r.hosts)
	for _, resource := range r.resources {
		if !checkResource(b, team, resource, b.expression("resources").Range()) {
			return nil
		}
		for _, operation := range r.operations {
			for _, host := range r.hosts {
				acl := state.ACL{Principal: principal, Resource: resource, Operation: operation, Host: host, Deny: denies}
				if b.loader.budget.Spend(costOf(acl, team)) != nil {
					return nil // The budget keeps its error, and the loader reports it later; see reportBudget.
				}
				acls = append(acls, acl)
			}
		}
	}
	return acls
}

// costOf returns how much of the evaluation budget an ACL uses. team is nil in the top folder.
// budget.TeamACLCost explains why a team's ACL costs more.
func costOf(acl state.ACL, team *Team) int {
	if team == nil {
		return budget.ACLCost
	}
	return budget.TeamACLCost + len(acl.Principal) + len(acl.Name) + len(acl.Host)
}

// checkUnusualNames reports an empty principal name or host, and control characters in either. In a team's folder
// that is an error. In the top folder it is only a warning: Kafka accepts such ACLs, so an imported
// configuration must be able to declare them.
func checkUnusualNames(b *block, team *Team, principal string, hosts []string) {
	isUnusual := func(text string) bool { return text == "" || strings.ContainsFunc(text, unicode.IsControl) }
	const summary = "A name in this block is empty or has control characters"
	const detail = `Such an ACL is unlikely to match a client. Correct the principal or the hosts. For any host, use "*".`
	_, name, hasType := strings.Cut(principal, ":") // A missing type, such as "User:", has its own error.
	hasUnusualName := hasType && name == "" || isUnusual(principal) || slices.ContainsFunc(hosts, isUnusual)
	if !hasUnusualName {
		return
	}
	if team != nil {
		b.fail("invalid_value", summary, detail, b.at)
	} else {
		b.loader.add(diag.WarningAt("unusual_name", summary, detail, b.at))
	}
}

// isTooLong reports whether a text is too long for a string in Kafka's protocol. Such a text would make a
// whole request fail, including the ACLs of other teams in that request.
func isTooLong(text string) bool { return len(text) > math.MaxInt16 }

// readRuleAttributes reads the attributes of an allow or deny block, and reports invalid values.
func readRuleAttributes(b *block) aclRule {
	// b.lines still has the attributes of the principal's earlier blocks. Start a new map, so that isSet sees only the
	// attributes of this block.
	b.lines = map[string]diag.Source{}
	r := aclRule{hosts: []string{state.Wildcard}}
	var pattern PatternType
	read(b, "pattern_type", &pattern, asOneOf(literalPattern, prefixedPattern))
	read(b, "resources", &r.resources, asEach(func(text string) (state.Resource, error) {
		return parseResource(text, pattern)
	}))
	read(b, "operations", &r.operations, asEach(func(text string) (state.Operation, error) {
		return asOneOf(state.Operations...)(cty.StringVal(text))
	}))
	read(b, "hosts", &r.hosts, asEach(func(host string) (string, error) { return host, nil }))
	// These two attributes are required. checkNames has reported a missing one, but accepts "resources = null".
	// Such an attribute has an expression, but does not count as set.
	for _, name := range []string{"resources", "operations"} {
		if e := b.expression(name); e != nil && !b.isSet(name) {
			b.fail("invalid_value", "Invalid value for "+name, "It is null. Use a list, or remove the block.", e.Range())
		}
	}
	return r
}
