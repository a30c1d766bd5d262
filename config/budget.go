package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// A configuration can come from a stranger's pull request, and 100 bytes of nested
// loops can describe any amount of work. So evaluation has a budget. It counts
// values, not time: the same files pass or fail on every machine.

// The unit of these costs is one element of a value.
const (
	totalBudget     = 8_000_000
	teamBudget      = 3_000_000 // smaller, because all others wait for it
	numberCost      = 2         // more than other elements
	fractionCost    = 200       // of a number that is not a small whole one: cty compares its digits
	suggestionCost  = 40        // per byte of an unknown config key
	maxValueCost    = 2_000_000 // of a single value
	bytesPerUnit    = 4         // of a string
	expressionCost  = 8
	setElementCost  = 60
	configCost      = 8 // of each config of each topic
	aclCost         = 20
	diagnosticCost  = 400
	fileCost        = 1000   // of each call of file, beside its bytes
	instanceCost    = 40     // of each element of a for_each
	sourceAllowance = 4      // added per byte of a file, so that literal values always fit
	policyAllowance = 10_000 // added per evaluation of a policy
)

// maxValueDepth is how deep lists and maps can be nested.
const maxValueDepth = 100

// budget is the work that the evaluation of a configuration can still do.
type budget struct {
	left     int
	slack    int   // by which a single value can exceed maxValueCost
	err      error // why evaluation has ended; it stays, so that try and can cannot hide it
	reported bool  // err is in a diagnostic
}

// spend takes a cost from the budget, and returns an error if the budget is used up.
func (b *budget) spend(cost int) error {
	b.left -= cost
	if b.left < 0 && b.err == nil {
		b.err = errors.New("its loops and functions produce too many or too large values")
	}
	return b.err
}

// setAside starts a new budget, and returns a function that continues the present one. An error
// of the new one stays, unless it was reported.
func (b *budget) setAside() (resume func()) {
	outer := *b
	*b = budget{left: totalBudget}
	return func() {
		if b.err != nil && !b.reported {
			outer.err = b.err
		}
		*b = outer
	}
}

// spendOn takes the cost of a value from the budget.
func (b *budget) spendOn(v cty.Value) error {
	if b.err != nil {
		return b.err
	}
	size := valueSize{slack: b.slack}
	b.err = size.add(v, 0)
	return b.spend(size.cost + size.conversion)
}

// evaluate returns the value of an expression, or an unknown one if the budget is used up.
func (b *budget) evaluate(e hclsyntax.Expression, ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	if b.spend(expressionCost) != nil {
		return cty.DynamicVal, nil
	}
	v, diags := e.Value(ctx)
	if _, isReference := e.(*hclsyntax.ScopeTraversalExpr); !isReference && b.err == nil {
		b.err = checkText(textOf(v)) // as for a literal: it can be converted to a number
	}
	if b.spend(len(diags)*diagnosticCost) != nil || b.spendOn(v) != nil {
		return cty.DynamicVal, nil
	}
	return v, diags
}

// add reports a diagnostic, and takes the work of making it from the budget.
func (l *loader) add(d Diagnostic) {
	_ = l.budget.spend(diagnosticCost) // the next expression reports it
	d.Address = cmp.Or(d.Address, l.address)
	l.findings.add(d)
}

// reportBudget reports, once, that the budget was used up at a place.
func (l *loader) reportBudget(at hcl.Range) {
	if !l.budget.reported {
		l.findings.add(errorAt("too_expensive", "The configuration is too large to evaluate",
			sentence(l.budget.err)+" Use smaller values and fewer nested loops.", at))
	}
	l.budget.reported = true
}

// comparisonCost is the cost of checking the lists of a topic against each other.
func comparisonCost(t *Topic) int {
	bytesOf := func(lists ...[]string) int { return len(strings.Join(slices.Concat(lists...), ",")) }
	const inherited = 100 // bytes of keys and racks from defaults
	keys := bytesOf(slices.Collect(maps.Keys(t.Config))) + inherited
	racks := bytesOf(t.Leaders.Racks, slices.Collect(maps.Keys(t.Replicas.PerRack)))
	brokers := len(t.Leaders.Brokers)
	for _, pin := range t.Replicas.Pin {
		brokers += len(pin)
	}
	const comparisonsPerUnit = 16
	return (bytesOf(t.IgnoreConfig)*keys + racks*(bytesOf(t.Replicas.Racks)+inherited) + brokers*len(t.Replicas.Brokers)) / comparisonsPerUnit
}

// valueSize adds up the cost of a value.
type valueSize struct {
	slack      int // see budget
	cost       int
	conversion int // cty sorts a set to read it, and compares all pairs of a tuple to make a list
}

// add adds a value. It stops at a limit: parts can be shared, so a value can be far
// larger than the memory that it takes.
func (s *valueSize) add(v cty.Value, depth int) error {
	s.cost += 1 + len(textOf(v))/bytesPerUnit
	switch {
	case s.cost > maxValueCost+s.slack:
		return errors.New("a value is too large")
	case depth > maxValueDepth:
		return fmt.Errorf("a value is nested more than %d levels deep", maxValueDepth)
	case v.IsNull() || !v.IsKnown():
		return nil
	case v.Type() == cty.Number:
		s.conversion += numberCost
		if n := v.AsBigFloat(); !n.IsInt() || n.MantExp(nil) > 64 {
			s.conversion += fractionCost + 2*max(n.MantExp(nil), -n.MantExp(nil))
		}
		return checkMagnitude(v)
	case !v.CanIterateElements():
		return nil
	case v.Type().IsSetType():
		s.conversion += v.LengthInt() * setElementCost
	case v.Type().IsTupleType():
		const comparisonsPerUnit = 400 // many, since not every tuple is converted
		s.conversion += v.LengthInt() * v.LengthInt() / comparisonsPerUnit
	}
	for it := v.ElementIterator(); it.Next(); {
		key, element := it.Element()
		s.cost += len(textOf(key)) / bytesPerUnit
		if err := s.add(element, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// checkMagnitude refuses a number that takes long to write as digits.
func checkMagnitude(number cty.Value) error {
	const maxBits = 4 * maxDigits
	n := number.AsBigFloat()
	if exponent := n.MantExp(nil); n.IsInf() || exponent > maxBits || exponent < -maxBits {
		return errors.New("a number is too large or too small")
	}
	return nil
}

// meteredExpr is an expression whose evaluation is paid from a budget. To hcl it is
// an expression in parentheses.
type meteredExpr struct {
	*hclsyntax.ParenthesesExpr
	budget   *budget
	isBranch bool // of a conditional, which finds one type for both
}

// Value implements hcl.Expression.
func (e meteredExpr) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	v, diags := e.budget.evaluate(e.Expression, ctx)
	if e.isBranch && e.budget.spend(unificationCost(v)) != nil {
		return cty.DynamicVal, nil
	}
	return v, diags
}

// UnwrapExpression lets hcl read the expression as a type, as in list(string).
func (e meteredExpr) UnwrapExpression() hcl.Expression { return e.Expression }

// meter makes the expressions below a node pay for their operands. hcl has no hook
// for that, so meter wraps them in the syntax tree.
func (b *budget) meter(root hclsyntax.Node) {
	b.left += sourceAllowance * lengthOf(root)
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

// lengthOf returns the bytes of a node's source.
func lengthOf(node hclsyntax.Node) int { return node.Range().End.Byte - node.Range().Start.Byte }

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
