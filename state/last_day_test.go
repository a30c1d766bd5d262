package state

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// dayScene is a partition, and what its leader responds. Records have 100 bytes.
type dayScene struct {
	// config lists the topic's config keys and values.
	config                  string
	earliest, latest, bytes int64
	// first is the offset of the day's first record.
	first int64
	// age is the age of that record, or 0 if the log has no record of the day.
	age      time.Duration
	hasEnded bool
	// seconds has the records and bytes that the log gains in each second of a sample.
	seconds [][2]int64
	// silentAt names the request that gets no response: "day", "recent" or "sample".
	silentAt  string
	committed commits
}

// measure returns the partition with its rates, and the requests that it took.
func (c dayScene) measure() (*Partition, string) {
	const now = 1e9
	s := logAt(now, c.earliest, c.latest, c.bytes, c.committed)
	if c.config != "unreadable" {
		s.Topics[0].Config = map[string]ConfigValue{}
	}
	for words := strings.Fields(c.config); len(words) > 1; words = words[2:] {
		s.Topics[0].Config[words[0]] = ConfigValue{Value: words[1]}
	}
	tp := TopicPartition{Topic: "t"}
	var asked []string
	responses := func(request string, queries []OffsetQuery) bool {
		if len(queries) > 0 {
			asked = append(asked, request)
		}
		return len(queries) > 0 && request != c.silentAt
	}
	lookUp := func(request string, queries []OffsetQuery, isFound bool) FirstRecords {
		switch {
		case !responses(request, queries):
			return nil
		case !isFound:
			return FirstRecords{tp: {}}
		}
		return FirstRecords{tp: {Offset: c.first, At: s.TakenAt.Add(-c.age)}}
	}
	day := lookUp("day", s.DayQueries(s.TakenAt), c.age != 0)
	recent := lookUp("recent", s.RecentQueries(day), !c.hasEnded)
	samples, queries := s.NewDaySamples(day, recent, "")
	if responses("sample", queries) {
		log := s.logOf(s.Partition(tp))
		if c.seconds == nil {
			c.seconds = [][2]int64{{0, 0}}
		}
		for _, gain := range c.seconds {
			log.At, log.Latest, log.Size.Bytes = log.At.Add(time.Second), log.Latest+gain[0], log.Size.Bytes+gain[1]
			samples.Add(map[TopicPartition]LogReading{tp: log})
		}
	}
	s.MeasureLastDay(day, recent, samples)
	return s.Partition(tp), strings.Join(asked, " ")
}

