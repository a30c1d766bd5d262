package hclfile

import (
	"bytes"
	"fmt"
	"regexp"

	"github.com/hashicorp/hcl/v2"

	"ballast/config/diag"
)

// CodeMisleading is the code of the errors for a text that can be read, but not as its author meant it.
const CodeMisleading = "misleading_text"

const conflictAdvice = "Keep the right lines, and remove git's conflict markers."

// conflictMarker matches the first or the last line of a conflict. The line in its middle can also underline a title.
var conflictMarker = regexp.MustCompile(`^(<{7}|>{7})\s`)

// CheckText returns an error for the first line that ends in a lone CR, or is a marker of a merge conflict. It returns
// nil if there is none. The text must be as ReadWithin returns it.
func CheckText(name string, src []byte) *diag.Diagnostic {
	number := 0
	for line := range bytes.Lines(src) {
		number++
		switch {
		case bytes.ContainsRune(line, '\r'):
			// An editor ends a line there, but git and HCL do not. The line is not shown: it can be the whole file.
			return new(diag.ErrorAt(CodeMisleading, "A line ends in CR alone",
				fmt.Sprintf("Line %d of %q has a lone carriage return. Save the file with LF or CRLF line ends.", number, name),
				hcl.Range{Filename: name}))
		case conflictMarker.Match(line):
			return new(diag.ErrorAt(CodeMisleading, "Unresolved merge conflict",
				fmt.Sprintf("Line %d of %q is left from a merge. %s", number, name, conflictAdvice),
				diag.Source{File: name, Line: number}.Range()))
		}
	}
	return nil
}

// RefuseMisleadingText makes a file invalid if CheckText fails. That error replaces the syntax errors that it causes.
func (f *File) RefuseMisleadingText() {
	if d := CheckText(f.Name, f.Src); d != nil {
		f.Body, f.Diags = nil, []diag.Diagnostic{*d}
	}
}
