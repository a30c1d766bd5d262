package state

import (
	"cmp"
	"math"
	"strings"
	"time"
)

// maxRate is far above the bytes per second of any partition, so that sums cannot overflow.
const maxRate = 1 << 38

// maxTrafficPeriod is far above the period of any rate.
const maxTrafficPeriod = 3650 * Day

// TrafficParts are the parts without which rates are unknown.
var TrafficParts = []Part{PartOffsets, PartGroups, PartGroupOffsets}

// commitDelay is how old the committed offset of a consumer that keeps up can be: Kafka's
// default auto.commit.interval.ms, and a second for the poll.
const commitDelay = 6 * time.Second

// Rate is a number of bytes per second that may be unknown. The zero value is unknown.
type Rate struct {
	BytesPerSecond int64
	Known          bool
	Approximate    bool // it covers less than Snapshot.TrafficPeriod, or the size of its records is a guess
}

// KnownRate returns a rate of n bytes per second.
func KnownRate(n int64) Rate { return Rate{BytesPerSecond: n, Known: true} }

// OffsetQuery asks a leader for the offsets of a partition.
type OffsetQuery struct {
	TopicPartition
	Leader BrokerID
	Tiered bool // see Topic.Tiered: the earliest offset is then the first on the leader's disk

	SkipsTiered bool // see Snapshot.SkipsTiered: with Tiered, also ask for Offsets.CopyFrom

	Since time.Time // only for a lookup by time, see FirstRecord
}

// OffsetQueries returns the queries for all partitions.
func (s *Snapshot) OffsetQueries() []OffsetQuery {
	return s.queriesWhere(func(*Topic, *Partition, *OffsetQuery) bool { return true })
}

// CompactedQueries returns the queries for the partitions that MeasureTraffic needs a sample of.
func (s *Snapshot) CompactedQueries() []OffsetQuery {
	return s.queriesWhere(func(t *Topic, p *Partition, _ *OffsetQuery) bool { return p.Offsets != nil && t.Compacted() })
}

// queriesWhere returns the queries that a function keeps, which can also complete them.
func (s *Snapshot) queriesWhere(keep func(*Topic, *Partition, *OffsetQuery) bool) (queries []OffsetQuery) {
	var q OffsetQuery
	for i := range s.Topics {
		t := &s.Topics[i]
		tiered := t.Tiered()
		for id := range t.Partitions {
			p := &t.Partitions[id]
			q = OffsetQuery{TopicPartition: TopicPartition{Topic: t.Name, Partition: p.ID}, Leader: p.Leader, Tiered: tiered}
			if keep(t, p, &q) {
				queries = append(queries, q)
			}
		}
	}
	return queries
}

// Positions are how far a partition has been written and read.
type Positions struct {
	Offsets                    // of the records on the leader's disk
	Committed map[string]int64 `json:"committed,omitzero"` // by consumer group; nil if unknown
}

// Lag returns how many of the records on the leader's disk come after a committed offset.
func (p *Positions) Lag(committed int64) int64 { return max(0, p.Latest-max(committed, p.Earliest)) }

// Compacted reports whether the topic's cleanup.policy is known to include compaction.
func (t *Topic) Compacted() bool { return Compacts(t.Config[CleanupPolicy].Value) }

// Compacts reports whether a value of cleanup.policy includes compaction.
func Compacts(policy string) bool { return strings.Contains(policy, "compact") }

// LogReading is the leader's log of a partition at one moment.
type LogReading struct {
	At time.Time
	Offsets
	Size Size
}

// logOf returns the log of a partition that has offsets.
func (s *Snapshot) logOf(p *Partition) LogReading {
	return LogReading{At: s.TakenAt, Offsets: p.Offsets.Offsets, Size: p.Size}
}

// meanRecordSize returns the bytes per offset of the whole log, or 0 if that is unknown.
func (r LogReading) meanRecordSize() float64 {
	if r.Latest <= r.Earliest {
		return 0
	}
	return float64(r.Size.Bytes) / float64(r.Latest-r.Earliest)
}

// WriteRate returns what producers wrote between two readings, as stored (compressed): the
// growth of the latest offset times the size of a record. Unlike the growth of the size, this
// also holds at the retention limit. The rate is unknown if no time has passed, if the log was
// truncated or recreated, or if records were written and their size is unknown.
func WriteRate(before, after LogReading) Rate {
	return rateOf(after.Latest-before.Latest, recordSize(before, after), after.At.Sub(before.At))
}

