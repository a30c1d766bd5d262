package clustertest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

func TestKafkasToolsSeeWhatBallastCreates(t *testing.T) {
	c := realkafka.Shared(t)
	k := dial(t, c.Bootstrap())
	errs, err := k.CreateTopics(t.Context(), []state.NewTopic{{Name: "seen", Assignments: [][]state.BrokerID{{5, 1, 3}}}})
	if err != nil || errs[0] != nil {
		t.Fatalf("got %v, %v, want no error and errs[0] = nil", errs, err)
	}
	t.Cleanup(func() { remove(t, k, "seen") })
	if err := c.AwaitTopics(t.Context(), "seen"); err != nil {
		t.Fatal(err)
	}
	if err := c.Fill(t.Context(), "seen", 0, 100_000); err != nil {
		t.Fatal(err)
	}
	out, err := c.Tool(realkafka.TopicCommand, "--bootstrap-server", c.Address(1), "--describe", "--topic", "seen")
	if err != nil || !strings.Contains(out, "Replicas: 5,1,3") {
		t.Fatalf("want no error and %q in out, got %v\n%s", "Replicas: 5,1,3", err, out)
	}
	out, err = c.Tool(realkafka.LogDirsCommand, "--bootstrap-server", c.Address(1), "--describe", "--topic-list", "seen")
	if err != nil || strings.Count(out, `"seen-0"`) != 3 {
		t.Fatalf("want three replicas of seen-0, have: %v\n%s", err, out)
	}
}

func TestABrokerThatHangsHoldsUpNothing(t *testing.T) {
	c := realkafka.Shared(t)
	k, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: c.Bootstrap(), Timeout: 5 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { k.Close() })
	if err := c.Pause(4); err != nil {
		t.Fatal(err)
	}
	resumed := false
	resume := func() {
		if !resumed {
			resumed = true
			if err := c.Resume(4); err != nil {
				t.Error(err)
			}
		}
	}
	t.Cleanup(resume)
	s, took := snapshot(t, k)
	// A few requests may each wait 5 s for the broker that does not answer.
	if took > 40*time.Second {
		t.Errorf("with a broker that hangs, a snapshot took %v, want at most 40s", took)
	}
	if b := s.Broker(4); (b == nil && c.Options.Major() >= 4) || (b != nil && b.LogDirs != nil) {
		t.Errorf("the broker that hangs is %+v", b)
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
	if err != nil {
		t.Fatal(err)
	}
	return s, time.Since(began)
}

// remove deletes a topic during a test's cleanup, when the test's own context has already ended.
func remove(t *testing.T, k *kafka.Client, topic string) {
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	if errs, err := k.DeleteTopics(ctx, []string{topic}); err != nil || errs[0] != nil {
		t.Errorf("got %v, %v, want no error and errs[0] = nil", errs, err)
	}
}
