package phrase

import (
	"regexp"
	"strings"

	"github.com/mitchellh/go-wordwrap"
)

// commandStart matches the first words of the commands that messages suggest.
const commandStart = `(ballast (apply|import|init|plan|show|snapshot|status)|kafka-\S+|git|mkdir)`

// unbreakable matches the text that Wrap keeps on one line, so that users can copy it. The patterns are separate,
// because a combined one would take quadratic time on a long word with many backticks.
var unbreakable = []*regexp.Regexp{
	// HCL from a colon to the end of the line, such as `Set: partitions = 6` or `Add: broker "1" { drain = true }`.
	// A final period marks a sentence, which does not match.
	regexp.MustCompile(`\S*: [a-z_]+( "[^"]*")? (= .*[^.\n]|\{.*\})(\n|$)`),
	// A command from a colon or an indent to the end of the line, such as `Run: ballast plan`. It can end in a period
	// only if that is a path, as in `git add .`.
	regexp.MustCompile(`(?m)(\S*: |^ +)` + commandStart + `\b(.*([^.\n]|[ ./]\.))?$`),
	// Text in backticks.
	regexp.MustCompile("`[^`\n]*`"),
}

// Wrap breaks text at spaces into lines of at most width columns. Commands, HCL and text in backticks stay on one
// line. The text must already be escaped, as by Safe.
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
