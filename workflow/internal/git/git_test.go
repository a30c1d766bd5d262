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

func (r *repository) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *repository) path(name string) string { return filepath.Join(r.root, name) }

func (r *repository) git(args ...string) string {
	r.Helper()
	options := []string{"-C", r.root, "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "core.fsync=none", "-c", "maintenance.auto=false"}
	cmd := exec.Command("git", append(options, args...)...)
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull)
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.Fatalf("git %v: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (r *repository) write(all files) {
	r.Helper()
	for name, text := range all {
		r.must(os.MkdirAll(filepath.Dir(r.path(name)), 0o755))
		r.must(os.WriteFile(r.path(name), []byte(text), 0o644))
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
	r.must(err)
	return c
}

func (r *repository) history() *History {
	r.Helper()
	c := r.open()
	r.Cleanup(c.Close)
	h, err := c.ReadHead(r.Context(), r.path("kafka"), config.Options{Cluster: r.cluster})
	r.must(err)
	return h
}

// expectTopics checks the topics that a commit declares. In want, each is written as
// name=partitions.
func (r *repository) expectTopics(h *History, commit, want string) {
	r.Helper()
	v, err := h.Read(r.Context(), commit, h.Dir, config.Part{})
	r.must(err)
	d := v.Desired
	var got []string
	for _, t := range d.Topics {
		got = append(got, fmt.Sprint(t.Name, "=", t.Partitions))
	}
	if !slices.Equal(got, strings.Fields(want)) {
		r.Errorf("got the topics %q, want %q", got, want)
	}
}

func (r *repository) expectError(err error, text string, isUnusable bool) {
	r.Helper()
	if err == nil || !strings.Contains(err.Error(), text) || errors.Is(err, merge.ErrUnusableCommit) != isUnusable {
		r.Errorf("got %v, want %q (unusable: %t)", err, text, isUnusable)
	}
}

func topic(name string, partitions any) string {
	return fmt.Sprintf("topic %q { partitions = %v }\n", name, partitions)
}

func TestOpenFindsTheRepositoryAbove(t *testing.T) {
	r := newRepository(t)
	_, err := Open(t.Context(), r.root)
	r.expectError(err, "git rev-parse has failed", false)
	head := r.commit(files{"a/b/main.hcl": ""})
	r.must(os.Symlink("a/b", r.path("link")))
	for dir, want := range map[string]string{".": ".", "a/b": "a/b", "link": "a/b"} {
		if c, err := Open(t.Context(), r.path(dir)); err != nil || c.Dir != want || c.Head != head {
			t.Errorf("%s: got %+v, %v, want no error, Dir = %v and Head = %v", dir, c, err, want, head)
		}
	}
	_, err = Open(t.Context(), r.path("missing"))
	r.expectError(err, "is not in a git repository", false)
}

func TestAFailureOfGitDoesNotMakeACommitUnusable(t *testing.T) {
	r := newRepository(t)
	first := r.commit(files{"kafka/main.hcl": ""})
	r.commit(nil)
	c := r.open()
	r.write(files{".git/config": "[broken"})
	r.expectError(c.CheckAncestor(t.Context(), first), "git merge-base has failed", false)
	_, err := c.CommonAncestor(t.Context(), first)
	r.expectError(err, "git merge-base has failed", false)
	_, err = c.Resolve(t.Context(), first)
	r.expectError(err, "git rev-parse has failed", false)
	_, err = c.FirstCommit(t.Context())
	r.expectError(err, "git rev-parse has failed", false)
}

func TestAGapInTheHistoryDoesNotMakeACommitUnusable(t *testing.T) {
	r := newRepository(t)
	first, lost := r.commit(files{"kafka/main.hcl": ""}), r.commit(nil)
	r.commit(nil)
	r.commit(nil)
	c := r.open()
	r.must(os.Remove(r.path(".git/objects/" + lost[:2] + "/" + lost[2:])))
	r.expectError(c.CheckAncestor(t.Context(), first), "git merge-base has failed", false)
	_, err := c.CommonAncestor(t.Context(), first)
	r.expectError(err, "git merge-base has failed", false)
}

func TestOnlyAncestorsOfTheHeadCanBeUsed(t *testing.T) {
	r := newRepository(t)
	first, head := r.commit(files{"kafka/main.hcl": ""}), r.commit(nil)
	c := r.open()
	for name, want := range map[string]string{"HEAD": head, "HEAD~1": first} {
		if got, err := c.Resolve(t.Context(), name); err != nil || got != want {
			t.Errorf("%s: got %s, %v, want no error and got = %v", name, got, err, want)
		}
	}
	resolve := func(name string) error {
		_, err := c.Resolve(t.Context(), name)
		return err
	}
	unknown := strings.Repeat("1", 40)
	r.expectError(resolve("HEAD~2"), "has no commit", false)
	r.expectError(c.CheckAncestor(t.Context(), r.commit(nil)), "is newer than the checkout", true)
	r.expectError(c.CheckAncestor(t.Context(), "HEAD~2"), "is not a commit", true)
	r.expectError(c.CheckAncestor(t.Context(), unknown), "is not an ancestor", true)
	isOlderThan := func(commit string) bool {
		precedes, err := c.Precedes(t.Context(), c.Head, commit)
		r.must(err)
		return precedes
	}
	newer := r.git("rev-parse", "HEAD")
	if !isOlderThan(newer) || isOlderThan(head) || isOlderThan("HEAD") || isOlderThan(unknown) {
		t.Error("the checkout must be older than the id of a later commit, and than nothing else")
	}

	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	r.expectError(c.CheckAncestor(interrupted, first), context.Canceled.Error(), false)

	commonWith := func(commit string) error {
		_, err := c.CommonAncestor(t.Context(), commit)
		return err
	}
	r.expectError(commonWith(unknown), "no history in common", true)
	r.expectError(commonWith("--all"), "is not a commit", true)
	if got, err := c.FirstCommit(t.Context()); got != first {
		t.Errorf("the first commit is %s, %v", got, err)
	}

	r.cutHistory(head)
	if got, err := c.FirstCommit(t.Context()); got != "" {
		t.Errorf("the first commit of a shallow checkout is %s, %v", got, err)
	}
	r.expectError(commonWith(unknown), "too shallow", false)
	r.expectError(c.CheckAncestor(t.Context(), first), "too shallow", false)
	r.expectError(resolve(head+"~1"), "too shallow", false)
	_, err := c.Contains(t.Context(), first)
	r.expectError(err, "too shallow", false)
	r.expectError(c.CheckAncestor(t.Context(), newer), "is newer than the checkout", true)
}

func TestWhichFilesAreUncommitted(t *testing.T) {
	r := newRepository(t)
	r.commit(files{".gitignore": "ignored*", "other.hcl": "", "kafka/edited.txt": "", "kafka/removed.txt": ""})
	r.must(os.Remove(r.path("kafka/removed.txt")))
	r.write(files{
		"other.hcl": "x", "kafka/edited.txt": "x", "kafka/new/a.hcl": "", "kafka/new.txt": "", "kafka/ignored.hcl": "", "kafka/.cache/a.hcl": "",
	})
	changed, err := r.open().Uncommitted(t.Context())
	r.must(err)
	if slices.Sort(changed); strings.ReplaceAll(strings.Join(changed, " "), "kafka/", "") != "edited.txt ignored.hcl new/a.hcl removed.txt" {
		t.Errorf("got %q, want edited.txt, ignored.hcl, new/a.hcl and removed.txt", changed)
	}
}

func TestEachCommitIsReadWithItsOwnFiles(t *testing.T) {
	r := newRepository(t)
	empty := r.commit(files{"kafka/README": "", "kafka-2/main.hcl": topic("c", 1)})
	plain := r.commit(files{"kafka/main.hcl": topic("a", `file("data/n.txt")`), "kafka/data/n.txt": "1", "kafka/data/b.txt": topic("b", 1)})
	r.must(os.Symlink("data", r.path("kafka/folder")))
	r.must(os.Symlink("folder/b.txt", r.path("kafka/b.hcl")))
	head := r.commit(files{"kafka/data/n.txt": "2"})
	r.write(files{"kafka/data/n.txt": "3", "kafka/new.hcl": topic("c", 1)})
	h := r.history()
	for commit, want := range map[string]string{empty: "", plain: "a=1", head: "a=2 b=1"} {
		r.expectTopics(h, commit, want)
	}
	_, err := h.Read(t.Context(), r.commit(nil), h.Dir, config.Part{})
	r.expectError(err, "is newer than the checkout", true)
}

func TestOnlyTheClusterBlockReadsTheDisk(t *testing.T) {
	r := newRepository(t)
	const cluster = "cluster \"c\" {\n sasl {\n mechanism = \"PLAIN\"\n username = file(\"n.txt\")\n password = \"x\"\n }\n}\n"
	first := r.commit(files{"kafka/main.hcl": cluster + topic("a", `file("n.txt")`) + topic("b", 1)})
	head := r.commit(nil)
	r.write(files{"kafka/n.txt": "2"})
	h := r.history()
	r.expectTopics(h, head, "b=1")
	if got := h.Latest.Desired.Cluster.SASL.Username; got != "2" {
		t.Errorf("the user is %q", got)
	}
	if v, err := h.Read(t.Context(), first, h.Dir, config.Part{}); err != nil || len(merge.SharedErrors(v.Loaded)) > 0 {
		t.Errorf("got %+v, %v, want no error and len(merge.SharedErrors(Loaded)) at most 0", v, err)
	}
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
		"it has not moved":                 {before: files{"kafka/main.hcl": prod, "old/main.hcl": prod}, want: "kafka"},
		"it has moved":                     {before: files{"old/main.hcl": prod, "old/teams/t/main.hcl": prod, "x/main.hcl": other}, want: "old"},
		"from the top":                     {before: files{"main.hcl": prod, "teams/t/main.hcl": ""}, want: "."},
		"from a folder named teams":        {before: files{"README": "", "teams/old/main.hcl": prod}, want: "teams/old"},
		"it was copied first":              {before: files{"kafka/main.hcl": prod, "old/main.hcl": prod}, lastApplied: "old", want: "old"},
		"another has taken its place":      {before: files{"old/main.hcl": prod}, stays: files{"old/main.hcl": other}, lastApplied: "old", want: "old"},
		"it has joined another one":        {before: files{"kafka/main.hcl": other, "old/main.hcl": prod}, stays: files{"kafka/other.hcl": other}, want: "old"},
		"it is new":                        {before: files{"terraform/main.hcl": ""}, want: "kafka"},
		"it is a copy":                     {before: files{"old/main.hcl": prod, "old/x.hcl": ""}, stays: files{"old/main.hcl": prod}, want: "kafka"},
		"it was applied, but is gone":      {lastApplied: "kafka"},
		"its label can have changed":       {before: files{"old/main.hcl": other}},
		"a rename is not guessed":          {before: files{"kafka/main.hcl": `cluster "a" {}` + "\n" + `cluster "b" {}`}, stays: files{"kafka/other.hcl": other}, want: "kafka"},
		"two directories are possible":     {before: files{"a/main.hcl": prod, "b/main.hcl": prod}},
		"a journal names another one":      {before: files{"kafka/main.hcl": prod, "old/main.hcl": other}, lastApplied: "old", want: "kafka"},
		"or no directory at all":           {before: files{"kafka/main.hcl": prod}, lastApplied: "../x", want: "kafka"},
		"or its own in another form":       {before: files{"kafka/main.hcl": prod}, lastApplied: "./kafka", want: "kafka"},
		"or a file":                        {before: files{"kafka/main.hcl": prod, "README": ""}, lastApplied: "README", want: "kafka"},
		"it was renamed in place":          {before: files{"kafka/main.hcl": `cluster "a" {}`}, stays: files{"kafka/other.hcl": other}, lastApplied: "kafka", want: "kafka"},
		"it was renamed while a copy went": {before: files{"kafka/main.hcl": other, "old/main.hcl": prod}, want: "kafka"},
		"it stays beside another one":      {before: files{"kafka/main.hcl": prod, "old/main.hcl": prod}, stays: files{"kafka/other.hcl": other}, want: "kafka"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepository(t)
			r.cluster = "prod"
			base := r.commit(test.before)
			r.git("rm", "-r", "--ignore-unmatch", ".")
			r.write(test.stays)
			r.commit(files{"kafka/main.hcl": prod})
			h := r.history()
			if got, err := h.Find(t.Context(), base, test.lastApplied); got != test.want || errors.Is(err, merge.ErrUnusableCommit) != (got == "") {
				t.Errorf("got %q, %v, want %q, or ErrUnusableCommit if that is empty", got, err, test.want)
			}
			if test.lastApplied != test.want && test.lastApplied != "" && test.lastApplied != h.Dir {
				_, err := h.Read(t.Context(), base, test.lastApplied, config.Part{})
				r.expectError(err, "is not an earlier directory", true)
			}
		})
	}
}

