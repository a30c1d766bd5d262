package state

import (
	"testing"
	"time"
)

type commits = map[string]int64

// logAt returns a snapshot with one partition.
func logAt(second, earliest, latest, bytes int64, committed commits) *Snapshot {
	p := Partition{Size: KnownSize(bytes), Offsets: &Positions{Offsets{Earliest: earliest, Latest: latest}, committed}}
	return &Snapshot{TakenAt: time.Unix(second, 0), Topics: []Topic{{Name: "t", Partitions: []Partition{p}}}}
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
		{"a group keeps up", logAt(60, 0, 1600, 160_000, commits{"live": 1600, "slow": 100}), KnownRate(1000), KnownRate(1000)},
		{"a group lags", logAt(60, 0, 1600, 160_000, commits{"slow": 400}), KnownRate(1000), KnownRate(500)},
		{"a group rewinds", logAt(60, 0, 1600, 160_000, commits{"live": 0}), KnownRate(1000), KnownRate(0)},
		{"groups are unreadable", logAt(60, 0, 1600, 160_000, nil), KnownRate(1000), Rate{}},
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
		now := logAt(60, 0, 1_000_600, c.bytes, nil)
		now.Topics[0].Config = map[string]ConfigValue{CleanupPolicy: {Value: "compact", Source: SourceTopic}}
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
		t.Errorf("got %v", got)
	}
}
