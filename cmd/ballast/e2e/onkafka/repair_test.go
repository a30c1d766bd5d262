package onkafka

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

// Six partitions of 10 MB lose two of their three replicas. Brokers 2 and 3 have space for three copies each, and for a
// fourth in their reserve. Broker 4 is also unregistered, which Kafka 3.9 does not show.
func TestATightRepairOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	const partitions, dead = 6, `
		broker "4" { dead = true }
		broker "5" { dead = true }
	`
	s := &diskStory{story: newStoryOn(t, realkafka.Options{Brokers: 5, Racks: 1, Disks: []int64{140 * megabyte}})}
	s.createTopic(state.NewTopic{
		Name:        "orders",
		Assignments: slices.Repeat([][]state.BrokerID{{1, 4, 5}}, partitions),
		Config:      map[string]string{state.MinISRConfig: "2"},
	})
	s.fill("orders", partitions, 10*megabyte)
	for _, id := range []state.BrokerID{2, 3} {
		require.NoError(t, s.kafka.ResizeDisk(id, 0, 42*megabyte))
		require.NoError(t, s.kafka.Kill(id+2))
	}
	s.awaitReplicasInSync(partitions)
	if !s.kafka.Options.ZooKeeper() {
		out, err := s.kafka.Tool("org.apache.kafka.tools.ClusterTool", "unregister", "--id", "4", "-b", s.kafka.Address(1))
		require.NoError(t, err, out)
	}
	accepted, refused := s.writeInTurn("orders", partitions)
	wait.Until(t, "writes are refused", func() bool { return refused.Load() >= partitions })

	s.configure(dead)
	out := s.ballast(exitPartWay, "apply", "-auto-approve")
	s.Log(out)
	s.awaitReplicasInSync(2 * partitions)
	wait.Until(t, "all partitions accept writes", func() bool { return accepted.Load() >= partitions })
	s.Logf("%d writes were refused, and the disks are at %.0f %%", refused.Swap(0), s.diskPercents())
	s.Log(s.ballast(exitDone, "status"))

	advice, _ := e2etest.PrintedRemedy("To fill the disks anyway", out)
	require.Contains(t, advice, "disk_headroom = 1", "the advice is missing")
	require.Contains(t, e2etest.Unwrapped(out), "free some space", "the advice is missing")
	s.configureApply("disk_headroom = 1", dead)
	s.Log(s.ballast(exitPartWay, "apply", "-auto-approve", "-local-journal", t.TempDir()))
	s.awaitReplicasInSync(2*partitions + 2)

	for _, id := range []state.BrokerID{2, 3} {
		require.NoError(t, s.kafka.ResizeDisk(id, 0, 140*megabyte))
	}
	s.configure(dead)
	s.show("apply", "-auto-approve")
	s.awaitInSync()
	s.checkNothingLeft()
	assert.Zero(t, refused.Load(), "writes that were refused after the first run")
	s.Logf("%d writes in a row were accepted", accepted.Load())
}

// awaitReplicasInSync waits until three brokers are alive, and "orders" has the given number of replicas in sync. It
// must have kept its replication factor, and no throttle must be left.
func (s *diskStory) awaitReplicasInSync(want int) {
	s.Helper()
	s.untilSnapshot("the replicas are in sync, without a throttle", func(now *state.Snapshot) bool {
		orders, inSync := now.Topic("orders"), 0
		for _, p := range orders.Partitions {
			if len(p.Target()) == 3 {
				inSync += len(p.ISR)
			}
		}
		hasRate := func(b state.Broker) bool { return b.Config[state.FollowerRate].Source == state.SourceBroker }
		isThrottled := orders.Config[state.FollowerList].Value != "" || slices.ContainsFunc(now.Brokers, hasRate)
		return len(now.LiveBrokers()) == 3 && inSync == want && !isThrottled
	})
}

// writeInTurn writes to each partition with acks=all, until the test ends. It counts the writes that have too few
// replicas in sync, and the accepted writes since the last of those.
func (s *diskStory) writeInTurn(topic string, partitions int32) (accepted, refused *atomic.Int64) {
	producer, err := realkafka.NewProducer([]string{s.kafka.Address(1)})
	require.NoError(s, err)
	accepted, refused = &atomic.Int64{}, &atomic.Int64{}
	var running sync.WaitGroup
	running.Go(func() {
		defer producer.Close()
		pace := time.Tick(50 * time.Millisecond)
		for i := int32(0); s.Context().Err() == nil; i++ {
			err := producer.Write(s.Context(), state.TopicPartition{Topic: topic, Partition: i % partitions}, []byte("order"))
			if err == nil {
				accepted.Add(1)
			} else if errors.Is(err, kerr.NotEnoughReplicas) {
				accepted.Store(0)
				refused.Add(1)
			}
			<-pace
		}
	})
	s.Cleanup(running.Wait)
	return accepted, refused
}
