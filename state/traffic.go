package state

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
)

// maxRate is far above the bytes per second of any partition, so that sums cannot overflow.
const maxRate = 1 << 38

// commitDelay is how old the committed offset of a consumer that keeps up can be: Kafka's
// default auto.commit.interval.ms, and a second for the poll.
const commitDelay = 6 * time.Second

// Rate is a number of bytes per second that may be unknown. The zero value is unknown.
type Rate struct {
	BytesPerSecond int64
	Known          bool
	Approximate    bool // the topic is compacted, so the size of its records is a guess
}

// KnownRate returns a rate of n bytes per second.
func KnownRate(n int64) Rate { return Rate{BytesPerSecond: n, Known: true} }

// OffsetQuery asks a leader for the offsets of a partition.
type OffsetQuery struct {
	TopicPartition
	Leader BrokerID
	Tiered bool // see Topic.Tiered: the earliest offset is then the first on the leader's disk

	SkipsTiered bool // see Snapshot.SkipsTiered: with Tiered, also ask for Offsets.CopyFrom
}

// OffsetQueries returns the queries for all partitions.
func (s *Snapshot) OffsetQueries() []OffsetQuery {
	var queries []OffsetQuery
	for i := range s.Topics {
		t := &s.Topics[i]
		tiered := t.Tiered()
		for id := range t.Partitions {
			p := &t.Partitions[id]
			tp := TopicPartition{Topic: t.Name, Partition: p.ID}
			queries = append(queries, OffsetQuery{TopicPartition: tp, Leader: p.Leader, Tiered: tiered})
		}
	}
	return queries
}

// Positions are how far a partition has been written and read.
type Positions struct {
	Offsets                    // of the records on the leader's disk
	Committed map[string]int64 `json:"committed,omitzero"` // by consumer group; nil if unknown
}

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

// WriteRate returns what producers wrote between two readings, as stored (compressed): the
// growth of the latest offset times the size of a record. Unlike the growth of the size, this
// also holds at the retention limit. The rate is unknown if no time has passed, if the log was
// truncated or recreated, or if records were written and their size is unknown.
func WriteRate(before, after LogReading) Rate {
	return rateOf(after.Latest-before.Latest, before, after)
}

// rateOf converts a number of records between two readings to bytes per second.
func rateOf(records int64, before, after LogReading) Rate {
	seconds := after.At.Sub(before.At).Seconds()
	if seconds <= 0 || after.Latest < before.Latest {
		return Rate{}
	}
	if records == 0 {
		return KnownRate(0)
	}
	size := recordSize(before, after)
	if size <= 0 {
		return Rate{}
	}
	return KnownRate(int64(min(maxRate, math.Round(float64(records)*size/seconds))))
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
	for _, log := range []LogReading{after, before} {
		if log.Size.Bytes > 0 && log.Latest > log.Earliest {
			return float64(log.Size.Bytes) / float64(log.Latest-log.Earliest)
		}
	}
	return 0
}

// MeasureTraffic sets the rates of all partitions to their mean since an earlier snapshot. The
// rates of a partition without offsets in both snapshots are unknown. It returns an error,
// and changes nothing, if the other snapshot is of another cluster or not earlier.
func (s *Snapshot) MeasureTraffic(earlier *Snapshot) error {
	if earlier.ClusterID != s.ClusterID {
		return fmt.Errorf("it is a snapshot of cluster %q, not %q", earlier.ClusterID, s.ClusterID)
	}
	if earlier.TakenAt.IsZero() || !earlier.TakenAt.Before(s.TakenAt) {
		return errors.New("it was not taken before the snapshot that it is compared with")
	}
	for i := range s.Topics {
		topic := &s.Topics[i]
		was := earlier.Topic(topic.Name)
		sameTopic := was != nil && (was.ID == topic.ID || was.ID == "" || topic.ID == "")
		compacted := topic.Compacted()
		for id := range topic.Partitions {
			p := &topic.Partitions[id]
			p.WriteRate = Rate{}
			p.ReadRate = Rate{}
			if sameTopic && id < len(was.Partitions) {
				p.measure(&was.Partitions[id], earlier.TakenAt, s.TakenAt)
			}
			p.markApproximate(compacted)
		}
	}
	return nil
}

// markApproximate marks the rates above zero. Zero does not depend on the size of a record.
func (p *Partition) markApproximate(approximate bool) {
	p.WriteRate.Approximate = approximate && p.WriteRate.BytesPerSecond > 0
	p.ReadRate.Approximate = approximate && p.ReadRate.BytesPerSecond > 0
}

func (p *Partition) measure(was *Partition, from, to time.Time) {
	if was.Offsets == nil || p.Offsets == nil {
		return
	}
	before := LogReading{At: from, Offsets: was.Offsets.Offsets, Size: was.Size}
	after := LogReading{At: to, Offsets: p.Offsets.Offsets, Size: p.Size}
	if was.Leader != p.Leader {
		before.Size = Size{} // the logs of two brokers differ in size
	}
	p.WriteRate = WriteRate(before, after)
	if was.Offsets.Committed != nil && p.Offsets.Committed != nil {
		p.ReadRate = rateOf(recordsRead(was.Offsets, p.Offsets, to.Sub(from)), before, after)
	}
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
