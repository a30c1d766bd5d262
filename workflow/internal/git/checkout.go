package git

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/workflow/merge"
)

// Checkout is a directory in the working tree of a git repository. Its methods answer questions about the
// repository's commits by running git.
type Checkout struct {
	// Dir is the directory's path in the repository, with slashes. It is "." for the repository's root.
	Dir string
	// Head is the commit that was checked out when Open was called, unless MergeInto has replaced it.
	Head string
	// Cache keeps the evaluated folders of teams, so that another commit with the same files can reuse them.
	Cache config.Cache

	root  string
	blobs blobReader
}

// ErrNoRepository is the error of Open for a directory that is outside of any repository.
var ErrNoRepository = errors.New("not in a git repository")

// Open finds the repository that contains a directory. If the caller reads files from the checkout, it
// must call Close afterwards.
//
// Outside of a repository, Open returns nil and ErrNoRepository. If git fails, Open returns both the error and a
// checkout, whose Dir is valid and whose Head is "".
func Open(ctx context.Context, dir string) (*Checkout, error) {
	root, below := findRoot(dir)
	if root == "" {
		return nil, fmt.Errorf("%q is %w\n"+
			"Commit the configuration, or leave out -base and -changed", dir, ErrNoRepository)
	}
	c := &Checkout{Dir: below, root: root}
	var err error
	c.Head, err = c.text(ctx, "rev-parse", "--verify", "HEAD")
	return c, err
}

// findRoot returns the nearest directory at or above dir that contains .git, and the path of dir relative
// to it. root is "" outside of a repository.
//
// Letting git search would be unsafe. A pull request can make dir look like a bare repository, and git would
// then run commands from that repository's configuration.
func findRoot(dir string) (root, below string) {
	root, err := realPath(dir)
	if err != nil {
		return "", ""
	}
	below = "."
	for {
		if _, err := os.Stat(filepath.Join(root, ".git")); err == nil {
			return root, below
		}
		parent := filepath.Dir(root)
		if parent == root {
			return "", ""
		}
		below = path.Join(filepath.Base(root), below)
		root = parent
	}
}

func realPath(name string) (string, error) {
	absolute, err := filepath.Abs(name)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(absolute)
}

// command prepares a call of git in the repository. Its options keep git from writing to the index, from
// following replacement refs, and from treating paths as patterns.
func (c *Checkout) command(ctx context.Context, args ...string) *exec.Cmd {
	options := []string{"-C", c.root, "--no-optional-locks", "--no-replace-objects", "--literal-pathspecs"}
	return exec.CommandContext(ctx, "git", append(options, args...)...)
}

// run runs git, and returns its output.
func (c *Checkout) run(ctx context.Context, args ...string) ([]byte, error) {
	return c.runWith(ctx, nil, args...)
}

// runWith is like run, with the given standard input. If git fails, the output is nil, and the error includes what git
// has written to stderr.
func (c *Checkout) runWith(ctx context.Context, stdin io.Reader, args ...string) ([]byte, error) {
	cmd := c.command(ctx, args...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = stdin, &stderr
	out, err := cmd.Output()
	if errors.Is(err, exec.ErrNotFound) {
		return nil, errors.New("the program git is not installed\nInstall it, or use an image that has it")
	}
	if err != nil && ctx.Err() != nil { // The exit code of a killed process means nothing.
		return nil, ctx.Err()
	}
	if err != nil {
		return nil, fmt.Errorf("git %s has failed\n%w: %s", args[0], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out, nil
}

// text runs git, and returns its output without surrounding whitespace.
func (c *Checkout) text(ctx context.Context, args ...string) (string, error) {
	out, err := c.run(ctx, args...)
	return strings.TrimSpace(string(out)), err
}

// entries runs git, and splits its output at NUL bytes.
func (c *Checkout) entries(ctx context.Context, args ...string) ([]string, error) {
	out, err := c.run(ctx, args...)
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 }), err
}

// Uncommitted returns the files in the directory that differ from the head. Untracked files count only if
// they are HCL files and not hidden. A committed .gitattributes can make this call fail, so callers must
// be able to continue without its result.
func (c *Checkout) Uncommitted(ctx context.Context) (changed []string, err error) {
	options, err := c.withoutFilters(ctx)
	if err != nil {
		return nil, err
	}
	entries, err := c.entries(ctx, append(options,
		"status", "--porcelain", "-z", "--no-renames", "--untracked-files=all", "--ignored", "--", c.Dir)...)
	if err != nil {
		return nil, err
	}
	const untracked, ignored = "??", "!!"
	for _, entry := range entries { // Each entry has a code of two characters, a space and a path.
		code, name := entry[:2], entry[3:]
		isTracked := code != untracked && code != ignored
		isConfiguration := path.Ext(name) == ".hcl" && !isHidden(strings.TrimPrefix(name, c.Dir+"/"))
		if isTracked || isConfiguration {
			changed = append(changed, name)
		}
	}
	return changed, nil
}

// withoutFilters returns options that turn off all filters in git's configuration. A filter is a program that git runs
// to compare a file with its commit, and a committed .gitattributes can choose one.
func (c *Checkout) withoutFilters(ctx context.Context) (options []string, err error) {
	names, err := c.entries(ctx, "config", "-z", "--name-only", "--get-regexp", `^filter\..*\.(clean|process|required)$`)
	if err != nil && !meansNo(err) {
		return nil, err
	}
	for _, name := range names {
		options = append(options, "-c", name+"=")
	}
	return options, nil
}

// isHidden reports whether a part of a path begins with a single dot, as in ".cache/a.hcl". A configuration cannot read
// such a file. It can read "..data/a.hcl" with file(), because Kubernetes mounts files under names such as "..data".
func isHidden(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool {
		return strings.HasPrefix(part, ".") && !strings.HasPrefix(part, "..")
	})
}

