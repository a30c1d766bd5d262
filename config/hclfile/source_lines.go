package hclfile

import (
	"regexp"
	"strings"

	"ballast/config/schema"
)

// This file decides which source lines a message can quote. A line must be inside a block that cannot hold a
// secret. That also excludes every line of a -var-file, which has no blocks.

// isPublicBlock reports whether a type of top-level block cannot hold passwords. An unknown type is not
// public, because it could be a misspelled cluster block.
func isPublicBlock(name string) bool {
	return schema.ByPath[name] != nil && name != "cluster" && name != "variable" && name != "locals"
}

// setsPassword matches a line that sets a password, such as `password = "x"` or `"password": "x"`. Somebody can write
// one by mistake even in a public block. A comparison with "==" does not match.
var setsPassword = regexp.MustCompile(`(?i)password"?\s*(=[^=]|:)`)

// isPrintable reports whether the source line can be printed.
func (f *File) isPrintable(line int) bool {
	if f == nil || line < 1 || line > len(f.lineStarts) || setsPassword.Match(f.line(line)) {
		return false
	}
	if f.Body == nil { // The file could not be parsed.
		return f.looksPrintable(line)
	}
	b := f.blockAt(line)
	return b != nil && isPublicBlock(b.Type)
}

// firstWord captures the word that begins a line, and the "=" or ":" after it if the line sets a value.
var firstWord = regexp.MustCompile(`^\s*([A-Za-z][\w-]*)\s*([=:]?)`)

// looksPrintable is the fallback of isPrintable for a file with syntax errors, whose blocks are unknown. It scans
// upwards from the line until it finds the header of a public block. It returns false as soon as a line begins with a
// word that is not an attribute or an inner block of any public block.
//
// The scan need not count braces. From inside a cluster, variable or locals block, it stops at that block's header at
// the latest. This relies on the schema: no public block may have an attribute or inner block with one of these names.
func (f *File) looksPrintable(line int) bool {
	for ; line > 0; line-- {
		m := firstWord.FindSubmatch(f.line(line))
		if m == nil {
			continue
		}
		word := string(m[1])
		setsValue := len(m[2]) > 0 // team = "..." is not the header of a team block.
		if isPublicBlock(word) && !setsValue {
			return true
		}
		if !isNameInPublicBlock(word) {
			return false
		}
	}
	return false
}

// isNameInPublicBlock reports whether some public block can have an attribute or an inner block with this name.
func isNameInPublicBlock(name string) bool {
	for path := range schema.ByPath {
		top, _, _ := strings.Cut(path, ".")
		if isPublicBlock(top) && schema.HasName(path, name) {
			return true
		}
	}
	return false
}
