//go:build !windows

package state

import (
	"io"
	"io/fs"

	"github.com/google/renameio/v2"
)

// ReplaceFile atomically replaces a file with what encode writes. The old content stays until the
// new content is complete and on disk. If encode or a write fails, the old file stays.
//
// The new file gets the given mode, reduced by the umask. It does not inherit the mode of the old file.
func ReplaceFile(path string, mode fs.FileMode, encode func(io.Writer) error) error {
	f, err := renameio.NewPendingFile(path, renameio.WithPermissions(mode))
	if err != nil {
		return err
	}
	defer func() { _ = f.Cleanup() }() // After the rename, this does nothing.
	if err := encode(f); err != nil {
		return err
	}
	return f.CloseAtomicallyReplace()
}
