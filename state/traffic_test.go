package state

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

type commits = map[string]int64

// logAt returns a snapshot with one partition.
func logAt(second, earliest, latest, bytes int64, committed commits) *Snapshot {
	p := Partition{
		Size:    KnownSize(bytes),
		Offsets: &Positions{Earliest: earliest, Latest: latest, Committed: committed},
	}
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
		{name: "idle", now: logAt(60, 0, 1000, 100_000, commits{}), write: KnownRate(0), read: KnownRate(0)},
		{
			name:  "larger records than before",
			now:   logAt(60, 0, 1600, 220_000, commits{}),
			write: KnownRate(2000),
			read:  KnownRate(0),
		},
		{
			name:  "at the retention limit",
			now:   logAt(60, 600, 1600, 100_000, commits{}),
			write: KnownRate(1000),
			read:  KnownRate(0),
		},
		{
			name:  "only larger records are left",
			now:   logAt(60, 1000, 1600, 120_000, commits{}),
			write: KnownRate(2000),
			read:  KnownRate(0),
		},
		{name: "purged to its end", now: logAt(60, 1600, 1600, 5000, commits{}), write: KnownRate(1000), read: KnownRate(0)},
		{
			name:  "a group keeps up",
			now:   logAt(60, 0, 1600, 160_000, commits{"live": 1600, "slow": 100}),
			write: KnownRate(1000),
			read:  KnownRate(1000),
		},
		{
			name:  "a group lags",
			now:   logAt(60, 0, 1600, 160_000, commits{"slow": 400}),
			write: KnownRate(1000),
			read:  KnownRate(500),
		},
		{
			name:  "a group rewinds",
			now:   logAt(60, 0, 1600, 160_000, commits{"live": 0}),
			write: KnownRate(1000),
			read:  KnownRate(0),
		},
		{name: "groups are unreadable", now: logAt(60, 0, 1600, 160_000, nil), write: KnownRate(1000), read: Rate{}},
		{name: "offsets are unreadable", now: withoutOffsets(logAt(60, 0, 1600, 160_000, nil)), write: Rate{}, read: Rate{}},
		{name: "no time has passed", now: logAt(0, 0, 1600, 160_000, nil), write: Rate{}, read: Rate{}},
		{
			name:  "compacted, and cleaned",
			now:   compacted(logAt(60, 0, 1600, 5000, commits{"slow": 400})),
			write: Rate{},
			read:  Rate{},
		},
		{
			name:  "compacted, and idle",
			now:   compacted(logAt(60, 0, 1000, 100_000, commits{})),
			write: KnownRate(0),
			read:  KnownRate(0),
		},
		{
			name:  "compacted, and only read",
			now:   compacted(logAt(60, 0, 1000, 100_000, commits{"slow": 400})),
			write: Rate{0, true, true},
			read:  Rate{500, true, true},
		},
		{
			name:  "compacted, with unreadable groups",
			now:   compacted(logAt(60, 0, 1600, 160_000, nil)),
			write: Rate{1000, true, true},
			read:  Rate{},
		},
		{name: "recreated", now: logAt(60, 0, 10, 1000, commits{}), write: Rate{}, read: Rate{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.now.MeasureTraffic(earlier, nil)
			p := c.now.Topics[0].Partitions[0]
			assert.Equal(t, c.write, p.WriteRate)
			assert.Equal(t, c.read, p.ReadRate)
		})
	}
}

func TestTheRateOfACompactedTopicDoesNotDependOnTheCleaner(t *testing.T) {
	tp := TopicPartition{Topic: "t"}
	earlier := logAt(0, 0, 1_000_000, 100_000, nil)
	sampled := earlier.NewSamples(earlier.OffsetQueries())
	sampled.Add(map[TopicPartition]LogReading{
		tp: {At: time.Unix(1, 0), Offsets: Offsets{Latest: 1_000_010}, Size: KnownSize(101_000)},
	})
	for name, c := range map[string]struct {
		bytes   int64
		samples *Samples
		want    Rate
	}{
		"it has not run":            {160_000, nil, Rate{1000, true, true}},
		"it has run":                {100_100, sampled, Rate{1000, true, true}},
		"it has run, and no sample": {90_000, nil, Rate{}},
	} {
		t.Run(name, func(t *testing.T) {
			now := compacted(logAt(60, 0, 1_000_600, c.bytes, nil))
			now.MeasureTraffic(earlier, c.samples)
			assert.Equal(t, c.want, now.Partition(tp).WriteRate)
		})
	}
}

func TestTheRateOfARecreatedTopicIsUnknown(t *testing.T) {
	earlier := logAt(0, 0, 1000, 100_000, nil)
	earlier.Topics[0].ID = "old"
	now := logAt(60, 0, 1001, 100_100, nil)
	now.Topics[0].ID = "new"
	now.MeasureTraffic(earlier, nil)
	assert.False(t, now.Topics[0].Partitions[0].WriteRate.Known)
}

