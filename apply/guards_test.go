package apply_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/event"
	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// Each test in this file fails if one particular safety check is removed from apply.

func (l *lab) wantNoWrites() {
	l.Helper()
	assert.Empty(l, l.Writes())
}

func TestNoCopyStartsOnABrokerWhoseReplicaCatchesUp(t *testing.T) {
	t.Parallel()
	behind := given.SizedTopic("behind", mb, given.On(3, 2))
	behind.Partitions[0].ISR = given.On(3)
	stall := func(o *sandbox.Options) { o.Stalled = []state.TopicPartition{{Topic: "behind"}} }
	l := newLabWith(t, stall, behind, given.SizedTopic("orders", mb, given.On(1)))
	l.after(time.Minute, func() {
		l.wantNoWrites()
		l.ResumeMove("behind", 0)
	})
	l.expectDone(l.plan(desiredState(0, pinnedTopic("orders", given.On(2)))))
	l.expectMessage("behind-0: its replica on broker 2 is catching up")
}

func TestNoPartitionIsCreatedOnADeadBroker(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", mb, given.On(1, 3)))
	p := l.plan(desiredState(0, pinnedTopic("new", given.On(1, 5)), pinnedTopic("orders", given.On(1, 3), given.On(1, 5))))
	require.NoError(l, l.StopBroker(5))
	l.expectBlocker(l.expectStopped(p), "targets_alive", "broker 5 is down")
	l.wantNoWrites()
}

func TestMinISRStaysWhileAPartitionDependsOnEligibleLeaders(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.WithOverrides(given.SizedTopic("orders", mb, given.On(3, 5)), state.MinISRConfig, "2"))
	p := l.plan(desiredState(0, withMinISR(pinnedTopic("orders", given.On(3, 5)), "1")))
	require.NoError(l, l.StopBroker(3))
	require.NoError(l, l.StopBroker(5))
	l.expectBlocker(l.expectStopped(p), "min_isr_change", "forget the complete copy on brokers 3, 5")
	l.InjectFault(sandbox.Fault{Key: kmsg.DescribeTopicPartitions.Int16(), Code: kerr.UnknownServerError.Code})
	l.expectBlocker(l.expectStopped(p), "min_isr_change", "eligible leader replicas are unknown")
	l.wantNoWrites()
}

func TestATopicIsNotDeletedUnlessItIsKnownToBeSmall(t *testing.T) {
	zeroSizes := func(response kmsg.Response) {
		for _, topic := range response.(*kmsg.DescribeLogDirsResponse).Dirs[0].Topics {
			topic.Partitions[0].Size = 0
		}
	}
	for why, c := range map[string]struct {
		maxBytes int64
		fault    sandbox.Fault
	}{
		"its size cannot be read": {
			1000, sandbox.Fault{Key: kmsg.DescribeLogDirs.Int16(), Code: kerr.ClusterAuthorizationFailed.Code},
		},
		"partition 0 has records": {0, sandbox.Fault{Key: kmsg.DescribeLogDirs.Int16(), Rewrite: zeroSizes}},
		"may use tiered storage": {
			2 * mb, sandbox.Fault{Key: kmsg.DescribeConfigs.Int16(), Code: kerr.TopicAuthorizationFailed.Code},
		},
	} {
		t.Run(why, func(t *testing.T) {
			simulate(t, why, func(l *lab) {
				d := desiredState(0)
				d.Absent = []config.AbsentTopic{{Name: "old", MaxBytes: c.maxBytes}}
				l.once(began, func() {
					require.NoError(l, l.Fill("old", 0, mb))
					l.InjectFault(c.fault)
				})
				l.expectStopped(l.plan(d))
				l.expectMessage(why)
				l.wantNoWrites()
			}, given.SizedTopic("old", 0, given.On(1)))
		})
	}
}

func TestANewerThrottleOfAnotherToolIsNotRestored(t *testing.T) {
	t.Parallel()
	l, d := newSlowCopyLab(t)
	l.applyInterrupted(l.plan(d))
	l.passTime(time.Minute) // the copy ends
	require.NoError(l, l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "5"}, state.FollowerRate,
		new("777")))
	l.expectDone(l.planAgain())
	assert.Regexp(t, `=777 \(broker\)$`, l.throttles())
	assert.Len(t, l.messages(event.ThrottleLeft), 1)
}

func TestAPlanIsStaleIfItsConfigsCannotBeRead(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", mb, given.On(1)))
	orders := declaredTopic("orders", 1, 1)
	orders.Config["max.message.bytes"] = "2000000"
	p := l.plan(desiredState(0, orders))
	l.DenyConfigs("orders")
	l.expectRefused(p, "stale_plan")
}
