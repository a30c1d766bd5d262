package git

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/workflow/merge"
)

// repository is a temporary git repository with its configuration in the directory "kafka".
type repository struct {
	*testing.T
	root string
	// cluster is the label of the cluster block that history reads.
	cluster string
}

// files maps paths in the repository to their content.
type files map[string]string

func newRepository(t *testing.T) *repository {
	t.Parallel()
	r := &repository{T: t, root: t.TempDir()}
	r.git("init", "--template=")
	return r
}

func (r *repository) path(name string) string { return filepath.Join(r.root, name) }

func (r *repository) git(args ...string) string {
	r.Helper()
	options := []string{
		"-C", r.root, "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "core.fsync=none", "-c",
		"maintenance.auto=false",
	}
	cmd := exec.Command("git", append(options, args...)...)
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull)
	out, err := cmd.CombinedOutput()
	require.NoError(r, err, "git %v\n%s", args, out)
	return strings.TrimSpace(string(out))
}

func (r *repository) write(all files) {
	r.Helper()
	for name, text := range all {
		require.NoError(r, os.MkdirAll(filepath.Dir(r.path(name)), 0o755))
		require.NoError(r, os.WriteFile(r.path(name), []byte(text), 0o644))
	}
}

// commit writes the files, commits everything and returns the commit's id.
func (r *repository) commit(all files) string {
	r.Helper()
	r.write(all)
	r.git("add", "--all")
	r.git("commit", "--allow-empty", "-m", "change")
	return r.git("rev-parse", "HEAD")
}

// cutHistory turns the repository into a shallow clone whose history starts at commit.
func (r *repository) cutHistory(commit string) { r.write(files{".git/shallow": commit + "\n"}) }

func (r *repository) open() *Checkout {
	r.Helper()
	c, err := Open(r.Context(), r.path("kafka"))
	require.NoError(r, err)
	return c
}

func (r *repository) history() *History {
	r.Helper()
	c := r.open()
	r.Cleanup(c.Close)
	h, err := c.ReadHead(r.Context(), r.path("kafka"), config.Options{Cluster: r.cluster})
	require.NoError(r, err)
	return h
}

// expectTopics checks the topics that a commit declares. In want, each is written as
// name=partitions.
func (r *repository) expectTopics(h *History, commit, want string) {
	r.Helper()
	v, err := h.Read(r.Context(), commit, h.Dir, config.Part{})
	require.NoError(r, err)
	d := v.Desired
	var got []string
	for _, t := range d.Topics {
		got = append(got, fmt.Sprint(t.Name, "=", t.Partitions))
	}
	assert.Equal(r, want, strings.Join(got, " "))
}

// expectUnusableCommit checks that an error has the text, and blames a commit.
func (r *repository) expectUnusableCommit(err error, text string) {
	r.Helper()
	require.ErrorContains(r, err, text)
	assert.ErrorIs(r, err, merge.ErrUnusableCommit)
}

// expectGitFailure checks that an error has the text, and blames no commit.
func (r *repository) expectGitFailure(err error, text string) {
	r.Helper()
	require.ErrorContains(r, err, text)
	assert.NotErrorIs(r, err, merge.ErrUnusableCommit)
}

func topic(name string, partitions any) string {
	return fmt.Sprintf("topic %q { partitions = %v }\n", name, partitions)
}

func TestOpenFindsTheRepositoryAbove(t *testing.T) {
	r := newRepository(t)
	_, err := Open(t.Context(), r.root)
	r.expectGitFailure(err, "git rev-parse has failed")
	head := r.commit(files{"a/b/main.hcl": ""})
	require.NoError(r, os.Symlink("a/b", r.path("link")))
	for dir, want := range map[string]string{".": ".", "a/b": "a/b", "link": "a/b"} {
		t.Run(dir, func(t *testing.T) {
			c, err := Open(t.Context(), r.path(dir))
			require.NoError(t, err)
			assert.Equal(t, want, c.Dir)
			assert.Equal(t, head, c.Head)
		})
	}
	_, err = Open(t.Context(), r.path("missing"))
	r.expectGitFailure(err, "is not in a git repository")
}

