package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
	"ballast/test/snapshotfile"
	"ballast/test/wait"
)

// These are throttles for the 1.4 GB that the quickstart example copies.
const (
	// At this rate, the moves outlast any test.
	slowThrottle = "500kB/s"
	fastThrottle = "1GB/s"
)

// machine plays one computer on which ballast runs: it has a configuration directory, and reaches an embedded
// cluster. Each command is a separate process, so tests can send it signals.
type machine struct {
	*testing.T
	dir string
	box *sandbox.Sandbox

	// If beforeSignal is not nil, applyAndSignal calls it before sending the signal.
	beforeSignal func(pid int)
}

// newQuickstart returns a machine with a copy of the quickstart example. Its cluster runs in real time.
func newQuickstart(t *testing.T) *machine {
	t.Parallel()
	s := &machine{T: t, dir: t.TempDir()}
	require.NoError(t, os.CopyFS(s.dir, os.DirFS("../../../examples/quickstart")))
	snap := snapshotfile.Read(t, filepath.Join(s.dir, "snapshot.json"))
	s.box = startChecked(t, sandbox.Options{Snapshot: snap})
	return s
}

func (s *machine) command(args ...string) (*exec.Cmd, *bytes.Buffer) {
	out := &bytes.Buffer{}
	cmd := exec.Command(os.Args[0], append(args, "-bootstrap", strings.Join(s.box.Bootstrap(), ","), s.dir)...)
	cmd.Stdout = out
	cmd.Stderr = out
	return cmd, out
}

func (s *machine) ballast(wantExit int, args ...string) string {
	s.Helper()
	cmd, out := s.command(args...)
	cmd.Run()
	require.Equal(s, wantExit, cmd.ProcessState.ExitCode(), "ballast %v\n%s", args, out)
	return out.String()
}

// applyAndSignal runs apply until moves are in flight, and sends it a signal.
func (s *machine) applyAndSignal(signal os.Signal) (exit int, out string) {
	s.Helper()
	cmd, buf := s.command("apply", "-auto-approve", "-throttle", slowThrottle)
	require.NoError(s, cmd.Start())
	s.awaitMoves()
	if s.beforeSignal != nil {
		s.beforeSignal(cmd.Process.Pid)
	}
	require.NoError(s, cmd.Process.Signal(signal))
	// If the run wrongly waits for its moves, the watchdog kills it, and the caller sees a wrong exit code.
	watchdog := time.AfterFunc(time.Minute, func() { cmd.Process.Kill() })
	defer watchdog.Stop()
	cmd.Wait()
	return cmd.ProcessState.ExitCode(), buf.String()
}

func (s *machine) awaitMoves() {
	s.Helper()
	wait.Until(s, "moves are in flight", func() bool { return s.moving() > 0 })
}

// moving counts the partitions that are being reassigned.
func (s *machine) moving() (n int) {
	for _, t := range s.box.Snapshot().Topics {
		for i := range t.Partitions {
			if t.Partitions[i].InFlight() {
				n++
			}
		}
	}
	return n
}

// throttles counts the replication throttles that the cluster has.
func (s *machine) throttles() (n int) {
	count := func(config map[string]state.ConfigValue) {
		for name, v := range config {
			if strings.Contains(name, "replication.throttled") && v.Source != state.SourceDefault {
				n++
			}
		}
	}
	snap := s.box.Snapshot()
	for _, b := range snap.Brokers {
		count(b.Config)
	}
	for _, t := range snap.Topics {
		count(t.Config)
	}
	return n
}

// checkNothingLeft checks that nothing is left to do, in flight or throttled.
func (s *machine) checkNothingLeft() {
	s.Helper()
	s.ballast(exitDone, "plan", "-detailed-exitcode")
	assert.Zero(s, s.moving())
	assert.Zero(s, s.throttles())
}

func TestAHangupStopsARunCleanly(t *testing.T) {
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("the tests run under nohup")
	}
	code, out := newQuickstart(t).applyAndSignal(syscall.SIGHUP)
	assert.Equal(t, exitPartWay, code)
	assert.Contains(t, out, "To continue: ballast apply")
}

