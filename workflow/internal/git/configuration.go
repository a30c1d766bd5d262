package git

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/hclfile"
	"ballast/internal/lists"
	"ballast/workflow/merge"
)

// History evaluates the configuration of one cluster at the commits of a checkout.
type History struct {
	*Checkout
	Latest *merge.Version // Latest is the configuration at the head.

	// cluster selects the cluster block, as config.Options.Cluster does.
	cluster string
	topics  hclfile.TopicIndex
}

// ReadHead evaluates the configuration at the head. onDisk is the directory that was passed to Open. The
// cluster block can read files from there that are not committed, such as certificates. Errors in the
// configuration are returned as diagnostics of History.Latest.
func (c *Checkout) ReadHead(ctx context.Context, onDisk string, o config.Options) (*History, error) {
	files, err := c.tree(ctx, c.Head, c.Dir)
	if err != nil {
		return nil, err
	}
	if files.isEmpty() {
		return nil, fmt.Errorf("commit %.12s has no configuration in %q\nCommit its *.hcl files, or give the command another DIR", c.Head, c.Dir)
	}
	o.Commit = files
	latest := merge.NewVersion(c.Head, c.Dir, config.Load(onDisk, o), files.teamFolders())
	return &History{Checkout: c, Latest: latest, cluster: o.Cluster}, c.Err()
}

// label returns the label of the head's cluster block, or "" if it has none.
func (h *History) label() string { return h.Latest.Desired.Cluster.Name }

// Read implements merge.Reader. It reads neither secrets nor environment variables.
//
// The arguments commit and dir can be untrusted input, such as values from the journal. So the commit must be
// an ancestor of the head. The directory must be the head's, or one from which the configuration has moved.
func (h *History) Read(ctx context.Context, commit, dir string, only config.Part) (*merge.Version, error) {
	if commit == h.Head && dir == h.Dir {
		return h.Latest, nil
	}
	if err := h.CheckAncestor(ctx, commit); err != nil {
		return nil, err
	}
	if dir != h.Dir {
		if moved, err := h.HasMoved(ctx, commit, dir); err != nil {
			return nil, err
		} else if !moved {
			return nil, merge.Unusable("%q is not an earlier directory of this configuration", dir)
		}
	}
	files, err := h.tree(ctx, commit, dir)
	if err != nil {
		return nil, err
	}
	if files.isEmpty() {
		return merge.NewVersion(commit, dir, config.Empty(), nil), nil
	}
	o := config.Options{Cluster: h.cluster, EarlierThan: h.Latest.Desired, Commit: files, Offline: true, Only: only, TopicIndex: &h.topics}
	v := merge.NewVersion(commit, dir, config.Load(dir, o), files.teamFolders())
	// The commit has no cluster block with this label. The block may have been renamed since.
	if v.Desired != nil && v.IsEmpty() {
		if o.Cluster, err = h.EarlierLabel(ctx, commit); err == nil && o.Cluster != h.label() {
			o.EarlierThan = nil
			v = merge.NewVersion(commit, dir, config.Load(dir, o), files.teamFolders())
		}
	}
	return v, errors.Join(err, h.Err())
}

// HasMoved reports whether a directory declared the head's cluster in a commit, and no longer declares it
// in the head.
func (h *History) HasMoved(ctx context.Context, commit, dir string) (bool, error) {
	removed, err := h.removedClusters(ctx, commit, dir)
	return slices.Contains(removed, h.label()), err
}

// removedClusters returns the labels of the cluster blocks that a directory has in a commit, but not in
// the head.
func (h *History) removedClusters(ctx context.Context, commit, dir string) ([]string, error) {
	before, err := h.clusters(ctx, commit, dir)
	if err != nil || len(before) == 0 {
		return nil, err
	}
	after, err := h.clusters(ctx, h.Head, dir)
	return lists.Filter(before, func(label string) bool { return !slices.Contains(after, label) }), err
}

