package state

import (
	"strings"
	"testing"
	"time"
)

// dayScene is a partition, and what its leader answers. Records have 100 bytes.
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
	// silentAt names the request that gets no answer: "day", "recent" or "sample".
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
	answers := func(request string, queries []OffsetQuery) bool {
		if len(queries) > 0 {
			asked = append(asked, request)
		}
		return len(queries) > 0 && request != c.silentAt
	}
	lookUp := func(request string, queries []OffsetQuery, isFound bool) FirstRecords {
		switch {
		case !answers(request, queries):
			return nil
		case !isFound:
			return FirstRecords{tp: {}}
		}
		return FirstRecords{tp: {Offset: c.first, At: s.TakenAt.Add(-c.age)}}
	}
	day := lookUp("day", s.DayQueries(s.TakenAt), c.age != 0)
	recent := lookUp("recent", s.RecentQueries(day), !c.hasEnded)
	samples := s.NewSamples(s.DaySampleQueries(day))
	if answers("sample", s.DaySampleQueries(day)) {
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
		"smooth":                {dayScene{latest: 2 * day, bytes: 200 * day, first: day, age: Day}, KnownRate(1000), Day, "day"},
		"a batch an hour ago":   {dayScene{latest: 2 * day, bytes: 200 * day, first: day, age: time.Hour}, KnownRate(1000), Day, "day"},
		"a fast clock":          {dayScene{latest: 2 * day, bytes: 200 * day, first: day, age: -time.Minute}, KnownRate(1000), Day, "day"},
		"one record":            {dayScene{latest: 10, bytes: 1000, first: 9, age: time.Hour}, KnownRate(1), Day, "day"},
		"never written":         {dayScene{}, KnownRate(0), Day, "day"},
		"idle":                  {dayScene{latest: day, bytes: 100 * day}, KnownRate(0), Day, "day sample"},
		"expired":               {dayScene{earliest: day, latest: day}, KnownRate(0), Day, "day sample"},
		"expired early":         {dayScene{config: sixHours, earliest: day, latest: day}, about(0), 6 * time.Hour, "day sample"},
		"expired after a day":   {dayScene{config: "retention.ms 86400000", earliest: day, latest: day}, KnownRate(0), Day, "day sample"},
		"expired at once":       {dayScene{config: "retention.ms 0", earliest: day, latest: day}, about(0), time.Second, "day sample"},
		"no limit of time":      {dayScene{config: "retention.ms -1", earliest: day, latest: day}, KnownRate(0), Day, "day sample"},
		"an unused local limit": {dayScene{config: "local.retention.ms 3600000", earliest: day, latest: day}, KnownRate(0), Day, "day sample"},
		"just purged":           {dayScene{earliest: day, latest: day, bytes: 5000}, about(0), time.Second, "day sample"},
		"old timestamps":        {dayScene{latest: day, bytes: 100 * day, seconds: steady}, about(1000), 2 * time.Second, "day sample"},
		"from the future":       {dayScene{latest: day, bytes: 100 * day, first: 5, age: -time.Hour, seconds: steady}, about(1000), 2 * time.Second, "day sample"},
		"future, and quiet":     {dayScene{latest: day, bytes: 100 * day, first: 5, age: -time.Hour}, Rate{}, 0, "day sample"},

		"short retention": {
			dayScene{config: sixHours, earliest: day, latest: day + 6*hour, bytes: 600 * hour, first: day, age: 6 * time.Hour},
			about(1000), 6 * time.Hour, "day recent",
		},
		"short retention, after a batch": {
			dayScene{config: sixHours, earliest: day, latest: 2 * day, bytes: 100 * day, first: day, age: 4 * time.Hour, hasEnded: true},
			about(1000), Day, "day recent",
		},
		"at its limit of bytes": {
			dayScene{config: "retention.bytes 3600000", earliest: day, latest: day + hour, bytes: 100 * hour, first: day, age: time.Hour},
			about(1000), time.Hour, "day recent",
		},
		"young":               {dayScene{latest: hour, bytes: 100 * hour, age: time.Hour}, about(1000), time.Hour, "day recent"},
		"half an hour old":    {dayScene{latest: hour / 2, bytes: 50 * hour, age: time.Hour / 2}, about(1000), time.Hour / 2, "day recent"},
		"young, and filled":   {dayScene{latest: day, bytes: 100 * day, age: time.Hour, hasEnded: true}, about(1000), Day, "day recent"},
		"seconds old":         {dayScene{latest: 500, bytes: 50_000, age: time.Second, seconds: steady}, about(1000), 2 * time.Second, "day recent sample"},
		"seconds old, filled": {dayScene{latest: day, bytes: 100 * day, age: time.Second}, about(1000), Day, "day recent sample"},
		"seconds old, and with its last records replaced": {
			dayScene{latest: day, bytes: 100 * day, age: time.Second, seconds: [][2]int64{{-10, 0}, {10, 4000}}},
			about(1000), Day, "day recent sample",
		},
		"purged": {
			dayScene{earliest: day, latest: day + 1200, bytes: 50e6, first: day, age: 2 * time.Minute, seconds: steady},
			about(1000), 2 * time.Minute, "day recent sample",
		},
		"purged, and quiet": {
			dayScene{earliest: day, latest: day + 1, bytes: 86_400, first: day, age: 2 * time.Minute},
			about(1), Day, "day recent sample",
		},
		"purged, and quiet, with hours of records": {
			dayScene{earliest: day, latest: day + 2*hour, bytes: 200 * hour, first: day, age: 2 * time.Hour},
			about(1000), 2 * time.Hour, "day recent sample",
		},
		"compacted, and quiet": {
			dayScene{config: compacted, latest: hour / 2, bytes: 50 * hour, age: time.Hour / 2},
			about(1000), time.Hour / 2, "day recent sample",
		},
		"compacted, and written again after a pause": {
			dayScene{config: compacted, latest: hour, bytes: 5000, age: time.Hour, hasEnded: true, seconds: steady},
			about(1000), time.Hour, "day recent sample",
		},
		"compacted": {
			dayScene{config: compacted, latest: day, bytes: 5000, first: day - 3*hour, age: 3 * time.Hour, seconds: cleaned},
			about(1000), 3 * time.Hour, "day recent sample",
		},
		"compacted, and only cleaned": {
			dayScene{config: compacted, latest: day, bytes: 5000, first: hour, age: 3 * time.Hour, seconds: cleaned[1:2]},
			Rate{}, 0, "day recent sample",
		},

		"tiered":                   {dayScene{config: tiered, earliest: day, latest: day + hour, bytes: 100 * hour}, about(1000), time.Hour, "sample"},
		"tiered, and small":        {dayScene{config: tiered, earliest: day, latest: day + 50, bytes: 5000, seconds: steady}, about(1000), 2 * time.Second, "sample"},
		"tiered, and young":        {dayScene{config: tiered, latest: hour, bytes: 100 * hour}, about(0), time.Second, "sample"},
		"tiered, with one limit":   {atLocalLimit(tiered + " local.retention.ms -2 retention.ms 3600000"), about(1000), time.Hour, "sample"},
		"tiered, limited by bytes": {atLocalLimit(tiered + " local.retention.bytes 3600000"), about(1000), 2 * time.Second, "sample"},
		"tiered, kept forever":     {atLocalLimit(tiered + " local.retention.ms -1"), about(1000), 2 * time.Second, "sample"},
		"tiered at once":           {atLocalLimit(tiered + " local.retention.ms 0"), about(1000), 2 * time.Second, "sample"},
		"tiered by a vendor":       {atLocalLimit("confluent.tier.enable true retention.ms 3600000 segment.bytes 100000"), about(1000), 2 * time.Second, "sample"},
		"unreadable configs":       {dayScene{config: "unreadable", latest: hour, bytes: 100 * hour, seconds: steady}, about(1000), 2 * time.Second, "sample"},

		"no answer":               {dayScene{latest: day, bytes: 100 * day, silentAt: "day"}, Rate{}, 0, "day"},
		"no second answer":        {dayScene{latest: hour, bytes: 100 * hour, age: time.Hour, silentAt: "recent"}, Rate{}, 0, "day recent"},
		"no sample":               {dayScene{latest: day, bytes: 100 * day, silentAt: "sample"}, Rate{}, 0, "day sample"},
		"no size of a record":     {dayScene{config: compacted, latest: day, bytes: 5000, age: time.Hour, silentAt: "sample"}, Rate{}, 0, "day recent sample"},
		"truncated in the sample": {dayScene{latest: day, bytes: 100 * day, seconds: [][2]int64{{-10, -1000}}}, Rate{}, 0, "day sample"},
		"truncated":               {dayScene{latest: hour, bytes: 100 * hour, first: day, age: time.Hour}, Rate{}, 0, "day"},
	} {
		if p, asked := test.measure(); p.WriteRate != test.want || p.TrafficPeriod != test.period || asked != test.asked {
			t.Errorf("%s: got %v for %s from %q, want %v for %s from %q", name, p.WriteRate, p.TrafficPeriod, asked, test.want, test.period, test.asked)
		}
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
		p, _ := dayScene{latest: 3 * day, bytes: 300 * day, first: 2 * day, age: Day, committed: test.committed}.measure()
		if p.ReadRate != test.want {
			t.Errorf("%s: got %v, want %v", name, p.ReadRate, test.want)
		}
	}
}

