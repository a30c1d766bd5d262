package repository

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/docs"
)

// Package findings checks the codes of findings. This covers the warnings about files and commits.
func TestHelpExplainsTheCodeOfEachWarning(t *testing.T) {
	raises := regexp.MustCompile(`(?:\bWarningAt\(|\bwarning\(|diag\.New\(severity, |SeverityWarning,\s+Code: +)"(\w+)"`)
	root := os.DirFS("../..")
	var codes []string
	for _, dir := range []string{"config", "workflow"} {
		require.NoError(t, fs.WalkDir(root, dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(root, path)
			for _, match := range raises.FindAllSubmatch(source, -1) {
				codes = append(codes, string(match[1]))
			}
			return err
		}))
	}
	assert.Contains(t, codes, "snapshot_field")
	for _, code := range codes {
		assert.NotEmpty(t, docs.Warning(code), "docs/reference/warnings.md must explain %s", code)
	}
}