// EarlierLabel returns the label that the head's cluster had in a commit, in the same directory. Usually
// that is the head's label. But if the commit lacks that label, and exactly one label was removed since,
// the block counts as renamed from that one.
func (h *History) EarlierLabel(ctx context.Context, commit string) (string, error) {
	before, err := h.clusters(ctx, commit, h.Dir)
	if err != nil || slices.Contains(before, h.label()) {
		return h.label(), err
	}
	removed, err := h.removedClusters(ctx, commit, h.Dir)
	if len(removed) != 1 {
		return h.label(), err
	}
	return removed[0], err
}

// clusters returns the labels of the cluster blocks in a directory of a commit. For a configuration
// without a cluster block, it returns the single label "". For a directory without a configuration, it
// returns none.
func (h *History) clusters(ctx context.Context, commit, dir string) ([]string, error) {
	if !filepath.IsLocal(dir) || dir != path.Clean(dir) {
		return nil, nil
	}
	files, err := h.tree(ctx, commit, dir)
	if err != nil || files.isEmpty() {
		return nil, err
	}
	labels := config.Load(dir, config.Options{Commit: files, Offline: true, Blocks: []string{"cluster"}}).Clusters
	if len(labels) == 0 {
		labels = []string{""}
	}
	return labels, h.Err()
}

// Find returns the directory that had the head's configuration in an ancestor commit. This differs from the
// head's directory if the configuration was moved. lastApplied is the configuration's directory in the last
// applied commit, or "".
//
// If the configuration is new, Find returns the head's directory. If its earlier place is ambiguous, the
// error wraps merge.ErrUnusableCommit.
func (h *History) Find(ctx context.Context, commit, lastApplied string) (dir string, err error) {
	if err := h.CheckAncestor(ctx, commit); err != nil {
		return "", err
	}
	if lastApplied != "" && lastApplied != h.Dir {
		if moved, err := h.HasMoved(ctx, commit, lastApplied); moved || err != nil {
			return lastApplied, err
		}
	}
	files, err := h.tree(ctx, commit, h.Dir)
	if err != nil || (!files.isEmpty() && len(h.Latest.Clusters) <= 1) {
		return h.Dir, err
	}
	if labels, err := h.clusters(ctx, commit, h.Dir); err != nil || slices.Contains(labels, h.label()) {
		return h.Dir, err
	}
	candidates, err := h.otherChangedDirs(ctx, commit)
	if err != nil {
		return "", err
	}
	var same, others []string
	for _, dir := range append(candidates, h.Dir) {
		removed, err := h.removedClusters(ctx, commit, dir)
		switch {
		case err != nil:
			return "", err
		case dir == h.Dir && len(removed) <= 1: // The block is new or was renamed in place. See EarlierLabel.
		case slices.Contains(removed, h.label()):
			same = append(same, dir)
		case slices.ContainsFunc(removed, func(label string) bool { return label != "" }):
			others = append(others, dir) // The block may have been moved and renamed at once.
		}
	}
	switch {
	case len(same) == 1 && h.label() != "":
		return same[0], nil
	case len(same)+len(others) > 0:
		return "", merge.Unusable("it is unknown which cluster block of commit %.12s has become this one. It can be one in %q",
			commit, slices.Concat(same, others)[0])
	case lastApplied != "" && files.isEmpty():
		return "", merge.Unusable("commit %.12s has no configuration in %q", commit, h.Dir)
	}
	return h.Dir, nil
}

// otherChangedDirs returns the directories in which *.hcl files were modified or deleted since a commit.
// It leaves out the head's directory and the folders of teams.
func (h *History) otherChangedDirs(ctx context.Context, commit string) ([]string, error) {
	changed, err := h.entries(ctx, "diff-tree", "-r", "-z", "--name-only", "--no-renames", "--diff-filter=DM", commit, h.Head)
	changed = lists.Filter(changed, func(name string) bool { return path.Ext(name) == ".hcl" })
	dirs := lists.SortedUnique(append(lists.Map(changed, path.Dir), h.Dir))
	return lists.Filter(dirs, func(dir string) bool {
		isAbove := func(top string) bool { return strings.HasPrefix(dir, path.Join(top, hclfile.TeamsFolder)+"/") }
		return dir != h.Dir && !slices.ContainsFunc(dirs, isAbove)
	}), err
}