func TestAGroupThatHasMissedRecordsDoesNotKeepUp(t *testing.T) {
	const hour = 36_000
	for committed, want := range map[int64]int64{hour - 1: 0, hour: 1000} {
		scene := dayScene{config: "retention.ms 3600000", earliest: hour, latest: 2 * hour, bytes: 100 * hour, first: hour, age: time.Hour}
		scene.committed = commits{"g": committed}
		if p, _ := scene.measure(); p.ReadRate != (Rate{BytesPerSecond: want, Known: true, Approximate: true}) {
			t.Errorf("at offset %d: got %v, want about %d", committed, p.ReadRate, want)
		}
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
		p, _ := dayScene{config: "cleanup.policy compact", latest: 36_000, bytes: 3_600_000, age: time.Hour, seconds: test.seconds}.measure()
		if p.WriteRate.BytesPerSecond != test.want || p.WriteRate.Known != (test.want > 0) {
			t.Errorf("%s: got %v, want %d", name, p.WriteRate, test.want)
		}
	}
}

func TestAPartitionWithoutOffsetsHasNoRates(t *testing.T) {
	s := withoutOffsets(compacted(logAt(60, 0, 1000, 100_000, nil)))
	if queries := s.CompactedQueries(); len(queries) > 0 {
		t.Errorf("it is sampled: %v", queries)
	}
	unknown := OffsetQuery{TopicPartition: TopicPartition{Topic: "deleted"}}
	s.MeasureLastDay(nil, nil, s.NewSamples(append(s.OffsetQueries(), unknown)))
	if p := s.Topics[0].Partitions[0]; p.WriteRate.Known || p.ReadRate.Known {
		t.Errorf("got %v and %v, want WriteRate.Known = false and ReadRate.Known = false", p.WriteRate, p.ReadRate)
	}
}

func TestLookupsAskForTheLastDayAndThenForTheLastQuarterOfWhatALogCovers(t *testing.T) {
	s := compacted(logAt(1e9, 0, 1000, 100_000, nil))
	day := s.DayQueries(s.TakenAt)
	recent := s.RecentQueries(FirstRecords{{Topic: "t"}: {At: s.TakenAt.Add(-8 * time.Hour)}})
	if len(day) != 1 || s.TakenAt.Sub(day[0].Since) != Day || len(recent) != 1 || s.TakenAt.Sub(recent[0].Since) != 2*time.Hour {
		t.Errorf("at %s, it asks for %v and %v, want one query for the last day, and one for the last 2 hours", s.TakenAt, day, recent)
	}
}
