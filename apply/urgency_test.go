package apply_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// These tests are about what a run does first, and about what must not hold it up.

// secondsUntil returns the time from the start of the last run until it finished a kind of step for a topic.
func (l *lab) secondsUntil(kind plans.Kind, topic string) (seconds float64) {
	l.Helper()
	var start time.Time
	for _, e := range l.events {
		isOfTopic := e.Topic == topic || slices.ContainsFunc(e.Partitions, func(tp state.TopicPartition) bool {
			return tp.Topic == topic
		})
		if began(e) {
			start = e.At
		} else if e.Kind == event.StepDone && e.StepKind == kind && isOfTopic {
			seconds = e.At.Sub(start).Seconds()
		}
	}
	require.NotZero(l, seconds, "no step %s of %q is done", kind, topic)
	return seconds
}

func TestAPartitionThatRefusesWritesDoesNotWaitForALongCopy(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.WithOverrides(given.SizedTopic("audit", 50*mb, given.On(1, 6)), state.MinISRConfig, "2"),
		given.SizedTopic("clicks", 1000*mb, given.On(1)))
	d := desiredState(10*mb, pinnedTopic("clicks", given.On(1, 2)))
	d.Apply.MaxMovesPerBroker = 1
	l.applyInterrupted(l.plan(d))
	require.NoError(l, l.StopBroker(6))
	d.Topics = append([]config.Topic{withMinISR(pinnedTopic("audit", given.On(1, 2)), "2")}, d.Topics...)
	p := l.plan(d)
	e := p.Estimate
	assert.Equal(t, 1, e.Unwritable)
	assert.GreaterOrEqual(t, e.WritableSeconds, int64(5))
	assert.LessOrEqual(t, e.WritableSeconds, int64(15))
	l.expectDone(p)
	assert.LessOrEqual(t, l.secondsUntil(plans.Reassign, "audit"), 20.0)
}

func TestNewPartitionsDoNotWaitForOtherTopics(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("clicks", 500*mb, given.On(1)), given.SizedTopic("users", 50*mb, given.On(1)))
	l.mustApply(desiredState(10*mb, pinnedTopic("clicks", given.On(2)), pinnedTopic("users", given.On(2), given.On(3))))
	assert.LessOrEqual(t, l.secondsUntil(plans.AddPartitions, "users"), 20.0)
}

func TestARestartedFollowerIsNotThrottledByItsLeader(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 10*mb, given.On(1, 2, 3)))
	l.after(5*time.Second, func() {
		require.NoError(l, l.StopBroker(2))
		require.NoError(l, l.Fill("orders", 0, 20*mb))
	})
	l.after(10*time.Second, func() { require.NoError(l, l.RestartBroker(2)) })
	l.after(25*time.Second, func() {
		p := l.partition("orders", 0)
		assert.Contains(t, p.ISR, state.BrokerID(2))
		assert.True(t, p.InFlight())
		assert.Contains(t, l.throttles(), state.LeaderList, "want the leader's list back")
	})
	l.mustApply(desiredState(mb/2, pinnedTopic("orders", given.On(1, 2, 4))))
}

// frozenTopic is a cluster that refuses every change of one topic's configs.
type frozenTopic struct {
	apply.Cluster
	name string
}

func (c frozenTopic) AlterConfigs(ctx context.Context, alters []state.AlterConfigs) (errs []error, _ error) {
	for _, alter := range alters {
		if alter.Resource.Name == c.name {
			errs = append(errs, &state.Error{Code: kerr.PolicyViolation.Code})
			continue
		}
		responses, err := c.Cluster.AlterConfigs(ctx, []state.AlterConfigs{alter})
		if err != nil {
			return nil, err
		}
		errs = append(errs, responses...)
	}
	return errs, nil
}

func TestOnlyTheTopicWhoseThrottleIsRefusedWaits(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("frozen", 200*mb, given.On(1), given.On(1)),
		given.SizedTopic("orders", 50*mb, given.On(1), given.On(1)))
	l.configureRun = func(o *apply.Options) { o.Cluster = frozenTopic{o.Cluster, "frozen"} }
	res := l.expectStopped(
		l.plan(desiredState(10*mb, pinnedTopic("frozen", given.On(2), given.On(2)),
			pinnedTopic("orders", given.On(2), given.On(2)))))
	assert.Equal(t, 2, res.Moves.Done)
	assert.Len(t, l.submitCounts(), 2)
	assert.Empty(t, l.throttles())
	assert.LessOrEqual(t, res.Elapsed, 30.0)
	l.expectMessage(`Kafka refuses the throttle of topic "frozen"`)
}

func TestCopiesStartByTheMeasuredRateBeforeADeadline(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 1000*mb, given.On(1), given.On(1), given.On(1), given.On(1)))
	l.SetLink(20 * mb)
	l.configureRun = func(o *apply.Options) { o.MaxDuration = 130 * time.Second }
	res := l.expectStopped(
		l.plan(desiredState(200*mb, pinnedTopic("orders", given.On(2), given.On(2), given.On(2), given.On(2)))))
	assert.Equal(t, 2, res.Moves.Done)
	assert.Empty(t, res.InFlight)
}

func TestOnlyTheSmallestLongCopyStartsBeforeTheRateIsKnown(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("large", 20_000*mb, given.On(1), given.On(3)),
		given.SizedTopic("small", 2000*mb, given.On(1)))
	l.SetLink(10 * mb)
	l.configureRun = func(o *apply.Options) { o.MaxDuration = 10 * time.Minute }
	res := l.expectStopped(
		l.plan(desiredState(200*mb, pinnedTopic("large", given.On(2), given.On(6)), pinnedTopic("small", given.On(6)))))
	assert.Equal(t, 1, res.Moves.Done)
	assert.Empty(t, res.InFlight)
}

func TestIdleBrokersDoNotWaitForTheRateOfOthers(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("a", 400*mb, given.On(1)), given.SizedTopic("b", 800*mb, given.On(4)))
	l.configureRun = func(o *apply.Options) { o.MaxDuration = 105 * time.Second }
	l.expectDone(l.plan(desiredState(10*mb, pinnedTopic("a", given.On(2)), pinnedTopic("b", given.On(5)))))
}
