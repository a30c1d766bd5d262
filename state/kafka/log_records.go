package kafka

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
)

// Records returns the last checkpoint and the records after it, or none if there is no topic. It
// fetches only the messages that it has not seen.
func (l *Log) Records(ctx context.Context) ([][]byte, error) {
	l.last = recordID{}
	s, err := l.client.topicsFrom(ctx, anyBroker, []string{l.opts.Topic})
	if err != nil {
		return nil, err
	}
	if slices.Contains(s.Unread, hiddenTopic(l.opts.Topic)) {
		return nil, l.missingRight(ctx, state.Right{Operation: state.OpRead, Topic: l.opts.Topic})
	}
	t := s.Topic(l.opts.Topic)
	if t == nil && l.lock == nil { // under the lock it exists, whatever one broker shows
		return nil, nil
	}
	if err := l.readTopic(ctx, t); err != nil {
		return nil, err
	}
	var records [][]byte
	l.last, records = l.runs.latest()
	return records, nil
}

// Append adds a record after the last one that Records has returned, or that was written since. Call
// Records first after Lock, and after an error. If Append succeeds, the next holder reads the record.
func (l *Log) Append(ctx context.Context, record []byte) error {
	if l.last == (recordID{}) {
		return fmt.Errorf("the journal's topic %q has no record to add to", l.opts.Topic)
	}
	return l.writeRecord(ctx, l.last, record)
}

// Checkpoint replaces all records by one, all or nothing.
func (l *Log) Checkpoint(ctx context.Context, record []byte) error {
	l.runIsOpen = false // each run has at most one record 1
	if err := l.writeRecord(ctx, recordID{}, record); err != nil {
		return err
	}
	// The lock was ours after the checkpoint had arrived. So every later holder builds on it, and the
	// tombstones do no harm, however late they arrive.
	replaced := len(l.runs.messages)
	if err := l.retry(func() error { return l.write(ctx, l.tombstones()) }); err != nil {
		return err
	}
	l.start = l.runs.start()
	if replaced > maxItems+len(record)/messageOverhead {
		return l.Checkpoint(ctx, record) // readers would otherwise fetch far more tombstones than records
	}
	return nil
}

// tombstones returns those of all messages but the last record's. Only the last tombstone lets readers
// start at that record. If it never arrives, the next holder still finds what is left to delete.
func (l *Log) tombstones() (list []message) {
	start := l.runs.end
	for p, m := range l.runs.messages {
		if p.recordID == l.last {
			start = min(start, m.offset)
		} else {
			list = append(list, message{key: m.key, start: l.start})
		}
	}
	if len(list) > 0 {
		list[len(list)-1].start = start
	}
	return list
}

// errRejoined says that the lock was held by a new member of the group after a write. Another run can
// have held it in between. That has written nothing so far, but its first record can still arrive.
var errRejoined = errors.New("the lock was taken again")

// writeRecord writes the record that follows another, or a checkpoint if that is the zero value.
func (l *Log) writeRecord(ctx context.Context, previous recordID, record []byte) error {
	l.last = recordID{}
	return l.retry(func() error {
		if !l.runIsOpen {
			if err := l.startRun(ctx, previous); err != nil {
				return err
			}
		}
		id := recordID{run: l.run, seq: previous.seq + 1}
		if err := l.write(ctx, l.split(id, previous.run, record)); err != nil {
			return err
		}
		if !l.runIsOpen {
			return errRejoined
		}
		l.last = id
		return nil
	})
}

// retry repeats a write in a new run if it needs a higher number, or smaller messages. Hosted
// clusters do not always show max.message.bytes, so only a refusal shows the limit.
func (l *Log) retry(write func() error) error {
	for {
		err := write()
		tooLarge := errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
		switch {
		case tooLarge && l.batchBytes <= minBatchBytes:
			return fmt.Errorf("%w. Raise max.message.bytes of that topic", err)
		case tooLarge:
			l.batchBytes /= 2
		case !errors.Is(err, errRejoined):
			return err
		}
	}
}

// startRun chooses the run for the next records. The first of them follows the given record.
//
// The run's number is a fencing token. A later holder has read at least the same runs, and
// has a later generation of the group, so its number is higher.
func (l *Log) startRun(ctx context.Context, previous recordID) error {
	if err := l.catchUp(ctx); err != nil {
		return err
	}
	if err := l.Held(ctx); err != nil { // so nothing that was read is from a later holder
		return err
	}
	if previous.run.number > l.runs.newest {
		return fmt.Errorf("the journal's topic %q has lost its records", l.opts.Topic)
	}
	l.run = runID{number: l.runs.newest + l.generation, nonce: rand.Text()}
	l.runIsOpen = true
	l.newestRun = l.run.number
	l.start = l.runs.start()
	return nil
}

// split cuts a record into messages. The record before it is of the run that it follows.
func (l *Log) split(id recordID, follows runID, record []byte) []message {
	pieces := slices.Collect(slices.Chunk(record, l.batchBytes))
	if len(pieces) == 0 {
		pieces = [][]byte{{}}
	}
	if follows == id.run {
		follows = runID{}
	}
	var out []message
	for i, piece := range pieces {
		p := part{recordID: id, index: i, count: len(pieces)}
		out = append(out, message{key: p.key(), value: piece, start: l.start, follows: follows})
	}
	return out
}