func TestTheLastDayOfEachKindOfLog(t *testing.T) {
	const (
		hour      = 36_000 // These are the records of an hour at 1000 bytes per second.
		day       = 24 * hour
		compacted = "cleanup.policy compact"
		sixHours  = "retention.ms 21600000"
		tiered    = "remote.storage.enable true local.retention.ms 3600000 segment.bytes 100000"
	)
	about := func(n int64) Rate { return Rate{BytesPerSecond: n, Known: true, Approximate: true} }
	steady := [][2]int64{{10, 1000}, {10, 1000}}
	cleaned := [][2]int64{{10, 1000}, {10, -4000}, {10, 1000}}
	atLocalLimit := func(config string) dayScene {
		return dayScene{config: config, earliest: day, latest: day + hour, bytes: 100 * hour, seconds: steady}
	}
	for name, test := range map[string]struct {
		dayScene
		want   Rate
		period time.Duration
		asked  string
	}{
		"smooth": {
			dayScene: dayScene{latest: 2 * day, bytes: 200 * day, first: day, age: Day},
			want:     KnownRate(1000),
			period:   Day,
			asked:    "day",
		},
		"a batch an hour ago": {
			dayScene: dayScene{latest: 2 * day, bytes: 200 * day, first: day, age: time.Hour},
			want:     KnownRate(1000),
			period:   Day,
			asked:    "day",
		},
		"a fast clock": {
			dayScene: dayScene{latest: 2 * day, bytes: 200 * day, first: day, age: -time.Minute},
			want:     KnownRate(1000),
			period:   Day,
			asked:    "day",
		},
		"one record": {
			dayScene: dayScene{latest: 10, bytes: 1000, first: 9, age: time.Hour}, want: KnownRate(1), period: Day, asked: "day",
		},
		"never written": {dayScene: dayScene{}, want: KnownRate(0), period: Day, asked: "day"},
		"idle": {
			dayScene: dayScene{latest: day, bytes: 100 * day}, want: KnownRate(0), period: Day, asked: "day sample",
		},
		"expired": {
			dayScene: dayScene{earliest: day, latest: day}, want: KnownRate(0), period: Day, asked: "day sample",
		},
		"expired early": {
			dayScene: dayScene{config: sixHours, earliest: day, latest: day},
			want:     about(0),
			period:   6 * time.Hour,
			asked:    "day sample",
		},
		"expired after a day": {
			dayScene: dayScene{config: "retention.ms 86400000", earliest: day, latest: day},
			want:     KnownRate(0),
			period:   Day,
			asked:    "day sample",
		},
		"expired at once": {
			dayScene: dayScene{config: "retention.ms 0", earliest: day, latest: day},
			want:     about(0),
			period:   time.Second,
			asked:    "day sample",
		},
		"no limit of time": {
			dayScene: dayScene{config: "retention.ms -1", earliest: day, latest: day},
			want:     KnownRate(0),
			period:   Day,
			asked:    "day sample",
		},
		"an unused local limit": {
			dayScene: dayScene{config: "local.retention.ms 3600000", earliest: day, latest: day},
			want:     KnownRate(0),
			period:   Day,
			asked:    "day sample",
		},
		"just purged": {
			dayScene: dayScene{earliest: day, latest: day, bytes: 5000},
			want:     about(0),
			period:   time.Second,
			asked:    "day sample",
		},
		"old timestamps": {
			dayScene: dayScene{latest: day, bytes: 100 * day, seconds: steady},
			want:     about(1000),
			period:   2 * time.Second,
			asked:    "day sample",
		},
		"from the future": {
			dayScene: dayScene{latest: day, bytes: 100 * day, first: 5, age: -time.Hour, seconds: steady},
			want:     about(1000),
			period:   2 * time.Second,
			asked:    "day sample",
		},
		"future, and quiet": {
			dayScene: dayScene{latest: day, bytes: 100 * day, first: 5, age: -time.Hour},
			want:     Rate{},
			period:   0,
			asked:    "day sample",
		},

		"short retention": {
			dayScene: dayScene{
				config: sixHours, earliest: day, latest: day + 6*hour, bytes: 600 * hour, first: day, age: 6 * time.Hour,
			},
			want:   about(1000),
			period: 6 * time.Hour,
			asked:  "day recent",
		},
		"short retention, after a batch": {
			dayScene: dayScene{
				config: sixHours, earliest: day, latest: 2 * day, bytes: 100 * day, first: day, age: 4 * time.Hour, hasEnded: true,
			},
			want:   about(1000),
			period: Day,
			asked:  "day recent",
		},
		"at its limit of bytes": {
			dayScene: dayScene{
				config: "retention.bytes 3600000", earliest: day, latest: day + hour, bytes: 100 * hour, first: day, age: time.Hour,
			},
			want:   about(1000),
			period: time.Hour,
			asked:  "day recent",
		},
		"young": {
			dayScene: dayScene{latest: hour, bytes: 100 * hour, age: time.Hour},
			want:     about(1000),
			period:   time.Hour,
			asked:    "day recent",
		},
		"half an hour old": {
			dayScene: dayScene{latest: hour / 2, bytes: 50 * hour, age: time.Hour / 2},
			want:     about(1000),
			period:   time.Hour / 2,
			asked:    "day recent",
		},
		"young, and filled": {
			dayScene: dayScene{latest: day, bytes: 100 * day, age: time.Hour, hasEnded: true},
			want:     about(1000),
			period:   Day,
			asked:    "day recent",
		},
		"seconds old": {
			dayScene: dayScene{latest: 500, bytes: 50_000, age: time.Second, seconds: steady},
			want:     about(1000),
			period:   2 * time.Second,
			asked:    "day recent sample",
		},
		"seconds old, filled": {
			dayScene: dayScene{latest: day, bytes: 100 * day, age: time.Second},
			want:     about(1000),
			period:   Day,
			asked:    "day recent sample",
		},
		"seconds old, and with its last records replaced": {
			dayScene: dayScene{latest: day, bytes: 100 * day, age: time.Second, seconds: [][2]int64{{-10, 0}, {10, 4000}}},
			want:     about(1000),
			period:   Day,
			asked:    "day recent sample",
		},
		"purged": {
			dayScene: dayScene{
				earliest: day, latest: day + 1200, bytes: 50e6, first: day, age: 2 * time.Minute, seconds: steady,
			},
			want:   about(1000),
			period: 2 * time.Minute,
			asked:  "day recent sample",
		},
		"purged, and quiet": {
			dayScene: dayScene{earliest: day, latest: day + 1, bytes: 86_400, first: day, age: 2 * time.Minute},
			want:     about(1),
			period:   Day,
			asked:    "day recent sample",
		},
		"purged, and quiet, with hours of records": {
			dayScene: dayScene{earliest: day, latest: day + 2*hour, bytes: 200 * hour, first: day, age: 2 * time.Hour},
			want:     about(1000),
			period:   2 * time.Hour,
			asked:    "day recent sample",
		},
		"compacted, and quiet": {
			dayScene: dayScene{config: compacted, latest: hour / 2, bytes: 50 * hour, age: time.Hour / 2},
			want:     about(1000),
			period:   time.Hour / 2,
			asked:    "day recent sample",
		},
		"compacted, and written again after a pause": {
			dayScene: dayScene{config: compacted, latest: hour, bytes: 5000, age: time.Hour, hasEnded: true, seconds: steady},
			want:     about(1000),
			period:   time.Hour,
			asked:    "day recent sample",
		},
		"compacted": {
			dayScene: dayScene{
				config: compacted, latest: day, bytes: 5000, first: day - 3*hour, age: 3 * time.Hour, seconds: cleaned,
			},
			want:   about(1000),
			period: 3 * time.Hour,
			asked:  "day recent sample",
		},
		"compacted, and only cleaned": {
			dayScene: dayScene{
				config: compacted, latest: day, bytes: 5000, first: hour, age: 3 * time.Hour, seconds: cleaned[1:2],
			},
			want:   Rate{},
			period: 0,
			asked:  "day recent sample",
		},

		"tiered": {
			dayScene: dayScene{config: tiered, earliest: day, latest: day + hour, bytes: 100 * hour},
			want:     about(1000),
			period:   time.Hour,
			asked:    "sample",
		},
		"tiered, and small": {
			dayScene: dayScene{config: tiered, earliest: day, latest: day + 50, bytes: 5000, seconds: steady},
			want:     about(1000),
			period:   2 * time.Second,
			asked:    "sample",
		},
		"tiered, and young": {
			dayScene: dayScene{config: tiered, latest: hour, bytes: 100 * hour},
			want:     about(0),
			period:   time.Second,
			asked:    "sample",
		},
		"tiered, with one limit": {
			dayScene: atLocalLimit(tiered + " local.retention.ms -2 retention.ms 3600000"),
			want:     about(1000),
			period:   time.Hour,
			asked:    "sample",
		},
		"tiered, limited by bytes": {
			dayScene: atLocalLimit(tiered + " local.retention.bytes 3600000"),
			want:     about(1000),
			period:   2 * time.Second,
			asked:    "sample",
		},
		"tiered, kept forever": {
			dayScene: atLocalLimit(tiered + " local.retention.ms -1"),
			want:     about(1000),
			period:   2 * time.Second,
			asked:    "sample",
		},
		"tiered at once": {
			dayScene: atLocalLimit(tiered + " local.retention.ms 0"),
			want:     about(1000),
			period:   2 * time.Second,
			asked:    "sample",
		},
		"tiered by a vendor": {
			dayScene: atLocalLimit("confluent.tier.enable true retention.ms 3600000 segment.bytes 100000"),
			want:     about(1000),
			period:   2 * time.Second,
			asked:    "sample",
		},
		"unreadable configs": {
			dayScene: dayScene{config: "unreadable", latest: hour, bytes: 100 * hour, seconds: steady},
			want:     about(1000),
			period:   2 * time.Second,
			asked:    "sample",
		},

		"no response": {
			dayScene: dayScene{latest: day, bytes: 100 * day, silentAt: "day"}, want: Rate{}, period: 0, asked: "day",
		},
		"no second response": {
			dayScene: dayScene{latest: hour, bytes: 100 * hour, age: time.Hour, silentAt: "recent"},
			want:     Rate{},
			period:   0,
			asked:    "day recent",
		},
		"no sample": {
			dayScene: dayScene{latest: day, bytes: 100 * day, silentAt: "sample"}, want: Rate{}, period: 0, asked: "day sample",
		},
		"no size of a record": {
			dayScene: dayScene{config: compacted, latest: day, bytes: 5000, age: time.Hour, silentAt: "sample"},
			want:     Rate{},
			period:   0,
			asked:    "day recent sample",
		},
		"truncated in the sample": {
			dayScene: dayScene{latest: day, bytes: 100 * day, seconds: [][2]int64{{-10, -1000}}},
			want:     Rate{},
			period:   0,
			asked:    "day sample",
		},
		"truncated": {
			dayScene: dayScene{latest: hour, bytes: 100 * hour, first: day, age: time.Hour},
			want:     Rate{},
			period:   0,
			asked:    "day",
		},
	} {
		t.Run(name, func(t *testing.T) {
			p, asked := test.measure()
			assert.Equal(t, test.want, p.WriteRate)
			assert.Equal(t, test.period, p.TrafficPeriod)
			assert.Equal(t, test.asked, asked)
		})
	}
}