func TestAFailureOfGitDoesNotMakeACommitUnusable(t *testing.T) {
	r := newRepository(t)
	first := r.commit(files{"kafka/main.hcl": ""})
	r.commit(nil)
	c := r.open()
	r.write(files{".git/config": "[broken"})
	r.expectGitFailure(c.CheckAncestor(t.Context(), first), "git merge-base has failed")
	_, err := c.CommonAncestor(t.Context(), first)
	r.expectGitFailure(err, "git merge-base has failed")
	_, err = c.Resolve(t.Context(), first)
	r.expectGitFailure(err, "git rev-parse has failed")
	_, err = c.FirstCommit(t.Context())
	r.expectGitFailure(err, "git rev-parse has failed")
}

func TestAGapInTheHistoryDoesNotMakeACommitUnusable(t *testing.T) {
	r := newRepository(t)
	first, lost := r.commit(files{"kafka/main.hcl": ""}), r.commit(nil)
	r.commit(nil)
	r.commit(nil)
	c := r.open()
	require.NoError(r, os.Remove(r.path(".git/objects/"+lost[:2]+"/"+lost[2:])))
	r.expectGitFailure(c.CheckAncestor(t.Context(), first), "git merge-base has failed")
	_, err := c.CommonAncestor(t.Context(), first)
	r.expectGitFailure(err, "git merge-base has failed")
}

func TestOnlyAncestorsOfTheHeadCanBeUsed(t *testing.T) {
	r := newRepository(t)
	first, head := r.commit(files{"kafka/main.hcl": ""}), r.commit(nil)
	c := r.open()
	for name, want := range map[string]string{"HEAD": head, "HEAD~1": first} {
		t.Run(name, func(t *testing.T) {
			got, err := c.Resolve(t.Context(), name)
			require.NoError(t, err)
			assert.Equal(t, want, got)
		})
	}
	resolve := func(name string) error {
		_, err := c.Resolve(t.Context(), name)
		return err
	}
	unknown := strings.Repeat("1", 40)
	r.expectGitFailure(resolve("HEAD~2"), "has no commit")
	r.expectUnusableCommit(c.CheckAncestor(t.Context(), r.commit(nil)), "is newer than the checkout")
	r.expectUnusableCommit(c.CheckAncestor(t.Context(), "HEAD~2"), "is not a commit")
	r.expectUnusableCommit(c.CheckAncestor(t.Context(), unknown), "is not an ancestor")
	isOlderThan := func(commit string) bool {
		precedes, err := c.Precedes(t.Context(), c.Head, commit)
		require.NoError(r, err)
		return precedes
	}
	newer := r.git("rev-parse", "HEAD")
	assert.True(t, isOlderThan(newer))
	assert.False(t, isOlderThan(head))
	assert.False(t, isOlderThan("HEAD"))
	assert.False(t, isOlderThan(unknown))

	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	r.expectGitFailure(c.CheckAncestor(interrupted, first), context.Canceled.Error())

	commonWith := func(commit string) error {
		_, err := c.CommonAncestor(t.Context(), commit)
		return err
	}
	r.expectUnusableCommit(commonWith(unknown), "no history in common")
	r.expectUnusableCommit(commonWith("--all"), "is not a commit")
	got, _ := c.FirstCommit(t.Context())
	assert.Equal(t, first, got)

	r.cutHistory(head)
	got, _ = c.FirstCommit(t.Context())
	assert.Empty(t, got)
	r.expectGitFailure(commonWith(unknown), "too shallow")
	r.expectGitFailure(c.CheckAncestor(t.Context(), first), "too shallow")
	r.expectGitFailure(resolve(head+"~1"), "too shallow")
	_, err := c.Contains(t.Context(), first)
	r.expectGitFailure(err, "too shallow")
	r.expectUnusableCommit(c.CheckAncestor(t.Context(), newer), "is newer than the checkout")
}

func TestWhichFilesAreUncommitted(t *testing.T) {
	r := newRepository(t)
	r.commit(files{".gitignore": "ignored*", "other.hcl": "", "kafka/edited.txt": "", "kafka/removed.txt": ""})
	require.NoError(r, os.Remove(r.path("kafka/removed.txt")))
	r.write(files{
		"other.hcl": "x", "kafka/edited.txt": "x", "kafka/new/a.hcl": "", "kafka/new.txt": "", "kafka/ignored.hcl": "",
		"kafka/.cache/a.hcl": "",
	})
	changed, err := r.open().Uncommitted(t.Context())
	require.NoError(r, err)
	slices.Sort(changed)
	assert.Equal(t, "edited.txt ignored.hcl new/a.hcl removed.txt", strings.ReplaceAll(strings.Join(changed, " "),
		"kafka/", ""), "want edited.txt, ignored.hcl, new/a.hcl and removed.txt")
}

