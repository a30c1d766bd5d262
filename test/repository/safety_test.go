package repository

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Each promise in docs/safety.md names a test, and each test that the page names exists.
func TestEveryPromiseNamesItsTest(t *testing.T) {
	page, err := os.ReadFile("../../docs/safety.md")
	require.NoError(t, err)
	exists := testNames(t)
	named := regexp.MustCompile("`(Test\\w+|\\w+\\.txtar)`")
	for _, match := range named.FindAllStringSubmatch(string(page), -1) {
		assert.True(t, exists[match[1]], "%s does not exist", match[1])
	}
	for _, heading := range []string{"Eleven promises", "Promises in detail"} {
		t.Run(heading, func(t *testing.T) {
			_, rest, found := strings.Cut(string(page), "\n## "+heading+"\n")
			assert.True(t, found, "the section %q is missing", heading)
			promises, _, _ := strings.Cut(rest, "\n## ")
			for line := range strings.Lines(promises) {
				if strings.HasPrefix(line, "- ") {
					assert.Regexp(t, named, line, "each promise names a test")
				}
			}
		})
	}
}

// testNames returns the names of all test functions and all .txtar files in the module.
func testNames(t *testing.T) map[string]bool {
	module := os.DirFS("../..")
	declaration := regexp.MustCompile(`\nfunc (Test\w+)\(`)
	names := map[string]bool{}
	err := fs.WalkDir(module, ".", func(path string, entry fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".txtar") {
			names[entry.Name()] = true
		}
		if !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(module, path)
		for _, match := range declaration.FindAllSubmatch(source, -1) {
			names[string(match[1])] = true
		}
		return err
	})
	require.NoError(t, err)
	return names
}
