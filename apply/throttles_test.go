package apply_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/report/status"
	"ballast/state"
	"ballast/state/sandbox"
)

const (
	followers = "follower.replication.throttled.rate"
	leaders   = "leader.replication.throttled.rate"
)

// Kafka accepts a throttle, but brokers show it only after a delay. No copy must start before they
// do.
func TestNothingIsCopiedBeforeItsThrottleShows(t *testing.T) {
	t.Parallel()
	for _, key := range []string{followers, leaders, state.FollowerList, state.LeaderList} {
		t.Run(key, func(t *testing.T) { nothingIsCopiedBefore(t, key) })
	}
}

func nothingIsCopiedBefore(t *testing.T, key string) {
	l := newLab(t, stored("orders", 50*mb, list(1), list(3)))
	l.HideConfig(key, 20*time.Second, 3)
	l.mustApply(limited(50*mb, wanted("orders", 2, 2)))
	set := time.Time{}
	for _, r := range l.Requests() {
		if r.Key == int16(kmsg.IncrementalAlterConfigs) && set.IsZero() {
			set = r.At
		}
		if r.Key == int16(kmsg.AlterPartitionAssignments) && r.At.Sub(set) < 20*time.Second {
			t.Errorf("moved %s after the rate was set, and it did not show for 20 s", r.At.Sub(set))
		}
	}
}

// Copies are throttled on both sides while they run.
func TestWhatIsThrottled(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 50*mb, list(1)))
	var during string
	l.once(copying, func() { during = l.throttles() })
	l.mustApply(limited(5*mb, pinned("orders", list(1, 3))))
	want := []string{"broker 1 " + leaders + "=5000000 (broker)", "broker 3 " + followers + "=5000000 (broker)",
		"topic orders follower.replication.throttled.replicas=0:3", "topic orders leader.replication.throttled.replicas=0:1"}
	if during != strings.Join(want, "\n") {
		t.Errorf("during the copy:\n%s", during)
	}
	if took := l.events[len(l.events)-1].At.Sub(l.events[0].At); took < 10*time.Second {
		t.Errorf("50 MB at 5 MB/s took %s", took)
	}
}

// Throttles that were set before the run are restored exactly, including their spelling.
func TestThrottlesOfOthersComeBack(t *testing.T) {
	t.Parallel()
	for _, source := range []state.ConfigSource{state.SourceBroker, state.SourceCluster, state.SourceStatic} {
		t.Run(string(source), func(t *testing.T) {
			t.Parallel()
			orders := with(stored("orders", 20*mb, list(1, 3), list(5, 3)), "leader.replication.throttled.replicas", "0:1, 7:9")
			l := newLabOf(t, func(o *sandbox.Options) {
				for i := range o.Snapshot.Brokers {
					o.Snapshot.Brokers[i].Config = map[string]state.ConfigValue{followers: {Value: "007000000", Source: source}, leaders: {Value: "1000", Source: source}}
				}
			}, with(orders, "follower.replication.throttled.replicas", "7:9"), with(stored("starred", 5*mb, list(5)), "follower.replication.throttled.replicas", "*"))
			before := l.throttles()
			if !strings.Contains(before, "007000000 ("+string(source)) {
				t.Fatal(before)
			}
			res := l.mustApply(limited(5*mb, wanted("orders", 2, 3), wanted("starred", 1, 2)))
			// The earlier leader throttle of 1,000 bytes per second must not slow down ballast's
			// copies.
			if res.Elapsed > 30 {
				t.Errorf("took %.0f s", res.Elapsed)
			}
		})
	}
}

// A broker's throttle is removed when the last move that needs it ends, and not earlier.
func TestAThrottleStaysUntilTheLastMove(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("first", 20*mb, list(1)), stored("second", 100*mb, list(1)))
	d := limited(5*mb, pinned("first", list(1, 4)), pinned("second", list(1, 4)))
	d.Apply.MaxMovesPerBroker = 1
	var after []string
	l.on = func(e event.Event) {
		if e.Kind == event.StepDone {
			after = append(after, l.throttles())
		}
	}
	l.mustApply(d)
	if len(after) != 2 || !strings.Contains(after[0], "broker 4 "+followers+"=5000000") || l.throttles() != "" {
		t.Errorf("%q\n%s", after, l.story())
	}
}

// Kafka limits a config value to 32,767 bytes. If a topic's list of throttled replicas would be
// longer, the topic moves in several batches.
func TestATopicOfThousandsOfPartitionsGoesInParts(t *testing.T) {
	t.Parallel()
	const partitions = 5000
	lists, goal := make([][]state.BrokerID, partitions), make([][]state.BrokerID, partitions)
	for i := range lists {
		from, to := state.BrokerID(i%3+1), state.BrokerID(i%3+4)
		lists[i], goal[i] = list(from), list(from, to)
	}
	l := newLab(t, stored("orders", 1000, lists...))
	d := limited(500*mb, pinned("orders", goal...))
	d.Apply.MaxBatchPartitions = partitions
	l.mustApply(d)
	longest, written := 0, 0
	for _, r := range l.Requests(int16(kmsg.IncrementalAlterConfigs)) {
		for _, x := range r.Message.(*kmsg.IncrementalAlterConfigsRequest).Resources {
			for _, c := range x.Configs {
				if c.Value != nil && x.ResourceName == "orders" {
					longest, written = max(longest, len(*c.Value)), written+1
					if *c.Value == "*" {
						t.Error("all replicas are throttled")
					}
				}
			}
		}
	}
	if longest > 32767 || longest < 30000 || written > 8 {
		t.Errorf("%d lists, the longest of %d bytes", written, longest)
	}
}

