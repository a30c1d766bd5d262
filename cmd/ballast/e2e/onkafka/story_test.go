package onkafka

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

// story is the harness for tests on real Kafka. A test runs a sequence of commands with the built program, as
// a user would, on the configuration in dir. client lets the test inspect and change the cluster directly.
type story struct {
	*testing.T
	kafka  *realkafka.Cluster
	dir    string
	binary string
	client *kafka.Client
}

// storyConfig has the values of the configuration that the story edits.
type storyConfig struct {
	throttle                            string
	ordersPartitions, ordersCopies      int
	paymentsCopies, auditMinISR, drains int
}

func (c storyConfig) hcl(bootstrap []string) string {
	var b strings.Builder
	b.WriteString(localJournalBlock)
	fmt.Fprintf(&b, `
		cluster "real" {
			bootstrap = ["%s"]
		}
	`, strings.Join(bootstrap, `", "`))
	fmt.Fprintf(&b, `
		apply {
			throttle    = %q
			gate_settle = "2s"
		}
	`, c.throttle)
	if c.drains > 0 {
		fmt.Fprintf(&b, `
			broker "%d" {
				drain = true
			}
		`, c.drains)
	}
	fmt.Fprintf(&b, `
		topic "orders" {
			partitions = %d
			replication_factor = %d
		}
	`, c.ordersPartitions, c.ordersCopies)
	fmt.Fprintf(&b, `
		topic "payments" {
			partitions = 3
			replication_factor = %d
		}
	`, c.paymentsCopies)
	fmt.Fprintf(&b, `
		topic "audit" {
			partitions = 2
			replication_factor = 3
			min_insync_replicas = %d
		}
	`, c.auditMinISR)
	return b.String()
}

// TestWholeStoryOnRealKafka edits a configuration again and again, as a team
// does over a year, and applies it to Apache Kafka.
func TestWholeStoryOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newStory(t)
	c := storyConfig{throttle: "50MB/s", ordersPartitions: 4, ordersCopies: 2, paymentsCopies: 2, auditMinISR: 2}
	s.change("three topics are created", c)
	s.checkShape("orders", 4, 2)
	s.checkShape("payments", 3, 2)
	s.checkShape("audit", 2, 3)
	s.fill("orders", 4, 5_000_000)
	s.fill("payments", 3, 5_000_000)

	c.ordersCopies, c.throttle = 3, "100kB/s"
	s.raisesUnderAThrottle(c)
	s.checkShape("orders", 4, 3)

	c.ordersPartitions, c.throttle = 6, "50MB/s"
	s.change("partitions are added", c)
	s.checkShape("orders", 6, 3)

	c.drains = 6
	s.change("broker 6 is drained", c)
	for _, topic := range []string{"orders", "payments", "audit"} {
		for id, list := range s.describe(topic) {
			assert.NotContains(t, list, 6, "%s-%d is still on broker 6", topic, id)
		}
	}

	c.auditMinISR = 1
	s.change("min.insync.replicas is lowered", c)
	assert.Contains(t, s.tool(realkafka.TopicCommand, "--describe", "--topic", "audit"), "min.insync.replicas=1")

	c.paymentsCopies, c.throttle = 3, "1MB/s"
	s.survivesAKill(c)
	s.checkShape("payments", 3, 3)

	c.throttle = "50MB/s"
	s.reviewedDeployedWatched(c)
}

// A KRaft controller compares new partitions with partition 2 of 4, and not with partition 0.
func TestATopicWithMixedFactorsGrowsOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := &diskStory{story: newStoryOn(t, realkafka.Options{Brokers: 2, Racks: 2})}
	s.createTopic(state.NewTopic{Name: "orders", Assignments: slices.Repeat([][]state.BrokerID{{1, 2}}, 4)})
	shorter := state.Reassignment{
		Topic: "orders", Partition: 2, Replicas: []state.BrokerID{1},
	}
	errs, err := s.client.Reassign(t.Context(), []state.Reassignment{shorter})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	wait.Until(t, "partition 2 has one replica", func() bool { return len(s.describe("orders")[2]) == 1 })
	s.client.AwaitAgreement(t.Context(), []string{"orders"})
	if !s.kafka.Options.ZooKeeper() {
		s.configure(`topic "orders" { partitions = 5 }`)
		assert.Contains(t, s.ballast(exitError, "plan"), "different numbers of replicas", "the cause is missing")
	}
	s.configure(`
		topic "orders" {
			partitions = 5
			replication_factor = 2
		}`)
	s.ballast(exitDone, "apply", "-auto-approve")
	s.checkShape("orders", 5, 2)
}

