package apply_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/event"
	"ballast/config"
	"ballast/state"
	"ballast/test/given"
)

// ledByOne has six partitions that broker 1 leads. Their followers are on all other brokers.
var ledByOne = [][]state.BrokerID{
	given.On(1, 2), given.On(1, 3), given.On(1, 4), given.On(1, 5), given.On(1, 6), given.On(1, 3),
}

// drainOfOne returns a configuration that empties broker 1, regardless of racks.
func drainOfOne(topic string, rate int64) *config.Desired {
	d := desiredState(rate, declaredTopic(topic, len(ledByOne), 2))
	d.Topics[0].Replicas.RackSpread = config.SpreadNone
	d.Brokers = []config.Broker{{ID: 1, Drain: true, Weight: 1}}
	d.Unmanaged.Replicas = config.UnmanagedDrain
	return d
}

func TestLeadersThatLeaveFirstHalveADrain(t *testing.T) {
	t.Parallel()
	l, d := newLab(t, given.SizedTopic("orders", 100*mb, ledByOne...)), drainOfOne("orders", mb)
	assert.LessOrEqual(t, l.mustApply(d).Elapsed, 300.0, "want half of the 600 s that broker 1 needs alone")
	l.expectCordon(1, true)
}

func TestHandoversWaitForTheEndOfAPause(t *testing.T) {
	t.Parallel()
	l, d := newLab(t, given.SizedTopic("orders", 100*mb, ledByOne...)), drainOfOne("orders", mb)
	l.pause()
	p := l.plan(d)
	l.expectStopped(p)
	assert.Len(t, ledByOne, l.Snapshot().Loads()[1].Leaders, "during the pause")
	l.unpause()
	l.expectDone(p)
	l.expectCordon(1, true)
	l.expectConverged(d, "")
}

func TestKafkaOtherBrokersSendThePartitionsOfADrain(t *testing.T) {
	r := newRealLab(t)
	r.createTopic("handed-over", 6*mb, ledByOne...)
	d := drainOfOne("handed-over", mb/2)
	defer r.uncordon(d)
	// Only a leader serves the fetches of a new replica.
	senders := map[state.BrokerID]bool{}
	r.onEvent = func(e event.Event) {
		s, err := r.client.Metadata(r.Context(), []string{"handed-over"})
		require.NoError(r, err)
		for _, p := range s.Partitions {
			if state.CountWithout(p.Adding, p.ISR) > 0 {
				senders[p.Leader] = true
			}
		}
	}
	res := r.expectDone(r.plan(d))
	r.onEvent = nil
	t.Logf("%.0f s, senders: %v", res.Elapsed, senders)
	assert.GreaterOrEqual(t, len(senders), 4)
	r.expectConverged(d, "")
}
