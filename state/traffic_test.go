package state

import (
	"testing"
	"time"
)

type commits = map[string]int64

// logAt returns a snapshot with one partition.
func logAt(second, earliest, latest, bytes int64, committed commits) *Snapshot {
	p := Partition{Size: KnownSize(bytes), Offsets: &Positions{Offsets: Offsets{Earliest: earliest, Latest: latest}, Committed: committed}}
	return &Snapshot{TakenAt: time.Unix(second, 0), Topics: []Topic{{Name: "t", Partitions: []Partition{p}}}}
}

func compacted(s *Snapshot) *Snapshot {
	s.Topics[0].Config = map[string]ConfigValue{CleanupPolicy: {Value: "compact", Source: SourceTopic}}
	return s
}

func withoutOffsets(s *Snapshot) *Snapshot {
	s.Topics[0].Partitions[0].Offsets = nil
	return s
}

func TestTrafficFollowsFromOffsets(t *testing.T) {
	earlier := logAt(0, 0, 1000, 100_000, commits{"live": 960, "slow": 100})
	for _, c := range []struct {
		name        string
		now         *Snapshot
		write, read Rate
	}{
		{"idle", logAt(60, 0, 1000, 100_000, commits{}), KnownRate(0), KnownRate(0)},
		{"larger records than before", logAt(60, 0, 1600, 220_000, commits{}), KnownRate(2000), KnownRate(0)},
		{"at the retention limit", logAt(60, 600, 1600, 100_000, commits{}), KnownRate(1000), KnownRate(0)},
		{"only larger records are left", logAt(60, 1000, 1600, 120_000, commits{}), KnownRate(2000), KnownRate(0)},
		{"purged to its end", logAt(60, 1600, 1600, 5000, commits{}), KnownRate(1000), KnownRate(0)},
		{"a group keeps up", logAt(60, 0, 1600, 160_000, commits{"live": 1600, "slow": 100}), KnownRate(1000), KnownRate(1000)},
		{"a group lags", logAt(60, 0, 1600, 160_000, commits{"slow": 400}), KnownRate(1000), KnownRate(500)},
		{"a group rewinds", logAt(60, 0, 1600, 160_000, commits{"live": 0}), KnownRate(1000), KnownRate(0)},
		{"groups are unreadable", logAt(60, 0, 1600, 160_000, nil), KnownRate(1000), Rate{}},
		{"offsets are unreadable", withoutOffsets(logAt(60, 0, 1600, 160_000, nil)), Rate{}, Rate{}},
		{"no time has passed", logAt(0, 0, 1600, 160_000, nil), Rate{}, Rate{}},
		{"compacted, and cleaned", compacted(logAt(60, 0, 1600, 5000, commits{"slow": 400})), Rate{}, Rate{}},
		{"compacted, and idle", compacted(logAt(60, 0, 1000, 100_000, commits{})), KnownRate(0), KnownRate(0)},
		{"compacted, and only read", compacted(logAt(60, 0, 1000, 100_000, commits{"slow": 400})), Rate{0, true, true}, Rate{500, true, true}},
		{"compacted, with unreadable groups", compacted(logAt(60, 0, 1600, 160_000, nil)), Rate{1000, true, true}, Rate{}},
		{"recreated", logAt(60, 0, 10, 1000, commits{}), Rate{}, Rate{}},
	} {
		c.now.MeasureTraffic(earlier, nil)
		if p := c.now.Topics[0].Partitions[0]; p.WriteRate != c.write || p.ReadRate != c.read {
			t.Errorf("%s: got %v and %v, want %v and %v", c.name, p.WriteRate, p.ReadRate, c.write, c.read)
		}
	}
}

