package state

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"
)

// This file computes the mean rates of the last day from the logs. A caller finds the FirstRecords of
// DayQueries, reads the offsets, finds those of RecentQueries, samples the logs of DaySampleQueries, and
// calls MeasureLastDay. docs/traffic.md has the cases.

// Day is the period that rates cover by default.
const Day = 24 * time.Hour

// maxClockSkew is how far the clock of a producer can be ahead of ours. A later timestamp is wrong.
const maxClockSkew = 5 * time.Minute

// FirstRecord is the first record of a log whose timestamp is at or after OffsetQuery.Since. At is
// zero if the log has none.
type FirstRecord struct {
	Offset int64
	At     time.Time
}

// FirstRecords has no entry for a partition that was not looked up, or whose leader did not answer.
type FirstRecords map[TopicPartition]FirstRecord

// allowsTimeLookup reports whether a lookup by time is known to stay on the leader's disk. With tiered
// storage, a broker first searches the remote segments, and no request shows when the local log begins.
func (t *Topic) allowsTimeLookup() bool {
	return t.Config != nil && !t.HasRemoteData() && !isTrue(t.Config["confluent.tier.enable"])
}

// DayQueries asks for the first record of the day before now, in each log that allows it.
func (s *Snapshot) DayQueries(now time.Time) []OffsetQuery {
	return s.queriesWhere(func(t *Topic, _ *Partition, q *OffsetQuery) bool {
		q.Since = now.Add(-Day)
		return t.allowsTimeLookup()
	})
}

// RecentQueries asks, of each log that shows less than the day, for a record in the last quarter of the
// time that it shows. A log without one holds a batch that has ended.
func (s *Snapshot) RecentQueries(day FirstRecords) []OffsetQuery {
	return s.queriesWhere(func(t *Topic, p *Partition, q *OffsetQuery) bool {
		log := s.dayLog(t, p, day)
		q.Since = s.TakenAt.Add(-log.age / 4)
		return log.shows == partOfDay
	})
}

// DaySampleQueries returns the partitions whose rates need a sample.
func (s *Snapshot) DaySampleQueries(day FirstRecords) []OffsetQuery {
	return s.queriesWhere(func(t *Topic, p *Partition, _ *OffsetQuery) bool { return s.dayLog(t, p, day).needsSample() })
}

// MeasureLastDay sets the rates of all partitions to their mean over the last day. If a log shows less,
// its rates are approximate, and Partition.TrafficPeriod says what they cover. They are unknown if an
// answer is missing. Each consumer group that keeps up counts as reading all that is written.
func (s *Snapshot) MeasureLastDay(day, recent FirstRecords, samples *Samples) {
	s.TrafficPeriod = Day
	for i := range s.Topics {
		t := &s.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			tp := TopicPartition{Topic: t.Name, Partition: p.ID}
			log := s.dayLog(t, p, day)
			log.sample, log.growth = samples.of(tp)
			next, isAnswered := recent[tp]
			log.hasEnded = next.At.IsZero()
			var w writes
			if isAnswered || log.shows != partOfDay {
				w = log.writes()
			}
			p.setRates(w)
		}
	}
}

// coverage is how much of the last day the timestamps of a log show.
type coverage int

const (
	unanswered  coverage = iota
	wholeDay             // it also has older records
	partOfDay            // it is younger, or retention, compaction or an application has removed records
	noneOfDay            // it is idle, or its timestamps are far in the past
	futureTime           // a record from the future hides the others
	notLookedUp          // see Topic.allowsTimeLookup
)

// dayLog is all that is known of a partition's last day.
type dayLog struct {
	topic *Topic
	LogReading
	shows    coverage
	first    FirstRecord
	age      time.Duration // of first
	hasEnded bool          // see Snapshot.RecentQueries
	sample   sample
	growth   logGrowth // of the topic during the sample
}

func (s *Snapshot) dayLog(t *Topic, p *Partition, day FirstRecords) dayLog {
	if p.Offsets == nil {
		return dayLog{}
	}
	first, isAnswered := day[TopicPartition{Topic: t.Name, Partition: p.ID}]
	l := dayLog{topic: t, LogReading: s.logOf(p), first: first, age: s.TakenAt.Sub(first.At)}
	switch {
	case l.Latest == 0:
		l.shows = wholeDay // nothing was ever written
	case !t.allowsTimeLookup():
		l.shows = notLookedUp
	case !isAnswered || first.Offset > l.Latest: // the log was truncated meanwhile
	case first.At.IsZero():
		l.shows = noneOfDay
	case l.age < -maxClockSkew:
		l.shows = futureTime
	case first.Offset > l.Earliest && !t.Compacted():
		l.shows = wholeDay
	default:
		l.shows = partOfDay
	}
	return l
}

func (l dayLog) needsSample() bool {
	if l.shows == partOfDay {
		return l.hasRemovedRecords() || l.age < time.Minute
	}
	return l.shows != unanswered && l.shows != wholeDay
}

// hasRemovedRecords reports whether the size of a log is out of proportion to its offsets. Compaction
// keeps the offsets of the records that it removes. A purge (DeleteRecords) keeps their bytes until
// their whole segment is purged. A log counts as purged if it starts later than its retention explains.
func (l dayLog) hasRemovedRecords() bool {
	isPurged := l.Earliest > 0 && l.age.Seconds() < l.topic.retentionSeconds()/2 && !l.isAtByteLimit()
	return l.topic.Compacted() || isPurged
}