func TestSomebodyChangesAThrottle(t *testing.T) {
	t.Parallel()
	l, d := slow(t)
	rate := state.ConfigResource{Type: state.BrokerResource, Name: "5"}
	p := l.plan(d)
	l.on = func(e event.Event) {
		if copying(e) {
			l.must(l.ForeignConfig(rate, followers, ptr("99999")))
		}
	}
	res := l.stopped(p)
	if !strings.Contains(res.Reason, "somebody has changed "+followers+" of broker 5 twice") || len(res.InFlight) != 1 {
		t.Errorf("%+v\n%s", res, l.story())
	}
	// The value belongs to the other tool, so it must stay.
	if !strings.Contains(l.throttles(), "broker 5 "+followers+"=99999 (broker)") {
		t.Errorf("left: %s", l.throttles())
	}
}

func TestAThrottleThatOthersSetMeanwhileComesBack(t *testing.T) {
	t.Parallel()
	l, d := slow(t)
	l.interrupted(l.plan(d))
	l.must(l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "5"}, followers, ptr("777777")))
	l.done(nil)
	if got := l.throttles(); got != "broker 5 "+followers+"=777777 (broker)" {
		t.Errorf("left: %s\n%s", got, l.story())
	}
}

func TestTheRateOfARunAtWorkIsChanged(t *testing.T) {
	t.Parallel()
	l, d := slow(t)
	rate := make(chan float64, 1)
	l.run = func(o *apply.Options) { o.Rate = rate }
	l.once(copying, func() { rate <- 4 })
	if res := l.done(l.plan(d)); res.Elapsed > 15 || len(l.submitted()) != 1 {
		t.Errorf("took %.0f s\n%s", res.Elapsed, l.story())
	}
	l.expectConverged(d, "")
}

func TestAResumedRunHasAnotherThrottleOrNone(t *testing.T) {
	t.Parallel()
	for rate, want := range map[int64]string{20 * mb: "=20000000", 0: ""} {
		l, d := slow(t)
		l.interrupted(l.plan(d))
		l.run = func(o *apply.Options) { o.Throttle = &rate }
		during := "?"
		l.once(func(e event.Event) bool { return e.Kind == event.StepDone }, func() { during = l.throttles() })
		if res := l.done(nil); !strings.Contains(during, want) || want == "" && during != "" || res.Elapsed > 12 {
			t.Errorf("at %d bytes per second: %q, took %.0f s\n%s", rate, during, res.Elapsed, l.story())
		}
		l.expectConverged(d, "")
	}
}

// New records of a partition use up its throttle too, so apply adds the write rate to the throttle.
func TestProducersDoNotStarveACopy(t *testing.T) {
	t.Parallel()
	l, d := slow(t)
	l.must(l.Traffic("orders", 0, 6*mb))
	if res := l.done(l.plan(d)); res.Elapsed > 120 {
		t.Errorf("took %.0f s\n%s", res.Elapsed, l.story())
	}
}

func TestADeadBrokerTakesNoConfig(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 10*mb, list(1, 3), list(5, 3)))
	l.must(l.StopBroker(3))
	d := limited(5*mb, wanted("orders", 2, 2))
	d.Brokers = []config.Broker{{ID: 3, Drain: true}}
	l.mustApply(d)
	for _, r := range l.Requests(int16(kmsg.IncrementalAlterConfigs)) {
		for _, x := range r.Message.(*kmsg.IncrementalAlterConfigsRequest).Resources {
			if x.ResourceName == "3" {
				t.Errorf("broker 3 was configured: %+v", x)
			}
		}
	}
}

func TestLeftoverThrottlesAreCleared(t *testing.T) {
	t.Parallel()
	l := newLab(t, with(stored("orders", mb, list(1)), "leader.replication.throttled.replicas", "*"))
	for _, of := range []string{"", "2", "3"} {
		l.must(l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: of}, followers, ptr("5"+of)))
	}
	clear := func(which ...string) (gone []status.Throttle, err error) {
		l.journal(func(j *journal.Journal) {
			gone, err = apply.ClearThrottles(t.Context(), l.env(j), func(s status.Throttle) (bool, error) {
				return strings.Contains(strings.Join(which, " "), s.Resource.Name+".") || s.Resource.Name == "" && len(which) == 1, nil
			})
		})
		return gone, err
	}
	l.must(l.ForeignReassignment("orders", 0, 1, 2))
	l.StallMove("orders", 0)
	if _, err := clear("2.", "3."); err == nil || !strings.Contains(err.Error(), "orders-0 to [1 2] needs") || len(l.Writes()) > 0 {
		t.Fatalf("cleared while a move is in flight: %v", err)
	}
	l.must(l.ForeignReassignment("orders", 0))
	if gone, err := clear("3."); err != nil || len(gone) != 2 {
		t.Fatalf("%+v, %v", gone, err)
	}
	if got := l.throttles(); got != "broker 2 "+followers+"=52 (broker)\ntopic orders leader.replication.throttled.replicas=*" {
		t.Error(got)
	}
}

