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
// records are valid. It sends no requests. The comment on Log explains the design.

// epochID identifies an epoch: a series of records that one holder of the lock has written without
// interruption. The epoch with the highest number wins. The random nonce keeps the message keys of
// two epochs apart, even if their numbers are equal.
type epochID struct {
	number int64
	nonce  string
}

func (e epochID) String() string { return fmt.Sprintf("%d/%s", e.number, e.nonce) }

// parseEpochID is the inverse of epochID.String. It returns the zero value for any other text.
func parseEpochID(text string) (e epochID) {
	if _, err := fmt.Sscanf(text, "%d/%s", &e.number, &e.nonce); err != nil {
		return epochID{}
	}
	return e
}

// recordID identifies a record by its epoch and its sequence number. The record with seq 1 is a
// checkpoint. Every other record follows the record with seq-1, which can be in an earlier epoch.
type recordID struct {
	epoch epochID
	seq   int64
}

// messageID identifies one message. A record consists of one or more messages.
type messageID struct {
	recordID
	// index is the message's position in its record, from 0.
	index int
	// count is the number of messages that the record has.
	count int
}

// key returns the message's Kafka key. No two messages share a key, so compaction deletes a message
// only if there is a tombstone for it.
func (p messageID) key() string {
	return fmt.Sprintf("%s/%d/%d/%d", p.epoch, p.seq, p.index, p.count)
}

// parseKey is the inverse of messageID.key. It returns false for a key that ballast did not write.
func parseKey(key string) (p messageID, ok bool) {
	_, err := fmt.Sscan(strings.ReplaceAll(key, "/", " "), &p.epoch.number, &p.epoch.nonce, &p.seq, &p.index, &p.count)
	return p, err == nil && p.key() == key
}

// logContents holds the messages of the topic that were read or written, and that no tombstone has
// deleted. The zero value is empty.
type logContents struct {
	messages map[messageID]message
	// newest is the highest epoch number that was seen.
	newest int64
	// end is the offset of the next message.
	end int64
}

// add records a message or applies a tombstone. Callers must add messages in the order of their
// offsets. If two messages have the same key, the first wins. A message with a foreign key is
// skipped, so ballast never deletes it.
func (c *logContents) add(m message) {
	c.end = m.offset + 1
	p, ok := parseKey(m.key)
	if !ok {
		return
	}
	c.newest = max(c.newest, p.epoch.number)
	if c.messages == nil {
		c.messages = map[messageID]message{}
	}
	if m.value == nil {
		delete(c.messages, p)
	} else if _, duplicate := c.messages[p]; !duplicate {
		c.messages[p] = m
	}
}

// has reports whether a message, or a tombstone, has taken effect.
func (c *logContents) has(m message) bool {
	p, _ := parseKey(m.key)
	found, exists := c.messages[p]
	if isTombstone := m.value == nil; isTombstone {
		return !exists
	}
	return exists && bytes.Equal(found.value, m.value)
}

// start returns the offset of the oldest message that is not deleted. No reader needs an earlier one.
func (c *logContents) start() int64 {
	start := c.end
	for _, m := range c.messages {
		start = min(start, m.offset)
	}
	return start
}

// isFenced reports whether another epoch has a number that is at least as high as that of the given
// epoch.
func (c *logContents) isFenced(id epochID) bool {
	for p := range c.messages {
		if p.epoch != id && p.epoch.number >= id.number {
			return true
		}
	}
	return false
}

// latest returns the last record of the highest epoch, and the contents of the chain of records
// from the checkpoint up to that record. A record is valid only if it and all earlier records of
// its chain are complete.
func (c *logContents) latest() (last recordID, texts [][]byte) {
	type record struct {
		pieces   [][]byte
		previous recordID
	}
	// Two epochs have the same number only if Kafka has lost the group and its generation. In that
	// case, the epoch that wrote first wins.
	began := map[epochID]int64{}
	for p, m := range c.messages {
		if offset, ok := began[p.epoch]; !ok || m.offset < offset {
			began[p.epoch] = m.offset
		}
	}
	valid := map[recordID]record{}
	bySequence := func(a, b messageID) int { return cmp.Compare(a.seq, b.seq) }
	for _, p := range slices.SortedFunc(maps.Keys(c.messages), bySequence) {
		previous := recordID{epoch: cmp.Or(c.messages[p].follows, p.epoch), seq: p.seq - 1}
		_, followsValid := valid[previous]
		isInChain := p.seq == 1 || followsValid
		isFirstPiece := p.index == 0
		if !isFirstPiece || !isInChain {
			continue
		}
		pieces := c.pieces(p)
		if pieces == nil {
			continue
		}
		valid[p.recordID] = record{pieces: pieces, previous: previous}
		isHigherEpoch := p.epoch.number > last.epoch.number
		winsTie := p.epoch.number == last.epoch.number && began[p.epoch] <= began[last.epoch]
		if isHigherEpoch || winsTie { // Within one epoch, the later record wins the tie.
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
func (c *logContents) pieces(p messageID) (values [][]byte) {
	for ; p.index < p.count; p.index++ {
		m, ok := c.messages[p]
		if !ok {
			return nil
		}
		values = append(values, m.value)
	}
	return values
}
