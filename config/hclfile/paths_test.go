package hclfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// diskWith returns a directory with some files. A text that begins with "-> " makes the file a symbolic link.
func diskWith(t *testing.T, files map[string]string) Disk {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, name)
		err := os.MkdirAll(filepath.Dir(file), 0o755)
		if target, isLink := strings.CutPrefix(text, "-> "); isLink {
			err = errors.Join(err, os.Symlink(target, file))
		} else {
			err = errors.Join(err, os.WriteFile(file, []byte(text), 0o644))
		}
		require.NoError(t, err)
	}
	return Disk(dir)
}

func TestNoPathOrLinkLeavesItsFolder(t *testing.T) {
	const team, escapes = "teams/a/", "is a symlink that ballast does not follow"
	dir := diskWith(t, map[string]string{
		"top": "content", ".git/config": "content", "..data/mounted": "content", "pointer": lfsPointer + "v1", "large": "",
		"teams/a/own": "content", "teams/a/.hidden": "content", "teams/b/other": "content",
		"teams/a/to-own": "-> own", "teams/a/to-hidden": "-> .hidden", "teams/a/to-b": "-> ../b",
		"absolute": "-> /top", "loop": "-> loop",
	})
	require.NoError(t, os.Truncate(dir.path("large"), 2*MaxFileBytes))
	for _, c := range []struct{ folder, name, want string }{
		{team, "teams/a/own", "content"},
		{team, "teams/a/to-own", "content"},
		{team, "top", "outside of the team's folder"},
		{team, "teams/a/../b/other", "outside of the team's folder"},
		{team, "teams/a/to-hidden", escapes},
		{team, "teams/a/to-b/other", escapes},
		{"", "teams/a/to-b/other", "content"},
		{"", "..data/mounted", "content"},
		{"", ".git/config", "is hidden or outside of the configuration's directory"},
		{"", "../" + filepath.Base(string(dir)) + "/top", "outside of the configuration's directory"},
		{"", "/top", "outside of the configuration's directory"},
		{"", "absolute", escapes},
		{"", "loop", "too many links"},
		{"", "teams", "not a regular file"},
		{"", "missing", "does not exist"},
		{"", "pointer", "Git LFS"},
		{"", "large", "the limit is"},
	} {
		t.Run(c.name, func(t *testing.T) {
			text, err := ReadWithin(dir, c.folder, c.name)
			if c.want != "content" {
				require.ErrorContains(t, err, c.want)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, c.want, string(text))
		})
	}
}

// withSubmodule is a Dir in which the folder "module" is a submodule, and the folder "locked" cannot be read.
type withSubmodule struct{ Dir }

func (d withSubmodule) List(folder string) ([]Entry, error) {
	if folder == "locked" {
		return nil, os.ErrPermission
	}
	entries, err := d.Dir.List(folder)
	for i := range entries {
		if entries[i].Name == "module" {
			entries[i].Type = Submodule
		}
	}
	return entries, err
}

func TestAListingSortsOutWhatIsNotAConfigurationFile(t *testing.T) {
	dir := withSubmodule{diskWith(t, map[string]string{
		"main.hcl": "", ".main.hcl": "", "notes": "", "folder.hcl/a.hcl": "", "module/a.hcl": "", ".git/a.hcl": "",
		"locked/a.hcl": "", "sub/notes": "", "sub/.GitAttributes": "", "sub/link.hcl": "-> ../main.hcl",
	})}
	top, err := List(dir)
	require.NoError(t, err)
	assert.Equal(t, []string{"main.hcl"}, top)
	want := Subfolders{
		Files:      []string{"folder.hcl/a.hcl"},
		Links:      []string{"sub/link.hcl"},
		Attributes: []string{"sub/.GitAttributes"},
		Skipped:    []string{"locked/", "module/"},
	}
	assert.Equal(t, want, ListSubfolders(dir))
}