func TestEachCommitIsReadWithItsOwnFiles(t *testing.T) {
	r := newRepository(t)
	empty := r.commit(files{"kafka/README": "", "kafka-2/main.hcl": topic("c", 1)})
	plain := r.commit(files{
		"kafka/main.hcl": topic("a", `file("data/n.txt")`), "kafka/data/n.txt": "1", "kafka/data/b.txt": topic("b", 1),
	})
	require.NoError(r, os.Symlink("data", r.path("kafka/folder")))
	require.NoError(r, os.Symlink("folder/b.txt", r.path("kafka/b.hcl")))
	head := r.commit(files{"kafka/data/n.txt": "2"})
	r.write(files{"kafka/data/n.txt": "3", "kafka/new.hcl": topic("c", 1)})
	h := r.history()
	r.expectTopics(h, empty, "")
	r.expectTopics(h, plain, "a=1")
	r.expectTopics(h, head, "a=2 b=1")
	_, err := h.Read(t.Context(), r.commit(nil), h.Dir, config.Part{})
	r.expectUnusableCommit(err, "is newer than the checkout")
}

func TestOnlyTheClusterBlockReadsTheDisk(t *testing.T) {
	r := newRepository(t)
	const cluster = `
		cluster "c" {
			sasl {
				mechanism = "PLAIN"
				username = file("n.txt")
				password = "x"
			}
		}
	`
	first := r.commit(files{"kafka/main.hcl": cluster + topic("a", `file("n.txt")`) + topic("b", 1)})
	head := r.commit(nil)
	r.write(files{"kafka/n.txt": "2"})
	h := r.history()
	r.expectTopics(h, head, "b=1")
	assert.Equal(t, "2", h.Latest.Desired.Cluster.SASL.Username)
	v, err := h.Read(t.Context(), first, h.Dir, config.Part{})
	require.NoError(t, err)
	assert.Empty(t, merge.SharedErrors(v.Loaded))
}

func TestWhereAConfigurationWas(t *testing.T) {
	const prod, other = `cluster "prod" {}`, `cluster "other" {}`
	for name, test := range map[string]struct {
		// before holds the files of the base commit. The head has those of stays, and
		// kafka/main.hcl.
		before, stays files
		lastApplied   string
		// want is the directory of the configuration in the base commit, or "" if it is unknown.
		want string
	}{
		"it has not moved": {before: files{"kafka/main.hcl": prod, "old/main.hcl": prod}, want: "kafka"},
		"it has moved": {
			before: files{"old/main.hcl": prod, "old/teams/t/main.hcl": prod, "x/main.hcl": other}, want: "old",
		},
		"from the top":              {before: files{"main.hcl": prod, "teams/t/main.hcl": ""}, want: "."},
		"from a folder named teams": {before: files{"README": "", "teams/old/main.hcl": prod}, want: "teams/old"},
		"it was copied first": {
			before: files{"kafka/main.hcl": prod, "old/main.hcl": prod}, lastApplied: "old", want: "old",
		},
		"another has taken its place": {
			before: files{"old/main.hcl": prod}, stays: files{"old/main.hcl": other}, lastApplied: "old", want: "old",
		},
		"it has joined another one": {
			before: files{"kafka/main.hcl": other, "old/main.hcl": prod}, stays: files{"kafka/other.hcl": other}, want: "old",
		},
		"it is new": {before: files{"terraform/main.hcl": ""}, want: "kafka"},
		"it is a copy": {
			before: files{"old/main.hcl": prod, "old/x.hcl": ""}, stays: files{"old/main.hcl": prod}, want: "kafka",
		},
		"it was applied, but is gone": {lastApplied: "kafka"},
		"its label can have changed":  {before: files{"old/main.hcl": other}},
		"a rename is not guessed": {before: files{"kafka/main.hcl": `
			cluster "a" {}
			cluster "b" {}`}, stays: files{"kafka/other.hcl": other}, want: "kafka"},
		"two directories are possible": {before: files{"a/main.hcl": prod, "b/main.hcl": prod}},
		"a journal names another one": {
			before: files{"kafka/main.hcl": prod, "old/main.hcl": other}, lastApplied: "old", want: "kafka",
		},
		"or no directory at all":     {before: files{"kafka/main.hcl": prod}, lastApplied: "../x", want: "kafka"},
		"or its own in another form": {before: files{"kafka/main.hcl": prod}, lastApplied: "./kafka", want: "kafka"},
		"or a file": {
			before: files{"kafka/main.hcl": prod, "README": ""}, lastApplied: "README", want: "kafka",
		},
		"it was renamed in place": {
			before:      files{"kafka/main.hcl": `cluster "a" {}`},
			stays:       files{"kafka/other.hcl": other},
			lastApplied: "kafka",
			want:        "kafka",
		},
		"it was renamed while a copy went": {before: files{"kafka/main.hcl": other, "old/main.hcl": prod}, want: "kafka"},
		"it stays beside another one": {
			before: files{"kafka/main.hcl": prod, "old/main.hcl": prod}, stays: files{"kafka/other.hcl": other}, want: "kafka",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepository(t)
			r.cluster = "prod"
			base := r.commit(test.before)
			r.git("rm", "-r", "--ignore-unmatch", ".")
			r.write(test.stays)
			r.commit(files{"kafka/main.hcl": prod})
			h := r.history()
			got, err := h.Find(t.Context(), base, test.lastApplied)
			assert.Equal(t, test.want, got)
			assert.Equal(t, got == "", errors.Is(err, merge.ErrUnusableCommit), got)
			if test.lastApplied != test.want && test.lastApplied != "" && test.lastApplied != h.Dir {
				_, err := h.Read(t.Context(), base, test.lastApplied, config.Part{})
				r.expectUnusableCommit(err, "is not an earlier directory")
			}
		})
	}
}

