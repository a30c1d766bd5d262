package main

import (
	"cmp"
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/apply"
	"ballast/cmd/ballast/internal/render"
	"ballast/config"
	"ballast/workflow"
)

const (
	// defaultPause is the default of -for.
	defaultPause = 4 * time.Hour
	// stopTimeout is the default of -lock-timeout for pause, unpause and cancel. It is long enough for the lock of
	// a dead process to expire, or for a running process to finish planning.
	stopTimeout = 2 * time.Minute
	// timeoutWithoutController limits how long `ballast pause` runs if no controller answers. The command still tries,
	// because an existing journal can record the pause without a controller.
	timeoutWithoutController = 10 * time.Second
)

func pauseCommand() *cli.Command {
	return &cli.Command{
		Name:  "pause",
		Usage: "stop the running apply, and hold back copies and balancing",
		Description: "Stops the running apply, and throttles the copies that it has started. It asks for no confirmation.\n" +
			"To stop those copies completely, use `ballast cancel`.\n\n" +
			"During the pause, ballast starts no copies and no balancing. It still applies other changes, and\n" +
			"repairs partitions that refuse writes. The pause ends with `ballast unpause`, or after the time\n" +
			"given with -for.\n\n" +
			"Examples:\n" +
			"  ballast pause prod\n" +
			"  ballast pause -for 8h -reason 'slow disks' prod",
		Flags: writeFlags(
			durationFlag("for", "end the pause after `TIME` (default: 4h)"),
			stringFlag("reason", "record `TEXT` as the reason, which status and paused runs show"),
		),
		Action: runPause,
	}
}

func runPause(c *cli.Context) error {
	if c.IsSet("for") && c.Duration("for") <= 0 {
		return fail("Invalid -for", "Use a time above 0, such as 8h.")
	}
	cluster, err := workflow.Open(c.Context, optionsOf(c, pathArgument(c)))
	if err != nil {
		return err
	}
	defer cluster.Close()
	length := cmp.Or(c.Duration("for"), defaultPause)
	lacksController := false
	if c.IsSet("lock-timeout") {
		// With -lock-timeout, the user is willing to wait for a slow controller too. So skip the quick check.
		const usualReadTimeout = 0
		cluster.Client.LimitWaitForController(usualReadTimeout)
	} else {
		lacksController = !cluster.CheckController(c.Context)
	}
	result, err := runOn(c, cluster, onlyWarnings(c), func(ctx context.Context, env apply.Env) (apply.PauseResult, error) {
		if lacksController {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, timeoutWithoutController)
			defer cancel()
		}
		return apply.Pause(ctx, withStopTimeout(env), length, c.String("reason"))
	})
	if err != nil && lacksController {
		return fail("The pause is not recorded",
			"Repeat this command when a controller answers. The attempt ended with: %v", err)
	}
	if err != nil {
		return err
	}
	// Release the lock now, so that an urgent run does not have to wait while WarnOfUnguardedDisks reads the disks.
	closeErr := cluster.Journal.Close()
	localJournal := "" // It stays empty if the journal is stored in the cluster.
	if cluster.Config.Journal.Backend != config.KafkaJournal || c.String("local-journal") != "" {
		localJournal = cluster.Journal.Name()
	}
	printErr := render.PauseResult(c.App.Writer, result, localJournal, textOptions(c))
	if !lacksController {
		cluster.WarnOfUnguardedDisks(c.Context, length)
	}
	result.Exit = printErrorsAfterWrites(c, result.Exit, closeErr, printErr)
	return exitWithResult(c, result.Exit, result)
}

func unpauseCommand() *cli.Command {
	return &cli.Command{
		Name:  "unpause",
		Usage: "allow copies and balancing again",
		Description: "Ends the pause, but does not start any work. The next apply continues the work, and restores the\n" +
			"speed of the copies. If an apply is running, unpause waits up to 2 minutes for it to end.\n\n" +
			"Examples:\n" +
			"  ballast unpause prod",
		Flags:  writeFlags(),
		Action: runUnpause,
	}
}

func runUnpause(c *cli.Context) error {
	cluster, err := workflow.Open(c.Context, optionsOf(c, pathArgument(c)))
	if err != nil {
		return err
	}
	defer cluster.Close()
	unpause := func(ctx context.Context, env apply.Env) (apply.UnpauseResult, error) {
		return apply.Unpause(ctx, withStopTimeout(env))
	}
	result, err := runOn(c, cluster, onlyWarnings(c), unpause)
	if err != nil {
		return err
	}
	printErr := render.UnpauseResult(c.App.Writer, result, textOptions(c))
	code := printErrorsAfterWrites(c, apply.ExitDone, printErr)
	return exitWithResult(c, code, result)
}

// withStopTimeout makes a command wait up to stopTimeout for the lock, unless -lock-timeout gives a time above 0.
func withStopTimeout(env apply.Env) apply.Env {
	env.LockTimeout = cmp.Or(env.LockTimeout, stopTimeout)
	return env
}

// onlyWarnings returns the options for a short command, whose events would only repeat the result. A text log then
// shows only warnings. A JSON log is not affected.
func onlyWarnings(c *cli.Context) render.EventOptions {
	o := eventOptions(c)
	if !o.JSON {
		o.Quiet = true
	}
	return o
}
