package state

import "time"

// This file finds out how old the records of a log are, which decides how many a shorter retention deletes.

// FirstKept is the first record of a log that a limit on age keeps for another day. The day allows for the time between
// a review and its merge.
type FirstKept struct {
	// LimitMs is the value of retention.ms that was asked about.
	LimitMs int64
	// Offset is the end of the log if the limit keeps no record for that long, and -1 if the lookup has failed.
	Offset int64
}

// AgeQueries returns the lookups for Positions.FirstKept. The argument limits has a retention.ms by topic. It leaves
// out the logs that are empty or tiered, and those whose offsets are unknown or that were looked up before.
func (s *Snapshot) AgeQueries(limits map[string]int64) []OffsetQuery {
	return s.queriesWhere(func(t *Topic, p *Partition, q *OffsetQuery) bool {
		limit, isWanted := limits[t.Name]
		if !isWanted || !t.IsKnownUntiered() || p.Offsets == nil || p.Offsets.Earliest == p.Offsets.Latest {
			return false
		}
		q.Since = time.UnixMilli(max(0, s.TakenAt.Add(Day).UnixMilli()-limit))
		return p.Offsets.FirstKept == FirstKept{} || p.Offsets.FirstKept.LimitMs != limit
	})
}

// AddAges adds the results of AgeQueries to the partitions. A lookup that has found the first record of its log also
// gives Positions.FirstTimestamp. The argument later has the offsets of the logs whose start may have moved meanwhile.
func (s *Snapshot) AddAges(limits map[string]int64, found FirstRecords, later map[TopicPartition]Offsets) {
	for _, q := range s.AgeQueries(limits) {
		o := s.Partition(q.TopicPartition).Offsets
		first, isFound := found[q.TopicPartition]
		switch {
		case !isFound:
			first.Offset = -1
		case first.At.IsZero():
			first.Offset = o.Latest
		case first.Offset <= max(o.Earliest, later[q.TopicPartition].Earliest):
			o.FirstTimestamp = first.At.UnixMilli()
		}
		o.FirstKept = FirstKept{LimitMs: limits[q.Topic], Offset: min(first.Offset, o.Latest)}
	}
}
