package config

import (
	"iter"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// PolicyEdit is one value that a plan changes. Policies see it as an element of the list plan.edits.
// docs/reference/language.md lists the possible values.
type PolicyEdit struct {
	Address       string // Address is the object that changes, such as "topic.orders".
	Field         string // Field is the part of the object, such as "partitions" or "config".
	Item          string // Item is the entry of a field that has several, such as "retention.ms". Otherwise it is "".
	Before, After string
}

// PolicyEdits is the list plan.edits. It can be very long, so it is built once, and only if a
// policy uses it.
type PolicyEdits struct {
	All  iter.Seq[PolicyEdit]
	list *cty.Value
}

// editAllowance is added to a policy's budget for each edit, so that a policy can loop over the edits of a large plan.
// The budget limits the work of evaluating HCL, and one unit is about the work for one element of a list (see package
// budget).
const editAllowance = 1_000

var editType = cty.Object(map[string]cty.Type{
	"address": cty.String, "field": cty.String, "item": cty.String, "before": cty.String, "after": cty.String,
})

// addTo sets plan.edits in the variables of a policy. It returns the extra budget that the policy gets for
// reading the list.
func (e *PolicyEdits) addTo(variables map[string]cty.Value) (allowance int) {
	if e.list == nil {
		e.list = new(e.buildList())
	}
	setEdits(variables, *e.list)
	return e.list.LengthInt() * editAllowance
}

func (e *PolicyEdits) buildList() cty.Value {
	var elements []cty.Value
	for edit := range e.All {
		elements = append(elements, cty.ObjectVal(map[string]cty.Value{
			"address": cty.StringVal(edit.Address),
			"field":   cty.StringVal(edit.Field),
			"item":    cty.StringVal(edit.Item),
			"before":  cty.StringVal(edit.Before),
			"after":   cty.StringVal(edit.After),
		}))
	}
	if len(elements) == 0 {
		return cty.ListValEmpty(editType) // ListVal panics without elements.
	}
	return cty.ListVal(elements)
}

// setEdits sets plan.edits in variables, which must already have the object plan. A cty object cannot be changed, so
// setEdits replaces plan with a copy.
func setEdits(variables map[string]cty.Value, list cty.Value) {
	plan := variables["plan"].AsValueMap()
	plan["edits"] = list
	variables["plan"] = cty.ObjectVal(plan)
}

// usesEdits reports whether an expression can read plan.edits, either directly or by using the whole object
// plan.
func usesEdits(e hclsyntax.Expression) bool {
	return slices.ContainsFunc(e.Variables(), func(t hcl.Traversal) bool {
		if t.RootName() != "plan" {
			return false
		}
		if usesWholePlan := len(t) == 1; usesWholePlan {
			return true
		}
		// Any index counts as a use, since it could be plan["edits"].
		attribute, isAttribute := t[1].(hcl.TraverseAttr)
		return !isAttribute || attribute.Name == "edits"
	})
}
