package onkafka

import (
	"context"
	"crypto/rand"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/test/snapshotfile"
	"ballast/test/wait"
)

// workload is a topic with a producer and consumer groups.
type workload struct {
	topic string
	// recordBytes is the size of each value. Half of each value is zeros, which compress well.
	recordBytes int
	codec       kgo.CompressionCodec
	config      map[string]string
	groups      []string

	mu sync.Mutex
	// written has the bytes that the brokers acknowledged at each time, in the size that they store.
	written map[time.Time]int
}

const (
	workloadPartitions = 6
	// workloadInterval is the time between two records of a partition.
	workloadInterval = 100 * time.Millisecond
)

// OnProduceBatchWritten counts the bytes of a batch. It implements kgo.HookProduceBatchWritten.
func (w *workload) OnProduceBatchWritten(_ kgo.BrokerMetadata, _ string, _ int32, batch kgo.ProduceBatchMetrics) {
	const batchHeader = 61
	w.mu.Lock()
	defer w.mu.Unlock()
	w.written[time.Now()] += batch.CompressedBytes + batchHeader
}

// rate returns the bytes per second that were written between two moments.
func (w *workload) rate(from, to time.Time) float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	sum := 0
	for at, bytes := range w.written {
		if at.After(from) && at.Before(to) {
			sum += bytes
		}
	}
	return float64(sum) / to.Sub(from).Seconds()
}

// start creates the topic on broker 1, and runs its clients until the test ends.
func (w *workload) start(s *story) {
	topic := state.NewTopic{Name: w.topic, Config: w.config}
	for range workloadPartitions {
		topic.Assignments = append(topic.Assignments, []state.BrokerID{1})
	}
	s.createTopic(topic)
	w.written = map[time.Time]int{}
	s.runClient(w.produce, kgo.WithHooks(w), kgo.ProducerBatchCompression(w.codec),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, group := range w.groups {
		consume := func(ctx context.Context, client *kgo.Client) {
			for ctx.Err() == nil {
				client.PollFetches(ctx)
			}
		}
		s.runClient(consume, kgo.ConsumerGroup(group), kgo.ConsumeTopics(w.topic), kgo.AutoCommitInterval(time.Second))
	}
}

// produce writes records until ctx ends. After a delay it catches up, so that the mean rate stays constant.
func (w *workload) produce(ctx context.Context, client *kgo.Client) {
	for due := time.Now(); ctx.Err() == nil; due = due.Add(workloadInterval) {
		time.Sleep(time.Until(due))
		for partition := range int32(workloadPartitions) {
			value := make([]byte, w.recordBytes)
			rand.Read(value[:len(value)/2])
			client.Produce(ctx, &kgo.Record{Topic: w.topic, Partition: partition, Value: value}, nil)
		}
	}
}

// runClient runs a client of the cluster until the test ends.
func (s *story) runClient(work func(context.Context, *kgo.Client), options ...kgo.Opt) {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.kafka.Bootstrap()...),
		kgo.MetadataMinAge(100*time.Millisecond))...)
	require.NoError(s, err)
	var running sync.WaitGroup
	running.Go(func() { work(s.Context(), client) })
	s.Cleanup(func() {
		running.Wait()
		client.Close()
	})
}

func (s *story) createTopic(topic state.NewTopic) {
	s.Helper()
	errs, err := s.client.CreateTopics(s.Context(), []state.NewTopic{topic})
	require.NoError(s, err)
	require.NoError(s, errs[0])
	require.NoError(s, s.kafka.AwaitTopics(s.Context(), topic.Name))
}

