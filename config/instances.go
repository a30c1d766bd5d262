package config

import (
	"errors"
	"fmt"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/internal/budget"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file evaluates the attributes "name" and "for_each". Every block that names something in
// Kafka, such as a topic or a principal, can have them.

// maxForEach is how many instances one block can have.
const maxForEach = 100_000

// instance is one thing that a block declares, such as a topic or a principal.
type instance struct {
	// name is the name in Kafka, and nameAt is where the files give it.
	name   string
	nameAt hcl.Range
	// nameUnknown means that the attribute "name" or "for_each" has an error. Such an instance
	// declares nothing, but its block can still be read to find more errors.
	nameUnknown bool

	syntax *hcl.Block
	// ctx includes each.key and each.value if the block has for_each.
	ctx *hcl.EvalContext
	// eachKey is each.key. It is set only if the block has a valid for_each.
	eachKey cty.Value
}

// instances returns what the blocks of a kind declare in the chosen cluster: one instance for each
// block, or one for each element of its for_each.
func (l *loader) instances(kind string) []instance {
	var all []instance
	for _, syntax := range l.blocks[kind] {
		if forEach := syntax.Body.(*hclsyntax.Body).Attributes["for_each"]; forEach != nil {
			all = append(all, l.expandForEach(syntax, forEach)...)
		} else {
			all = append(all, l.instanceOf(syntax, l.ctx))
		}
	}
	return all
}

// expandForEach returns the instances of a block with for_each. If for_each has an error, it returns one
// instance whose name is unknown. If the evaluation budget runs out, it reports an error and returns no instances.
func (l *loader) expandForEach(syntax *hcl.Block, forEach *hclsyntax.Attribute) []instance {
	body := syntax.Body.(*hclsyntax.Body)
	elements, ok := l.forEachElements(forEach.Expr)
	if body.Attributes["name"] == nil {
		detail := "A block with for_each needs it, for instance:\n  name = each.key"
		l.add(diag.ErrorAt("missing_attribute", "Missing attribute name", detail, forEach.NameRange))
		ok = false
	}
	if !ok {
		// With a placeholder for each.key and each.value, the block can still be checked for more errors.
		unknown := forEachElement{key: cty.UnknownVal(cty.String), value: cty.DynamicVal}
		in := l.instanceOf(syntax, unknown.context(l.ctx))
		in.name, in.nameUnknown = "", true
		return []instance{in}
	}
	var all []instance
	// Each instance evaluates the whole block again, except for_each. So its cost grows with the block's length.
	repeatedBytes := budget.LengthOf(body) - budget.LengthOf(forEach)
	costPerInstance := budget.InstanceCost + repeatedBytes/budget.BytesPerUnit
	// If the attribute "clusters" uses each.key or each.value, the loop checks it for every element.
	// Otherwise dropOtherClusters has already checked it for the whole block.
	clustersVaryByElement := hasClustersPerElement(syntax)
	for _, each := range elements {
		if l.budget.Spend(costPerInstance) != nil {
			l.reportBudget(forEach.Expr.Range())
			return nil
		}
		ctx := each.context(l.ctx)
		if clustersVaryByElement && !l.existsInCluster(syntax, ctx) {
			continue
		}
		in := l.instanceOf(syntax, ctx)
		in.eachKey = each.key
		all = append(all, in)
	}
	return all
}

// instanceOf returns the instance that a block declares in a context. Its name is the value of the
// block's "name" attribute, or else the block's label.
func (l *loader) instanceOf(syntax *hcl.Block, ctx *hcl.EvalContext) instance {
	in := instance{name: syntax.Labels[0], nameAt: syntax.LabelRanges[0], syntax: syntax, ctx: ctx}
	if name := syntax.Body.(*hclsyntax.Body).Attributes["name"]; name != nil {
		// Only the name is read here. Unknown and missing attributes are reported later, by openInstance.
		b := l.openUnchecked(syntax, ctx)
		in.nameAt = name.Expr.Range()
		read(b, "name", &in.name, asText)
		if *b.failed {
			in.name, in.nameUnknown = "", true
		}
	}
	return in
}

// openInstance starts to read the block of an instance.
func (l *loader) openInstance(in instance) *block {
	b := l.open(in.syntax, in.ctx)
	if in.nameUnknown {
		*b.failed = true
	}
	return b
}

// duplicateAdvice returns the detail of the error for an instance that has the same name as an
// earlier one.
func (in instance) duplicateAdvice(first instance) string {
	switch {
	case first.syntax != in.syntax:
		return fmt.Sprintf("It is already declared at %s. Remove one of the two declarations.", place(first.syntax.DefRange))
	case first.eachKey.RawEquals(in.eachKey):
		return "The list in for_each has the same element more than once. Remove the repeated element."
	case in.syntax.Type == state.Quotas.Block: // A quota is identified by the clients that it selects.
		return "for_each selects the same clients for several elements. Use each.key in principal, client_id or ip."
	}
	return "for_each declares it for several elements. Use each.key in its name."
}

// forEachElement is each.key and each.value of one instance.
type forEachElement struct{ key, value cty.Value }

// context returns a child context that also has each.key and each.value.
func (e forEachElement) context(parent *hcl.EvalContext) *hcl.EvalContext {
	ctx := parent.NewChild()
	each := cty.ObjectVal(map[string]cty.Value{"key": e.key, "value": e.value})
	ctx.Variables = map[string]cty.Value{"each": each}
	return ctx
}

// forEachElements evaluates a for_each. It reports an invalid one, and returns false.
func (l *loader) forEachElements(e hclsyntax.Expression) ([]forEachElement, bool) {
	v, ok := l.evaluate(e, scope{ctx: l.ctx})
	if !ok {
		return nil, false
	}
	elements, err := asForEach(v)
	if err != nil {
		l.add(diag.ErrorAt("invalid_for_each", "Invalid value for for_each", phrase.Sentence(err), e.Range()))
		return nil, false
	}
	return elements, true
}

// asForEach accepts a map or a list of strings. Each string of a list is both the key and the value of its
// element.
func asForEach(v cty.Value) ([]forEachElement, error) {
	const expected = "a map or a list of strings"
	if v.IsNull() || v.Type().IsPrimitiveType() {
		return nil, errors.New("use " + expected)
	}
	if v.LengthInt() > maxForEach {
		return nil, fmt.Errorf("it has %d elements; the limit is %d", v.LengthInt(), maxForEach)
	}
	var elements []forEachElement
	if v.Type().IsMapType() || v.Type().IsObjectType() {
		for it := v.ElementIterator(); it.Next(); {
			key, value := it.Element()
			elements = append(elements, forEachElement{key: key, value: value})
		}
		return elements, nil
	}
	names, err := convertValue[[]string](v, cty.List(cty.String), expected)
	for _, name := range names {
		elements = append(elements, forEachElement{key: cty.StringVal(name), value: cty.StringVal(name)})
	}
	return elements, err
}