// Resolve returns the commit that a name such as HEAD~1 stands for.
func (c *Checkout) Resolve(ctx context.Context, name string) (string, error) {
	commit, err := c.text(ctx, "rev-parse", "--verify", "--quiet", "--end-of-options", name+"^{commit}")
	if err == nil {
		return commit, nil
	}
	if hasGitFailed := !meansNo(err); hasGitFailed {
		return "", err
	}
	if err := c.requireWholeHistory(ctx, name); err != nil {
		return "", err
	}
	return "", fmt.Errorf("the repository has no commit %q\n"+
		"Use a commit, a branch or a tag, such as HEAD~1 or origin/main", name)
}

// CommonAncestor returns the latest commit that both the head and another commit contain. The error wraps
// merge.ErrUnusableCommit if the repository has no such commit.
func (c *Checkout) CommonAncestor(ctx context.Context, commit string) (string, error) {
	if !objectID.MatchString(commit) {
		return "", merge.Unusable("%q is not a commit", commit)
	}
	ancestor, err := c.text(ctx, "merge-base", commit, c.Head)
	if err == nil {
		return ancestor, nil
	}
	if hasGitFailed := !c.mergeBaseSaysNo(ctx, err, commit); hasGitFailed {
		return "", err
	}
	if err := c.requireWholeHistory(ctx, commit); err != nil {
		return "", err
	}
	return "", merge.Unusable("commit %.12s has no history in common with the checkout", commit)
}

// MergeInto replaces c.Head by a new commit that merges it into a revision, unless it already contains that revision.
// No branch refers to the new commit. c.Head stays as it is if git cannot merge: the revision is unknown, the texts
// conflict, git is older than 2.38, or the repository is read-only.
func (c *Checkout) MergeInto(ctx context.Context, revision string) {
	base, err := c.Resolve(ctx, revision)
	if err != nil || c.CheckAncestor(ctx, base) == nil {
		return
	}
	// A committed .gitattributes can choose a merge driver, which is a program. git reads no such file in a bare
	// repository without attr.tree.
	tree, err := c.text(ctx, "--git-dir=.git", "--bare", "-c", "core.bare=true", "-c", "attr.tree=",
		"merge-tree", "--write-tree", base, c.Head)
	if err != nil {
		return
	}
	// With a fixed author and time, the same two commits always give the same merge.
	const person = "ballast <> 0 +0000"
	text := fmt.Sprintf("tree %s\nparent %s\nparent %s\nauthor %s\ncommitter %s\n\nReview\n",
		tree, base, c.Head, person, person)
	if merged, err := c.runWith(ctx, strings.NewReader(text), "hash-object", "-w", "-t", "commit", "--stdin"); err == nil {
		c.Head = strings.TrimSpace(string(merged))
	}
}

// FirstCommit returns the first commit of the head's branch, which identifies the repository. It returns
// "" in a shallow checkout.
func (c *Checkout) FirstCommit(ctx context.Context) (string, error) {
	if isShallow, err := c.IsShallow(ctx); isShallow || err != nil {
		return "", err
	}
	return c.text(ctx, "rev-list", "--first-parent", "--max-parents=0", c.Head)
}

