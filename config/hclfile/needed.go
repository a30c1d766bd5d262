package hclfile

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/internal/schema"
	"ballast/internal/phrase"
)

// CouldBeOneOf reports whether a word is one of some kinds of blocks, or a typo of one.
func CouldBeOneOf(kinds []string, word string) bool {
	return slices.Contains(kinds, word) || (schema.ByPath[word] == nil && phrase.Nearest(word, kinds) != "")
}

// NameSet has variables and locals such as "var.NAME". "var." stands for all variables.
type NameSet map[string]bool

// Has reports whether the set has a name of the object "var" or "local".
func (s NameSet) Has(object, name string) bool { return s[object+"."+name] || s[object+"."] }

// UsedNames returns the variables and locals that blocks of some kinds use, also through others.
func UsedNames(blocks []*hclsyntax.Block, kinds []string) NameSet {
	used := NameSet{}
	note := func(node hclsyntax.Node) hcl.Diagnostics {
		if a, ok := node.(*hclsyntax.Attribute); ok {
			for _, t := range a.Expr.Variables() {
				used[t.RootName()+"."+ReferencedName(t)] = true
			}
		}
		return nil
	}
	for known := -1; known < len(used); {
		known = len(used)
		for _, b := range blocks {
			if slices.Contains(kinds, b.Type) || (b.Type == "variable" && len(b.Labels) == 1 && used.Has("var", b.Labels[0])) {
				_ = hclsyntax.VisitAll(b.Body, note)
			}
			for name, a := range b.Body.Attributes {
				if b.Type == "locals" && used.Has("local", name) {
					_ = note(a)
				}
			}
		}
	}
	return used
}

var (
	blockHeader = regexp.MustCompile(`(?m)^[ \t]*([a-z_]+)[ \t]*["{]`)
	// blockLimit matches the first and the last line of a top-level block in a formatted file.
	blockLimit = regexp.MustCompile(`(?m)^(?:[a-z_]+[ \t]*["{]|\}.*\n)`)
)

// RecoverBlocks parses a file with syntax errors block by block, and leaves out the parts with
// errors. It changes nothing if such a part could have a block of one of the kinds.
func (f *File) RecoverBlocks(kinds []string) {
	hasNeededBlock := func(text []byte) bool {
		return slices.ContainsFunc(blockHeader.FindAllSubmatch(text, -1), func(m [][]byte) bool { return CouldBeOneOf(kinds, string(m[1])) })
	}
	if f.Src == nil { // it cannot be read at all
		return
	}
	body := &hclsyntax.Body{}
	start := hcl.InitialPos
	for _, end := range f.blockLimits() {
		text := f.Src[start.Byte:end]
		if blocks, ok := parseBlocks(f.Name, text, start); ok {
			body.Blocks = append(body.Blocks, blocks...)
		} else if hasNeededBlock(text) {
			return
		}
		start = hcl.Pos{Byte: end, Line: start.Line + bytes.Count(text, []byte("\n")), Column: 1}
	}
	f.Body = body
	f.Diags = nil
}

// blockLimits returns the offsets between the top-level blocks of a file, and its end.
func (f *File) blockLimits() (offsets []int) {
	tokens, _ := hclsyntax.LexConfig(f.Src, f.Name, hcl.InitialPos) // it has errors
	comments := slices.DeleteFunc(tokens, func(t hclsyntax.Token) bool { return !bytes.HasPrefix(t.Bytes, []byte("/*")) })
	for _, m := range blockLimit.FindAllIndex(f.Src, -1) {
		switch {
		case slices.ContainsFunc(comments, func(t hclsyntax.Token) bool { return t.Range.ContainsOffset(m[0]) }):
		case f.Src[m[0]] == '}':
			offsets = append(offsets, m[1])
		default:
			offsets = append(offsets, m[0])
		}
	}
	return append(offsets, len(f.Src))
}

func parseBlocks(name string, text []byte, start hcl.Pos) (blocks hclsyntax.Blocks, ok bool) {
	if CheckLimits(name, text) != nil {
		return nil, false
	}
	parsed, diags := hclsyntax.ParseConfig(text, name, start)
	if diags.HasErrors() {
		return nil, false
	}
	return parsed.Body.(*hclsyntax.Body).Blocks, true
}

// ReferencedName returns the NAME of var.NAME or var["NAME"], or "".
func ReferencedName(t hcl.Traversal) string {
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
