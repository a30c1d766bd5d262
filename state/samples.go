package state

// Samples are readings of some partitions' logs, taken about a second apart. They show whether a
// log is being written to, and how large its new records are. The zero value and nil have no
// readings.
type Samples struct {
	logs   map[TopicPartition]sample
	topics map[string]logGrowth
	// isRough has the logs that do without a sample, and needsOnlySize those whose timestamps give the number of records.
	// See NewDaySamples.
	isRough, needsOnlySize map[TopicPartition]bool
}

// sample is the first and the last reading of a log. The zero value means that it was not read.
type sample struct{ first, last LogReading }

// isTaken reports whether a log was read twice, and not truncated in between.
func (s sample) isTaken() bool { return s.last.At.After(s.first.At) && s.records() >= 0 }

func (s sample) records() int64 { return s.last.Latest - s.first.Latest }

// logGrowth is the sum of what the logs of one topic gained between consecutive readings. It leaves
// out a pair of readings in three cases:
//   - One of the two sizes is unknown.
//   - The log was truncated: its latest offset fell.
//   - The log shrank: its size in bytes fell, because compaction or retention removed old records.
type logGrowth struct {
	bytes, records int64
	// hasShrunk means that a log shrank while it was being written to.
	hasShrunk bool
}

// recordSize returns the size of a record in bytes. The first case that applies decides:
//   - If the logs gained bytes and records, it is the mean size of the new records.
//   - If compaction or retention shrank a log during writes, it is 0, for unknown. The removed bytes hide
//     how many bytes the new records have.
//   - Otherwise, it is the mean size of the records in the given log.
func (g logGrowth) recordSize(log LogReading) float64 {
	switch {
	case g.bytes > 0 && g.records > 0:
		return float64(g.bytes) / float64(g.records)
	case g.hasShrunk:
		return 0
	}
	return log.meanRecordSize()
}

// NewSamples starts samples of the partitions that the queries name. The first readings are the
// offsets and sizes in the snapshot.
func (s *Snapshot) NewSamples(queries []OffsetQuery) *Samples {
	samples := &Samples{logs: map[TopicPartition]sample{}, topics: map[string]logGrowth{}}
	for _, q := range queries {
		if p := s.Partition(q.TopicPartition); p != nil && p.Offsets != nil {
			samples.logs[q.TopicPartition] = sample{first: s.logOf(p), last: s.logOf(p)}
		}
	}
	return samples
}

// Add adds the next readings, which must come from the same leaders as before.
func (s *Samples) Add(readings map[TopicPartition]LogReading) {
	for tp, sampled := range s.logs {
		if next, isRead := readings[tp]; isRead {
			// Add what the log gained since its last reading to the sum of its topic.
			topicGrowth := s.topics[tp.Topic]
			topicGrowth.add(sampled.last, next)
			s.topics[tp.Topic] = topicGrowth

			sampled.last = next
			s.logs[tp] = sampled
		}
	}
}

// add adds what one log gained between two readings.
func (g *logGrowth) add(before, after LogReading) {
	bytes, records := after.Size.Bytes-before.Size.Bytes, after.Latest-before.Latest
	switch {
	case !before.Size.Known || !after.Size.Known || records < 0:
		return // A size is unknown, or the log was truncated.
	case bytes < 0:
		g.hasShrunk = g.hasShrunk || records > 0
	default:
		g.bytes += bytes
		g.records += records
	}
}

// of returns the sample of a partition, and the growth of its whole topic. s can be nil.
func (s *Samples) of(tp TopicPartition) (sample, logGrowth) {
	if s == nil {
		return sample{}, logGrowth{}
	}
	return s.logs[tp], s.topics[tp.Topic]
}
