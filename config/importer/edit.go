package importer

import (
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"ballast/state"
)

// This file edits the text of a block. hclwrite can only replace an object as a whole,
// which loses the comments in it.

func parse(name, text string) *hclsyntax.Body {
	file, _ := hclsyntax.ParseConfig([]byte(text), name, hcl.InitialPos) // updateFile checks the result
	return file.Body.(*hclsyntax.Body)
}

// hclText returns a value as HCL.
func hclText(v cty.Value) string { return string(hclwrite.TokensForValue(v).Bytes()) }

// applyTo returns the text of one block after the edit, or else the attribute that is in
// the way.
func (e edit) applyTo(text string) (edited string, obstacle *hclsyntax.Attribute) {
	block := parse("", text).Blocks[0]
	attributes := block.Body.Attributes
	if attributes["for_each"] != nil {
		return "", attributes["for_each"]
	}
	if e.path == addedRules || e.path == replacedRules {
		return e.applyRules(text, block)
	}
	key, isConfig := strings.CutPrefix(e.path, "config.")
	isMinISR := key == state.MinISRConfig
	configs := attributes["config"]
	switch {
	case !isConfig:
		return e.setAttribute(text, block, e.path)
	case isMinISR && (configs == nil || attributes["min_insync_replicas"] != nil):
		return e.setAttribute(text, block, "min_insync_replicas")
	case configs == nil:
		return insert(text, bracesOf(block), "config = "+hclText(cty.ObjectVal(map[string]cty.Value{key: e.value}))), nil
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
	return insert(text, object.Range(), hclText(cty.StringVal(key))+" = "+hclText(e.value)), nil
}

func (e edit) setAttribute(text string, block *hclsyntax.Block, name string) (edited string, obstacle *hclsyntax.Attribute) {
	a := block.Body.Attributes[name]
	if a == nil {
		return insert(text, bracesOf(block), name+" = "+hclText(e.value)), nil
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

// insert adds a last line between two braces.
func insert(text string, braces hcl.Range, line string) string {
	start := braces.Start.Byte + 1
	end := braces.End.Byte - 1
	content := text[start:end]
	firstLine, _, _ := strings.Cut(content, "\n")
	firstLine = strings.TrimSpace(firstLine)
	isComment := strings.HasPrefix(firstLine, "#") || strings.HasPrefix(firstLine, "//")
	if firstLine != "" && !isComment { // a block on one line can have only one attribute
		content = "\n" + content
	}
	return text[:start] + strings.TrimRight(content, " \t\r\n") + "\n" + line + "\n" + text[end:]
}
