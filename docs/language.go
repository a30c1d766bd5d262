// Package docs embeds two reference documents, about the language and the warnings. `ballast help` prints from them,
// so the help and the documents cannot differ.
package docs

import (
	_ "embed" // For go:embed.
	"regexp"
	"strings"
)

//go:embed reference/language.md
var language string

// Section is the text below one heading of the reference.
type Section struct {
	// Name is the heading in lower case, with dashes for spaces: "topic.replicas" or "several-clusters". The
	// introduction is called "language".
	Name string
	// Markdown is the text up to the next heading of any level.
	Markdown string
}

// Language returns the sections of the reference, in order.
func Language() (sections []Section) {
	text := strings.ReplaceAll(language, "\r\n", "\n")
	for _, part := range regexp.MustCompile(`(?m)^##+ `).Split(text, -1) {
		heading, body, _ := strings.Cut(part, "\n")
		name := strings.ToLower(strings.ReplaceAll(heading, " ", "-"))
		sections = append(sections, Section{Name: name, Markdown: strings.TrimSpace(body)})
	}
	// The first part is the introduction. Its heading is the document's title, which the pattern does not match.
	sections[0].Name = "language"
	return sections
}

//go:embed reference/warnings.md
var warnings string

// Warning returns the meaning of a warning's code in Markdown, or "" for an unknown code.
func Warning(code string) string {
	for line := range strings.Lines(warnings) {
		// A row such as "| `code` | meaning |" splits into four cells, of which the first and the last are blank.
		cells := strings.Split(line, "|")
		if len(cells) != 4 {
			continue
		}
		codeCell, meaning := cells[1], cells[2]
		if strings.Contains(codeCell, "`"+code+"`") {
			return strings.TrimSpace(meaning)
		}
	}
	return ""
}
