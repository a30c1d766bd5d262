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
// If dir is the head's directory, config.Identities.Match finds the block. For any other dir, the block must have
// moved: dir no longer has it in the head, and it has kept its label or its id.
func (h *History) EarlierLabel(ctx context.Context, commit, dir string) (label string, found bool, err error) {
	headBlocks := h.Latest.Desired.Identities
	own := h.Latest.Desired.Identity()
	earlierBlocks, err := h.clusters(ctx, commit, h.Dir)
	blockInHeadDir, wasInHeadDir := headBlocks.Match(own, earlierBlocks)
	if err != nil || dir == h.Dir {
		return blockInHeadDir.Label, wasInHeadDir, err
	}
	removed, err := h.removedClusters(ctx, commit, dir)
	blockInOtherDir, hasLeft := headBlocks.Match(own, removed)
	keepsLabel := blockInOtherDir.Label == own.Label
	keepsID := own.ID != "" && blockInOtherDir.ID == own.ID
	// Two directories can manage one cluster under different labels. Deleting one of them must not count as a move to
	// the other. So the id proves nothing if the head's directory already had the cluster.
	isSameBlock := keepsLabel || (keepsID && !wasInHeadDir)
	return blockInOtherDir.Label, hasLeft && isSameBlock, err
}

// removedClusters returns the cluster blocks that a directory has in a commit, but not in the head.
func (h *History) removedClusters(ctx context.Context, commit, dir string) (config.Identities, error) {
	before, err := h.clusters(ctx, commit, dir)
	if err != nil || len(before) == 0 {
		return nil, err
	}
	after, err := h.clusters(ctx, h.Head, dir)
	isRemoved := func(block config.Identity) bool {
		_, idRemains := after.WithID(block.ID)
		isSuccessor := func(later config.Identity) bool { return later.Label == block.Label && later.CouldBe(block) }
		return !idRemains && !slices.ContainsFunc(after, isSuccessor)
	}
	return lists.Filter(before, isRemoved), err
}

// clusters returns the cluster blocks in a directory of a commit. For a directory without a configuration,
// it returns none.
func (h *History) clusters(ctx context.Context, commit, dir string) (config.Identities, error) {
	if !filepath.IsLocal(dir) || dir != path.Clean(dir) {
		return nil, nil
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
	if err != nil {
		return h.Dir, err
	}
	// If the directory already had files and now has at most one cluster, the configuration was here all along.
	// With several clusters, this one can have moved in from another directory.
	if !files.isEmpty() && len(h.Latest.Clusters) <= 1 {
		return h.Dir, nil
	}
	if _, found, err := h.EarlierLabel(ctx, commit, h.Dir); err != nil || found {
		return h.Dir, err
	}
	matching, possible, err := h.earlierDirs(ctx, commit)
	// A cluster block without a label can match the unlabeled block of an unrelated directory.
	hasLabel := h.Latest.Desired.Cluster.Name != ""
	switch {
	case err != nil:
		return "", err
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
	changed = lists.Filter(changed, func(name string) bool { return path.Ext(name) == ".hcl" })
	changedDirs := lists.Map(changed, path.Dir)
	dirs := lists.SortedUnique(append(changedDirs, h.Dir)) // h.Dir is needed to recognize its teams' folders.
	isOtherTopFolder := func(dir string) bool {
		isTeamFolderOf := func(top string) bool { return strings.HasPrefix(dir, path.Join(top, hclfile.TeamsFolder)+"/") }
		isTeamFolder := slices.ContainsFunc(dirs, isTeamFolderOf)
		return dir != h.Dir && !isTeamFolder
	}
	return lists.Filter(dirs, isOtherTopFolder), err
}
