package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/segmentio/kafka-go"

	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/kafka/connection"
)

// This file reads and writes the Kafka messages of the journal's topic. One record of the journal
// consists of one or more messages; see log_records.go. A holder is a run that has the journal's lock.
// The comment on Log explains epochs.

// These limits are in bytes. By default, brokers accept batches of up to 1 MB.
const (
	maxBatchBytes = 512 << 10
	minBatchBytes = 1 << 10
	// messageOverhead is the approximate size of a message's key and headers.
	messageOverhead = 128
)

// message is one Kafka message of the journal's topic.
type message struct {
	key string
	// value is nil in a tombstone.
	value []byte
	// offset is set once the message has been read or written.
	offset int64

	// start is the offset from which a reader finds every message that is still needed. This field
	// and the next are stored as headers.
	start int64
	// follows is the epoch of the previous record. If both records are in the same epoch, follows is
	// the zero value.
	follows epochID
}

// The names of the headers.
const (
	startHeader   = "start"
	followsHeader = "follows"
)

// catchUp reads the new messages of the topic into l.contents. The first call begins at the offset
// in the last message's start header. It returns an error if the topic belongs to another program.
func (l *Log) catchUp(ctx context.Context) error {
	// If the topic has no new messages, fetch leaves bounds.LogStartOffset at 0.
	bounds, err := l.fetch(ctx, kafka.LastOffset)
	if err != nil {
		return err
	}
	if l.contents.end < bounds.LogStartOffset || l.contents.end > bounds.HighWatermark {
		l.contents = logContents{} // The topic was truncated, or created again.
	}
	from := l.contents.end
	if isFirstRead := from == 0; isFirstRead {
		if from, err = l.findStart(ctx, max(bounds.LogStartOffset, 0), bounds.HighWatermark); err != nil {
			return err
		}
	}
	if from == bounds.HighWatermark {
		l.contents.end = from
		return nil
	}
	// A few foreign messages must not make a journal unusable. But another program's topic can be
	// huge, so the read gives up if its first messages are all foreign.
	const maxForeignMessages = 100
	isJournal := func() bool { return l.contents.highestEpoch > 0 } // Only ballast's messages have an epoch.
	messages := 0
	end, err := l.read(ctx, from, func(m message) bool {
		l.contents.add(m)
		messages++
		return isJournal() || messages < maxForeignMessages
	})
	if messages > 0 && !isJournal() {
		l.contents = logContents{}
		return cmp.Or(err, l.notAJournal("it has the records of another program"))
	}
	l.contents.end = max(l.contents.end, end)
	return err
}

// findStart returns the offset at which to start reading: the one in the last message's start header, or
// else the first offset of the topic. The last message can be a late one from an earlier holder. Its
// header then has a lower offset than necessary, which does no harm.
func (l *Log) findStart(ctx context.Context, first, end int64) (int64, error) {
	start := first
	if first == end {
		return start, nil
	}
	_, err := l.read(ctx, end-1, func(m message) bool {
		// A header that points past its own message cannot be right, and is ignored.
		if _, ours := parseKey(m.key); ours && m.start <= m.offset {
			start = max(first, m.start)
		}
		return false
	})
	return start, err
}

// read calls visit for each message from an offset on, until visit returns false or the topic ends.
// It returns the offset of the next message. Each fetch has a time limit, but the read as a whole
// has none, so a slow read that makes progress continues.
func (l *Log) read(ctx context.Context, from int64, visit func(message) bool) (int64, error) {
	for {
		resp, err := l.fetch(ctx, from)
		if err != nil {
			return 0, err
		}
		next, stopped, err := visitMessages(resp.Records, from, visit)
		if err != nil || stopped || next >= resp.HighWatermark {
			return next, err
		}
		// Compaction can leave a batch without messages. Advance by at least 1, or the loop would fetch it forever.
		from = max(next, from+1)
	}
}

