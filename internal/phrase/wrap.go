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
	var lines []string
	for line := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
		// If the end of a line is too long for any line, a break before it would only tear its sentence apart.
		var overflow string
		if last := line[strings.LastIndex(line, " ")+1:]; len(last) > width && strings.Contains(last, ":"+keptSpace) {
			overflow = last[strings.Index(last, keptSpace):]
		}
		line = wordwrap.WrapString(strings.TrimSuffix(line, overflow), uint(max(width, 1))) + overflow
		lines = append(lines, strings.Split(strings.ReplaceAll(line, keptSpace, " "), "\n")...)
	}
	return lines
}
