package throttle

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"ballast/apply/temporary"
	"ballast/state"
)

func TestWhatAThrottleHasRoomFor(t *testing.T) {
	type values = map[temporary.Key]int64
	leaderless := copyOf(1, state.NoLeader, 2)
	leaderless.Sources = nil
	busy := copyOf(0, 1, 2, 3)
	busy.WriteRate, busy.Followers = mb, 1
	for name, c := range map[string]struct {
		change func(*Rates)
		copies []*Copy
		want   values
	}{
		"a ceiling below the lowest rate": {func(r *Rates) { r.SetCeiling(10) }, []*Copy{copyOf(0, 1, 2, 3)},
			values{sending(1): 10, receiving(2): 10, receiving(3): 10}},
		"a copy without a leader has no share": {func(*Rates) {}, []*Copy{leaderless},
			values{receiving(2): minRate}},
		"senders share a receiver": {func(*Rates) {}, []*Copy{copyOf(0, 1, 3), copyOf(1, 2, 3)},
			values{sending(1): 40 * mb, sending(2): 40 * mb, receiving(3): 40 * mb}},
		"no slack while the gate limits": {func(r *Rates) { r.broker(1).rate = 10 * mb }, []*Copy{copyOf(0, 1, 2, 3)},
			values{sending(1): 10 * mb, receiving(2): 5 * mb, receiving(3): 5 * mb}},
		"a paused sender leaves the others their share": {func(r *Rates) {
			r.Throttles(ago(time.Hour), []*Copy{copyOf(0, 1, 4)})
			r.broker(1).paused = true
		}, []*Copy{copyOf(0, 1, 3), copyOf(1, 2, 3)},
			values{sending(1): minRate, sending(2): 40 * mb, receiving(3): receiverSlack * 20 * mb}},
		"live writes for each follower and partition": {func(*Rates) {}, []*Copy{busy, busy},
			values{sending(1): 46 * mb, receiving(2): receiverSlack*20*mb + 2*mb, receiving(3): receiverSlack*20*mb + 2*mb}},
		"an earlier run only lowers rates": {func(r *Rates) { r.Inherit(values{sending(1): 90 * mb, receiving(2): mb}) }, []*Copy{copyOf(0, 1, 2)},
			values{sending(1): 40 * mb, receiving(2): mb}},
	} {
		r := NewRates(40*mb, true)
		c.change(r)
		if got := r.Throttles(start, c.copies); !maps.Equal(got, c.want) {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestANewCeilingAndASlowStartHoldAtOnce(t *testing.T) {
	for want, change := range map[int64]func(*Rates){
		80 * mb:   func(r *Rates) { r.SetCeiling(80 * mb) },
		20 * mb:   func(r *Rates) { r.SetCeiling(20 * mb) },
		firstRate: (*Rates).StartSlowly,
	} {
		r := NewRates(40*mb, true)
		r.Inherit(map[temporary.Key]int64{receiving(2): mb})
		copies := []*Copy{copyOf(0, 1, 2)}
		r.Throttles(start, copies)
		change(r)
		if got := r.Throttles(start, copies); got[sending(1)] != want || got[receiving(2)] != want {
			t.Errorf("%v, want %d", got, want)
		}
	}
}

func TestOnlyAReceiverRisesGraduallyAndOnlyNearALimitOfTheGate(t *testing.T) {
	for after, gradual := range map[time.Duration]bool{quotaWindow / 2: true, quotaWindow: false} {
		r := NewRates(40*mb, true)
		copies := []*Copy{copyOf(0, 1, 2)}
		r.broker(1).rate = mb
		r.Throttles(start, copies)
		r.broker(1).rate = unlimited
		if got := r.Throttles(start.Add(after), copies); got[sending(1)] != 40*mb || got[receiving(2)] < 40*mb != gradual {
			t.Errorf("after %s: %v", after, got)
		}
	}
}

func TestAThrottleForgetsTheTimeWithoutCopies(t *testing.T) {
	r := NewRates(40*mb, false)
	r.Throttles(start, []*Copy{copyOf(0, 1, 2)})
	r.Throttles(at(1), nil)
	if got := r.Throttles(at(60), []*Copy{copyOf(1, 1, 2, 3)})[receiving(2)]; got != 20*mb {
		t.Error(got)
	}
}

func TestWhatLimitsTheCopies(t *testing.T) {
	for b, want := range map[broker]string{
		{rate: 40 * mb, used: 40 * mb}:                       "ceiling []",
		{rate: 10 * mb, used: 8 * mb, cutAt: start}:          "ceiling []",
		{rate: 10 * mb, used: 9 * mb}:                        "slow_start []",
		{rate: 10 * mb, used: 10 * mb, cutAt: start}:         "producers [2]",
		{rate: 10 * mb, used: 10 * mb, strain: steadyStrain}: "producers [2]",
	} {
		r := NewRates(40*mb, true)
		r.brokers[2] = &b
		if limit, slowed := r.Limit(); fmt.Sprintf("%s %v", limit, slowed) != want || r.Gated() != (limit != ByCeiling) {
			t.Errorf("%s %v, gated %t, want %s", limit, slowed, r.Gated(), want)
		}
	}
}

func TestACopyIsListedOnlyIfBothOfItsListsHaveRoom(t *testing.T) {
	for _, full := range []string{state.FollowerList, state.LeaderList} {
		lists, listed := Lists([]*Copy{copyOf(0, 1, 2)}, true, func(key temporary.Key) int {
			if key.Name == full {
				return 0
			}
			return 100
		})
		if len(lists)+len(listed) > 0 {
			t.Errorf("with a full %s: %v", full, lists)
		}
	}
}

func TestAFullListDoesNotKeepOtherTopicsOut(t *testing.T) {
	other := copyOf(0, 1, 2)
	other.Topic = "payments"
	_, listed := Lists([]*Copy{copyOf(0, 1, 2, 3), other}, false, func(temporary.Key) int { return len("0:2,") })
	if len(listed) != 1 || listed[0] != other {
		t.Error(listed)
	}
}

func TestAReceiverUsesItsRateWithAllOfItsSenders(t *testing.T) {
	r := NewRates(40*mb, true)
	r.broker(3).rate = 10 * mb
	if r.Throttles(start, []*Copy{copyOf(0, 1, 3), copyOf(1, 2, 3)}); !r.Gated() {
		t.Errorf("it uses %v", r.broker(3).used)
	}
}
