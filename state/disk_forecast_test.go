package state

import (
	"strings"
	"testing"
	"time"
)

// writtenTopic returns a topic with 100 bytes on broker 1, which has grown by a byte per second for a day. The
// configs are keys and values, separated by spaces.
func writtenTopic(name, configs string, change func(*Partition)) Topic {
	t := Topic{Name: name, Config: map[string]ConfigValue{}}
	for words := strings.Fields(configs); len(words) > 0; words = words[2:] {
		t.Config[words[0]] = ConfigValue{Value: words[1], Source: SourceTopic}
	}
	p := Partition{Replicas: []BrokerID{1}, ISR: []BrokerID{1}, Leader: 1, Size: KnownSize(100), WriteRate: KnownRate(1), TrafficPeriod: Day}
	p.Offsets = &Positions{Offsets: Offsets{Latest: 100}}
	if change != nil {
		change(&p)
	}
	t.Partitions = []Partition{p}
	return t
}

// withFree600 returns a cluster whose only broker has 600 of 1,000 bytes free.
func withFree600(topics ...Topic) *Snapshot {
	dir := LogDir{Path: "/a", Total: KnownSize(1000), Usable: KnownSize(600)}
	return &Snapshot{Brokers: []Broker{{ID: 1, Alive: true, LogDirs: []LogDir{dir}}}, Topics: topics}
}

func TestWhenADiskIsFull(t *testing.T) {
	const never, capped = -1, "retention.bytes 10 segment.bytes 500"
	hasDeleted := func(p *Partition) { p.Offsets.Earliest = 5 }
	current := func(rate int64) func(*Partition) { return func(p *Partition) { p.CurrentWriteRate = KnownRate(rate) } }
	idleUntilNow := func(p *Partition) { p.WriteRate, p.CurrentWriteRate = KnownRate(0), KnownRate(40) }
	arrives := func(p *Partition) {
		p.Replicas, p.ISR, p.Adding, p.Copied = []BrokerID{2, 1}, []BrokerID{2}, []BrokerID{1}, map[BrokerID]int64{1: 30}
	}
	for name, test := range map[string]struct {
		topics  []Topic
		seconds int
	}{
		"steady growth":                  {[]Topic{writtenTopic("a", "", nil)}, 600},
		"a limit and a segment fit":      {[]Topic{writtenTopic("a", capped, nil)}, never},
		"the active segment does not":    {[]Topic{writtenTopic("a", "retention.bytes 10", nil)}, 600},
		"nor a later one":                {[]Topic{writtenTopic("a", "retention.bytes 10", hasDeleted)}, 600},
		"segments roll by age":           {[]Topic{writtenTopic("a", "retention.bytes 10 segment.ms 500000", nil)}, never},
		"young topics add up":            {[]Topic{writtenTopic("a", capped, nil), writtenTopic("b", capped, nil)}, 300},
		"old topics take turns":          {[]Topic{writtenTopic("a", capped, hasDeleted), writtenTopic("b", capped, hasDeleted)}, never},
		"remote data needs no space":     {[]Topic{writtenTopic("a", "remote.storage.enable true local."+capped, nil)}, never},
		"Kafka prunes share groups":      {[]Topic{writtenTopic("__share_group_state", "retention.ms -1", nil)}, never},
		"a copy still lacks 70 bytes":    {[]Topic{writtenTopic("a", "", arrives)}, 530},
		"a surge":                        {[]Topic{writtenTopic("a", "", current(40))}, 15},
		"a surge within the limit":       {[]Topic{writtenTopic("a", capped, current(40))}, never},
		"first segments surge together":  {[]Topic{writtenTopic("a", capped, idleUntilNow), writtenTopic("b", capped, idleUntilNow)}, 8},
		"a surge into a large segment":   {[]Topic{writtenTopic("a", "retention.bytes 10", current(40))}, 15},
		"a busy hour is not a surge":     {[]Topic{writtenTopic("a", "", current(2))}, 600},
		"a quiet second is not a relief": {[]Topic{writtenTopic("a", "", current(0))}, 600},
	} {
		s := withFree600(test.topics...)
		got, fills := NewDiskForecast(s, s, nil).Broker(1).FullIn()
		if fills != (test.seconds != never) || (fills && got != time.Duration(test.seconds)*time.Second) {
			t.Errorf("%s: FullIn() = %s, %t; want %d seconds", name, got, fills, test.seconds)
		}
	}
}

func TestASurgeNeverMakesADiskLookEmptier(t *testing.T) {
	for name, test := range map[string]struct {
		was, now      string
		earliest      int64
		period        time.Duration
		rate, current int64
	}{
		"a first segment": {
			was: "retention.bytes 10 segment.bytes 500", now: "retention.bytes 10 segment.bytes 500",
			period: Day, rate: 1, current: 40,
		},
		"larger segments": {
			was: "retention.bytes 100 segment.bytes 10", now: "retention.bytes 100 segment.bytes 500",
			earliest: 5, period: Day, rate: 1, current: 40,
		},
		"a current rate below a brief one": {
			was: "retention.ms 100000 segment.bytes 50", now: "retention.ms 100000 segment.bytes 50",
			period: time.Minute, rate: 5, current: 1,
		},
	} {
		usedInAYear := func(current Rate) int64 {
			measure := func(p *Partition) {
				p.Offsets.Earliest, p.TrafficPeriod = test.earliest, test.period
				p.WriteRate, p.CurrentWriteRate = KnownRate(test.rate), current
			}
			live := withFree600(writtenTopic("a", test.was, measure), writtenTopic("b", test.was, measure))
			planned := withFree600(writtenTopic("a", test.now, measure), writtenTopic("b", test.now, measure))
			return NewDiskForecast(live, planned, nil).Broker(1).UsedAt(ForecastPeriod)
		}
		if with, without := usedInAYear(KnownRate(test.current)), usedInAYear(unmeasured); with < without {
			t.Errorf("%s: the disk needs %d bytes with the current rate, but %d without it", name, with, without)
		}
	}
}

func TestOneLogDirFillsWhileItsBrokerHasSpace(t *testing.T) {
	s := withFree600(writtenTopic("a", "retention.bytes 900 segment.bytes 10", func(p *Partition) { p.LogDirs = ReplicaDirs{{Broker: 1, Path: "/a"}} }))
	s.Brokers[0].LogDirs = append(s.Brokers[0].LogDirs, LogDir{Path: "/b", Total: KnownSize(1000), Usable: KnownSize(1000)})
	f := NewDiskForecast(s, s, nil)
	got := [3]int64{f.LogDir(1, "/a").Lacking(), f.LogDir(1, "/b").Lacking(), f.Broker(1).Lacking()}
	if want := [3]int64{210, 0, 0}; got != want {
		t.Errorf("/a, /b and the broker lack %v bytes, want %v", got, want)
	}
}

func TestADeclaredCapacityCountsOnlyIfNoneIsReported(t *testing.T) {
	s := withFree600(writtenTopic("a", "", nil))
	percent := func() *float64 {
		return NewDiskForecast(s, s, func(BrokerID) int64 { return 5000 }).Broker(1).UsedPercent()
	}
	if got := *percent(); got != 40 {
		t.Errorf("reported use = %g %%, want 40", got)
	}
	s.Brokers[0].LogDirs = []LogDir{{}}
	if got := *percent(); got != 2 {
		t.Errorf("use of the declared disk = %g %%, want 2", got)
	}
	s.Topics[0].Partitions[0].Size = Size{}
	if got := percent(); got != nil {
		t.Errorf("use with an unknown size = %g %%, want unknown", *got)
	}
}
