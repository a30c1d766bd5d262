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
	"time"

	"ballast/config"
	"ballast/merge"
)

// repository has its configuration in the directory kafka.
type repository struct {
	*testing.T
	root string
}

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

func (r *repository) commit(all files) string {
	r.Helper()
	r.write(all)
	r.git("add", "--all")
	r.git("commit", "--allow-empty", "-m", "change")
	return r.git("rev-parse", "HEAD")
}

// cutHistory makes the repository a shallow one that starts at a commit.
func (r *repository) cutHistory(commit string) { r.write(files{".git/shallow": commit + "\n"}) }

func (r *repository) open() *Checkout {
	r.Helper()
	c, err := Open(r.Context(), r.path("kafka"))
	r.must(err)
	return c
}

func (r *repository) history(varFiles ...string) *History {
	r.Helper()
	h, err := NewHistory(r.Context(), r.open(), config.Load(r.path("kafka"), config.Options{VarFiles: varFiles}), varFiles)
	r.must(err)
	return h
}

// expectTopics compares the topics of a commit, as name=partitions.
func (r *repository) expectTopics(h *History, commit, want string) {
	r.Helper()
	d, err := h.ConfigurationAt(r.Context(), commit)
	r.must(err)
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
			t.Errorf("%s: got %+v, %v", dir, c, err)
		}
	}
	_, err = Open(t.Context(), r.path("missing"))
	r.expectError(err, "is not in a git repository", false)
}

func TestOnlyAncestorsOfTheHeadCanBeUsed(t *testing.T) {
	r := newRepository(t)
	first, head := r.commit(files{"kafka/main.hcl": ""}), r.commit(nil)
	c := r.open()
	for name, want := range map[string]string{"HEAD": head, "HEAD~1": first} {
		if got, err := c.Resolve(t.Context(), name); err != nil || got != want {
			t.Errorf("%s: got %s, %v", name, got, err)
		}
	}
	resolve := func(name string) error {
		_, err := c.Resolve(t.Context(), name)
		return err
	}
	unknown := strings.Repeat("1", 40)
	r.expectError(resolve("HEAD~2"), "has no commit", false)
	r.expectError(resolve(r.commit(nil)), "is newer than the checkout", true)
	r.expectError(c.CheckAncestor(t.Context(), "HEAD~2"), "is not a commit", true)
	r.expectError(c.CheckAncestor(t.Context(), unknown), "is not an ancestor", true)

	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	r.expectError(c.CheckAncestor(interrupted, first), context.Canceled.Error(), false)

	r.cutHistory(head)
	r.expectError(c.CheckAncestor(t.Context(), first), "too shallow", false)
	r.expectError(resolve(head+"~1"), "too shallow", false)
}