func TestAMoveOfAnotherToolIsNotThrottled(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 20*mb, list(1), list(1)))
	l.StallMove("orders", 0)
	l.must(l.ForeignReassignment("orders", 0, 1, 6))
	var during string
	l.once(copying, func() {
		during = l.throttles()
		l.ResumeMove("orders", 0)
	})
	l.done(l.plan(limited(5*mb, pinned("orders", list(1, 3), list(1, 3)))))
	if !strings.HasSuffix(during, state.LeaderList+"=1:1") {
		t.Errorf("during the other move:\n%s", during)
	}
}

func TestAThrottleIsNotClearedUnlessItIsKnownToBeUnused(t *testing.T) {
	startMove := func(l *lab) {
		l.StallMove("orders", 0)
		l.must(l.ForeignReassignment("orders", 0, 1, 2))
	}
	tryToClear := func(l *lab, atPrompt func()) {
		l.must(l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "2"}, followers, new("5")))
		l.journal(func(j *journal.Journal) {
			_, err := apply.ClearThrottles(l.Context(), l.env(j), func(status.Throttle) (bool, error) {
				atPrompt()
				return true, nil
			})
			if err == nil || l.throttles() == "" {
				l.Errorf("the throttle of a move was cleared: %v", err)
			}
		})
	}
	simulate(t, "a move starts while ballast asks", func(l *lab) {
		tryToClear(l, func() { startMove(l) })
	}, stored("orders", mb, list(1)))
	simulate(t, "the moves cannot be listed", func(l *lab) {
		startMove(l)
		l.InjectFault(sandbox.Fault{Key: kmsg.ListPartitionReassignments.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
		tryToClear(l, func() {})
	}, stored("orders", mb, list(1)))
}

func TestALogDirThrottleIsNotClearedWhileTheLogDirsAreUnknown(t *testing.T) {
	l := newLabOf(t, twoDisks, stored("orders", mb, list(2)))
	l.must(l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "2"}, state.LogDirRate, new("5")))
	l.InjectFault(sandbox.Fault{Key: kmsg.DescribeLogDirs.Int16(), Brokers: list(2), Code: kerr.KafkaStorageError.Code})
	l.journal(func(j *journal.Journal) {
		_, err := apply.ClearThrottles(t.Context(), l.env(j), func(status.Throttle) (bool, error) { return true, nil })
		if err == nil || len(l.Writes()) > 0 {
			t.Errorf("the throttle was cleared: %v", err)
		}
	})
}

func TestAThrottleThatKafkaKeepsDoesNotCountAsCleared(t *testing.T) {
	l := newLab(t, with(stored("orders", mb, list(1)), state.LeaderList, "*"))
	l.InjectFault(sandbox.Fault{Key: kmsg.IncrementalAlterConfigs.Int16(), Code: kerr.PolicyViolation.Code})
	l.journal(func(j *journal.Journal) {
		removed, err := apply.ClearThrottles(t.Context(), l.env(j), func(status.Throttle) (bool, error) { return true, nil })
		if err == nil || len(removed) > 0 {
			t.Errorf("removed %v, with the error %v", removed, err)
		}
	})
}

func TestTheThrottlesOfAnUnfinishedApplyAreKeptWithAWarning(t *testing.T) {
	l := newLab(t, stored("orders", 100*mb, list(1)))
	l.interrupted(l.plan(limited(5*mb, pinned("orders", list(2)))))
	l.journal(func(j *journal.Journal) {
		removed, err := apply.ClearThrottles(t.Context(), l.env(j), func(status.Throttle) (bool, error) { return true, nil })
		l.must(err)
		if len(removed) > 0 || !strings.Contains(strings.Join(l.messages(event.Warning), "\n"), "of an unfinished apply") {
			t.Errorf("removed %v\n%s", removed, l.story())
		}
	})
}

func TestAResumedRunSaysThatItDropsAHigherThrottle(t *testing.T) {
	t.Parallel()
	l, d := slow(t)
	stop := make(chan struct{})
	l.run = func(o *apply.Options) { o.Stop, o.Throttle = stop, new(2*d.Apply.BytesPerSecond) }
	l.once(copying, func() { close(stop) })
	l.stopped(l.plan(d))
	l.run, l.on = nil, nil
	l.done(nil)
	l.expectMessage("To continue as the apply began, add: -throttle ")
}
