package benchmarks

import (
	"bytes"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

// BenchmarkGroups is BenchmarkKafkaGroups on the sandbox.
func BenchmarkGroups(b *testing.B) {
	box, err := sandbox.Start(sandbox.Options{Snapshot: sandbox.Empty(1, 1), Speed: 1})
	require.NoError(b, err)
	b.Cleanup(func() { box.Close() })
	timeGroups(b, box.Bootstrap())
}

// BenchmarkKafkaGroups times `ballast groups -group '*'` for groups with offsets in ten partitions, on one broker.
func BenchmarkKafkaGroups(b *testing.B) {
	timeGroups(b, realkafka.Start(b, realkafka.Options{Brokers: 1, Racks: 1, Heap: "512m"}).Bootstrap())
}

func timeGroups(b *testing.B, bootstrap []string) {
	binary, commit := build(b), newCommitter(b, bootstrap)
	created := 0
	for _, groups := range []int{500, 5000} {
		lists.InParallel(groups-created, 16, func(i int) { assert.Empty(b, commit(created+i)) })
		created = groups
		b.Run(fmt.Sprint("groups=", groups), func(b *testing.B) {
			var seconds float64
			for b.Loop() {
				cmd := exec.Command(binary, "groups", "-group", "*", "-bootstrap", strings.Join(bootstrap, ","))
				cmd.Dir = b.TempDir()
				out, err := cmd.Output()
				require.NoError(b, err)
				require.Equal(b, groups, bytes.Count(out, []byte("orders-9 ")))
				seconds += (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
			}
			b.ReportMetric(seconds/float64(b.N), "cpu-s/op")
		})
	}
}

// newCommitter creates a topic with ten partitions, and returns a function that gives a group an offset in each.
func newCommitter(b *testing.B, bootstrap []string) func(group int) map[state.TopicPartition]error {
	client, err := kafka.Dial(b.Context(), kafka.Options{Bootstrap: bootstrap})
	require.NoError(b, err)
	b.Cleanup(func() { client.Close() })
	topic, offsets := state.NewTopic{Name: "orders"}, map[state.TopicPartition]int64{}
	for id := range int32(10) {
		topic.Assignments = append(topic.Assignments, []state.BrokerID{1})
		offsets[state.TopicPartition{Topic: topic.Name, Partition: id}] = 0
	}
	errs, err := client.CreateTopics(b.Context(), []state.NewTopic{topic})
	require.NoError(b, err)
	require.NoError(b, errs[0])
	commit := func(group int) map[state.TopicPartition]error {
		return client.CommitOffsets(b.Context(), fmt.Sprint("app-", group), offsets)
	}
	wait.Until(b, "the coordinator has started", func() bool { return len(commit(0)) == 0 })
	return commit
}
