package throttle

import (
	"math"
	"testing"
	"time"

	"ballast/apply/delay"
	"ballast/state"
)

// ago returns a time before the start.
func ago(d time.Duration) time.Time { return start.Add(-d) }

func TestAPauseLastsUntilTheQueuesHaveDrained(t *testing.T) {
	for name, c := range map[string]struct {
		before       broker
		delay        int
		high, paused bool
	}{
		"at the limit":       {broker{highAt: start}, 110, false, false},
		"above it":           {broker{}, 111, true, true},
		"still near it":      {broker{paused: true, highAt: ago(longestDrain - 1)}, 81, false, true},
		"near it for long":   {broker{paused: true, highAt: ago(longestDrain)}, 81, false, false},
		"at the steady part": {broker{paused: true, highAt: start}, 10 + 100*steadyStrain, false, false},
	} {
		if high := c.before.noteDelay(start, delayOf(c.delay)); high != c.high || c.before.paused != c.paused {
			t.Errorf("%s: high %t, paused %t", name, high, c.before.paused)
		}
	}
}

func TestTheStrainApproachesTheUsedPartOfTheAllowedDelay(t *testing.T) {
	for reading, want := range map[delay.Reading]float64{{}: 0, delayOf(5): 0, delayOf(35): 0.25, delayOf(900): 1} {
		b := broker{strain: 0.5}
		b.noteDelay(start, reading)
		if off := math.Abs(b.strain - want); off == 0 || off >= math.Abs(0.5-want) {
			t.Errorf("after one %v: %v", reading, b.strain)
		}
		for range 50 {
			b.noteDelay(start, reading)
		}
		expectNear(t, "in the end", 1+b.strain, 1+want)
	}
}

func TestHowDeepACutIs(t *testing.T) {
	const rate, used, achieved = 40 * mb, 20 * mb, achievedMargin * 10 * mb
	for name, c := range map[string]struct {
		change        func(*broker)
		delay         int
		tooHigh, rate float64
	}{
		"the first one":           {func(*broker) {}, 200, achieved, cutFactor * achieved},
		"of a burst":              {func(b *broker) { b.used = mb }, 200, mb, cutFactor * mb},
		"before the rate shows":   {func(b *broker) { b.runsSince = ago(showsAfter - 1) }, 200, used, cutFactor * used},
		"in the first round":      {func(b *broker) { b.runsSince = time.Time{} }, 200, used, cutFactor * used},
		"during a pause":          {func(b *broker) { b.paused = true }, 200, used, cutFactor * used},
		"without copies":          {func(b *broker) { b.used = 0 }, 200, 0, rate},
		"right after a cut":       {func(b *broker) { b.cutAt = ago(cutEvery - 1) }, 200, 0, rate},
		"the delay is back":       {func(b *broker) { b.cutAt = ago(cutEvery) }, 200, used, deepCutFactor * used},
		"before the copies react": {func(b *broker) { b.cutAt, b.rate = ago(cutEvery), mb }, 200, mb, deepCutFactor * mb},
		"a window after a cut":    {func(b *broker) { b.cutAt = ago(quotaWindow) }, 200, achieved, cutFactor * achieved},
		"a stall":                 {func(b *broker) { b.cutAt, b.paused = ago(cutEvery), true }, 200, 0, deepCutFactor * rate},
		"queues drain slowly":     {func(b *broker) { b.cutAt, b.paused = ago(cutEvery), true }, 100, used, deepCutFactor * used},
	} {
		r := ratesAfter(10, 10)
		b := r.broker(2)
		*b = broker{rate: rate, used: used, runsSince: ago(showsAfter), highAt: start}
		c.change(b)
		r.Steer(start, map[state.BrokerID]delay.Reading{2: delayOf(c.delay)})
		expectNear(t, name+", too high", b.tooHigh, c.tooHigh)
		expectNear(t, name+", rate", b.rate, c.rate)
	}
}

func TestAnIdleTimeDoesNotCountAsASlowCopy(t *testing.T) {
	r := ratesAfter(0, 0)
	r.broker(2).runsSince = ago(time.Hour)
	r.Steer(start, nil)
	r.Throttles(at(1), []*Copy{copyOf(0, 1, 2)})
	r.Steer(at(1), map[state.BrokerID]delay.Reading{2: delayOf(200)})
	expectNear(t, "rate", float64(r.Of(2)), cutFactor*500*mb)
}

func TestABrokerRemembersItsCuts(t *testing.T) {
	r := NewRates(500*mb, true)
	b := broker{waitsForPeer: true}
	for i, rate := range []float64{9 * mb, 1} {
		b.noteTooHigh(rate)
		r.cut(at(i), &b, rate)
	}
	if want := (broker{rate: minRate, tooHigh: 1, best: 9 * mb, firstCut: at(0), cutAt: at(1)}); b != want {
		t.Errorf("%+v", b)
	}
}

