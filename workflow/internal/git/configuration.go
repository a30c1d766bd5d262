package git

import (
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/lists"
	"ballast/workflow/merge"
)

// History evaluates the configuration of one cluster at the commits of a checkout. "The head's block" is that
// cluster's block in the head commit, and "the head's directory" is h.Dir.
//
// An earlier commit can have the block under another label, or in another directory. EarlierLabel decides whether a
// given directory had the block, and Find searches for that directory.
type History struct {
	*Checkout
	// Latest is the configuration at the head. To look at earlier commits, Latest.Desired must not be nil.
	Latest *merge.Version

	// topics speeds up repeated calls of Read.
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
	o.Commit = files
	o.Cache = &c.Cache
	o.FolderIDs = files.teamFolders()
	return &History{Checkout: c, Latest: c.load(files, c.Head, c.Dir, onDisk, o)}, c.Err()
}

// load evaluates the files of a commit's directory. onDisk is as for ReadHead.
func (c *Checkout) load(files *tree, commit, dir, onDisk string, o config.Options) *merge.Version {
	v := merge.NewVersion(commit, dir, config.Load(onDisk, o), files.teamFolders())
	v.Tree = files.objects["."].id
	if diag.HasErrors(v.Diagnostics) && !o.Lenient {
		o.Lenient = true
		v.ReadLeniently = sync.OnceValues(func() (*merge.Version, error) {
			return c.load(files, commit, dir, onDisk, o), c.Err()
		})
	}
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
	o := config.Options{
		LaterVersion: h.Latest.Desired,
		Commit:       files,
		Offline:      true,
		Only:         only,
		TopicIndex:   &h.topics,
		Cache:        &h.Cache,
		FolderIDs:    files.teamFolders(),
	}
	return h.load(files, commit, dir, dir, o), h.Err()
}

// HasMoved reports whether the head's block has moved from dir to the head's directory since a commit.
// labelInOtherDir has the rules.
func (h *History) HasMoved(ctx context.Context, commit, dir string) (bool, error) {
	_, found, err := h.EarlierLabel(ctx, commit, dir)
	return found && dir != h.Dir, err
}

// EarlierLabel looks for the head's cluster block in a directory of an earlier commit, and returns the label that the
// block had there. For example, it returns "prod" if cluster "prod" has since been renamed to "prod-eu".
//
// If found is false, the label is "". But a block that was found can have the label "" too.
func (h *History) EarlierLabel(ctx context.Context, commit, dir string) (label string, found bool, err error) {
	if dir == h.Dir {
		return h.labelInHeadDir(ctx, commit)
	}
	return h.labelInOtherDir(ctx, commit, dir)
}

// labelInHeadDir is EarlierLabel for the head's own directory. There, Identities.Match alone decides.
func (h *History) labelInHeadDir(ctx context.Context, commit string) (label string, found bool, err error) {
	earlierBlocks, err := h.clusters(ctx, commit, h.Dir)
	if err != nil {
		return "", false, err
	}
	desired := h.Latest.Desired
	block, found := desired.Identities.Match(desired.Identity(), earlierBlocks)
	return block.Label, found, nil
}

// labelInOtherDir is EarlierLabel for any other directory. It finds a block only if all of these hold:
//   - The block is gone from dir in the head commit.
//   - Identities.Match pairs the block with the head's block.
//   - countsAsMoved accepts that pair.
func (h *History) labelInOtherDir(ctx context.Context, commit, dir string) (label string, found bool, err error) {
	_, wasInHeadDir, err := h.labelInHeadDir(ctx, commit)
	if err != nil {
		return "", false, err
	}
	removed, err := h.removedClusters(ctx, commit, dir)
	if err != nil {
		return "", false, err
	}
	headBlock := h.Latest.Desired.Identity()
	removedBlock, isMatch := h.Latest.Desired.Identities.Match(headBlock, removed)
	if isMatch && countsAsMoved(removedBlock, headBlock, wasInHeadDir) {
		return removedBlock.Label, true, nil
	}
	return "", false, nil
}

