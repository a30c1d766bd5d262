package config

import (
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/habits"
	"ballast/config/internal/schema"
	"ballast/config/topicconfig"
	"ballast/internal/phrase"
	"ballast/state"
)

// block is a block of the configuration from which Go code reads attributes by
// their names. Package schema declares which names it can have.
type block struct {
	scope
	loader *loader
	body   *hclsyntax.Body
	at     hcl.Range              // where its header is; empty if there is no such block
	labels []string               // set for a block inside of another
	path   string                 // for instance "topic.replicas"
	prefix string                 // begins its keys in lines, such as "replicas."
	lines  map[string]diag.Source // where each attribute is that was read and is not null
	failed *bool                  // it has an error; shared with the blocks inside it
}

// open starts to read a top-level block.
func (l *loader) open(syntax *hcl.Block, ctx *hcl.EvalContext) *block {
	b := l.openUnchecked(syntax, ctx)
	b.checkNames()
	return b
}

// openUnchecked is open without the errors for unknown and missing names.
func (l *loader) openUnchecked(syntax *hcl.Block, ctx *hcl.EvalContext) *block {
	return &block{
		scope:  scope{ctx: ctx},
		loader: l,
		body:   syntax.Body.(*hclsyntax.Body),
		at:     syntax.DefRange,
		path:   syntax.Type,
		lines:  map[string]diag.Source{},
		failed: new(bool),
	}
}

// single opens the only block of a type. If there is none, it is empty.
func (l *loader) single(name string) *block {
	all := l.blocks[name]
	if len(all) == 0 {
		return l.open(&hcl.Block{Type: name, Body: &hclsyntax.Body{}}, l.ctx)
	}
	b := l.open(all[0], l.ctx)
	for _, extra := range all[1:] {
		b.fail("duplicate_block", "Duplicate "+name+" block",
			fmt.Sprintf("Only one is possible. Merge it into the first, at %s.", place(b.at)), extra.DefRange)
	}
	return b
}

// unique returns the blocks of a type and reports those with the same label as
// an earlier one.
func (l *loader) unique(name string) []*hcl.Block {
	var out []*hcl.Block
	first := map[string]*hcl.Block{}
	for _, syntax := range l.blocks[name] {
		if before := first[syntax.Labels[0]]; before != nil {
			l.add(duplicate(syntax.Type+" "+phrase.Quote(syntax.Labels[0]), "duplicate_"+syntax.Type, before.DefRange, syntax.DefRange))
			continue
		}
		first[syntax.Labels[0]] = syntax
		out = append(out, syntax)
	}
	return out
}

// duplicate is the error for something that is declared twice.
func duplicate(what, code string, first, second hcl.Range) diag.Diagnostic {
	return diag.ErrorAt(code, "Duplicate "+what, fmt.Sprintf("It is already declared at %s. Remove one of them.", place(first)), second)
}

// inner returns a block inside of the block. If there is none, it is empty.
func (b *block) inner(name string) *block {
	all := b.all(name)
	for _, extra := range all[1:] {
		b.fail("duplicate_block", "Duplicate "+name+" block",
			fmt.Sprintf("Only one is possible here. The first is at %s.", place(all[0].at)), extra.at)
	}
	return all[0]
}

// all returns the blocks of a type inside of the block, or an empty one.
func (b *block) all(name string) []*block {
	var out []*block
	for _, syntax := range b.body.Blocks {
		if syntax.Type == name {
			out = append(out, b.openInner(syntax))
		}
	}
	if out == nil {
		out = []*block{b.child(name, &hclsyntax.Body{})}
	}
	return out
}

// openInner starts to read a block inside of the block.
func (b *block) openInner(syntax *hclsyntax.Block) *block {
	in := b.child(syntax.Type, syntax.Body)
	in.at = syntax.DefRange()
	in.labels = syntax.Labels
	in.checkNames()
	return in
}

// child returns a block without a header, which shares the lines and the errors of its parent.
func (b *block) child(name string, body *hclsyntax.Body) *block {
	in := *b
	in.body = body
	in.at = hcl.Range{}
	in.path = b.path + "." + name
	in.prefix = b.prefix + name + "."
	return &in
}

// ownLines makes an inner block record the lines of its attributes apart from those of its parent.
func (b *block) ownLines() {
	b.prefix = ""
	b.lines = map[string]diag.Source{}
}

