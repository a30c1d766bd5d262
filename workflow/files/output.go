package files

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/state"
)

// Output is a kind of document that a command can write to a file, such as the plan of `plan -out FILE`. It never
// overwrites a file of another kind, and replaces files only as a whole.
type Output struct {
	// flag is the flag that names the file, such as "-out".
	flag string
	// kind names the document in messages, such as "a plan".
	kind string
	mode os.FileMode
	// prefix matches the beginning of every document of this kind.
	prefix *regexp.Regexp
}

// These are the kinds of documents that commands write.
var (
	Plan = Output{
		flag:   "-out",
		kind:   "a plan",
		mode:   0o600,
		prefix: regexp.MustCompile(`^\s*\{\s*"format"\s*:\s*"ballast-plan"`),
	}
	Snapshot = Output{
		flag:   "-out",
		kind:   "a snapshot",
		mode:   0o644,
		prefix: regexp.MustCompile(`^\s*\{\s*"format"\s*:\s*"ballast-snapshot"`),
	}
	Metrics = Output{
		flag:   "-metrics",
		kind:   "a metrics file",
		mode:   0o644,
		prefix: regexp.MustCompile(`^# HELP ballast_`),
	}
	Report = Output{
		flag:   "-report",
		kind:   "a report",
		mode:   0o644,
		prefix: regexp.MustCompile(`^<!-- ballast-apply -->`),
	}
)

// StandardOutput is the file name for standard output.
const StandardOutput = "/dev/stdout"

// Check returns an error if Write would refuse the file or could not create it. Commands call it before they
// do any work. The name "" means that no file is wanted.
func (o Output) Check(file string) error {
	if file == "" || file == StandardOutput {
		return nil
	}
	name := o.flag + " " + strconv.Quote(file)
	ext := strings.ToLower(filepath.Ext(file))
	info, err := os.Stat(file)
	exists := err == nil
	switch {
	case file == "-":
		return diag.Fail(o.flag+" needs a file name", "Use a file name, or %s for standard output.", StandardOutput)
	case ext == ".hcl" || ext == ".hclvars":
		return diag.Fail(name+" would overwrite configuration",
			"Nothing was written. The name of %s must not end in %s.", o.kind, ext)
	case exists && info.IsDir():
		return diag.Fail(name+" is a directory",
			"Nothing was written. Use a file name: %s %s", o.flag, filepath.Join(file, "FILE"))
	case exists && !info.Mode().IsRegular(): // A device or a pipe has no content to protect.
		return nil
	case exists && info.Size() > 0:
		isSameKind, err := o.matchesFile(file)
		if err != nil {
			return o.cannotWrite(file, err)
		}
		if !isSameKind {
			return diag.Fail(name+" already exists and is not "+o.kind,
				"The file was not changed. Use another name, or remove the file first.")
		}
	}
	// Write needs a temporary file in the same directory, so test that one can be created.
	f, err := os.CreateTemp(filepath.Dir(file), ".ballast-")
	if err != nil {
		return o.cannotWrite(file, err)
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// matchesFile reports whether a file has a document of this kind. It fails if the file cannot be opened.
func (o Output) matchesFile(file string) (bool, error) {
	f, err := os.Open(file)
	if err != nil {
		return false, err
	}
	defer f.Close()
	return o.prefix.MatchReader(bufio.NewReader(f)), nil
}

// Write writes the document that the function encode produces. It does nothing if the name is
// empty. If Check, encode or the write fails, the old file stays.
func (o Output) Write(stdout io.Writer, file string, encode func(io.Writer) error) error {
	if file == "" {
		return nil
	}
	if file == StandardOutput {
		return encode(stdout)
	}
	if err := o.Check(file); err != nil {
		return err
	}
	if err := replaceFile(file, o.mode, encode); err != nil {
		return o.cannotWrite(file, err)
	}
	return nil
}

func (o Output) cannotWrite(file string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		dir := filepath.Dir(file)
		return diag.Fail("The "+o.flag+" directory "+strconv.Quote(dir)+" does not exist",
			"Nothing was written. Create it with: mkdir -p %s", phrase.ShellWord(dir))
	}
	if cause, ok := errors.AsType[*os.PathError](err); ok {
		err = cause.Err
	}
	return diag.Fail("Cannot write "+o.flag+" "+strconv.Quote(file), "%v.", err)
}

// replaceFile writes a regular file, or the one that a link points to. The old
// content stays until the new file is complete. Devices are written to directly.
func replaceFile(file string, mode os.FileMode, encode func(io.Writer) error) error {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		device, err := os.OpenFile(file, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return errors.Join(encode(device), device.Close())
	}
	if target, err := filepath.EvalSymlinks(file); err == nil {
		file = target
	}
	return state.ReplaceFile(file, mode, encode)
}

// Rewrite replaces the text of a file, and keeps its permissions as far as the umask allows. If it fails, the
// old text stays.
func Rewrite(file string, text []byte) error {
	info, err := os.Stat(file)
	if err == nil {
		err = replaceFile(file, info.Mode().Perm(), func(w io.Writer) error {
			_, err := w.Write(text)
			return err
		})
	}
	if err != nil {
		return diag.Fail("Cannot write "+strconv.Quote(file), "%v", err)
	}
	return nil
}

// Create creates a file and its directory. It never changes an existing file. It fails if the file exists, or
// cannot be written.
func Create(file string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return diag.Fail("Cannot write the configuration", "%v", err)
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return diag.Fail(strconv.Quote(file)+" already exists",
			"It was not changed. Move it, or use another directory: ballast init DIR")
	}
	if err == nil {
		_, err = f.Write(text)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return diag.Fail("Cannot write the configuration", "%v", err)
	}
	return nil
}

// UnusedName returns a name for a new file within a directory. That is the given name, unless such
// a file already exists. In that case, "imported-N-" is put before its base name. Names are
// relative to dir, with slashes.
func UnusedName(dir, name string) string {
	unused := name
	for n := 1; ; n++ {
		if _, err := os.Lstat(filepath.Join(dir, unused)); err != nil {
			return unused // The file does not exist. If there is another error, writing the file will report it.
		}
		unused = path.Join(path.Dir(name), fmt.Sprintf("imported-%d-%s", n, path.Base(name)))
	}
}
