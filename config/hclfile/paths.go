package hclfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ballast/internal/phrase"
)

// ResolvePath returns the path of a file within a folder of the configuration in dir, or within
// all of it for "". Any other file is an error, because a configuration can come from a stranger.
func ResolvePath(dir, folder, name string) (string, error) {
	path := name
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	root := filepath.Join(dir, folder)
	switch {
	case isVisibleWithin(root, path):
		return path, checkWithin(root, path)
	case folder != "":
		return "", fmt.Errorf("%s is hidden or outside of the team's folder. Use a path that begins with %s",
			phrase.Quote(name), phrase.Quote(folder))
	}
	return "", fmt.Errorf("%s is hidden or outside of the configuration's directory. Pass its content in a variable", phrase.Quote(name))
}

// isVisibleWithin reports whether a path is below a directory and not hidden: .git/config can
// hold credentials. Names that begin with two dots are allowed, because Kubernetes mounts
// files through them.
func isVisibleWithin(dir, path string) bool {
	relative, err := filepath.Rel(dir, path)
	if err != nil || !filepath.IsLocal(relative) {
		return false
	}
	for _, name := range strings.Split(filepath.ToSlash(relative), "/") {
		if strings.HasPrefix(name, ".") && !strings.HasPrefix(name, "..") {
			return false
		}
	}
	return true
}

// CheckFile returns an error unless a path leads to a regular file within the directory of a
// configuration. A file of a team must stay within the team's folder. A link from a pull request
// could lead to any file of the machine, which messages would quote.
func CheckFile(dir, path string) error {
	if name, err := filepath.Rel(dir, path); err == nil {
		dir = filepath.Join(dir, teamFolderOf(filepath.ToSlash(name)))
	}
	return checkWithin(dir, path)
}

// teamFolderOf returns "teams/NAME/" for a file in such a folder, and "" for others.
func teamFolderOf(file string) string {
	rest, inTeams := strings.CutPrefix(file, TeamsFolder)
	if team, _, inFolder := strings.Cut(rest, "/"); inTeams && inFolder {
		return TeamsFolder + team + "/"
	}
	return ""
}

func checkWithin(dir, path string) error {
	realDir, err := realPath(dir)
	if err != nil {
		return pathError(dir, err)
	}
	target, err := realPath(path)
	if err != nil {
		return pathError(path, err)
	}
	isItself := target == filepath.Join(realDir, filepath.Base(path))
	if !isItself && !isVisibleWithin(realDir, target) {
		return fmt.Errorf("%s is a link to a file that is hidden or outside of %s. Replace it by a copy", phrase.Quote(path), phrase.Quote(dir))
	}
	if info, err := os.Stat(target); err != nil || !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", phrase.Quote(path))
	}
	return nil
}

// realPath returns an absolute path without symbolic links.
func realPath(path string) (string, error) {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(absolute)
}

// Read reads a file unless it is a pipe, a device or very large. It
// removes the byte order mark that some editors write.
func Read(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, pathError(path, err)
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", phrase.Quote(path))
	}
	if info.Size() > MaxFileBytes+16 { // with room for a byte order mark; CheckLimits is exact
		return nil, fmt.Errorf("%s has %d bytes; the limit is %d", phrase.Quote(path), info.Size(), MaxFileBytes)
	}
	src, err := os.ReadFile(path)
	if err != nil {
		return nil, pathError(path, err)
	}
	return []byte(strings.TrimPrefix(string(src), "\ufeff")), nil
}

// List returns the names of a configuration's files, sorted. Hidden files
// are left out: editors make them.
func List(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, pathError(dir, err)
	}
	var names []string
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".hcl") && !strings.HasPrefix(e.Name(), ".") && !e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// pathError says in plain words why a path cannot be read.
func pathError(path string, err error) error {
	var p *fs.PathError
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s does not exist", phrase.Quote(path))
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("no permission to read %s", phrase.Quote(path))
	case errors.As(err, &p):
		return fmt.Errorf("cannot read %s: %w", phrase.Quote(path), p.Err)
	}
	return err
}

// TeamsFolder is the folder of a configuration that has a subfolder for each team.
const TeamsFolder = "teams/"

// Subfolders lists the content of a configuration's subfolders. Paths are relative to its
// directory, with slashes.
type Subfolders struct {
	Files   []string // *.hcl
	Skipped []string // links to folders, and folders that cannot be read; each ends in a slash
}

// ListSubfolders walks the subfolders of a directory, except hidden ones.
func ListSubfolders(dir string) Subfolders {
	var found Subfolders
	root := os.DirFS(dir)
	_ = fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			found.Skipped = append(found.Skipped, name+"/")
		case name != "." && strings.HasPrefix(entry.Name(), "."):
			if entry.IsDir() {
				return fs.SkipDir
			}
		case !entry.IsDir() && strings.HasSuffix(name, ".hcl") && strings.Contains(name, "/"):
			found.Files = append(found.Files, name)
		case entry.Type() == fs.ModeSymlink:
			if target, err := fs.Stat(root, name); err == nil && target.IsDir() {
				found.Skipped = append(found.Skipped, name+"/")
			}
		}
		return nil
	})
	return found
}

// TeamFiles returns the *.hcl files below the TeamsFolder of a directory, relative to the
// directory and with slashes.
func TeamFiles(dir string) []string {
	return slices.DeleteFunc(ListSubfolders(dir).Files, func(name string) bool { return !strings.HasPrefix(name, TeamsFolder) })
}
