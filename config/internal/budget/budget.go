package budget

import (
	"errors"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// The unit of these costs is one element of a value.
const (
	Total           = 8_000_000
	OfTeam          = 3_000_000 // smaller, because all others wait for it
	numberCost      = 2         // more than other elements
	fractionCost    = 200       // per number that is not a small whole one, since cty compares its digits
	SuggestionCost  = 40        // per byte of an unknown config key
	maxValueCost    = 2_000_000 // the limit for a single value
	BytesPerUnit    = 4         // the bytes of a string that cost one unit
	ExpressionCost  = 8
	SetElementCost  = 60
	ConfigCost      = 8 // per config of each topic
	ACLCost         = 20
	TeamACLCost     = 100 // beside its bytes: every merge plans and records the ACLs that are still open
	DiagnosticCost  = 400
	FileCost        = 1000   // per call of file, in addition to its bytes
	InstanceCost    = 40     // per element of a for_each
	sourceAllowance = 4      // added per byte of a file, so that literal values always fit
	PolicyAllowance = 10_000 // added per evaluation of a policy
)

// MaxValueDepth is how deep lists and maps can be nested.
const MaxValueDepth = 100

// Budget is the work that the evaluation of a configuration can still do.
type Budget struct {
	Left     int
	Slack    int   // by which a single value can exceed maxValueCost
	Err      error // why evaluation has ended; it stays, so that try and can cannot hide it
	Reported bool  // Err is in a diagnostic
}

// Spend takes a cost from the budget, and returns an error if the budget is used up.
func (b *Budget) Spend(cost int) error {
	b.Left -= cost
	if b.Left < 0 && b.Err == nil {
		b.Err = errors.New("its loops and functions produce too many or too large values")
	}
	return b.Err
}

// SetAside starts a new budget, and returns a function that continues the present one. An error
// of the new one stays, unless it was reported.
func (b *Budget) SetAside() (resume func()) {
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
func (b *Budget) SpendOn(v cty.Value) error {
	if b.Err != nil {
		return b.Err
	}
	size := valueSize{slack: b.Slack}
	b.Err = size.add(v, 0)
	return b.Spend(size.cost + size.conversion)
}

// Evaluate returns the value of an expression, or an unknown one if the budget is used up.
func (b *Budget) Evaluate(e hclsyntax.Expression, ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	if b.Spend(ExpressionCost) != nil {
		return cty.DynamicVal, nil
	}
	v, diags := e.Value(ctx)
	if _, isReference := e.(*hclsyntax.ScopeTraversalExpr); !isReference && b.Err == nil {
		b.Err = CheckText(TextOf(v)) // as for a literal: it can be converted to a number
	}
	if b.Spend(len(diags)*DiagnosticCost) != nil || b.SpendOn(v) != nil {
		return cty.DynamicVal, nil
	}
	return v, diags
}

// TextOf returns the text of an argument, "" if it is not a known text.
func TextOf(v cty.Value) string {
	if v.IsNull() || !v.IsKnown() || v.Type() != cty.String {
		return ""
	}
	return v.AsString()
}
