package benchmarks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Used has the time and memory that a process used.
type Used struct {
	Wall time.Duration
	// CPU is the sum of user and system time.
	CPU time.Duration
	// MiB is the peak resident memory.
	MiB int
}

// launcherEnv names the environment variable that turns the test binary into a launcher. The launcher runs
// the command in its arguments, and prints a Used as JSON. The variable's value is the command's timeout.
const launcherEnv = "BALLAST_BENCHMARK_LAUNCHER"

func TestMain(m *testing.M) {
	timeout := os.Getenv(launcherEnv)
	if timeout == "" {
		os.Exit(m.Run())
	}
	u, err := timed(timeout, os.Args[1:])
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(u)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run runs a command in a directory, kills it after the timeout, and returns the resources that it used. On
// Linux, a process inherits the peak memory of its parent, and this process is large. So run starts a new,
// small copy of the test binary, which launches the command.
func run(timeout time.Duration, dir string, command ...string) (u Used, err error) {
	self, err := os.Executable()
	if err != nil {
		return u, err
	}
	cmd := exec.Command(self, command...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), launcherEnv+"="+timeout.String())
	var out, stderr strings.Builder
	cmd.Stdout = &out
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		return u, fmt.Errorf("%w: %s", err, stderr.String())
	}
	return u, json.Unmarshal([]byte(out.String()), &u)
}

// timed runs a command and returns what it used.
func timed(timeout string, command []string) (u Used, err error) {
	most, err := time.ParseDuration(timeout)
	if err != nil {
		return u, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), most)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = append(os.Environ(), launcherEnv+"=")
	cmd.Stderr = os.Stderr
	start := time.Now()
	err = cmd.Run()
	u.Wall = time.Since(start)
	if err != nil {
		return u, fmt.Errorf("after %v: %w", u.Wall.Round(time.Second), err)
	}
	usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage)
	if !ok {
		return u, errors.New("this system does not report what a process used")
	}
	u.CPU = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	// Linux reports Maxrss in KiB.
	u.MiB = int(usage.Maxrss / 1024)
	return u, nil
}

// On Linux, a process inherits the peak memory of its parent. The measurement must not depend on how large
// the test process is.
func TestMemoryIsThatOfThePlanAlone(t *testing.T) {
	large := make([]byte, 400<<20)
	for i := range large {
		large[i] = 1
	}
	m, err := Measure(build(t), t.TempDir(), small())
	require.NoError(t, err)
	assert.GreaterOrEqual(t, m.MiB, 5)
	assert.LessOrEqual(t, m.MiB, 200)
	assert.Positive(t, m.CPU)
	assert.Equal(t, byte(1), large[0])
}
