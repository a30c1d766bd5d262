package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/render"
	"ballast/state"
)

// output is a kind of document that a command writes to the file of a flag. It
// never replaces a file of another kind, and replaces files only as a whole.
type output struct {
	flag   string // that names the file
	kind   string // the kind of document, with its article
	mode   os.FileMode
	prefix *regexp.Regexp // matches the beginning of such documents
}

var (
	planOutput = output{
		flag:   "-out",
		kind:   "a plan",
		mode:   0o600,
		prefix: regexp.MustCompile(`^\s*\{\s*"format"\s*:\s*"ballast-plan"`),
	}
	snapshotOutput = output{
		flag:   "-out",
		kind:   "a snapshot",
		mode:   0o644,
		prefix: regexp.MustCompile(`^\s*\{\s*"format"\s*:\s*"ballast-snapshot"`),
	}
	metricsOutput = output{
		flag:   "-metrics",
		kind:   "a metrics file",
		mode:   0o644,
		prefix: regexp.MustCompile(`^# HELP ballast_`),
	}
	reportOutput = output{
		flag:   "-report",
		kind:   "a report",
		mode:   0o644,
		prefix: regexp.MustCompile(`^<!-- ballast-apply -->`),
	}
)

// standardOutput is the file name for standard output.
const standardOutput = "/dev/stdout"

// check reports, before any work is done, why the file cannot be written. The
// empty name stands for no file.
func (o output) check(file string) error {
	if file == "" || file == standardOutput {
		return nil
	}
	name := o.flag + " " + strconv.Quote(file)
	ext := strings.ToLower(filepath.Ext(file))
	info, err := os.Stat(file)
	switch exists := err == nil; {
	case file == "-":
		return fail(o.flag+" needs a file name", "Use a file name, or %s for standard output.", standardOutput)
	case ext == ".hcl" || ext == ".hclvars":
		return fail(name+" would overwrite configuration", "Nothing was written. Use a name for %s that does not end in %s.", o.kind, ext)
	case exists && info.IsDir():
		return fail(name+" is a directory", "Nothing was written. Use a file name: %s %s", o.flag, filepath.Join(file, "FILE"))
	case exists && !info.Mode().IsRegular():
		return nil
	case exists && info.Size() > 0:
		if same, err := o.matchesFile(file); err != nil {
			return o.cannotWrite(file, err)
		} else if !same {
			return fail(name+" already exists and is not "+o.kind, "It was not changed. Use another name, or remove it first.")
		}
	}
	f, err := os.CreateTemp(filepath.Dir(file), ".ballast-") // write needs such a file, too
	if err != nil {
		return o.cannotWrite(file, err)
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// matchesFile reports whether a file is such a document.
func (o output) matchesFile(file string) (bool, error) {
	f, err := os.Open(file)
	if err != nil {
		return false, err
	}
	defer f.Close()
	return o.prefix.MatchReader(bufio.NewReader(f)), nil
}

// write writes a document, which encode produces.
func (o output) write(c *cli.Context, file string, encode func(io.Writer) error) error {
	if file == standardOutput {
		return encode(c.App.Writer)
	}
	if err := o.check(file); err != nil || file == "" {
		return err
	}
	if err := replaceFile(file, o.mode, encode); err != nil {
		return o.cannotWrite(file, err)
	}
	return nil
}

func (o output) cannotWrite(file string, err error) error {
	if dir := filepath.Dir(file); errors.Is(err, fs.ErrNotExist) {
		return fail("Directory "+strconv.Quote(dir)+" of "+o.flag+" not found",
			"Nothing was written. Create it with: mkdir -p %s", shellWord(dir))
	}
	if path, ok := errors.AsType[*os.PathError](err); ok {
		err = path.Err
	}
	return fail("Cannot write "+o.flag+" "+strconv.Quote(file), "%v.", err)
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

// printDocument prints a document as text, or as JSON if the flags ask for that.
func printDocument[T any](c *cli.Context, document T, text func(io.Writer, T, render.Options) error) error {
	if formatOf(c) == formatJSON {
		return printJSON(c, document)
	}
	return text(c.App.Writer, document, textOptions(c))
}

// printJSON prints a document on standard output.
func printJSON(c *cli.Context, document any) error {
	e := json.NewEncoder(render.Visible(c.App.Writer))
	e.SetIndent("", "  ")
	return e.Encode(document)
}
