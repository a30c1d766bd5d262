package apply_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/event"
)

func TestARisingRateGivesNoTimeLeft(t *testing.T) {
	t.Parallel()
	l, d := newBusyDrainLab(t, 2000*mb, mb, 200*mb)
	res := l.mustApply(d)
	throttles := l.messages(event.ThrottleSet)
	require.NotEmpty(t, throttles)
	assert.Contains(t, throttles[0], "Throttle starts at")
	var longest float64
	for _, e := range l.events {
		if e.Kind == event.Progressed {
			longest = max(longest, e.Progress.Left)
		}
	}
	assert.Positive(t, longest, "a steady rate gives a time")
	assert.Less(t, longest, 1.5*res.Elapsed)
}

func TestCopiesThatYieldToProducersNameTheLimit(t *testing.T) {
	t.Parallel()
	l, d := newBusyDrainLab(t, 1000*mb, mb, 50*mb)
	l.after(10*time.Second, func() { l.SetLink(4 * mb) })
	l.applyFor(3*time.Minute, l.plan(d))
	assert.Regexp(t, "not catching up.*raise max_write_delay", l.eventLog())
}