func TestADirectoryThatWasALinkWasNotEmpty(t *testing.T) {
	r := newRepository(t)
	require.NoError(r, os.Symlink("real", r.path("kafka")))
	base := r.commit(files{"real/main.hcl": topic("a", 1)})
	require.NoError(r, os.Remove(r.path("kafka")))
	r.commit(files{"kafka/main.hcl": topic("a", 1)})
	v, err := r.history().Read(t.Context(), base, "kafka", config.Part{})
	require.NoError(t, err)
	assert.NotEmpty(t, merge.SharedErrors(v.Loaded))
}

func TestTheFolderOfASubmoduleIsUnknown(t *testing.T) {
	r := newRepository(t)
	first := r.commit(files{"kafka/main.hcl": `team "t" { topics = ["t*"] }`, "kafka/teams/README.md": ""})
	require.NoError(r, os.MkdirAll(r.path("kafka/teams/t"), 0o755))
	require.NoError(r, os.MkdirAll(r.path("kafka/teams/u"), 0o755))
	r.git("update-index", "--add", "--cacheinfo", modeSubmodule+","+first+",kafka/teams/t")
	withSubmodule := r.commit(nil)
	r.commit(nil)
	loaded, err := r.history().Read(t.Context(), withSubmodule, "kafka", config.Part{})
	require.NoError(t, err)
	assert.True(t, loaded.Desired.IsBrokenTeam("t"), "%+v", loaded)
	assert.Equal(t, []string{"teams/t/"}, Submodules(t.Context(), r.path("kafka")))
	r.write(files{".git/index": "damaged"})
	assert.Equal(t, []string{"teams/t/", "teams/u/"}, Submodules(t.Context(), r.path("kafka")), "without git")
}

func TestAMissingObjectIsNoEmptyFile(t *testing.T) {
	r := newRepository(t)
	r.commit(files{"kafka/main.hcl": topic("a", `try(file("n.txt"), 1)`), "kafka/n.txt": "2"})
	id := r.git("rev-parse", "HEAD:kafka/n.txt")
	require.NoError(r, os.Remove(r.path(".git/objects/"+id[:2]+"/"+id[2:])))
	c := r.open()
	defer c.Close()
	_, err := c.ReadHead(t.Context(), r.path("kafka"), config.Options{})
	r.expectGitFailure(err, "Fetch the whole repository")
}

func TestOpenSaysWhatIsMissing(t *testing.T) {
	r := &repository{T: t, root: t.TempDir()}
	if above, _ := findRoot(r.root); above != "" {
		t.Skip("the temporary directory is in a repository")
	}
	_, err := Open(t.Context(), r.root)
	r.expectGitFailure(err, "is not in a git repository")
	r.git("init", "--template=")
	t.Setenv("PATH", r.root)
	_, err = Open(t.Context(), r.root)
	r.expectGitFailure(err, "the program git is not installed")
}

