package command

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"ballast/internal/waits"
)

// watchedOutput runs work as the action of a command, under a watchdog and on a simulated clock. It returns
// standard error without the times of day.
func watchedOutput(t *testing.T, commandLine string, work func(*cli.Context)) string {
	var stdout, stderr strings.Builder
	synctest.Test(t, func(t *testing.T) {
		args := strings.Fields(commandLine)
		app := newApp()
		app.Writer, app.ErrWriter = &stdout, &stderr
		app.Command(args[1]).Action = func(c *cli.Context) error {
			stop := startWatchdog(c)
			defer stop()
			work(c)
			return nil
		}
		require.NoError(t, app.RunContext(t.Context(), args))
	})
	return regexp.MustCompile(`\d\d:\d\d:\d\d  `).ReplaceAllString(stderr.String(), "")
}

func waitForBroker(ctx context.Context, length time.Duration) {
	defer waits.Begin(ctx, "broker 3")()
	time.Sleep(length)
}

func TestNoCommandIsSilentForAMinute(t *testing.T) {
	hangAtStart := func(c *cli.Context) { waitForBroker(c.Context, time.Minute) }
	hang := func(c *cli.Context) {
		fmt.Fprintln(c.App.Writer, "started")
		waitForBroker(c.Context, time.Minute)
	}
	crawl := func(c *cli.Context) {
		for range 10 {
			waitForBroker(c.Context, 9*time.Second)
		}
	}
	hangButPrint := func(c *cli.Context) {
		defer waits.Begin(c.Context, "broker 3")()
		for range 10 {
			fmt.Fprintln(c.App.Writer, "progress")
			time.Sleep(9 * time.Second)
		}
	}
	hangAfterBar := func(c *cli.Context) {
		fmt.Fprint(c.App.ErrWriter, "50%")
		hang(c)
	}
	const reportsHang = "Waiting for broker 3 (10s so far)\nWaiting for broker 3 (50s so far)\n"
	for name, test := range map[string]struct {
		commandLine string
		work        func(*cli.Context)
		want        string
	}{
		"one slow response":          {"ballast plan", hang, reportsHang},
		"before any output":          {"ballast plan", hangAtStart, "Waiting for broker 3 (40s so far)\n"},
		"many slow responses":        {"ballast plan", crawl, "Still working after 40s\nStill working after 1m20s\n"},
		"other output":               {"ballast plan", hangButPrint, ""},
		"a progress bar":             {"ballast apply", hangAfterBar, "50%\n" + reportsHang},
		"quiet, one slow response":   {"ballast apply -quiet", hang, reportsHang},
		"quiet, many slow responses": {"ballast apply -quiet", crawl, ""},
		"a JSON log": {"ballast apply -log-format json", crawl,
			`{"at":"2000-01-01T00:00:40Z","event":"waiting","message":"Still working after 40s"}` + "\n" +
				`{"at":"2000-01-01T00:01:20Z","event":"waiting","message":"Still working after 1m20s"}` + "\n"},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, test.want, watchedOutput(t, test.commandLine, test.work))
		})
	}
}

func TestTheWatchdogDoesNotInterruptAPrompt(t *testing.T) {
	got := watchedOutput(t, "ballast apply", func(c *cli.Context) {
		resume := pauseWatchdog(c)
		time.Sleep(time.Hour)
		resume()
		time.Sleep(time.Minute)
	})
	assert.Equal(t, 1, strings.Count(got, "Still working"),
		"only the minute after the prompt should be reported, but the command prints")
}
