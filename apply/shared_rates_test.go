package apply_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"ballast/apply/event"
	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
)

// writtenAt gives each partition of a topic producers, in bytes per second.
func writtenAt(t state.Topic, rate int64) state.Topic {
	for i := range t.Partitions {
		t.Partitions[i].WriteRate = state.KnownRate(rate)
	}
	return t
}

func TestACopyRunsAtTheThrottleBesideTheListsOfOthers(t *testing.T) {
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
				writtenAt(liveTopic("clicks", 100*mb, list(1, 3, 4), list(2, 3, 4)), 8*mb),
				writtenAt(liveTopic("orders", 1200*mb, list(1, 2), list(1, 3)), 8*mb),
			}
			for _, topic := range topics {
				for key, value := range map[string]string{state.LeaderList: c.leaders, state.FollowerList: c.followers} {
					if topic.Name == c.topic && value != "" {
						withOverride(topic, key, value)
					}
				}
			}
			l := newLab(t, topics...)
			if res := l.mustApply(desiredState(10*mb, pinnedTopic("orders", list(1, 3), list(1, 3)))); res.Elapsed < 110 || res.Elapsed > 145 {
				t.Errorf("took %.0f s, want about 120 s\n%s", res.Elapsed, l.eventLog())
			}
		})
	}
}

// moveClicksAt moves clicks-0 from broker 1 to broker 3 under a throttle, as kafka-reassign-partitions does.
func (l *lab) moveClicksAt(rate int64) {
	for _, id := range []string{"1", "3"} {
		for _, key := range []string{state.LeaderRate, state.FollowerRate} {
			l.must(l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: id}, key, new(strconv.FormatInt(rate, 10))))
		}
	}
	clicks := state.ConfigResource{Type: state.TopicResource, Name: "clicks"}
	l.must(l.ForeignConfig(clicks, state.LeaderList, new("0:1")))
	l.must(l.ForeignConfig(clicks, state.FollowerList, new("0:3")))
	l.must(l.ForeignReassignment("clicks", 0, 1, 3))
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
			l := newLab(t, liveTopic("clicks", 120*mb, list(1)), liveTopic("first", 500*mb, list(5)), liveTopic("orders", 500*mb, list(1, 2)))
			d := desiredState(50*mb, pinnedTopic("first", list(5, 6)), pinnedTopic("orders", list(1, 3)))
			d.Apply.MaxBatchPartitions = 1
			if startsAfter == 0 {
				l.moveClicksAt(2 * mb)
			} else {
				l.after(startsAfter, func() { l.moveClicksAt(2 * mb) })
			}
			var copied int64
			l.after(startsAfter+50*time.Second, func() { copied = l.copiedOfClicks() })
			res := l.expectDone(l.plan(d))
			if copied < 95*mb || copied > 105*mb || res.Elapsed > 90 {
				t.Errorf("the other tool copied %d bytes in 50 s, want 100 MB; the run took %.0f s\n%s", copied, res.Elapsed, l.eventLog())
			}
			l.expectMessage("would have to replace its throttle on broker 3")
		})
	}
}

func TestOnlyTheRepairOfRefusedWritesSpeedsUpAnotherTool(t *testing.T) {
	t.Parallel()
	for minISR, isSpedUp := range map[string]bool{"1": false, "2": true} {
		t.Run("min ISR "+minISR, func(t *testing.T) {
			orders := withOverride(liveTopic("orders", 100*mb, list(1, 4)), state.MinISRConfig, minISR)
			l := newLab(t, liveTopic("clicks", 10_000*mb, list(1)), orders, liveTopic("views", mb, list(1, 2)))
			l.must(l.StopBroker(4))
			l.passTime(time.Minute)
			l.moveClicksAt(2 * mb)
			repaired := pinnedTopic("orders", list(1, 3))
			repaired.Config[state.MinISRConfig] = minISR
			d := desiredState(50*mb, repaired, pinnedTopic("views", list(1, 3)))
			d.Brokers = []config.Broker{{ID: 4, Dead: true, Weight: 1}}
			// By then, the repair has ended, and the other move waits.
			var early, late int64
			l.after(120*time.Second, func() { early = l.copiedOfClicks() })
			l.after(150*time.Second, func() { late = l.copiedOfClicks() })
			l.applyFor(160*time.Second, l.plan(d))
			if p := l.partition("orders", 0); !state.SameSet(p.ISR, list(1, 3)) {
				t.Errorf("orders-0 is not repaired: %+v\n%s", p, l.eventLog())
			}
			isSaid := strings.Contains(strings.Join(l.messages(event.Warning), "\n"), "also speeds up the move of clicks-0")
			if (early > 250*mb) != isSpedUp || isSaid != isSpedUp || late-early > 61*mb {
				t.Errorf("the other tool has copied %d bytes after 120 s, and %d after 150 s\n%s", early, late, l.eventLog())
			}
		})
	}
}

func TestABusyRepairLeavesAnotherToolItsRate(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("clicks", 10_000*mb, list(1)), liveTopic("orders", 50*mb, list(1, 2, 4)))
	l.must(l.Traffic("orders", 0, 3*mb))
	l.must(l.StopBroker(4))
	l.passTime(10 * time.Second)
	l.moveClicksAt(2 * mb)
	d := desiredState(50*mb, pinnedTopic("orders", list(1, 2, 3)))
	d.Brokers = []config.Broker{{ID: 4, Dead: true, Weight: 1}}
	var early, late int64
	l.after(60*time.Second, func() { early = l.copiedOfClicks() })
	l.after(120*time.Second, func() { late = l.copiedOfClicks() })
	l.applyFor(130*time.Second, l.plan(d))
	if copied := late - early; copied < 30*mb || copied > 130*mb {
		t.Errorf("the other tool has copied %d bytes in a minute, want a share of its 2 MB/s\n%s", copied, l.eventLog())
	}
}