func TestInterruptedRunsCanBeContinued(t *testing.T) {
	slow.Test(t, "runs many commands")
	s := newQuickstart(t)
	code, out := s.applyAndSignal(os.Interrupt)
	assert.Equal(t, exitPartWay, code)
	for _, want := range []string{
		"Stopping. Moves in progress continue.",
		"Stopped: interrupted",
		"Moves that continue:",
		"To continue: ballast apply",
		"ballast cancel",
	} {
		assert.Contains(t, out, want)
	}
	if strings.Contains(out, "0 of 6 moves finished") {
		assert.NotContains(t, out, "replicas copied", "copies in progress count as done")
	}
	assert.NotZero(t, s.throttles(), "the moves that continue are not throttled")
	status := s.ballast(exitDone, "status")
	assert.Contains(t, status, "An apply stopped before it finished")
	assert.NotContains(t, status, "is running")
	s.runSuggested(out, "To continue: ", "-auto-approve", "-throttle", fastThrottle)
	s.checkNothingLeft()
}

// The commands that a saved plan prints work in a directory without a configuration.
func TestSuggestedCommandsWorkWithoutAConfiguration(t *testing.T) {
	s := newQuickstart(t)
	plan := filepath.Join(t.TempDir(), "a.plan")
	s.ballast(exitDone, "plan", "-out", plan)
	s.dir = t.TempDir()
	cmd, buf := s.command("apply", "-throttle", slowThrottle, "-config", s.dir)
	// command appends the directory, but here the plan file takes its place.
	cmd.Args[len(cmd.Args)-1] = plan
	require.NoError(t, cmd.Start())
	s.awaitMoves()
	cmd.Process.Signal(os.Interrupt)
	cmd.Wait()
	s.runSuggested(buf.String(), "To cancel the moves: ", "-auto-approve")
	assert.Zero(t, s.moving())
	assert.Zero(t, s.throttles())
}

// runSuggested runs the command that was printed after a label, with more flags.
func (s *machine) runSuggested(out, label string, flags ...string) {
	s.Helper()
	_, after, _ := strings.Cut(out, label)
	line, _, _ := strings.Cut(after, "\n")
	words := strings.Fields(line)
	require.GreaterOrEqual(s, len(words), 2, "%q\n%s", label, out)
	require.Equal(s, "ballast", words[0], label)
	args := append(words[1:], flags...)
	cmd := exec.Command(os.Args[0], args...)
	said, err := cmd.CombinedOutput()
	require.NoError(s, err, "ballast %s\n%s", strings.Join(args, " "), said)
}

// With either kind of journal, status does not call a running apply unfinished.
func TestStatusNamesTheRunningApply(t *testing.T) {
	slow.Test(t, "runs many commands")
	t.Parallel()
	for name, journal := range map[string]string{
		"in a file": "",
		"in the cluster": `
			journal {
				backend = "kafka"
			}
		`,
	} {
		t.Run(name, func(t *testing.T) {
			s := newQuickstart(t)
			require.NoError(t, os.WriteFile(filepath.Join(s.dir, "journal.hcl"), []byte(journal), 0o644))
			s.beforeSignal = func(pid int) {
				host, _ := os.Hostname()
				text := s.ballast(exitDone, "status")
				for _, want := range []string{
					"An apply is running: apply", fmt.Sprintf("(process %d)", pid), "on " + host, "since ",
				} {
					assert.Contains(t, text, want)
				}
				assert.NotContains(t, text, "stopped before", "it offers to go on with a run that is alive")
				assert.NotContains(t, text, "To continue", "it offers to go on with a run that is alive")
			}
			s.applyAndSignal(os.Interrupt)
			s.ballast(exitDone, "cancel", "-auto-approve")
		})
	}
}

