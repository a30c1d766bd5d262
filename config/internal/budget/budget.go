package budget

import (
	"errors"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// These are the sizes of budgets and the costs of work. One unit is roughly the work for one element of a list
// or map.
const (
	// Total is the budget of the top folder.
	Total = 8_000_000
	// OfTeam is the budget of one team's folder. It is smaller, because every other team waits while the
	// folder is evaluated.
	OfTeam = 3_000_000
	// OfPolicyPasses limits the policies on one team's topics, over all the plans that a command makes.
	OfPolicyPasses = 8 * Total
	// numberCost is added for each number, which takes more work than other elements.
	numberCost = 2
	// fractionCost is added for each fraction or huge number, because cty compares such numbers digit by
	// digit.
	fractionCost = 200
	// SuggestionCost is charged per byte of an unknown config key, for finding a similar key.
	SuggestionCost = 40
	// LetterPairsPerUnit is how many pairs of letters can be compared for one unit, in the search for a similar name.
	LetterPairsPerUnit = 16
	// maxValueCost limits the size of a single value.
	maxValueCost = 2_000_000
	// BytesPerUnit is how many bytes of a string cost one unit.
	BytesPerUnit = 4
	// ExpressionCost is charged for evaluating one expression or operand.
	ExpressionCost = 8
	// SetElementCost is added for each element of a set, which cty must hash and sort.
	SetElementCost = 60
	// ConfigCost is charged per config of each topic.
	ConfigCost = 8
	// ACLCost is charged per ACL in the top folder.
	ACLCost = 20
	// TeamACLCost is charged per ACL in a team's folder, in addition to the bytes of its names. It is higher
	// than ACLCost, because ballast plans and records each ACL again after every Git merge until it is applied.
	TeamACLCost = 100
	// DiagnosticCost is charged per error or warning.
	DiagnosticCost = 400
	// FileCost is charged per call of file(), in addition to the file's size.
	FileCost = 1000
	// FileBytesPerUnit is how many bytes that file() reads cost one unit.
	FileBytesPerUnit = 2
	// InstanceCost is charged per element of a for_each.
	InstanceCost = 40
	// sourceAllowance is added to the budget per byte of source text, so that literal values always fit.
	sourceAllowance = 4
	// PolicyAllowance is added to the budget for each evaluation of a policy.
	PolicyAllowance = 10_000
)

// MaxValueDepth is how deep lists and maps can be nested.
const MaxValueDepth = 100

// Budget is the work that the evaluation of a configuration can still do.
type Budget struct {
	// Left is the number of units that can still be spent.
	Left int
	// Slack is how much a single value can exceed maxValueCost.
	Slack int
	// Err says why evaluation must stop. It stays set for the life of this budget, so that HCL's try() and can()
	// cannot hide it.
	Err error
	// Reported means that a diagnostic already reports Err.
	Reported bool
}

// Spend takes a cost from the budget, and returns an error if the budget is used up.
func (b *Budget) Spend(cost int) error {
	b.Left -= cost
	if b.Left < 0 && b.Err == nil {
		b.Err = errors.New("its loops and functions produce too many or too large values")
	}
	return b.Err
}

// SetAside is for work that must not use up the budget of the rest of the configuration, such as evaluating a password
// whose length differs between CI jobs. It replaces the budget by a fresh one of size Total, and returns a function
// that restores the original. If the fresh budget ran out and that was not reported, the original inherits the error.
func (b *Budget) SetAside() (restore func()) {
	outer := *b
	*b = Budget{Left: Total}
	return func() {
		if b.Err != nil && !b.Reported {
			outer.Err = b.Err
		}
		*b = outer
	}
}

// SpendOn takes the cost of a value from the budget.
func (b *Budget) SpendOn(v cty.Value) error { return b.spendOn(v, &valueSize{slack: b.Slack}) }

func (b *Budget) spendOn(v cty.Value, size *valueSize) error {
	if b.Err != nil {
		return b.Err
	}
	b.Err = size.add(v, 0)
	return b.Spend(size.cost + size.conversion)
}

// Evaluate returns the value of an expression. If the budget is used up, it returns an unknown value and no
// diagnostics. So the caller must check b.Err afterwards, and report that error.
func (b *Budget) Evaluate(e hclsyntax.Expression, ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	v, _, diags := b.evaluate(e, ctx)
	return v, diags
}

// evaluate is like Evaluate, and also reports whether the value has a string for which IsHugeNumber is true.
func (b *Budget) evaluate(
	e hclsyntax.Expression, ctx *hcl.EvalContext,
) (v cty.Value, hasHugeText bool, diags hcl.Diagnostics) {
	if b.Spend(ExpressionCost) != nil {
		return cty.DynamicVal, false, nil
	}
	v, diags = e.Value(ctx)
	// A reference such as local.x only passes on a value that exists already. It makes no new text to check.
	_, isReference := e.(*hclsyntax.ScopeTraversalExpr)
	size := valueSize{slack: b.Slack, checksTexts: !isReference}
	if b.Spend(len(diags)*DiagnosticCost) != nil || b.spendOn(v, &size) != nil {
		return cty.DynamicVal, false, nil
	}
	return v, size.hasHugeText, diags
}

// TextOf returns the text of a value, or "" if the value is not a known string.
func TextOf(v cty.Value) string {
	if v.IsNull() || !v.IsKnown() || v.Type() != cty.String {
		return ""
	}
	return v.AsString()
}
