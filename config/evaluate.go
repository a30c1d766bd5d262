package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// scope says what an expression sees, and how its errors are reported.
type scope struct {
	ctx           *hcl.EvalContext
	topic         string // the topic that diagnostics are about, or ""
	reach         reach
	allowsUnknown bool // an unknown value is expected, and not an error
}

// value evaluates an expression, and reports its errors. It returns false unless the
// whole value is known.
func (l *loader) value(e hclsyntax.Expression, in scope) (cty.Value, bool) {
	if l.budget.err != nil {
		l.reportBudget(e.Range())
		return cty.NilVal, false
	}
	references := e.Variables()
	if !l.checkReach(e, references, in) || !l.checkReferences(references, in.topic) {
		return cty.NilVal, false
	}
	v, diags := l.budget.evaluate(e, in.ctx)
	if l.budget.err != nil {
		l.reportBudget(e.Range())
		return cty.NilVal, false
	}
	for _, d := range fromHCL(l.withoutSecrets(diags, e, in), "invalid_expression") {
		if word := hcl.ExprAsKeyword(e); word != "" && d.Code == "unknown_variable" && in.reach != allSecrets {
			d.Detail = fmt.Sprintf("Text must be in quotes: %q", word)
		}
		l.add(d.about(in.topic))
	}
	if diags.HasErrors() {
		return cty.NilVal, false
	}
	known := v.IsWhollyKnown()
	// A variable or local with an error is unknown, too, but one message about it is enough.
	if !known && !in.allowsUnknown && !l.hasGeneralError {
		const detail = "It passes null to a function. Give that input a value."
		l.add(errorAt("invalid_expression", "The expression has no value", detail, e.Range()).about(in.topic))
	}
	return v, known
}

// checkReferences reports variables and locals that are not declared. If a file
// could not be parsed, they can be in it: then nothing is reported.
func (l *loader) checkReferences(references []hcl.Traversal, topic string) bool {
	ok := true
	for _, t := range references {
		name := referencedName(t)
		if name == "" {
			continue
		}
		if l.budget.err != nil {
			return false
		}
		var missing *Diagnostic
		switch t.RootName() {
		case "var":
			missing = unknownName(l.variables, "variable", "variable", name, t.SourceRange())
		case "local":
			missing = unknownName(l.locals, "local", "locals", name, t.SourceRange())
		}
		if missing != nil {
			_ = l.budget.spend((len(l.variables) + len(l.locals)) * (expressionCost + len(name)*len(name)/16)) // for the suggestion
		}
		if missing != nil && !l.partial {
			l.add(missing.about(topic))
		}
		ok = ok && missing == nil
	}
	return ok
}

// unknownName returns the error for a name that is not declared, or nil.
func unknownName[V any](names map[string]V, what, block, name string, at hcl.Range) *Diagnostic {
	if _, ok := names[name]; ok {
		return nil
	}
	detail := cmp.Or(didYouMean(name, slices.Collect(maps.Keys(names))), fmt.Sprintf("Declare it in a %s block.", block))
	d := errorAt("unknown_variable", fmt.Sprintf("Unknown %s %s", what, quote(name)), detail, at)
	return &d
}

// referencedName returns the NAME of var.NAME or var["NAME"], or "".
func referencedName(t hcl.Traversal) string {
	if len(t) < 2 {
		return ""
	}
	switch step := t[1].(type) {
	case hcl.TraverseAttr:
		return step.Name
	case hcl.TraverseIndex:
		if step.Key.Type() == cty.String && !step.Key.IsNull() {
			return step.Key.AsString()
		}
	}
	return ""
}

// condition evaluates the condition and, if that is false, the error_message of
// a block. It returns the message, or "" if the condition holds.
func (l *loader) condition(condition, message hclsyntax.Expression, in scope) string {
	if condition == nil {
		return "" // reported as missing
	}
	v, ok := l.value(condition, in)
	if !ok {
		return ""
	}
	holds, err := convert.Convert(v, cty.Bool)
	if err != nil || holds.IsNull() {
		l.add(errorAt("invalid_value", "Invalid condition", "A condition must be true or false.", condition.Range()).about(in.topic))
		return ""
	}
	if holds.True() {
		return ""
	}
	const otherwise = "The condition is false."
	if message == nil {
		return otherwise
	}
	v, ok = l.value(message, in)
	if !ok || v.IsNull() {
		return otherwise
	}
	text, err := asText(v)
	if err != nil || strings.TrimSpace(text) == "" {
		return otherwise
	}
	return text
}

// inOrder returns attributes in the order of the file.
func inOrder(attributes hclsyntax.Attributes) []*hclsyntax.Attribute {
	return slices.SortedFunc(maps.Values(attributes), func(a, b *hclsyntax.Attribute) int {
		return cmp.Compare(a.SrcRange.Start.Byte, b.SrcRange.Start.Byte)
	})
}
