package realkafka

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"

	"ballast/state"
)

// jvmFlags keep a node small, at about 260 MB, and quick to start.
var jvmFlags = []string{"-Xmx220m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto",
	"-Dorg.slf4j.simpleLogger.defaultLogLevel=info", "-Dorg.slf4j.simpleLogger.showDateTime=true"}

// node is one JVM: a broker, a KRaft controller, or ZooKeeper.
type node struct {
	id        state.BrokerID
	class     string
	namespace namespace
	host      string
	port      int
	// securePort is the port of a broker's second listener; see Secure.
	securePort int
	// dir holds the node's properties, data and log.
	dir            string
	jars           string
	propertiesFile string
	// flags are added to jvmFlags.
	flags []string

	cmd *exec.Cmd
	// done is closed when the process has ended.
	done chan struct{}
}

func (n *node) address() string { return fmt.Sprintf("%s:%d", n.host, n.port) }

// java returns a command that runs one of Kafka's classes in the namespace.
func (ns namespace) java(ctx context.Context, jars string, flags []string, class string, args ...string) *exec.Cmd {
	if _, err := os.Stat(classArchive(jars)); err == nil {
		flags = append(slices.Clip(flags), "-XX:SharedArchiveFile="+classArchive(jars), "-Xlog:disable")
	}
	return ns.command(ctx, "java", slices.Concat(flags, []string{"-cp", filepath.Join(jars, "*"), class}, args)...)
}

// start runs the node. Its output is appended to its log.
func (n *node) start() error {
	log, err := os.OpenFile(n.log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	flags := slices.Concat(jvmFlags, n.flags)
	if _, err := os.Stat(classArchive(n.jars)); err != nil {
		flags = append(flags, "-XX:DumpLoadedClassList="+n.classList())
	}
	cmd := n.namespace.java(context.Background(), n.jars, flags, n.class, n.propertiesFile)
	cmd.Dir = n.dir
	cmd.Stdout = log
	cmd.Stderr = log
	defer log.Close() // The process has its own copy.
	done, err := startChild(cmd)
	if err != nil {
		return fmt.Errorf("starting node %d: %w", n.id, err)
	}
	n.cmd = cmd
	n.done = done
	return nil
}

// startChild starts a process that ends with the test, even after a panic. The channel is closed
// when the process has ended.
func startChild(cmd *exec.Cmd) (chan struct{}, error) {
	cmd.SysProcAttr = ownGroup()
	started := make(chan error)
	done := make(chan struct{})
	go func() {
		// The kernel kills the child when the thread that started it ends (see ownGroup). So this
		// goroutine keeps its thread until the child has exited.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(done)
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait()
		}
	}()
	return done, <-started
}

func (n *node) log() string { return filepath.Join(n.dir, "node.log") }

// running reports whether the process is running.
func (n *node) running() bool {
	if n.done == nil {
		return false
	}
	select {
	case <-n.done:
		return false
	default:
		return true
	}
}

// signal sends the process a signal.
func (n *node) signal(sig syscall.Signal) error {
	if !n.running() {
		return fmt.Errorf("node %d is not running", n.id)
	}
	return n.cmd.Process.Signal(sig)
}

// end sends the process a signal that ends it, and waits until it has ended.
func (n *node) end(sig syscall.Signal) error {
	if err := n.signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	select {
	case <-n.done:
		return nil
	case <-time.After(3 * time.Minute): // A controlled shutdown is slow on a busy machine.
		return fmt.Errorf("node %d (process %d) does not end", n.id, n.cmd.Process.Pid)
	}
}

// tail returns the end of the node's log, up to the given number of bytes.
func (n *node) tail(size int) string {
	data, err := os.ReadFile(n.log())
	if err != nil {
		return err.Error()
	}
	return string(data[max(0, len(data)-size):])
}
