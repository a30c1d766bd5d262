package onkafka

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/test/realkafka"
)

// This test repeats TestAnImportHasNoChanges on Apache Kafka.
func TestAnImportHasNoChangesOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	live := realkafka.Start(t, realkafka.Options{Brokers: 3, Racks: 3})
	client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: live.Bootstrap()})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	var ask []state.NewTopic
	var names []string
	for _, topic := range e2etest.IrregularCluster(3, 3, 3).Topics {
		n := state.NewTopic{Name: topic.Name, Config: map[string]string{}}
		for key, v := range topic.Config {
			n.Config[key] = v.Value
		}
		for _, p := range topic.Partitions {
			n.Assignments = append(n.Assignments, p.Replicas)
		}
		ask, names = append(ask, n), append(names, n.Name)
	}
	errs, err := client.CreateTopics(t.Context(), ask)
	require.NoError(t, errors.Join(append(errs, err)...))
	require.NoError(t, live.AwaitTopics(t.Context(), names...))
	e2etest.ImportsToNoChanges(t, runner(t), live.Bootstrap())
	if live.Options.Major() < 4 {
		storyOn(t, live).importsASmallSegment()
		storyOn(t, live).refusesAGroupBlock()
	}
}

// importsASmallSegment imports a topic whose segments are smaller than Kafka 4 accepts.
func (s *story) importsASmallSegment() {
	s.createTopic(state.NewTopic{
		Name: "small", Assignments: [][]state.BrokerID{{1, 2, 3}}, Config: map[string]string{"segment.bytes": "100000"},
	})
	s.client.AwaitAgreement(s.Context(), []string{"small"})
	s.ballast(exitDone, "import", "-bootstrap", s.kafka.Bootstrap()[0])
	topics := read(filepath.Join(s.dir, "topics.hcl"))
	assert.Contains(s, topics, "segment.bytes")
	assert.NotContains(s, topics, "ignore_config")
	s.ballast(exitDone, "plan", "-detailed-exitcode")
	for _, command := range []string{"status", "check", "drift -full"} {
		cmd, out := s.command(strings.Fields(command)...)
		// The exit code is ignored, because the other topics are placed badly on purpose.
		_ = cmd.Run()
		assert.Contains(s, e2etest.Unwrapped(out.String()),
			"segment.bytes = 100000, which Kafka 4 does not accept", command)
	}
}

// Before Kafka 4.0, the stopped broker has no rack. `make test-versions` covers that.
func TestAnImportKeepsTheRackRuleDuringARestartOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newStoryOn(t, realkafka.Options{Brokers: 4, Racks: 3})
	s.createTopic(state.NewTopic{Name: "orders", Assignments: [][]state.BrokerID{{1, 3, 4}, {4, 2, 3}}})
	require.NoError(t, s.kafka.Stop(4))
	s.awaitDown(4)
	out := s.ballast(exitDone, "import", "-bootstrap", s.kafka.Address(1))
	assert.Contains(t, out, "Broker 4 is down")
	assert.NotContains(t, read(filepath.Join(s.dir, "topics.hcl")), "rack_spread")

	require.NoError(t, s.kafka.Restart(4))
	s.awaitInSync()
	s.ballast(exitDone, "drift")
}
