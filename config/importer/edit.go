package importer

import (
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file edits the text of a block. hclwrite can only replace an object as a whole,
// which loses the comments in it.

// edit gives an attribute or a config of a block another value.
type edit struct {
	subject   string // such as `topic "orders"`
	on        string // the label of the on block to edit, which is added if it is missing; "" for the block itself
	path      string // as in config.Topic.Lines
	value     cty.Value
	rules     []state.ACL // instead of a value, for allow and deny blocks
	inherited bool        // defaults have a value, so null must be written out
	at        diag.Source // where the value is declared

	isPlainValue bool // its block has no attribute min_insync_replicas
}

// equal reports whether two edits write the same value.
func (e edit) equal(other edit) bool { return e.path == other.path && e.value.RawEquals(other.value) }

// liveValue says in a sentence what the edit would write.
func (e edit) liveValue() string {
	switch {
	case e.path == "clusters":
		return "It should be " + hclText(e.value) + "."
	case len(e.rules) > 0:
		return "The cluster has " + phrase.List("%s", e.rules) + "."
	case e.value.IsNull():
		return "It is not set in the cluster."
	}
	return "The cluster has " + hclText(e.value) + "."
}

// parse returns the block that a text has.
func parse(text string) *hclsyntax.Block {
	file, _ := hclsyntax.ParseConfig([]byte(text), "", hcl.InitialPos) // loading the draft checks the result
	return file.Body.(*hclsyntax.Body).Blocks[0]
}

// hclText returns a value as HCL.
func hclText(v cty.Value) string { return string(hclwrite.TokensForValue(v).Bytes()) }

// applyTo returns the text of one block after the edit, or else the attribute that is in
// the way.
func (e edit) applyTo(text string) (edited string, obstacle *hclsyntax.Attribute) {
	block := parse(text)
	attributes := block.Body.Attributes
	group, name, _ := strings.Cut(e.path, ".")
	switch {
	case e.path == "clusters":
		return e.setAttribute(text, block, e.path)
	case e.on != "":
		return e.applyToOverride(text, block)
	case attributes["for_each"] != nil:
		return "", attributes["for_each"]
	case e.path == addedRules || e.path == replacedRules:
		return e.applyRules(text, block)
	case group == "replicas" && name != "", group == "leaders" && name != "":
		e.path = name
		return e.applyWithin(text, block, group)
	}
	key, isConfig := strings.CutPrefix(e.path, "config.")
	isMinISR := key == state.MinISRConfig && !e.isPlainValue
	configs := attributes["config"]
	entry := hclText(cty.StringVal(key)) + " = " + hclText(e.value)
	switch {
	case !isConfig:
		return e.setAttribute(text, block, e.path)
	case isMinISR && (configs == nil || attributes["min_insync_replicas"] != nil):
		return e.setAttribute(text, block, "min_insync_replicas")
	case configs == nil:
		return insertAttribute(text, block, "config = { "+entry+" }"), nil
	}
	object, isObject := configs.Expr.(*hclsyntax.ObjectConsExpr)
	if !isObject {
		return "", configs
	}
	for _, item := range object.Items {
		name, diags := item.KeyExpr.Value(nil)
		isKey := name.RawEquals(cty.StringVal(key))
		if diags.HasErrors() || (isKey && !isLiteral(item.ValueExpr, text)) {
			return "", configs
		}
		if isKey {
			return e.replace(text, item.KeyExpr.Range(), item.ValueExpr.Range()), nil
		}
	}
	if isMinISR {
		return e.setAttribute(text, block, "min_insync_replicas")
	}
	return insert(text, object.Range(), entry), nil
}

// applyToOverride is applyTo for the on block. It removes an override if the new value is null, or that of the
// block itself. If a null is still needed then, the next edit adds it.
func (e edit) applyToOverride(text string, block *hclsyntax.Block) (edited string, obstacle *hclsyntax.Attribute) {
	cluster := e.on
	e.on, e.inherited = "", false
	if unchanged, _ := e.applyTo(text); unchanged == text {
		removal := e
		removal.value = null
		if shorter, obstacle := removal.applyWithin(text, block, "on", cluster); obstacle == nil && len(shorter) < len(text) {
			return shorter, nil
		}
	}
	return e.applyWithin(text, block, "on", cluster)
}

// applyWithin is applyTo for a block inside of another. It adds that block if it is missing, and removes
// it if the edit leaves it empty.
func (e edit) applyWithin(text string, outer *hclsyntax.Block, kind string, labels ...string) (edited string, obstacle *hclsyntax.Attribute) {
	existing := innerBlock(outer, kind, labels...)
	if existing == nil {
		header := strings.Join(append([]string{kind}, lists.Map(labels, func(label string) string { return hclText(cty.StringVal(label)) })...), " ")
		added, _ := e.applyTo(header + " {}") // an empty block has no obstacle
		if lines := strings.Split(added, "\n"); len(lines) == 3 && len(parse(added).Body.Blocks) == 0 {
			added = strings.Join(lines, " ")
		}
		if len(outer.Body.Attributes) > 0 && (len(outer.Body.Blocks) == 0 || outer.Body.Blocks[len(outer.Body.Blocks)-1].Type != kind) {
			added = "\n" + added
		}
		return insert(text, bracesOf(outer), added), nil
	}
	start, end := existing.Range().Start.Byte, existing.Range().End.Byte
	if edited, obstacle = e.applyTo(text[start:end]); obstacle != nil {
		return "", obstacle
	}
	if emptyBlock.MatchString(edited) {
		return strings.TrimRight(text[:start], " \t\r\n") + text[end:], nil
	}
	return text[:start] + edited + text[end:], nil
}

// emptyBlock matches a block that states nothing and has no comments.
var emptyBlock = regexp.MustCompile(`^[^{]*\{\s*(config\s*=\s*\{\s*\}\s*)?\}$`)

// innerBlock returns the block with a header inside of another, or nil.
func innerBlock(outer *hclsyntax.Block, kind string, labels ...string) *hclsyntax.Block {
	for _, b := range outer.Body.Blocks {
		if b.Type == kind && slices.Equal(b.Labels, labels) {
			return b
		}
	}
	return nil
}

func (e edit) setAttribute(text string, block *hclsyntax.Block, name string) (edited string, obstacle *hclsyntax.Attribute) {
	a := block.Body.Attributes[name]
	if a == nil && name == "clusters" {
		return insertFirst(text, block, name+" = "+hclText(e.value)), nil
	}
	if a == nil {
		return insertAttribute(text, block, name+" = "+hclText(e.value)), nil
	}
	if !isLiteral(a.Expr, text) {
		return "", a
	}
	return e.replace(text, a.NameRange, a.Expr.Range()), nil
}

func bracesOf(b *hclsyntax.Block) hcl.Range {
	return hcl.RangeBetween(b.OpenBraceRange, b.CloseBraceRange)
}

// isLiteral reports whether an expression is a plain value, or a list of them without
// comments. Replacing it loses nothing.
func isLiteral(e hclsyntax.Expression, text string) bool {
	switch e := e.(type) {
	case *hclsyntax.LiteralValueExpr:
		return true
	case *hclsyntax.TemplateExpr:
		return e.IsStringLiteral()
	case *hclsyntax.UnaryOpExpr:
		return isLiteral(e.Val, text)
	case *hclsyntax.TupleConsExpr:
		for _, element := range e.Exprs {
			if !isLiteral(element, text) {
				return false
			}
		}
		return !strings.ContainsAny(text[e.SrcRange.Start.Byte:e.SrcRange.End.Byte], "#/")
	}
	return false
}

// replace gives NAME = VALUE the edit's value. For a null that is not needed to undo a
// default, it removes the assignment instead. It also removes the line if that is empty then.
func (e edit) replace(text string, name, value hcl.Range) string {
	if !e.value.IsNull() || e.inherited {
		return text[:value.Start.Byte] + hclText(e.value) + text[value.End.Byte:]
	}
	before := strings.TrimRight(text[:name.Start.Byte], " \t")
	after := strings.TrimLeft(text[value.End.Byte:], " \t\r,")
	if strings.HasSuffix(before, "\n") {
		after = strings.TrimPrefix(after, "\n")
	}
	return before + after
}

// insertAttribute adds a line after the attributes of a block, and before the blocks inside of it.
func insertAttribute(text string, block *hclsyntax.Block, line string) string {
	if len(block.Body.Blocks) == 0 {
		return insert(text, bracesOf(block), line)
	}
	end := 0 // the end of the last attribute before the first inner block
	for _, a := range block.Body.Attributes {
		if a.SrcRange.End.Byte < block.Body.Blocks[0].TypeRange.Start.Byte {
			end = max(end, a.SrcRange.End.Byte)
		}
	}
	if end == 0 {
		return insertFirst(text, block, line)
	}
	end += len(trailingComment.FindString(text[end:]))
	return text[:end] + "\n" + line + text[end:]
}

// insertFirst adds a first line to a block.
func insertFirst(text string, block *hclsyntax.Block, line string) string {
	head, content, tail := splitAtBraces(text, bracesOf(block))
	if len(block.Body.Attributes) == 0 && len(block.Body.Blocks) > 0 {
		line += "\n"
	}
	return head + "\n" + line + content + "\n" + tail
}

// insert adds a last line between two braces.
func insert(text string, braces hcl.Range, line string) string {
	head, content, tail := splitAtBraces(text, braces)
	return head + content + "\n" + line + "\n" + tail
}

// splitAtBraces cuts a text after an opening brace with its comment, and before the closing brace. The
// content is empty or begins on a new line, since a block on one line can have only one attribute.
func splitAtBraces(text string, braces hcl.Range) (head, content, tail string) {
	start, end := braces.Start.Byte+1, braces.End.Byte-1
	start += len(trailingComment.FindString(text[start:end]))
	content = strings.TrimRight(text[start:end], " \t\r\n")
	if firstLine, _, _ := strings.Cut(content, "\n"); strings.TrimSpace(firstLine) != "" {
		content = "\n" + content
	}
	return text[:start], content, text[end:]
}
