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
	"strings"

	"ballast/merge"
)

// Checkout is a directory in the working tree of a repository.
type Checkout struct {
	Dir  string // its path in the repository, with slashes; "." for the top
	Head string // the commit that was checked out when it was opened

	root string
}

// Open finds the repository of a directory.
func Open(ctx context.Context, dir string) (*Checkout, error) {
	root, below := findRoot(dir)
	if root == "" {
		return nil, fmt.Errorf("%q is not in a git repository\nCommit the configuration, or use apply without -changed", dir)
	}
	c := &Checkout{Dir: below, root: root}
	var err error
	c.Head, err = c.text(ctx, "rev-parse", "--verify", "HEAD")
	return c, err
}

// findRoot returns the directory at or above dir that has a .git, or "", and the path of dir in it.
// Git must not search by itself: a pull request can make dir look like a bare repository,
// whose configuration runs commands.
func findRoot(dir string) (root, below string) {
	root, err := realPath(dir)
	if err != nil {
		return "", ""
	}
	for below = "."; root != ""; {
		if _, err := os.Stat(filepath.Join(root, ".git")); err == nil {
			return root, below
		}
		if root == filepath.Dir(root) {
			break
		}
		root, below = filepath.Dir(root), path.Join(filepath.Base(root), below)
	}
	return "", ""
}

func realPath(name string) (string, error) {
	absolute, err := filepath.Abs(name)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(absolute)
}

// run runs git, and returns its output. Paths in the arguments are literal unless they say otherwise.
func (c *Checkout) run(ctx context.Context, args ...string) ([]byte, error) {
	var out bytes.Buffer
	err := c.stream(ctx, nil, &out, args...)
	return out.Bytes(), err
}

// stream is run for an output that can be large.
func (c *Checkout) stream(ctx context.Context, input io.Reader, output io.Writer, args ...string) error {
	options := []string{"-C", c.root, "--no-optional-locks", "--no-replace-objects", "--noglob-pathspecs"}
	cmd := exec.CommandContext(ctx, "git", append(options, args...)...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = input, output, &stderr
	err := cmd.Run()
	if errors.Is(err, exec.ErrNotFound) {
		return errors.New("the program git is not installed\nInstall it, or use an image that has it")
	}
	if err != nil {
		return fmt.Errorf("git %s has failed\n%w: %s", args[0], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return nil
}

// text is run for an output of one line.
func (c *Checkout) text(ctx context.Context, args ...string) (string, error) {
	out, err := c.run(ctx, args...)
	return strings.TrimSpace(string(out)), err
}

// entries is run for an output whose entries end in NUL.
func (c *Checkout) entries(ctx context.Context, args ...string) ([]string, error) {
	out, err := c.run(ctx, args...)
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 }), err
}

// Tracked returns the path of a file in the repository, or "" if the head does not have it.
func (c *Checkout) Tracked(ctx context.Context, file string) string {
	target, err := realPath(file)
	if err != nil {
		return ""
	}
	relative, err := filepath.Rel(c.root, target)
	if err != nil || !filepath.IsLocal(relative) {
		return ""
	}
	name := filepath.ToSlash(relative)
	if _, err := c.text(ctx, "cat-file", "-e", c.Head+":"+name); err != nil {
		return ""
	}
	return name
}

// Uncommitted returns the files of the directory, and those of some other paths, that differ from
// the head. Files that git does not track count only if they are HCL. The others are returned
// apart, except hidden ones, which no configuration can read. So are files that differ only
// through the attributes of git.
func (c *Checkout) Uncommitted(ctx context.Context, paths ...string) (changed, untracked []string, err error) {
	status := []string{"status", "--porcelain", "-z", "--no-renames", "--untracked-files=all", "--ignored", "--", c.Dir}
	entries, err := c.entries(ctx, append(status, paths...)...)
	const maxCompared = 20 // each takes two processes. If that many differ only through attributes, the rest do, too
	excused := 0
	for _, entry := range entries {
		code, name := entry[:2], entry[len("?? "):]
		isTracked := code != "??" && code != "!!"
		switch {
		case !isTracked && isHidden(strings.TrimPrefix(name, c.Dir+"/")):
		case code == " M" && (excused >= maxCompared || c.isAsCheckedOut(ctx, name)):
			excused++
			untracked = append(untracked, name)
		case isTracked, path.Ext(name) == ".hcl", path.Ext(name) == ".hclvars" && code == "??":
			changed = append(changed, name)
		default:
			untracked = append(untracked, name)
		}
	}
	return changed, untracked, err
}

// isAsCheckedOut reports whether a file has the bytes that a checkout writes. A team can commit
// line endings or a .gitattributes with which git calls such a file modified in every clone.
func (c *Checkout) isAsCheckedOut(ctx context.Context, name string) bool {
	file := filepath.Join(c.root, name)
	if info, err := os.Lstat(file); err != nil || !info.Mode().IsRegular() {
		return false
	}
	content, err := os.ReadFile(file)
	if err != nil {
		return false
	}
	return slices.ContainsFunc([]string{"blob", "--filters"}, func(form string) bool { // it can be older than its attributes
		want, err := c.run(ctx, "cat-file", form, c.Head+":"+name)
		return err == nil && bytes.Equal(content, want)
	})
}

func isHidden(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool {
		return strings.HasPrefix(part, ".") && !strings.HasPrefix(part, "..")
	})
}

