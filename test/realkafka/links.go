package realkafka

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"ballast/state"
)

// With Options.Links, each broker runs in its own network namespace. A virtual link connects it to
// a bridge in one more namespace, called the hub. The controller and all clients run in the hub.
// Limiting a link therefore does not affect the machine's own network.

// namespace identifies a network namespace by the id of the process that keeps it alive. 0 stands
// for the machine's own namespace.
type namespace int

// network maps each broker to its namespace, and ControllerID to the hub. It is nil without
// Options.Links.
type network map[state.BrokerID]namespace

// host returns the IP address of a node.
func (n network) host(id state.BrokerID) string {
	if n == nil {
		return "127.0.0.1"
	}
	return fmt.Sprintf("10.0.0.%d", min(id, 254))
}

// newNetwork creates and connects the namespaces of a cluster. They last until the test ends. It
// skips the test if this process cannot create them.
func newNetwork(t testing.TB, o Options) network {
	t.Helper()
	if !o.Links {
		return nil
	}
	require := func(err error) {
		if err != nil {
			t.Skipf("NOT TESTED ON A REAL CLUSTER: limited links need Linux, root, iproute2 and util-linux: %v", err)
		}
	}
	hub, err := newNamespace(t)
	require(err)
	n := network{ControllerID: hub}
	require(hub.run("ip link add hub type bridge"))
	require(hub.configure("hub", n.host(ControllerID)))
	for id := state.BrokerID(1); int(id) <= o.Brokers; id++ {
		n[id], err = newNamespace(t)
		require(err)
		require(hub.run("ip link add to%d type veth peer name eth0 netns %d", id, n[id]))
		require(hub.run("ip link set to%d master hub up", id))
		require(n[id].configure("eth0", n.host(id)))
		require(n.limit(id, unlimited))
	}
	return n
}

// newNamespace starts a process that keeps a new namespace alive. The process ends when its
// standard input is closed, which also happens if the test is killed.
func newNamespace(t testing.TB) (namespace, error) {
	keeper := exec.Command("unshare", "--net", "sh", "-c", "echo ready; exec cat")
	in, err := keeper.StdinPipe()
	if err != nil {
		return 0, err
	}
	out, err := keeper.StdoutPipe()
	if err != nil {
		return 0, err
	}
	keeper.Stderr = keeper.Stdout
	if err := keeper.Start(); err != nil {
		return 0, err
	}
	t.Cleanup(func() {
		in.Close()
		_ = keeper.Wait()
	})
	if line, _ := bufio.NewReader(out).ReadString('\n'); line != "ready\n" {
		return 0, fmt.Errorf("no network namespace: %s", line)
	}
	return namespace(keeper.Process.Pid), nil
}

// command returns a command that runs in the namespace.
func (ns namespace) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	if ns == 0 {
		return exec.CommandContext(ctx, program, args...)
	}
	enter := []string{"--net", "--target", strconv.Itoa(int(ns)), program}
	return exec.CommandContext(ctx, "nsenter", append(enter, args...)...)
}

// run runs a command line in the namespace. Spaces separate its arguments.
func (ns namespace) run(format string, args ...any) error {
	line := fmt.Sprintf(format, args...)
	words := strings.Fields(line)
	if out, err := ns.command(context.Background(), words[0], words[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", line, err, out)
	}
	return nil
}

// configure gives a device its address. Small segments and a fixed congestion control make a
// limited link behave the same on all machines.
func (ns namespace) configure(device, host string) error {
	for _, line := range []string{
		"ip link set lo up",
		"ip link set " + device + " gso_max_size 16384 up",
		"ip address add " + host + "/24 dev " + device + " noprefixroute",
		"ip route add 10.0.0.0/24 dev " + device + " congctl cubic",
	} {
		if err := ns.run("%s", line); err != nil {
			return err
		}
	}
	return nil
}

// unlimited is the bytes per second of a link before LimitLinks.
const unlimited = 4_000_000_000

// limit limits both directions of a broker's link, with a queue of 20 ms.
func (n network) limit(id state.BrokerID, bytesPerSecond int64) error {
	bucket := fmt.Sprintf("root tbf rate %dbps burst %d latency 20ms", bytesPerSecond, bytesPerSecond/250)
	if err := n[ControllerID].run("tc qdisc replace dev to%d %s", id, bucket); err != nil {
		return err
	}
	return n[id].run("tc qdisc replace dev eth0 %s", bucket)
}

// LimitLinks limits what each broker sends, and what it receives. The bytes include the headers
// of packets. It needs Options.Links.
func (c *Cluster) LimitLinks(bytesPerSecond int64) error {
	if c.network == nil {
		return errors.New("the cluster was started without Options.Links")
	}
	for _, id := range c.Brokers() {
		if err := c.network.limit(id, bytesPerSecond); err != nil {
			return err
		}
	}
	return nil
}

// BytesSent returns what a broker's link has sent so far, with the headers of packets. It needs
// Options.Links.
func (c *Cluster) BytesSent(id state.BrokerID) (int64, error) {
	const column = 8 // This is the first column of "Transmit"; see proc_net(5).
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/dev", c.network[id]))
	_, counters, _ := strings.Cut(string(text), "eth0:")
	fields := strings.Fields(counters)
	if len(fields) <= column {
		return 0, errors.Join(fmt.Errorf("broker %d has no link of its own", id), err)
	}
	return strconv.ParseInt(fields[column], 10, 64)
}

// Command returns a command that can reach the brokers, also with Options.Links.
func (c *Cluster) Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	return c.network[ControllerID].command(ctx, program, args...)
}

// Dial connects to a broker, also with Options.Links.
func (c *Cluster) Dial(ctx context.Context, protocol, address string) (conn net.Conn, err error) {
	done := make(chan struct{})
	// A socket belongs to the namespace of the thread that opens it, so a separate goroutine enters
	// the hub.
	go func() {
		defer close(done)
		if hub := c.network[ControllerID]; hub != 0 {
			err = hub.enter()
		}
		if err == nil {
			conn, err = (&net.Dialer{Timeout: 10 * time.Second}).DialContext(ctx, protocol, address)
		}
	}()
	<-done
	return conn, err
}
