package apply_test

import (
	"testing"

	"ballast/apply/event"
	"ballast/config"
	"ballast/state"
)

// ledByOne has six partitions that broker 1 leads. Their followers are on all other brokers.
var ledByOne = [][]state.BrokerID{list(1, 2), list(1, 3), list(1, 4), list(1, 5), list(1, 6), list(1, 3)}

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
	l, d := newLab(t, liveTopic("orders", 100*mb, ledByOne...)), drainOfOne("orders", mb)
	if got := l.mustApply(d).Elapsed; got > 300 {
		t.Errorf("the drain takes %.0f s, want half of the 600 s that broker 1 needs alone\n%s", got, l.eventLog())
	}
	l.expectCordon(1, true)
}

func TestHandoversWaitForTheEndOfAPause(t *testing.T) {
	t.Parallel()
	l, d := newLab(t, liveTopic("orders", 100*mb, ledByOne...)), drainOfOne("orders", mb)
	l.pause()
	p := l.plan(d)
	l.expectStopped(p)
	if got := l.Snapshot().Loads()[1].Leaders; got != len(ledByOne) {
		t.Errorf("during the pause, broker 1 leads %d partitions, want all", got)
	}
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
		r.must(err)
		for _, p := range s.Partitions {
			if state.CountWithout(p.Adding, p.ISR) > 0 {
				senders[p.Leader] = true
			}
		}
	}
	res := r.expectDone(r.plan(d))
	r.onEvent = nil
	t.Logf("%.0f s, senders: %v", res.Elapsed, senders)
	if len(senders) < 4 {
		t.Errorf("the senders are %v, want at least 4\n%s", senders, r.eventLog())
	}
	r.expectConverged(d, "")
}
