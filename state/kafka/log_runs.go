package kafka

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// runID names records that one holder of the lock has written in a row. The run with the highest
// number counts. The random nonce keeps the keys of all runs apart.
type runID struct {
	number int64
	nonce  string
}

func (r runID) String() string { return fmt.Sprintf("%d/%s", r.number, r.nonce) }

// parseRunID reads what String has returned. Any other text gives the zero value.
func parseRunID(text string) (r runID) {
	if _, err := fmt.Sscanf(text, "%d/%s", &r.number, &r.nonce); err != nil {
		return runID{}
	}
	return r
}

// recordID names a record. Record 1 is a checkpoint. Each later one follows the record with the
// number before its own, which can be of an earlier run.
type recordID struct {
	run runID
	seq int64
}

// part identifies one message. A record consists of one or more parts.
type part struct {
	recordID
	index int // the part's position in its record, from 0
	count int // the number of parts that the record has
}

// key returns the message's key. Each is used once, so that compaction deletes only
// what a tombstone names.
func (p part) key() string {
	return fmt.Sprintf("%s/%d/%d/%d", p.run, p.seq, p.index, p.count)
}

// parseKey reads a key, and reports whether it is one of ours.
func parseKey(key string) (p part, ok bool) {
	_, err := fmt.Sscan(strings.ReplaceAll(key, "/", " "), &p.run.number, &p.run.nonce, &p.seq, &p.index, &p.count)
	return p, err == nil && p.key() == key
}

// runs holds the messages of a log that were read or written, and that no tombstone has deleted.
// The zero value has none.
type runs struct {
	messages map[part]message
	newest   int64 // the highest number of any run
	end      int64 // the offset of the next message
}

// add takes one message, in the order of offsets. Of two with the same key the first counts.
// A message with an unknown key is skipped, and so it is never deleted.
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

// isFenced reports whether another run has a number that is at least as high.
func (r *runs) isFenced(id runID) bool {
	for p := range r.messages {
		if p.run != id && p.run.number >= id.number {
			return true
		}
	}
	return false
}

// latest returns the last record of the highest run, and the texts of all records from the checkpoint
// up to it. A record counts only if it and all that it follows are complete.
func (r *runs) latest() (last recordID, texts [][]byte) {
	type record struct {
		pieces   [][]byte
		previous recordID
	}
	// Two runs have the same number only if Kafka has lost the group. The first to write counts then.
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

// pieces returns the values of all parts of a record, given the first. It returns nil if one is missing.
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