func newStory(t *testing.T) *story { return newStoryOn(t, realkafka.Options{}) }

func newStoryOn(t *testing.T, o realkafka.Options) *story { return storyOn(t, realkafka.Start(t, o)) }

// storyOn returns a story with an empty directory, on a cluster that is already running.
func storyOn(t *testing.T, cluster *realkafka.Cluster) *story {
	s := &story{T: t, kafka: cluster, dir: t.TempDir(), binary: builtProgram(t)}
	client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: s.kafka.Bootstrap()})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	s.client = client
	return s
}

// run plays another story as a subtest on the same cluster, which is faster than starting a new one. The
// story gets its own directory, and begins with all brokers running and without topics or ACLs.
func (s *story) run(name string, play func(*testing.T, *story)) {
	s.Run(name, func(t *testing.T) {
		require.NoError(t, s.kafka.Reset(t.Context()))
		next := storyOn(t, s.kafka)
		// The new story needs the files of its parent, such as the cluster's CA certificate.
		require.NoError(t, os.CopyFS(next.dir, os.DirFS(s.dir)))
		play(t, next)
	})
}

func (s *story) write(c storyConfig) {
	s.Helper()
	require.NoError(s, os.WriteFile(filepath.Join(s.dir, "main.hcl"), []byte(c.hcl(s.kafka.Bootstrap())), 0o644))
}

func (s *story) command(args ...string) (*exec.Cmd, *bytes.Buffer) {
	out := &bytes.Buffer{}
	cmd := exec.Command(s.binary, append(args, s.dir)...)
	cmd.Stdout = out
	cmd.Stderr = out
	return cmd, out
}

func (s *story) ballast(wantExit int, args ...string) string {
	s.Helper()
	cmd, out := s.command(args...)
	cmd.Run()
	require.Equal(s, wantExit, cmd.ProcessState.ExitCode(), "ballast %v\n%s", args, out)
	return out.String()
}

// change edits the configuration, plans, applies, and checks that the next plan is empty.
func (s *story) change(what string, c storyConfig) {
	s.Helper()
	s.write(c)
	plan := s.ballast(exitChanges, "plan", "-detailed-exitcode")
	applied := s.ballast(exitDone, "apply", "-auto-approve")
	s.checkNothingLeft()
	s.Logf("%s:\n%s\n%s", what, plan, applied)
}

// checkNothingLeft checks that no change and no throttle is left.
func (s *story) checkNothingLeft() {
	s.Helper()
	s.ballast(exitDone, "plan", "-detailed-exitcode")
	assert.Empty(s, s.throttles(), "throttles are left")
}

// throttles returns the throttles that kafka-configs shows. It asks for brokers and topics
// at the same time, because a JVM can take longer to start than a move takes.
func (s *story) throttles() string {
	s.Helper()
	kinds := []string{"brokers", "topics"}
	outs, errs := make([]string, len(kinds)), make([]error, len(kinds))
	var running sync.WaitGroup
	for i, kind := range kinds {
		running.Go(func() {
			outs[i], errs[i] = s.kafka.Tool(realkafka.ConfigCommand, "--bootstrap-server", s.kafka.Bootstrap()[0], "--describe",
				"--entity-type", kind)
		})
	}
	running.Wait()
	require.NoError(s, errors.Join(errs...))
	var found []string
	for line := range strings.SplitSeq(strings.Join(outs, "\n"), "\n") {
		if strings.Contains(line, "replication.throttled") {
			found = append(found, strings.TrimSpace(line))
		}
	}
	return strings.Join(found, "\n")
}

// tool runs one of Kafka's command line tools against the cluster, and returns its output.
func (s *story) tool(class string, args ...string) string {
	s.Helper()
	out, err := s.kafka.Tool(class, append([]string{"--bootstrap-server", s.kafka.Bootstrap()[0]}, args...)...)
	require.NoError(s, err, out)
	return out
}

