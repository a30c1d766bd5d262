package phrase

import (
	"regexp"
	"strings"

	"github.com/mitchellh/go-wordwrap"
)

// commandStart matches the first words of the commands that Wrap recognizes without backticks.
const commandStart = `(ballast (apply|import|init|plan|show|snapshot|status)|kafka-\S+|git|mkdir)`

// A period at the end of a line marks a sentence, unless the period belongs to a path.
const (
	notPeriod  = `[^.\n]`
	pathPeriod = `[ ./]\.` // Examples are "git add ." and "ballast plan ..".
	// arguments matches the rest of a command's line, which can be empty.
	arguments = `(.*(` + notPeriod + `|` + pathPeriod + `))?`
)

// These patterns match HCL on one line.
const (
	hclName  = `[a-z_]+( "[^"]*")?` // It can have a label, as in: broker "1"
	hclValue = `= .*` + notPeriod
	hclBody  = `\{.*\}`
)

// unbreakable matches the text that Wrap keeps on one line, so that users can copy it. Do not combine the patterns:
// finding all matches would then take quadratic time on a long word with many backticks.
var unbreakable = []*regexp.Regexp{
	// HCL from a colon to the end of the line, such as `Set: partitions = 6` or `Add: broker "1" { drain = true }`.
	regexp.MustCompile(`\S*: ` + hclName + ` (` + hclValue + `|` + hclBody + `)(\n|$)`),
	// A command from a colon or an indent to the end of the line, such as `Run: ballast plan`.
	regexp.MustCompile(`(?m)(\S*: |^ +)` + commandStart + `\b` + arguments + `$`),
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
