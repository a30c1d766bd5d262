package git

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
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

// extract writes the files of some entries of `git ls-tree` to an empty directory. Unlike `git archive`
// and `git checkout`, it follows no attribute that a pull request could set, and runs no hook. It
// keeps no file in memory, since a team can commit any number of large ones.
func (c *Checkout) extract(ctx context.Context, entries []string, to string) error {
	type file struct{ mode, name string }
	var files []file
	var objects strings.Builder
	for _, entry := range entries {
		about, name, _ := strings.Cut(entry, "\t")
		if fields := strings.Fields(about); fields[0] != modeSubmodule { // mode, type and object
			files = append(files, file{mode: fields[0], name: name})
			objects.WriteString(fields[2] + "\n")
		}
	}
	root, err := os.OpenRoot(to)
	if err != nil {
		return err
	}
	defer root.Close()
	output, pipe := io.Pipe()
	defer output.Close() // it ends git after an error
	go func() {
		pipe.CloseWithError(c.stream(ctx, strings.NewReader(objects.String()), pipe, "cat-file", "--batch"))
	}()
	batch := bufio.NewReader(output)
	for _, f := range files {
		if err := writeObject(batch, root, f.name, f.mode == modeLink); err != nil {
			return fmt.Errorf("cannot read %q from git\n%w", f.name, err)
		}
	}
	_, err = io.Copy(io.Discard, batch) // until git has ended
	return err
}

// writeObject writes the next object of `git cat-file --batch`, which is "ID TYPE SIZE\nCONTENT\n".
func writeObject(batch *bufio.Reader, root *os.Root, name string, isLink bool) error {
	header, err := batch.ReadString('\n')
	if err != nil {
		return err
	}
	header = strings.TrimSpace(header)
	size, err := strconv.ParseInt(header[strings.LastIndexByte(header, ' ')+1:], 10, 64)
	if err != nil {
		return fmt.Errorf("git answered %q. Fetch the whole repository", header)
	}
	if err := writeFile(root, name, io.LimitReader(batch, size), isLink); err != nil {
		return err
	}
	_, err = batch.Discard(len("\n"))
	return err
}

func writeFile(root *os.Root, name string, content io.Reader, isLink bool) error {
	if err := root.MkdirAll(path.Dir(name), 0o700); err != nil {
		return err
	}
	if isLink { // package config follows only links that stay inside
		target, err := io.ReadAll(content)
		return errors.Join(err, root.Symlink(string(target), name))
	}
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Close())
}
