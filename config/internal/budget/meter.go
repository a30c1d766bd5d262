package budget

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// meteredExpr wraps an expression, and charges each evaluation of it to a budget.
//
// A node of hcl's syntax tree needs an unexported method, which leads a walk to the node's children. meteredExpr gets
// that method by embedding ParenthesesExpr, whose only child is the wrapped expression.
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

// Meter makes the expressions in a syntax tree charge their operands to the budget. The hcl library
// has no hook for that, so Meter changes the syntax tree and wraps each operand in a meteredExpr.
// It also raises the budget in proportion to the length of the source.
func (b *Budget) Meter(root hclsyntax.Node) {
	b.Left += sourceAllowance * LengthOf(root)
	// VisitAll visits a node before its children. So it goes on through the new wrappers to the operands inside them.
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

// operands returns pointers to the operands of a node that Meter must wrap. Each evaluation of a wrapped operand costs
// ExpressionCost and the size of its value.
//
// Some children of a node have no charge of their own, although the operands nested inside them are still wrapped:
//
//   - A reference from which one element is picked, such as local.sizes in local.sizes[key]. Picking is cheap, however
//     large local.sizes is.
//   - The values of an object, and the part after a splat's [*]. They end up in the node's result, and count wherever
//     that result is charged.
//   - The condition of a conditional, and the operand of ! or of a minus sign. Each is a single bool or number.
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
