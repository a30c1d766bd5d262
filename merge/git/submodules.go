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

// Submodules returns the submodules among the folders of a directory's teams, for config.Options.
// One that is not initialised looks like an empty folder. So if git cannot read the repository,
// it returns all empty folders.
func Submodules(ctx context.Context, dir string) []string {
	root, below := findRoot(dir)
	if _, err := os.Stat(filepath.Join(dir, hclfile.TeamsFolder)); err != nil || root == "" {
		return nil
	}
	c := &Checkout{Dir: below, root: root}
	entries, err := c.entries(ctx, "ls-files", "--stage", "-z", "--", path.Join(below, hclfile.TeamsFolder))
	if err != nil {
		return emptyFolders(os.DirFS(dir), path.Clean(hclfile.TeamsFolder))
	}
	var folders []string
	for _, entry := range entries { // each is "MODE …\tPATH"
		if _, name, _ := strings.Cut(entry, "\t"); strings.HasPrefix(entry, modeSubmodule) {
			folders = append(folders, strings.TrimPrefix(name, c.Dir+"/")+"/")
		}
	}
	return folders
}

func emptyFolders(files fs.FS, top string) (folders []string) {
	_ = fs.WalkDir(files, top, func(name string, _ fs.DirEntry, _ error) error { // package config reports errors
		if entries, err := fs.ReadDir(files, name); err == nil && len(entries) == 0 {
			folders = append(folders, name+"/")
		}
		return nil
	})
	return folders
}
