package benchmarks

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/test/realkafka"
	"ballast/test/wait"
)

// question is a command of ballast, and the script of Kafka that answers the same.
type question struct {
	command string
	// script has the script's class and flags.
	script []string
	// answer is a text that both must print.
	answer string
}

// BenchmarkKafkaScripts runs topics, status and groups in turns with Kafka's scripts, on three brokers with 300 topics
// and a running consumer. It reports the median seconds of both, and their ratio. It then adds a compacted topic with a
// producer, for which topics and status wait a second to sample the traffic.
func BenchmarkKafkaScripts(b *testing.B) {
	binary := build(b)
	c := realkafka.Start(b, realkafka.Options{Brokers: 3, Heap: "512m"})
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(b, err)
	b.Cleanup(client.Close)
	var names []string
	for i := range 300 {
		names = append(names, fmt.Sprintf("topic-%03d", i))
	}
	createUsedTopics(b, c, client, "delete", names...)
	startConsumer(b, c.Bootstrap(), "billing", names[0])

	topics := question{"topics", []string{realkafka.TopicCommand, "--describe"}, "topic-299"}
	status := question{"status", []string{realkafka.LogDirsCommand, "--describe"}, "broker"}
	groups := question{"groups", []string{realkafka.GroupCommand, "--describe", "--all-groups"}, "billing"}
	for _, q := range []question{topics, status, groups} {
		b.Run(q.command, func(b *testing.B) { q.compare(b, binary, c) })
	}
	createUsedTopics(b, c, client, "compact", "prices")
	for _, q := range []question{topics, status} {
		b.Run(q.command+"_with_sample", func(b *testing.B) { q.compare(b, binary, c) })
	}
}

func (q question) compare(b *testing.B, binary string, c *realkafka.Cluster) {
	bootstrap, dir := strings.Join(c.Bootstrap(), ","), b.TempDir()
	secondsOf := func(ask func() (string, error)) float64 {
		began := time.Now()
		out, err := ask()
		seconds := time.Since(began).Seconds()
		require.NoError(b, err, out)
		require.Contains(b, out, q.answer)
		return seconds
	}
	var ours, theirs []float64
	for b.Loop() {
		ours = append(ours, secondsOf(func() (string, error) {
			out, err := exec.Command(binary, q.command, "-bootstrap", bootstrap, dir).CombinedOutput()
			return string(out), err
		}))
		theirs = append(theirs, secondsOf(func() (string, error) {
			return c.Tool(q.script[0], slices.Concat(q.script[1:], []string{"--bootstrap-server", bootstrap})...)
		}))
	}
	slices.Sort(ours)
	slices.Sort(theirs)
	median := len(ours) / 2
	b.ReportMetric(0, "ns/op") // This hides the sum of both.
	b.ReportMetric(ours[median], "ballast-s")
	b.ReportMetric(theirs[median], "script-s")
	b.ReportMetric(ours[median]/theirs[median], "ratio")
}

// createUsedTopics creates topics that have had records for days, and writes to the first until the benchmark ends.
func createUsedTopics(b *testing.B, c *realkafka.Cluster, client *kgo.Client, policy string, names ...string) {
	const partitions, replicas = 3, 2
	admin, config := kadm.NewClient(client), map[string]*string{"cleanup.policy": &policy}
	admin.SetTimeoutMillis(60_000)
	created, err := admin.CreateTopics(b.Context(), partitions, replicas, config, names...)
	require.NoError(b, err)
	require.NoError(b, created.Error())
	require.NoError(b, c.AwaitTopics(b.Context(), names...))
	newRecord := func(topic string, partition int32, age time.Duration) *kgo.Record {
		r := kgo.KeySliceRecord([]byte(age.String()), make([]byte, 1000))
		r.Topic, r.Partition, r.Timestamp = topic, partition, time.Now().Add(-age)
		return r
	}
	var records []*kgo.Record
	for _, name := range names {
		for p := range int32(partitions) {
			records = append(records, newRecord(name, p, 48*time.Hour), newRecord(name, p, time.Hour))
		}
	}
	require.NoError(b, client.ProduceSync(b.Context(), records...).FirstErr())
	repeat(b, func() {
		client.ProduceSync(b.Context(), newRecord(names[0], 0, 0))
		time.Sleep(100 * time.Millisecond)
	})
}

// startConsumer runs a consumer until the benchmark ends, and waits for its first commit.
func startConsumer(b *testing.B, bootstrap []string, group, topic string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic))
	require.NoError(b, err)
	b.Cleanup(client.Close)
	repeat(b, func() { client.PollFetches(b.Context()) })
	wait.Until(b, "the consumer has committed", func() bool {
		offsets, err := kadm.NewClient(client).FetchOffsets(b.Context(), group)
		return err == nil && len(offsets) > 0
	})
}

// repeat calls a function in the background, again and again until the benchmark ends.
func repeat(b *testing.B, work func()) {
	var running sync.WaitGroup
	running.Go(func() {
		for b.Context().Err() == nil {
			work()
		}
	})
	b.Cleanup(running.Wait)
}
