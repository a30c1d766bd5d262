package throttle

import (
	"testing"
	"time"
)

// steadyWindow has had the same demand for a long time.
func steadyWindow(backlog float64) *window {
	w := &window{}
	w.throttle(ago(time.Hour), demand{backlog: backlog}, true)
	return w
}

func TestAThrottleFollowsTheMeanDemandOfTheQuotaWindow(t *testing.T) {
	falling, rising := steadyWindow(22*mb), steadyWindow(11*mb)
	for second := range 15 {
		passed := float64(min(second+1, 11)) * mb
		expectNear(t, "falling", float64(falling.throttle(at(second), demand{backlog: 11 * mb}, true)), 22*mb-passed)
		expectNear(t, "rising", float64(rising.steadyThrottle(at(second), demand{backlog: 22 * mb}, unlimited)), 11*mb+passed)
	}
	if len(falling.past) != 1 {
		t.Errorf("it keeps %d steps", len(falling.past))
	}
}

func TestAThrottleIsOnlyWrittenIfThatMatters(t *testing.T) {
	const before = 110 * mb
	for name, c := range map[string]struct {
		demand
		exact bool
		want  float64
	}{
		"a small rise":              {demand{backlog: before * (1 + fineTolerance/2)}, true, before},
		"a rise, at once":           {demand{backlog: 120 * mb}, false, 120 * mb},
		"live writes of a slow one": {demand{backlog: mb, live: before}, false, before + mb},
		"a fall, exactly":           {demand{backlog: 55 * mb}, true, 105 * mb},
		"a fall, in large steps":    {demand{backlog: 55 * mb}, false, before},
		"a deep fall":               {demand{backlog: 11 * mb}, false, 101 * mb},
		"a pause":                   {demand{backlog: before, live: mb, paused: true}, false, minRate + mb},
	} {
		expectNear(t, name, float64(steadyWindow(before).throttle(start, c.demand, c.exact)), c.want)
	}
}

func TestASteadyThrottleStaysBetweenItsBounds(t *testing.T) {
	want := demand{backlog: 10 * mb, live: mb}
	expectNear(t, "the highest", float64(steadyWindow(11*mb).steadyThrottle(start, want, 5*mb)), 5*mb)
	expectNear(t, "the lowest", float64(steadyWindow(11*mb).steadyThrottle(start, want, 0)), minRate+mb)
}

func TestAThrottleChangesEarlyOnlyForAPauseOrSoThatItsCopiesEnd(t *testing.T) {
	soon := start.Add(changeEvery - 1)
	w := &window{}
	w.throttle(start, demand{backlog: mb}, true)
	expectNear(t, "a rise", float64(w.throttle(soon, demand{backlog: 2 * mb}, true)), mb)
	expectNear(t, "a fall", float64(w.steadyThrottle(soon, demand{backlog: mb}, minRate)), mb)
	expectNear(t, "more live writes in a pause", float64(w.throttle(soon, demand{backlog: mb, live: 5 * mb, paused: true}, true)), minRate+5*mb)
	w.rest(soon)
	expectNear(t, "a new copy", float64(w.throttle(soon, demand{backlog: 9 * mb}, true)), 9*mb)
}

func TestAPauseLowersTheMeanDemandButARestDoesNot(t *testing.T) {
	want := demand{backlog: 11 * mb}
	w := steadyWindow(11 * mb)
	w.throttle(start, demand{backlog: 11 * mb, paused: true}, true)
	expectNear(t, "after a pause", float64(w.steadyThrottle(at(2), want, unlimited)), 9*mb)

	w = steadyWindow(11 * mb)
	w.throttle(start, demand{backlog: 11 * mb, paused: true}, true)
	w.rest(start)
	expectNear(t, "after a rest", float64(w.steadyThrottle(at(2), want, unlimited)), 11*mb)
}

func TestADemandFromJustBeforeTheWindowDoesNotCount(t *testing.T) {
	w := steadyWindow(11 * mb)
	w.throttle(start, demand{backlog: 22 * mb}, true)
	expectNear(t, "mean", w.mean(start.Add(quotaWindow-changeEvery/2)), 22*mb)
}
