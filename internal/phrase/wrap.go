package phrase

import (
	"regexp"
	"strings"

	"github.com/mitchellh/go-wordwrap"
)

// commandStart matches the first words of the commands that messages suggest.
const commandStart = `(ballast (apply|import|init|plan|show|snapshot|status)|kafka-\S+|git|mkdir)`

// unbreakable matches text to copy: HCL or a command at the end of a line, and text in backticks. A single
// expression for all would take quadratic time on a long word with many backticks.
var unbreakable = []*regexp.Regexp{
	regexp.MustCompile(`\S*: [a-z_]+( "[^"]*")? (= .*[^.\n]|\{.*\})(\n|$)`),
	regexp.MustCompile(`(?m)(\S*: |^ +)` + commandStart + `\b(.*([^.\n]|[ ./]\.))?$`),
	regexp.MustCompile("`[^`\n]*`"),
}

// Wrap breaks escaped text at spaces into lines of at most width columns. Quoted code stays on one line.
func Wrap(text string, width int) []string {
	// Escaped text has no control characters, so NUL can stand in for the spaces that must not break.
	const keptSpace = "\x00"
	keepSpaces := func(code string) string { return strings.ReplaceAll(code, " ", keptSpace) }
	for _, pattern := range unbreakable {
		text = pattern.ReplaceAllStringFunc(text, keepSpaces)
	}
	text = wordwrap.WrapString(strings.TrimRight(text, "\n"), uint(max(width, 1)))
	return strings.Split(strings.ReplaceAll(text, keptSpace, " "), "\n")
}
