package hclfile

import (
	"regexp"
	"strings"

	"ballast/config/internal/schema"
)

// This file decides which source lines a message can quote: only those of a block that cannot
// hold a secret, and none of a variable file.

// isPublicBlock reports whether a top-level block cannot hold passwords. One that the
// language does not have can be a cluster block with a typo.
func isPublicBlock(name string) bool {
	return schema.ByPath[name] != nil && name != "cluster" && name != "variable" && name != "locals"
}

// setsPassword matches a password in a block that has no such attribute.
var setsPassword = regexp.MustCompile(`(?i)password"?\s*=[^=]`)

// isPrintable reports whether the source line can be printed.
func (f *File) isPrintable(line int) bool {
	if f == nil || line < 1 || line > len(f.lines) || setsPassword.Match(f.line(line)) {
		return false
	}
	if f.Body == nil {
		return f.looksPrintable(line)
	}
	b := f.blockAt(line)
	return b != nil && isPublicBlock(b.Type)
}

var firstWord = regexp.MustCompile(`^\s*([A-Za-z][\w-]*)`)

// looksPrintable is isPrintable for a file with syntax errors, whose blocks are
// not known. It goes up to the line that begins the block, and refuses if it
// meets a word that blocks without secrets do not have.
func (f *File) looksPrintable(line int) bool {
	for ; line > 0; line-- {
		m := firstWord.FindSubmatch(f.line(line))
		if m == nil {
			continue
		}
		word := string(m[1])
		if isPublicBlock(word) {
			return true
		}
		if !isNameInPublicBlock(word) {
			return false
		}
	}
	return false
}

// isNameInPublicBlock reports whether a block without secrets can contain a name.
func isNameInPublicBlock(name string) bool {
	for path := range schema.ByPath {
		top, _, _ := strings.Cut(path, ".")
		if isPublicBlock(top) && schema.HasName(path, name) {
			return true
		}
	}
	return false
}