// visitMessages calls visit for the messages of one fetch, from an offset on. It returns the offset
// of the next message, and whether visit returned false.
func visitMessages(
	records kafka.RecordReader, from int64, visit func(message) bool,
) (next int64, stopped bool, err error) {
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
		if record.Offset >= from { // Kafka returns whole batches, which can begin before the requested offset.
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
	m.offset = r.Offset
	for _, h := range r.Headers {
		switch h.Key {
		case startHeader:
			m.start, _ = strconv.ParseInt(string(h.Value), 10, 64) // An error gives 0, so the whole topic is read.
		case followsHeader:
			m.follows = parseEpochID(string(h.Value))
		}
	}
	return m, err
}

// record converts the message for kafka-go. Sending consumes the result, so each attempt needs a
// new one.
func (m message) record() kafka.Record {
	r := kafka.Record{
		Key:     kafka.NewBytes([]byte(m.key)),
		Headers: []kafka.Header{{Key: startHeader, Value: strconv.AppendInt(nil, m.start, 10)}},
	}
	if m.follows != (epochID{}) {
		r.Headers = append(r.Headers, kafka.Header{Key: followsHeader, Value: []byte(m.follows.String())})
	}
	if m.value != nil {
		r.Value = kafka.NewBytes(m.value)
	}
	return r
}

// isRetriable reports whether the same request can succeed later.
func isRetriable(err error) bool {
	var code kafka.Error
	isFromBroker := errors.As(err, &code) // Other errors are failures such as a broken connection.
	return !isFromBroker || code.Temporary()
}

// write appends messages and waits until all in-sync replicas have them. It fails if the
// lock was lost meanwhile, since the next holder may not have read them.
func (l *Log) write(ctx context.Context, messages []message) error {
	if l.lock == nil {
		return fmt.Errorf("the lock of topic %q is not held", l.opts.Topic)
	}
	err := l.writeAndConfirm(ctx, messages)
	if err != nil {
		// The epoch may now end in half a record, or in a record that is still in transit. So the next record needs a
		// new epoch.
		l.epochIsOpen = false
	}
	return err
}

// writeAndConfirm writes messages in as many requests as they need, and then confirms the lock.
func (l *Log) writeAndConfirm(ctx context.Context, messages []message) error {
	for len(messages) > 0 {
		n := l.batchLength(messages)
		if err := l.lock.knownLoss(); err != nil {
			return err
		}
		if err := l.writeBatch(ctx, messages[:n]); err != nil {
			return err
		}
		messages = messages[n:]
	}
	return l.Held(ctx)
}

// batchLength returns how many messages from the start of the list fit into one request. The result
// is at least 1.
func (l *Log) batchLength(messages []message) int {
	size := 0
	for i, m := range messages {
		size += len(m.value) + messageOverhead
		if size > l.batchBytes || i == maxItems {
			return max(i, 1)
		}
	}
	return len(messages)
}

// writeBatch appends messages in one request. If it gets no answer, it reads the topic to see
// whether the messages have arrived before it sends them again.
func (l *Log) writeBatch(ctx context.Context, messages []message) error {
	ctx, cancel := context.WithTimeout(ctx, l.client.writeTimeout())
	defer cancel()
	for attempt := 1; ; attempt++ {
		limited, cancel := l.attemptContext(ctx, attempt)
		r, err := l.topicClient.Produce(limited, &kafka.ProduceRequest{
			Topic:        l.opts.Topic,
			RequiredAcks: kafka.RequireAll,
			Records:      kafka.NewRecordReader(lists.Map(messages, message.record)...),
		})
		cancel()
		if err == nil {
			err = r.Error
		}
		// If the batch directly follows the known messages, nobody else has written in between.
		// l.contents can then be updated without reading the topic.
		if err == nil && r.BaseOffset == l.contents.end {
			for _, m := range messages {
				m.offset = l.contents.end
				l.contents.add(m) // This advances l.contents.end.
			}
			return nil
		}
		if lacksRight(fromKafkaGo(err)) {
			return l.missingRight(ctx, state.Right{Operation: state.OpWrite, Topic: l.opts.Topic})
		}
		if err != nil && !isRetriable(err) {
			return fmt.Errorf("writing to the journal's topic %q: %w", l.opts.Topic, fromKafkaGo(err))
		}
		// The write has either failed for now, or succeeded at an unexpected offset. The topic shows what has arrived.
		arrived, readErr := l.haveArrived(ctx, messages)
		if readErr != nil {
			return readErr
		}
		if arrived {
			return nil
		}
		if err == nil {
			err = errors.New("it does not show a write that Kafka has accepted")
		}
		if sleep(ctx, 100*time.Millisecond) != nil {
			return l.unavailable(connection.ExplainFailure(ctx, err))
		}
	}
}

// haveArrived reads the topic to its end, and reports whether all of the given messages have arrived.
// It returns an error if a later holder has written. Late messages from earlier holders do not matter.
func (l *Log) haveArrived(ctx context.Context, messages []message) (bool, error) {
	end, err := l.read(ctx, l.contents.end, func(m message) bool {
		l.contents.add(m)
		return true
	})
	if err != nil {
		return false, err
	}
	l.contents.end = end
	if laterHolderHasWritten := l.contents.isFenced(l.epoch); laterHolderHasWritten {
		return false, fmt.Errorf("another run has written to the journal's topic %q", l.opts.Topic)
	}
	return lists.All(messages, l.contents.hasApplied), nil
}
