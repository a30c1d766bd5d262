package onkafka

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/state"
	"ballast/test/wait"
)

// brokersAreMaintained restarts one broker and replaces another under
// producers with acks=all. Only one of the topics is declared, and the journal is in the
// cluster itself.
func brokersAreMaintained(t *testing.T, s *story) {
	errs, err := s.client.CreateTopics(t.Context(), []state.NewTopic{
		{Name: "theirs", Assignments: [][]state.BrokerID{{1, 2, 3}, {2, 3, 4}, {3, 4, 1}, {4, 1, 2}}},
	})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	const again = `
		partitions = 4
		replication_factor = 3
		replicas { balance = "topic" }`
	// The first run creates the journal's topic, and its lock makes Kafka create the offsets topic. The plan
	// of the drain must know both.
	s.declare(again, "")
	s.show("apply", "-auto-approve")
	s.awaitInSync()
	s.declare(again, `broker "4" { drain = true }`)
	s.show("apply", "-auto-approve")
	s.awaitCordon(4, true)
	s.declare(again, `broker "4" { drain = false }`)
	s.show("apply", "-auto-approve")
	s.awaitCordon(4, false)
	s.ballast(exitDone, "plan", "-detailed-exitcode")
	require.NoError(t, s.kafka.AwaitTopics(t.Context(), "orders", "theirs"))
	produced := produce(t, s.kafka.Bootstrap(), "orders", "theirs")

	s.declare("leaders { balance = \"topic\" }", `broker "4" { leaders = false }`)
	s.show("apply", "-auto-approve")
	s.checkLeads(4, 0)
	require.NoError(t, s.kafka.Stop(4))
	require.NoError(t, s.kafka.Restart(4))
	s.awaitInSync()
	s.declare("leaders { balance = \"topic\" }", "")
	s.show("apply", "-auto-approve")
	s.checkLeads(4, 1)
	written, slowest, err := produced()
	require.NoError(t, err, "after %d records", written)
	assert.NotZero(t, written)
	t.Logf("%d records are produced, the slowest in %v", written, slowest)

	require.NoError(t, s.kafka.Kill(3))
	s.awaitMetadata("broker 3 is seen dead", func(now *state.Snapshot) bool {
		return now.Broker(3) == nil || !now.Broker(3).Alive
	})
	s.ballast(exitChanges, "check", "-without-broker", "2")
	s.declare("", `broker "3" { dead = true }`)
	s.show("apply", "-auto-approve")
	now := s.awaitInSync()
	for _, topic := range now.Topics {
		for _, p := range topic.Partitions {
			assert.NotContains(t, p.Replicas, state.BrokerID(3), "%s-%d", topic.Name, p.ID)
			assert.GreaterOrEqual(t, len(p.ISR), 3, "%s-%d", topic.Name, p.ID)
		}
	}
	s.ballast(exitDone, "plan", "-detailed-exitcode")
}

// declare writes a configuration with the topic "orders" and further blocks. inTopic is the body of the topic
// block.
func (s *story) declare(inTopic, blocks string) {
	s.Helper()
	text := fmt.Sprintf(`
		cluster "real" {
			bootstrap = ["%s"]
		}
		journal {
			backend = "kafka"
		}
		%s
		topic "orders" {
			%s
		}
	`, strings.Join(s.kafka.Bootstrap(), `", "`), blocks, inTopic)
	require.NoError(s, os.WriteFile(filepath.Join(s.dir, "main.hcl"), []byte(text), 0o644))
}

// show runs a command that must succeed, and logs its output.
func (s *story) show(args ...string) {
	s.Helper()
	s.Logf("$ ballast %s\n%s", strings.Join(args, " "), s.ballast(exitDone, args...))
}

// awaitCordon waits until a broker is cordoned or, if want is false, no longer cordoned.
func (s *story) awaitCordon(id state.BrokerID, want bool) {
	s.Helper()
	wait.Until(s, fmt.Sprintf("broker %d is cordoned: %t", id, want), func() bool {
		now, err := s.client.Snapshot(s.Context())
		return err == nil && now.Broker(id).Cordoned == want
	})
}

// checkLeads checks that a broker leads at least the given number of partitions of "orders". If that number
// is 0, the broker must lead no partition of any topic.
func (s *story) checkLeads(id state.BrokerID, least int) {
	s.Helper()
	now := s.metadata()
	for _, topic := range now.Topics {
		n := 0
		for _, p := range topic.Partitions {
			if p.Leader == id {
				n++
			}
		}
		if least == 0 {
			assert.Zero(s, n, "broker %d, %s", id, topic.Name)
		}
		if topic.Name == "orders" {
			assert.GreaterOrEqual(s, n, least, "broker %d, %s", id, topic.Name)
		}
	}
}

func (s *story) metadata() *state.Snapshot {
	s.Helper()
	now, err := s.client.Metadata(s.Context(), nil)
	require.NoError(s, err)
	return now
}

// awaitInSync waits until all replicas are in sync, and returns the metadata.
func (s *story) awaitInSync() *state.Snapshot {
	s.Helper()
	return s.awaitMetadata("all replicas are in sync", func(now *state.Snapshot) bool {
		return !slices.ContainsFunc(now.Topics, func(t state.Topic) bool {
			return slices.ContainsFunc(t.Partitions, func(p state.Partition) bool { return len(p.ISR) < len(p.Replicas) })
		})
	})
}

// awaitMetadata waits until the cluster's metadata meets a condition, and returns it.
func (s *story) awaitMetadata(what string, holds func(now *state.Snapshot) bool) *state.Snapshot {
	s.Helper()
	var now *state.Snapshot
	wait.Until(s, what, func() bool {
		now = s.metadata()
		return holds(now)
	})
	return now
}

// produce writes to the topics with acks=all until the test calls stop. stop returns the number of records,
// the duration of the slowest write, and the first error.
func produce(
	t *testing.T, bootstrap []string, topics ...string,
) (stop func() (n int, slowest time.Duration, err error)) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.RecordDeliveryTimeout(2*time.Minute))
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var n int
	var slowest time.Duration
	var failed error
	var running sync.WaitGroup
	running.Go(func() {
		defer client.Close()
		for ctx.Err() == nil && failed == nil {
			begin := time.Now()
			failed = client.ProduceSync(context.Background(), &kgo.Record{
				Topic: topics[n%len(topics)],
				Key:   fmt.Append(nil, n),
				Value: make([]byte, 100),
			}).FirstErr()
			n, slowest = n+1, max(slowest, time.Since(begin))
			time.Sleep(5 * time.Millisecond)
		}
	})
	end := func() (int, time.Duration, error) {
		cancel()
		running.Wait()
		return n, slowest, failed
	}
	t.Cleanup(func() { end() })
	return end
}
