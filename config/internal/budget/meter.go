package budget

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// meteredExpr wraps an expression, and charges each evaluation of it to a budget. It embeds ParenthesesExpr,
// so that the hcl library treats it as an expression in parentheses.
type meteredExpr struct {
	*hclsyntax.ParenthesesExpr
	budget *Budget
	// isBranch marks a branch of a conditional. That costs extra, because hcl must find one type for both
	// branches.
	isBranch bool
}

// Value implements hcl.Expression.
func (e meteredExpr) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	v, diags := e.budget.Evaluate(e.Expression, ctx)
	if !e.isBranch {
		return v, diags
	}
	if err := e.budget.Spend(UnificationCost(v)); err != nil {
		return cty.DynamicVal, nil // The error stays in Budget.Err, and is reported from there.
	}
	return v, diags
}

// UnwrapExpression lets hcl read the expression as a type, as in list(string).
func (e meteredExpr) UnwrapExpression() hcl.Expression { return e.Expression }

// Meter makes every expression in a syntax tree charge its operands to the budget. The hcl library
// has no hook for that, so Meter changes the syntax tree and wraps each operand in a meteredExpr.
// It also raises the budget in proportion to the length of the source.
func (b *Budget) Meter(root hclsyntax.Node) {
	b.Left += sourceAllowance * LengthOf(root)
	_ = hclsyntax.VisitAll(root, func(node hclsyntax.Node) hcl.Diagnostics {
		_, isConditional := node.(*hclsyntax.ConditionalExpr)
		for _, operand := range operands(node) {
			if e := *operand; e != nil {
				wrapped := &hclsyntax.ParenthesesExpr{Expression: e, SrcRange: e.Range()}
				*operand = meteredExpr{ParenthesesExpr: wrapped, budget: b, isBranch: isConditional}
			}
		}
		return nil
	})
}

// LengthOf returns the length of a node's source text, in bytes.
func LengthOf(node hclsyntax.Node) int { return node.Range().End.Byte - node.Range().Start.Byte }

// operands returns pointers to the operands of a node that Meter must wrap. For local.sizes[key], it returns only key:
// picking one element is cheap, however large local.sizes is.
func operands(node hclsyntax.Node) []*hclsyntax.Expression {
	switch e := node.(type) {
	case *hclsyntax.ForExpr:
		return []*hclsyntax.Expression{&e.CollExpr, &e.KeyExpr, &e.ValExpr, &e.CondExpr}
	case *hclsyntax.SplatExpr:
		return []*hclsyntax.Expression{&e.Source}
	case *hclsyntax.BinaryOpExpr:
		return []*hclsyntax.Expression{&e.LHS, &e.RHS}
	case *hclsyntax.ConditionalExpr:
		return []*hclsyntax.Expression{&e.TrueResult, &e.FalseResult}
	case *hclsyntax.ObjectConsKeyExpr:
		// The key in {a = 1} is parsed as a reference. It must stay unwrapped, so that hcl reads it as a name.
		return unlessReference(&e.Wrapped)
	case *hclsyntax.IndexExpr:
		return append(unlessReference(&e.Collection), &e.Key)
	case *hclsyntax.RelativeTraversalExpr:
		return unlessReference(&e.Source)
	case *hclsyntax.FunctionCallExpr:
		return pointersTo(e.Args)
	case *hclsyntax.TupleConsExpr:
		return pointersTo(e.Exprs)
	case *hclsyntax.TemplateExpr:
		if !e.IsStringLiteral() {
			return pointersTo(e.Parts)
		}
	}
	return nil
}

// unlessReference returns e as a list of one operand. It returns nil if e is a variable, or picks an attribute or an
// element of a value.
func unlessReference(e *hclsyntax.Expression) []*hclsyntax.Expression {
	switch (*e).(type) {
	case *hclsyntax.ScopeTraversalExpr, *hclsyntax.RelativeTraversalExpr, *hclsyntax.IndexExpr:
		return nil
	}
	return []*hclsyntax.Expression{e}
}

func pointersTo(list []hclsyntax.Expression) []*hclsyntax.Expression {
	pointers := make([]*hclsyntax.Expression, len(list))
	for i := range list {
		pointers[i] = &list[i]
	}
	return pointers
}