// measures takes a snapshot with traffic once all clients keep up, and compares its rates with
// what the producers counted.
func (s *story) measures(workloads []*workload) (file string, snap *state.Snapshot) {
	const window = 20 * time.Second
	wait.Until(s, "all groups keep up, and retention has begun", func() bool { return s.isSteady(workloads) })
	file = filepath.Join(s.TempDir(), "traffic.json")
	// The last reading gets a log's size and its offsets in two requests, and divides one by the other. One segment is
	// half of these small logs, so none must be deleted in between.
	lifted := make(chan error, 1)
	time.AfterFunc(window/2, func() { lifted <- s.liftSizeLimits(workloads) })
	s.ballast(exitDone, "snapshot", "-traffic", window.String(), "-out", file)
	require.NoError(s, <-lifted)
	snap = snapshotfile.Read(s, file)
	for _, w := range workloads {
		var write, read float64
		for _, p := range snap.Topic(w.topic).Partitions {
			write += float64(p.WriteRate.BytesPerSecond)
			read += float64(p.ReadRate.BytesPerSecond)
		}
		wantWrite := w.rate(snap.TakenAt.Add(-window), snap.TakenAt)
		wantRead := wantWrite * float64(len(w.groups))
		s.Logf("%s: measured %.0f B/s written and %.0f read, of %.0f and %.0f", w.topic, write, read, wantWrite, wantRead)
		assert.InDelta(s, wantWrite, write, wantWrite/10, w.topic)
		assert.InDelta(s, wantRead, read, wantRead/10, w.topic)
	}
	return file, snap
}

// liftSizeLimits removes retention.bytes from the topics.
func (s *story) liftSizeLimits(workloads []*workload) error {
	requests := lists.Map(workloads, func(w *workload) state.AlterConfigs {
		return state.AlterConfigs{
			Resource: state.ConfigResource{Type: state.TopicResource, Name: w.topic},
			Changes:  []state.ConfigChange{{Name: "retention.bytes"}},
		}
	})
	errs, err := s.client.AlterConfigs(s.Context(), requests)
	return errors.Join(append(errs, err)...)
}

// isSteady reports whether all groups keep up, and retention has begun in the topics with a size limit.
func (s *story) isSteady(workloads []*workload) bool {
	// mostLag is the number of records that a group can be behind.
	const mostLag = 30
	snap, err := readWithOffsets(s.Context(), s.client)
	if err != nil || len(snap.Unread) > 0 {
		return false
	}
	for _, w := range workloads {
		for _, p := range snap.Topic(w.topic).Partitions {
			if w.config["retention.bytes"] != "" && p.Offsets.Earliest == 0 {
				return false
			}
			for _, group := range w.groups {
				if p.Offsets.Latest-p.Offsets.Committed[group] > mostLag {
					return false
				}
			}
		}
	}
	return true
}

// trafficIsMeasuredAndBalanced measures clients with very different rates, and balances by them. Then it
// reads the last day from back-dated logs.
func trafficIsMeasuredAndBalanced(t *testing.T, s *story) {
	workloads := []*workload{
		{topic: "orders", recordBytes: 1000, groups: []string{"billing", "search", "audit"}},
		{topic: "clicks", recordBytes: 20_000, codec: kgo.Lz4Compression(), groups: []string{"reports"}},
		{
			topic:       "metrics",
			recordBytes: 40_000,
			config:      map[string]string{"retention.bytes": "1000000", "segment.bytes": "1048576"},
		},
	}
	for _, w := range workloads {
		w.start(s)
	}
	s.declare("", `
topic "clicks" {}
topic "metrics" {}
balance { by = ["network"] }`)
	s.measures(workloads)
	s.show("apply", "-auto-approve")

	file, snap := s.measures(workloads)
	s.ballast(exitDone, "plan", "-detailed-exitcode", "-snapshot", file)
	var in, out []int64
	for _, usage := range snap.NetworkUsage(snap) {
		in = append(in, *usage.NetworkIn)
		out = append(out, *usage.NetworkOut)
	}
	t.Logf("brokers receive %v B/s and send %v B/s", in, out)
	for _, rates := range [][]int64{in, out} {
		share := (rates[0] + rates[1] + rates[2]) / 3
		// The balance ignores differences below this many bytes per second.
		const noise = 100_000
		assert.LessOrEqual(t, max(slices.Max(rates)-share, share-slices.Min(rates)), max(share/10, noise),
			"%v B/s are not within the tolerance", rates)
	}
	s.readsTheLastDay()
}

func readWithOffsets(ctx context.Context, client *kafka.Client) (*state.Snapshot, error) {
	snap, err := client.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	return snap, client.AddOffsets(ctx, snap)
}