// countsAsMoved reports whether a block that was removed from another directory has become the head's block.
// Identities.Match must have paired the two blocks. That is not enough, because Match also pairs blocks that have
// nothing in common, if each is the only one in its list.
//
// wasInHeadDir is true if the head's directory already declared the cluster while the removed block still existed.
//
// For example, let the head's block be cluster "prod" with the cluster_id "1":
//
//	removed block   wasInHeadDir   result
//	"prod"          either         true: it has kept its label
//	"old", id "1"   true           false: it was a second block for the cluster, and was deleted
//	"old", id "1"   false          true: it was moved and renamed
//	"old", no id    either         false: nothing shows that it is the same cluster
func countsAsMoved(removedBlock, headBlock config.Identity, wasInHeadDir bool) bool {
	if removedBlock.Label == headBlock.Label { // This includes two blocks that both have no label.
		return true
	}
	if wasInHeadDir {
		return false
	}
	return headBlock.ID != "" && removedBlock.ID == headBlock.ID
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
		if !stillDeclares(after, block) {
			removed = append(removed, block)
		}
	}
	return removed, nil
}

// stillDeclares reports whether one of a directory's later blocks has the id or the label of an earlier block. The
// label does not count if the ids differ: "prod" with the id "2" is another cluster than "prod" with the id "1".
func stillDeclares(laterBlocks config.Identities, earlier config.Identity) bool {
	if _, found := laterBlocks.WithID(earlier.ID); found {
		return true
	}
	return slices.ContainsFunc(laterBlocks, func(later config.Identity) bool {
		return later.Label == earlier.Label && later.CouldBe(earlier)
	})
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
//  3. The other directory from which the cluster block has moved. See onlyEarlierDir.
//  4. The head's directory, if the configuration is new.
//
// The error wraps merge.ErrUnusableCommit if step 3 finds directories but cannot choose one. It also does so if
// step 4 finds no files in the commit, although lastApplied shows that the configuration is not new.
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
	if len(matching) > 0 || len(possible) > 0 {
		return h.onlyEarlierDir(commit, matching, possible)
	}
	wasAppliedBefore := lastApplied != ""
	if wasAppliedBefore && files.isEmpty() {
		return "", merge.Unusable("commit %.12s has no configuration in %q", commit, h.Dir)
	}
	return h.Dir, nil
}

// onlyEarlierDir chooses from the results of earlierDirs, which must not both be empty. It returns an error unless
// exactly one directory matches, and the head's block has a label.
//
// Any two blocks without a label have the same label, "". So if the head's block has no label, the matching
// directory can be an unrelated configuration that somebody has deleted.
func (h *History) onlyEarlierDir(commit string, matching, possible []string) (string, error) {
	headBlockHasLabel := h.Latest.Desired.Identity().Label != ""
	if len(matching) == 1 && headBlockHasLabel {
		return matching[0], nil
	}
	return "", merge.Unusable("it is unknown which cluster block of commit %.12s has become this one. "+
		"It can be one in %q", commit, slices.Concat(matching, possible)[0])
}

// earlierDirs returns the other directories that have lost a cluster block since a commit. A directory is
//   - matching if the lost block is the head's block, according to HasMoved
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
	changed = lists.Filter(changed, isHCL)
	changedDirs := lists.SortedUnique(lists.Map(changed, path.Dir))
	// Any changed directory can be the top folder of a configuration. If both "old" and "old/teams/a" have changed,
	// the second is a team's folder in the first, and not a configuration of its own.
	topFolders := append([]string{h.Dir}, changedDirs...)
	return lists.Filter(changedDirs, func(dir string) bool { return dir != h.Dir && !isInTeamsOf(topFolders, dir) }), nil
}

// isInTeamsOf reports whether dir is below the teams folder of one of the top folders.
func isInTeamsOf(topFolders []string, dir string) bool {
	return slices.ContainsFunc(topFolders, func(top string) bool {
		return strings.HasPrefix(dir, path.Join(top, hclfile.TeamsFolder)+"/")
	})
}
