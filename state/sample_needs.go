package state

import "time"

// A sample makes a command wait, so this file decides which logs need one, and for how many readings.

const (
	// A record of Kafka's own topics or of the journal is taken to have at least roughRecordSize bytes. To decide whether
	// that guess will do, it is taken to have largeRecordSize.
	roughRecordSize, largeRecordSize = 64, 256
	// Such logs are a minor part of a broker's traffic up to this share of it, or up to this many bytes per second.
	minorShare, minorRate = 0.1, 1000
)

// NewDaySamples starts the samples that MeasureLastDay needs, and returns the queries for their readings. The arguments
// day and recent are those of MeasureLastDay, and journal names the journal's topic.
//
// Kafka's own compacted topics and the journal are nearly always being written. They get a rough rate without a sample,
// unless they may be a large part of a broker's traffic.
func (s *Snapshot) NewDaySamples(day, recent FirstRecords, journal string) (*Samples, []OffsetQuery) {
	isOwn := func(l dayLog) bool { return (l.topic.Internal || l.topic.Name == journal) && l.hasRoughRate() }
	lowOnSpace := s.BrokersLowOnSpace()
	needExactRates := s.brokersWithMuchTrafficOf(isOwn, day, recent)
	isRough, needsOnlySize := map[TopicPartition]bool{}, map[TopicPartition]bool{}
	queries := s.queriesWhere(func(t *Topic, p *Partition, q *OffsetQuery) bool {
		log := s.dayLog(t, p, day)
		switch {
		case p.isOnAny(lowOnSpace):
			return true
		case isOwn(log) && (log.coverage == noneOfDay || !p.isOnAny(needExactRates)):
			isRough[q.TopicPartition] = true
			return false
		case log.coverage == partOfDay && log.age >= minSteadyPeriod && t.Compacted():
			needsOnlySize[q.TopicPartition] = true
		}
		return log.needsSample()
	})
	samples := s.NewSamples(queries)
	samples.isRough, samples.needsOnlySize = isRough, needsOnlySize
	return samples, queries
}

// brokersWithMuchTrafficOf returns the brokers on which some logs may be more than a minor part of the traffic.
func (s *Snapshot) brokersWithMuchTrafficOf(isMeant func(dayLog) bool, day, recent FirstRecords) (brokers []BrokerID) {
	atMost, others := map[BrokerID]float64{}, map[BrokerID]float64{}
	for i := range s.Topics {
		t := &s.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			log, sums := s.dayLog(t, p, day), others
			var w writes
			if isMeant(log) {
				w, sums = log.recordsOfDay(largeRecordSize), atMost
			} else {
				log.addRecent(recent, TopicPartition{Topic: t.Name, Partition: p.ID})
				w = log.writes() // It is unknown, and so counts as 0, if the log needs a sample.
			}
			for _, id := range p.Replicas {
				sums[id] += float64(rateOf(w.records, w.recordSize, w.period).BytesPerSecond)
			}
		}
	}
	for id, rate := range atMost {
		if rate > max(minorRate, minorShare*others[id]) {
			brokers = append(brokers, id)
		}
	}
	return brokers
}

// hasRoughRate reports whether a log is compacted, and lacks at most the size of its records for a rate.
func (l dayLog) hasRoughRate() bool {
	return l.topic.Compacted() && (l.coverage == partOfDay || (l.coverage == noneOfDay && l.hasRecords()))
}

// roughWrites is like writes, for a log that has a rough rate and no sample.
func (l dayLog) roughWrites() writes {
	if l.coverage == noneOfDay {
		return l.compactedWrites()
	}
	w := l.recordsOfDay(roughRecordSize)
	if l.burstHasEnded {
		w.period = Day
	}
	return w
}

// recordsOfDay returns the writes since the day's first record, with a guessed size. Compaction keeps the offsets of
// the records that it removes, so the log's mean size can be far too low.
func (l dayLog) recordsOfDay(minRecordSize float64) writes {
	if l.coverage != partOfDay {
		return writes{}
	}
	size, period := max(l.meanRecordSize(), minRecordSize), min(max(l.age, time.Second), Day)
	return writes{records: l.Latest - l.first.Offset, recordSize: size, period: period, approximate: true}
}

// NeedMoreReadings reports whether a log is being written, and either its rate comes from the sample alone, or its
// topic has not yet shown the size of its records.
func (s *Samples) NeedMoreReadings() bool {
	for tp, sampled := range s.logs {
		growth := s.topics[tp.Topic]
		// A log whose size stays the same loses records as fast as it gains them, so its mean size will do.
		showsSize := growth.records > 0 && (growth.bytes > 0 || !growth.hasShrunk)
		if sampled.records() > 0 && !(s.needsOnlySize[tp] && showsSize) {
			return true
		}
	}
	return false
}