// exists reports whether the configuration has the block.
func (b *block) exists() bool { return b.at.Filename != "" }

// fail reports an error in the block.
func (b *block) fail(code, summary, detail string, at hcl.Range) {
	*b.failed = true
	b.loader.add(diag.ErrorAt(code, summary, detail, at).About(b.topic))
}

// find returns an attribute, or nil.
func (b *block) find(name string) *hclsyntax.Attribute {
	return b.body.Attributes[name]
}

// has reports whether an attribute was read and is not null.
func (b *block) has(name string) bool {
	_, ok := b.lines[b.prefix+name]
	return ok
}

// expression returns the expression of an attribute, or nil.
func (b *block) expression(name string) hclsyntax.Expression {
	if a := b.find(name); a != nil {
		return a.Expr
	}
	return nil
}

// read sets a Go value from an attribute, unless that is missing, null or invalid. It reports
// an invalid one, and marks the block as failed.
func read[T any](b *block, name string, to *T, convert func(cty.Value) (T, error)) {
	a := b.find(name)
	if a == nil {
		return
	}
	v, ok := b.loader.value(a.Expr, b.scope)
	if ok && v.IsNull() {
		return
	}
	b.lines[b.prefix+name] = sourceOf(a.SrcRange)
	if !ok {
		*b.failed = true
		return
	}
	out, err := convert(v)
	if err != nil {
		*b.failed = true
		invalid := diag.ErrorAt("invalid_value", "Invalid value for "+name, phrase.Sentence(err), a.Expr.Range())
		if b.reach == noSecrets {
			invalid = invalid.Evaluating(a.Expr, b.ctx)
		}
		b.loader.add(invalid.About(b.topic))
		return
	}
	*to = out
}

// checkNames reports attributes and blocks that the language does not have, and
// attributes that are missing.
func (b *block) checkNames() {
	_, diags := b.body.Content(schema.ByPath[b.path])
	for _, d := range diag.FromHCL(diags, "invalid_block") {
		*b.failed = true
		b.loader.add(b.loader.withHint(d, b.path).About(b.topic))
	}
}

// place returns the start of a range for messages: main.hcl:7.
func place(at hcl.Range) string { return sourceOf(at).Place() }

func sourceOf(at hcl.Range) diag.Source { return diag.Source{File: at.Filename, Line: at.Start.Line} }

// withHint replaces hcl's message about an unknown attribute or block, if there is a better
// hint. path is that of the surrounding block, or "" at the top of a file.
func (l *loader) withHint(d diag.Diagnostic, path string) diag.Diagnostic {
	if d.Code != "unknown_attribute" && d.Code != "unknown_block" {
		return d
	}
	name := l.text(d.At)
	hasConfig := schema.HasName(path, "config")
	key := topicconfig.SuggestKey(name)
	parent, isOn := strings.CutSuffix(path, ".on")
	switch hint := habits.Hint(habits.Name, name); {
	case strings.HasPrefix(path, "defaults") && schema.HasName("topic", name) && !schema.HasName("defaults", name):
		d.Detail = fmt.Sprintf("Only topic blocks can set %s.", name)
	case isOn && schema.HasName(parent, name) && !schema.HasName(path, name):
		d.Detail = fmt.Sprintf("An on block cannot have %s. Move it to the %s block.", name, parent)
	case name == "on" && schema.HasName(path, "clusters") && !schema.HasName(path, name):
		d.Detail = fmt.Sprintf(`A %s block cannot have on. Write one block for each cluster, with clusters = ["NAME"].`, path)
	case path == "broker" && (name == "config" || name == "configs"):
		d.Detail = "ballast does not manage the configs of single brokers. For all brokers, use a broker_defaults block. For one, use kafka-configs."
	case path == "cluster" && schema.HasName("cluster.sasl", name):
		d.Detail = fmt.Sprintf("Move it into a sasl block: sasl { %s = … }", name)
	case strings.HasPrefix(path, "cluster."): // hcl suggests the right name, such as username for user
	case hint != "":
		d.Detail = hint
	case hasConfig && state.ValueKindOf(path) != nil:
		d.Detail = `Kafka's configs go into a map: config = { "KEY" = … }`
	case hasConfig && key != "" && key != state.MinISRConfig:
		d.Detail = fmt.Sprintf("Kafka's topic configs go into a map: config = { %q = … }", key)
	}
	return d
}
