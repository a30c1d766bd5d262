package clustertest_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/internal/lists"
	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

func newProducer(t *testing.T, bootstrap []string, topic string, more ...kgo.Opt) *kgo.Client {
	t.Helper()
	producer, err := kgo.NewClient(append(more, kgo.SeedBrokers(bootstrap...), kgo.DefaultProduceTopic(topic))...)
	require.NoError(t, err)
	t.Cleanup(producer.Close)
	return producer
}

// compressedRecords checks the description of records, and a replay from after the newest of them.
func compressedRecords(t *testing.T, bootstrap []string, awaitTopics func(context.Context, ...string) error) {
	const topic = "gt-records"
	c, at := dial(t, bootstrap), time.UnixMilli(time.Now().UnixMilli())
	create(t, c, topic, 1, awaitTopics)
	q := state.OffsetQuery{Topic: topic, Leader: 1, Since: at.Add(time.Second)}
	var want []state.Record
	for i, codec := range []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		record := &kgo.Record{Key: []byte("key"), Value: make([]byte, 100_000), Timestamp: at}
		producer := newProducer(t, bootstrap, topic, kgo.ProducerBatchCompression(codec))
		require.NoError(t, producer.ProduceSync(t.Context(), record).FirstErr())
		want = append(want, state.Record{Offset: int64(i), At: at, Bytes: 100_003})
	}
	got, err := c.Records(t.Context(), q, 0, 5, 5)
	require.NoError(t, err)
	assert.Equal(t, want, got)

	reading, err := c.ReadGroups(t.Context(), func([]state.GroupListing) []state.GroupListing { return nil }, []string{topic})
	require.NoError(t, err)
	assert.Equal(t, state.FirstRecords{q.TopicPartition: {}}, c.ReplayStarts(t.Context(), reading.Cluster, []state.OffsetQuery{q}))
}

func TestRecordsOfTransactionsInApacheKafka(t *testing.T) {
	const topic = "gt-transactions"
	k := realkafka.Shared(t)
	c := dial(t, k.Bootstrap())
	create(t, c, topic, 1, k.AwaitTopics)
	producer := newProducer(t, k.Bootstrap(), topic, kgo.TransactionalID(topic), kgo.TransactionTimeout(10*time.Minute))
	write := func() {
		require.NoError(t, producer.BeginTransaction())
		require.NoError(t, producer.ProduceSync(t.Context(), &kgo.Record{}).FirstErr())
	}
	// The records get the offsets 0, 2 and 4. The last transaction stays open.
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		write()
		require.NoError(t, producer.EndTransaction(t.Context(), end))
	}
	write()
	defer func() { require.NoError(t, producer.EndTransaction(t.Context(), kgo.TryAbort)) }()
	read := func(from, to int64) []state.Record {
		records, err := c.Records(t.Context(), state.OffsetQuery{Topic: topic, Leader: 1}, from, to, 5)
		require.NoError(t, err)
		return lists.Map(records, func(r state.Record) state.Record { return state.Record{Offset: r.Offset, IsAborted: r.IsAborted} })
	}
	wait.Until(t, "the abort is stable", func() bool { return read(2, 3)[0].IsAborted })
	assert.Equal(t, []state.Record{{Offset: 0}, {Offset: 2, IsAborted: true}, {Offset: 4}}, read(0, 5))
	assert.Equal(t, []state.Record{{Offset: 2, IsAborted: true}}, read(1, 2), "the record after a marker")
	assert.Equal(t, []state.Record{{Offset: 4}}, read(3, 4), "the record of the open transaction")
}