func TestADirectoryThatWasALinkWasNotEmpty(t *testing.T) {
	r := newRepository(t)
	r.must(os.Symlink("real", r.path("kafka")))
	base := r.commit(files{"real/main.hcl": topic("a", 1)})
	r.must(os.Remove(r.path("kafka")))
	r.commit(files{"kafka/main.hcl": topic("a", 1)})
	if v, err := r.history().Read(t.Context(), base, "kafka", config.Part{}); err != nil || len(merge.SharedErrors(v.Loaded)) == 0 {
		t.Errorf("got %+v, %v, want no error and len(merge.SharedErrors(Loaded)) other than 0", v, err)
	}
}

func TestTheFolderOfASubmoduleIsUnknown(t *testing.T) {
	r := newRepository(t)
	first := r.commit(files{"kafka/main.hcl": `team "t" { topics = ["t*"] }`, "kafka/teams/README.md": ""})
	r.must(os.MkdirAll(r.path("kafka/teams/t"), 0o755))
	r.must(os.MkdirAll(r.path("kafka/teams/u"), 0o755))
	r.git("update-index", "--add", "--cacheinfo", modeSubmodule+","+first+",kafka/teams/t")
	withSubmodule := r.commit(nil)
	r.commit(nil)
	if loaded, err := r.history().Read(t.Context(), withSubmodule, "kafka", config.Part{}); err != nil || !loaded.Desired.IsBrokenTeam("t") {
		t.Errorf("got %+v, %v, want no error and loaded.Desired.IsBrokenTeam(t) = true", loaded, err)
	}
	if got := Submodules(t.Context(), r.path("kafka")); !slices.Equal(got, []string{"teams/t/"}) {
		t.Errorf("got %q, want %+v", got, []string{"teams/t/"})
	}
	r.write(files{".git/index": "damaged"})
	if got := Submodules(t.Context(), r.path("kafka")); !slices.Equal(got, []string{"teams/t/", "teams/u/"}) {
		t.Errorf("without git: got %q", got)
	}
}

