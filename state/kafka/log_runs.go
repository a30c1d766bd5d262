package kafka

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file rebuilds the journal's records from the messages in its topic, and decides which
// records count. It sends no requests. The comment on Log explains the design.

// epochID identifies an epoch: a series of records that one holder of the lock has written without
// interruption. The epoch with the highest number counts. The random nonce keeps the message keys
// of two epochs apart, even if their numbers are equal.
type runID struct {
	number int64
	nonce  string
}

func (r runID) String() string { return fmt.Sprintf("%d/%s", r.number, r.nonce) }

// parseEpochID is the inverse of epochID.String. It returns the zero value for any other text.
func parseRunID(text string) (r runID) {
	if _, err := fmt.Sscanf(text, "%d/%s", &r.number, &r.nonce); err != nil {
		return runID{}
	}
	return r
}

// recordID identifies a record by its epoch and its sequence number. The record with seq 1 is a
// checkpoint. Every other record follows the record with seq-1, which can be in an earlier epoch.
type recordID struct {
	run runID
	seq int64
}

// messageID identifies one message. A record consists of one or more messages.
type part struct {
	recordID
	// index is the message's position in its record, from 0.
	index int
	// count is the number of messages that the record has.
	count int
}

// key returns the message's Kafka key. No two messages share a key, so compaction deletes a message
// only if there is a tombstone for it.
func (p part) key() string {
	return fmt.Sprintf("%s/%d/%d/%d", p.run, p.seq, p.index, p.count)
}

// parseKey is the inverse of messageID.key. It returns false for a key that ballast did not write.
func parseKey(key string) (p part, ok bool) {
	_, err := fmt.Sscan(strings.ReplaceAll(key, "/", " "), &p.run.number, &p.run.nonce, &p.seq, &p.index, &p.count)
	return p, err == nil && p.key() == key
}

// logContents holds the messages of the topic that were read or written, and that no tombstone has
// deleted. The zero value is empty.
type runs struct {
	messages map[part]message
	// newest is the highest epoch number that was seen.
	newest int64
	// end is the offset of the next message.
	end int64
}

// add records a message or applies a tombstone. Callers must add messages in the order of their
// offsets. If two messages have the same key, the first counts. A message with a foreign key is
// skipped, so ballast never deletes it.
func (r *runs) add(m message) {
	r.end = m.offset + 1
	p, ok := parseKey(m.key)
	if !ok {
		return
	}
	r.newest = max(r.newest, p.run.number)
	if r.messages == nil {
		r.messages = map[part]message{}
	}
	if m.value == nil {
		delete(r.messages, p)
	} else if _, duplicate := r.messages[p]; !duplicate {
		r.messages[p] = m
	}
}

// has reports whether a message, or a tombstone, has taken effect.
func (r *runs) has(m message) bool {
	p, _ := parseKey(m.key)
	found, exists := r.messages[p]
	return exists == (m.value != nil) && bytes.Equal(found.value, m.value)
}

// start returns the offset of the oldest message that is not deleted. No reader needs an earlier one.
func (r *runs) start() int64 {
	start := r.end
	for _, m := range r.messages {
		start = min(start, m.offset)
	}
	return start
}

// isFenced reports whether another epoch has a number that is at least as high as that of id.
func (r *runs) isFenced(id runID) bool {
	for p := range r.messages {
		if p.run != id && p.run.number >= id.number {
			return true
		}
	}
	return false
}

// latest returns the last record of the highest epoch, and the contents of the chain of records
// from the checkpoint up to that record. A record counts only if it is complete, and so are all
// records before it in its chain.
func (r *runs) latest() (last recordID, texts [][]byte) {
	type record struct {
		pieces   [][]byte
		previous recordID
	}
	// Two epochs have the same number only if Kafka has lost the group and its generation. In that
	// case, the epoch that wrote first counts.
	began := map[runID]int64{}
	for p, m := range r.messages {
		if offset, ok := began[p.run]; !ok || m.offset < offset {
			began[p.run] = m.offset
		}
	}
	valid := map[recordID]record{}
	for _, p := range slices.SortedFunc(maps.Keys(r.messages), func(a, b part) int { return cmp.Compare(a.seq, b.seq) }) {
		previous := recordID{run: cmp.Or(r.messages[p].follows, p.run), seq: p.seq - 1}
		if _, isLinked := valid[previous]; p.index != 0 || (p.seq != 1 && !isLinked) {
			continue
		}
		pieces := r.pieces(p)
		if pieces == nil {
			continue
		}
		valid[p.recordID] = record{pieces: pieces, previous: previous}
		if cmp.Or(cmp.Compare(p.run.number, last.run.number), cmp.Compare(began[last.run], began[p.run])) >= 0 {
			last = p.recordID
		}
	}
	for id := last; id.seq > 0; id = valid[id].previous {
		texts = append(texts, slices.Concat(valid[id].pieces...))
	}
	slices.Reverse(texts)
	return last, texts
}

// pieces returns the values of all messages of a record, given the id of the first. It returns nil
// if a message is missing.
func (r *runs) pieces(p part) (values [][]byte) {
	for ; p.index < p.count; p.index++ {
		m, ok := r.messages[p]
		if !ok {
			return nil
		}
		values = append(values, m.value)
	}
	return values
}
