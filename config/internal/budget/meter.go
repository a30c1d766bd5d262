package budget

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// meteredExpr is an expression whose evaluation is paid from a budget. To hcl it is
// an expression in parentheses.
type meteredExpr struct {
	*hclsyntax.ParenthesesExpr
	budget   *Budget
	isBranch bool // it is a branch of a conditional, which finds one type for both
}

// Value implements hcl.Expression.
func (e meteredExpr) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	v, diags := e.budget.Evaluate(e.Expression, ctx)
	if e.isBranch && e.budget.Spend(UnificationCost(v)) != nil {
		return cty.DynamicVal, nil
	}
	return v, diags
}

// UnwrapExpression lets hcl read the expression as a type, as in list(string).
func (e meteredExpr) UnwrapExpression() hcl.Expression { return e.Expression }

// Meter makes the expressions below a node pay for their operands. hcl has no hook
// for that, so meter wraps them in the syntax tree.
func (b *Budget) Meter(root hclsyntax.Node) {
	b.Left += sourceAllowance * LengthOf(root)
	_ = hclsyntax.VisitAll(root, func(node hclsyntax.Node) hcl.Diagnostics {
		_, isBranch := node.(*hclsyntax.ConditionalExpr)
		for _, operand := range operands(node) {
			if e := *operand; e != nil {
				wrapped := &hclsyntax.ParenthesesExpr{Expression: e, SrcRange: e.Range()}
				*operand = meteredExpr{ParenthesesExpr: wrapped, budget: b, isBranch: isBranch}
			}
		}
		return nil
	})
}

// LengthOf returns the bytes of a node's source.
func LengthOf(node hclsyntax.Node) int { return node.Range().End.Byte - node.Range().Start.Byte }

// operands returns pointers to the operands that a node reads in full. Picking one element of
// a variable costs nothing, however large the variable is.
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