func TestAMissingObjectIsNoEmptyFile(t *testing.T) {
	r := newRepository(t)
	r.commit(files{"kafka/main.hcl": topic("a", `try(file("n.txt"), 1)`), "kafka/n.txt": "2"})
	id := r.git("rev-parse", "HEAD:kafka/n.txt")
	r.must(os.Remove(r.path(".git/objects/" + id[:2] + "/" + id[2:])))
	c := r.open()
	defer c.Close()
	_, err := c.ReadHead(t.Context(), r.path("kafka"), config.Options{})
	r.expectError(err, "Fetch the whole repository", false)
}

func TestOpenSaysWhatIsMissing(t *testing.T) {
	r := &repository{T: t, root: t.TempDir()}
	if above, _ := findRoot(r.root); above != "" {
		t.Skip("the temporary directory is in a repository")
	}
	_, err := Open(t.Context(), r.root)
	r.expectError(err, "is not in a git repository", false)
	r.git("init", "--template=")
	t.Setenv("PATH", r.root)
	_, err = Open(t.Context(), r.root)
	r.expectError(err, "the program git is not installed", false)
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
			r.must(os.RemoveAll(r.path("gone")))
			r.commit(files{"kafka/main.hcl": prod})
			got, found, err := r.history().EarlierLabel(t.Context(), commit, test.dir)
			if err != nil || found != (test.want != "") || (found && got != test.want) {
				t.Errorf("EarlierLabel = %q, %t, %v, want %q", got, found, err, test.want)
			}
		})
	}
}

