package config

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestACacheChangesNoResultAndSavesTheUnchangedFolders(t *testing.T) {
	const top = `
team "a" { topics = ["a*"] }
team "b" { topics = ["b*"] }
defaults { partitions = try(file("teams/b/n.txt"), 1) }
`
	dir, cache, ids := t.TempDir(), &Cache{}, map[string]string{}
	for i, edit := range []struct {
		file, text string
		// reuses is true if team a is not evaluated again.
		reuses bool
	}{
		{"main.hcl", top, false},
		{"teams/a/main.hcl", `
			topic "a1" {}
			topic "a2" { partitions = -1 }
			principal "User:x" { reads = ["a1"] }`, false},
		{"teams/b/main.hcl", `topic "b1" {}`, true},
		{"README", "text", true},
		{"teams/b/n.txt", "5", false},
		{"teams/b/n.txt", "6", false},
		{"main.hcl", top + `
			topic "a1" {}
			absent_principal "User:x" {}`, false},
		{"teams/b/main.hcl", "{", true},
	} {
		file := filepath.Join(dir, edit.file)
		_ = os.MkdirAll(filepath.Dir(file), 0o755) // The write reports the error.
		require.NoError(t, os.WriteFile(file, []byte(edit.text), 0o644))
		ids[filepath.Base(filepath.Dir(file))] = fmt.Sprint(i)
		last := cache.folders["a"]
		got, want := Load(dir, Options{Cache: cache, FolderIDs: ids}), Load(dir, Options{})
		assert.Equal(t, want.Desired.Digest, got.Desired.Digest, "edit %d", i)
		assert.Equal(t, want.Desired.Files, got.Desired.Files, "edit %d", i)
		assert.Equal(t, printed(t, want), printed(t, got), "edit %d", i)
		isReused := last != nil && last == cache.folders["a"]
		assert.Equal(t, edit.reuses, isReused, "edit %d", i)
	}
}
