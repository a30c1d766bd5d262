package realkafka

import (
	"context"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// Producer writes single records with acks=all. An ordinary producer retries, which hides
// refusals from a test. This one returns every response.
type Producer struct{ client *kgo.Client }

// NewProducer returns a producer for the cluster at these addresses. Close it after use.
func NewProducer(bootstrap []string) (*Producer, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.MetadataMinAge(10*time.Millisecond))
	return &Producer{client}, err
}

// Close closes the producer's connections.
func (p *Producer) Close() { p.client.Close() }

// Write sends one record to the partition's leader. A refusal is one of kerr's errors.
func (p *Producer) Write(ctx context.Context, to state.TopicPartition, value []byte) error {
	topics, err := kadm.NewClient(p.client).ListTopics(ctx, to.Topic)
	if err != nil {
		return err
	}
	topic := topics[to.Topic]
	if topic.Err != nil {
		return topic.Err
	}
	request := kmsg.NewPtrProduceRequest()
	request.Acks = -1
	request.Topics = []kmsg.ProduceRequestTopic{{
		Topic:      to.Topic,
		TopicID:    topic.ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: to.Partition, Records: BatchOf(value)}},
	}}
	response, err := request.RequestWith(ctx, p.client.Broker(int(topic.Partitions[to.Partition].Leader)))
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}

// BatchOf encodes a record batch (KIP-98) with one record.
func BatchOf(value []byte) []byte {
	// The batch's length and checksum cover the bytes after their own fields.
	const (
		lengthEnds   = 12
		checksumEnds = 21
	)

	record := kmsg.Record{Value: value}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{
		Magic: 2, FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		NumRecords: 1, Records: record.AppendTo(nil),
	}
	draft := batch.AppendTo(nil)
	batch.Length = int32(len(draft) - lengthEnds)
	batch.CRC = int32(crc32.Checksum(draft[checksumEnds:], crc32.MakeTable(crc32.Castagnoli)))
	return batch.AppendTo(nil)
}
