package render

import (
	"io"
	"strings"

	"github.com/rogpeppe/go-internal/diff"
)

// UnifiedDiff writes the differences between two versions of a file like diff -u.
func UnifiedDiff(w io.Writer, name, before, after string, o Options) error {
	return write(w, o, func(t *text) {
		for line := range strings.Lines(string(diff.Diff(name, []byte(before), name, []byte(after)))) {
			colour := plain
			switch {
			case strings.HasPrefix(line, "diff "):
				continue
			case strings.HasPrefix(line, "--- "), strings.HasPrefix(line, "+++ "):
				colour = bold
			case line[0] == '@':
				colour = dim
			case line[0] == '+':
				colour = green
			case line[0] == '-':
				colour = red
			}
			t.verbatim("%s", t.paint(colour, strings.TrimSuffix(line, "\n")))
		}
	})
}