func TestTheHeadIsReadOnlyFromItsOwnDirectory(t *testing.T) {
	r := newRepository(t)
	r.commit(files{"kafka/README": "", "other/main.hcl": ""})
	_, err := r.open().ReadHead(t.Context(), r.path("kafka"), config.Options{})
	r.expectError(err, `has no configuration in "kafka"`, false)

	head := r.commit(files{"kafka/main.hcl": ""})
	_, err = r.history().Read(t.Context(), head, "other", config.Part{})
	r.expectError(err, "is not an earlier directory", true)
}

func TestAConfigurationWithoutALabelIsFollowedOnlyOnTheWordOfTheJournal(t *testing.T) {
	r := newRepository(t)
	base := r.commit(files{"old/main.hcl": topic("a", 1)})
	r.git("mv", "old", "kafka")
	r.commit(nil)
	h := r.history()
	_, err := h.Find(t.Context(), base, "")
	r.expectError(err, `It can be one in "old"`, true)
	if got, err := h.Find(t.Context(), base, "old"); err != nil || got != "old" {
		t.Errorf("got %q, %v, want no error and got = %q", got, err, "old")
	}
	_, err = h.Read(t.Context(), base, "old/", config.Part{})
	r.expectError(err, "is not an earlier directory", true)
}

func TestALinkThatIsLongerThanAnyPathIsNotRead(t *testing.T) {
	r := newRepository(t)
	r.commit(files{"kafka/main.hcl": "", "target": strings.Repeat("./", 3000) + "main.hcl"})
	r.git("update-index", "--add", "--cacheinfo", "120000,"+r.git("rev-parse", "HEAD:target")+",kafka/link")
	r.git("commit", "-m", "change")
	c := r.open()
	defer c.Close()
	dir, err := c.tree(t.Context(), c.Head, c.Dir)
	r.must(err)
	_, err = dir.ReadLink("link")
	r.expectError(err, "is too long", false)
}

