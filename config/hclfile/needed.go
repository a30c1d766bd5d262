package hclfile

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/schema"
	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// Some commands need only a few kinds of blocks, and must work even if other blocks have errors. This file
// finds what such blocks depend on, and recovers them from a file with syntax errors.

// CouldBeOneOf reports whether a word is one of the block types in kinds, or looks like a typo of one.
func CouldBeOneOf(kinds []string, word string) bool {
	if slices.Contains(kinds, word) {
		return true
	}
	isOtherBlockType := schema.ByPath[word] != nil
	return !isOtherBlockType && phrase.Nearest(word, kinds) != ""
}

// MayBeNeededFor reports whether a text can have a block of the given kinds, a variable or locals. It parses nothing: a
// block's type is the first word of a line, unless a comment precedes it.
func MayBeNeededFor(kinds []string, src []byte) bool {
	isSeen := map[string]bool{}
	for line := range bytes.Lines(src) {
		if word := leadingWord(bytes.TrimLeft(line, " \t")); !isSeen[string(word)] {
			name := string(word)
			if name == "locals" || name == "variable" || CouldBeOneOf(kinds, name) {
				return true
			}
			isSeen[name] = true
		}
	}
	return bytes.Contains(src, []byte("/*"))
}

// NameSet is a set of variables and locals, as "var.NAME" and "local.NAME". The key "var." stands for all
// variables, and "local." for all locals.
type NameSet map[string]bool

// Has reports whether the set includes a name. The first argument is "var" or "local".
func (s NameSet) Has(object, name string) bool { return s[object+"."+name] || s[object+"."] }

// UsedNames returns the variables and locals that the blocks of the given kinds use, directly or
// through other variables and locals.
func UsedNames(blocks []*hclsyntax.Block, kinds []string) NameSet {
	used := NameSet{}
	addReferences := func(node hclsyntax.Node) hcl.Diagnostics {
		if a, ok := node.(*hclsyntax.Attribute); ok {
			for _, t := range a.Expr.Variables() {
				// For a reference to all variables, as in keys(var), ReferencedName returns "". So the key is "var.".
				used[t.RootName()+"."+ReferencedName(t)] = true
			}
		}
		return nil
	}
	// A used variable or local can refer to more names, so repeat the search until it finds no new name.
	for foundMore := true; foundMore; {
		countBefore := len(used)
		for _, b := range blocks {
			isUsedVariable := b.Type == "variable" && len(b.Labels) == 1 && used.Has("var", b.Labels[0])
			if slices.Contains(kinds, b.Type) || isUsedVariable {
				_ = hclsyntax.VisitAll(b.Body, addReferences)
			}
			if b.Type == "locals" {
				for name, a := range b.Body.Attributes {
					if used.Has("local", name) {
						_ = addReferences(a)
					}
				}
			}
		}
		foundMore = len(used) > countBefore
	}
	return used
}

// headerPattern matches the start of a block, up to the first quote or brace. It captures the block's type.
// For example, it matches `topic "`, `broker 4 {` and `locals {`.
const headerPattern = `([a-z_]+)(?:[ \t]+[\w-]+)*[ \t]*["{]`

var (
	// blockHeader matches the first line of a block, however it is indented. It also matches inner blocks. That is
	// safe, because a needless match only makes RecoverBlocks keep the errors.
	blockHeader = regexp.MustCompile(`(?m)^[ \t]*` + headerPattern)
	// blockBoundary matches where a top-level block begins or ends in a formatted file. That is either a header that
	// is not indented, or a whole line that starts with "}".
	blockBoundary = regexp.MustCompile(`(?m)^(?:` + headerPattern + `|\}.*\n)`)
)

// RecoverBlocks parses a file with syntax errors block by block, and sets Body to the blocks that
// are valid. It then clears Diags. If an invalid part could contain a block of one of the given kinds, it changes
// nothing, so that the errors are still reported.
func (f *File) RecoverBlocks(kinds []string) {
	if f.Src == nil { // The file could not be read at all.
		return
	}
	body := &hclsyntax.Body{}
	start := hcl.InitialPos
	for _, end := range f.blockBoundaries() {
		text := f.Src[start.Byte:end]
		if blocks, ok := parseBlocks(f.Name, text, start); ok {
			body.Blocks = append(body.Blocks, blocks...)
		} else if mayContainBlock(text, kinds) {
			return
		}
		start = hcl.Pos{Byte: end, Line: start.Line + bytes.Count(text, []byte("\n")), Column: 1}
	}
	f.Body = body
	f.Diags = nil
}

// mayContainBlock reports whether a line of text looks like the header of a block of one of the given kinds.
func mayContainBlock(text []byte, kinds []string) bool {
	for _, header := range blockHeader.FindAllSubmatch(text, -1) {
		blockType := string(header[1])
		if CouldBeOneOf(kinds, blockType) {
			return true
		}
	}
	return false
}

// blockBoundaries returns the byte offsets at which top-level blocks seem to begin or end, followed by the length
// of the file. Cutting the file at these offsets gives the blocks and the gaps between them, which can be empty.
// It ignores matches inside /* */ comments.
func (f *File) blockBoundaries() (offsets []int) {
	tokens, _ := hclsyntax.LexConfig(f.Src, f.Name, hcl.InitialPos) // The file is known to have errors.
	isBlockComment := func(t hclsyntax.Token) bool { return bytes.HasPrefix(t.Bytes, []byte("/*")) }
	comments := lists.Filter(tokens, isBlockComment)
	for _, m := range blockBoundary.FindAllIndex(f.Src, -1) {
		start, end := m[0], m[1]
		if slices.ContainsFunc(comments, func(t hclsyntax.Token) bool { return t.Range.ContainsOffset(start) }) {
			continue
		}
		if closesBlock := f.Src[start] == '}'; closesBlock {
			offsets = append(offsets, end)
		} else {
			offsets = append(offsets, start)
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