func TestTheRateOfACompactedTopicDoesNotDependOnTheCleaner(t *testing.T) {
	tp := TopicPartition{Topic: "t"}
	earlier := logAt(0, 0, 1_000_000, 100_000, nil)
	sampled := earlier.NewSamples(earlier.OffsetQueries())
	sampled.Add(map[TopicPartition]LogReading{tp: {At: time.Unix(1, 0), Offsets: Offsets{Latest: 1_000_010}, Size: KnownSize(101_000)}})
	for name, c := range map[string]struct {
		bytes   int64
		samples *Samples
		want    Rate
	}{
		"it has not run":            {160_000, nil, Rate{1000, true, true}},
		"it has run":                {100_100, sampled, Rate{1000, true, true}},
		"it has run, and no sample": {90_000, nil, Rate{}},
	} {
		now := compacted(logAt(60, 0, 1_000_600, c.bytes, nil))
		now.MeasureTraffic(earlier, c.samples)
		if got := now.Partition(tp).WriteRate; got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestTheRateOfARecreatedTopicIsUnknown(t *testing.T) {
	earlier := logAt(0, 0, 1000, 100_000, nil)
	earlier.Topics[0].ID = "old"
	now := logAt(60, 0, 1001, 100_100, nil)
	now.Topics[0].ID = "new"
	now.MeasureTraffic(earlier, nil)
	if got := now.Topics[0].Partitions[0].WriteRate; got.Known {
		t.Errorf("got %v, want Known = false", got)
	}
}

func TestARateNeedsAnEarlierReading(t *testing.T) {
	for name, earlier := range map[string]*Snapshot{
		"a new topic":        {TakenAt: time.Unix(0, 0)},
		"unreadable offsets": withoutOffsets(logAt(0, 0, 1000, 100_000, nil)),
	} {
		now := logAt(60, 0, 1600, 160_000, commits{})
		now.MeasureTraffic(earlier, nil)
		if p := now.Topics[0].Partitions[0]; p.WriteRate.Known || p.ReadRate.Known {
			t.Errorf("%s: got %v and %v, want WriteRate.Known = false and ReadRate.Known = false", name, p.WriteRate, p.ReadRate)
		}
	}
}

func TestATruncatedLogHasNoWriteRate(t *testing.T) {
	before := LogReading{At: time.Unix(0, 0), Offsets: Offsets{Latest: 1000}, Size: KnownSize(100_000)}
	for latest, want := range map[int64]Rate{990: {}, 1010: KnownRate(1000)} {
		after := LogReading{At: time.Unix(1, 0), Offsets: Offsets{Latest: latest}, Size: KnownSize(100 * latest)}
		if got := WriteRate(before, after); got != want {
			t.Errorf("to offset %d: got %v, want %v", latest, got, want)
		}
	}
}

func TestOnlyCompactedTopicsAreSampled(t *testing.T) {
	s := logAt(0, 0, 1000, 100_000, nil)
	if plain, sampled := len(s.CompactedQueries()), len(compacted(s).CompactedQueries()); plain != 0 || sampled != 1 {
		t.Errorf("%d queries without compaction, and %d with it, want 0 and 1", plain, sampled)
	}
}

func TestAReadingThatIsMissingOrHasNoSizeDoesNotDistortASample(t *testing.T) {
	tp := TopicPartition{Topic: "t"}
	reading := func(second, latest int64, size Size) map[TopicPartition]LogReading {
		return map[TopicPartition]LogReading{tp: {At: time.Unix(second, 0), Offsets: Offsets{Latest: latest}, Size: size}}
	}
	earlier := logAt(0, 0, 1000, 100_000, nil)
	samples := earlier.NewSamples(earlier.OffsetQueries())
	for i, step := range []struct {
		readings  map[TopicPartition]LogReading
		isWritten bool
	}{
		{reading(1, 1000, KnownSize(100_000)), false},
		{reading(2, 1010, Size{}), true},
		{reading(3, 1020, KnownSize(104_000)), true},
		{nil, true},
		{reading(5, 1030, KnownSize(106_000)), true},
	} {
		if got := samples.Add(step.readings); got != step.isWritten {
			t.Errorf("after reading %d, the log counts as written: %t", i, got)
		}
	}
	now := compacted(logAt(60, 0, 1600, 50_000, nil))
	now.MeasureTraffic(earlier, samples)
	if got := now.Partition(tp).WriteRate; got.BytesPerSecond != 2000 {
		t.Errorf("ten records of 200 bytes per second give %v, want 2000 bytes per second", got)
	}
}

func TestTrafficIsCopiedOnlyToPartitionsThatWereMeasured(t *testing.T) {
	measured, s := logAt(0, 0, 1000, 100_000, nil), logAt(60, 0, 1000, 100_000, nil)
	measured.Topics[0].Partitions[0].WriteRate = KnownRate(7)
	measured.TrafficPeriod, measured.Topics[0].Partitions[0].TrafficPeriod = Day, time.Hour
	s.Topics[0].Partitions = append(s.Topics[0].Partitions, Partition{ID: 1})
	s.CopyTraffic(measured)
	if p := s.Topics[0].Partitions; p[0].WriteRate != KnownRate(7) || p[1].WriteRate.Known {
		t.Errorf("got %v and %v, want p[0].WriteRate = %v and p[1].WriteRate.Known = false",
			p[0].WriteRate, p[1].WriteRate, KnownRate(7))
	}
	if own := s.Topics[0].Partitions[0].TrafficPeriod; s.TrafficPeriod != Day || own != time.Hour {
		t.Errorf("the snapshot's rates cover %s, and the partition's cover %s", s.TrafficPeriod, own)
	}
}

func TestAMeasurementReplacesOlderRatesAndTheirPeriod(t *testing.T) {
	for name, c := range map[string]struct {
		earlier *Snapshot
		write   Rate
		period  time.Duration
	}{
		"measured":     {logAt(0, 0, 1000, 100_000, nil), KnownRate(1000), time.Minute},
		"not measured": {withoutOffsets(logAt(0, 0, 1000, 100_000, nil)), Rate{}, 0},
	} {
		now := logAt(60, 0, 1600, 160_000, nil)
		p := &now.Topics[0].Partitions[0]
		p.WriteRate, p.ReadRate, p.TrafficPeriod = KnownRate(7), KnownRate(7), Day
		now.MeasureTraffic(c.earlier, nil)
		if p.WriteRate != c.write || p.ReadRate.Known || p.TrafficPeriod != c.period {
			t.Errorf("%s: got %v and %v for %s", name, p.WriteRate, p.ReadRate, p.TrafficPeriod)
		}
	}
}

func TestAnUnknownRateIsNotApproximate(t *testing.T) {
	now := compacted(logAt(60, 0, 1000, 100_000, nil))
	p := &now.Topics[0].Partitions[0]
	p.markApproximate(true)
	if p.WriteRate != (Rate{}) || p.ReadRate != (Rate{}) {
		t.Errorf("got %+v and %+v, want WriteRate = %+v and ReadRate = %+v", p.WriteRate, p.ReadRate, Rate{}, Rate{})
	}
}

func TestASampleIsWrittenIfAnyOfItsLogsIs(t *testing.T) {
	s := logAt(0, 0, 1000, 100_000, nil)
	for id := range int32(9) {
		p := s.Topics[0].Partitions[0]
		p.ID = id + 1
		s.Topics[0].Partitions = append(s.Topics[0].Partitions, p)
	}
	for tp := range s.Partitions {
		if !s.NewSamples(s.OffsetQueries()).Add(map[TopicPartition]LogReading{tp: {At: time.Unix(1, 0), Offsets: Offsets{Latest: 1001}}}) {
			t.Errorf("a record in %v is not noticed", tp)
		}
	}
}

func TestALogWhoseSizeBecomesUnknownHasNotShrunk(t *testing.T) {
	tp := TopicPartition{Topic: "t"}
	earlier := logAt(0, 0, 1000, 100_000, nil)
	samples := earlier.NewSamples(earlier.OffsetQueries())
	samples.Add(map[TopicPartition]LogReading{tp: {At: time.Unix(1, 0), Offsets: Offsets{Latest: 1010}}})
	now := compacted(logAt(60, 0, 1600, 160_000, nil))
	earlier.Partition(tp).Size = Size{}
	now.MeasureTraffic(earlier, samples)
	if got := now.Partition(tp).WriteRate; got.BytesPerSecond != 1000 {
		t.Errorf("ten records of 100 bytes per second give %v, want 1000 bytes per second", got)
	}
}

func TestThePeriodOfTrafficIsWholeSecondsAndAtLeastOne(t *testing.T) {
	for passed, want := range map[time.Duration]time.Duration{100 * time.Millisecond: time.Second, 2600 * time.Millisecond: 3 * time.Second} {
		earlier, now := logAt(0, 0, 0, 0, nil), logAt(0, 0, 10, 1000, nil)
		now.TakenAt = earlier.TakenAt.Add(passed)
		if now.MeasureTraffic(earlier, nil); now.TrafficPeriod != want {
			t.Errorf("after %s: got %s, want %s", passed, now.TrafficPeriod, want)
		}
	}
}
