package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// resolvePath returns the path of a file within a folder of the configuration, or within all of
// it for "". Any other file is an error, because a configuration can come from a stranger.
func (l *loader) resolvePath(folder, name string) (string, error) {
	path := name
	if !filepath.IsAbs(path) {
		path = filepath.Join(l.dir, path)
	}
	root := filepath.Join(l.dir, folder)
	switch {
	case isVisibleWithin(root, path):
		return path, checkFile(root, path)
	case folder != "":
		return "", fmt.Errorf("%s is hidden or outside of the team's folder. Use a path that begins with %s", quote(name), quote(folder))
	}
	return "", fmt.Errorf("%s is hidden or outside of the configuration's directory. Pass its content in a variable", quote(name))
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
	return checkFile(dir, path)
}

// teamFolderOf returns "teams/NAME/" for a file in such a folder, and "" for others.
func teamFolderOf(file string) string {
	rest, inTeams := strings.CutPrefix(file, TeamsFolder)
	if team, _, inFolder := strings.Cut(rest, "/"); inTeams && inFolder {
		return TeamsFolder + team + "/"
	}
	return ""
}

func checkFile(dir, path string) error {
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
		return fmt.Errorf("%s is a link to a file that is hidden or outside of %s. Replace it by a copy", quote(path), quote(dir))
	}
	if info, err := os.Stat(target); err != nil || !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", quote(path))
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

// readRegular reads a file unless it is a pipe, a device or very large. It
// removes the byte order mark that some editors write.
func readRegular(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, pathError(path, err)
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", quote(path))
	}
	if info.Size() > maxFileBytes+16 { // with room for a byte order mark; checkLimits is exact
		return nil, fmt.Errorf("%s has %d bytes; the limit is %d", quote(path), info.Size(), maxFileBytes)
	}
	src, err := os.ReadFile(path)
	if err != nil {
		return nil, pathError(path, err)
	}
	return []byte(strings.TrimPrefix(string(src), "\ufeff")), nil
}

// hclFiles returns the names of a configuration's files, sorted. Hidden files
// are left out: editors make them.
func hclFiles(dir string) ([]string, error) {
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
		return fmt.Errorf("%s does not exist", quote(path))
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("no permission to read %s", quote(path))
	case errors.As(err, &p):
		return fmt.Errorf("cannot read %s: %w", quote(path), p.Err)
	}
	return err
}
