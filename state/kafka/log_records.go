package kafka

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/segmentio/kafka-go"
)

// maxPart is how much of a record one message carries. Brokers accept messages of
// 1 MB by default, and the plan in a record can be larger.
const maxPart = 512 << 10

// message is one message of the topic. A nil value is a tombstone.
type message struct {
	key   string
	value []byte
}

// Records reads the records of the latest complete run in order, none if there is
// no topic.
func (l *Log) Records(ctx context.Context) ([][]byte, error) {
	s, err := l.client.Metadata(ctx, []string{l.opts.Topic})
	if err != nil {
		return nil, err
	}
	if slices.Contains(s.Unread, hiddenTopic(l.opts.Topic)) {
		return nil, fmt.Errorf("reading the journal's topic %q: needs Read on the topic", l.opts.Topic)
	}
	t := s.Topic(l.opts.Topic)
	if t == nil && l.lock == nil { // under the lock it exists, whatever one broker shows
		return nil, nil
	}
	found, _, err := l.readRuns(ctx, t)
	if err != nil {
		return nil, err
	}
	_, records := found.latest()
	return records, nil
}

// read passes the messages from an offset on to take, until that returns false. It
// returns the offset of the next message.
func (l *Log) read(ctx context.Context, from int64, take func(message) bool) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*l.client.opts.Timeout)
	defer cancel()
	for {
		r, err := l.topic.Fetch(ctx, &kafka.FetchRequest{Topic: l.opts.Topic, Offset: from, MaxBytes: 16 << 20, MaxWait: time.Second})
		if err == nil {
			err = r.Error
		}
		if err != nil {
			if !isRetriable(err) {
				return 0, fmt.Errorf("reading the journal's topic %q: %w", l.opts.Topic, itemError(err))
			}
			if sleep(ctx, 100*time.Millisecond) != nil {
				return 0, l.unavailable(itemError(err))
			}
			continue
		}
		from = max(from, r.LogStartOffset)
		next := from
		for {
			record, err := r.Records.ReadRecord()
			if errors.Is(err, io.EOF) {
				break
			}
			var m message
			if err == nil {
				m, err = messageOf(record)
			}
			if err != nil {
				return 0, err
			}
			if record.Offset < from {
				continue
			}
			next = record.Offset + 1
			if !take(m) {
				return next, nil
			}
		}
		if next >= r.HighWatermark {
			return next, nil
		}
		from = max(next, from+1) // everything here may have been compacted away
	}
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

// Begin replaces all records by one, all or nothing.
func (l *Log) Begin(ctx context.Context, record []byte) error {
	earlier, err := l.readAsHolder(ctx)
	if err != nil {
		return err
	}
	return l.startRun(ctx, earlier, [][]byte{record})
}

// Append adds a record to the run. If it succeeds, the next holder reads that record.
func (l *Log) Append(ctx context.Context, record []byte) error {
	if l.lock != nil && l.run != (runID{}) {
		l.seq++
		return l.write(ctx, parts(l.run, l.seq, record))
	}
	earlier, err := l.readAsHolder(ctx)
	if err != nil {
		return err
	}
	_, records := earlier.latest()
	if len(records) == 0 {
		return fmt.Errorf("the journal's topic %q has no run to add to", l.opts.Topic)
	}
	return l.startRun(ctx, earlier, append(records, record))
}

// readAsHolder reads the topic, and confirms that the lock was ours until then.
func (l *Log) readAsHolder(ctx context.Context) (*runs, error) {
	if l.lock == nil {
		return nil, l.Held(ctx)
	}
	found, end, err := l.readRuns(ctx, nil)
	if err != nil {
		return nil, err
	}
	l.end = end
	return found, l.Held(ctx)
}

// startRun writes records as a new run, and then deletes the earlier runs.
//
// The run's number is a fencing token. A later holder has read at least the same runs, and
// has a later generation of the group, so its number is higher.
func (l *Log) startRun(ctx context.Context, earlier *runs, records [][]byte) error {
	l.run = runID{number: earlier.newest + l.lock.firstGeneration(), mark: rand.Text()}
	l.newestRun = l.run.number
	l.seq = int64(len(records))
	var messages []message
	for i, record := range slices.Backward(records) { // a run counts once its first record is there
		messages = append(messages, parts(l.run, int64(i+1), record)...)
	}
	if err := l.write(ctx, messages); err != nil {
		return err
	}
	var tombstones []message
	for p := range earlier.values {
		tombstones = append(tombstones, message{key: p.key()})
	}
	return l.write(ctx, tombstones)
}

// parts cuts a record into messages.
func parts(run runID, seq int64, record []byte) []message {
	pieces := slices.Collect(slices.Chunk(record, maxPart))
	if len(pieces) == 0 {
		pieces = [][]byte{{}}
	}
	var out []message
	for i, piece := range pieces {
		out = append(out, message{part{run, seq, i, len(pieces)}.key(), piece})
	}
	return out
}

// write appends messages and waits until all in-sync replicas have them. It fails if the
// lock was lost meanwhile, since the next holder may not have read them.
func (l *Log) write(ctx context.Context, messages []message) error {
	ctx, cancel := context.WithTimeout(ctx, l.client.writeTimeout())
	defer cancel()
	err := l.lock.knownLoss()
	for err == nil && len(messages) > 0 {
		n := batchLength(messages)
		err = l.writeBatch(ctx, messages[:n])
		messages = messages[n:]
	}
	if err == nil {
		err = l.Held(ctx)
	}
	if err != nil {
		l.run = runID{} // it can end in half a record
	}
	return err
}

// batchLength returns how many of the first messages fit into one request: one at least.
func batchLength(messages []message) int {
	size := 0
	for i, m := range messages {
		size += len(m.value)
		if size > maxPart || i == maxItems {
			return max(i, 1)
		}
	}
	return len(messages)
}

// writeBatch appends messages in one request. If it gets no answer, it reads
// whether they have arrived before it sends them again.
func (l *Log) writeBatch(ctx context.Context, messages []message) error {
	for {
		records := make([]kafka.Record, len(messages))
		for i, m := range messages {
			records[i].Key = kafka.NewBytes([]byte(m.key))
			if m.value != nil {
				records[i].Value = kafka.NewBytes(m.value)
			}
		}
		r, err := l.topic.Produce(ctx, &kafka.ProduceRequest{Topic: l.opts.Topic, RequiredAcks: kafka.RequireAll, Records: kafka.NewRecordReader(records...)})
		if err == nil {
			err = r.Error
		}
		if err == nil && r.BaseOffset == l.end {
			l.end += int64(len(messages))
			return nil
		}
		if err != nil && !isRetriable(err) {
			return fmt.Errorf("writing to the journal's topic %q: %w", l.opts.Topic, itemError(err))
		}
		arrived, readErr := l.arrived(ctx, messages)
		if arrived || readErr != nil {
			return readErr
		}
		if sleep(ctx, 100*time.Millisecond) != nil {
			return l.unavailable(whyEnded(ctx, err))
		}
	}
}

// arrived reads what was written since our last message, and reports whether all of the
// messages are there. It returns an error if a later holder has written. What earlier
// holders still write does not matter.
func (l *Log) arrived(ctx context.Context, messages []message) (bool, error) {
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
