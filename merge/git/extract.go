package git

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"
)

// The modes of entries in a tree.
const (
	modeLink      = "120000"
	modeSubmodule = "160000"
)

// extract writes the files of a commit below some paths to an empty directory. Unlike `git archive`
// and `git checkout`, it follows no attribute that a pull request could set, and runs no hook.
// It returns the submodules of teams.
func (c *Checkout) extract(ctx context.Context, commit string, paths []string, to string) (submodules []string, err error) {
	entries, err := c.entries(ctx, append([]string{"ls-tree", "-r", "-z", commit, "--"}, paths...)...)
	if err != nil {
		return nil, err
	}
	type file struct{ mode, name string }
	var files []file
	var objects strings.Builder
	for _, entry := range entries {
		about, name, _ := strings.Cut(entry, "\t")
		fields := strings.Fields(about) // mode, type and object
		if fields[0] != modeSubmodule {
			files = append(files, file{mode: fields[0], name: name})
			objects.WriteString(fields[2] + "\n")
		}
	}
	batch, err := c.run(ctx, strings.NewReader(objects.String()), "cat-file", "--batch")
	if err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(to)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	for _, f := range files {
		var content []byte
		if content, batch, err = nextObject(batch); err == nil {
			err = writeFile(root, f.name, content, f.mode == modeLink)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read %q of commit %.12s\n%w", f.name, commit, err)
		}
	}
	return c.submodulesIn(entries), nil
}

// nextObject splits the output of `git cat-file --batch`: "ID TYPE SIZE\nCONTENT\n" for each object.
func nextObject(batch []byte) (content, rest []byte, err error) {
	header, rest, _ := bytes.Cut(batch, []byte("\n"))
	size, err := strconv.Atoi(string(header[bytes.LastIndexByte(header, ' ')+1:]))
	if err != nil || size < 0 || size >= len(rest) {
		return nil, nil, fmt.Errorf("git answered %q. Fetch the whole repository", header)
	}
	return rest[:size], rest[size+1:], nil
}

func writeFile(root *os.Root, name string, content []byte, isLink bool) error {
	if err := root.MkdirAll(path.Dir(name), 0o700); err != nil {
		return err
	}
	if isLink { // package config follows only links that stay inside
		return root.Symlink(string(content), name)
	}
	return root.WriteFile(name, content, 0o600)
}
