package render

import (
	"io"
	"path"
	"regexp"
	"strings"

	"ballast/cmd/ballast/internal/render/layout"
)

// This file shows a part of the language's reference on a terminal. It knows only the Markdown that the
// reference uses: paragraphs, lists, tables and fenced examples.

var (
	linkWithinPage = regexp.MustCompile(`\[([^\]]+)\]\(#[^)]*\)`)
	linkToPage     = regexp.MustCompile(`\[([^\]]+)\]\(([\w./-]+\.md)[^)]*\)`)
	linkToSite     = regexp.MustCompile(`\[([^\]]+)\]\((https:[^)]*)\)`)
)

// Reference writes a section of the reference as plain text. Examples are not wrapped, so they can be copied.
func Reference(w io.Writer, title, markdown string, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		t.Paragraph(layout.Bold, title)
		t.Blank()
		var inExample bool
		// header has the column names of the current table. It is nil until the first row of a table supplies them.
		// An empty line ends the table.
		var header []string
		for line := range strings.SplitSeq(markdown, "\n") {
			switch {
			case strings.HasPrefix(line, "```"):
				inExample = !inExample
			case line == "":
				header = nil
				t.Blank()
			case inExample:
				t.Verbatim("    %s", line)
			case strings.HasPrefix(line, "|-"): // The rule below a table's header is left out.
			case strings.HasPrefix(line, "|") && header == nil:
				header = cellsOf(line)
			case strings.HasPrefix(line, "|"):
				writeReferenceRow(t, header, cellsOf(line))
			case strings.HasPrefix(line, "- "):
				t.Wrapped("- ", withoutMarkup(line[2:]))
			default:
				t.Wrapped("", withoutMarkup(line))
			}
		}
	})
}

// writeReferenceRow writes the first cell of a row as a term, and the last one as its definition. The cells between
// them follow the term in parentheses, such as "(default: 3)" or "(required)". Cells that have no column in the header
// are left out.
func writeReferenceRow(t *layout.Writer, header, cells []string) {
	last := min(len(header), len(cells)) - 1
	term := cells[0]
	for i := 1; i < last; i++ {
		if cells[i] == "required" {
			term += " (required)"
		} else if cells[i] != "" {
			term += " (" + header[i] + ": " + cells[i] + ")"
		}
	}
	t.Painted(layout.Bold, "  ", "  ", strings.ReplaceAll(term, "`", ""))
	t.Wrapped("      ", cells[last])
}

func cellsOf(row string) []string {
	cells := strings.Split(strings.Trim(row, "|"), "|")
	for i, cell := range cells {
		cells[i] = withoutMarkup(strings.TrimSpace(cell))
	}
	return cells
}

func withoutMarkup(text string) string {
	text = linkWithinPage.ReplaceAllString(text, "$1")
	text = linkToPage.ReplaceAllStringFunc(text, withPathOfPage)
	text = linkToSite.ReplaceAllString(text, "$1 ($2)")
	return strings.ReplaceAll(text, "**", "")
}

// withPathOfPage rewrites a link to another page as its text and the page's path in the repository. For example,
// "[apply](cli.md#apply)" becomes "apply (docs/reference/cli.md)".
func withPathOfPage(link string) string {
	parts := linkToPage.FindStringSubmatch(link)
	text, file := parts[1], parts[2]
	return text + " (" + path.Join("docs/reference", file) + ")"
}
