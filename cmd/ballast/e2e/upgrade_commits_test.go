package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/state"
	"ballast/test/given"
)

// These tests have commits that an earlier ballast has read in another way than this one.

const (
	teamShop = `team "shop" { topics = ["a"] }` + "\n"
	shopFile = "teams/shop/access.hcl"
)

// writersOfA lets the keys of a map write to the topic a.
func writersOfA(users string) string {
	return fmt.Sprintf("principal \"p\" {\nfor_each = %s\nname = \"User:${each.key}\"\nwrites = [\"a\"]\n}\n", users)
}

func (b *branch) liveUsers() []string {
	return lists.SortedUnique(lists.Map(b.box.Snapshot().ACLs(), func(acl state.ACL) string {
		return strings.TrimPrefix(acl.Principal, "User:")
	}))
}

// accessFiles has the places of a principal block. An error stops another part of the configuration in each.
var accessFiles = map[string]string{"top folder": "access.hcl", "team": shopFile}

// newBranchOfEarlierBuild returns a branch whose last applied commit has a text that is an error today. The cluster has
// what an earlier ballast has made of it: the users "stays" and "7".
func newBranchOfEarlierBuild(t *testing.T, file, text string) *branch {
	b := newBranch(t, teamShop)
	b.write(file, writersOfA(`{ stays = 1, 7 = 1 }`))
	b.merge(exitDone, "", teamShop)
	b.write(file, text)
	applied := b.commit(teamShop)
	b.editCursor(func(c *journal.Cursor) { c.Commit = applied })
	return b
}

func TestRemovingWhatAnEarlierBuildAppliedRevokesIt(t *testing.T) {
	for fault, text := range map[string]string{
		"a key twice": writersOfA(`{ stays = 1, 7 = 1, 7 = 2 }`),
		"a YAML key":  writersOfA(`yamldecode("{stays: 1, 007: 1}")`),
		"a lone CR":   "# Who\r writes\n" + writersOfA(`{ stays = 1, 7 = 1 }`),
		"one block": writersOfA(`{ stays = 1 }`) +
			`principal "User:7" { writes = [{ x = "b", x = "a" }.x] }`,
	} {
		for place, file := range accessFiles {
			t.Run(fault+"/"+place, func(t *testing.T) {
				b := newBranchOfEarlierBuild(t, file, text)
				b.write(file, writersOfA(`{ stays = 1 }`))
				review := b.reviewOf(exitDone, "User:7", teamShop)
				assert.NotContains(t, review, "Warning")
				b.job(exitDone, "")
				assert.Equal(t, []string{"stays"}, b.liveUsers())
			})
		}
	}
}

func TestAnOldFaultOfATeamSurvivesOtherMerges(t *testing.T) {
	b := newBranchOfEarlierBuild(t, shopFile, writersOfA(`{ stays = 1, 7 = 1, 7 = 2 }`))
	b.job(exitDone, "")
	b.reviewOf(exitDone, "1 to create", teamShop+topicC)
	b.job(exitDone, "1 topic created")

	b.write(shopFile, writersOfA(`{ stays = 1, stays = 2 }`))
	b.merge(exitPartWay, "Duplicate key", teamShop+topicC)
	assert.Equal(t, []string{"7", "stays"}, b.liveUsers())
	b.write(shopFile, writersOfA(`{ stays = 1 }`))
	b.merge(exitDone, "", teamShop+topicC)
	assert.Equal(t, []string{"stays"}, b.liveUsers())
}

func TestARefusedCommitDoesNotCountAsApplied(t *testing.T) {
	for place, code := range map[string]int{"top folder": exitError, "team": exitPartWay} {
		t.Run(place, func(t *testing.T) {
			b := newBranchOfEarlierBuild(t, accessFiles[place], writersOfA(`{ stays = 1, 7 = 1 }`))
			b.write(accessFiles[place], writersOfA(`{ stays = 1, stays = 2 }`))
			b.merge(code, "Duplicate key", teamShop)
			b.write(accessFiles[place], writersOfA(`{ stays = 1 }`))
			b.reviewOf(exitDone, "User:7", teamShop)
			b.job(exitDone, "")
			assert.Equal(t, []string{"stays"}, b.liveUsers())
		})
	}
}

func TestAFolderThatAnEarlierBuildCouldNotDecodeIsStillApplied(t *testing.T) {
	for name, other := range map[string]string{"alone": "", "beside another error": `topic "c" { partitions = "x" }`} {
		t.Run(name, func(t *testing.T) {
			b := newBranchOfEarlierBuild(t, shopFile, writersOfA(`{ stays = 1, 7 = 1 }`))
			b.write(shopFile, given.Encoded("UTF-16LE", writersOfA(`{ stays = 1 }`)))
			refused := b.commit(teamShop + other)
			b.editCursor(func(c *journal.Cursor) {
				c.Commit, c.Behind = refused, []state.AppliedCommit{{Commit: c.Commit, Dir: c.Dir, Teams: []string{"shop"}}}
			})
			b.commit(teamShop + "# corrected\n")
			b.job(exitDone, "")
			assert.Equal(t, []string{"stays"}, b.liveUsers())
		})
	}
}

func TestABaseWithAVoidGlobIsReadWithoutAJournal(t *testing.T) {
	b := newBranch(t, writersOfA(`{ stays = 1 }`))
	b.apply(exitDone, "")
	b.commit(writersOfA(`{ stays = 1 }`) + `unmanaged { exclude = ["a.*, b.*"] }`)
	require.NoError(t, os.RemoveAll(filepath.Join(b.dir, journal.LocalDir)))
	b.reviewOf(exitDone, "User:stays", "")
	b.job(exitDone, "", "-since", "HEAD~1")
	assert.Empty(t, b.liveUsers())
}

func TestFormerNamesAreErrorsExceptInOldCommits(t *testing.T) {
	for name, text := range map[string]string{
		"reclaim_first":     "apply { reclaim_first = true }",
		"copies_before_cut": `ignore_warning "copies_before_cut" {}`,
		"writes_refused":    policyOf(`!contains(plan.risks, "writes_refused")`),
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, topicA)
			cluster := b.read("cluster.hcl")
			b.write("cluster.hcl", cluster[:strings.Index(cluster, "apply {")])
			applied := b.commit(topicA + text)
			b.ballast(exitError, name, "validate")
			b.editCursor(func(c *journal.Cursor) { c.Commit = applied })
			b.write("cluster.hcl", cluster)
			b.reviewOf(exitDone, "1 to create", topicA+topicC)
			b.job(exitDone, "1 topic created")
		})
	}
}
