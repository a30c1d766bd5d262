package apply_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/event"
	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

func TestACopyRunsAtTheThrottleBesideTheListsOfOthers(t *testing.T) {
	slow.Test(t, "simulates long runs")
	t.Parallel()
	for name, c := range map[string]struct{ topic, leaders, followers string }{
		"all replicas":    {"clicks", "*", "*"},
		"the sender":      {"clicks", "0:1", ""},
		"the receiver":    {"clicks", "", "0:3,1:3"},
		"other brokers":   {"clicks", "1:2", "0:4"},
		"the moved topic": {"orders", "*", "*"},
	} {
		t.Run(name, func(t *testing.T) {
			topics := []state.Topic{
				given.WithWriteRate(given.SizedTopic("clicks", 100*mb, given.On(1, 3, 4), given.On(2, 3, 4)), 8*mb),
				given.WithWriteRate(given.SizedTopic("orders", 1200*mb, given.On(1, 2), given.On(1, 3)), 8*mb),
			}
			for _, topic := range topics {
				for key, value := range map[string]string{state.LeaderList: c.leaders, state.FollowerList: c.followers} {
					if topic.Name == c.topic && value != "" {
						given.WithOverrides(topic, key, value)
					}
				}
			}
			l := newLab(t, topics...)
			res := l.mustApply(desiredState(10*mb, pinnedTopic("orders", given.On(1, 3), given.On(1, 3))))
			assert.GreaterOrEqual(t, res.Elapsed, 110.0)
			assert.LessOrEqual(t, res.Elapsed, 145.0)
		})
	}
}

// moveClicksAt moves clicks-0 from broker 1 to broker 3 under a throttle, as kafka-reassign-partitions does.
func (l *lab) moveClicksAt(rate int64) {
	for _, id := range []string{"1", "3"} {
		for _, key := range []string{state.LeaderRate, state.FollowerRate} {
			require.NoError(l, l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: id}, key,
				new(strconv.FormatInt(rate, 10))))
		}
	}
	clicks := state.ConfigResource{Type: state.TopicResource, Name: "clicks"}
	require.NoError(l, l.ForeignConfig(clicks, state.LeaderList, new("0:1")))
	require.NoError(l, l.ForeignConfig(clicks, state.FollowerList, new("0:3")))
	require.NoError(l, l.ForeignReassignment("clicks", 0, 1, 3))
}

// copiedOfClicks returns the bytes that broker 3 has of clicks-0. It is 0 once that copy has ended.
func (l *lab) copiedOfClicks() (bytes int64) {
	l.Inspect(func(v sandbox.View) {
		r, _ := v.Replication(state.TopicPartition{Topic: "clicks"})
		bytes = r.Copying[3]
	})
	return bytes
}

func TestAMoveWaitsForTheRateOfAnotherTool(t *testing.T) {
	t.Parallel()
	for name, startsAfter := range map[string]time.Duration{"before the run": 0, "during the run": 5 * time.Second} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, given.SizedTopic("clicks", 120*mb, given.On(1)), given.SizedTopic("first", 500*mb, given.On(5)),
				given.SizedTopic("orders", 500*mb, given.On(1, 2)))
			d := desiredState(50*mb, pinnedTopic("first", given.On(5, 6)), pinnedTopic("orders", given.On(1, 3)))
			d.Apply.MaxBatchPartitions = 1
			if startsAfter == 0 {
				l.moveClicksAt(2 * mb)
			} else {
				l.after(startsAfter, func() { l.moveClicksAt(2 * mb) })
			}
			var copied int64
			l.after(startsAfter+50*time.Second, func() { copied = l.copiedOfClicks() })
			res := l.expectDone(l.plan(d))
			assert.GreaterOrEqual(t, copied, int64(95*mb))
			assert.LessOrEqual(t, copied, int64(105*mb))
			assert.LessOrEqual(t, res.Elapsed, 90.0)
			l.expectMessage("would have to replace its throttle on broker 3")
		})
	}
}

func TestOnlyTheRepairOfRefusedWritesSpeedsUpAnotherTool(t *testing.T) {
	t.Parallel()
	for minISR, isSpedUp := range map[string]bool{"1": false, "2": true} {
		t.Run("min ISR "+minISR, func(t *testing.T) {
			orders := given.WithOverrides(given.SizedTopic("orders", 100*mb, given.On(1, 4)), state.MinISRConfig, minISR)
			l := newLab(t, given.SizedTopic("clicks", 10_000*mb, given.On(1)), orders,
				given.SizedTopic("views", mb, given.On(1, 2)))
			require.NoError(l, l.StopBroker(4))
			l.passTime(time.Minute)
			l.moveClicksAt(2 * mb)
			repaired := pinnedTopic("orders", given.On(1, 3))
			repaired.Config[state.MinISRConfig] = minISR
			d := desiredState(50*mb, repaired, pinnedTopic("views", given.On(1, 3)))
			d.Brokers = []config.Broker{{ID: 4, Dead: true, Weight: 1}}
			// By then, the repair has ended, and the other move waits.
			var early, late int64
			l.after(120*time.Second, func() { early = l.copiedOfClicks() })
			l.after(150*time.Second, func() { late = l.copiedOfClicks() })
			l.applyFor(160*time.Second, l.plan(d))
			assert.ElementsMatch(t, given.On(1, 3), l.partition("orders", 0).ISR, "orders-0 is not repaired")
			isSaid := strings.Contains(strings.Join(l.messages(event.Warning), "\n"), "also speeds up the move of clicks-0")
			assert.Equal(t, isSpedUp, early > 250*mb)
			assert.Equal(t, isSpedUp, isSaid)
			assert.LessOrEqual(t, late-early, int64(61*mb))
		})
	}
}

func TestABusyRepairLeavesAnotherToolItsRate(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("clicks", 10_000*mb, given.On(1)),
		given.SizedTopic("orders", 50*mb, given.On(1, 2, 4)))
	require.NoError(l, l.Traffic("orders", 0, 3*mb))
	require.NoError(l, l.StopBroker(4))
	l.passTime(10 * time.Second)
	l.moveClicksAt(2 * mb)
	d := desiredState(50*mb, pinnedTopic("orders", given.On(1, 2, 3)))
	d.Brokers = []config.Broker{{ID: 4, Dead: true, Weight: 1}}
	var early, late int64
	l.after(60*time.Second, func() { early = l.copiedOfClicks() })
	l.after(120*time.Second, func() { late = l.copiedOfClicks() })
	l.applyFor(130*time.Second, l.plan(d))
	copied := late - early
	assert.GreaterOrEqual(t, copied, int64(30*mb))
	assert.LessOrEqual(t, copied, int64(130*mb))
}