func TestGroupsThatKeepUpReadWhatIsWritten(t *testing.T) {
	const day = 864_000
	for name, test := range map[string]struct {
		committed commits
		want      Rate
	}{
		"unknown":            {nil, Rate{}},
		"none":               {commits{}, KnownRate(0)},
		"live and nightly":   {commits{"live": 3 * day, "nightly": 2*day + 1}, KnownRate(2000)},
		"exactly a day":      {commits{"nightly": 2 * day}, KnownRate(1000)},
		"more than a day":    {commits{"stopped": 2*day - 1}, KnownRate(0)},
		"it has not started": {commits{"new": 0}, KnownRate(0)},
	} {
		t.Run(name, func(t *testing.T) {
			p, _ := dayScene{latest: 3 * day, bytes: 300 * day, first: 2 * day, age: Day, committed: test.committed}.measure()
			assert.Equal(t, test.want, p.ReadRate)
		})
	}
}

func TestAGroupThatHasMissedRecordsDoesNotKeepUp(t *testing.T) {
	const hour = 36_000
	for committed, want := range map[int64]int64{hour - 1: 0, hour: 1000} {
		t.Run(fmt.Sprintf("committed=%v", committed), func(t *testing.T) {
			scene := dayScene{
				config: "retention.ms 3600000", earliest: hour, latest: 2 * hour, bytes: 100 * hour, first: hour, age: time.Hour,
			}
			scene.committed = commits{"g": committed}
			p, _ := scene.measure()
			assert.Equal(t, Rate{BytesPerSecond: want, Known: true, Approximate: true}, p.ReadRate)
		})
	}
}