// Parent returns the head's first parent. It returns "" if the history of the checkout starts at the head.
func (c *Checkout) Parent(ctx context.Context) (string, error) {
	return c.text(ctx, "rev-list", "--first-parent", "--skip=1", "--max-count=1", c.Head)
}

// CommitsByTree maps each tree id that the directory has had to the newest commit with that tree. It searches
// the given commit and its ancestors. It fails if git does.
func (c *Checkout) CommitsByTree(ctx context.Context, newest string) (map[string]string, error) {
	out, err := c.text(ctx, "rev-list", "--topo-order", newest)
	if err != nil {
		return nil, err
	}
	commits := strings.Fields(out)
	// The name COMMIT:./DIR stands for the directory's tree in that commit. Without "./", git would not find the Dir ".".
	var names strings.Builder
	for _, commit := range commits {
		fmt.Fprintf(&names, "%s:./%s\n", commit, c.Dir)
	}
	// git answers each name with one line, in the same order. The line has the tree's id, or says that it is missing.
	answers, err := c.runWith(ctx, strings.NewReader(names.String()), "cat-file", "--batch-check=%(objectname)")
	lines := strings.Split(string(answers), "\n")
	byTree := map[string]string{}
	for i := range min(len(commits), len(lines)) {
		id := lines[i]
		if objectID.MatchString(id) && byTree[id] == "" { // The newest commit comes first.
			byTree[id] = commits[i]
		}
	}
	return byTree, err
}

// Merged is a commit of the head's branch.
type Merged struct {
	Commit string
	// At is the committer's time.
	At time.Time
}

// MergedSince returns the commits of the head's branch after an ancestor, the oldest first. It leaves out
// those that change none of the given directories. It fails as CheckAncestor does, and if git fails.
//
// At a merge commit, MergedSince follows the first parent if the ancestor is in that parent's history. Otherwise
// it follows the next parent whose history has the ancestor.
func (c *Checkout) MergedSince(ctx context.Context, ancestor string, dirs ...string) (merged []Merged, err error) {
	if ancestor == c.Head {
		return nil, nil
	}
	if err := c.CheckAncestor(ctx, ancestor); err != nil {
		return nil, err
	}
	pairs, times, err := c.branchSince(ctx, ancestor)
	if err != nil {
		return nil, err
	}
	changing, err := c.changingCommits(ctx, pairs, dirs)
	if err != nil {
		return nil, err
	}
	for _, commit := range slices.Backward(changing) {
		merged = append(merged, Merged{Commit: commit, At: times[commit]})
	}
	return merged, nil
}

// CommitsSince is like MergedSince, but also returns the commits that change none of the directories.
func (c *Checkout) CommitsSince(ctx context.Context, ancestor string, dirs ...string) ([]merge.Commit, error) {
	if ancestor == c.Head {
		return nil, nil
	}
	if err := c.CheckAncestor(ctx, ancestor); err != nil {
		return nil, err
	}
	pairs, _, err := c.branchSince(ctx, ancestor)
	if err != nil {
		return nil, err
	}
	changing, err := c.changingCommits(ctx, pairs, dirs)
	isChanging := lists.Set(changing)
	slices.Reverse(pairs)
	return lists.Map(pairs, func(pair commitPair) merge.Commit {
		return merge.Commit{ID: pair.commit, EditsFiles: isChanging[pair.commit]}
	}), err
}

// MayEdit is false if a commit is known to have the same directory as its first parent.
func (c *Checkout) MayEdit(ctx context.Context, commit string) bool {
	_, err := c.run(ctx, "diff-tree", "--quiet", "-r", commit+"^", commit, "--", c.Dir)
	return err != nil
}

// OwnCommits returns the commits that a rebase of the head onto an ancestor would replay, the oldest first. It leaves
// out those that do not change the configuration's directory. Unlike MergedSince, it follows all parents, because CI
// checks a pull request out as a merge commit. It fails only if git does.
func (c *Checkout) OwnCommits(ctx context.Context, ancestor string) ([]string, error) {
	out, err := c.text(ctx, "rev-list", "--reverse", "--topo-order", "--no-merges", "--full-history",
		ancestor+".."+c.Head, "--", c.Dir)
	return strings.Fields(out), err
}

