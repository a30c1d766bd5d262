package state

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// compactedScene returns a cluster with the compacted topic "t", whose records cover the given time. It also has a
// topic with another rate on the same broker.
func compactedScene(age time.Duration, recordsPerSecond, otherRate int64) (s *Snapshot, day, recent FirstRecords) {
	const now, daySeconds = 1e9, 86400
	records := recordsPerSecond * int64(age.Seconds())
	s = logAt(now, 0, records, records, nil)
	s.Topics[0].Config = map[string]ConfigValue{CleanupPolicy: {Value: "compact"}}
	other := logAt(now, 0, 1+daySeconds, (1+daySeconds)*otherRate, nil).Topics[0]
	other.Name, other.Config = "u", map[string]ConfigValue{}
	s.Topics = append(s.Topics, other)
	for i := range s.Topics {
		s.Topics[i].Partitions[0].Replicas = []BrokerID{1}
	}
	day = FirstRecords{{Topic: "t"}: {At: s.TakenAt.Add(-age)}, {Topic: "u"}: {Offset: 1, At: s.TakenAt.Add(-Day)}}
	return s, day, FirstRecords{{Topic: "t"}: {At: s.TakenAt}}
}

func TestKafkasOwnTopicsAreSampledOnlyIfTheirTrafficMatters(t *testing.T) {
	for name, c := range map[string]struct {
		isInternal                  bool
		journal                     string
		recordsPerSecond, otherRate int64
		isSampled                   bool
	}{
		"beside much traffic":   {isInternal: true, recordsPerSecond: 100, otherRate: 1e6},
		"beside little traffic": {isInternal: true, recordsPerSecond: 100, otherRate: 1e5, isSampled: true},
		"on a quiet cluster":    {isInternal: true, recordsPerSecond: 1},
		"the journal":           {journal: "t", recordsPerSecond: 1},
		"a team's topic":        {recordsPerSecond: 1, otherRate: 1e6, isSampled: true},
	} {
		t.Run(name, func(t *testing.T) {
			s, day, recent := compactedScene(time.Hour, c.recordsPerSecond, c.otherRate)
			s.Topics[0].Internal = c.isInternal
			samples, queries := s.NewDaySamples(day, recent, c.journal)
			assert.Equal(t, c.isSampled, len(queries) > 0)
			s.MeasureLastDay(day, recent, samples)
			want := Rate{BytesPerSecond: c.recordsPerSecond * roughRecordSize, Known: true, Approximate: true}
			if c.isSampled {
				want = Rate{} // The sample has no reading.
			}
			assert.Equal(t, want, s.Topics[0].Partitions[0].WriteRate)
		})
	}
}

func TestOneReadingIsEnoughForTheSizeOfRecords(t *testing.T) {
	for name, c := range map[string]struct {
		age         time.Duration
		gainedBytes int64
		needsMore   bool
	}{
		"it shows the size":              {time.Hour, 1000, false},
		"the log keeps its size":         {time.Hour, 0, false},
		"compaction hides the size":      {time.Hour, -1000, true},
		"only the sample gives the rate": {10 * time.Second, 1000, true},
	} {
		t.Run(name, func(t *testing.T) {
			s, day, recent := compactedScene(c.age, 10, 0)
			samples, _ := s.NewDaySamples(day, recent, "")
			log := s.logOf(&s.Topics[0].Partitions[0])
			log.At, log.Latest, log.Size.Bytes = log.At.Add(time.Second), log.Latest+10, log.Size.Bytes+c.gainedBytes
			samples.Add(map[TopicPartition]LogReading{{Topic: "t"}: log})
			assert.Equal(t, c.needsMore, samples.NeedMoreReadings())
		})
	}
}
