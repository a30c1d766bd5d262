package hclfile

import (
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/state"
)

// This file finds out which expression of a topic or defaults block gives a value. It evaluates nothing, so it is
// safe for untrusted files. It needs a syntax tree straight from Parse, because budget.Meter later wraps the
// expressions in other types.

// StatedValues returns the expressions that a block states outside of its "on" blocks. The keys are paths such as
// "partitions", "config.retention.ms" and "replicas.racks". The attribute min_insync_replicas is another way to
// write a config, so its path is "config.min.insync.replicas".
//
// If the config map is computed, as in config = local.x, the path "config" has the whole expression. The same is
// true if a key of the map is computed. The literal keys of that map still get their own paths.
func StatedValues(b *hclsyntax.Block) map[string]hclsyntax.Expression {
	values := map[string]hclsyntax.Expression{}
	for name, a := range b.Body.Attributes {
		object, isObject := a.Expr.(*hclsyntax.ObjectConsExpr)
		switch {
		case name == "min_insync_replicas":
			values["config."+state.MinISRConfig] = a.Expr
		case name == "config" && isObject:
			for _, item := range object.Items {
				if key := LiteralText(item.KeyExpr); key != "" {
					values["config."+key] = item.ValueExpr
				} else {
					values["config"] = a.Expr
				}
			}
		default:
			values[name] = a.Expr
		}
	}
	for _, inner := range b.Body.Blocks {
		if inner.Type == "on" {
			continue
		}
		for name, a := range inner.Body.Attributes {
			values[inner.Type+"."+name] = a.Expr
		}
	}
	return values
}

// Overrides returns the StatedValues of each `on "CLUSTER" { … }` block inside b, by cluster.
func Overrides(b *hclsyntax.Block) map[string]map[string]hclsyntax.Expression {
	overrides := map[string]map[string]hclsyntax.Expression{}
	for _, inner := range b.Body.Blocks {
		if inner.Type == "on" && len(inner.Labels) == 1 {
			overrides[inner.Labels[0]] = StatedValues(inner)
		}
	}
	return overrides
}

// LiteralText returns the text of a literal string or object key, or "" for any other expression.
func LiteralText(e hclsyntax.Expression) string {
	switch e := e.(type) {
	case *hclsyntax.ObjectConsKeyExpr:
		// HCL parses the bare key in { a = 1 } as a reference, although the key means the text "a".
		if word, isWord := e.Wrapped.(*hclsyntax.ScopeTraversalExpr); isWord && len(word.Traversal) == 1 {
			return word.Traversal.RootName()
		}
		return LiteralText(e.Wrapped)
	case *hclsyntax.TemplateExpr:
		if e.IsStringLiteral() {
			return LiteralText(e.Parts[0])
		}
	case *hclsyntax.LiteralValueExpr:
		if e.Val.Type() == cty.String {
			return e.Val.AsString()
		}
	}
	return ""
}
