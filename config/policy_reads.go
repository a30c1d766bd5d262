package config

import (
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/internal/lists"
)

// This file finds the values that the condition of a policy reads. The planner needs them for a topic that
// already fails the policy. If a plan changes none of these values, that failure can be lowered to a warning.

// policyRead is one reference to the variables topic, change or plan.
type policyRead struct {
	path hcl.Traversal
	// word is set if the condition only tests the value for one constant string. In change.action == "delete",
	// the word is "delete".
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

// valueIn returns what the condition learns from the reference. Without r.word, that is the value at r.path.
// With r.word, it is a bool: whether that value is the word, or is a list that contains the word.
func (r policyRead) valueIn(ctx *hcl.EvalContext) cty.Value {
	v, _ := r.path.TraverseAbs(ctx) // A missing key gives cty.DynamicVal, so two missing keys compare as equal.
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
	// First assume that each reference reads its whole value. Both maps are keyed by the reference's source range.
	paths := map[hcl.Range]hcl.Traversal{}
	reads := map[hcl.Range]policyRead{}
	for _, path := range condition.Variables() {
		if slices.Contains([]string{"topic", "change", "plan"}, path.RootName()) {
			paths[path.SourceRange()] = path
			reads[path.SourceRange()] = policyRead{path: path}
		}
	}
	// Then narrow each read to the part that is used. For example, lookup(topic.config, "a", "") reads only key "a".
	_ = hclsyntax.VisitAll(condition, func(node hclsyntax.Node) hcl.Diagnostics {
		s, isSelection := l.selectionIn(node)
		if !isSelection {
			return nil
		}
		at := s.whole.Range()
		path, isReference := paths[at]
		text, isConstant := l.plainText(s.part)
		if isReference && isConstant {
			reads[at] = narrowedRead(path, s.kind, text)
		}
		return nil
	})
	return slices.Collect(maps.Values(reads))
}

// valueSelection is an expression that reads only a part of a value.
type valueSelection struct {
	kind selectionKind
	// whole is the map or the value, and part is the key or the word.
	whole, part hclsyntax.Expression
}

type selectionKind int

const (
	valueOfKey     selectionKind = iota // MAP[KEY] or lookup(MAP, KEY, …)
	presenceOfKey                       // contains(keys(MAP), KEY)
	presenceOfWord                      // contains(LIST, WORD) or change.action == WORD
)

// narrowedRead returns the read of one key or word of the value at a path.
func narrowedRead(path hcl.Traversal, kind selectionKind, keyOrWord string) policyRead {
	if kind == presenceOfWord {
		return policyRead{path: path, word: &keyOrWord}
	}
	key := hcl.TraverseIndex{Key: cty.StringVal(keyOrWord)}
	return policyRead{path: append(slices.Clip(path), key), asksForKey: kind == presenceOfKey}
}

// selectionIn splits a node that reads only a part of a value. It returns false for a form that readsOf does not list.
func (l *loader) selectionIn(node hclsyntax.Node) (valueSelection, bool) {
	switch e := node.(type) {
	case *hclsyntax.IndexExpr:
		return valueSelection{kind: valueOfKey, whole: e.Collection, part: e.Key}, true
	case *hclsyntax.FunctionCallExpr:
		if e.Name == "lookup" && len(e.Args) >= 2 {
			return valueSelection{kind: valueOfKey, whole: e.Args[0], part: e.Args[1]}, true
		}
		if e.Name == "contains" && len(e.Args) >= 2 {
			inner, isCall := hcl.UnwrapExpression(e.Args[0]).(*hclsyntax.FunctionCallExpr)
			if isCall && inner.Name == "keys" && len(inner.Args) == 1 {
				return valueSelection{kind: presenceOfKey, whole: inner.Args[0], part: e.Args[1]}, true
			}
			return valueSelection{kind: presenceOfWord, whole: e.Args[0], part: e.Args[1]}, true
		}
	case *hclsyntax.BinaryOpExpr: // The operator needs no check: only == and != make sense for an action.
		if l.text(e.LHS.Range()) == "change.action" {
			return valueSelection{kind: presenceOfWord, whole: e.LHS, part: e.RHS}, true
		}
	}
	return valueSelection{}, false
}