var described = regexp.MustCompile(`Partition: (\d+)\s+Leader: (\S+)\s+Replicas: (\S+)\s+Isr: (\S+)`)

// describe returns a topic's replicas as kafka-topics shows them. It checks that all are in
// sync, and that the first one leads.
func (s *story) describe(topic string) map[int][]int {
	s.Helper()
	rows := s.rows(topic)
	out := map[int][]int{}
	for id, r := range rows {
		out[id] = r.replicas
		assert.Len(s, r.isr, len(r.replicas), "%s-%d", topic, id)
		assert.Equal(s, r.replicas[0], r.leader, "%s-%d", topic, id)
	}
	return out
}

// row is a line of kafka-topics --describe.
type row struct {
	leader        int
	replicas, isr []int
}

// rows returns the lines of kafka-topics --describe for a topic, by partition.
func (s *story) rows(topic string) map[int]row {
	s.Helper()
	numbers := func(list string) (out []int) {
		for x := range strings.SplitSeq(list, ",") {
			n, _ := strconv.Atoi(x)
			out = append(out, n)
		}
		return out
	}
	out := map[int]row{}
	for _, m := range described.FindAllStringSubmatch(s.tool(realkafka.TopicCommand, "--describe", "--topic", topic), -1) {
		out[numbers(m[1])[0]] = row{numbers(m[2])[0], numbers(m[3]), numbers(m[4])}
	}
	return out
}

// checkShape checks the number of partitions and of replicas, with one replica per rack.
func (s *story) checkShape(topic string, partitions, copies int) {
	s.Helper()
	rows := s.describe(topic)
	assert.Len(s, rows, partitions, topic)
	for id, list := range rows {
		racks := map[string]bool{}
		for _, b := range list {
			racks[s.kafka.Rack(state.BrokerID(b))] = true
		}
		assert.Len(s, list, copies, "%s-%d", topic, id)
		assert.Len(s, racks, copies, "%s-%d", topic, id)
	}
}

// fill writes the given number of bytes to each partition of a topic.
func (s *story) fill(topic string, partitions int32, bytes int64) {
	s.Helper()
	for p := range partitions {
		require.NoError(s, s.kafka.Fill(s.Context(), topic, p, bytes))
	}
}

// raisesUnderAThrottle raises a replication factor so slowly that kafka-configs can see the throttle. Then it
// interrupts the run, and continues it at a higher rate.
func (s *story) raisesUnderAThrottle(c storyConfig) {
	s.Helper()
	s.write(c)
	s.ballast(exitChanges, "plan", "-detailed-exitcode")
	cmd, out := s.command("apply", "-auto-approve")
	require.NoError(s, cmd.Start())
	s.awaitMoves()
	seen := s.throttles()
	assert.Contains(s, seen, "follower.replication.throttled.rate", "kafka-configs shows no throttle during the move")
	assert.Contains(s, seen, "follower.replication.throttled.replicas", "kafka-configs shows no throttle during the move")
	cmd.Process.Signal(os.Interrupt)
	cmd.Wait()
	require.Equal(s, exitPartWay, cmd.ProcessState.ExitCode(), "%s", out)
	continued := s.ballast(exitDone, "apply", "-auto-approve", "-throttle", "50MB/s")
	s.checkNothingLeft()
	s.Logf("raised under a throttle:\n%s\n%s", out, continued)
}

// survivesAKill kills the program in a batch and runs it again.
func (s *story) survivesAKill(c storyConfig) {
	s.Helper()
	s.write(c)
	cmd, out := s.command("apply", "-auto-approve")
	require.NoError(s, cmd.Start())
	s.awaitMoves()
	cmd.Process.Kill()
	cmd.Wait()
	assert.NotEmpty(s, s.throttles(), "the killed run left no throttle: it was not killed in a batch")
	again := s.ballast(exitDone, "apply", "-auto-approve")
	s.checkNothingLeft()
	s.Logf("killed:\n%s\nand run again:\n%s", out, again)
}

// awaitMoves waits until the cluster has a reassignment in progress.
func (s *story) awaitMoves() {
	s.Helper()
	wait.Until(s, "something moves", func() bool {
		moves, err := s.client.Reassignments(s.Context())
		return err == nil && len(moves) > 0
	})
}
