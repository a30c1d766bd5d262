package throttle

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"ballast/apply/delay"
	"ballast/apply/temporary"
	"ballast/state"
)

const mb = 1_000_000

var start = time.Unix(1e9, 0)

func at(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }

func copyOf(partition int32, from state.BrokerID, to ...state.BrokerID) *Copy {
	tp := state.TopicPartition{Topic: "orders", Partition: partition}
	return &Copy{TopicPartition: tp, Leader: from, Sources: []state.BrokerID{from}, Receivers: to}
}

func receiving(id state.BrokerID) temporary.Key { return temporary.BrokerKey(id, state.FollowerRate) }
func sending(id state.BrokerID) temporary.Key   { return temporary.BrokerKey(id, state.LeaderRate) }

// delayOf returns a reading of a broker whose limit is 110 ms.
func delayOf(milliseconds int) delay.Reading {
	const ms = time.Millisecond
	return delay.Reading{Delay: time.Duration(milliseconds) * ms, Before: 10 * ms, Limit: 110 * ms}
}

func TestListsHaveTheCopiesThatFit(t *testing.T) {
	copies := []*Copy{copyOf(7, 1, 2, 3), copyOf(5, 4, 2), copyOf(6, 1, 2)}
	lists, listed := Lists(copies, true, func(temporary.Key) int { return len("5:2,7:2,7:3,") })
	want := map[temporary.Key]string{
		temporary.TopicKey("orders", state.FollowerList): "5:2,7:2,7:3",
		temporary.TopicKey("orders", state.LeaderList):   "5:4,7:1",
	}
	if !maps.Equal(lists, want) || len(listed) != 2 {
		t.Errorf("%v, %d copies", lists, len(listed))
	}
}

func TestAListNeverExceedsItsCapacity(t *testing.T) {
	copies := []*Copy{copyOf(7, 1, 2, 3), copyOf(5, 4, 2), copyOf(6, 1, 2)}
	for capacity := range 20 {
		lists, _ := Lists(copies, true, func(temporary.Key) int { return capacity })
		for _, list := range lists {
			if len(list) > capacity {
				t.Errorf("%q has more than %d bytes", list, capacity)
			}
		}
	}
}

