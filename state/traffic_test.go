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
		if err := c.now.MeasureTraffic(earlier); err != nil {
			t.Fatal(err)
		}
		if p := c.now.Topics[0].Partitions[0]; p.WriteRate != c.write || p.ReadRate != c.read {
			t.Errorf("%s: got %v and %v, want %v and %v", c.name, p.WriteRate, p.ReadRate, c.write, c.read)
		}
	}
}

func TestTheRateOfACompactedTopicIsApproximate(t *testing.T) {
	now := logAt(60, 0, 1_000_600, 160_000, nil)
	now.Topics[0].Config = map[string]ConfigValue{"cleanup.policy": {Value: "compact", Source: SourceTopic}}
	if err := now.MeasureTraffic(logAt(0, 0, 1_000_000, 100_000, nil)); err != nil {
		t.Fatal(err)
	}
	if got := now.Topics[0].Partitions[0].WriteRate; got != (Rate{1000, true, true}) {
		t.Errorf("got %v", got)
	}
}

func TestTheRateOfARecreatedTopicIsUnknown(t *testing.T) {
	earlier := logAt(0, 0, 1000, 100_000, nil)
	earlier.Topics[0].ID = "old"
	now := logAt(60, 0, 1001, 100_100, nil)
	now.Topics[0].ID = "new"
	if err := now.MeasureTraffic(earlier); err != nil {
		t.Fatal(err)
	}
	if got := now.Topics[0].Partitions[0].WriteRate; got.Known {
		t.Errorf("got %v", got)
	}
}
