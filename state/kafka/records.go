package kafka

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/segmentio/kafka-go/compress"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/internal/textfile"
	"ballast/internal/waits"
	"ballast/state"
)

// This file looks at a few records of a user's topic. Their content never leaves it.

const (
	// peekBytes limits one fetch. Kafka returns the first batch even if it is larger (KIP-74).
	peekBytes = 64 << 10
	// maxPeeks limits the fetches of one call of Records.
	maxPeeks = 30
	// maxPeekedBatchBytes limits a batch after decompression.
	maxPeekedBatchBytes = 64 << 20
	// tailOffsets is how many of a log's last offsets show its newest time, if Kafka does not report that.
	tailOffsets = 10
)

// Records describes the records from one offset up to, but excluding, another. If that range has none, it returns the
// next record before end, if there is one. Transaction markers are not records. It needs Read on the topic.
func (c *Client) Records(ctx context.Context, q state.OffsetQuery, from, to, end int64) ([]state.Record, error) {
	var found []state.Record
	// Only a read_committed fetch names the aborted transactions, but it stops at an open one.
	isolation := readCommitted
	for tries := 0; from < to || (found == nil && from < end); tries++ {
		records, next, err := c.peek(ctx, q, from, isolation)
		switch {
		case err != nil:
			return nil, err
		case tries == maxPeeks || (next == from && isolation == readUncommitted):
			return nil, fmt.Errorf("broker %d returned nothing at offset %d", q.Leader, from)
		case next == from:
			isolation = readUncommitted
		}
		for _, r := range records {
			if r.Offset < to || (found == nil && r.Offset < end) {
				found = append(found, r)
			}
		}
		from = next
	}
	return found, nil
}

// peek sends one fetch, and also returns the offset for the next one.
func (c *Client) peek(
	ctx context.Context, q state.OffsetQuery, offset int64, isolation int8,
) (records []state.Record, next int64, _ error) {
	p, err := c.fetchPartition(ctx, q, offset, peekBytes, isolation)
	if err != nil {
		return nil, 0, err
	}
	options := kgo.ProcessFetchPartitionOpts{Offset: offset}
	all, next := kgo.ProcessFetchPartition(options, p, limitedDecompressor{}, nil)
	options.IsolationLevel = kgo.ReadCommitted()
	committed, _ := kgo.ProcessFetchPartition(options, p, limitedDecompressor{}, nil)
	isCommitted := lists.Set(lists.Map(committed.Records, func(r *kgo.Record) int64 { return r.Offset }))
	return lists.Map(all.Records, func(r *kgo.Record) state.Record {
		size := len(r.Key) + len(r.Value)
		for _, h := range r.Headers {
			size += len(h.Key) + len(h.Value)
		}
		return state.Record{Offset: r.Offset, At: r.Timestamp, Bytes: int64(size), IsAborted: !isCommitted[r.Offset]}
	}), next, all.Err
}

// limitedDecompressor stops at maxPeekedBatchBytes. The default of package kgo allows 2 GiB.
type limitedDecompressor struct{}

func (limitedDecompressor) Decompress(batch []byte, kind kgo.CompressionCodecType) ([]byte, error) {
	codec := compress.Compression(kind).Codec()
	if codec == nil {
		return nil, fmt.Errorf("a batch has the unknown compression %d", kind)
	}
	r := codec.NewReader(bytes.NewReader(batch))
	defer r.Close()
	records, err := textfile.ReadBytes(r, maxPeekedBatchBytes)
	if errors.Is(err, textfile.ErrTooLarge) {
		return nil, fmt.Errorf("a batch has over %d MiB", maxPeekedBatchBytes>>20)
	}
	return records, err
}

// ReplayStarts is like FirstRecords, but no record from Since on comes before a result. The partitions must have
// offsets.
//
// Kafka searches only the first segment that seems new enough. If compaction or a deletion has removed that segment's
// records, it finds nothing, although later segments have newer ones. The result is then the start of the log.
func (c *Client) ReplayStarts(ctx context.Context, s *state.Snapshot, queries []state.OffsetQuery) state.FirstRecords {
	newest := c.newestRecords(ctx, queries) // This comes first, so that the lookup must find each of these records.
	found := c.FirstRecords(ctx, s, queries)
	doubted := lists.Filter(queries, func(q state.OffsetQuery) bool {
		first, isKnown := found[q.TopicPartition]
		log := s.Partition(q.TopicPartition).Offsets
		return isKnown && first.At.IsZero() && log.Earliest < log.Latest
	})
	var mu sync.Mutex
	lists.InParallel(len(doubted), maxParallel, func(i int) {
		q, log := doubted[i], s.Partition(doubted[i].TopicPartition).Offsets
		last := []state.Record{{At: newest[q.TopicPartition].At}}
		var err error
		if last[0].At.IsZero() {
			last, err = c.Records(ctx, q, max(log.Earliest, log.Latest-tailOffsets), log.Latest, log.Latest)
		}
		showsNothing := err == nil && len(last) == 0 && log.Latest-tailOffsets > log.Earliest // It has only markers.
		mu.Lock()
		defer mu.Unlock()
		if slices.ContainsFunc(last, func(r state.Record) bool { return !r.At.Before(q.Since) }) {
			found[q.TopicPartition] = state.FirstRecord{Offset: log.Earliest, At: q.Since, MayBeEarly: true}
		} else if showsNothing || (err != nil && !lacksPermission(err)) { // Without Read, no commit works either.
			delete(found, q.TopicPartition)
		}
	})
	return found
}

// newestRecords returns the record with the highest timestamp of each log whose leader reports it.
func (c *Client) newestRecords(ctx context.Context, queries []state.OffsetQuery) state.FirstRecords {
	if !c.Supports(state.API{Key: kmsg.ListOffsets.Int16(), MinVersion: 7}) { // KIP-734, Kafka 3.0
		return nil
	}
	found, _ := c.lookUpRecords(ctx, lists.Map(queries, func(q state.OffsetQuery) state.OffsetQuery {
		q.Newest = true
		return q
	}), consumerReplica)
	return found
}

// These are the isolation levels of Fetch and ListOffsets.
const readUncommitted, readCommitted int8 = 0, 1

// fetchPartition sends one fetch for a partition.
func (c *Client) fetchPartition(
	ctx context.Context, q state.OffsetQuery, offset int64, maxBytes int32, isolation int8,
) (*kmsg.FetchResponseTopicPartition, error) {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.Partition, partition.FetchOffset, partition.PartitionMaxBytes = q.Partition, offset, maxBytes
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes, req.IsolationLevel = maxBytes, isolation
	req.Topics = []kmsg.FetchRequestTopic{{Topic: q.Topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	resp, err := req.RequestWith(ctx, c.readFrom(q.Leader))
	if err != nil {
		return nil, err
	}
	// Kafka sends an empty response while the client exceeds a quota.
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		_ = waits.Sleep(ctx, time.Duration(resp.ThrottleMillis)*time.Millisecond) // The caller notices if ctx ends.
		return nil, cmp.Or(kafkaError(resp.ErrorCode, nil), errors.New("the response to Fetch is empty"))
	}
	p := &resp.Topics[0].Partitions[0]
	return p, cmp.Or(kafkaError(resp.ErrorCode, nil), kafkaError(p.ErrorCode, nil))
}
