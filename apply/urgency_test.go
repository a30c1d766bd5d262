package apply_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// These tests are about what a run does first, and about what must not hold it up.

// secondsUntil returns the time from the start of the last run until it finished a kind of step for a topic.
func (l *lab) secondsUntil(kind plans.Kind, topic string) (seconds float64) {
	l.Helper()
	var start time.Time
	for _, e := range l.events {
		isOfTopic := e.Topic == topic || slices.ContainsFunc(e.Partitions, func(tp state.TopicPartition) bool { return tp.Topic == topic })
		if began(e) {
			start = e.At
		} else if e.Kind == event.StepDone && e.StepKind == kind && isOfTopic {
			seconds = e.At.Sub(start).Seconds()
		}
	}
	if seconds == 0 {
		l.Fatalf("no step %s of %q is done\n%s", kind, topic, l.eventLog())
	}
	return seconds
}

func TestAPartitionThatRefusesWritesDoesNotWaitForALongCopy(t *testing.T) {
	t.Parallel()
	l := newLab(t, withOverride(liveTopic("audit", 50*mb, list(1, 6)), state.MinISRConfig, "2"), liveTopic("clicks", 1000*mb, list(1)))
	d := desiredState(10*mb, pinnedTopic("clicks", list(1, 2)))
	d.Apply.MaxMovesPerBroker = 1
	l.applyInterrupted(l.plan(d))
	l.must(l.StopBroker(6))
	d.Topics = append([]config.Topic{withMinISR(pinnedTopic("audit", list(1, 2)), "2")}, d.Topics...)
	p := l.plan(d)
	if e := p.Estimate; e.Unwritable != 1 || e.WritableSeconds < 5 || e.WritableSeconds > 15 {
		t.Errorf("estimate = %+v, want one partition writable after 5 to 15 s", e)
	}
	l.expectDone(p)
	if got := l.secondsUntil(plans.Reassign, "audit"); got > 20 {
		t.Errorf("writes work after %.0f s, want at most 20\n%s", got, l.eventLog())
	}
}

func TestNewPartitionsDoNotWaitForOtherTopics(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("clicks", 500*mb, list(1)), liveTopic("users", 50*mb, list(1)))
	l.mustApply(desiredState(10*mb, pinnedTopic("clicks", list(2)), pinnedTopic("users", list(2), list(3))))
	if got := l.secondsUntil(plans.AddPartitions, "users"); got > 20 {
		t.Errorf("the partition exists after %.0f s, want at most 20\n%s", got, l.eventLog())
	}
}

func TestARestartedFollowerIsNotThrottledByItsLeader(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 10*mb, list(1, 2, 3)))
	l.after(5*time.Second, func() {
		l.must(l.StopBroker(2))
		l.must(l.Fill("orders", 0, 20*mb))
	})
	l.after(10*time.Second, func() { l.must(l.RestartBroker(2)) })
	l.after(25*time.Second, func() {
		if p := l.partition("orders", 0); !slices.Contains(p.ISR, 2) || !p.InFlight() {
			t.Errorf("partition = %+v, want broker 2 in sync during the move\n%s", p, l.eventLog())
		}
		if got := l.throttles(); !strings.Contains(got, state.LeaderList) {
			t.Errorf("throttles = %s, want the leader's list back", got)
		}
	})
	l.mustApply(desiredState(mb/2, pinnedTopic("orders", list(1, 2, 4))))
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
		answers, err := c.Cluster.AlterConfigs(ctx, []state.AlterConfigs{alter})
		if err != nil {
			return nil, err
		}
		errs = append(errs, answers...)
	}
	return errs, nil
}

func TestOnlyTheTopicWhoseThrottleIsRefusedWaits(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("frozen", 200*mb, list(1), list(1)), liveTopic("orders", 50*mb, list(1), list(1)))
	l.configureRun = func(o *apply.Options) { o.Cluster = frozenTopic{o.Cluster, "frozen"} }
	res := l.expectStopped(l.plan(desiredState(10*mb, pinnedTopic("frozen", list(2), list(2)), pinnedTopic("orders", list(2), list(2)))))
	if res.Moves.Done != 2 || len(l.submitCounts()) != 2 || l.throttles() != "" || res.Elapsed > 30 {
		t.Errorf("result = %+v, throttles = %q, want only the moves of orders, within 30 s\n%s", res, l.throttles(), l.eventLog())
	}
	l.expectMessage(`Kafka refuses the throttle of topic "frozen"`)
}

func TestCopiesStartByTheMeasuredRateBeforeADeadline(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 1000*mb, list(1), list(1), list(1), list(1)))
	l.SetLink(20 * mb)
	l.configureRun = func(o *apply.Options) { o.MaxDuration = 130 * time.Second }
	res := l.expectStopped(l.plan(desiredState(200*mb, pinnedTopic("orders", list(2), list(2), list(2), list(2)))))
	if res.Moves.Done != 2 || len(res.InFlight) != 0 {
		t.Errorf("%d moves are done and %d in flight, want 2 and 0\n%s", res.Moves.Done, len(res.InFlight), l.eventLog())
	}
}

func TestOnlyTheSmallestLongCopyStartsBeforeTheRateIsKnown(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("large", 20_000*mb, list(1), list(3)), liveTopic("small", 2000*mb, list(1)))
	l.SetLink(10 * mb)
	l.configureRun = func(o *apply.Options) { o.MaxDuration = 10 * time.Minute }
	res := l.expectStopped(l.plan(desiredState(200*mb, pinnedTopic("large", list(2), list(6)), pinnedTopic("small", list(6)))))
	if res.Moves.Done != 1 || len(res.InFlight) != 0 {
		t.Errorf("%d moves are done and %d in flight, want 1 and 0\n%s", res.Moves.Done, len(res.InFlight), l.eventLog())
	}
}

func TestIdleBrokersDoNotWaitForTheRateOfOthers(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("a", 400*mb, list(1)), liveTopic("b", 800*mb, list(4)))
	l.configureRun = func(o *apply.Options) { o.MaxDuration = 105 * time.Second }
	l.expectDone(l.plan(desiredState(10*mb, pinnedTopic("a", list(2)), pinnedTopic("b", list(5)))))
}