// The log has an hour of records with 100 bytes each, so its own mean gives 1000 bytes per second.
func TestTheRecordSizeOfACompactedLogComesFromItsUndisturbedGrowth(t *testing.T) {
	for name, test := range map[string]struct {
		seconds [][2]int64
		want    int64
	}{
		"larger records":               {[][2]int64{{10, 2000}}, 2000},
		"bytes before their offsets":   {[][2]int64{{0, 500}}, 1000},
		"offsets before their bytes":   {[][2]int64{{10, 0}}, 1000},
		"cleaned while idle":           {[][2]int64{{0, -500}}, 1000},
		"cleaned while written":        {[][2]int64{{10, -500}, {0, -500}}, 0},
		"truncated, and written again": {[][2]int64{{-10, 0}, {20, 4000}}, 2000},
	} {
		t.Run(name, func(t *testing.T) {
			p, _ := dayScene{
				config: "cleanup.policy compact", latest: 36_000, bytes: 3_600_000, age: time.Hour, seconds: test.seconds,
			}.measure()
			assert.Equal(t, test.want, p.WriteRate.BytesPerSecond)
			assert.Equal(t, test.want > 0, p.WriteRate.Known)
		})
	}
}

func TestAPartitionWithoutOffsetsHasNoRates(t *testing.T) {
	s := withoutOffsets(compacted(logAt(60, 0, 1000, 100_000, nil)))
	assert.Empty(t, s.CompactedQueries())
	unknown := OffsetQuery{Topic: "deleted"}
	s.MeasureLastDay(nil, nil, s.NewSamples(append(s.OffsetQueries(), unknown)))
	p := s.Topics[0].Partitions[0]
	assert.False(t, p.WriteRate.Known)
	assert.False(t, p.ReadRate.Known)
}

func TestLookupsAskForTheLastDayAndThenForTheLastQuarterOfWhatALogCovers(t *testing.T) {
	s := compacted(logAt(1e9, 0, 1000, 100_000, nil))
	day := s.DayQueries(s.TakenAt)
	recent := s.RecentQueries(FirstRecords{{Topic: "t"}: {At: s.TakenAt.Add(-8 * time.Hour)}})
	require.Len(t, day, 1)
	assert.Equal(t, Day, s.TakenAt.Sub(day[0].Since))
	require.Len(t, recent, 1)
	assert.Equal(t, 2*time.Hour, s.TakenAt.Sub(recent[0].Since))
}
