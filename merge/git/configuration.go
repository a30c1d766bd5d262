package git

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/merge"
)

// History evaluates the configuration of a checkout at its commits.
type History struct {
	*Checkout
	head     *config.Desired
	varFiles []string                   // by their paths in the repository
	loaded   map[string]*config.Loaded  // by commit
	declared map[string]*config.Desired // the same, with what ConfigurationAt has recalled
}

// NewHistory returns the history of a configuration that was loaded from the checkout, with some
// variable files. It refuses a directory with uncommitted changes.
func NewHistory(ctx context.Context, c *Checkout, head *config.Loaded, varFiles []string) (*History, error) {
	h := &History{Checkout: c, loaded: map[string]*config.Loaded{}, declared: map[string]*config.Desired{}}
	for _, file := range varFiles {
		if name := c.Tracked(ctx, file); name != "" { // others have only secrets
			h.varFiles = append(h.varFiles, name)
		}
	}
	changed, untracked, err := c.Uncommitted(ctx, h.varFiles...)
	if err != nil {
		return nil, err
	}
	if len(changed) > 0 {
		return nil, fmt.Errorf("the directory has uncommitted changes: %s\nCommit or remove them. A merge applies only what git has",
			phrase.List("%q", changed))
	}
	if now, err := c.text(ctx, "rev-parse", "--verify", "HEAD"); err != nil || now != c.Head {
		return nil, fmt.Errorf("the checkout has left commit %.12s during this run\nRun the command again", c.Head)
	}
	h.head = head.Desired
	if len(untracked) == 0 { // otherwise the head can have read what git does not have
		h.loaded[c.Head] = head
	}
	return h, nil
}

// ConfigurationAt returns what the head or one of its ancestors declares. A team's folder, a topic
// or a principal with errors counts as it was at the last commit without them. A commit
// without the directory declares nothing.
func (h *History) ConfigurationAt(ctx context.Context, commit string) (*config.Desired, error) {
	if d := h.declared[commit]; d != nil {
		return d, nil
	}
	if err := h.CheckAncestor(ctx, commit); err != nil {
		return nil, err
	}
	loaded, err := h.Load(ctx, commit)
	if err != nil {
		return nil, err
	}
	errs := merge.SharedErrors(loaded)
	if len(errs) > 0 && commit != h.Head {
		return nil, unusable("the configuration of commit %.12s has errors: %s (%s:%d)", commit, errs[0].Summary, errs[0].File, errs[0].Line)
	}
	if len(errs) > 0 || loaded.Desired == nil { // the checkout has none, or the run would not have come so far
		return nil, unusable("the configuration of commit %.12s cannot be read without the files that git does not track", commit)
	}
	h.declared[commit], err = h.recall(ctx, commit, merge.NewRecall(loaded.Desired))
	return h.declared[commit], err
}

// recall goes back along the branch until it has found all that a commit cannot read.
func (h *History) recall(ctx context.Context, commit string, r *merge.Recall) (*config.Desired, error) {
	if r.Done() {
		return r.Desired, nil
	}
	args := append([]string{"rev-list", "--first-parent", commit, "--", h.Dir}, h.varFiles...)
	var others []string
	for _, team := range r.OtherTeams() {
		others = append(others, path.Join(h.Dir, team.Folder())+"/")
		args = append(args, ":(exclude,literal)"+path.Join(h.Dir, team.Folder()))
	}
	out, err := h.text(ctx, args...)
	if err != nil {
		return nil, err
	}
	for earlier := range strings.FieldsSeq(out) {
		loaded, err := h.loadWithout(ctx, earlier, others)
		if errors.Is(err, syscall.ENAMETOOLONG) {
			continue // no job can have checked it out
		} else if err != nil {
			return nil, err
		}
		if len(merge.SharedErrors(loaded)) == 0 {
			r.From(loaded.Desired)
		}
		if r.Done() {
			return r.Desired, nil
		}
	}
	if h.isShallow(ctx) {
		return nil, tooShallow(commit)
	}
	return r.Desired, nil
}

// Load evaluates the files of a commit, as they are. It reads neither secrets nor the environment.
func (h *History) Load(ctx context.Context, commit string) (_ *config.Loaded, err error) {
	h.loaded[commit], err = h.loadWithout(ctx, commit, nil)
	return h.loaded[commit], err
}

// loadWithout is Load for a caller that does not need some folders, which end in a slash. It keeps nothing.
func (h *History) loadWithout(ctx context.Context, commit string, folders []string) (*config.Loaded, error) {
	if h.loaded[commit] != nil {
		return h.loaded[commit], nil
	}
	tree, err := h.entries(ctx, append([]string{"ls-tree", "-r", "-z", commit, "--", h.Dir}, h.varFiles...)...)
	if err != nil {
		return nil, err
	}
	tree = slices.DeleteFunc(tree, func(entry string) bool {
		_, name, _ := strings.Cut(entry, "\t")
		isInside := func(folder string) bool { return strings.HasPrefix(name, folder) }
		return slices.ContainsFunc(folders, isInside) && !slices.Contains(h.varFiles, name)
	})
	root, err := os.MkdirTemp("", "ballast-commit")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(root)
	if err := h.extract(ctx, tree, root); err != nil {
		return nil, err
	}
	options := config.Options{Offline: true, EarlierThan: h.head, Submodules: h.submodulesIn(tree)}
	for _, name := range h.varFiles {
		if info, err := os.Lstat(filepath.Join(root, name)); err == nil && info.Mode().IsRegular() {
			options.VarFiles = append(options.VarFiles, filepath.Join(root, name))
		}
	}
	dir := filepath.Join(root, h.Dir)
	entries, _ := os.ReadDir(dir) // it need not exist
	if !slices.ContainsFunc(entries, func(e os.DirEntry) bool { return path.Ext(e.Name()) == ".hcl" }) {
		return &config.Loaded{Desired: &config.Desired{Apply: config.DefaultApply()}}, nil
	}
	return config.Load(dir, options), nil
}
