package phrase

import (
	"regexp"
	"strings"

	"github.com/mitchellh/go-wordwrap"
)

// declaration matches the end of a diag.Remedy with one line for a file.
var declaration = regexp.MustCompile(`\S*: [a-z_]+( "[^"]*")? (= .*[^.\n]|\{.*\})(\n|$)`)

// Wrap breaks escaped text at spaces into lines of at most width columns. A suggested command or
// declaration stays on one line, so that it can be copied.
func Wrap(text string, width int) []string {
	// Escaped text has no control characters, so NUL can stand in for the spaces that must not break.
	const keptSpace = "\x00"
	text = replaceCommands(text, func(command string) string {
		return strings.ReplaceAll(command, " ", keptSpace)
	})
	// A command also stays on the same line as the word before its colon.
	text = strings.ReplaceAll(text, ": ballast"+keptSpace, ":"+keptSpace+"ballast"+keptSpace)
	text = declaration.ReplaceAllStringFunc(text, func(line string) string { return strings.ReplaceAll(line, " ", keptSpace) })
	text = wordwrap.WrapString(strings.TrimRight(text, "\n"), uint(max(width, 1)))
	return strings.Split(strings.ReplaceAll(text, keptSpace, " "), "\n")
}
