package main

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/config"
	"ballast/state"
)

// This file loads configurations and snapshots.

// load reads the configuration in a directory, with the variables of the flags.
func load(c *cli.Context, dir string) *config.Loaded {
	loaded := config.Load(dir, loadOptions(c))
	rememberOrigin(c, dir, loaded)
	return loaded
}

func loadOptions(c *cli.Context) config.Options {
	return config.Options{
		Vars:     c.StringSlice("var"),
		VarFiles: c.StringSlice("var-file"),
		Env:      os.LookupEnv,
		Offline:  isOffline(c),
	}
}

// isOffline reports whether a command never connects. Such commands run on
// pull requests, whose configuration nobody has reviewed.
func isOffline(c *cli.Context) bool {
	return c.Command.Name == "validate" || (c.Command.Name == "plan" && c.String("snapshot") != "")
}

// loadValid is load for commands that need a valid configuration. It prints all
// diagnostics and ends the command if there are errors.
func loadValid(c *cli.Context, dir string) (*config.Loaded, error) {
	loaded := load(c, dir)
	loaded.Print(c.App.ErrWriter, loaded.Diagnostics, diagnosticOptions(c))
	if loaded.Desired == nil || config.HasErrors(loaded.Diagnostics) {
		return nil, exit(exitError)
	}
	return loaded, nil
}

// loadOptional is loadValid for commands that work without a configuration, too. The directory must
// exist: a typo must not skip the policies and the cluster_id.
func loadOptional(c *cli.Context, dir string) (*config.Loaded, error) {
	if hasConfiguration(dir) {
		return loadValid(c, dir)
	}
	createsDir := c.Command.Name == "import"
	if _, err := os.ReadDir(dir); err != nil && !createsDir {
		return nil, fail("Cannot read "+strconv.Quote(dir), "%v\nNothing was written. Use the directory of the configuration.", err)
	}
	loaded := noConfiguration()
	rememberOrigin(c, dir, loaded)
	return loaded, nil
}

func hasConfiguration(dir string) bool {
	_, err := hclFiles(dir)
	return err == nil
}

// loadForCluster is loadValid for commands that only need a cluster. If flags name it, they work
// without a configuration.
func loadForCluster(c *cli.Context, dir string) (*config.Loaded, error) {
	if flagsNameCluster(c) {
		return loadOptional(c, dir)
	}
	return loadValid(c, dir)
}

// readState returns the snapshot in a file, or that of the live cluster if the name is
// empty, with the configuration in a directory. A snapshot needs no configuration.
func readState(c *cli.Context, dir, file string) (*config.Loaded, *state.Snapshot, error) {
	if file == "" {
		ws, err := connect(c, dir)
		if err != nil {
			return nil, nil, err
		}
		defer ws.close()
		snap, err := ws.Snapshot(c.Context)
		if err != nil {
			return nil, nil, readError(c, err)
		}
		return ws.loaded, snap, nil
	}
	loaded, err := loadOptional(c, dir)
	if err != nil {
		return nil, nil, err
	}
	snap, warnings, err := readSnapshot(file)
	loaded.Print(c.App.ErrWriter, warnings, diagnosticOptions(c))
	return loaded, snap, err
}

// noConfiguration returns a configuration with defaults only.
func noConfiguration() *config.Loaded {
	return &config.Loaded{Desired: &config.Desired{Apply: config.DefaultApply()}}
}

// hclFiles returns the configuration files in a directory. For a file it returns
// the file itself.
func hclFiles(target string) ([]string, error) {
	info, err := os.Stat(target)
	if err != nil {
		return nil, fail(strconv.Quote(target)+" not found", "Give a directory with *.hcl files, or one such file.")
	}
	if !info.IsDir() {
		return []string{target}, nil
	}
	names, err := fs.Glob(os.DirFS(target), "*.hcl")
	if err != nil || len(names) == 0 {
		return nil, fail("No *.hcl files in "+strconv.Quote(target), "To create a configuration, run `ballast init`.")
	}
	names = append(names, config.TeamFiles(target)...)
	for i, name := range names {
		names[i] = filepath.Join(target, name)
	}
	return names, nil
}

// planArgument returns the directory of the configuration, and the PLAN_FILE if the
// argument is one. Without a DIR, -config names the directory.
func planArgument(c *cli.Context) (dir, file string, err error) {
	target := pathArgument(c)
	configDir := cmp.Or(c.String("config"), ".")
	info, err := os.Stat(target)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return "", "", fail("File or directory "+strconv.Quote(target)+" not found",
			"Use a DIR with *.hcl files, or save a plan first: ballast plan -out PLAN_FILE")
	case err != nil:
		return "", "", fail("Cannot read "+strconv.Quote(target), "%v", err)
	case !info.IsDir():
		return configDir, target, nil
	case c.NArg() == 0:
		return configDir, "", nil
	case given(c, "config"):
		return "", "", fail("-config cannot be used with a DIR", "The DIR is itself the configuration.")
	}
	return target, "", nil
}

// readSnapshot reads a snapshot document and returns it with warnings.
func readSnapshot(file string) (*state.Snapshot, []config.Diagnostic, error) {
	f, err := openInput(file, "a snapshot", "ballast snapshot -out "+shellWord(file))
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	snap, warnings, err := state.Decode(f, file)
	if err != nil {
		return nil, nil, fail("Cannot use the snapshot", "%v", err)
	}
	var diags []config.Diagnostic
	for _, w := range warnings {
		diags = append(diags, config.Diagnostic{
			Severity: config.SeverityWarning,
			Code:     "snapshot_field",
			Summary:  "The snapshot has missing or unknown fields",
			Detail:   w,
		})
	}
	return snap, diags, nil
}

// checkSnapshotAge refuses a snapshot that is older than the limit. 0 means no limit.
func checkSnapshotAge(snap *state.Snapshot, limit time.Duration) error {
	now := time.Now()
	age := now.Sub(snap.TakenAt)
	if limit == 0 || age.Abs() <= limit {
		return nil
	}
	summary := "The snapshot is too old"
	if age < 0 {
		summary = "The snapshot is from the future"
	}
	return failAt(config.Source{}, "snapshot_too_old", summary,
		"It was taken at %s. Now it is %s, and -max-snapshot-age allows %s.\nTake a new one: ballast snapshot -out FILE",
		snap.TakenAt.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339), limit)
}

// openInput opens a document for reading. The error says how to create it.
func openInput(file, what, create string) (*os.File, error) {
	f, err := os.Open(file)
	if err == nil {
		return f, nil
	}
	if file == "-" {
		return nil, fail("\"-\" is not supported", "Use /dev/stdin for standard input.")
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil, fail("File "+strconv.Quote(file)+" not found", "It should be %s. Create it with: %s", what, create)
	}
	return nil, fail("Cannot read "+strconv.Quote(file), "%v.", errors.Unwrap(err))
}