func TestRatesFollowTheCopiesThatRun(t *testing.T) {
	busy := copyOf(0, 1, 2)
	busy.WriteRate, busy.Followers, busy.Sources = 30*mb, 2, []state.BrokerID{1, 5}
	stalled := copyOf(1, 1, 3)
	stalled.Stalled = stalled.Receivers
	for name, c := range map[string]struct {
		bothSides bool
		copies    []*Copy
		want      map[temporary.Key]int64
	}{
		"one receiver gets all": {true, []*Copy{copyOf(0, 1, 2)},
			map[temporary.Key]int64{sending(1): 40 * mb, receiving(2): 40 * mb}},
		"receivers share a sender": {false, []*Copy{copyOf(0, 1, 2), copyOf(1, 1, 2), copyOf(2, 1, 3)},
			map[temporary.Key]int64{receiving(2): 20 * mb, receiving(3): 20 * mb}},
		"a throttled sender leaves them slack": {true, []*Copy{copyOf(0, 1, 2, 3)},
			map[temporary.Key]int64{sending(1): 40 * mb, receiving(2): 25 * mb, receiving(3): 25 * mb}},
		"a stalled copy has no share": {false, []*Copy{copyOf(0, 1, 2), stalled},
			map[temporary.Key]int64{receiving(2): 40 * mb, receiving(3): minRate}},
		"live writes come on top": {true, []*Copy{busy},
			map[temporary.Key]int64{sending(1): 130 * mb, sending(5): 40 * mb, receiving(2): 70 * mb}},
	} {
		if got := NewRates(40*mb, c.bothSides).Throttles(start, c.copies); !maps.Equal(got, c.want) {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// link is a broker that receives a copy, with a quota as Kafka has it. Its producers wait if
// the copy takes more than the spare bandwidth.
type link struct {
	*Rates
	spare, speed float64
	queued       float64 // seconds of writes that wait
	calmDelay    int     // milliseconds, without a queue
	second       int
	window       []float64 // the bytes of the last seconds
	total        int64
	value        int64
	writes       int
}

func newLink(spare float64) *link {
	l := &link{Rates: NewRates(500*mb, true), spare: spare, speed: 2 * spare, calmDelay: 10}
	l.StartSlowly()
	return l
}

// run lets time pass. It returns the mean rate, and for how many seconds producers suffered.
func (l *link) run(seconds int) (rate float64, suffered int) {
	for range seconds {
		value := l.Throttles(at(l.second), []*Copy{copyOf(0, 1, 2)})[receiving(2)]
		if value != l.value {
			l.writes++
		}
		l.value = value
		l.window = l.window[max(len(l.window)-10, 0):]
		allowed := float64(value) * float64(len(l.window)+1)
		for _, bytes := range l.window {
			allowed -= bytes
		}
		bytes := min(max(allowed, 0), l.speed)
		l.window = append(l.window, bytes)
		l.total += int64(bytes)
		rate += bytes / float64(seconds)
		l.second++
		queued := l.queued
		l.queued = min(max(queued+bytes/l.spare-1, 0), 1)
		reading := delayOf(l.calmDelay + int(1000*min(queued, l.queued))) // the probe repeats a high reading
		if reading.Delay > reading.Limit {
			suffered++
		}
		l.NoteCopied(Copied{At: at(l.second), Received: map[state.BrokerID]int64{2: l.total}, Sent: map[state.BrokerID]int64{1: l.total}})
		l.Steer(at(l.second), map[state.BrokerID]delay.Reading{2: reading})
	}
	return rate, suffered
}

func TestTheGateFindsWhatALinkCanSpare(t *testing.T) {
	for _, spare := range []float64{5 * mb, 30 * mb, 200 * mb} {
		t.Run(fmt.Sprint(spare/mb), func(t *testing.T) {
			l := newLink(spare)
			l.run(120)
			l.writes = 0
			if rate, suffered := l.run(3600); rate < 0.7*spare || suffered > 3600/10 || l.writes > 3600/2 {
				t.Errorf("in an hour: %.1f MB/s, %d s of delays, %d writes", rate/mb, suffered, l.writes)
			}
			if limit, brokers := l.Limit(); limit != ByProducers || fmt.Sprint(brokers) != "[2]" {
				t.Errorf("limited by %s %v", limit, brokers)
			}

			l.spare = spare / 2
			l.run(15)
			if _, suffered := l.run(60); suffered > 15 {
				t.Errorf("with half of the room, producers suffer for %d s of 60", suffered)
			}

			l.spare, l.speed = 1000*mb, 1000*mb
			l.run(180)
			if limit, _ := l.Limit(); limit != ByCeiling || l.value < 490*mb || l.value > 500*mb {
				t.Errorf("with room to spare: %d, limited by %s", l.value, limit)
			}
		})
	}
}

func TestASlowStartReachesTheCeilingInSeconds(t *testing.T) {
	l := newLink(1000 * mb)
	l.run(1)
	if limit, _ := l.Limit(); limit != BySlowStart || l.value > 4*mb {
		t.Errorf("at first: %d, limited by %s", l.value, limit)
	}
	l.run(14)
	if rate, _ := l.run(10); rate < 450*mb || rate > 550*mb {
		t.Errorf("%.0f MB/s", rate/mb)
	}
}

func TestProducersThatAlwaysWaitLeaveTheLowestRate(t *testing.T) {
	l := newLink(mb / 10)
	l.speed = 100 * mb
	l.run(60)
	if rate, _ := l.run(110); rate < 0.9*minRate || rate > 1.1*minRate {
		t.Errorf("%.2f MB/s", rate/mb)
	}
}

func TestAHighDelayPausesTheCopiesAndCutsTheAchievedRate(t *testing.T) {
	r := NewRates(500*mb, true)
	copies := []*Copy{copyOf(0, 1, 2), copyOf(1, 3, 4), copyOf(2, 2, 5)}
	copies[0].WriteRate = mb
	r.Throttles(start, copies)
	r.Steer(start, nil)
	r.NoteCopied(Copied{At: start})
	r.NoteCopied(Copied{At: at(3), Received: map[state.BrokerID]int64{2: 30 * mb}})
	for _, c := range []struct {
		second, delay int
		rate          int64
		paused        bool
	}{{3, 120, 8_800_000, true}, {4, 900, 8_800_000, true}, {5, 115, 4_400_000, true}, {6, 90, 4_400_000, true}, {11, 90, 0, false}} {
		r.Steer(at(c.second), map[state.BrokerID]delay.Reading{2: delayOf(c.delay), 4: delayOf(10)})
		values := r.Throttles(at(c.second), copies)
		// A paused throttle still lets the copy end, in case the run is killed.
		paused := values[receiving(2)] == minRate+mb && values[sending(2)] == minRate && values[receiving(5)] == minRate
		if (c.paused && r.Of(2) != c.rate) || paused != c.paused || values[receiving(4)] < 400*mb {
			t.Errorf("after %d s, at %d ms: rate %d, throttles %v", c.second, c.delay, r.Of(2), values)
		}
	}
}

func TestAPauseBeginsEvenIfTheThrottleHasJustChanged(t *testing.T) {
	r := NewRates(500*mb, true)
	copies := []*Copy{copyOf(0, 1, 2)}
	r.Throttles(start, copies)
	soon := start.Add(changeEvery / 2)
	r.Steer(soon, map[state.BrokerID]delay.Reading{2: delayOf(120)})
	if got := r.Throttles(soon, copies)[receiving(2)]; got != minRate {
		t.Error(got)
	}
}

func TestASignalDuringAPauseLeavesAThrottleWithWhichTheCopyEnds(t *testing.T) {
	r := NewRates(40*mb, true)
	copies := []*Copy{copyOf(0, 1, 2)}
	r.broker(1).paused = true
	r.SetCeiling(80 * mb)
	if values := r.Throttles(start, copies); values[sending(1)] != minRate || values[receiving(2)] != minRate {
		t.Error(values)
	}
}

func TestACutIgnoresTheAchievedRateOfACopyThatHasJustBegun(t *testing.T) {
	r := NewRates(500*mb, true)
	r.StartSlowly()
	r.NoteCopied(Copied{At: start})
	r.NoteCopied(Copied{At: at(1)})
	r.Throttles(at(1), []*Copy{copyOf(0, 1, 2)})
	r.Steer(at(1), map[state.BrokerID]delay.Reading{2: delayOf(120)})
	if r.Of(2) != cutFactor*firstRate {
		t.Error(r.Of(2))
	}
}

func TestABrokerThatCanSpareLessThanBeforeAimsAtALowerDelay(t *testing.T) {
	for name, c := range map[string]struct {
		delays []int // two seconds apart
		grows  bool
	}{
		"one stall":                {[]int{900, 900, 900}, true},
		"delays that come back":    {[]int{200, 200, 50, 200}, false},
		"queues that drain slowly": {[]int{200, 100, 100}, false},
	} {
		r := NewRates(500*mb, true)
		r.Throttles(start, []*Copy{copyOf(0, 1, 2)})
		for i, ms := range c.delays {
			r.Steer(at(2*i), map[state.BrokerID]delay.Reading{2: delayOf(ms)})
		}
		afterCuts := r.Of(2)
		for second := range 20 {
			r.Steer(at(10+second), map[state.BrokerID]delay.Reading{2: delayOf(60)})
		}
		if r.Of(2) > afterCuts != c.grows {
			t.Errorf("after %s, the rate goes from %d to %d", name, afterCuts, r.Of(2))
		}
	}
}

func TestASlowCopyNeitherRaisesItsRateNorSavesUpABurst(t *testing.T) {
	l := newLink(1000 * mb)
	l.speed, l.calmDelay = 10*mb, 50
	l.run(60)
	l.speed = 1000 * mb
	if rate, _ := l.run(1); rate > 40*mb || l.SingleCopyRate(2) == 0 {
		t.Errorf("%.0f MB/s in the first second of a faster copy", rate/mb)
	}
}

func TestARateGrowsIfItsCopiesCannotBeMeasured(t *testing.T) {
	r := NewRates(50*mb, true)
	r.StartSlowly()
	for second := range 15 {
		r.Throttles(at(second), []*Copy{copyOf(0, 1, 2)})
		r.NoteCopied(Copied{At: at(second), Unknown: []state.BrokerID{1, 2}})
		r.Steer(at(second), nil)
	}
	if r.Of(1) != 50*mb || r.Of(2) != 50*mb || r.SingleCopyRate(2) > 0 {
		t.Errorf("%d and %d", r.Of(1), r.Of(2))
	}
}

func TestABrokerThatWaitsForItsPeerGetsAnotherCopy(t *testing.T) {
	r := NewRates(500*mb, true)
	r.StartSlowly()
	for second := range 10 {
		r.Throttles(at(second), []*Copy{copyOf(0, 1, 2)})
		r.Steer(at(second), map[state.BrokerID]delay.Reading{2: delayOf(80)})
	}
	if sender, receiver, idle := r.SingleCopyRate(1), r.SingleCopyRate(2), r.SingleCopyRate(3); sender > 0 || receiver == 0 || idle == 0 {
		t.Errorf("the sender: %d; the slow receiver: %d; an idle broker: %d", sender, receiver, idle)
	}
}

func TestOnlyARateInUseWithLittleDelayGrows(t *testing.T) {
	r := NewRates(500*mb, true)
	r.StartSlowly()
	for second := range 30 {
		r.Throttles(at(second), []*Copy{copyOf(0, 1, 2)})
		r.Steer(at(second), map[state.BrokerID]delay.Reading{2: delayOf(80)})
	}
	if receiver, sender := r.Of(2), r.Of(1); receiver > 2*firstRate || sender > 4*receiver {
		t.Errorf("the receiver has %d, and the sender %d", receiver, sender)
	}
	if limit, _ := r.Limit(); limit != ByProducers {
		t.Errorf("limited by %s", limit)
	}
}

func TestTheReportWeighsDelaysByTheirTime(t *testing.T) {
	r := Report{Before: 0.01}
	r.Add(20*time.Millisecond, 30*time.Second, nil)
	r.Add(420*time.Millisecond, 10*time.Second, []state.BrokerID{4})
	want := "Write delay: 10 ms before the copies, 120 ms on average during them, and 420 ms at worst. " +
		"Copies were slowed for the producers of broker 4, 25 % of the time."
	if r.String() != want {
		t.Error(r.String())
	}
}
