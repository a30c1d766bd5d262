package main

import (
	"context"
	"io"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"slices"
	"syscall"

	"github.com/urfave/cli/v2"

	"ballast/apply/event"
)

func main() {
	if os.Getenv("GOGC") == "" {
		tuneGarbageCollection()
		mayChangeGCPercent = true
	}
	os.Exit(run(os.Args, os.Stdin, os.Stdout, os.Stderr))
}

// tuneGarbageCollection delays the first collection until the program uses 128 MB, which makes small plans
// fast. After that it collects more often than Go's default, so that large plans fit into small containers.
func tuneGarbageCollection() {
	const (
		percent           = 55
		off               = -1
		firstCollectionAt = 128 << 20
	)
	if os.Getenv("GOMEMLIMIT") != "" {
		debug.SetGCPercent(percent)
		return
	}
	// With the percentage off, only the memory limit can start a collection.
	debug.SetGCPercent(off)
	previousLimit := debug.SetMemoryLimit(firstCollectionAt)
	// Nothing keeps this object alive, so its cleanup runs after the first collection. The object needs a pointer
	// field: the runtime packs tiny objects without pointers together, and their cleanups may never run.
	garbage := &struct{ _ *int }{}
	runtime.AddCleanup(garbage, func(limit int64) {
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(limit)
	}, previousLimit)
}

// mayChangeGCPercent is false in tests, and if the user has set GOGC.
var mayChangeGCPercent bool

// collectMoreOftenIfHeapIsLarge trades speed for memory. A large heap indicates a large plan, whose run lasts for hours
// and mostly waits.
func collectMoreOftenIfHeapIsLarge() {
	const (
		largeHeap = 250 << 20
		percent   = 15
	)
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	if mayChangeGCPercent && memory.HeapSys > largeHeap {
		debug.SetGCPercent(percent)
	}
}

// saveMemoryInLargeRun checks the size of the heap twice: now, and when the run starts. It returns an event
// handler that makes the second check, and that passes each event on to the given handler.
func saveMemoryInLargeRun(next func(event.Event)) func(event.Event) {
	collectMoreOftenIfHeapIsLarge()
	return func(e event.Event) {
		if e.Kind == event.Started {
			collectMoreOftenIfHeapIsLarge() // A resumed plan was not yet in memory at the first check.
		}
		next(e)
	}
}

// commands returns all commands, grouped as in the help text.
func commands() []*cli.Command {
	return slices.Concat(
		category("Configure", initCommand(), importCommand(), fmtCommand(), validateCommand()),
		category("Plan and apply", planCommand(), showCommand(), applyCommand()),
		category("Inspect", statusCommand(), topicsCommand(), checkCommand(), historyCommand(),
			driftCommand(), consumersCommand()),
		category("Recover", pauseCommand(), unpauseCommand(), cancelCommand(), electCommand(), throttleCommand()),
		category("Tools", snapshotCommand(), sandboxCommand(), sizeCommand(), allocateCommand(), reassignmentCommand(),
			completionCommand(), versionCommand(), helpCommand()),
	)
}

func category(name string, commands ...*cli.Command) []*cli.Command {
	for _, c := range commands {
		c.Category = name
	}
	return commands
}

func newApp() *cli.App {
	app := &cli.App{
		Name:  "ballast",
		Usage: "plan and apply changes to Kafka topics, ACLs and brokers",
		UsageText: "ballast COMMAND [flags] [DIR]\n\n" +
			"DIR has the configuration in *.hcl files. It defaults to the current directory.",
		Description: "`ballast help COMMAND` shows examples and flags. With -full, it also lists the rare flags.\n" +
			"`ballast help topic` explains a block, and `ballast help language` lists all blocks.\n\n" +
			"Every flag can also be set by an environment variable, such as BALLAST_LOCK_TIMEOUT for -lock-timeout.\n" +
			"Every command takes -no-color. BALLAST_LOG=debug logs requests and gates.\n\n" +
			"Exit codes:\n" +
			"  0\tdone, or nothing to do\n" +
			"  1\tfailed, refused or declined; nothing was partially applied\n" +
			"  2\tchanges or problems found (check, drift, plan -detailed-exitcode)\n" +
			"  3\tnot everything is done; the output says what is left",
		Commands:                  commands(),
		Version:                   version,
		Flags:                     []cli.Flag{cli.HelpFlag},
		Action:                    runWithoutCommand,
		DisableSliceFlagSeparator: true,
		OnUsageError:              explainFlagError,
	}
	for _, c := range app.Commands {
		c.Action = refuseEmptyFlags(withWatchdog(c.Action))
		c.Flags = append(c.Flags, hidden(boolFlag("no-color", "print no colours")))
		c.HideHelpCommand = true
		c.OnUsageError = explainFlagError
		if c.UsageText == "" {
			c.UsageText = "ballast " + c.Name + " [flags] [DIR]"
		}
		if c.Before == nil {
			c.Before = requireArgs(0, 1)
		}
	}
	return app
}

// run runs the command line and returns the exit code. The first signal cancels the command's context. A
// second one ends the program, unless runInterruptibly handles it.
func run(args []string, in io.Reader, out, errOut io.Writer) int {
	out, errOut = withoutCICommands(out), withoutCICommands(errOut)
	app := newApp()
	app.Reader = in
	app.Writer = out
	app.ErrWriter = errOut
	args = readNoColor(app, args)
	app.Before = requireCommandFirst(args)
	if len(args) > 2 && args[1] == completeRequest {
		currentWord, earlierWords := args[2], args[3:]
		printCompletions(app, currentWord, earlierWords)
		return exitDone
	}
	if err := startDebugLog(errOut); err != nil {
		return printError(app, err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // After the first signal, signals have their default effect again.
	return printError(app, app.RunContext(ctx, reorderArgs(app, args)))
}
