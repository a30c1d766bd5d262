package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/test/slow"
	"ballast/test/wait"
)

// containedJob is a job that runs in a PID namespace of its own, as in a container. Its drain never ends by itself.
type containedJob struct {
	*branch
	// pid is the namespace's process 1, as seen from outside.
	pid   string
	log   bytes.Buffer
	ended chan int
}

// startContainedJob starts the job. If there is a wrapper, that becomes process 1, and the job is its child.
func startContainedJob(t *testing.T, wrapper ...string) *containedJob {
	slow.Test(t, "runs many commands")
	unshare := []string{"--map-root-user", "--pid", "--kill-child", "--mount-proc"}
	if out, err := exec.Command("unshare", append(unshare, "nsenter", "--version")...).CombinedOutput(); err != nil {
		t.Skipf("cannot make a PID namespace with unshare, or nsenter is missing: %v: %s", err, out)
	}
	j := &containedJob{branch: newBranch(t, topicA), ended: make(chan int, 1)}
	j.box.StallMove("a", 0)
	j.commit(topicWith("a", "replication_factor = 3"))
	args := slices.Concat(unshare, wrapper, []string{os.Args[0], "apply", "-changed", j.dir})
	cmd := exec.CommandContext(t.Context(), "unshare", args...)
	cmd.Stdout, cmd.Stderr = &j.log, &j.log
	require.NoError(t, cmd.Start())
	go func() {
		_ = cmd.Wait()
		j.ended <- cmd.ProcessState.ExitCode()
	}()
	wait.Until(t, "the copy runs", func() bool { return aMoves(j.box.Snapshot()) })
	j.pid = strings.TrimSpace(read(fmt.Sprintf("/proc/%d/task/%[1]d/children", cmd.Process.Pid)))
	return j
}

// inside returns a command of ballast that joins the job's namespace, as with `kubectl exec`.
func (j *containedJob) inside(args ...string) *exec.Cmd {
	join := []string{"--target", j.pid, "--user", "--preserve-credentials", "--pid", "--mount", os.Args[0]}
	return exec.CommandContext(j.Context(), "nsenter", slices.Concat(join, args, []string{j.dir})...)
}

// join starts a command inside, and waits until it has printed something.
func (j *containedJob) join(args ...string) {
	cmd := j.inside(args...)
	output, terminal := pty(j.T)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal, terminal, terminal
	require.NoError(j, cmd.Start())
	j.Cleanup(func() { _ = cmd.Wait() })
	_, err := output.Read(make([]byte, 1))
	require.NoError(j, err)
}

// requireStopped waits for the end of the job. That wait is shorter than the job's own wait for a joined command.
func (j *containedJob) requireStopped() {
	wait.Until(j, "the job has ended", func() bool { return len(j.ended) > 0 })
	require.Equal(j, exitPartWay, <-j.ended, "%s", &j.log)
}

func TestAPauseFinishesInTheContainerOfItsJob(t *testing.T) {
	for name, wrapper := range map[string][]string{
		"as process 1":  nil,
		"under a shell": {"sh", "-c", `"$@"; exit $?`, "sh"},
	} {
		t.Run(name, func(t *testing.T) {
			j := startContainedJob(t, wrapper...)
			out, err := j.inside("pause").CombinedOutput()
			require.NoError(t, err, "%s", out)
			j.requireStopped()
			assert.Contains(t, string(out), "slowed, but not stopped")
			j.ballast(exitDone, "paused by ", "drift")
		})
	}
}

func TestACancelFinishesInTheContainerOfItsJob(t *testing.T) {
	j := startContainedJob(t)
	out, err := j.inside("cancel", "-auto-approve").CombinedOutput()
	require.NoError(t, err, "%s", out)
	j.requireStopped()
	assert.Contains(t, string(out), "No job starts them again")
	assert.Contains(t, unwrapped(j.log.String()), "unless that cancel succeeds")
	j.job(exitDone, "Cancelled")
	assert.Equal(t, []state.BrokerID{1, 2}, j.box.Snapshot().Topic("a").Partitions[0].Replicas)
}

func TestAContainerDoesNotWaitForOtherCommands(t *testing.T) {
	j := startContainedJob(t)
	j.join("status", "-watch")
	j.ballast(exitDone, "", "pause") // The job cannot see this process, but shares its local journal.
	j.requireStopped()
}

func TestATerminatedContainerDoesNotWaitForACancel(t *testing.T) {
	j := startContainedJob(t)
	j.join("cancel") // It waits at its prompt.
	pid, err := strconv.Atoi(j.pid)
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(pid, syscall.SIGTERM))
	j.requireStopped()
}
