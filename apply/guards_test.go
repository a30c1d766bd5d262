package apply_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/event"
	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
)

// Each test in this file fails if one particular safety check is removed from apply.

func (l *lab) wantNoWrites() {
	l.Helper()
	if writes := l.Writes(); len(writes) > 0 {
		l.Errorf("it wrote %+v\n%s", writes[0].Message, l.eventLog())
	}
}

func TestNoCopyStartsOnABrokerWhoseReplicaCatchesUp(t *testing.T) {
	t.Parallel()
	behind := liveTopic("behind", mb, list(3, 2))
	behind.Partitions[0].ISR = list(3)
	stall := func(o *sandbox.Options) { o.Stalled = []state.TopicPartition{{Topic: "behind"}} }
	l := newLabWith(t, stall, behind, liveTopic("orders", mb, list(1)))
	l.after(time.Minute, func() {
		l.wantNoWrites()
		l.ResumeMove("behind", 0)
	})
	l.expectDone(l.plan(desiredState(0, pinnedTopic("orders", list(2)))))
	l.expectMessage("behind-0: its replica on broker 2 is catching up")
}

func TestNoPartitionIsCreatedOnADeadBroker(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", mb, list(1, 3)))
	p := l.plan(desiredState(0, pinnedTopic("new", list(1, 5)), pinnedTopic("orders", list(1, 3), list(1, 5))))
	l.must(l.StopBroker(5))
	l.expectBlocker(l.expectStopped(p), "targets_alive", "broker 5 is down")
	l.wantNoWrites()
}

func TestMinISRStaysWhileAPartitionDependsOnEligibleLeaders(t *testing.T) {
	t.Parallel()
	l := newLab(t, withOverride(liveTopic("orders", mb, list(3, 5)), state.MinISRConfig, "2"))
	p := l.plan(desiredState(0, withMinISR(pinnedTopic("orders", list(3, 5)), "1")))
	l.must(l.StopBroker(3))
	l.must(l.StopBroker(5))
	l.expectBlocker(l.expectStopped(p), "min_isr_change", "would rule out brokers [3 5]")
	l.InjectFault(sandbox.Fault{Key: kmsg.DescribeTopicPartitions.Int16(), Code: kerr.UnknownServerError.Code})
	l.expectBlocker(l.expectStopped(p), "min_isr_change", "eligible leader replicas are unknown")
	l.wantNoWrites()
}

func TestATopicIsNotDeletedUnlessItIsKnownToBeSmall(t *testing.T) {
	zeroSizes := func(answer kmsg.Response) {
		for _, topic := range answer.(*kmsg.DescribeLogDirsResponse).Dirs[0].Topics {
			topic.Partitions[0].Size = 0
		}
	}
	for why, c := range map[string]struct {
		maxBytes int64
		fault    sandbox.Fault
	}{
		"its size cannot be read": {1000, sandbox.Fault{Key: kmsg.DescribeLogDirs.Int16(), Code: kerr.ClusterAuthorizationFailed.Code}},
		"partition 0 has records": {0, sandbox.Fault{Key: kmsg.DescribeLogDirs.Int16(), Rewrite: zeroSizes}},
		"may use tiered storage":  {2 * mb, sandbox.Fault{Key: kmsg.DescribeConfigs.Int16(), Code: kerr.TopicAuthorizationFailed.Code}},
	} {
		simulate(t, why, func(l *lab) {
			d := desiredState(0)
			d.Absent = []config.AbsentTopic{{Name: "old", MaxBytes: c.maxBytes}}
			l.once(began, func() {
				l.must(l.Fill("old", 0, mb))
				l.InjectFault(c.fault)
			})
			l.expectStopped(l.plan(d))
			l.expectMessage(why)
			l.wantNoWrites()
		}, liveTopic("old", 0, list(1)))
	}
}

func TestANewerThrottleOfAnotherToolIsNotRestored(t *testing.T) {
	t.Parallel()
	l, d := newSlowCopyLab(t)
	l.applyInterrupted(l.plan(d))
	l.passTime(time.Minute) // the copy ends
	l.must(l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "5"}, state.FollowerRate, new("777")))
	l.expectDone(l.planAgain())
	if !strings.HasSuffix(l.throttles(), "=777 (broker)") || len(l.messages(event.ThrottleLeft)) != 1 {
		t.Errorf("the throttles are %q, want the other tool's 777 to stay and to be reported once\n%s", l.throttles(), l.eventLog())
	}
}

func TestAPlanIsStaleIfItsConfigsCannotBeRead(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", mb, list(1)))
	orders := declaredTopic("orders", 1, 1)
	orders.Config["max.message.bytes"] = "2000000"
	p := l.plan(desiredState(0, orders))
	l.DenyConfigs("orders")
	l.expectRefused(p, "stale_plan")
}
