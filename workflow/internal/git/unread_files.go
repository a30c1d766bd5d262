package git

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"ballast/config/hclfile"
	"ballast/internal/lists"
	"ballast/internal/textfile"
	"ballast/workflow/merge"
)

// UnreadFiles returns the files with ballast's blocks that no configuration reads, in an earlier version and in the
// head. It looks only at the files that differ between the two, or that the head no longer reads.
// It fails if git does.
func (h *History) UnreadFiles(ctx context.Context, base *merge.Version) (before, after merge.UnreadFiles, err error) {
	changed, err := h.entries(ctx, "diff-tree", "-r", "-z", "--name-only", "--no-renames", base.Commit, h.Head)
	if err != nil {
		return nil, nil, err
	}
	names := lists.Map(base.Desired.Files, func(name string) string { return path.Join(base.Dir, name) })
	names = lists.SortedUnique(append(names, changed...))
	if before, err = h.unreadAmong(ctx, base, names); err != nil {
		return nil, nil, err
	}
	if after, err = h.unreadAmong(ctx, h.Latest, names); err != nil {
		return nil, nil, err
	}
	if len(base.Clusters) > 0 && len(h.Latest.Clusters) == 0 {
		return before, after, nil // A cluster block in another folder can be this configuration's own.
	}
	err = errors.Join(h.dropOtherConfigurations(ctx, base, before), h.dropOtherConfigurations(ctx, h.Latest, after))
	return before, after, err
}

// unreadAmong returns the files that one version does not read. The names are paths in the repository, and need not
// exist.
func (h *History) unreadAmong(ctx context.Context, v *merge.Version, names []string) (merge.UnreadFiles, error) {
	isRead := lists.Set(v.FilesOfAllClusters())
	return h.headers(ctx, v.Commit, names, func(name string) bool {
		inDir, _ := v.PathInDir(name)
		return !isRead[inDir]
	})
}

func isHCL(name string) bool { return path.Ext(name) == ".hcl" }

// dropOtherConfigurations deletes the entries of the files in or below a folder that has its own cluster block.
func (h *History) dropOtherConfigurations(ctx context.Context, v *merge.Version, unread merge.UnreadFiles) error {
	var folders []string
	for name := range unread {
		folders = append(folders, foldersAround(name, v.Dir)...)
	}
	neighbours, err := h.headers(ctx, v.Commit, lists.SortedUnique(folders), isHCL)
	hasCluster := map[string]bool{}
	for name, headers := range neighbours {
		if slices.ContainsFunc(headers, func(header hclfile.Header) bool { return header.Type == "cluster" }) {
			hasCluster[path.Dir(name)+"/"] = true
		}
	}
	maps.DeleteFunc(unread, func(name string, _ []hclfile.Header) bool {
		return slices.ContainsFunc(foldersAround(name, v.Dir), func(folder string) bool { return hasCluster[folder] })
	})
	return err
}

// foldersAround returns the folders that contain a file, each with a final slash. It stops before the folder top.
func foldersAround(name, top string) (folders []string) {
	for ; name != "." && path.Dir(name) != top; name = path.Dir(name) {
		folders = append(folders, path.Dir(name)+"/")
	}
	return folders
}

// headers returns the hclfile.Headers of the wanted files of a commit, by path. A path that ends in a slash stands for
// the files directly in that folder. Files without such blocks have no entry.
func (c *Checkout) headers(
	ctx context.Context, commit string, paths []string, isWanted func(name string) bool,
) (map[string][]hclfile.Header, error) {
	const pathsPerCommand = 100 // The length of a command line is limited.
	paths = lists.Filter(paths, func(name string) bool { return strings.HasSuffix(name, "/") || isWanted(name) })
	found := map[string][]hclfile.Header{}
	for some := range slices.Chunk(paths, pathsPerCommand) {
		lines, err := c.entries(ctx, append([]string{"ls-tree", "-l", "-z", commit, "--"}, some...)...)
		if err != nil {
			return nil, err
		}
		for _, line := range lines {
			name, o := parseTreeLine(line)
			if !o.Type.IsRegular() || o.Size > hclfile.MaxFileBytes || !isWanted(name) {
				continue
			}
			src, err := c.blobs.read(ctx, c, o.id)
			if err != nil {
				return nil, err
			}
			text, _ := textfile.Decode(src) // A file that is no text has no blocks.
			if headers := hclfile.Headers(name, text); len(headers) > 0 {
				found[name] = headers
			}
		}
	}
	return found, nil
}
