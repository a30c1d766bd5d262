package kafka

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/segmentio/kafka-go"

	"ballast/state/kafka/connection"
)

// message is one message of the topic. A nil value is a tombstone.
type message struct {
	key   string
	value []byte
}

// read calls visit for each message from an offset on, until that returns false or the topic
// ends. It returns the offset of the next message.
func (l *Log) read(ctx context.Context, from int64, visit func(message) bool) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*l.client.opts.Timeout)
	defer cancel()
	for {
		resp, err := l.fetch(ctx, from)
		if err != nil {
			return 0, err
		}
		from = max(from, resp.LogStartOffset)
		next, stopped, err := visitMessages(resp.Records, from, visit)
		if err != nil || stopped || next >= resp.HighWatermark {
			return next, err
		}
		from = max(next, from+1) // compaction can leave a batch without messages
	}
}

// fetch returns the messages at an offset. It retries until ctx ends.
func (l *Log) fetch(ctx context.Context, offset int64) (*kafka.FetchResponse, error) {
	req := &kafka.FetchRequest{Topic: l.opts.Topic, Offset: offset, MaxBytes: 16 << 20, MaxWait: time.Second}
	for n := 1; ; n++ {
		limited, cancel := l.attempt(ctx, n)
		resp, err := l.topicClient.Fetch(limited, req)
		cancel()
		if err == nil {
			err = resp.Error
		}
		if err == nil {
			return resp, nil
		}
		if !isRetriable(err) {
			return nil, fmt.Errorf("reading the journal's topic %q: %w", l.opts.Topic, fromKafkaGo(err))
		}
		if sleep(ctx, 100*time.Millisecond) != nil {
			return nil, l.unavailable(fromKafkaGo(err))
		}
	}
}

// visitMessages is read for one response. stopped reports whether visit returned false.
func visitMessages(records kafka.RecordReader, from int64, visit func(message) bool) (next int64, stopped bool, err error) {
	next = from
	for !stopped {
		record, err := records.ReadRecord()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return 0, false, err
		}
		m, err := messageOf(record)
		if err != nil {
			return 0, false, err
		}
		if record.Offset >= from { // Kafka returns whole batches, which can begin earlier
			next = record.Offset + 1
			stopped = !visit(m)
		}
	}
	return next, stopped, nil
}

func messageOf(r *kafka.Record) (m message, err error) {
	key, err := kafka.ReadAll(r.Key)
	if err == nil && r.Value != nil {
		m.value, err = kafka.ReadAll(r.Value)
	}
	m.key = string(key)
	return m, err
}

// isRetriable reports whether the same request can succeed later.
func isRetriable(err error) bool {
	var code kafka.Error
	return !errors.As(err, &code) || code.Temporary()
}

// write appends messages and waits until all in-sync replicas have them. It fails if the
// lock was lost meanwhile, since the next holder may not have read them.
func (l *Log) write(ctx context.Context, messages []message) error {
	limited, cancel := context.WithTimeout(ctx, l.client.writeTimeout())
	defer cancel()
	err := l.lock.knownLoss()
	for err == nil && len(messages) > 0 {
		n := batchLength(messages)
		err = l.writeBatch(limited, messages[:n])
		messages = messages[n:]
	}
	if err == nil {
		err = l.Held(ctx)
	}
	if err != nil {
		l.run = runID{} // the run can end in half a record, so the next write starts a new one
	}
	return err
}

// batchLength returns how many of the first messages fit into one request: one at least.
func batchLength(messages []message) int {
	size := 0
	for i, m := range messages {
		size += len(m.value)
		if size > maxPartBytes || i == maxItems {
			return max(i, 1)
		}
	}
	return len(messages)
}

// writeBatch appends messages in one request. If it gets no answer, it reads
// whether they have arrived before it sends them again.
func (l *Log) writeBatch(ctx context.Context, messages []message) error {
	for n := 1; ; n++ {
		records := make([]kafka.Record, len(messages))
		for i, m := range messages {
			records[i].Key = kafka.NewBytes([]byte(m.key))
			if m.value != nil {
				records[i].Value = kafka.NewBytes(m.value)
			}
		}
		limited, cancel := l.attempt(ctx, n)
		r, err := l.topicClient.Produce(limited, &kafka.ProduceRequest{
			Topic:        l.opts.Topic,
			RequiredAcks: kafka.RequireAll,
			Records:      kafka.NewRecordReader(records...),
		})
		cancel()
		if err == nil {
			err = r.Error
		}
		// At any other offset, somebody else has written in between.
		if err == nil && r.BaseOffset == l.end {
			l.end += int64(len(messages))
			return nil
		}
		if err != nil && !isRetriable(err) {
			return fmt.Errorf("writing to the journal's topic %q: %w", l.opts.Topic, fromKafkaGo(err))
		}
		arrived, readErr := l.haveArrived(ctx, messages)
		if arrived || readErr != nil {
			return readErr
		}
		if sleep(ctx, 100*time.Millisecond) != nil {
			return l.unavailable(connection.ExplainFailure(ctx, err))
		}
	}
}

// haveArrived reads what was written since our last message, and reports whether all of the
// messages are there. It returns an error if a later holder has written. What earlier
// holders still write does not matter.
func (l *Log) haveArrived(ctx context.Context, messages []message) (bool, error) {
	missing := map[string][]byte{}
	for _, m := range messages {
		missing[m.key] = m.value
	}
	superseded := false
	end, err := l.read(ctx, l.end, func(m message) bool {
		if bytes.Equal(missing[m.key], m.value) {
			delete(missing, m.key)
		}
		p, ok := parseKey(m.key)
		superseded = ok && p.run != l.run && p.run.number >= l.run.number
		return !superseded
	})
	if err != nil {
		return false, err
	}
	if superseded {
		return false, fmt.Errorf("another run has written to the journal's topic %q", l.opts.Topic)
	}
	l.end = end
	return len(missing) == 0, nil
}
