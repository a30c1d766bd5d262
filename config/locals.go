package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/phrase"
)

// local is one attribute of a locals block. Other expressions refer to it as local.NAME.
type local struct {
	name string
	attr *hclsyntax.Attribute
	// started and done track the evaluation. A reference to a local that is started but not done is a cycle.
	started bool
	done    bool
	// value is unknown if the expression has an error.
	value cty.Value
}

// localOf returns the local for a name such as "local.size", or nil.
func (l *loader) localOf(name string) *local {
	if short, isLocal := strings.CutPrefix(name, "local."); isLocal {
		return l.locals[short]
	}
	return nil
}

// readLocals evaluates the locals blocks, and makes their values available as local.NAME. It leaves out the
// hidden locals, which are those that a team's folder is not allowed to use.
func (l *loader) readLocals() {
	for _, b := range l.blocks["locals"] {
		body := b.Body.(*hclsyntax.Body)
		for _, inner := range body.Blocks {
			l.add(diag.ErrorAt("unknown_block", "Unexpected block in locals",
				"A locals block has only attributes: NAME = EXPRESSION", inner.TypeRange))
		}
		for _, a := range inOrder(body.Attributes) {
			if first := l.locals[a.Name]; first != nil {
				l.add(duplicateError("local "+a.Name, "duplicate_local", first.attr.SrcRange, a.SrcRange))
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
	l.ctx.Variables["local"] = l.withoutHidden("local", values)
}

// evaluateLocal evaluates a local, after the locals that it uses. The argument path has the chain
// of locals whose evaluation led here. At most one cycle is reported per local, because a few
// locals can form very many cycles.
func (l *loader) evaluateLocal(current *local, path []string) {
	isOverBudget := l.budget.Err != nil
	if current.started || isOverBudget {
		return
	}
	current.started = true
	defer func() { current.done = true }()
	path = append(path, "local."+current.name)
	needs := map[string]cty.Value{}
	for _, t := range current.attr.Expr.Variables() {
		if t.RootName() != "local" {
			continue
		}
		name := hclfile.ReferencedName(t)
		if name == "" {
			// An expression such as keys(local) uses all locals, so the current local uses itself.
			// The check below reports that cycle.
			name = current.name
		}
		other := l.locals[name]
		if other == nil {
			continue // Evaluating the expression reports the unknown name.
		}
		if other.started && !other.done {
			cycle := path[slices.Index(path, "local."+other.name):]
			l.add(diag.ErrorAt("cycle", "Locals depend on each other in a cycle",
				"Each of these uses the next, and the last uses the first: "+phrase.List("%s", cycle)+".", other.attr.SrcRange))
			return
		}
		l.evaluateLocal(other, path)
		needs[other.name] = other.value
	}
	ctx := l.ctx.NewChild()
	ctx.Variables = map[string]cty.Value{"local": l.withoutHidden("local", needs)}
	if l.team == nil && l.loginInputs["local."+current.name] {
		if _, problems := l.budget.Evaluate(current.attr.Expr, ctx); problems.HasErrors() {
			return // Its file or variable is missing, so it stays unknown.
		}
	}
	if v, ok := l.evaluate(current.attr.Expr, scope{ctx: ctx, allowsUnknown: true}); ok {
		current.value = v
	}
}