func TestWhichLabelAClusterHadBefore(t *testing.T) {
	const old, prod = `cluster "old" { cluster_id = "1" }`, `cluster "prod" { cluster_id = "1" }`
	for name, test := range map[string]struct {
		before    files
		dir, want string
	}{
		"it is renamed":                  {files{"kafka/main.hcl": old}, "kafka", "old"},
		"it is renamed and moved":        {files{"gone/main.hcl": old}, "gone", "old"},
		"the same without an id":         {files{"gone/main.hcl": `cluster "old" {}`}, "gone", ""},
		"another cluster had the label":  {files{"gone/main.hcl": `cluster "prod" { cluster_id = "2" }`}, "gone", ""},
		"a second directory stays":       {files{"stays/main.hcl": old}, "stays", ""},
		"a second directory was deleted": {files{"gone/main.hcl": old, "kafka/main.hcl": prod}, "gone", ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepository(t)
			commit := r.commit(test.before)
			require.NoError(r, os.RemoveAll(r.path("gone")))
			r.commit(files{"kafka/main.hcl": prod})
			got, found, err := r.history().EarlierLabel(t.Context(), commit, test.dir)
			require.NoError(t, err)
			assert.Equal(t, test.want != "", found)
			if found {
				assert.Equal(t, test.want, got)
			}
		})
	}
}

func TestTheHeadIsReadOnlyFromItsOwnDirectory(t *testing.T) {
	r := newRepository(t)
	r.commit(files{"kafka/README": "", "other/main.hcl": ""})
	_, err := r.open().ReadHead(t.Context(), r.path("kafka"), config.Options{})
	r.expectGitFailure(err, `has no configuration in "kafka"`)

	head := r.commit(files{"kafka/main.hcl": ""})
	_, err = r.history().Read(t.Context(), head, "other", config.Part{})
	r.expectUnusableCommit(err, "is not an earlier directory")
}

func TestAConfigurationWithoutALabelIsFollowedOnlyOnTheWordOfTheJournal(t *testing.T) {
	r := newRepository(t)
	base := r.commit(files{"old/main.hcl": topic("a", 1)})
	r.git("mv", "old", "kafka")
	r.commit(nil)
	h := r.history()
	_, err := h.Find(t.Context(), base, "")
	r.expectUnusableCommit(err, `It can be one in "old"`)
	got, err := h.Find(t.Context(), base, "old")
	require.NoError(t, err)
	assert.Equal(t, "old", got)
	_, err = h.Read(t.Context(), base, "old/", config.Part{})
	r.expectUnusableCommit(err, "is not an earlier directory")
}

func TestALinkThatIsLongerThanAnyPathIsNotRead(t *testing.T) {
	r := newRepository(t)
	r.commit(files{"kafka/main.hcl": "", "target": strings.Repeat("./", 3000) + "main.hcl"})
	r.git("update-index", "--add", "--cacheinfo", "120000,"+r.git("rev-parse", "HEAD:target")+",kafka/link")
	r.git("commit", "-m", "change")
	c := r.open()
	defer c.Close()
	dir, err := c.tree(t.Context(), c.Head, c.Dir)
	require.NoError(r, err)
	_, err = dir.ReadLink("link")
	r.expectGitFailure(err, "is too long")
}

func TestAFolderIsListedByName(t *testing.T) {
	r := newRepository(t)
	r.commit(files{"kafka/a/main.hcl": "", "kafka/a.hcl": ""})
	c := r.open()
	dir, err := c.tree(t.Context(), c.Head, c.Dir)
	require.NoError(r, err)
	got, err := dir.List(".")
	require.NoError(t, err)
	require.Len(t, got, 2)
	assert.Equal(t, "a", got[0].Name)
	assert.Equal(t, "a.hcl", got[1].Name)
}

