package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"ballast/internal/lists"
)

// This file keeps a policy from passing on what could not be read.

// MissingFact is something that could not be read, and that a value of a PolicyInput depends on.
type MissingFact struct {
	// Path names that value, such as "topic", "config", "retention.ms". The value is unknown, unless Risk is set.
	Path []string
	// Risk is a code that the list at Path has only because it cannot be ruled out, or "".
	Risk string
	// Why has sentences that name the fact.
	Why string
}

// withUnknown returns a value whose part at a path is unknown. Only the last step can be the key of a map of strings.
func withUnknown(v cty.Value, path []string) cty.Value {
	if len(path) == 0 {
		return cty.UnknownVal(v.Type())
	}
	parts := map[string]cty.Value{}
	maps.Copy(parts, v.AsValueMap()) // That is nil for an empty map.
	if v.Type().IsMapType() {
		parts[path[0]] = cty.UnknownVal(cty.String)
		return cty.MapVal(parts)
	}
	parts[path[0]] = withUnknown(parts[path[0]], path[1:])
	return cty.ObjectVal(parts)
}

// whyMissing explains the missing facts that the condition reads: either the assumed risks, or the unknown values. It
// returns "" if there are none.
func (p *Policy) whyMissing(in PolicyInput, ofRisks bool) string {
	read := lists.Filter(in.Missing, func(fact MissingFact) bool {
		return (fact.Risk != "") == ofRisks && slices.ContainsFunc(p.reads, fact.affects)
	})
	if len(read) == 0 {
		return ""
	}
	sentences := lists.SortedUnique(lists.Map(read, func(fact MissingFact) string { return fact.Why }))
	return strings.Join(append(sentences, in.WayOut), " ")
}

// affects reports whether a reference reads the value that depends on the fact, a part of it, or something around it.
func (fact MissingFact) affects(r policyRead) bool {
	names := namesIn(r.path)
	shared := min(len(names), len(fact.Path))
	readsOtherRisk := fact.Risk != "" && r.word != nil && *r.word != fact.Risk
	return slices.Equal(names[:shared], fact.Path[:shared]) && !readsOtherRisk
}
