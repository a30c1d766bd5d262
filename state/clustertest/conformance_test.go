package clustertest_test

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/realkafka"
)

func TestMain(m *testing.M) {
	if bootstrap := os.Getenv(holdVariable); bootstrap != "" {
		fmt.Println(holdLock(bootstrap))
		os.Exit(1)
	}
	os.Exit(realkafka.Main(m))
}

func TestApacheKafkaBehavesAsKafkaDoes(t *testing.T) {
	c := realkafka.Shared(t)
	run(t, harness{
		Cluster:   dial(t, c.Bootstrap()),
		Bootstrap: c.Bootstrap(),
		ClusterID: c.ID(),
		Fill:      c.Fill,
		Kill:      c.Kill,
		Restart:   c.Restart,
		ZooKeeper: c.Options.ZooKeeper(),
		Before4:   c.Options.Major() < 4,
		Before37:  c.Options.Version < "3.7",
		Before44:  c.Options.Version < "4.4",
	})
}

// dial connects as ballast does.
func dial(t *testing.T, bootstrap []string) *kafka.Client {
	t.Helper()
	c, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: bootstrap})
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

func TestTheSandboxBehavesAsKafkaDoes(t *testing.T) {
	run(t, embedded(t, sandbox.Empty(6, 3)))
}

func TestTheSandboxRefusesWritesAsOldVersionsDo(t *testing.T) {
	old := sandbox.Empty(6, 3)
	old.MinISRCapped = new(false)
	h := embedded(t, old)
	h.Before37 = true
	minISR(&suite{T: t, harness: h, ctx: t.Context()})
}

// embedded starts a sandbox for the suite.
func embedded(t *testing.T, from *state.Snapshot) harness {
	const speed = 8
	s, err := sandbox.Start(sandbox.Options{Snapshot: from, Speed: speed, SessionTimeout: speed * time.Second / 2})
	require.NoError(t, err)
	t.Cleanup(func() { s.Close() })
	return harness{
		Cluster:   dial(t, s.Bootstrap()),
		Bootstrap: s.Bootstrap(),
		ClusterID: s.ClusterID(),
		Fill: func(_ context.Context, topic string, partition int32, bytes int64) error {
			return s.Fill(topic, partition, bytes)
		},
		Kill:    s.KillBroker,
		Restart: s.RestartBroker,
		Speed:   speed,
	}
}
