package config

import (
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/internal/lists"
)

// This file finds the values that the condition of a policy reads. If a topic already fails the policy, a
// plan can still change the values that the condition does not read.

// policyRead is one reference to the variables topic, change or plan.
type policyRead struct {
	path hcl.Traversal
	// word is set if the condition only looks for this word in the value, as in change.action == "delete".
	word *string
	// asksForKey means that the condition tests whether a key exists, as in contains(keys(topic.config), "a").
	// The path then ends with that key.
	asksForKey bool
}

// ReadsTheSame reports whether all values that the condition reads are equal in two inputs. It returns false
// if the condition reads plan.edits. It also returns false if the condition reads no value, as in a change
// freeze, because such a failure does not depend on the topic.
func (p *Policy) ReadsTheSame(a, b PolicyInput) bool {
	if p.usesEdits || len(p.reads) == 0 {
		return false
	}
	first, second := &hcl.EvalContext{Variables: a.variables()}, &hcl.EvalContext{Variables: b.variables()}
	return lists.All(p.reads, func(r policyRead) bool { return r.valueIn(first).RawEquals(r.valueIn(second)) })
}

// valueIn returns the value that the reference reads. If the map lacks the key, it returns cty.DynamicVal.
// If r.word is set, the result is a bool that says whether the value has that word.
func (r policyRead) valueIn(ctx *hcl.EvalContext) cty.Value {
	v, _ := r.path.TraverseAbs(ctx)
	if r.word == nil {
		return v
	}
	values := []cty.Value{v}
	if v.Type().IsListType() {
		values = v.AsValueSlice()
	}
	return cty.BoolVal(slices.ContainsFunc(values, cty.StringVal(*r.word).RawEquals))
}

// readsOf returns the references in a condition. Some usual forms read only a part of their value:
// lookup(MAP, KEY, …), MAP[KEY], contains(keys(MAP), KEY), contains(LIST, WORD), and a comparison of
// change.action with a word.
func (l *loader) readsOf(condition hclsyntax.Expression) []policyRead {
	reads := map[hcl.Range]policyRead{}
	for _, path := range condition.Variables() {
		if slices.Contains([]string{"topic", "change", "plan"}, path.RootName()) {
			reads[path.SourceRange()] = policyRead{path: path}
		}
	}
	// Narrow each reference to the part that is used. For example, lookup(topic.config, "a", "") reads only key "a".
	narrowed := maps.Clone(reads)
	_ = hclsyntax.VisitAll(condition, func(node hclsyntax.Node) hcl.Diagnostics {
		whole, part, isKey := l.selectionIn(node)
		if whole == nil {
			return nil
		}
		call, isCall := hcl.UnwrapExpression(whole).(*hclsyntax.FunctionCallExpr)
		asksForKey := !isKey && isCall && call.Name == "keys" && len(call.Args) == 1
		if asksForKey {
			whole = call.Args[0]
		}
		r, isReference := reads[whole.Range()]
		word, isConstant := l.plainText(part)
		switch {
		case !isReference, !isConstant: // There is nothing to narrow.
		case isKey, asksForKey:
			path := append(slices.Clip(r.path), hcl.TraverseIndex{Key: cty.StringVal(word)})
			narrowed[whole.Range()] = policyRead{path: path, asksForKey: asksForKey}
		default:
			narrowed[whole.Range()] = policyRead{path: r.path, word: &word}
		}
		return nil
	})
	return slices.Collect(maps.Values(narrowed))
}

// selectionIn splits a node that reads only a part of a value. For MAP[KEY], it returns MAP, KEY and true. For
// contains(LIST, WORD), it returns LIST, WORD and false. For a form that readsOf does not list, it returns nil.
func (l *loader) selectionIn(node hclsyntax.Node) (whole, part hclsyntax.Expression, isKey bool) {
	switch e := node.(type) {
	case *hclsyntax.IndexExpr:
		return e.Collection, e.Key, true
	case *hclsyntax.FunctionCallExpr:
		if (e.Name == "lookup" || e.Name == "contains") && len(e.Args) >= 2 {
			return e.Args[0], e.Args[1], e.Name == "lookup"
		}
	case *hclsyntax.BinaryOpExpr:
		if l.text(e.LHS.Range()) == "change.action" {
			return e.LHS, e.RHS, false
		}
	}
	return nil, nil, false
}