func (l dayLog) isAtByteLimit() bool {
	return float64(l.Size.Bytes) >= 0.9*l.topic.localLimit(RetentionBytes, LocalRetentionBytes)
}

// retentionSeconds returns how long records stay on the brokers' disks, which can be infinite.
func (t *Topic) retentionSeconds() float64 { return t.localLimit(RetentionMs, LocalRetentionMs) / 1000 }

// localLimit returns a limit of the log on a broker's disk. A missing or unknown limit is infinite.
func (t *Topic) localLimit(key, localKey string) float64 {
	if local := t.Config[localKey].Value; t.Tiered() && local != "-2" { // KIP-405
		key = localKey
	}
	if n, err := strconv.ParseInt(strings.TrimSpace(t.Config[key].Value), 10, 64); err == nil && n >= 0 {
		return float64(n)
	}
	return math.Inf(1)
}

// writes is what producers wrote to a partition in a period. The zero value is unknown.
type writes struct {
	records     int64
	recordSize  float64 // in bytes; 0 if unknown
	period      time.Duration
	approximate bool
}

func (l dayLog) writes() writes {
	isWritten := l.sample.records() > 0
	switch l.shows {
	case wholeDay:
		return writes{records: l.Latest - min(l.first.Offset, l.Latest), recordSize: l.meanRecordSize(), period: Day}
	case partOfDay:
		return l.partialWrites()
	case notLookedUp:
		if w, ok := l.localWrites(); ok {
			return w
		}
		return l.sampledWrites()
	case noneOfDay:
		if l.sample.isTaken() && !isWritten {
			return l.noWrites()
		}
		return l.sampledWrites()
	case futureTime:
		if isWritten { // a quiet second does not prove a quiet day
			return l.sampledWrites()
		}
	case unanswered:
	}
	return writes{}
}

// partialWrites divides the records of the day that a log still has by their age.
func (l dayLog) partialWrites() writes {
	w := writes{records: l.Latest - l.first.Offset, recordSize: l.meanRecordSize(), period: min(l.age, Day), approximate: true}
	isWritten := l.sample.records() > 0
	if l.hasRemovedRecords() {
		w.recordSize = l.growth.recordSize(l.LogReading)
	}
	switch {
	case l.needsSample() && !l.sample.isTaken():
		return writes{}
	case l.hasEnded && !isWritten:
		w.period = Day // a batch must not count as if it went on all day
	case l.age < time.Minute && isWritten:
		return l.sampledWrites()
	case l.age < time.Minute, l.age < time.Hour && l.hasRemovedRecords() && !l.topic.Compacted() && !isWritten:
		w.period = Day // these few records say nothing about a steady rate
	}
	return w
}

// noWrites returns the period for which a log without a record of the day is known to have been idle.
func (l dayLog) noWrites() writes {
	switch retention := l.topic.retentionSeconds(); {
	case l.Earliest < l.Latest:
		return writes{period: Day}
	case l.Size.Bytes > 0: // its last records were just purged
		return l.sampledWrites()
	case retention < Day.Seconds():
		return writes{period: max(time.Second, seconds(retention)), approximate: true}
	}
	return writes{period: Day}
}

// localWrites divides the local part of a tiered log by its retention. That is right to a tenth if the
// log is at this limit and has ten segments, since retention deletes whole segments.
func (l dayLog) localWrites() (writes, bool) {
	const minSegments = 10
	retention := l.topic.retentionSeconds()
	segment := l.topic.localLimit("segment.bytes", "segment.bytes")
	isAtLimit := l.topic.Tiered() && l.Earliest > 0 && retention >= 1 && retention <= maxTrafficPeriod.Seconds() && !l.isAtByteLimit()
	if !isAtLimit || float64(l.Size.Bytes) < minSegments*segment {
		return writes{}, false
	}
	return writes{records: l.Latest - l.Earliest, recordSize: l.meanRecordSize(), period: seconds(retention), approximate: true}, true
}

func (l dayLog) sampledWrites() writes {
	if !l.sample.isTaken() {
		return writes{}
	}
	period := l.sample.last.At.Sub(l.sample.first.At)
	return writes{records: l.sample.records(), recordSize: l.growth.recordSize(l.LogReading), period: period, approximate: true}
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

// setRates sets the rates of a partition from its writes and its consumer groups.
func (p *Partition) setRates(w writes) {
	p.WriteRate, p.ReadRate, p.TrafficPeriod = rateOf(w.records, w.recordSize, w.period), Rate{}, 0
	if !p.WriteRate.Known {
		return
	}
	p.TrafficPeriod = wholeSeconds(w.period)
	if p.Offsets.Committed != nil {
		recordsPerDay := float64(w.records) * Day.Seconds() / w.period.Seconds()
		p.ReadRate = KnownRate(min(maxRate, p.WriteRate.BytesPerSecond*p.Offsets.groupsWithin(recordsPerDay)))
	}
	p.markApproximate(w.approximate)
}

// groupsWithin counts the consumer groups that are at most some records behind, and have missed none.
// With the records of a day, that includes a group that reads once a night.
func (o *Positions) groupsWithin(records float64) (n int64) {
	for _, at := range o.Committed {
		if at >= cmp.Or(o.Earliest, 1) && float64(o.Latest-at) <= records {
			n++
		}
	}
	return n
}
