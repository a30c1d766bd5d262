package config

import (
	"bytes"
	"maps"
	"regexp"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// This file implements Options.Blocks. Commands such as status and cancel must work during an
// incident, even if somebody has just merged an error.

// onlyNeeded returns the files with only the blocks of Options.Blocks, and the variables and
// locals that these use.
func (l *loader) onlyNeeded(files []*file) []*file {
	kinds := l.options.Blocks
	var all []*hclsyntax.Block
	for _, f := range files {
		if f.body == nil {
			f.recoverBlocks(kinds)
		}
		if f.body != nil {
			all = append(all, f.body.Blocks...)
		}
	}
	used := usedNames(all, kinds)
	for _, f := range files {
		if f.body == nil {
			continue
		}
		f.body.Attributes = nil
		f.body.Blocks = slices.DeleteFunc(f.body.Blocks, func(b *hclsyntax.Block) bool {
			switch {
			case b.Type == "locals":
				b.Body.Blocks = nil
				maps.DeleteFunc(b.Body.Attributes, func(name string, _ *hclsyntax.Attribute) bool { return !used.has("local", name) })
				return false
			case b.Type == "variable" && len(b.Labels) == 1 && used.has("var", b.Labels[0]):
				return false
			case b.Type == "variable" && len(b.Labels) == 1:
				l.skipped[b.Labels[0]] = &variable{name: b.Labels[0], sensitive: b.Body.Attributes["sensitive"] != nil}
			}
			return !couldBeOneOf(kinds, b.Type)
		})
	}
	return files
}

// couldBeOneOf reports whether a word is one of some kinds of blocks, or a typo of one.
func couldBeOneOf(kinds []string, word string) bool {
	return slices.Contains(kinds, word) || (language[word] == nil && Nearest(word, kinds) != "")
}

// nameSet has variables and locals such as "var.NAME". "var." stands for all variables.
type nameSet map[string]bool

func (s nameSet) has(object, name string) bool { return s[object+"."+name] || s[object+"."] }

// usedNames returns the variables and locals that blocks of some kinds use, also through others.
func usedNames(blocks []*hclsyntax.Block, kinds []string) nameSet {
	used := nameSet{}
	note := func(node hclsyntax.Node) hcl.Diagnostics {
		if a, ok := node.(*hclsyntax.Attribute); ok {
			for _, t := range a.Expr.Variables() {
				used[t.RootName()+"."+referencedName(t)] = true
			}
		}
		return nil
	}
	for known := -1; known < len(used); {
		known = len(used)
		for _, b := range blocks {
			if slices.Contains(kinds, b.Type) || (b.Type == "variable" && len(b.Labels) == 1 && used.has("var", b.Labels[0])) {
				_ = hclsyntax.VisitAll(b.Body, note)
			}
			for name, a := range b.Body.Attributes {
				if b.Type == "locals" && used.has("local", name) {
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

// recoverBlocks parses a file with syntax errors block by block, and leaves out the parts with
// errors. It changes nothing if such a part could have a block of one of the kinds.
func (f *file) recoverBlocks(kinds []string) {
	hasNeededBlock := func(text []byte) bool {
		return slices.ContainsFunc(blockHeader.FindAllSubmatch(text, -1), func(m [][]byte) bool { return couldBeOneOf(kinds, string(m[1])) })
	}
	if f.src == nil { // it cannot be read at all
		return
	}
	body := &hclsyntax.Body{}
	start := hcl.InitialPos
	for _, end := range f.blockLimits() {
		text := f.src[start.Byte:end]
		if blocks, ok := parseBlocks(f.name, text, start); ok {
			body.Blocks = append(body.Blocks, blocks...)
		} else if hasNeededBlock(text) {
			return
		}
		start = hcl.Pos{Byte: end, Line: start.Line + bytes.Count(text, []byte("\n")), Column: 1}
	}
	f.body = body
	f.diags = nil
}

// blockLimits returns the offsets between the top-level blocks of a file, and its end.
func (f *file) blockLimits() (offsets []int) {
	tokens, _ := hclsyntax.LexConfig(f.src, f.name, hcl.InitialPos) // it has errors
	comments := slices.DeleteFunc(tokens, func(t hclsyntax.Token) bool { return !bytes.HasPrefix(t.Bytes, []byte("/*")) })
	for _, m := range blockLimit.FindAllIndex(f.src, -1) {
		switch {
		case slices.ContainsFunc(comments, func(t hclsyntax.Token) bool { return t.Range.ContainsOffset(m[0]) }):
		case f.src[m[0]] == '}':
			offsets = append(offsets, m[1])
		default:
			offsets = append(offsets, m[0])
		}
	}
	return append(offsets, len(f.src))
}

func parseBlocks(name string, text []byte, start hcl.Pos) (blocks hclsyntax.Blocks, ok bool) {
	if checkLimits(name, text) != nil {
		return nil, false
	}
	parsed, diags := hclsyntax.ParseConfig(text, name, start)
	if diags.HasErrors() {
		return nil, false
	}
	return parsed.Body.(*hclsyntax.Body).Blocks, true
}
