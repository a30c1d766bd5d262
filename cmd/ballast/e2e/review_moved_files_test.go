package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"ballast/test/slow"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAReviewFailsOnlyIfBlocksMoveIntoAnUnreadFile(t *testing.T) {
	slow.Test(t, "reviews many pull requests")
	t.Parallel()
	const (
		shop    = `principal "User:shop" { writes = ["a", "b"] }` + "\n"
		unused  = `topic "unused" {}` + "\n"
		staging = `cluster "staging" {}`
	)
	type files map[string]string // An empty text deletes the file.
	base := files{
		"shop.hcl":         shop,
		"rules.hcl":        retentionIsLimited,
		"teams.hcl":        `team "t" { topics = ["t*"] }`,
		"teams/t/main.hcl": `principal "User:t" { writes = ["t*"] }`,
		"old/notes.hcl":    unused,
	}
	moveTo := func(name string) files { return files{"shop.hcl": "", name: shop} }
	for name, c := range map[string]struct {
		edits files
		// unread is the file that the error names, or "" if the review passes.
		unread string
	}{
		"a subfolder":        {moveTo("access/shop.hcl"), "access/shop.hcl"},
		"an undeclared team": {moveTo("teams/u/shop.hcl"), "teams/u/shop.hcl"},
		"a hidden folder":    {moveTo(".access/shop.hcl"), ".access/shop.hcl"},
		"another extension":  {moveTo("shop.hlc"), "shop.hlc"},
		"another directory":  {moveTo("../shop.tf"), "../shop.tf"},
		"JSON":               {files{"shop.hcl": "", "shop.hcl.json": `{"principal": {}}`}, "shop.hcl.json"},
		"an old unread file": {files{"shop.hcl": "", "old/notes.hcl": unused + shop}, "old/notes.hcl"},
		"a syntax error":     {files{"shop.hcl": "", "x/shop.hcl": shop + "}"}, "x/shop.hcl"},
		"only a policy":      {files{"rules.hcl": "", "x/rules.hcl": retentionIsLimited}, "x/rules.hcl"},
		"a team's block":     {files{"teams.hcl": ""}, "teams/t/main.hcl"},
		"a part of a block": {
			files{"shop.hcl": `principal "User:shop" { writes = ["a"] }`, "x/shop.hcl": shop}, "x/shop.hcl",
		},

		"a rename":              {edits: moveTo("apps.hcl")},
		"a removal":             {edits: files{"shop.hcl": ""}},
		"no removal":            {edits: files{"x/new.hcl": shop}},
		"a data file":           {edits: files{"shop.hcl": "", "vars/prod.hcl": `stage = "prod"`}},
		"a JSON data file":      {edits: files{"shop.hcl": "", "owners.json": `{"topic": {"a": "shop"}}`}},
		"a README":              {edits: files{"shop.hcl": "", "README.md": "An example:\n" + shop}},
		"a renamed unread file": {edits: files{"shop.hcl": "", "old/notes.hcl": "", "older/notes.hcl": unused}},
		"another tool's file":   {edits: files{"shop.hcl": "", "../vault/a.hcl": `policy "other" {}`}},
		"another configuration": {edits: files{"shop.hcl": "", "x/cluster.hcl": staging, "x/teams/u/shop.hcl": shop}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := startBranch(t, clusterInUse())
			for _, edits := range []files{base, c.edits} {
				for file, text := range edits {
					if text == "" {
						require.NoError(t, os.Remove(filepath.Join(b.dir, file)))
					} else {
						b.write(file, text)
					}
				}
				b.commit("")
			}
			if c.unread == "" {
				b.ballast(exitDone, "", "plan", "-base", "HEAD~1")
				return
			}
			comment := b.ballast(exitError, "", "plan", "-base", "HEAD~1", "-format", "markdown")
			assert.Regexp(t, `### lab: do not merge yet.*\s+.*Error.*\Q`+c.unread+`\E. is not read`, comment)
		})
	}
}

func TestAJobAppliesAMoveIntoAnUnreadFile(t *testing.T) {
	b := newBranch(t, appReadsA, readACL("User:app", "a"))
	b.write("access/app.hcl", appReadsA)
	b.propose(exitError, `"access/app.hcl" is not read`, "")
	b.job(exitDone, "")
	assert.Empty(t, b.box.Snapshot().ACLs())
}
