package journal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"syscall"
	"time"

	"github.com/gofrs/flock"

	"ballast/state"
)

// LocalDir is the directory of local journals, in the configuration's directory.
const LocalDir = ".ballast"

// safeID matches the cluster ids that are safe to use in a file name.
var safeID = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9._-]{0,99}$`)

// OpenFile returns the Log of a cluster in the directory LocalDir below dir. Its lock keeps out only the
// runs on this machine. No file is created until Lock is called. It fails if the cluster id cannot be a file
// name, or if the journal's paths are not safe to use.
func OpenFile(dir, clusterID string) (Log, error) {
	if !safeID.MatchString(clusterID) {
		return nil, fmt.Errorf("invalid cluster id %q: the journal is named after it, so it can have only letters, digits, dots, _ and -",
			clusterID)
	}
	base := filepath.Join(dir, LocalDir, clusterID)
	f := &file{path: base + ".journal", holderPath: base + ".holder", lock: flock.New(base + ".lock")}
	if err := f.checkPaths(); err != nil {
		return nil, err
	}
	return f, nil
}

// file is a Log in a local file, with one line per record.
type file struct {
	path string
	// holderPath is a file that names the last holder of the lock. It is separate from the lock file,
	// because other processes cannot read a locked file on Windows.
	holderPath string
	lock       *flock.Flock
	// held identifies the lock file that was locked, so that Held notices if it is replaced.
	held fs.FileInfo
	// out is the journal file once it is open for appending, and nil before.
	out *os.File
}

func (f *file) Name() string { return f.path }

func (f *file) Topic() string { return "" }

func (f *file) Session() time.Duration { return 0 }

// checkPaths returns an error if the journal's directory or one of its files is a link, a pipe or a
// device. Somebody else can put them there, for example with a pull request. A link could redirect writes
// to any other file, and reading a pipe could block forever.
func (f *file) checkPaths() error {
	for _, expected := range []struct {
		path string
		mode fs.FileMode
		name string
	}{
		{filepath.Dir(f.path), fs.ModeDir, "directory"},
		{f.path, 0, "regular file"},
		{f.lock.Path(), 0, "regular file"},
		{f.holderPath, 0, "regular file"},
	} {
		if info, err := os.Lstat(expected.path); err == nil && info.Mode().Type() != expected.mode {
			return fmt.Errorf("%s is not a %s, and the journal follows no links. "+
				"Remove what is in its place, and keep %s out of version control", expected.path, expected.name, LocalDir)
		}
	}
	return nil
}

// heldBy is the error that Lock returns if another process holds the lock. Its bytes describe that
// process.
type heldBy []byte

func (h heldBy) Error() string  { return "another run holds the lock" }
func (h heldBy) HeldBy() []byte { return h }

func (f *file) Lock(_ context.Context, holder []byte) error {
	// Check the paths again, because a run can wait for the lock for hours.
	if err := f.checkPaths(); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(f.path), 0o755); err != nil {
		return fmt.Errorf("cannot create the journal's directory: %w\n"+
			"Remove what is in its place, or keep the journal in the cluster: journal { backend = \"kafka\" }", err)
	}
	ignoreInGit(filepath.Dir(f.path))
	ok, err := f.lock.TryLock()
	if err != nil {
		return fmt.Errorf("cannot lock the journal: %w", err)
	}
	if !ok {
		other, _ := os.ReadFile(f.holderPath) // If the file is unreadable, the holder stays unknown.
		return heldBy(other)
	}
	if err := os.WriteFile(f.holderPath, append(holder, '\n'), 0o644); err != nil {
		return errors.Join(fmt.Errorf("cannot write the journal's lock: %w", err), f.lock.Unlock())
	}
	f.held, err = os.Stat(f.lock.Path())
	return err
}

// Held returns an error if the lock is lost. A lock file that was deleted or replaced counts as lost,
// because a second run could lock the new file.
func (f *file) Held(context.Context) error {
	if !f.lock.Locked() {
		return fmt.Errorf("the lock %s is not held", f.lock.Path())
	}
	if now, err := os.Stat(f.lock.Path()); err != nil || !os.SameFile(f.held, now) {
		return fmt.Errorf("the lock file %s was deleted or replaced", f.lock.Path())
	}
	return nil
}

// Holder returns who holds the lock. It tests the lock only if the last holder may still be running. The
// test takes a shared lock for an instant, and a run that starts at that moment would be refused.
func (f *file) Holder(context.Context) (holder []byte, held bool, err error) {
	holder, _ = os.ReadFile(f.holderPath)
	if h := holderOf(holder); h.PID == 0 || exitedLocally(h) {
		return nil, false, nil
	}
	probe := flock.New(f.lock.Path(), flock.SetFlag(os.O_RDONLY))
	free, err := probe.TryRLock()
	if free {
		err = probe.Unlock()
	}
	return holder, !free && err == nil, err
}

// exitedLocally reports whether a holder ran on this machine and has ended.
func exitedLocally(h Holder) bool {
	if host, err := os.Hostname(); err != nil || h.Host != host {
		return false
	}
	p, err := os.FindProcess(h.PID) // On Windows, this fails if the process has ended.
	return err != nil || errors.Is(p.Signal(syscall.Signal(0)), os.ErrProcessDone)
}

// completeLength returns the length of a text up to the end of its last complete line. A line that a crash
// has cut off can be ignored, because a run acts on a record only after it is fully written.
func completeLength(text []byte) int { return bytes.LastIndexByte(text, '\n') + 1 }

func (f *file) Records(context.Context) ([][]byte, error) {
	text, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the journal: %w", err)
	}
	return bytes.Split(bytes.TrimSuffix(text[:completeLength(text)], []byte{'\n'}), []byte{'\n'}), nil
}

func (f *file) Checkpoint(ctx context.Context, record []byte) error {
	if err := errors.Join(f.Held(ctx), f.closeFile()); err != nil {
		return err
	}
	write := func(w io.Writer) error {
		_, err := w.Write(append(record, '\n'))
		return err
	}
	if err := state.ReplaceFile(f.path, 0o600, write); err != nil {
		return err
	}
	return syncDir(filepath.Dir(f.path))
}

// syncDir makes a rename in a directory survive a power failure. Windows does not support this.
func syncDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (f *file) Append(ctx context.Context, record []byte) error {
	if err := f.Held(ctx); err != nil {
		return err
	}
	if f.out == nil {
		if err := f.open(); err != nil {
			return err
		}
	}
	_, err := f.out.Write(append(record, '\n'))
	if err == nil {
		err = f.out.Sync()
	}
	// Close the file after an error, so that the next Append reopens it and drops the incomplete line.
	if err != nil {
		return errors.Join(err, f.closeFile())
	}
	return nil
}

// open truncates the file after its last complete line, and opens it for appending.
func (f *file) open() error {
	text, err := os.ReadFile(f.path)
	if err != nil {
		return err
	}
	// Truncate first, because Windows cannot truncate a file that is open for appending.
	if err := os.Truncate(f.path, int64(completeLength(text))); err != nil {
		return err
	}
	f.out, err = os.OpenFile(f.path, os.O_WRONLY|os.O_APPEND, 0)
	return err
}

func (f *file) closeFile() error {
	if f.out == nil {
		return nil
	}
	err := f.out.Close()
	f.out = nil
	return err
}

func (f *file) Close() error {
	err := f.closeFile()
	if f.lock.Locked() {
		err = errors.Join(err, f.lock.Unlock())
	}
	return err
}

// ignoreInGit creates a .gitignore that keeps a directory out of commits. It changes no existing file and
// follows no link. Errors are ignored, because the journal works without that file.
func ignoreInGit(dir string) {
	if f, err := os.OpenFile(filepath.Join(dir, ".gitignore"), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644); err == nil {
		_, _ = f.WriteString("*\n")
		_ = f.Close()
	}
}
