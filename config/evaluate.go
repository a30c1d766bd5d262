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
	private       bool   // the expression can have secrets, so messages must not quote it
	allowsUnknown bool   // an unknown value is expected, and not an error
}

// value evaluates an expression, and reports its errors. It returns false unless the
// whole value is known.
func (l *loader) value(e hclsyntax.Expression, in scope) (cty.Value, bool) {
	if !l.checkReferences(e, in.topic) {
		return cty.NilVal, false
	}
	l.credentials.fileWasRead = false
	v, diags := l.budget.evaluate(e, in.ctx)
	if l.budget.err != nil {
		l.reportBudget(e.Range())
		return cty.NilVal, false
	}
	for _, d := range fromHCL(l.withoutSecrets(diags, e, in), "invalid_expression") {
		if word := hcl.ExprAsKeyword(e); word != "" && d.Code == "unknown_variable" && !in.private {
			d.Detail = fmt.Sprintf("Text must be in quotes: %q", word)
		}
		l.add(d.about(in.topic))
	}
	if diags.HasErrors() {
		return cty.NilVal, false
	}
	known := v.IsWhollyKnown()
	// A variable or local with an error is unknown, too, but one message about it is enough.
	if !known && !in.allowsUnknown && !l.hasGlobalError {
		const detail = "It passes null to a function, or uses a sensitive variable that is not set. Give that input a value."
		l.add(errorAt("invalid_expression", "The expression has no value", detail, e.Range()).about(in.topic))
	}
	return v, known
}

// checkReferences reports variables and locals that are not declared. If a file
// could not be parsed, they can be in it: then nothing is reported.
func (l *loader) checkReferences(e hclsyntax.Expression, topic string) bool {
	ok := true
	for _, t := range e.Variables() {
		name := attributeOf(t)
		if name == "" {
			continue
		}
		var missing *Diagnostic
		switch t.RootName() {
		case "var":
			missing = unknownName(l.variables, "variable", "variable", name, t.SourceRange())
		case "local":
			missing = unknownName(l.locals, "local", "locals", name, t.SourceRange())
		}
		if missing != nil && !l.partial {
			l.add(missing.about(topic))
		}
		ok = ok && missing == nil
	}
	return ok
}

func unknownName[V any](names map[string]V, what, block, name string, at hcl.Range) *Diagnostic {
	if _, ok := names[name]; ok {
		return nil
	}
	detail := cmp.Or(didYouMean(name, slices.Collect(maps.Keys(names))), fmt.Sprintf("Declare it in a %s block.", block))
	d := errorAt("unknown_variable", fmt.Sprintf("Unknown %s %s", what, quote(name)), detail, at)
	return &d
}

// attributeOf returns the NAME of var.NAME or var["NAME"], or "".
func attributeOf(t hcl.Traversal) string {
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
	v, _ = v.UnmarkDeep()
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
	if v.ContainsMarked() {
		return otherwise + " The message is not shown because it contains a sensitive value, or one from the environment."
	}
	text, err := asText(v)
	if err != nil || strings.TrimSpace(text) == "" {
		return otherwise
	}
	return text
}

// local is a named expression.
type local struct {
	name  string
	attr  *hclsyntax.Attribute
	begun bool // it is evaluated, or something that needs it is
	value cty.Value
}

// readLocals evaluates the locals blocks, each local after what it needs.
func (l *loader) readLocals() {
	l.locals = maps.Clone(l.locals) // a team's locals stay in its namespace
	for _, b := range l.blocks["locals"] {
		body := b.Body.(*hclsyntax.Body)
		for _, inner := range body.Blocks {
			l.add(errorAt("unknown_block", "Unexpected block in locals", "A locals block has only attributes: NAME = EXPRESSION", inner.TypeRange))
		}
		for _, a := range inOrder(body.Attributes) {
			if first := l.locals[a.Name]; first != nil {
				l.add(duplicate("local "+a.Name, "duplicate_local", first.attr.SrcRange, a.SrcRange))
				continue
			}
			l.locals[a.Name] = &local{name: a.Name, attr: a, value: cty.DynamicVal}
		}
	}
	values := map[string]cty.Value{}
	for _, name := range slices.Sorted(maps.Keys(l.locals)) {
		l.evaluateLocal(l.locals[name], nil)
		values[name] = l.locals[name].value
	}
	l.ctx.Variables["local"] = cty.ObjectVal(values)
}

// evaluateLocal evaluates a local after those that it uses. path has the locals
// that wait for it.
func (l *loader) evaluateLocal(x *local, path []string) {
	if i := slices.Index(path, x.name); i >= 0 {
		l.add(errorAt("cycle", "Locals depend on each other in a cycle", "Each of these uses the next: local."+strings.Join(append(path[i:], x.name), ", local."), x.attr.SrcRange))
		return
	}
	if x.begun {
		return
	}
	x.begun = true
	needs := map[string]cty.Value{}
	for _, t := range x.attr.Expr.Variables() {
		if t.RootName() != "local" {
			continue
		}
		names := []string{attributeOf(t)}
		if names[0] == "" { // the object as a whole
			names = slices.Sorted(maps.Keys(l.locals))
		}
		for _, name := range names {
			if other := l.locals[name]; other != nil {
				l.evaluateLocal(other, append(path, x.name))
				needs[name] = other.value
			}
		}
	}
	ctx := l.ctx.NewChild()
	ctx.Variables = map[string]cty.Value{"local": cty.ObjectVal(needs)}
	if v, ok := l.value(x.attr.Expr, scope{ctx: ctx, allowsUnknown: true}); ok {
		x.value = v
	}
}

// inOrder returns attributes in the order of the file.
func inOrder(attributes hclsyntax.Attributes) []*hclsyntax.Attribute {
	return slices.SortedFunc(maps.Values(attributes), func(a, b *hclsyntax.Attribute) int { return a.SrcRange.Start.Byte - b.SrcRange.Start.Byte })
}
