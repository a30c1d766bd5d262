package apply_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// newHostedSoak returns a scenario on a cluster with random behaviors of hosted clusters.
func newHostedSoak(t *testing.T, seed uint64) *soak {
	r := rand.New(rand.NewPCG(seed, 7))
	hosted := r.IntN(3) > 0
	behaviors := []sandbox.Behavior{
		sandbox.ListTargets, sandbox.RemoteLogDir, sandbox.RemoveThrottles, sandbox.FixSegmentBytes,
	}
	if hosted {
		behaviors = slices.Clone(sandbox.Behaviors)
	}
	behaviors = slices.DeleteFunc(behaviors, func(sandbox.Behavior) bool { return r.IntN(3) > 0 })

	s := newSoak(t, seed, behaviors...)
	s.note("place_replicas = %t, and the cluster behaves as %v", !hosted, behaviors)
	for i := range s.desired.Absent {
		s.desired.Absent[i].AllowRemote = true
		s.desired.Absent[i].AllowUnknownSize = true
	}
	if hosted {
		s.desired.Cluster.Hosted = true
		s.desired.Brokers = nil
		s.redeclare = s.declareWhatIsOffered
		s.redeclare()
	}
	return s
}

// declareWhatIsOffered removes from the declared topics everything that the hosted cluster does not
// support, as a user would after reading the errors of a plan.
func (s *soak) declareWhatIsOffered() {
	live := s.Sandbox.Snapshot()
	keepsMinISR := !slices.ContainsFunc(s.behaviors, func(b sandbox.Behavior) bool {
		return b == sandbox.LackConfigs || b == sandbox.DropConfigs || b == sandbox.RefuseMinISR
	})
	for i := range s.desired.Topics {
		want := &s.desired.Topics[i]
		want.Replicas, want.Leaders = config.Replicas{}, config.Leaders{}
		want.ReplicationFactor = sandbox.FixedFactor
		if t := live.Topic(want.Name); t != nil {
			want.ReplicationFactor = live.HostedFactor(t)
			if minISR, _ := t.MinISR(); !keepsMinISR && want.ReplicationFactor < minISR {
				want.ReplicationFactor = 0 // A plan can refuse a declared factor that is below the min ISR.
			}
		}
		delete(want.Config, state.MinISRConfig)
		if keepsMinISR {
			want.Config[state.MinISRConfig] = "1"
		} else if t := live.Topic(want.Name); t != nil && t.Config[state.MinISRConfig].Source == state.SourceTopic {
			want.IgnoreConfig = []string{state.MinISRConfig} // the default can be too high for it
		}
	}
}

// withBehavior runs a test on simulated time, in a cluster that has one behavior of hosted
// clusters. The cluster has a topic "orders" on brokers 1 and 2.
func withBehavior(t *testing.T, behavior sandbox.Behavior, test func(l *lab)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		test(newLabWith(t, func(o *sandbox.Options) {
			simulated(o)
			o.Behaviors = []sandbox.Behavior{behavior}
		}, given.SizedTopic("orders", 400*mb, given.On(1, 2))))
	})
}

func TestDroppedThrottlesAreNotWaitedForUntilTheGateTimeout(t *testing.T) {
	withBehavior(t, sandbox.DropConfigs, func(l *lab) {
		res := l.expectStopped(l.plan(desiredState(5*mb, pinnedTopic("orders", given.On(1, 3)))))
		l.expectMessage("may have dropped it")
		assert.LessOrEqual(l, time.Duration(res.Elapsed)*time.Second, state.LagTimeout+time.Minute)
		assert.Empty(l, l.submitCounts())
	})
}

func TestDroppedConfigsAreReportedAsSuch(t *testing.T) {
	withBehavior(t, sandbox.DropConfigs, func(l *lab) {
		for _, name := range []string{"orders", "new"} {
			topic := declaredTopic(name, 1, 2)
			topic.Config[state.MinISRConfig] = "2"
			l.events = nil
			res := l.expectStopped(l.plan(desiredState(0, topic)))
			assert.True(l, res.Outdated, "the advice is to continue, which fails again")
			l.expectMessage("the cluster ignores it")
		}
	})
}

func TestThrottlesThatAreRemovedEveryTwoMinutesArePutBack(t *testing.T) {
	withBehavior(t, sandbox.RemoveThrottles, func(l *lab) {
		d := desiredState(mb/2, pinnedTopic("orders", given.On(1, 3)))
		l.mustApply(d)
		l.expectMessage("puts it back every time")
	})
}

func TestMovesWithoutLogDirsSayOnceWhatIsNotChecked(t *testing.T) {
	withBehavior(t, sandbox.LackLogDirs, func(l *lab) {
		l.mustApply(desiredState(50*mb, pinnedTopic("orders", given.On(1, 3))))
		assert.Equal(l, 1, strings.Count(l.eventLog(), "does not offer DescribeLogDirs"))
	})
}

func TestWithoutSizesATopicMustStillBeEmptyAtItsDeletion(t *testing.T) {
	withBehavior(t, sandbox.DenyLogDirs, func(l *lab) {
		d := desiredState(0, declaredTopic("new", 1, 2))
		d.Cluster.Hosted = true
		l.mustApply(d)

		d.Topics, d.Absent = nil, []config.AbsentTopic{{Name: "new", MaxBytes: 1 << 40}}
		p := l.plan(d)
		require.NoError(l, l.Fill("new", 0, mb))
		l.expectStopped(p)
		l.expectMessage("has records 0 to")
	})
}

func TestCancelEndsARunInAClusterWithoutMoves(t *testing.T) {
	withBehavior(t, sandbox.LackReassignments, func(l *lab) {
		l.InjectFault(sandbox.Fault{Key: kmsg.CreateTopics.Int16(), Code: kerr.PolicyViolation.Code})
		l.expectStopped(l.plan(desiredState(0, declaredTopic("new", 1, 2))))
		l.expectMessage("place_replicas = false")
		l.cancel(false)
		assert.False(l, l.recorded().Unfinished(), "the run is still unfinished")
	})
}

// A plan from a snapshot has not been validated by the brokers.
func TestARunNamesAPolicyThatThrows(t *testing.T) {
	l := newLab(t)
	l.InjectFault(sandbox.Fault{Key: kmsg.CreateTopics.Int16(), Code: kerr.UnknownServerError.Code})
	l.expectStopped(l.plan(desiredState(0, declaredTopic("new", 1, 2))))
	l.expectMessage("create.topic.policy.class.name")
}