func TestAFolderIsListedByName(t *testing.T) {
	r := newRepository(t)
	r.commit(files{"kafka/a/main.hcl": "", "kafka/a.hcl": ""})
	c := r.open()
	dir, err := c.tree(t.Context(), c.Head, c.Dir)
	r.must(err)
	if got, err := dir.List("."); err != nil || len(got) != 2 || got[0].Name != "a" || got[1].Name != "a.hcl" {
		t.Errorf("got %+v, %v, want no error, len(got) = 2, got[0].Name = %q and got[1].Name = %q", got, err, "a", "a.hcl")
	}
}

func TestTheFolderOfATeamGetsAnotherIDOnlyIfItsFilesChange(t *testing.T) {
	r := newRepository(t)
	first := r.commit(files{"kafka/teams/t/deep/n.txt": "1", "kafka/teams/u/main.hcl": ""})
	second := r.commit(files{"kafka/teams/t/deep/n.txt": "2", "kafka/main.hcl": ""})
	c := r.open()
	folders := func(commit string) map[string]string {
		dir, err := c.tree(t.Context(), commit, c.Dir)
		r.must(err)
		return dir.teamFolders()
	}
	if before, after := folders(first), folders(second); before["t"] == after["t"] || before["u"] != after["u"] {
		t.Errorf("got %v, and then %v", before, after)
	}
}

