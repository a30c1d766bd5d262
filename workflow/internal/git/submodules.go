package git

import (
	"context"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"ballast/config/hclfile"
)

// Submodules returns the team folders in a directory that are git submodules, such as "teams/payments/". The list is
// for config.Options.Submodules, which treats the declarations of these teams as unknown. Without the list, a submodule
// that is not initialized would look like an empty folder, as if its team had declared nothing.
//
// If git cannot read the repository, any empty folder could be such a submodule. Submodules then returns them all.
func Submodules(ctx context.Context, dir string) []string {
	root, dirFromRoot := findRoot(dir)
	if root == "" { // The directory is not in a git repository.
		return nil
	}
	if _, err := os.Stat(filepath.Join(dir, hclfile.TeamsFolder)); err != nil {
		return nil
	}
	c := &Checkout{Dir: dirFromRoot, root: root}
	entries, err := c.entries(ctx, "ls-files", "--stage", "-z", "--", path.Join(dirFromRoot, hclfile.TeamsFolder))
	if err != nil {
		return emptyFolders(os.DirFS(dir), path.Clean(hclfile.TeamsFolder))
	}
	var folders []string
	for _, entry := range entries { // Each entry has the form "MODE …\tPATH".
		if !strings.HasPrefix(entry, modeSubmodule) {
			continue
		}
		_, fromRoot, _ := strings.Cut(entry, "\t")
		fromDir := strings.TrimPrefix(fromRoot, dirFromRoot+"/")
		folders = append(folders, fromDir+"/")
	}
	return folders
}

// emptyFolders returns the empty folders at or below top. Each path ends in a slash.
func emptyFolders(files fs.FS, top string) (folders []string) {
	// Errors are ignored here, because package config reports them when it reads the same folders.
	_ = fs.WalkDir(files, top, func(name string, _ fs.DirEntry, _ error) error {
		if entries, err := fs.ReadDir(files, name); err == nil && len(entries) == 0 {
			folders = append(folders, name+"/")
		}
		return nil
	})
	return folders
}
