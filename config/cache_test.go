package config

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestLoadsWithACacheShareTheBlocksOfAnUnchangedFile(t *testing.T) {
	const text = `
locals { sizes = [1, 2] }
topic "a" { partitions = true ? max(local.sizes[0], 1 + 2) : [for n in [1] : n][0] }
topic "b" { partitions = { x = 1, x = 2 }.x }
  policy "p" {
    condition     = topic.partitions > 1 + 1
    error_message = "Too few."
  }
principal "User:x" { reads = ["a", "${"b"}c"] }`
	dir, cache := t.TempDir(), &Cache{}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(text), 0o644))
	want := Load(dir, Options{})
	require.Contains(t, printed(t, want), "Duplicate key")
	first := Load(dir, Options{Cache: cache, Blocks: []string{"cluster"}})
	for range 2 {
		got := Load(dir, Options{Cache: cache})
		assert.Equal(t, want.Desired.Digest, got.Desired.Digest)
		assert.Equal(t, printed(t, want), printed(t, got))
		assert.Equal(t, want.loader.budget.Left, got.loader.budget.Left)
		assert.Equal(t, want.Blocks("main.hcl"), got.Blocks("main.hcl"))
		assert.Same(t, first.Blocks("main.hcl")[1], got.loader.files["main.hcl"].Body.Blocks[1])
	}
	runtime.KeepAlive(first)
}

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