// commitPair is a commit of the head's branch, and its parent on that branch.
type commitPair struct{ commit, parent string }

// changingCommits returns the commits that differ from their parents in one of the directories, in the given order.
func (c *Checkout) changingCommits(ctx context.Context, pairs []commitPair, dirs []string) ([]string, error) {
	// diff-tree reads lines of the form "COMMIT PARENT". With --no-patch, it prints only the ids of commits that differ.
	var input strings.Builder
	for _, pair := range pairs {
		fmt.Fprintln(&input, pair.commit, pair.parent)
	}
	args := append([]string{"diff-tree", "--stdin", "-r", "--no-patch", "--ignore-submodules=none", "--"}, dirs...)
	out, err := c.runWith(ctx, strings.NewReader(input.String()), args...)
	return strings.Fields(string(out)), err
}

// branchSince returns the commits of the head's branch after an ancestor, the newest first. The map has the committer's
// time of each commit.
func (c *Checkout) branchSince(ctx context.Context, ancestor string) ([]commitPair, map[string]time.Time, error) {
	out, err := c.text(ctx, "rev-list", "--ancestry-path", "--timestamp", "--parents", ancestor+".."+c.Head)
	if err != nil {
		return nil, nil, err
	}
	times := map[string]time.Time{}
	parents := map[string][]string{}
	for line := range strings.Lines(out) {
		fields := strings.Fields(line)
		timestamp, commit, ownParents := fields[0], fields[1], fields[2:]
		seconds, _ := strconv.ParseInt(timestamp, 10, 64) // git prints a number, also for a malformed date.
		times[commit] = time.Unix(seconds, 0)
		parents[commit] = ownParents
	}
	// With --ancestry-path, git has listed only the commits that contain the ancestor.
	containsAncestor := func(commit string) bool {
		_, isListed := parents[commit]
		return isListed || commit == ancestor
	}
	var pairs []commitPair
	for commit := c.Head; commit != ancestor; {
		i := slices.IndexFunc(parents[commit], containsAncestor)
		if i < 0 { // git has listed no path to the ancestor. That is not expected once CheckAncestor has succeeded.
			return nil, nil, tooShallow(ancestor)
		}
		parent := parents[commit][i]
		pairs = append(pairs, commitPair{commit: commit, parent: parent})
		commit = parent
	}
	return pairs, times, nil
}

// objectID matches the full id of a commit or a tree, as SHA-1 or SHA-256.
var objectID = regexp.MustCompile(`^([0-9a-f]{40}|[0-9a-f]{64})$`)

// Contains reports whether a commit is in the head's history. It fails if the answer is unknown, because git has
// failed or the checkout is too shallow.
func (c *Checkout) Contains(ctx context.Context, commit string) (bool, error) {
	err := c.CheckAncestor(ctx, commit)
	if errors.Is(err, merge.ErrUnusableCommit) {
		return false, nil
	}
	return err == nil, err
}

// CheckAncestor returns nil if a commit is the head or one of its ancestors. If it is certainly neither, the error
// wraps merge.ErrUnusableCommit. Any other error means that git has failed, or that the checkout is too shallow to
// tell. The commit can be untrusted input, such as a value from the journal.
func (c *Checkout) CheckAncestor(ctx context.Context, commit string) error {
	switch {
	case commit == c.Head:
		return nil
	case !objectID.MatchString(commit):
		return merge.Unusable("%q is not a commit", commit)
	}
	isOlder, err := c.isAncestor(ctx, commit, c.Head)
	switch {
	case err != nil:
		return err
	case isOlder:
		return nil
	}
	isNewer, err := c.isAncestor(ctx, c.Head, commit)
	switch {
	case err != nil:
		return err
	case isNewer:
		return merge.Unusable("commit %.12s is newer than the checkout, which is at %.12s", commit, c.Head)
	}
	if err := c.requireWholeHistory(ctx, commit); err != nil {
		return err
	}
	return merge.Unusable("commit %.12s is not an ancestor of the checkout, which is at %.12s", commit, c.Head)
}

// Precedes reports whether a commit is an ancestor of another, and not that commit itself. Both can be untrusted input.
// It fails if the answer is unknown, because git has failed or the checkout is too shallow.
func (c *Checkout) Precedes(ctx context.Context, older, newer string) (bool, error) {
	areIDs := objectID.MatchString(older) && objectID.MatchString(newer)
	if !areIDs || older == newer {
		return false, nil
	}
	if precedes, err := c.isAncestor(ctx, older, newer); precedes || err != nil {
		return precedes, err
	}
	// If the commits are in the opposite order, more history cannot change the answer.
	if follows, err := c.isAncestor(ctx, newer, older); follows || err != nil {
		return false, err
	}
	return false, c.requireWholeHistory(ctx, older)
}

