package budget

import (
	"cmp"
	"slices"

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
	// check is optional.
	check numberCheck
	// position is the index of the operand among those of its expression.
	position int
}

// numberCheck returns an error if an operand's value has a text that its expression would convert to a huge number. It
// is called for the operands of an expression in their order.
type numberCheck func(ctx *hcl.EvalContext, position int, v cty.Value, hasHugeText bool) error

// Value implements hcl.Expression.
func (e meteredExpr) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	v, hasHugeText, diags := e.budget.evaluate(e.Expression, ctx)
	if e.check != nil {
		err := e.check(ctx, e.position, v, hasHugeText)
		e.budget.Err = cmp.Or(e.budget.Err, err)
	}
	if e.isBranch {
		_ = e.budget.Spend(UnificationCost(v))
	}
	if e.budget.Err != nil {
		return cty.DynamicVal, nil // The error is reported from the budget.
	}
	return v, diags
}

// numberCheckOf returns the check for the operands of a node, or nil if the node converts no text to a number. A minus
// sign does, but that is quick, and the result is checked like any other number.
func (b *Budget) numberCheckOf(node hclsyntax.Node) numberCheck {
	switch e := node.(type) {
	case *hclsyntax.BinaryOpExpr:
		if e.Op.Impl.Params()[0].Type == cty.Number {
			return refuseHugeText
		}
	case *hclsyntax.IndexExpr:
		keyPosition := len(operands(e)) - 1
		return func(ctx *hcl.EvalContext, position int, key cty.Value, hasHugeText bool) error {
			if position != keyPosition || !hasHugeText {
				return nil
			}
			collection, _ := e.Collection.Value(ctx) // A reference is not wrapped, so its value is not at hand.
			return checkIndex(collection, key)
		}
	case *hclsyntax.FunctionCallExpr:
		if e.Name == "optional" { // In a type, hcl converts the default without evaluating the other argument.
			return refuseHugeText
		}
		return b.newSetCheck()
	case *hclsyntax.ConditionalExpr:
		return b.newSetCheck()
	}
	return nil
}

func refuseHugeText(_ *hcl.EvalContext, _ int, _ cty.Value, hasHugeText bool) error {
	if hasHugeText {
		return errHugeText
	}
	return nil
}

// newSetCheck returns the check for operands that cty can convert to one type. If that is the type of a set of numbers,
// cty writes each number as digits, before any other check can run.
func (b *Budget) newSetCheck() numberCheck {
	var unsearched []cty.Type
	var anyHasHugeText bool
	return func(_ *hcl.EvalContext, position int, v cty.Value, hasHugeText bool) error {
		if position == 0 {
			unsearched, anyHasHugeText = unsearched[:0], false
		}
		unsearched = append(unsearched, v.Type())
		if anyHasHugeText = anyHasHugeText || hasHugeText; !anyHasHugeText {
			return nil
		}
		if slices.ContainsFunc(unsearched, func(t cty.Type) bool { return b.hasSetOfNumbers(t, false) }) {
			return errHugeInSet
		}
		unsearched = unsearched[:0]
		return nil
	}
}

// checkIndex returns an error if a key is a huge number for a list. A map can have any key.
func checkIndex(collection, key cty.Value) error {
	if t := collection.Type(); t.IsListType() || t.IsTupleType() {
		return CheckNumberText(TextOf(key))
	}
	return nil
}

// checkedIndex replaces a literal index such as ["12e4567"], which hcl does not keep as an expression.
type checkedIndex struct {
	hcl.TraverseIndex
	budget *Budget
}

// TraversalStep implements hcl.Traverser.
func (step checkedIndex) TraversalStep(collection cty.Value) (cty.Value, hcl.Diagnostics) {
	if err := checkIndex(collection, step.Key); err != nil {
		step.budget.Err = cmp.Or(step.budget.Err, err)
		return cty.DynamicVal, nil
	}
	return step.TraverseIndex.TraversalStep(collection)
}

// checkLiteralIndexes puts a checkedIndex in the place of each literal index of a node that can be a huge number.
func (b *Budget) checkLiteralIndexes(node hclsyntax.Node) {
	var steps hcl.Traversal
	switch e := node.(type) {
	case *hclsyntax.ScopeTraversalExpr:
		steps = e.Traversal
	case *hclsyntax.RelativeTraversalExpr:
		steps = e.Traversal
	}
	for i, step := range steps {
		if earlier, isChecked := step.(checkedIndex); isChecked { // See Unwrap.
			step = earlier.TraverseIndex
		}
		if index, isIndex := step.(hcl.TraverseIndex); isIndex && IsHugeNumber(TextOf(index.Key)) {
			steps[i] = checkedIndex{TraverseIndex: index, budget: b}
		}
	}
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
		check := b.numberCheckOf(node)
		b.checkLiteralIndexes(node)
		for i, operand := range operands(node) {
			if e := *operand; e != nil {
				wrapped := &hclsyntax.ParenthesesExpr{Expression: e, SrcRange: e.Range()}
				*operand = meteredExpr{ParenthesesExpr: wrapped, budget: b, isBranch: isConditional, check: check, position: i}
			}
		}
		return nil
	})
}

// Unwrap removes the wrappers that Meter has put around the operands of one node. The checks of literal indexes stay,
// because printing a diagnostic can evaluate them.
func Unwrap(node hclsyntax.Node) {
	for _, operand := range operands(node) {
		if metered, isMetered := (*operand).(meteredExpr); isMetered {
			*operand = metered.Expression
		}
	}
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
