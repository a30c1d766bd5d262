package offsets

import (
	"ballast/internal/lists"
	"ballast/state"
)

// A skip is small if it has at most maxListed offsets in each of at most maxListed partitions.
const maxListed = 10

// Listing has the records that a small skip passes over in one partition.
type Listing struct {
	Records []state.Record
	// Next is the first record after a skip that has none itself, or nil.
	Next *state.Record
	// Err says why the records are unknown.
	Err error
}

// ListSkipped sets Change.Listing of the changes that skip offsets, if the skip is small. The function read must work
// like kafka.Client.Records.
func (p *Plan) ListSkipped(read func(tp state.TopicPartition, from, to, end int64) ([]state.Record, error)) {
	skips := lists.Filter(p.Changes, func(c Change) bool { return c.Skipped() > 0 })
	if len(skips) > maxListed || !lists.All(skips, func(c Change) bool { return c.Skipped() <= maxListed }) {
		return
	}
	lists.InParallel(len(p.Changes), maxListed, func(i int) {
		c := &p.Changes[i]
		if c.Skipped() <= 0 {
			return
		}
		records, err := read(c.TopicPartition, c.New-c.Skipped(), c.New, c.Log.Latest)
		c.Listing = &Listing{Records: records, Err: err}
		if len(records) > 0 && records[0].Offset >= c.New {
			c.Listing = &Listing{Next: &records[0]}
		}
	})
}

// IsListed reports whether the skipped records are known one by one.
func (c Change) IsListed() bool { return c.Listing != nil && c.Listing.Err == nil }

// SkippedRecords is like Skipped, but counts only real records if they are listed.
func (c Change) SkippedRecords() int64 {
	if c.IsListed() {
		return int64(len(c.Listing.Records))
	}
	return c.Skipped()
}
