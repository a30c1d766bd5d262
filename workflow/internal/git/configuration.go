package git

import (
	"context"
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

	topics hclfile.TopicIndex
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
		return nil, fmt.Errorf("commit %.12s has no configuration in %q\n"+
			"Commit its *.hcl files, or give the command another DIR", c.Head, c.Dir)
	}
	o.Commit, o.Cache, o.FolderIDs = files, &c.Cache, files.teamFolders()
	return &History{Checkout: c, Latest: files.version(c.Head, c.Dir, config.Load(onDisk, o))}, c.Err()
}

// version returns the configuration that was loaded from the tree.
func (t *tree) version(commit, dir string, loaded *config.Loaded) *merge.Version {
	v := merge.NewVersion(commit, dir, loaded, t.teamFolders())
	v.Tree = t.objects["."].id
	return v
}

// Read implements merge.Reader. It reads neither secrets nor environment variables. The config.Part chooses which
// teams and topics are read.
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
	o := config.Options{EarlierThan: h.Latest.Desired, Commit: files, Offline: true, Only: only, TopicIndex: &h.topics}
	o.Cache, o.FolderIDs = &h.Cache, files.teamFolders()
	return files.version(commit, dir, config.Load(dir, o)), h.Err()
}

// HasMoved reports whether another directory declared the head's cluster in a commit, and no longer declares
// it in the head.
func (h *History) HasMoved(ctx context.Context, commit, dir string) (bool, error) {
	_, found, err := h.EarlierLabel(ctx, commit, dir)
	return found && dir != h.Dir, err
}

// EarlierLabel looks for the head's cluster block in a directory of an earlier commit, and returns the label that the
// block had there. For example, it returns "prod" if cluster "prod" has since been renamed to "prod-eu".
//
// The label is meaningful only if found is true. h.Latest.Desired must not be nil.
func (h *History) EarlierLabel(ctx context.Context, commit, dir string) (label string, found bool, err error) {
	if dir == h.Dir {
		return h.labelInHeadDir(ctx, commit)
	}
	return h.labelInOtherDir(ctx, commit, dir)
}

// labelInHeadDir is EarlierLabel for the head's own directory.
func (h *History) labelInHeadDir(ctx context.Context, commit string) (label string, found bool, err error) {
	earlierBlocks, err := h.clusters(ctx, commit, h.Dir)
	if err != nil {
		return "", false, err
	}
	head := h.Latest.Desired
	block, found := head.Identities.Match(head.Identity(), earlierBlocks)
	return block.Label, found, nil
}

// labelInOtherDir is EarlierLabel for any other directory. It finds a block only if the block has moved from dir to
// the head's directory. Such a block is gone from dir, and has kept its label or its id.
func (h *History) labelInOtherDir(ctx context.Context, commit, dir string) (label string, found bool, err error) {
	_, wasInHeadDir, err := h.labelInHeadDir(ctx, commit)
	if err != nil {
		return "", false, err
	}
	removed, err := h.removedClusters(ctx, commit, dir)
	if err != nil {
		return "", false, err
	}
	own := h.Latest.Desired.Identity()
	block, isMatch := h.Latest.Desired.Identities.Match(own, removed)
	switch {
	case !isMatch:
		return "", false, nil
	case block.Label == own.Label:
		return block.Label, true, nil
	case wasInHeadDir:
		// Both directories managed the cluster, under different labels. The block in dir was deleted, not moved.
		return block.Label, false, nil
	}
	keepsID := own.ID != "" && block.ID == own.ID
	return block.Label, keepsID, nil
}

// removedClusters returns the cluster blocks that a directory has in a commit, but not in the head.
func (h *History) removedClusters(ctx context.Context, commit, dir string) (config.Identities, error) {
	before, err := h.clusters(ctx, commit, dir)
	if err != nil || len(before) == 0 {
		return nil, err
	}
	after, err := h.clusters(ctx, h.Head, dir)
	if err != nil {
		return nil, err
	}
	var removed config.Identities
	for _, block := range before {
		_, remainsByID := after.WithID(block.ID)
		remainsByLabel := slices.ContainsFunc(after, func(later config.Identity) bool {
			return later.Label == block.Label && later.CouldBe(block)
		})
		if remainsByID || remainsByLabel {
			continue
		}
		removed = append(removed, block)
	}
	return removed, nil
}

