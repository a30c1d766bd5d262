package plans

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
)

// The running move is [1 2] -> [3 4], and its copy on broker 3 has finished.
func TestHowARedirectTreatsAFinishedCopy(t *testing.T) {
	type ids = []state.BrokerID
	for name, c := range map[string]struct {
		isr, offline, newList ids
		minISR                int
		want                  Replacement
	}{
		"the old replicas are in sync": {isr: ids{1, 2, 3}, newList: ids{5, 4}, minISR: 2, want: Retarget},
		"writes do without it":         {isr: ids{1, 3}, newList: ids{5, 4}, minISR: 1, want: Retarget},
		"writes need it":               {isr: ids{1, 3}, newList: ids{5, 4}, minISR: 2, want: FinishFirst},
		"the min ISR is unknown":       {isr: ids{1, 3}, newList: ids{5, 4}, want: FinishFirst},
		"the move cannot end":          {isr: ids{1, 3}, offline: ids{4}, newList: ids{5, 4}, minISR: 2, want: Retarget},
		"it is the last in sync":       {isr: ids{3}, newList: ids{5, 4}, minISR: 1, want: FinishFirst},
		// The gate of the takeover then refuses the cancel.
		"the last, and the move cannot end": {isr: ids{3}, offline: ids{4}, newList: ids{5, 4}, minISR: 1, want: CancelFirst},
	} {
		t.Run(name, func(t *testing.T) {
			p := &state.Partition{Replicas: ids{3, 4, 1, 2}, Adding: ids{3, 4}, Removing: ids{1, 2}, ISR: c.isr}
			isOnline := func(id state.BrokerID) bool { return !slices.Contains(c.offline, id) }
			assert.Equal(t, c.want, RunningMove{Partition: p, IsOnline: isOnline, MinISR: c.minISR}.ReplacementBy(c.newList))
		})
	}
}

func TestARedirectWaitsForACopyThatCanReplaceTheLastInSync(t *testing.T) {
	type ids = []state.BrokerID
	p := &state.Partition{Replicas: ids{3, 4, 6, 1}, Adding: ids{3, 4, 6}, Removing: ids{1}, ISR: ids{3}}
	running := RunningMove{Partition: p, IsOnline: func(id state.BrokerID) bool { return id != 6 }, MinISR: 1}
	assert.Equal(t, FinishFirst, running.ReplacementBy(ids{4, 5}))
}
