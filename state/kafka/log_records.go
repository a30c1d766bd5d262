package kafka

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
)

// maxPartBytes is how much of a record one message carries. Brokers accept messages of
// 1 MB by default, and the plan in a record can be larger.
const maxPartBytes = 512 << 10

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
	return found.latest(), nil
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
		return l.write(ctx, splitRecord(l.run, l.seq, record))
	}
	earlier, err := l.readAsHolder(ctx)
	if err != nil {
		return err
	}
	records := earlier.latest()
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
	l.run = runID{number: earlier.newest + l.lock.firstGeneration(), nonce: rand.Text()}
	l.newestRun = l.run.number
	l.seq = int64(len(records))
	var messages []message
	for i, record := range slices.Backward(records) { // readers ignore a run until its first record is there
		messages = append(messages, splitRecord(l.run, int64(i+1), record)...)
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

// splitRecord cuts a record into messages.
func splitRecord(run runID, seq int64, record []byte) []message {
	pieces := slices.Collect(slices.Chunk(record, maxPartBytes))
	if len(pieces) == 0 {
		pieces = [][]byte{{}}
	}
	var out []message
	for i, piece := range pieces {
		id := part{run: run, seq: seq, index: i, count: len(pieces)}
		out = append(out, message{key: id.key(), value: piece})
	}
	return out
}