// rateOf converts the records of a period to bytes per second. A size of 0 is unknown. The rate is at
// least 1 if there are records, so that 0 means idle.
func rateOf(records int64, size float64, period time.Duration) Rate {
	switch {
	case period <= 0 || records < 0:
		return Rate{}
	case records == 0:
		return KnownRate(0)
	case size <= 0:
		return Rate{}
	}
	return KnownRate(int64(max(1, min(maxRate, math.Round(float64(records)*size/period.Seconds())))))
}

// wholeSeconds rounds a period as documents have it.
func wholeSeconds(period time.Duration) time.Duration {
	return max(time.Second, period.Round(time.Second))
}

// recordSize returns the bytes per offset, or 0 if that is unknown. If the log has only grown,
// the new records show it. Otherwise it is the mean of the whole log.
func recordSize(before, after LogReading) float64 {
	written := after.Latest - before.Latest
	growth := after.Size.Bytes - before.Size.Bytes
	nothingDeleted := before.Size.Known && after.Earliest == before.Earliest
	if nothingDeleted && written > 0 && growth > 0 {
		return float64(growth) / float64(written)
	}
	return cmp.Or(after.meanRecordSize(), before.meanRecordSize())
}

// MeasureTraffic sets the rates of all partitions to their mean since an earlier snapshot of the same
// cluster. The rates of a partition without offsets in both are unknown. Compaction hides how a log has
// grown, so the size of such records comes from samples, see CompactedQueries.
func (s *Snapshot) MeasureTraffic(earlier *Snapshot, samples *Samples) {
	period := s.TakenAt.Sub(earlier.TakenAt)
	s.TrafficPeriod = wholeSeconds(period)
	for tp, p := range s.Partitions {
		p.WriteRate, p.ReadRate, p.TrafficPeriod = Rate{}, Rate{}, 0
		topic, was := s.Topic(tp.Topic), earlier.Partition(tp)
		if was == nil || !topic.isSameAs(earlier.Topic(tp.Topic)) {
			continue
		}
		if was.Offsets == nil || p.Offsets == nil || p.Offsets.Latest < was.Offsets.Latest {
			continue
		}
		before, after := earlier.logOf(was), s.logOf(p)
		if was.Leader != p.Leader {
			before.Size = Size{} // the logs of two brokers differ in size
		}
		size := recordSize(before, after)
		isCompacted := topic.Compacted()
		if _, growth := samples.of(tp); isCompacted {
			if growth.records == 0 {
				growth.add(before, after)
			}
			size = growth.recordSize(after)
		}
		p.WriteRate = rateOf(after.Latest-before.Latest, size, period)
		if was.Offsets.Committed != nil && p.Offsets.Committed != nil {
			p.ReadRate = rateOf(recordsRead(was.Offsets, p.Offsets, period), size, period)
		}
		p.TrafficPeriod = s.TrafficPeriod
		p.markApproximate(isCompacted && p.WriteRate.BytesPerSecond+p.ReadRate.BytesPerSecond > 0)
	}
}

// CopyTraffic takes the offsets and the rates of another snapshot of the same cluster.
func (s *Snapshot) CopyTraffic(from *Snapshot) {
	s.TrafficPeriod = from.TrafficPeriod
	for tp, p := range s.Partitions {
		if was := from.Partition(tp); was != nil {
			p.Offsets, p.WriteRate, p.ReadRate, p.TrafficPeriod = was.Offsets, was.WriteRate, was.ReadRate, was.TrafficPeriod
		}
	}
}

// isSameAs reports whether a topic of the same name is not known to have been created again.
func (t *Topic) isSameAs(other *Topic) bool { return t.ID == other.ID || t.ID == "" || other.ID == "" }

// markApproximate marks the rates that are known.
func (p *Partition) markApproximate(approximate bool) {
	p.WriteRate.Approximate = approximate && p.WriteRate.Known
	p.ReadRate.Approximate = approximate && p.ReadRate.Known
}

// recordsRead returns how many records all consumer groups read between two readings.
func recordsRead(before, after *Positions, elapsed time.Duration) int64 {
	written := after.Latest - before.Latest
	uncommitted := int64(float64(written) * commitDelay.Seconds() / elapsed.Seconds())
	var records int64
	for group, to := range after.Committed {
		from, known := before.Committed[group]
		if !known {
			from = before.Latest // where a new group starts by default
		}
		from = max(from, before.Earliest)
		to = min(to, after.Latest)
		keepsUp := before.Latest-from <= uncommitted && after.Latest-to <= uncommitted
		switch {
		case to <= from: // the group is idle, or was rewound
		case keepsUp:
			records += written // exact, wherever its commits fall in the window
		default:
			records += to - from
		}
	}
	return records
}
