package repository

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// Each promise in docs/safety.md names a test, and each test that the page names exists.
func TestEveryPromiseNamesItsTest(t *testing.T) {
	page, err := os.ReadFile("../../docs/safety.md")
	if err != nil {
		t.Fatal(err)
	}
	exists := testNames(t)
	named := regexp.MustCompile("`(Test\\w+|\\w+\\.txtar)`")
	for _, match := range named.FindAllStringSubmatch(string(page), -1) {
		if !exists[match[1]] {
			t.Errorf("%s does not exist", match[1])
		}
	}
	for _, heading := range []string{"Ten promises", "Promises in detail"} {
		_, rest, found := strings.Cut(string(page), "\n## "+heading+"\n")
		if !found {
			t.Errorf("the section %q is missing", heading)
		}
		promises, _, _ := strings.Cut(rest, "\n## ")
		for line := range strings.Lines(promises) {
			if strings.HasPrefix(line, "- ") && !named.MatchString(line) {
				t.Errorf("no test is named in %s", line)
			}
		}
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
	if err != nil {
		t.Fatal(err)
	}
	return names
}
