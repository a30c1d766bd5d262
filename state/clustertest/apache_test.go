package clustertest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

func TestKafkasToolsSeeWhatBallastCreates(t *testing.T) {
	c := realkafka.Shared(t)
	k := dial(t, c.Bootstrap())
	errs, err := k.CreateTopics(t.Context(), []state.NewTopic{{Name: "seen", Assignments: [][]state.BrokerID{{5, 1, 3}}}})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	t.Cleanup(func() { remove(t, k, "seen") })
	require.NoError(t, c.AwaitTopics(t.Context(), "seen"))
	require.NoError(t, c.Fill(t.Context(), "seen", 0, 100_000))
	out, err := c.Tool(realkafka.TopicCommand, "--bootstrap-server", c.Address(1), "--describe", "--topic", "seen")
	require.NoError(t, err, out)
	require.Contains(t, out, "Replicas: 5,1,3")
	out, err = c.Tool(realkafka.LogDirsCommand, "--bootstrap-server", c.Address(1), "--describe", "--topic-list", "seen")
	require.NoError(t, err, out)
	require.Equal(t, 3, strings.Count(out, `"seen-0"`))
}

func TestABrokerThatHangsHoldsUpNothingInApacheKafka(t *testing.T) {
	c := realkafka.Shared(t)
	k, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: c.Bootstrap(), Timeout: 5 * time.Second})
	require.NoError(t, err)
	t.Cleanup(func() { k.Close() })
	require.NoError(t, c.Pause(4))
	resumed := false
	resume := func() {
		if !resumed {
			resumed = true
			require.NoError(t, c.Resume(4))
		}
	}
	t.Cleanup(resume)
	s, took := snapshot(t, k)
	// A few requests may each wait 5 s for the broker that does not respond.
	assert.LessOrEqual(t, took, 40*time.Second, "with a broker that hangs")
	b := s.Broker(4)
	if b == nil {
		assert.Less(t, c.Options.Major(), 4, "Kafka 4 lists a broker that hangs")
	} else {
		assert.Nil(t, b.LogDirs)
	}
	resume()
	wait.UntilNil(t, "the broker is back", func() error {
		if s, _ := snapshot(t, k); len(s.Unread) > 0 || len(s.Brokers) != 6 {
			return fmt.Errorf("%d brokers, unread: %v", len(s.Brokers), s.Unread)
		}
		return nil
	})
}

func snapshot(t *testing.T, k *kafka.Client) (*state.Snapshot, time.Duration) {
	t.Helper()
	began := time.Now()
	s, err := k.Snapshot(t.Context())
	require.NoError(t, err)
	return s, time.Since(began)
}

// remove deletes a topic during a test's cleanup, when the test's own context has already ended.
func remove(t *testing.T, k *kafka.Client, topic string) {
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	errs, err := k.DeleteTopics(ctx, []string{topic})
	require.NoError(t, err)
	require.NoError(t, errs[0])
}