// Resolve returns the commit that a name such as HEAD~1 stands for. It must be an ancestor of the head.
func (c *Checkout) Resolve(ctx context.Context, name string) (string, error) {
	commit, err := c.text(ctx, "rev-parse", "--verify", "--end-of-options", name+"^{commit}")
	if err == nil {
		return commit, c.CheckAncestor(ctx, commit)
	}
	if c.isShallow(ctx) {
		return "", tooShallow(name)
	}
	return "", fmt.Errorf("the repository has no commit %q\nUse the last commit that the cluster has got, such as HEAD or HEAD~1", name)
}

var commitID = regexp.MustCompile(`^([0-9a-f]{40}|[0-9a-f]{64})$`)

// CheckAncestor returns an error unless a commit is the head, or one of its ancestors. It wraps
// merge.ErrUnusableCommit if a deeper checkout would not help. The commit can come from anybody.
func (c *Checkout) CheckAncestor(ctx context.Context, commit string) error {
	switch {
	case commit == c.Head:
		return nil
	case !commitID.MatchString(commit):
		return unusable("%q is not a commit", commit)
	case c.isAncestor(ctx, commit, c.Head):
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case c.isAncestor(ctx, c.Head, commit):
		return unusable("commit %.12s is newer than the checkout, which is at %.12s", commit, c.Head)
	case c.isShallow(ctx):
		return tooShallow(commit)
	}
	return unusable("commit %.12s is not an ancestor of the checkout, which is at %.12s", commit, c.Head)
}

func (c *Checkout) isAncestor(ctx context.Context, older, newer string) bool {
	_, err := c.text(ctx, "merge-base", "--is-ancestor", older, newer)
	return err == nil
}

func (c *Checkout) isShallow(ctx context.Context) bool {
	answer, _ := c.text(ctx, "rev-parse", "--is-shallow-repository")
	return answer == "true"
}

func tooShallow(commit string) error {
	return fmt.Errorf("the checkout is too shallow: its history ends before commit %.12s\n"+
		"Deepen it: git fetch --unshallow\nIn GitHub Actions, set fetch-depth: 0 for actions/checkout. In GitLab CI, set GIT_DEPTH: 0", commit)
}

// unusableError is merge.ErrUnusableCommit with its own text.
type unusableError string

func (e unusableError) Error() string { return string(e) }
func (e unusableError) Unwrap() error { return merge.ErrUnusableCommit }

func unusable(format string, args ...any) error { return unusableError(fmt.Sprintf(format, args...)) }