// Each run is interrupted a few requests later than the previous one, until a run gets as far as its first
// write.
func TestInterruptsBeforeTheFirstWriteAreNamed(t *testing.T) {
	slow.Test(t, "runs many commands")
	s := newQuickstart(t)
	for nth := 1; len(s.box.Writes()) == 0; nth += 7 {
		cmd, out := s.command("apply", "-auto-approve", "-throttle", slowThrottle)
		started := make(chan struct{})
		requests := 0
		remove := s.box.InjectFault(sandbox.Fault{Key: sandbox.AnyKey, Only: func(kmsg.Request) bool {
			if requests++; requests == nth {
				<-started
				cmd.Process.Signal(os.Interrupt)
			}
			return false
		}})
		require.NoError(t, cmd.Start())
		close(started)
		cmd.Wait()
		remove()
		text := strings.ToLower(out.String())
		require.NotContains(t, text, "context canceled", "interrupted at request %d", nth)
		require.Contains(t, text, "interrupted", "interrupted at request %d", nth)
	}
}

func TestInterruptedRunsCanBeCancelled(t *testing.T) {
	s := newQuickstart(t)
	s.applyAndSignal(os.Interrupt)
	out := s.ballast(exitDone, "cancel", "-auto-approve")
	assert.Contains(t, out, "Cancelled 6 moves")
	assert.Zero(t, s.moving())
	assert.Zero(t, s.throttles())
	s.ballast(exitChanges, "plan", "-detailed-exitcode")
}

func TestKilledRunsFinishWithTheSameCommand(t *testing.T) {
	s := newQuickstart(t)
	s.declare("journal.hcl", localJournalBlock) // Its lock ends with the process.
	s.applyAndSignal(syscall.SIGKILL)
	assert.NotZero(t, s.throttles(), "it was not killed in a batch")
	s.ballast(exitDone, "apply", "-auto-approve", "-throttle", fastThrottle)
	s.checkNothingLeft()
}

func TestAnotherMachineContinuesWithTheSharedJournal(t *testing.T) {
	slow.Test(t, "runs many commands")
	s := newQuickstart(t)
	block := `
		journal {
			backend = "kafka"
		}
	`
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "journal.hcl"), []byte(block), 0o644))
	code, _ := s.applyAndSignal(os.Interrupt)
	assert.Equal(t, exitPartWay, code)
	assert.NoDirExists(t, filepath.Join(s.dir, ".ballast"), "there is a journal beside the configuration too")
	elsewhere := t.TempDir()
	require.NoError(t, os.CopyFS(elsewhere, os.DirFS(s.dir)))
	s.dir = elsewhere
	status := s.ballast(exitDone, "status")
	assert.Contains(t, status, "An apply stopped before it finished")
	assert.Contains(t, status, " ballast\n")
	file := filepath.Join(s.dir, "report.md")
	s.ballast(exitDone, "apply", "-auto-approve", "-throttle", "none", "-report", file)
	s.checkNothingLeft()
	report, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Contains(t, string(report), "sha256:")
	assert.Contains(t, string(report), s.box.Snapshot().ClusterID)
}

func TestADeletionCanBeWithdrawnBeforeARunIsContinued(t *testing.T) {
	s := newQuickstart(t)
	file := filepath.Join(s.dir, "absent.hcl")
	require.NoError(t, os.WriteFile(file, []byte(`
		absent_topic "sessions" {
			max_bytes = "1TB"
		}
	`), 0o644))
	// A deletion comes first, so only a refusal leaves it to the next run.
	s.box.InjectFault(sandbox.Fault{Key: kmsg.DeleteTopics.Int16(), Code: kerr.PolicyViolation.Code, Times: 1})
	exit, out := s.applyAndSignal(os.Interrupt)
	require.Equal(t, exitPartWay, exit, out)
	require.NoError(t, os.Remove(file))
	s.ballast(exitDone, "apply", "-auto-approve", "-throttle", "none")
	assert.NotNil(t, s.box.Snapshot().Topic("sessions"), "the topic was deleted")
}

func TestTheSuggestedCommandKeepsTheThrottle(t *testing.T) {
	s := newQuickstart(t)
	_, out := s.applyAndSignal(os.Interrupt)
	assert.Contains(t, out, "ballast apply -throttle "+slowThrottle)
	s.ballast(exitDone, "apply", "-auto-approve", "-throttle", "none")
}
