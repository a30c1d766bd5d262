package apply_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// beforeVerification calls do once a run has seen all its steps succeed, and lets all brokers learn of it.
func (l *lab) beforeVerification(do func()) {
	l.configureRun = func(o *apply.Options) {
		o.AwaitAgreement = func(context.Context, []string) {
			do()
			l.clock.Advance(time.Second)
			l.letBrokersCatchUp()
		}
	}
}

func TestARunEndsByVerifyingItsRequest(t *testing.T) {
	t.Parallel()
	failing := func(key kmsg.Key, f sandbox.Fault) func(*lab) {
		f.Key = key.Int16()
		return func(l *lab) { l.InjectFault(f) }
	}
	for name, test := range map[string]struct {
		happens func(*lab)
		state   plans.UnmetState
		says    string
	}{
		"nothing":                      {happens: func(*lab) {}},
		"one response lacks the topic": {happens: func(l *lab) { l.InjectFault(missingTopic("orders", 0)) }},
		"a move is undone": {
			func(l *lab) { require.NoError(l, l.ForeignReassignment("orders", 0, 1, 3)) }, plans.Conflict,
			"orders-0 is now assigned to [1 3]"},
		"a config is changed back": {
			func(l *lab) { require.NoError(l, l.ForeignConfig(topicResource("orders"), "segment.ms", nil)) }, plans.Conflict,
			"segment.ms: it is now"},
		"the topic is deleted": {
			func(l *lab) { require.NoError(l, l.ForeignDelete("orders")) }, plans.Conflict, "no longer exists",
		},
		"the drained broker gets a replica": {
			func(l *lab) { require.NoError(l, l.ForeignReassignment("other", 0, 3)) }, plans.Waiting,
			"broker 3: it still has replicas of other-0"},
		"a broker stops": {func(l *lab) { l.StopBroker(1) }, plans.Temporary, "orders-0 is out of sync on broker 1"},
		"the configs are denied": {
			failing(kmsg.DescribeConfigs, sandbox.Fault{Code: kerr.TopicAuthorizationFailed.Code}), plans.Unverified,
			"segment.ms"},
		"no metadata": {failing(kmsg.Metadata, sandbox.Fault{NoResponse: true}), plans.Unverified, "cannot be read"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				withoutCordons := func(o *sandbox.Options) {
					simulated(o)
					o.Before43 = true
				}
				l := newLabWith(t, withoutCordons, given.SizedTopic("orders", mb, given.On(1, 3)),
					given.SizedTopic("other", mb, given.On(2)))
				d := desiredState(50*mb, declaredTopic("orders", 1, 2))
				d.Topics[0].Config = map[string]string{"segment.ms": "3600000"}
				d.Brokers = []config.Broker{{ID: 3, Drain: true}}
				l.beforeVerification(func() { test.happens(l) })
				l.expectVerdict(l.apply(l.plan(d)), test.state, test.says)
			})
		})
	}
}

func TestAnInterruptedFinalCheckDoesNotBlameTheCluster(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", mb, given.On(1, 3)))
	stop := make(chan struct{})
	l.configureRun = func(o *apply.Options) {
		o.Stop = stop
		o.AwaitAgreement = func(ctx context.Context, _ []string) {
			close(stop)
			<-ctx.Done()
		}
	}
	res := l.expectStopped(l.plan(desiredState(50*mb, pinnedTopic("orders", given.On(1, 5)))))
	l.expectVerdict(res, plans.Unverified, "the final check has stopped: interrupted")
}

func TestADrainIsDoneIfAnUndeclaredTopicIsDeletedAfterItsMove(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("scratch", mb, given.On(1, 3)))
	d := desiredState(50 * mb)
	d.Brokers, d.Unmanaged.Replicas = []config.Broker{{ID: 3, Drain: true}}, config.UnmanagedDrain
	l.beforeVerification(func() { require.NoError(l, l.ForeignDelete("scratch")) })
	l.expectVerdict(l.apply(l.plan(d)), plans.Exempt, "no longer exists")
}

// expectVerdict checks that the remainder, the exit code and the history of a finished run agree. The state "" means
// that nothing remains.
func (l *lab) expectVerdict(res apply.Result, want plans.UnmetState, says string) {
	l.Helper()
	var first plans.Unmet
	if len(res.Remainder) > 0 {
		first = res.Remainder[0]
	}
	fails := want != "" && want != plans.Temporary && want != plans.Exempt
	assert.True(l, res.Finished)
	assert.Nil(l, res.Next)
	assert.Equal(l, fails, res.Exit == apply.ExitStopped, "%+v", res)
	assert.Equal(l, want, first.State)
	assert.Contains(l, first.String(), says)
	l.journal(func(j *journal.Journal) {
		runs, err := j.History(l.Context())
		require.NoError(l, err)
		assert.Equal(l, fails, runs[0].Result == journal.Incomplete, "%+v", runs[0])
		assert.Equal(l, res.Reason, runs[0].Reason)
	})
}

func TestAMoveThatIsUndoneWhileOthersCopyIsAConflict(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("small", mb, given.On(1)), given.SizedTopic("large", 2000*mb, given.On(3)))
	hasMoved := func(e event.Event) bool { return e.Kind == event.StepDone && e.Topic == "small" }
	l.once(hasMoved, func() {
		l.after(5*time.Second, func() { require.NoError(l, l.ForeignReassignment("small", 0, 1)) })
	})
	res := l.apply(l.plan(desiredState(50*mb, pinnedTopic("large", given.On(4)), pinnedTopic("small", given.On(2)))))
	l.expectVerdict(res, plans.Conflict, "small-0 is now assigned to [1], not [2]")
	assert.Equal(t, 1, res.Verified.Partitions, "want only the large one")
}
