package render

import (
	"io"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"ballast/cmd/ballast/internal/render/layout"
)

// UnifiedDiff writes the differences between two versions of a file like diff -u.
func UnifiedDiff(w io.Writer, name, before, after string, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		for line := range strings.Lines(string(diff.Diff(name, []byte(before), name, []byte(after)))) {
			colour := layout.Plain
			switch {
			case strings.HasPrefix(line, "diff "):
				continue // The library begins with the line "diff NAME NAME", which diff -u does not print.
			case strings.HasPrefix(line, "--- "), strings.HasPrefix(line, "+++ "):
				colour = layout.Bold
			case line[0] == '@':
				colour = layout.Dim
			case line[0] == '+':
				colour = layout.Green
			case line[0] == '-':
				colour = layout.Red
			}
			t.Verbatim("%s", t.Paint(colour, strings.TrimSuffix(line, "\n")))
		}
	})
}