func TestARateFollowsADelayWithinItsLimit(t *testing.T) {
	const rate, grown, strained = 10 * mb, 10 * mb * (1 + fastestGrowth), 1.25 * steadyStrain
	eased := math.Exp(-easing / 4) // per second
	for name, c := range map[string]struct {
		change                 func(*broker)
		strain, achieved, want float64
	}{
		"no strain":                   {nil, 0, unlimited, grown},
		"half of the steady strain":   {nil, steadyStrain / 2, unlimited, rate * (1 + fastestGrowth/4)},
		"the steady strain":           {nil, steadyStrain, mb, rate},
		"not far beyond the achieved": {nil, 0, 1.2 * rate / mostUnused, 1.2 * rate},
		"less far under strain":       {nil, steadyStrain / 4, 6 * mb, 12 * mb},
		"a slow copy lowers nothing":  {nil, 0, minRate, rate},
		"half of it is in use":        {func(b *broker) { b.used = rate / 2 }, 0, unlimited, grown},
		"less is in use":              {func(b *broker) { b.used = rate/2 - 1 }, 0, unlimited, rate},
		"the first reading":           {func(b *broker) { b.adjustedAt = time.Time{} }, 0, unlimited, rate},
		"it has just changed":         {func(b *broker) { b.adjustedAt = ago(changeEvery - 1) }, 0, unlimited, rate},
		"it reaches the ceiling":      {func(b *broker) { b.rate, b.used = 500*mb, 500*mb }, steadyStrain, unlimited, unlimited},
		"too much strain":             {nil, strained, unlimited, rate * eased},
		"it falls from the achieved":  {nil, strained, mb, mb * eased},
		"it falls from the ceiling":   {func(b *broker) { b.rate = unlimited }, strained, unlimited, 500 * mb * eased},
		"it falls to the lowest rate": {nil, strained, minRate, minRate},
		"a gap counts as two seconds": {func(b *broker) { b.adjustedAt = ago(time.Hour) }, strained, unlimited, rate * eased * eased},
		"it never falls abruptly":     {func(b *broker) { b.cutAt, b.best = start, 9*rate }, 1, unlimited, rate * eased * eased},
	} {
		b := &broker{rate: rate, used: rate, strain: c.strain, adjustedAt: ago(changeEvery)}
		if c.change != nil {
			c.change(b)
		}
		r := NewRates(500*mb, true)
		r.adjust(start, b, c.achieved)
		expectNear(t, name, b.rate, c.want)
		r.adjust(start, b, c.achieved)
		expectNear(t, name+", again at once", b.rate, c.want)
	}
}

func TestOnlyACalmBrokerWithAnUnusedRateWaitsForItsPeer(t *testing.T) {
	for before, want := range map[broker]bool{
		{used: mb}:                           true,
		{used: 9 * mb}:                       false,
		{used: mb, strain: steadyStrain / 2}: false,
		{used: mb, strain: steadyStrain / 3}: true,
	} {
		r := NewRates(500*mb, true)
		b := r.broker(2)
		*b = before
		b.rate, b.adjustedAt = 10*mb, ago(changeEvery)
		r.adjust(start, b, unlimited)
		if r.Throttles(start, []*Copy{copyOf(0, 1, 2)}); b.waitsForPeer != want {
			t.Errorf("with %v in use and a strain of %v: %t", before.used, before.strain, !want)
		}
		if r.Throttles(start, nil); b.waitsForPeer {
			t.Error("it waits without a copy")
		}
	}
}

func TestTheSteadyStrainIsLowerWhileABrokerSparesLessThanItCould(t *testing.T) {
	for name, c := range map[string]struct {
		broker
		part float64
	}{
		"as much as ever":  {broker{rate: 8, tooHigh: 10, cutAt: start}, 1},
		"less":             {broker{rate: 4, tooHigh: 8, cutAt: start}, 0.8},
		"it has recovered": {broker{rate: 9, tooHigh: 6, cutAt: start}, 0.9},
		"more than ever":   {broker{rate: 20, tooHigh: 10, cutAt: start}, 1},
		"far less":         {broker{rate: 1, tooHigh: 2, cutAt: start}, 0.5},
		"long after a cut": {broker{rate: 1, tooHigh: 2, cutAt: ago(waryFor)}, 1},
	} {
		c.best = 10
		expectNear(t, name, c.steadyStrain(start), c.part*steadyStrain)
	}
}

func TestARateGrowsSlowestNearTheOneThatWasTooHigh(t *testing.T) {
	for name, c := range map[string]struct {
		rate, spare      float64
		sinceCut, passed time.Duration
		want             float64
	}{
		"far below":         {5, 1, 0, time.Second, approach / 2},
		"at it":             {10, 1, 0, time.Second, approach * leastDistance},
		"above":             {15, 1, 0, time.Second, approach / 2},
		"far above":         {900, 1, 0, time.Second, fastestGrowth},
		"under strain":      {5, 0.5, 0, time.Second, approach / 4},
		"in two seconds":    {5, 1, 0, 2 * time.Second, approach},
		"later in the run":  {5, 1, calmEvery, time.Second, approach / 4},
		"in a run of weeks": {5, 1, 999 * time.Hour, time.Second, approach / 2 / calmest},
	} {
		b := broker{rate: c.rate, tooHigh: 10, firstCut: ago(c.sinceCut)}
		expectNear(t, name, b.growth(start, c.spare, c.passed), c.want)
	}
}

func TestOnlyABrokerThatTheGateLimitsGetsASingleCopy(t *testing.T) {
	for b, want := range map[broker]float64{
		{rate: 5 * mb}:                     5 * mb,
		{rate: 50 * mb}:                    achievedMargin * 10 * mb,
		{rate: 500 * mb}:                   0,
		{rate: 5 * mb, waitsForPeer: true}: 0,
	} {
		r := ratesAfter(10)
		r.brokers[2] = &b
		expectNear(t, "rate", float64(r.SingleCopyRate(2)), want)
	}
}
