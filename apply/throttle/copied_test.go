package throttle

import (
	"math"
	"testing"

	"ballast/state"
)

var unlimited = math.Inf(1)

func expectNear(t *testing.T, what string, got, want float64) {
	t.Helper()
	if isNear := got == want || math.Abs(got/want-1) < 1e-6; !isNear {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// copiedAt is the measurement of a copy from broker 1 to broker 2.
func copiedAt(second int, bytes int64) Copied {
	return Copied{At: at(second), Received: map[state.BrokerID]int64{2: bytes}, Sent: map[state.BrokerID]int64{1: bytes}}
}

// ratesAfter takes the megabytes that broker 1 has sent to broker 2 in each second since the start.
func ratesAfter(megabytes ...int64) *Rates {
	r := NewRates(500*mb, true)
	total := int64(7 * mb)
	r.NoteCopied(copiedAt(0, total))
	for i, n := range megabytes {
		total += n * mb
		r.NoteCopied(copiedAt(i+1, total))
	}
	return r
}

func TestTheAchievedRateIsTheHighestOfTheLastSeconds(t *testing.T) {
	const tenMB = achievedMargin * 10 * mb
	for name, c := range map[string]struct {
		megabytes []int64
		want      float64
	}{
		"one measurement":   {nil, unlimited},
		"two measurements":  {[]int64{10}, tenMB},
		"a rising rate":     {[]int64{0, 0, 10}, tenMB},
		"a recent burst":    {[]int64{50, 0, 0, 0, 0}, tenMB},
		"an earlier burst":  {[]int64{50, 0, 0, 0, 0, 0}, minRate},
		"nothing was moved": {[]int64{0, 0}, minRate},
	} {
		r := ratesAfter(c.megabytes...)
		expectNear(t, name+", the sender", r.achieved(1), c.want)
		expectNear(t, name+", the receiver", r.achieved(2), c.want)
	}
}

func TestRareMeasurementsStillGiveARate(t *testing.T) {
	r := ratesAfter(900)
	r.NoteCopied(copiedAt(30, 1000*mb))
	r.NoteCopied(copiedAt(60, 1300*mb))
	expectNear(t, "rate", r.achieved(2), achievedMargin*10*mb)
}

func TestAMissingAnswerCountsForOneQuotaWindow(t *testing.T) {
	r := NewRates(500*mb, true)
	r.NoteCopied(Copied{At: start, Unknown: []state.BrokerID{2}})
	r.NoteCopied(Copied{At: at(1)})
	r.NoteCopied(Copied{At: start.Add(quotaWindow)})
	expectNear(t, "within it", r.achieved(2), unlimited)
	expectNear(t, "another broker", r.achieved(1), minRate)
	r.NoteCopied(Copied{At: at(1).Add(quotaWindow)})
	expectNear(t, "after it", r.achieved(2), minRate)
}

func TestAReceiverCanMakeUpForLittleOfWhatItLeftUnused(t *testing.T) {
	const credit = creditSeconds * 10
	for name, c := range map[string]struct {
		megabytes []int64
		second    int
		want      float64 // MB/s, without live writes
	}{
		"just measured":                {[]int64{4, 4}, 2, (8 + credit) / 3},
		"measured a second ago":        {[]int64{4, 4}, 3, (8 + 10 + credit) / 4},
		"measured later in the round":  {[]int64{4, 4}, 1, (8 + credit) / 2},
		"since the first byte":         {[]int64{0, 4}, 2, (4 + credit) / 2},
		"only within the quota window": {[]int64{99, 9, 0, 0, 0, 0, 0, 0, 0, 0, 4}, 11, (13 + credit) / 11},
		"no bytes yet":                 {[]int64{0, 0}, 2, unlimited},
	} {
		r := ratesAfter(c.megabytes...)
		r.hasCut = true
		expectNear(t, name, r.highestThrottle(at(c.second), 2, demand{backlog: 10 * mb, live: mb}), c.want*mb+mb)
	}
}

func TestAReceiverIsOnlyKeptFromMakingUpOnceWritesHaveWaited(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*Rates)
		limited bool
	}{
		"no delay":        {func(*Rates) {}, false},
		"some delay":      {func(r *Rates) { r.broker(2).strain = steadyStrain }, true},
		"a cut elsewhere": {func(r *Rates) { r.cut(start, r.broker(3), mb) }, true},
		"unknown bytes": {func(r *Rates) {
			r.hasCut = true
			r.copied[1].Unknown = []state.BrokerID{2}
		}, false},
	} {
		r := ratesAfter(4, 4)
		c.change(r)
		if got := r.highestThrottle(at(2), 2, demand{backlog: 10 * mb}); got < unlimited != c.limited {
			t.Errorf("%s: %v", name, got)
		}
	}
}