func TestARateNeedsAnEarlierReading(t *testing.T) {
	for name, earlier := range map[string]*Snapshot{
		"a new topic":        {TakenAt: time.Unix(0, 0)},
		"unreadable offsets": withoutOffsets(logAt(0, 0, 1000, 100_000, nil)),
	} {
		t.Run(name, func(t *testing.T) {
			now := logAt(60, 0, 1600, 160_000, commits{})
			now.MeasureTraffic(earlier, nil)
			p := now.Topics[0].Partitions[0]
			assert.False(t, p.WriteRate.Known)
			assert.False(t, p.ReadRate.Known)
		})
	}
}

func TestATruncatedLogHasNoWriteRate(t *testing.T) {
	before := LogReading{At: time.Unix(0, 0), Latest: 1000, Size: KnownSize(100_000)}
	for latest, want := range map[int64]Rate{990: {}, 1010: KnownRate(1000)} {
		t.Run(fmt.Sprintf("latest=%v", latest), func(t *testing.T) {
			after := LogReading{At: time.Unix(1, 0), Latest: latest, Size: KnownSize(100 * latest)}
			assert.Equal(t, want, WriteRate(before, after))
		})
	}
}

func TestOnlyCompactedTopicsAreSampled(t *testing.T) {
	s := logAt(0, 0, 1000, 100_000, nil)
	plain, sampled := len(s.CompactedQueries()), len(compacted(s).CompactedQueries())
	assert.Zero(t, plain)
	assert.Equal(t, 1, sampled)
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
		samples.Add(step.readings)
		assert.Equal(t, step.isWritten, samples.NeedMoreReadings(), "after reading %d: the log counts as written", i)
	}
	now := compacted(logAt(60, 0, 1600, 50_000, nil))
	now.MeasureTraffic(earlier, samples)
	assert.Equal(t, int64(2000), now.Partition(tp).WriteRate.BytesPerSecond)
}

func TestTrafficIsCopiedOnlyToPartitionsThatWereMeasured(t *testing.T) {
	measured, s := logAt(0, 0, 1000, 100_000, nil), logAt(60, 0, 1000, 100_000, nil)
	measured.Topics[0].Partitions[0].WriteRate = KnownRate(7)
	measured.TrafficPeriod, measured.Topics[0].Partitions[0].TrafficPeriod = Day, time.Hour
	s.Topics[0].Partitions = append(s.Topics[0].Partitions, Partition{ID: 1})
	s.CopyTraffic(measured)
	p := s.Topics[0].Partitions
	assert.Equal(t, KnownRate(7), p[0].WriteRate)
	assert.False(t, p[1].WriteRate.Known)
	own := s.Topics[0].Partitions[0].TrafficPeriod
	assert.Equal(t, Day, s.TrafficPeriod)
	assert.Equal(t, time.Hour, own)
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
		t.Run(name, func(t *testing.T) {
			now := logAt(60, 0, 1600, 160_000, nil)
			p := &now.Topics[0].Partitions[0]
			p.WriteRate, p.ReadRate, p.TrafficPeriod = KnownRate(7), KnownRate(7), Day
			now.MeasureTraffic(c.earlier, nil)
			assert.Equal(t, c.write, p.WriteRate)
			assert.False(t, p.ReadRate.Known)
			assert.Equal(t, c.period, p.TrafficPeriod)
		})
	}
}

func TestAnUnknownRateIsNotApproximate(t *testing.T) {
	now := compacted(logAt(60, 0, 1000, 100_000, nil))
	p := &now.Topics[0].Partitions[0]
	p.markApproximate(true)
	assert.Zero(t, p.WriteRate)
	assert.Zero(t, p.ReadRate)
}

func TestASampleIsWrittenIfAnyOfItsLogsIs(t *testing.T) {
	s := logAt(0, 0, 1000, 100_000, nil)
	for id := range int32(9) {
		p := s.Topics[0].Partitions[0]
		p.ID = id + 1
		s.Topics[0].Partitions = append(s.Topics[0].Partitions, p)
	}
	for tp := range s.Partitions {
		samples := s.NewSamples(s.OffsetQueries())
		samples.Add(map[TopicPartition]LogReading{tp: {At: time.Unix(1, 0), Offsets: Offsets{Latest: 1001}}})
		assert.True(t, samples.NeedMoreReadings(), "a record in %v is not noticed", tp)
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
	assert.Equal(t, int64(1000), now.Partition(tp).WriteRate.BytesPerSecond)
}

func TestThePeriodOfTrafficIsWholeSecondsAndAtLeastOne(t *testing.T) {
	for passed, want := range map[time.Duration]time.Duration{
		100 * time.Millisecond: time.Second, 2600 * time.Millisecond: 3 * time.Second,
	} {
		t.Run(fmt.Sprintf("passed=%v", passed), func(t *testing.T) {
			earlier, now := logAt(0, 0, 0, 0, nil), logAt(0, 0, 10, 1000, nil)
			now.TakenAt = earlier.TakenAt.Add(passed)
			now.MeasureTraffic(earlier, nil)
			assert.Equal(t, want, now.TrafficPeriod)
		})
	}
}
