package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// ReadPlan reads a saved plan.
func ReadPlan(file string) (*plans.Plan, error) {
	f, err := Open(file, "a plan", "ballast plan -out PLAN_FILE")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	p, err := plans.Decode(f, strconv.Quote(file))
	if err != nil {
		return nil, diag.Fail("Cannot use the plan", "%v", err)
	}
	return p, nil
}

// ReadSnapshot reads a snapshot document and returns it with warnings.
func ReadSnapshot(file string) (*state.Snapshot, []diag.Diagnostic, error) {
	f, err := Open(file, "a snapshot", "ballast snapshot -out "+phrase.ShellWord(file))
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	snap, warnings, err := state.Decode(f, file)
	if err != nil {
		return nil, nil, diag.Fail("Cannot use the snapshot", "%v", err)
	}
	var diags []diag.Diagnostic
	for _, w := range warnings {
		diags = append(diags, diag.Diagnostic{
			Severity: diag.SeverityWarning,
			Code:     "snapshot_field",
			Summary:  "The snapshot has missing or unknown fields",
			Detail:   w,
		})
	}
	return snap, diags, nil
}

// Open opens a document for reading. The error says how to create it.
func Open(file, what, create string) (*os.File, error) {
	f, err := os.Open(file)
	if err == nil {
		return f, nil
	}
	if file == "-" {
		return nil, diag.Fail("\"-\" is not supported", "Use /dev/stdin for standard input.")
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil, diag.Fail("File "+strconv.Quote(file)+" not found", "It should be %s. Create it with: %s", what, create)
	}
	return nil, diag.Fail("Cannot read "+strconv.Quote(file), "%v.", errors.Unwrap(err))
}

// Configuration returns the configuration files in a directory. For a file it returns
// the file itself.
func Configuration(target string) ([]string, error) {
	info, err := os.Stat(target)
	if err != nil {
		return nil, diag.Fail(strconv.Quote(target)+" not found", "Give a directory with *.hcl files, or one such file.")
	}
	if !info.IsDir() {
		return []string{target}, nil
	}
	names, err := fs.Glob(os.DirFS(target), "*.hcl")
	if err != nil || len(names) == 0 {
		return nil, diag.Fail("No *.hcl files in "+strconv.Quote(target), "To create a configuration, run `ballast init`.")
	}
	names = append(names, hclfile.TeamFiles(hclfile.Disk(target))...)
	for i, name := range names {
		names[i] = filepath.Join(target, name)
	}
	return names, nil
}

// HasConfiguration reports whether a directory has configuration files.
func HasConfiguration(dir string) bool {
	_, err := Configuration(dir)
	return err == nil
}
