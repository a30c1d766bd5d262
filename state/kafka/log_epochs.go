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
//
// A new epoch's number is the highest number in the topic plus the generation of the consumer group that serves as the
// lock (see startEpoch). So numbers start at 1.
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
func (id messageID) key() string {
	return fmt.Sprintf("%s/%d/%d/%d", id.epoch, id.seq, id.index, id.count)
}

// parseKey is the inverse of messageID.key. It returns false for a key that ballast did not write.
//
// Sscan needs spaces between the fields, and also accepts text such as "+1" or further fields. So a key counts only if
// formatting the id gives the same key again.
func parseKey(key string) (id messageID, ok bool) {
	fields := strings.ReplaceAll(key, "/", " ")
	_, err := fmt.Sscan(fields, &id.epoch.number, &id.epoch.nonce, &id.seq, &id.index, &id.count)
	return id, err == nil && id.key() == key
}

// logContents holds the messages of the topic that were read or written, and that no tombstone has
// deleted. The zero value is empty.
type logContents struct {
	messages map[messageID]message
	// highestEpoch is the highest epoch number that was seen.
	highestEpoch int64
	// end is the offset of the next message.
	end int64
}

// add records a message or applies a tombstone. Callers must add messages in the order of their
// offsets. If two messages have the same key, the first wins. A message with a foreign key is
// skipped, so ballast never deletes it.
func (c *logContents) add(m message) {
	c.end = m.offset + 1
	id, ok := parseKey(m.key)
	if !ok {
		return
	}
	c.highestEpoch = max(c.highestEpoch, id.epoch.number)
	if c.messages == nil {
		c.messages = map[messageID]message{}
	}
	if m.value == nil {
		delete(c.messages, id)
	} else if _, duplicate := c.messages[id]; !duplicate {
		c.messages[id] = m
	}
}

// hasApplied reports whether the contents show the effect of m: they have m's key with m's value, or, if m is a
// tombstone, they lack its key.
func (c *logContents) hasApplied(m message) bool {
	id, _ := parseKey(m.key)
	found, exists := c.messages[id]
	if m.value == nil {
		return !exists
	}
	return exists && bytes.Equal(found.value, m.value)
}

// oldestOffset returns the offset of the oldest message that is not deleted. No reader needs an earlier one.
func (c *logContents) oldestOffset() int64 {
	oldest := c.end
	for _, m := range c.messages {
		oldest = min(oldest, m.offset)
	}
	return oldest
}

// isFenced reports whether the topic has a message of another epoch, with the same or a higher number.
func (c *logContents) isFenced(own epochID) bool {
	for id := range c.messages {
		if id.epoch != own && id.epoch.number >= own.number {
			return true
		}
	}
	return false
}

// latest returns the valid record that supersedes all others, or the zero recordID if no record is valid. It also
// returns the text of each record in that record's chain, starting with the checkpoint.
func (c *logContents) latest() (last recordID, texts [][]byte) {
	valid := c.validRecords()
	firstOffset := c.firstOffsets()
	for id := range valid {
		if id.supersedes(last, firstOffset) { // Epoch numbers start at 1, so every record supersedes the zero recordID.
			last = id
		}
	}
	return last, chainTexts(valid, last)
}

// supersedes reports whether readers prefer this record to another one. Within an epoch, the later record wins.
// Otherwise the epoch with the higher number wins. firstOffset has the offset of each epoch's oldest message.
//
// Two epochs can have the same number only if Kafka has lost the lock's consumer group, whose generations then start
// again. For example, two holders both see epoch 10 in generation 1, and both start epoch 11. The epoch that wrote
// first then wins.
func (id recordID) supersedes(other recordID, firstOffset map[epochID]int64) bool {
	switch {
	case id.epoch == other.epoch:
		return id.seq > other.seq
	case id.epoch.number == other.epoch.number:
		return firstOffset[id.epoch] <= firstOffset[other.epoch]
	}
	return id.epoch.number > other.epoch.number
}

// chainTexts returns the text of each record from the checkpoint up to last. The text of a record is the values of its
// messages, joined.
func chainTexts(valid map[recordID]validRecord, last recordID) (texts [][]byte) {
	// Each step goes back by one seq, and the checkpoint has seq 1.
	for id := last; id.seq >= 1; id = valid[id].previous {
		texts = append(texts, slices.Concat(valid[id].pieces...))
	}
	slices.Reverse(texts)
	return texts
}

// validRecord is a record that has all its messages, as have all earlier records of its chain.
type validRecord struct {
	// pieces has the values of the record's messages.
	pieces [][]byte
	// previous is the record that this one follows. For a checkpoint, it has seq 0, and no such record exists.
	previous recordID
}

// validRecords returns the valid records by id.
func (c *logContents) validRecords() map[recordID]validRecord {
	valid := map[recordID]validRecord{}
	// The seq of a chain keeps counting across epochs. So in this order, each record comes after the one that it follows.
	bySequence := func(a, b messageID) int { return cmp.Compare(a.seq, b.seq) }
	for _, id := range slices.SortedFunc(maps.Keys(c.messages), bySequence) {
		if id.index != 0 {
			continue // Each record is handled once, at its first message.
		}
		previous := recordID{epoch: id.epoch, seq: id.seq - 1}
		if earlierEpoch := c.messages[id].follows; earlierEpoch != (epochID{}) {
			previous.epoch = earlierEpoch // The record is the first of its epoch, and continues an earlier epoch's chain.
		}
		_, followsValid := valid[previous]
		isCheckpoint := id.seq == 1
		isInChain := isCheckpoint || followsValid
		if !isInChain {
			continue
		}
		if pieces := c.pieces(id); pieces != nil {
			valid[id.recordID] = validRecord{pieces: pieces, previous: previous}
		}
	}
	return valid
}

// firstOffsets returns the offset of each epoch's oldest message.
func (c *logContents) firstOffsets() map[epochID]int64 {
	first := map[epochID]int64{}
	for id, m := range c.messages {
		if offset, ok := first[id.epoch]; !ok || m.offset < offset {
			first[id.epoch] = m.offset
		}
	}
	return first
}

// pieces returns the values of all messages of a record, given the id of the first. It returns nil
// if a message is missing.
func (c *logContents) pieces(id messageID) (values [][]byte) {
	for ; id.index < id.count; id.index++ {
		m, ok := c.messages[id]
		if !ok {
			return nil
		}
		values = append(values, m.value)
	}
	return values
}