func TestOneProcessReadsAllFilesUntilItIsClosed(t *testing.T) {
	r := &repository{T: t, root: t.TempDir()}
	r.git("init", "--template=")
	r.commit(files{"kafka/main.hcl": ""})
	c := r.open()
	defer c.Close()
	dir, err := c.tree(t.Context(), c.Head, c.Dir)
	r.must(err)
	read := func() error {
		_, err := dir.ReadFile("main.hcl")
		return err
	}
	r.must(read())
	path := os.Getenv("PATH")
	t.Setenv("PATH", r.root)
	r.must(read())
	c.Close()
	r.expectError(read(), "not found", false)

	// The first failure is final.
	t.Setenv("PATH", path)
	r.expectError(read(), "not found", false)
}

func TestTheTopOfARepositoryIsAFolderLikeAnyOther(t *testing.T) {
	r := newRepository(t)
	head := r.commit(files{"kafka/main.hcl": ""})
	for _, name := range []string{".", "kafka"} {
		dir, err := r.open().tree(t.Context(), head, name)
		r.must(err)
		if got, err := dir.Stat("."); err != nil || !got.Type.IsDir() {
			t.Errorf("%s: got %+v, %v, want no error and Type.IsDir() = true", name, got, err)
		}
	}
}

func TestAFolderThatACommitLacksDoesNotExist(t *testing.T) {
	r := newRepository(t)
	head := r.commit(files{"kafka/main.hcl": ""})
	dir, err := r.open().tree(t.Context(), head, "missing")
	r.must(err)
	if got, err := dir.Stat("."); err == nil {
		t.Errorf("got %+v, %v, want an error", got, err)
	}
}

func TestOnlyTheSelectedTeamsOfAnEarlierCommitAreRead(t *testing.T) {
	r := newRepository(t)
	first := r.commit(files{
		"kafka/main.hcl":         "team \"t\" { topics = [\"t*\"] }\nteam \"u\" { topics = [\"u*\"] }\n",
		"kafka/teams/t/main.hcl": topic("t1", 1),
		"kafka/teams/u/main.hcl": topic("u1", 1),
	})
	r.commit(nil)
	v, err := r.history().Read(t.Context(), first, "kafka", config.Part{Team: func(team *config.Team) bool { return team.Name == "t" }})
	r.must(err)
	if v.Desired.Topic("t1") == nil || v.Desired.Topic("u1") != nil {
		t.Errorf("got %+v, want Desired.Topic(t1) other than nil and Desired.Topic(u1) = nil", v.Desired.Topics)
	}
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
	r.must(os.RemoveAll(ran))

	c, err := Open(t.Context(), r.path("kafka"))
	r.must(err)
	c.MergeInto(t.Context(), base)
	changed, err := c.Uncommitted(t.Context())
	r.must(err)
	if _, err := os.Stat(ran); err == nil {
		t.Error("git has run a program that .gitattributes has chosen")
	}
	if r.git("rev-parse", "HEAD") != head || !slices.Equal(changed, []string{"kafka/a.hcl"}) {
		t.Errorf("HEAD has moved, or the uncommitted files are %v", changed)
	}
	if got := r.git("show", c.Head+":kafka/a.hcl"); got != "base\n2\n3\n4\nhead" {
		t.Errorf("the merge has %q; it needs git 2.38", got)
	}
}