// isAncestor reports whether the fetched history shows that a commit is an ancestor of another.
func (c *Checkout) isAncestor(ctx context.Context, older, newer string) (bool, error) {
	_, err := c.run(ctx, "merge-base", "--is-ancestor", older, newer)
	switch {
	case err == nil:
		return true, nil
	case c.mergeBaseSaysNo(ctx, err, older, newer):
		return false, nil
	default:
		return false, err
	}
}

// mergeBaseSaysNo reports whether an error of git merge-base is the answer "no", and not a failure of git.
//
// A commit that the repository lacks is no ancestor in the fetched history, so the answer is also "no". But merge-base
// then exits as it does for any failure. To tell the two cases apart, this function looks up each of the commits.
func (c *Checkout) mergeBaseSaysNo(ctx context.Context, mergeBaseErr error, commits ...string) bool {
	if meansNo(mergeBaseErr) {
		return true
	}
	isMissing := func(commit string) bool {
		_, err := c.run(ctx, "rev-parse", "--verify", "--quiet", commit+"^{commit}")
		return meansNo(err)
	}
	return slices.ContainsFunc(commits, isMissing)
}

// meansNo reports whether git has answered "no". The exit code is 1 for "no", and 128 for most failures.
func meansNo(err error) bool {
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok || exit.ExitCode() != 1 {
		return false
	}
	// git can also exit with 1 if it meets a commit that the repository has lost. Only its message on stderr shows that,
	// and runWith has put that message into err. The message is in English in every locale.
	isDamaged := strings.Contains(err.Error(), "Could not read")
	return !isDamaged
}

// LastCommits returns up to limit commits that change the directory, the newest first, without merge commits. They are
// in the history of newest, but not in that of since, which can be "". Both ids can be untrusted input. The result is
// nil if the checkout lacks newest, or if git fails.
func (c *Checkout) LastCommits(ctx context.Context, newest, since string, limit int) (commits []journal.CommitSummary) {
	if !objectID.MatchString(newest) {
		return nil
	}
	args := []string{"log", "--ignore-missing", "--no-merges", "--no-show-signature", "--format=%H%x00%an%x00%s",
		fmt.Sprint("--max-count=", limit), newest}
	if objectID.MatchString(since) {
		args = append(args, "^"+since)
	}
	text, _ := c.text(ctx, append(args, "--", c.Dir)...)
	for line := range strings.SplitSeq(text, "\n") {
		if fields := strings.Split(line, "\x00"); len(fields) == 3 {
			commits = append(commits, journal.CommitSummary{ID: fields[0], Author: fields[1], Subject: fields[2]})
		}
	}
	return commits
}

// HeadAndMerged returns Head, and also its parents if it is a merge commit.
func (c *Checkout) HeadAndMerged(ctx context.Context) ([]string, error) {
	text, err := c.text(ctx, "rev-parse", c.Head+"^@")
	if err != nil {
		return nil, err
	}
	if parents := strings.Fields(text); len(parents) > 1 {
		return append(parents, c.Head), nil
	}
	return []string{c.Head}, nil
}

// IsShallow reports whether the repository lacks the start of its history.
func (c *Checkout) IsShallow(ctx context.Context) (bool, error) {
	answer, err := c.text(ctx, "rev-parse", "--is-shallow-repository")
	return answer == "true", err
}

// requireWholeHistory returns an error unless the repository has its whole history. Only then is it certain that a
// commit which git has not found is not there.
func (c *Checkout) requireWholeHistory(ctx context.Context, commit string) error {
	isShallow, err := c.IsShallow(ctx)
	if isShallow {
		return tooShallow(commit)
	}
	return err
}

// ErrTooShallow is wrapped by the errors of a shallow clone that lacks the history for an answer.
var ErrTooShallow = errors.New("the checkout is too shallow")

func tooShallow(commit string) error {
	return fmt.Errorf("%w: its history ends before commit %.12s\n"+
		"Deepen it: git fetch --unshallow\n"+
		"In GitHub Actions, set fetch-depth: 0 for actions/checkout. In GitLab CI, set GIT_DEPTH: 0", ErrTooShallow, commit)
}
