package chaos

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// maxSilence is how long a command can print nothing.
	maxSilence = time.Minute
	// commandTimeout only ends a command that would hang.
	commandTimeout = 20 * time.Minute
)

// command is one process of ballast.
type command struct {
	// number tells the output of this command from that of others in the transcript.
	number    int
	arguments string
	process   *os.Process
	// ended is closed when the process has ended. Only then can the fields below be read.
	ended chan struct{}
	// exitCode is -1 if a signal has ended the process.
	exitCode int
	timedOut bool

	transcript io.Writer
	stalls     *stallMeter

	output strings.Builder
	// lastOutput is when the command last printed something, and stalledAtLastOutput is what stalls showed then.
	lastOutput          time.Time
	stalledAtLastOutput time.Duration
	longestSilence      time.Duration
	// longestOwnSilence leaves out the time during which the whole machine stalled.
	longestOwnSilence time.Duration
}

// start runs ballast in a directory. A shell splits the arguments, as it does when a person pastes advice.
func (c *command) start(ctx context.Context, dir string) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	process := exec.CommandContext(ctx, "sh", "-c", `exec "$0" `+c.arguments, *program)
	process.Dir = dir
	process.Stdout = c
	process.Stderr = c
	c.lastOutput = time.Now()
	c.stalledAtLastOutput = c.stalls.total()
	if err := process.Start(); err != nil {
		cancel()
		return err
	}
	c.process = process.Process
	c.ended = make(chan struct{})
	go func() {
		defer close(c.ended)
		defer cancel()
		_ = process.Wait()
		c.exitCode = process.ProcessState.ExitCode()
		c.timedOut = ctx.Err() != nil
		c.endSilence()
	}()
	return nil
}

// Write takes the output of the process, and copies it to the transcript.
func (c *command) Write(text []byte) (int, error) {
	c.endSilence()
	for line := range strings.Lines(string(text)) {
		fmt.Fprintf(c.transcript, "%s   %d| %s\n", timeOfDay(), c.number, strings.TrimSuffix(line, "\n"))
	}
	return c.output.Write(text)
}

func (c *command) endSilence() {
	silence := time.Since(c.lastOutput)
	stalled := c.stalls.total()
	c.longestSilence = max(c.longestSilence, silence)
	c.longestOwnSilence = max(c.longestOwnSilence, silence-(stalled-c.stalledAtLastOutput))
	c.lastOutput = time.Now()
	c.stalledAtLastOutput = stalled
}

func (c *command) hasEnded() bool {
	select {
	case <-c.ended:
		return true
	default:
		return false
	}
}

// runsFor waits until the command ends, or for the given time. It reports whether the command is still running.
func (c *command) runsFor(duration time.Duration) bool {
	select {
	case <-c.ended:
		return false
	case <-time.After(duration):
		return true
	}
}

// stallMeter measures how long the machine has kept the test itself from running.
type stallMeter struct{ nanoseconds atomic.Int64 }

func (m *stallMeter) run(ctx context.Context) {
	const shortestStall = 2 * time.Second
	last := time.Now()
	every(ctx, 100*time.Millisecond, func() {
		if gap := time.Since(last); gap > shortestStall {
			m.nanoseconds.Add(int64(gap))
		}
		last = time.Now()
	})
}

func (m *stallMeter) total() time.Duration { return time.Duration(m.nanoseconds.Load()) }

func timeOfDay() string { return time.Now().Format("15:04:05.000") }