func TestTheFolderOfATeamGetsAnotherIDOnlyIfItsFilesChange(t *testing.T) {
	r := newRepository(t)
	first := r.commit(files{"kafka/teams/t/deep/n.txt": "1", "kafka/teams/u/main.hcl": ""})
	second := r.commit(files{"kafka/teams/t/deep/n.txt": "2", "kafka/main.hcl": ""})
	c := r.open()
	folders := func(commit string) map[string]string {
		dir, err := c.tree(t.Context(), commit, c.Dir)
		require.NoError(r, err)
		return dir.teamFolders()
	}
	before, after := folders(first), folders(second)
	assert.NotEqual(t, after["t"], before["t"])
	assert.Equal(t, after["u"], before["u"])
}

func TestOneProcessReadsAllFilesUntilItIsClosed(t *testing.T) {
	r := &repository{T: t, root: t.TempDir()}
	r.git("init", "--template=")
	r.commit(files{"kafka/main.hcl": ""})
	c := r.open()
	defer c.Close()
	dir, err := c.tree(t.Context(), c.Head, c.Dir)
	require.NoError(r, err)
	read := func() error {
		_, err := dir.ReadFile("main.hcl")
		return err
	}
	require.NoError(r, read())
	path := os.Getenv("PATH")
	t.Setenv("PATH", r.root)
	require.NoError(r, read())
	c.Close()
	r.expectGitFailure(read(), "not found")

	// The first failure is final.
	t.Setenv("PATH", path)
	r.expectGitFailure(read(), "not found")
}

func TestTheTopOfARepositoryIsAFolderLikeAnyOther(t *testing.T) {
	r := newRepository(t)
	head := r.commit(files{"kafka/main.hcl": ""})
	for _, name := range []string{".", "kafka"} {
		dir, err := r.open().tree(t.Context(), head, name)
		require.NoError(r, err)
		got, err := dir.Stat(".")
		require.NoError(t, err, name)
		assert.True(t, got.Type.IsDir(), "%s: %+v", name, got)
	}
}

func TestAFolderThatACommitLacksDoesNotExist(t *testing.T) {
	r := newRepository(t)
	head := r.commit(files{"kafka/main.hcl": ""})
	dir, err := r.open().tree(t.Context(), head, "missing")
	require.NoError(r, err)
	_, err = dir.Stat(".")
	require.Error(t, err)
}

func TestOnlyTheSelectedTeamsOfAnEarlierCommitAreRead(t *testing.T) {
	r := newRepository(t)
	first := r.commit(files{
		"kafka/main.hcl": `
			team "t" { topics = ["t*"] }
			team "u" { topics = ["u*"] }
		`,
		"kafka/teams/t/main.hcl": topic("t1", 1),
		"kafka/teams/u/main.hcl": topic("u1", 1),
	})
	r.commit(nil)
	v, err := r.history().Read(t.Context(), first, "kafka", config.Part{
		Team: func(team *config.Team) bool { return team.Name == "t" },
	})
	require.NoError(r, err)
	assert.NotNil(t, v.Desired.Topic("t1"))
	assert.Nil(t, v.Desired.Topic("u1"))
}

func TestAMergeRunsNoProgramAndLeavesTheCheckoutAlone(t *testing.T) {
	r := newRepository(t)
	ran := filepath.Join(t.TempDir(), "ran")
	for _, name := range []string{"merge.mine.driver", "filter.mine.clean"} {
		r.git("config", name, "touch "+ran+"; cat")
	}
	common := r.commit(files{"kafka/a.hcl": "1\n2\n3\n4\n5\n"})
	base := r.commit(files{"kafka/a.hcl": "base\n2\n3\n4\n5\n"})
	r.git("checkout", common)
	head := r.commit(files{"kafka/a.hcl": "1\n2\n3\n4\nhead\n", "kafka/.gitattributes": "*.hcl merge=mine filter=mine\n"})
	r.write(files{"kafka/a.hcl": "1\n2\n3\n4\nedit\n"}) // It has the same size, so git must read the file.
	require.NoError(r, os.RemoveAll(ran))

	c, err := Open(t.Context(), r.path("kafka"))
	require.NoError(r, err)
	c.MergeInto(t.Context(), base)
	changed, err := c.Uncommitted(t.Context())
	require.NoError(r, err)
	_, err = os.Stat(ran)
	require.Error(t, err, "git has run a program that .gitattributes has chosen")
	assert.Equal(t, head, r.git("rev-parse", "HEAD"))
	assert.Equal(t, []string{"kafka/a.hcl"}, changed)
	assert.Equal(t, "base\n2\n3\n4\nhead", r.git("show", c.Head+":kafka/a.hcl"))
}
