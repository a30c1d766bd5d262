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
	// stopTimeout is the default of -lock-timeout for pause, unpause and cancel. It is long enough to wait for a lock
	// holder that has died, or that is still planning.
	stopTimeout = 2 * time.Minute
	// timeoutWithoutController limits how long `ballast pause` runs if no controller answers. The command still tries,
	// because an existing journal can record the pause without a controller.
	timeoutWithoutController = 10 * time.Second
)

func pauseCommand() *cli.Command {
	return &cli.Command{
		Name:  "pause",
		Usage: "stop the running apply, and hold back copies and balancing",
		Description: "Asks the run that holds the lock to stop, and slows its copies. It asks for no confirmation.\n" +
			"Until `ballast unpause` or the end of -for, no run starts a copy or balances. Other changes still\n" +
			"apply, and so does the repair of partitions that refuse writes. Only `ballast cancel` stops a copy.\n\n" +
			"Examples:\n" +
			"  ballast pause prod\n" +
			"  ballast pause -for 8h -reason 'slow disks' prod",
		Flags: writeFlags(
			durationFlag("for", "end the pause after `TIME` (default: 4h)"),
			stringFlag("reason", "show `TEXT` to everybody whom the pause holds back"),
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
	lacksController := !c.IsSet("lock-timeout") && !cluster.CheckController(c.Context)
	result, err := runOn(c, cluster, onlyWarnings(c), func(ctx context.Context, env apply.Env) (apply.PauseResult, error) {
		if lacksController {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, timeoutWithoutController)
			defer cancel()
		}
		return apply.Pause(ctx, withStopTimeout(env), length, c.String("reason"))
	})
	if err != nil && lacksController {
		return fail("The pause is not recorded", "Repeat this command when a controller answers. The attempt ended with: %v", err)
	}
	if err != nil {
		return err
	}
	// An urgent run must not wait for the lock while this command reads the disks.
	released := cluster.Journal.Close()
	localJournal := ""
	if cluster.Config.Journal.Backend != config.KafkaJournal || c.String("local-journal") != "" {
		localJournal = cluster.Journal.Name()
	}
	printed := render.PauseResult(c.App.Writer, result, localJournal, textOptions(c))
	if !lacksController {
		cluster.WarnOfUnguardedDisks(c.Context, length)
	}
	return exitAfterWrites(c, result.Exit, released, printed)
}

func unpauseCommand() *cli.Command {
	return &cli.Command{
		Name:  "unpause",
		Usage: "allow copies and balancing again",
		Description: "Ends the pause, and starts nothing. The next apply continues, and gives slowed copies their rate\n" +
			"back. If a run holds the lock, unpause waits up to 2 minutes for it.\n\n" +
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
	result, err := runOn(c, cluster, onlyWarnings(c), func(ctx context.Context, env apply.Env) (apply.UnpauseResult, error) {
		return apply.Unpause(ctx, withStopTimeout(env))
	})
	if err != nil {
		return err
	}
	return exitAfterWrites(c, apply.ExitDone, render.UnpauseResult(c.App.Writer, result, textOptions(c)))
}

func withStopTimeout(env apply.Env) apply.Env {
	env.LockTimeout = cmp.Or(env.LockTimeout, stopTimeout)
	return env
}

// onlyWarnings returns the options for a short command. In a text log, its events would only repeat its result.
func onlyWarnings(c *cli.Context) render.EventOptions {
	o := eventOptions(c)
	o.Quiet = o.Quiet || !o.JSON
	return o
}
