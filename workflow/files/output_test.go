package files

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRewriteGivesAllLinesTheUsualEnding(t *testing.T) {
	for name, test := range map[string]struct{ old, text, want string }{
		"LF":                   {"a\nb\n", "a\nc\n", "a\nc\n"},
		"CRLF":                 {"a\r\nb", "a\nb\nc\n", "a\r\nb\r\nc\r\n"},
		"mostly LF":            {"a\n}\r\nb\n}\n", "new\na\n}\nc\n}\n", "new\na\n}\nc\n}\n"},
		"mostly CRLF":          {"a\r\nb\r\nc\nd", "b\nc\nd\n", "b\r\nc\r\nd\r\n"},
		"UTF-16":               {"\xff\xfea\x00\r\x00\n\x00", "b\n", "b\r\n"},
		"without a line break": {"a", "a\n", "a\n"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "main.hcl")
			require.NoError(t, os.WriteFile(file, []byte(test.old), 0o600))
			require.NoError(t, Rewrite(file, []byte(test.text)))
			got, err := os.ReadFile(file)
			require.NoError(t, err)
			assert.Equal(t, test.want, string(got))
		})
	}
}