func TestWhichFilesAreUncommitted(t *testing.T) {
	r := newRepository(t)
	r.commit(files{
		".gitignore": "ignored*", "vars": "", "other.hcl": "",
		"kafka/edited.txt": "", "kafka/.hidden.txt": "", "kafka/removed.txt": "", "kafka/staged.txt": "", "kafka/crlf.txt": "a\r\n",
	})
	r.write(files{"kafka/staged.txt": "x"})
	r.git("add", "kafka/staged.txt")
	r.must(os.Remove(r.path("kafka/removed.txt")))
	r.write(files{
		".gitattributes": "crlf.txt text eol=lf", "kafka/crlf.txt": "a\r\n",
		"vars": "x", "other.hcl": "x", "kafka/edited.txt": "x", "kafka/.hidden.txt": "x", "kafka/staged.txt": "",
		"kafka/new/a.hcl": "", "kafka/new.hclvars": "", "kafka/new.txt": "", "kafka/ignored.hcl": "", "kafka/ignored.hclvars": "",
		"kafka/.cache/a.hcl": "", "kafka/..data/a.hcl": "",
	})
	r.must(os.Chtimes(r.path("kafka/crlf.txt"), time.Unix(1, 0), time.Unix(1, 0))) // so that git reads it again
	changed, untracked, err := r.open().Uncommitted(t.Context(), "vars")
	r.must(err)
	for want, got := range map[string][]string{
		"..data/a.hcl .hidden.txt edited.txt ignored.hcl new.hclvars new/a.hcl removed.txt staged.txt vars": changed,
		"crlf.txt ignored.hclvars new.txt": untracked,
	} {
		if slices.Sort(got); strings.ReplaceAll(strings.Join(got, " "), "kafka/", "") != want {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}

func TestAHistoryNeedsTheCheckoutAsItWasOpened(t *testing.T) {
	r := newRepository(t)
	r.commit(files{"kafka/main.hcl": "", "prod.hclvars": ""})
	c := r.open()
	r.write(files{"prod.hclvars": "# edited"})
	_, err := NewHistory(t.Context(), c, nil, []string{r.path("prod.hclvars")})
	r.expectError(err, `uncommitted changes: "prod.hclvars"`, false)
	r.commit(nil)
	_, err = NewHistory(t.Context(), c, nil, nil)
	r.expectError(err, "the checkout has left commit", false)
}

func TestEachCommitIsReadWithItsOwnFiles(t *testing.T) {
	r := newRepository(t)
	empty := r.commit(files{"kafka/README": ""})
	byDefault := r.commit(files{"kafka/main.hcl": "variable \"n\" { default = 1 }\n" + topic("a", "var.n"), "kafka/b.txt": topic("b", 1)})
	r.must(os.Symlink("b.txt", r.path("kafka/b.hcl")))
	linked := r.commit(files{"prod.hclvars": "n = 2"})
	head := r.commit(files{"prod.hclvars": "n = 3"})
	r.write(files{"secret.hclvars": ""})
	h := r.history(r.path("prod.hclvars"), r.path("secret.hclvars"))
	for commit, want := range map[string]string{empty: "", byDefault: "a=1", linked: "a=2 b=1", head: "a=3 b=1"} {
		r.expectTopics(h, commit, want)
	}
	_, err := h.ConfigurationAt(t.Context(), r.commit(nil))
	r.expectError(err, "is newer than the checkout", true)
}

func TestTheHeadCannotReadWhatGitDoesNotHave(t *testing.T) {
	r := newRepository(t)
	head := r.commit(files{"kafka/main.hcl": topic("a", `file("n.txt")`) + topic("b", 1)})
	r.write(files{"kafka/n.txt": "2"})
	r.expectTopics(r.history(), head, "b=1")

	r.must(os.Symlink("n.hcl.txt", r.path("kafka/linked.hcl")))
	r.must(os.Remove(r.path("kafka/n.txt")))
	head = r.commit(nil)
	r.write(files{"kafka/n.hcl.txt": ""})
	_, err := r.history().ConfigurationAt(t.Context(), head)
	r.expectError(err, "without the files that git does not track", true)
}

func TestAHeadThatNeedsAnUntrackedFileForABrokerIsUnusable(t *testing.T) {
	r := newRepository(t)
	head := r.commit(files{"kafka/main.hcl": `broker "1" { drain = file("n.txt") == "5" }`})
	r.write(files{"kafka/n.txt": "5"})
	_, err := r.history().ConfigurationAt(t.Context(), head)
	r.expectError(err, "without the files that git does not track", true)
}

func TestErrorsAreLookedUpInEarlierCommits(t *testing.T) {
	const teams = "team \"t\" { topics = [\"t*\"] }\nteam \"u\" { topics = [\"u*\"] }\n"
	r := newRepository(t)
	r.commit(files{"kafka/main.hcl": teams, "kafka/teams/t/main.hcl": topic("t1", 1), "kafka/teams/u/main.hcl": topic("u1", 1)})
	readable := r.commit(files{"kafka/teams/t/main.hcl": topic("t1", 2)})
	unusable := r.commit(files{"kafka/main.hcl": "{", "kafka/teams/t/main.hcl": topic("t1", 3)})
	head := r.commit(files{"kafka/main.hcl": teams, "kafka/teams/t/main.hcl": "{", "kafka/teams/u/main.hcl": topic("u1", 4)})
	h := r.history()
	r.expectTopics(h, head, "t1=2 u1=4")
	r.expectTopics(h, readable, "t1=2 u1=1")
	_, err := h.ConfigurationAt(t.Context(), unusable)
	r.expectError(err, "has errors", true)

	r.cutHistory(readable)
	r.expectTopics(r.history(), head, "t1=2 u1=4")
	r.cutHistory(unusable)
	_, err = r.history().ConfigurationAt(t.Context(), head)
	r.expectError(err, "too shallow", false)
}

func TestTheFolderOfASubmoduleIsUnknown(t *testing.T) {
	r := newRepository(t)
	first := r.commit(files{"kafka/main.hcl": `team "t" { topics = ["t*"] }`, "kafka/teams/README.md": ""})
	r.must(os.MkdirAll(r.path("kafka/teams/t"), 0o755))
	r.must(os.MkdirAll(r.path("kafka/teams/u"), 0o755))
	r.git("update-index", "--add", "--cacheinfo", modeSubmodule+","+first+",kafka/teams/t")
	withSubmodule := r.commit(nil)
	r.commit(nil)
	if loaded, err := r.history().Load(t.Context(), withSubmodule); err != nil || !loaded.Desired.IsBrokenTeam("t") {
		t.Errorf("got %+v, %v", loaded, err)
	}
	if got := Submodules(t.Context(), r.path("kafka")); !slices.Equal(got, []string{"teams/t/"}) {
		t.Errorf("got %q", got)
	}
	r.write(files{".git/index": "damaged"})
	if got := Submodules(t.Context(), r.path("kafka")); !slices.Equal(got, []string{"teams/t/", "teams/u/"}) {
		t.Errorf("without git: got %q", got)
	}
}

func TestAMissingObjectIsNoEmptyFile(t *testing.T) {
	r := newRepository(t)
	r.commit(files{"kafka/main.hcl": ""})
	err := r.open().extract(t.Context(), []string{"100644 blob " + strings.Repeat("1", 40) + "\tmain.hcl"}, t.TempDir())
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
