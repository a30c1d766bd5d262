package apply_test

import (
	"slices"
	"strings"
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

const anHour = "3600000"

// withShortRetention cuts the retention of a declared topic to anHour, with consent.
func withShortRetention(t config.Topic) config.Topic {
	t.Config[state.RetentionMs], t.AllowDataLoss.Any = anHour, true
	return t
}

func TestACutHoldsNoRepairOfItsTopic(t *testing.T) {
	for name, response := range map[string]*kerr.Error{"refused": kerr.PolicyViolation, "retried": kerr.RequestTimedOut} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, given.SizedTopic("orders", 10*mb, given.On(1, 3), given.On(1, 3)))
			require.NoError(t, l.StopBroker(3))
			d := desiredState(5*mb, withShortRetention(declaredTopic("orders", 2, 2)))
			d.Brokers = []config.Broker{{ID: 3, Dead: true, Drain: true}}
			d.Apply.MaxBatchPartitions = 1
			l.InjectFault(sandbox.Fault{
				Key: kmsg.IncrementalAlterConfigs.Int16(), Code: response.Code,
				Only: func(r kmsg.Request) bool { return strings.Contains(string(r.AppendTo(nil)), state.RetentionMs) },
			})
			l.after(time.Minute, func() { assert.False(t, l.Snapshot().Topic("orders").HasReplicasOn(3)) })
			res := l.expectStopped(l.plan(d))
			assert.Len(t, res.Failed, 1)
			assert.Equal(t, 2, res.Moves.Done)
			assert.Empty(t, l.throttles())
		})
	}
}

func TestACutIsDoneWhileAHigherMinISRWaitsForTheCopy(t *testing.T) {
	l, d := newSlowCopyLab(t)
	d.Topics[0] = withMinISR(withShortRetention(d.Topics[0]), "2")
	res := l.applyInterrupted(l.plan(d))
	assert.Equal(t, anHour, l.override("orders", state.RetentionMs))
	done := res.DoneEdits()
	require.Len(t, done, 1)
	assert.Equal(t, state.RetentionMs, done[0].Item)
}

func TestADeletionHoldsOnlyTheCopyThatNeedsItsSpace(t *testing.T) {
	start := func(t *testing.T) (*lab, *config.Desired) {
		l := newLab(t, given.SizedTopic("old", 800*mb, given.On(2)),
			given.SizedTopic("orders", 300*mb, given.On(1), given.On(3)))
		require.NoError(t, l.SetDisk(2, 100*mb))
		d := desiredState(50*mb, pinnedTopic("orders", given.On(2), given.On(4)))
		d.Absent = []config.AbsentTopic{{Name: "old", MaxBytes: 800 * mb}}
		return l, d
	}
	t.Run("until Kafka has freed it", func(t *testing.T) {
		l, d := start(t)
		l.after(50*time.Second, func() {
			assert.Equal(t, given.On(1), l.partition("orders", 0).Replicas)
			assert.Equal(t, given.On(4), l.partition("orders", 1).Replicas)
		})
		assert.Greater(t, l.mustApply(d).Elapsed, 60.0)
	})
	t.Run("for good, if the topic has outgrown max_bytes", func(t *testing.T) {
		l, d := start(t)
		l.once(began, func() { require.NoError(t, l.Fill("old", 0, mb)) })
		l.expectStopped(l.plan(d))
		assert.NotNil(t, l.Snapshot().Topic("old"))
		assert.Equal(t, given.On(1), l.partition("orders", 0).Replicas)
		assert.Equal(t, given.On(4), l.partition("orders", 1).Replicas)
	})
}

func TestAFailedLogDirHoldsOnlyTheCopyThatWasInIt(t *testing.T) {
	l := newLabWith(t, twoDisks, given.SizedTopic("orders", 200*mb, given.On(1)),
		given.SizedTopic("small", 50*mb, given.On(1)))
	d := desiredState(5*mb, pinnedTopic("orders", given.On(2)))
	d.Apply.MaxBatchPartitions = 1
	l.once(copying, func() { require.NoError(t, l.FailLogDir(2, l.partition("orders", 0).LogDirs.On(2))) })
	l.expectStopped(l.plan(d))

	d.Topics = append(d.Topics, pinnedTopic("small", given.On(2)))
	for range 2 {
		res := l.expectStopped(l.plan(d))
		require.Len(t, res.Blockers, 1)
		assert.Contains(t, res.Blockers[0].Why, "its earlier copy is in the failed log dir")
		assert.Equal(t, given.On(2), l.partition("small", 0).Replicas)
		assert.Empty(t, l.throttles())
	}

	require.NoError(t, l.StopBroker(2))
	require.NoError(t, l.RestartBroker(2))
	l.passTime(time.Minute)
	l.apply(l.plan(d))
	assert.Equal(t, given.On(2), l.partition("orders", 0).Replicas)
}

// playFreedSpace interrupts a drain, and then deletes some topics and cuts the retention of others. One of them is
// moving. Half of the scenarios have faults. In the others, the copies stand still, and the changes must not wait.
func playFreedSpace(t *testing.T, seed uint64) {
	s := newSoak(t, seed)
	defer func() {
		if t.Failed() {
			t.Log("\n" + s.eventLog())
		}
	}()
	s.desired.Topics, s.desired.Absent = nil, nil
	s.desired.Brokers = []config.Broker{{ID: pick(s.random, s.topics...).Partitions[0].Replicas[0], Drain: true}}
	s.desired.Apply.StallTimeout = 3600
	for tp := range s.initial.Partitions {
		s.StallMove(tp.Topic, tp.Partition)
	}
	resume := func() {
		for tp := range s.initial.Partitions {
			s.ResumeMove(tp.Topic, tp.Partition)
		}
	}
	s.letBrokersCatchUp()
	s.attemptUntilSubmitted(s.plan(s.desired))

	live := s.Snapshot()
	moving := slices.IndexFunc(live.Topics, func(t state.Topic) bool { return t.InFlight() })
	for i, topic := range live.Topics {
		switch {
		case i != moving && s.random.IntN(3) == 0:
		case s.random.IntN(2) == 0:
			s.desired.Absent = append(s.desired.Absent, config.AbsentTopic{Name: topic.Name, MaxBytes: 1 << 40})
		default:
			declared := declaredTopic(topic.Name, len(topic.Partitions), len(topic.Partitions[0].Target()))
			declared.Config[state.MinISRConfig] = "1"
			s.desired.Topics = append(s.desired.Topics, withShortRetention(declared))
		}
	}
	if s.random.IntN(2) == 0 {
		s.desired.Apply.StallTimeout = 30
		s.after(s.randomDelay(), resume)
		s.play(faults)
		return
	}
	s.letBrokersCatchUp()
	const patience = 3 * time.Minute // Brokers can be a minute late for each write.
	s.after(patience, func() {
		for _, absent := range s.desired.Absent {
			assert.Nil(t, s.Snapshot().Topic(absent.Name))
		}
		for _, cut := range s.desired.Topics {
			assert.Equal(t, anHour, s.override(cut.Name, state.RetentionMs), cut.Name)
		}
		resume()
	})
	s.expectDone(s.plan(s.desired))
	assert.Empty(t, s.messages(event.Failed))
	s.passTime(patience)
	s.converge()
	assert.Empty(t, s.throttles())
}