// clusters returns the cluster blocks in a directory of a commit. For a directory without a configuration,
// it returns none.
func (h *History) clusters(ctx context.Context, commit, dir string) (config.Identities, error) {
	if !filepath.IsLocal(dir) || dir != path.Clean(dir) {
		return nil, nil // dir can be untrusted input. No directory in a commit has such a path.
	}
	files, err := h.tree(ctx, commit, dir)
	if err != nil || files.isEmpty() {
		return nil, err
	}
	return config.ReadIdentities(dir, files), h.Err()
}

// Find returns the directory that had the head's configuration in an ancestor commit. This differs from the
// head's directory if the configuration was moved. lastApplied is the configuration's directory in the last
// applied commit, or "".
//
// The first of these that applies is the result:
//  1. lastApplied, if the cluster block has moved from there.
//  2. The head's directory, if the configuration was already there.
//  3. The only other directory from which the cluster block has moved.
//  4. The head's directory, if the configuration is new.
//
// If the earlier directory is unclear, the error wraps merge.ErrUnusableCommit.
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
	if err != nil {
		return h.Dir, err
	}
	// In a directory with one cluster, any earlier files count as that cluster's configuration. In a directory with
	// several, the earlier files can belong to the other clusters, so the cluster block itself must be found.
	hasSeveralClusters := len(h.Latest.Clusters) > 1
	if !files.isEmpty() && !hasSeveralClusters {
		return h.Dir, nil
	}
	if _, found, err := h.labelInHeadDir(ctx, commit); err != nil || found {
		return h.Dir, err
	}
	matching, possible, err := h.earlierDirs(ctx, commit)
	if err != nil {
		return "", err
	}
	// Without a label, even a single match is unclear: it can be the unlabeled block of an unrelated directory.
	hasLabel := h.Latest.Desired.Cluster.Name != ""
	switch {
	case len(matching) == 1 && hasLabel:
		return matching[0], nil
	case len(matching)+len(possible) > 0:
		return "", merge.Unusable("it is unknown which cluster block of commit %.12s has become this one. "+
			"It can be one in %q", commit, slices.Concat(matching, possible)[0])
	case lastApplied != "" && files.isEmpty(): // It has been applied before, so the configuration is not new.
		return "", merge.Unusable("commit %.12s has no configuration in %q", commit, h.Dir)
	}
	return h.Dir, nil
}

// earlierDirs returns the other directories that have lost a cluster block since a commit. A directory is
//   - matching if the lost block is the head's block
//   - possible if the lost block could be the head's under another label. Only a cluster_id would prove that.
func (h *History) earlierDirs(ctx context.Context, commit string) (matching, possible []string, err error) {
	candidates, err := h.otherChangedDirs(ctx, commit)
	if err != nil {
		return nil, nil, err
	}
	couldBeOwn := func(block config.Identity) bool {
		return block.Label != "" && block.CouldBe(h.Latest.Desired.Identity())
	}
	for _, dir := range candidates {
		removed, err := h.removedClusters(ctx, commit, dir)
		if err != nil {
			return nil, nil, err
		}
		if len(removed) == 0 {
			continue
		}
		switch moved, err := h.HasMoved(ctx, commit, dir); {
		case err != nil:
			return nil, nil, err
		case moved:
			matching = append(matching, dir)
		case slices.ContainsFunc(removed, couldBeOwn):
			possible = append(possible, dir)
		}
	}
	return matching, possible, nil
}

// otherChangedDirs returns the directories in which *.hcl files were modified or deleted since a commit.
// It leaves out the head's directory and the folders of teams.
func (h *History) otherChangedDirs(ctx context.Context, commit string) ([]string, error) {
	changed, err := h.entries(ctx,
		"diff-tree", "-r", "-z", "--name-only", "--no-renames", "--diff-filter=DM", commit, h.Head)
	if err != nil {
		return nil, err
	}
	changed = lists.Filter(changed, func(name string) bool { return path.Ext(name) == ".hcl" })
	changedDirs := lists.SortedUnique(lists.Map(changed, path.Dir))
	topFolders := append([]string{h.Dir}, changedDirs...)
	return lists.Filter(changedDirs, func(dir string) bool { return dir != h.Dir && !isInTeamsOf(topFolders, dir) }), nil
}

// isInTeamsOf reports whether dir is below the teams folder of one of the top folders.
func isInTeamsOf(topFolders []string, dir string) bool {
	return slices.ContainsFunc(topFolders, func(top string) bool {
		return strings.HasPrefix(dir, path.Join(top, hclfile.TeamsFolder)+"/")
	})
}
