package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// local is a named expression.
type local struct {
	name    string
	attr    *hclsyntax.Attribute
	visited bool      // its evaluation has started
	value   cty.Value // unknown if it has an error
}

// localOf returns the local for a name such as "local.size", or nil.
func (l *loader) localOf(name string) *local {
	if short, isLocal := strings.CutPrefix(name, "local."); isLocal {
		return l.locals[short]
	}
	return nil
}

// readLocals evaluates the locals blocks, each local after what it needs.
func (l *loader) readLocals() {
	l.locals = maps.Clone(l.locals) // a team's locals stay in its namespace
	for _, b := range l.blocks["locals"] {
		body := b.Body.(*hclsyntax.Body)
		for _, inner := range body.Blocks {
			l.add(errorAt("unknown_block", "Unexpected block in locals",
				"A locals block has only attributes: NAME = EXPRESSION", inner.TypeRange))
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
	l.ctx.Variables["local"] = l.withoutHidden("local", values)
}

// evaluateLocal evaluates a local after those that it uses. path has the locals
// that wait for it.
func (l *loader) evaluateLocal(current *local, path []string) {
	if i := slices.Index(path, current.name); i >= 0 {
		l.add(errorAt("cycle", "Locals depend on each other in a cycle",
			"Each of these uses the next: local."+strings.Join(append(path[i:], current.name), ", local."), current.attr.SrcRange))
		return
	}
	if current.visited {
		return
	}
	current.visited = true
	needs := map[string]cty.Value{}
	for _, t := range current.attr.Expr.Variables() {
		if t.RootName() != "local" {
			continue
		}
		names := []string{referencedName(t)}
		if names[0] == "" { // the object as a whole
			names = slices.Sorted(maps.Keys(l.locals))
		}
		for _, name := range names {
			if other := l.locals[name]; other != nil {
				l.evaluateLocal(other, append(path, current.name))
				needs[name] = other.value
			}
		}
	}
	ctx := l.ctx.NewChild()
	ctx.Variables = map[string]cty.Value{"local": l.withoutHidden("local", needs)}
	if v, ok := l.value(current.attr.Expr, scope{ctx: ctx, allowsUnknown: true}); ok {
		current.value = v
	}
}
