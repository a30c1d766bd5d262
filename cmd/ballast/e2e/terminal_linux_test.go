package e2e

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"ballast/state"
	"ballast/state/sandbox"
)

// pty opens a pseudo-terminal of 80 columns. The program gets theirs, and the test reads its output from
// ours.
func pty(t *testing.T) (ours, theirs *os.File) {
	t.Helper()
	ours, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Skipf("no pseudo-terminals here: %v", err)
	}
	t.Cleanup(func() { ours.Close() })
	fd := int(ours.Fd())
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	theirs, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 40, Col: 80}); err != nil {
		t.Fatal(err)
	}
	return ours, theirs
}

// onTerminal runs the program on a terminal and returns its output.
func onTerminal(t *testing.T, env []string, args ...string) string {
	t.Helper()
	ours, theirs := pty(t)
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env = append(append(os.Environ(), "TERM=xterm"), env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = theirs, theirs, theirs
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	theirs.Close()
	var out bytes.Buffer
	if _, err := io.Copy(&out, ours); err != nil && !errors.Is(err, syscall.EIO) {
		t.Fatalf("got %v, want no error but the end of the terminal", err)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	return out.String()
}

func TestTerminalsShowColoursAndABar(t *testing.T) {
	s := newQuickstart(t)
	bootstrap := strings.Join(s.box.Bootstrap(), ",")
	plan := onTerminal(t, []string{"NO_COLOR="}, "plan", "-bootstrap", bootstrap, s.dir)
	if !strings.Contains(plan, "\x1b[32m6\x1b[0m") {
		t.Errorf("a replica that is added is not green:\n%s", plan)
	}
	for _, line := range [][]string{{"plan", "-bootstrap", bootstrap, s.dir, "-no-color"}, {"-no-color", "help", "topic"}} {
		if got := onTerminal(t, []string{"NO_COLOR="}, line...); strings.Contains(got, "\x1b") {
			t.Errorf("%v prints %q, want no colours", line, got)
		}
	}
	colourless := onTerminal(t, []string{"NO_COLOR=1"}, "plan", "-bootstrap", bootstrap, s.dir)
	if strings.Contains(colourless, "\x1b") {
		t.Errorf("NO_COLOR is not honoured:\n%q", colourless)
	}
	for line := range strings.SplitSeq(colourless, "\r\n") {
		if len([]rune(line)) > 80 {
			t.Errorf("a line of %d columns on 80: %s", len([]rune(line)), line)
		}
	}
	applied := onTerminal(t, []string{"NO_COLOR="}, "apply", "-auto-approve", "-throttle", "60MB/s", "-bootstrap", bootstrap, s.dir)
	if !regexp.MustCompile(`\d+% \|█+ *\| .*\d of 6 moves`).MatchString(applied) {
		t.Errorf("no progress bar:\n%q", applied)
	}
	if !strings.Contains(applied, "\x1b[32mDone in ") {
		t.Errorf("it does not end green:\n%q", applied)
	}
}

func TestAnInterruptAtThePromptWritesNothing(t *testing.T) {
	s := newQuickstart(t)
	ours, theirs := pty(t)
	cmd, _ := s.command("apply")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = theirs, theirs, theirs
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	theirs.Close()
	out := bufio.NewReader(ours)
	var said strings.Builder
	for asked := false; ; {
		r, _, err := out.ReadRune()
		if err != nil {
			// The program has ended and closed the terminal.
			break
		}
		said.WriteRune(r)
		if !asked && strings.HasSuffix(said.String(), "to continue: ") {
			asked = true
			if err := cmd.Process.Signal(os.Interrupt); err != nil {
				t.Fatal(err)
			}
		}
	}
	cmd.Wait()
	if got := cmd.ProcessState.ExitCode(); got != exitError || !strings.Contains(said.String(), "Nothing was applied") {
		t.Errorf("it exits with %d:\n%s", got, said.String())
	}
	if s.moving() > 0 {
		t.Error("moves are in flight")
	}
}

func TestNobodyAtATerminalIsWarnedOfALocalJournal(t *testing.T) {
	b := newBranch(t, "")
	b.write("cluster.hcl", fmt.Sprintf("cluster \"lab\" { bootstrap = [%q] }\n", b.box.Bootstrap()[0]))
	for _, stream := range []string{"stdin", "stderr", "none"} {
		b.write("main.hcl", strings.Replace(topicC, `"c"`, `"`+stream+`"`, 1))
		ours, theirs := pty(t)
		var out bytes.Buffer
		cmd := exec.Command(os.Args[0], "apply", "-auto-approve", b.dir)
		cmd.Stderr = &out
		switch stream {
		case "stdin":
			cmd.Stdin = theirs
		case "stderr":
			cmd.Stderr = theirs
		}
		b.must(cmd.Start())
		theirs.Close()
		// Reading fails once the program has closed the terminal.
		shown, _ := io.ReadAll(ours)
		b.must(cmd.Wait())
		if said := out.String() + string(shown); strings.Contains(said, "The journal is a local file") != (stream == "none") {
			t.Errorf("with a terminal on %s:\n%s", stream, said)
		}
	}
}

func TestAWatchClearsTheScreenOnlyForTextOnATerminal(t *testing.T) {
	b := newBranch(t, "")
	for _, test := range []struct {
		format             string
		onTerminal, clears bool
	}{
		{"text", true, true},
		{"json", true, false},
		{"text", false, false},
	} {
		ours, theirs := pty(t)
		cmd := exec.Command(os.Args[0], "status", "-watch", "-json="+strconv.FormatBool(test.format == "json"), b.dir)
		var out io.Reader = ours
		if test.onTerminal {
			cmd.Stdout = theirs
		} else {
			pipe, err := cmd.StdoutPipe()
			b.must(err)
			out = pipe
		}
		b.must(cmd.Start())
		theirs.Close()
		first, err := bufio.NewReader(out).ReadString('\n')
		b.must(errors.Join(err, cmd.Process.Signal(os.Interrupt)))
		_, _ = io.Copy(io.Discard, out)
		b.must(cmd.Wait())
		if strings.Contains(first, "\x1b[2J") != test.clears {
			t.Errorf("%+v begins with %q", test, first)
		}
	}
}

func TestCancelAsksAboutMovesBetweenLogDirs(t *testing.T) {
	s := sandbox.Empty(1, 1)
	s.Brokers[0].LogDirs = []state.LogDir{{Path: "/a"}, {Path: "/b"}}
	p := state.Partition{Replicas: []state.BrokerID{1}, ISR: []state.BrokerID{1}, Leader: 1, Size: state.KnownSize(1e9)}
	p.AddReplica(state.ReplicaSize{Broker: 1, Dir: "/a", Bytes: 1e9}, 2)
	p.AddReplica(state.ReplicaSize{Broker: 1, Dir: "/b", Future: true}, 2)
	s.Topics = []state.Topic{{Name: "orders", Partitions: []state.Partition{p}}}
	box := startChecked(t, sandbox.Options{Snapshot: s, Speed: 1e-9})
	ours, theirs := pty(t)
	defer theirs.Close()
	if _, err := ours.WriteString("no\n"); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(os.Args[0], "cancel", "-bootstrap", box.Bootstrap()[0], t.TempDir())
	cmd.Stdin = theirs
	out, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "Cancel 0 of these 1 moves") {
		t.Errorf("want an error and %q in out, got %v\n%s", "Cancel 0 of these 1 moves", err, out)
	}
}
