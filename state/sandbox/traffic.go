package sandbox

import (
	"iter"
	"math"
	"time"

	"ballast/state"
)

// This file simulates turnover: producers write to a partition as fast as retention deletes from it.
// The partition's offsets advance and copies must fetch the new records, but its size stays the same.
// A partition gets turnover from its write rate in the snapshot. Sandbox.Traffic can add growth, which is a second
// rate of writes that does make the partition larger.

// writeRate returns the bytes per second of the partition's producers.
func (p *partition) writeRate() float64 { return p.growth + p.turnover }

// withProducers yields each partition that has simulated producers and a leader, once. c.steady lists the partitions
// with turnover, and c.growing lists those with growth. A partition with both rates is in both lists.
func (c *cluster) withProducers() iter.Seq[*partition] {
	return func(yield func(*partition) bool) {
		for _, p := range c.steady {
			if p.leader >= 0 && !yield(p) {
				return
			}
		}
		for _, p := range c.growing {
			if isAlsoSteady := p.turnover != 0; isAlsoSteady {
				continue // The first loop has handled this partition.
			}
			if p.leader >= 0 && !yield(p) {
				return
			}
		}
	}
}

// applyTurnover advances the offsets of a partition with turnover to the present.
func (p *partition) applyTurnover(now time.Time) {
	if p.turnover == 0 {
		return
	}
	recordSize := float64(p.log.bytesPerRecord())
	records := int64(now.Sub(p.turnedAt).Seconds() * p.turnover / recordSize)
	// Only whole records count. The rest of the time is left for the next call.
	p.turnedAt = p.turnedAt.Add(p.timeToTurnOver(float64(records) * recordSize))
	p.log.start += records
	p.log.end += records
}

// timeToTurnOver returns how long the partition's turnover takes to replace the given bytes.
func (p *partition) timeToTurnOver(bytes float64) time.Duration {
	return time.Duration(bytes / p.turnover * float64(time.Second))
}

// span is a period in which simulated producers wrote at one rate. It gives their records
// timestamps. A lookup by time finds only records that are in a span. The records of a snapshot
// without rates are in no span.
type span struct {
	// The span covers the offsets [first, end) and the times [from, to]. Both upper bounds are zero until the span has
	// ended.
	first, end int64
	from, to   time.Time
}

// startSpan ends the open span, and starts a new one if the partition has producers. Call it after their rate changes.
func (p *partition) startSpan(now time.Time) {
	l := &p.log
	if last := len(l.spans) - 1; last >= 0 && l.spans[last].to.IsZero() {
		l.spans[last].end, l.spans[last].to = l.end, now
	}
	if p.writeRate() > 0 {
		l.spans = append(l.spans, span{first: l.end, from: now})
	}
}

// startTurnover gives a partition the rates that it has in the snapshot. Its existing records get
// timestamps as if they had all been written at its write rate. That write rate must be above 0.
func (p *partition) startTurnover(inSnapshot *state.Partition, now time.Time) {
	const maxAge = 100 * 365 * state.Day
	p.turnover = float64(inSnapshot.WriteRate.BytesPerSecond)
	p.readers = float64(inSnapshot.ReadRate.BytesPerSecond) / p.turnover
	p.turnedAt = now
	recordSize := float64(p.log.bytesPerRecord())
	// At a very low rate, the age could overflow a time.Duration. So records older than maxAge get no timestamp.
	maxRecords := maxAge.Seconds() * p.turnover / recordSize
	records := min(float64(p.log.end-p.log.start), maxRecords)
	age := p.timeToTurnOver(records * recordSize)
	p.log.spans = []span{{first: p.log.end - int64(records), from: now.Add(-age)}}
}

// simulatedOffsetAt returns the offset and time of the first simulated record at or after a timestamp, or -1 for both
// if there is none.
//
// The timestamp and the returned time are Unix milliseconds on the wall clock, which clients use. The times in the
// spans are on the cluster's clock, and so is the argument now. A record has the same age on both clocks.
func (l *log) simulatedOffsetAt(timestamp int64, now time.Time) (offset, recordTime int64) {
	wallClock := time.Now().Round(0) // Round(0) drops the monotonic reading.
	clusterAhead := now.Sub(wallClock)
	wanted := time.UnixMilli(timestamp).Add(clusterAhead) // This is the timestamp on the cluster's clock.
	for _, s := range l.spans {
		if s.to.IsZero() { // The span is still open, so it reaches up to the present.
			s.end, s.to = l.end, now
		}
		if offset, written, found := l.firstRecordSince(wanted, s); found {
			onWallClock := written.Add(-clusterAhead)
			return offset, onWallClock.UnixMilli()
		}
	}
	return -1, -1
}

// firstRecordSince returns the first record of a span that was written at or after the wanted time, and that the log
// still has. The span's upper bounds must be set. All times are on the cluster's clock.
//
// The records of a span are evenly spaced in time. If the offsets [100, 110) cover 10 seconds, and the wanted time is
// 2.5 seconds into the span, then 3 records are older. The result is offset 103, written 3 seconds into the span.
func (l *log) firstRecordSince(wanted time.Time, s span) (offset int64, written time.Time, found bool) {
	isEmpty := s.end <= s.first || !s.to.After(s.from)
	if isEmpty || s.to.Before(wanted) {
		return 0, time.Time{}, false
	}
	nanosPerRecord := float64(s.to.Sub(s.from)) / float64(s.end-s.first)
	elapsed := max(0, wanted.Sub(s.from))
	olderRecords := int64(math.Ceil(float64(elapsed) / nanosPerRecord))
	offset = max(l.start, s.first+olderRecords) // The records below l.start have been deleted.
	if offset >= min(s.end, l.end) {
		return 0, time.Time{}, false
	}
	intoSpan := time.Duration(float64(offset-s.first) * nanosPerRecord)
	return offset, s.from.Add(intoSpan), true
}
