package kafka_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	kafkago "github.com/segmentio/kafka-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
)

// commit commits an offset in partition a-0 for each group.
func commit(t *testing.T, box *sandbox.Sandbox, offsets map[string]int64) {
	transport := &kafkago.Transport{}
	defer transport.CloseIdleConnections()
	client := &kafkago.Client{Addr: kafkago.TCP(box.Bootstrap()...), Transport: transport}
	for group, offset := range offsets {
		_, err := client.OffsetCommit(t.Context(), &kafkago.OffsetCommitRequest{
			GroupID: group, GenerationID: -1, Topics: map[string][]kafkago.OffsetCommit{"a": {{Offset: offset}}},
		})
		require.NoError(t, err)
	}
}

func TestOffsetsOfGroupsAreReadInBatches(t *testing.T) {
	want := map[string]int64{}
	for i := range 60 {
		want[fmt.Sprint("group-", i)] = int64(i)
	}
	moved := rewrite(func(r *kmsg.OffsetFetchResponse) {
		if len(r.Groups) > 1 {
			r.Groups[1] = kmsg.OffsetFetchResponseGroup{Group: r.Groups[1].Group, ErrorCode: kerr.NotCoordinator.Code}
		}
	})
	oneIsOld := limitVersion(kmsg.OffsetFetch, 7)
	oneIsOld.Brokers = []state.BrokerID{2}
	for name, c := range map[string]struct {
		faults      faults
		maxRequests int
	}{
		"one per broker":    {nil, 6},
		"groups have moved": {faults{moved}, 12},
		"one broker is old": {faults{oneIsOld}, 30},
		"before Kafka 3.0":  {faults{limitVersion(kmsg.OffsetFetch, 7)}, 60},
	} {
		t.Run(name, func(t *testing.T) {
			box := start(t, topics([]string{"a"}, 1))
			commit(t, box, want)
			for _, f := range c.faults {
				box.InjectFault(f)
			}
			client := dial(t, kafka.Options{Bootstrap: box.Bootstrap()[:1]})
			snap, err := client.Snapshot(t.Context())
			require.NoError(t, err)
			require.NoError(t, client.AddOffsets(t.Context(), snap))
			assert.Equal(t, want, snap.Topic("a").Partitions[0].Offsets.Committed)
			assert.LessOrEqual(t, len(box.Requests(kmsg.OffsetFetch.Int16())), c.maxRequests)
		})
	}
}

func TestOneSlowBrokerStartsNoProbesOfAll(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		_, err := c.Snapshot(t.Context())
		require.NoError(t, err)
		synctest.Wait()
		n.ForgetRequests()
		for _, key := range []kmsg.Key{kmsg.DescribeLogDirs, kmsg.ApiVersions} {
			n.InjectFault(sandbox.Fault{Key: key.Int16(), Brokers: []state.BrokerID{1}, Delay: 5 * time.Second})
		}
		_, errs, _ := c.LogDirs(t.Context(), []state.BrokerID{1})
		require.NoError(t, errs[0])
		for _, r := range n.Requests() {
			assert.LessOrEqual(t, r.Broker, state.BrokerID(2)) // Broker 2 shows that broker 1 is the only one.
		}
	})
}
