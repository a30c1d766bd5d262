package state

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// ReplaceFile replaces a file with what encode writes. The old content stays until the new content
// is complete and on disk. The mode is ignored, since Windows has no such permissions.
func ReplaceFile(path string, _ fs.FileMode, encode func(io.Writer) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".tmp")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // After the rename, this does nothing.
	// All three calls run, in this order. So f is closed even if encode fails: Windows cannot remove an open file.
	if err := errors.Join(encode(f), f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
