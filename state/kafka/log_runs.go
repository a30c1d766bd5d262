package kafka

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// runID names the records that one holder of the lock has written. The run with the highest
// number counts. The random nonce keeps the keys of all runs apart.
type runID struct {
	number int64
	nonce  string
}

// part identifies one message. A run consists of records, and a record of one or more parts.
type part struct {
	run   runID
	seq   int64 // of the record in its run, from 1
	index int   // of the part in its record, from 0
	count int   // of the parts of the record
}

// key returns the message's key. Each is used once, so that compaction deletes only
// what a tombstone names.
func (p part) key() string {
	return fmt.Sprintf("%d/%s/%d/%d/%d", p.run.number, p.run.nonce, p.seq, p.index, p.count)
}

// parseKey reads a key, and reports whether it is one of ours.
func parseKey(key string) (p part, ok bool) {
	_, err := fmt.Sscan(strings.ReplaceAll(key, "/", " "), &p.run.number, &p.run.nonce, &p.seq, &p.index, &p.count)
	return p, err == nil && p.key() == key
}

// runs are the messages of a log that no tombstone has deleted.
type runs struct {
	values map[part][]byte
	order  []runID // by their first messages
	newest int64   // the highest number of any run
}

// add takes one message, in the order of offsets. Of two with the same key the
// first counts. Messages of other programs are skipped.
func (r *runs) add(key string, value []byte) {
	p, ok := parseKey(key)
	if !ok {
		return
	}
	r.newest = max(r.newest, p.run.number)
	if value == nil {
		delete(r.values, p)
		return
	}
	if !slices.Contains(r.order, p.run) {
		r.order = append(r.order, p.run)
	}
	if _, duplicate := r.values[p]; !duplicate {
		r.values[p] = value
	}
}

// latest returns the records of the highest run whose first record is complete.
func (r *runs) latest() [][]byte {
	slices.SortStableFunc(r.order, func(a, b runID) int { return cmp.Compare(b.number, a.number) })
	for _, id := range r.order {
		if records := r.records(id); len(records) > 0 {
			return records
		}
	}
	return nil
}

// records returns a run's records up to the first incomplete one.
func (r *runs) records(id runID) (out [][]byte) {
	list := slices.SortedFunc(maps.Keys(r.values), func(a, b part) int {
		return cmp.Or(cmp.Compare(a.seq, b.seq), cmp.Compare(a.index, b.index))
	})
	var record []byte
	next := 0
	for _, p := range list {
		if p.run != id {
			continue
		}
		if p.seq != int64(len(out))+1 || p.index != next {
			break
		}
		record = append(record, r.values[p]...)
		next++
		if next == p.count {
			out = append(out, record)
			record = nil
			next = 0
		}
	}
	return out
}
