package onkafka

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/test/given"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

// adviceForLostPartitionsWorks destroys broker 2 with its disk, and follows the plan's advice. That broker
// has the only replica of orders-1, and the only in-sync replica of payments-0. Another tool moves a partition to it.
func adviceForLostPartitionsWorks(t *testing.T, s *story) {
	const records, bytes = 10, 100_000
	s.createTopic(state.NewTopic{Name: "orders", Assignments: [][]state.BrokerID{{1}, {2}}})
	s.createTopic(state.NewTopic{Name: "payments", Assignments: [][]state.BrokerID{{2, 3}}})
	s.createTopic(state.NewTopic{Name: "moved", Assignments: [][]state.BrokerID{{1}}})
	s.fill("orders", 2, bytes)
	s.fill("payments", 1, bytes)
	require.NoError(t, s.kafka.Stop(3))
	s.awaitMetadata("broker 3 is out of sync", func(now *state.Snapshot) bool {
		return len(now.Topic("payments").Partitions[0].ISR) == 1
	})
	s.fill("payments", 1, bytes)
	require.NoError(t, s.kafka.Stop(2))
	require.NoError(t, s.kafka.Restart(3))
	errs, err := s.client.Reassign(t.Context(), []state.Reassignment{
		{Topic: "moved", Replicas: given.On(2)},
	})
	require.NoError(t, errors.Join(append(errs, err)...))

	s.declare("", `broker "2" { dead = true }`)
	var advice string
	wait.Until(t, "the plan advises both elections", func() bool {
		cmd, out := s.command("plan")
		_ = cmd.Run()
		advice = out.String()
		return strings.Contains(advice, "To run the election") && strings.Contains(advice, "To elect the empty replica")
	})
	require.NoError(t, s.followWithTool(realkafka.ElectionCommand, "To run the election", advice))
	require.NoError(t, s.followWithTool(realkafka.ReassignCommand, "To cancel only that", advice))
	s.awaitMetadata("the move to broker 2 is cancelled", func(now *state.Snapshot) bool {
		return !now.Topic("moved").Partitions[0].InFlight()
	})
	require.NoError(t, s.kafka.ReplaceDisk(2))
	require.NoError(t, s.kafka.Restart(2))

	// Kafka does not always elect the empty broker by itself. It also refuses an election until it knows the
	// new log dir, so the test retries.
	s.awaitMetadata("orders-1 has a leader", func(now *state.Snapshot) bool {
		if now.Topic("orders").Partitions[1].Leader == 2 {
			return true
		}
		t.Log(s.followWithTool(realkafka.ElectionCommand, "To elect the empty replica", advice))
		return false
	})
	s.awaitInSync()
	wait.Until(t, "only the records that broker 2 alone had are lost", func() bool {
		orders, _ := s.client.Offsets(t.Context(), "orders")
		payments, _ := s.client.Offsets(t.Context(), "payments")
		return len(orders) == 2 && orders[0].Latest == records && orders[1].Latest == 0 && payments[0].Latest == records
	})
	s.fill("orders", 2, bytes)
}

// recoveryKeepsTheBestCopy stops three replicas one by one, with writes in between, and loses the last one for good.
// It follows the advice of status, which begins while the best survivor is still stopped.
func recoveryKeepsTheBestCopy(t *testing.T, s *story) {
	const records, bytes = 10, 100_000
	const stale, dead, best = 1, 2, 3
	s.createTopic(state.NewTopic{
		Name: "ledger", Assignments: [][]state.BrokerID{{stale, dead, best}}, Config: map[string]string{state.MinISRConfig: "2"},
	})
	stop := func(id state.BrokerID) {
		require.NoError(t, s.kafka.Stop(id))
		s.awaitDown(id)
	}
	s.fill("ledger", 1, bytes)
	stop(stale)
	s.fill("ledger", 1, bytes)
	require.NoError(t, s.kafka.Kill(best))
	s.awaitDown(best)
	require.NoError(t, s.kafka.Kill(dead))
	s.awaitDown(dead)
	require.NoError(t, s.kafka.Restart(stale))
	require.NoError(t, s.kafka.Restart(best)) // After its crash, Kafka no longer counts its copy as complete.
	stop(best)
	s.declare("", `
		broker "2" { dead = true }
		topic "ledger" {
			replication_factor  = 3
			min_insync_replicas = 2
		}`)
	awaitAdvice := func(says string) (advice string) {
		wait.Until(t, "status says "+says, func() bool {
			cmd, out := s.command("status")
			_ = cmd.Run()
			advice = out.String()
			return strings.Contains(strings.Join(strings.Fields(advice), " "), says)
		})
		t.Log(advice)
		return advice
	}
	assert.NotContains(t, awaitAdvice("Bring back the replicas on broker 3"), "--election-type")
	require.NoError(t, s.kafka.Restart(best))

	advice := awaitAdvice("For ledger-0, that is probably broker 3")
	require.NoError(t, s.followWithTool(realkafka.ReassignCommand, "To put the best replica first", advice))
	advice = awaitAdvice("The best replica is already first")
	require.NoError(t, s.followWithTool(realkafka.ElectionCommand, "To run the election", advice))
	awaitAdvice("ballast apply -target topic.ledger:replication_factor")
	s.ballast(exitDone, "apply", "-auto-approve", "-target", "topic.ledger:replication_factor")
	s.checkShape("ledger", 1, 3)
	offsets, err := s.client.Offsets(t.Context(), "ledger")
	require.NoError(t, err)
	assert.EqualValues(t, 2*records, offsets[0].Latest)
	require.NoError(t, s.kafka.ReplaceDisk(dead))
	require.NoError(t, s.kafka.Restart(dead))
}

// followWithTool runs the command of Kafka's tool that follows a purpose in some output. A file replaces its input.
func (s *story) followWithTool(class, purpose, output string) error {
	m := regexp.MustCompile(purpose + `: (?:echo '(.*)' \| )?kafka-\S+ (.*)`).FindStringSubmatch(output)
	if m == nil {
		return fmt.Errorf("no command follows %q in:\n%s", purpose, output)
	}
	input := filepath.Join(s.TempDir(), "input.json")
	if err := os.WriteFile(input, []byte(m[1]), 0o600); err != nil {
		return err
	}
	out, err := s.kafka.Tool(class, strings.Fields(strings.ReplaceAll(m[2], "/dev/stdin", input))...)
	s.Logf("%s\n%s", m[0], out)
	return err
}

// pauseOutlastsFailures pauses right after the death of the lock's coordinator, and then without a controller.
func pauseOutlastsFailures(t *testing.T, s *story) {
	s.declare("", "")
	s.ballast(exitDone, "pause")
	s.awaitInSync()
	const hashOfGroup = 501350285 // Java's hashCode of "ballast-journal", without its sign.
	now, err := s.client.Metadata(t.Context(), nil)
	require.NoError(t, err)
	offsets := now.Topic("__consumer_offsets").Partitions
	require.NoError(t, s.kafka.Kill(offsets[hashOfGroup%len(offsets)].Leader))
	s.show("pause")

	require.NoError(t, s.kafka.Pause(realkafka.ControllerID))
	defer func() { require.NoError(t, s.kafka.Resume(realkafka.ControllerID)) }()
	for _, command := range []string{"status", "pause", "drift"} {
		cmd, out := s.command(command)
		began := time.Now()
		_ = cmd.Run()
		t.Logf("%s took %s:\n%s", command, time.Since(began), out)
		first, _, _ := strings.Cut(strings.TrimSpace(out.String()), "\n")
		assert.Contains(t, first, "No controller responds", command)
	}
}
