package apply_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner"
	"ballast/state"
	"ballast/test/checker/harness"
	"ballast/workflow/report/status"
)

// These tests run the everyday uses of apply on the embedded cluster.

func TestCopiesThenPartitionsThenTheRest(t *testing.T) {
	t.Parallel()
	l := newLab(t, withOverride(liveTopic("orders", 50*mb, list(1, 3), list(3, 5), list(5, 1)), "follower.replication.throttled.replicas", "*"), liveTopic("old", 0, list(1)))
	d := desiredState(5*mb, declaredTopic("new", 3, 2), declaredTopic("orders", 10, 3))
	d.Topics[1].Config["retention.ms"] = "1000"
	d.Topics[1].AllowDataLoss.Any = true
	d.Absent = []config.AbsentTopic{{Name: "old"}}
	l.mustApply(d)
	for _, r := range l.Requests(int16(kmsg.CreatePartitions)) {
		if len(r.InFlight) > 0 {
			t.Errorf("partitions were added while moves of %v were in flight", r.InFlight)
		}
	}
	for _, p := range l.Sandbox.Snapshot().Topic("orders").Partitions {
		if len(p.Replicas) != 3 || len(p.ISR) != 3 {
			t.Errorf("partition %d is %+v, want 3 replicas in sync", p.ID, p)
		}
	}
}

func TestCopiesAndMinISRAreRaisedTogether(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 10*mb, list(1)))
	l.must(l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource}, "min.insync.replicas", ptr("2")))
	topic := declaredTopic("orders", 1, 3)
	topic.Config["min.insync.replicas"] = "2"
	if res := l.mustApply(desiredState(10*mb, topic)); res.Elapsed > 10 {
		t.Errorf("took %.0f s, want at most 10\n%s", res.Elapsed, l.eventLog())
	}
}

func ptr[T any](v T) *T { return &v }

func TestALowerPartitionCountWritesNothing(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", mb, list(1), list(3), list(5)))
	snap, err := l.client.Snapshot(t.Context())
	l.must(err)
	l.expectRefused(planner.Make(desiredState(mb, declaredTopic("orders", 2, 2)), snap, planner.Options{}), "errored_plan")
}

func TestGrowthMeetsAMoveOfAnotherTool(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 600*mb, list(1, 3)))
	l.must(l.ForeignReassignment("orders", 0, 1, 3, 5))
	l.mustApply(desiredState(50*mb, declaredTopic("orders", 4, 3)))
	l.expectMessage("already moving as planned: orders-0")
	for id := range 4 {
		if q := l.partition("orders", id); len(q.Replicas) != 3 {
			t.Errorf("partition %d is %+v, want 3 replicas", id, q)
		}
	}
}

func TestLeadersByOrderAlone(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 50*mb, list(1, 3), list(1, 5), list(1, 3)))
	topic := declaredTopic("orders", 3, 2)
	topic.Leaders.Balance = config.BalanceTopic
	if res := l.mustApply(desiredState(mb, topic)); res.Counts.ReplicasAdded != 0 || res.Counts.LeadersMoved != 2 {
		t.Errorf("got %+v, want Counts.ReplicasAdded = 0 and Counts.LeadersMoved = 2", res.Counts)
	}
	leaders := map[state.BrokerID]bool{}
	for id := range 3 {
		leaders[l.partition("orders", id).Leader] = true
	}
	if len(leaders) != 3 {
		t.Errorf("the leaders are %v, want 3 different brokers", leaders)
	}
}

// Kafka can rebalance leaders at any moment, and then elects all preferred leaders at once.
// Reordering a replica list must therefore count against the limit on elections.
func TestReorderingsKeepTheLimitOfElections(t *testing.T) {
	t.Parallel()
	const partitions = 12
	l := newLab(t, liveTopic("orders", mb, slices.Repeat([][]state.BrokerID{list(1, 2)}, partitions)...))
	d := desiredState(0, pinnedTopic("orders", slices.Repeat([][]state.BrokerID{list(2, 1)}, partitions)...))
	d.Apply.Elections = config.Elections{Count: 4, Every: 5}
	var batches []time.Time
	l.onEvent = func(e event.Event) {
		if e.Kind != event.Submitted {
			return
		}
		if len(e.Partitions) > 4 || (len(batches) > 0 && e.At.Sub(batches[len(batches)-1]) < 5*time.Second) {
			t.Errorf("too many lists are reordered:\n%s", l.eventLog())
		}
		batches = append(batches, e.At)
	}
	if res := l.mustApply(d); len(batches) != 3 || res.Elapsed > 15 {
		t.Errorf("%d batches in %.0f s: an election must not count again\n%s", len(batches), res.Elapsed, l.eventLog())
	}
}

func TestLeaderChangesAreSpacedOut(t *testing.T) {
	t.Parallel()
	var lists [][]state.BrokerID
	for range 6 {
		lists = append(lists, list(1, 3))
	}
	l := newLab(t, ledBy(liveTopic("led", 0, lists...), 3, 3, 3, 3, 3, 3), liveTopic("moved", 0, list(1), list(1), list(1)))
	led := declaredTopic("led", 6, 2)
	led.Leaders.Brokers = list(1)
	d := desiredState(mb, led, pinnedTopic("moved", list(5), list(5), list(5)))
	d.Apply.Elections = config.Elections{Count: 2, Every: 10}
	p := l.plan(d)
	if res := l.expectDone(p); res.Elapsed < 40 || res.Elapsed > 45 || float64(p.Estimate.Seconds) != 40 {
		t.Errorf("nine leaders changed in %.0f s with an estimate of %d s, want 40 to 45 s and an estimate of 40 s\n%s",
			res.Elapsed, p.Estimate.Seconds, l.eventLog())
	}
}

func TestWithoutAThrottleAllSourcesAreBusyAsEstimated(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 10_000*mb, list(1, 2), list(3, 4)))
	p := l.plan(desiredState(0, pinnedTopic("orders", list(5, 6), list(6, 5))))
	if res := l.expectDone(p); res.Elapsed > 1.1*float64(p.Estimate.Seconds) {
		t.Errorf("took %.0f s, want at most 10 %% above the estimate of %d s\n%s", res.Elapsed, p.Estimate.Seconds, l.eventLog())
	}
}

func TestTheSamePlanAgainAndAClusterThatMovedOn(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", mb, list(1), list(3)))
	p := l.plan(desiredState(50*mb, declaredTopic("orders", 2, 2)))
	first := l.expectDone(p)
	written := len(l.Writes())
	if res := l.expectDone(p); res.Already.ReplicasAdded != first.Counts.ReplicasAdded || len(l.Writes()) != written {
		t.Errorf("%+v, %d writes more", res, len(l.Writes())-written)
	}
	l.must(l.ForeignReassignment("orders", 1, 2, 5))
	l.clock.Advance(time.Minute)
	if said := l.expectRefused(p, "stale_plan"); !strings.Contains(said, "[2 5]") || !strings.Contains(said, "ballast plan") {
		t.Errorf("got %+v, want %q in it and %q in it", said, "[2 5]", "ballast plan")
	}
}

func TestAPlanOfAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", mb, list(1)))
	p := l.plan(desiredState(mb, declaredTopic("orders", 1, 2)))
	p.Cluster.ID = "another"
	l.expectRefused(p, "other_cluster")
}

func TestAStepOfAnUnknownKindIsRefused(t *testing.T) {
	t.Parallel()
	l, d := newSlowCopyLab(t)
	p := l.plan(d)
	p.Steps[0].Kind = "rename_topic"
	l.expectRefused(p, "unknown_step")
}

func TestInterruptedAndContinued(t *testing.T) {
	t.Parallel()
	l, d := newSlowCopyLab(t)
	res := l.applyInterrupted(l.plan(d))
	if len(res.InFlight) != 1 || len(res.Throttles) == 0 || res.Next == nil || !res.CanCancel || res.Elapsed > 30 {
		t.Errorf("got %+v, want len(InFlight) = 1, Throttles not empty, a command in Next, CanCancel = true and Elapsed at most 30", res)
	}
	l.expectDone(l.planAgain())
	l.expectConverged(d, "")
	l.expectNoUnfinishedApply()
}

// newSlowCopyLab returns a lab and a configuration that copies orders-0 to broker 5. The copy takes
// at least 20 s.
func newSlowCopyLab(t *testing.T) (*lab, *config.Desired) {
	return newLab(t, liveTopic("orders", 100*mb, list(1, 3))), desiredState(5*mb, pinnedTopic("orders", list(1, 3, 5)))
}

// cancel runs the cancel command. If all is true, it also cancels the moves of other tools.
func (l *lab) cancel(all bool) apply.CancelResult {
	l.Helper()
	var res apply.CancelResult
	l.journal(func(j *journal.Journal) {
		var err error
		res, err = harness.Cancel(l.Context(), l.checker, l.env(j), all)
		l.must(err)
	})
	return res
}

func TestInterruptedAndCancelled(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 100*mb, list(1, 3)))
	d := desiredState(5*mb, pinnedTopic("orders", list(5, 3)))
	l.applyInterrupted(l.plan(d))
	if res := l.cancel(false); res.Exit != apply.ExitDone || len(res.Canceled) != 1 || len(res.Restored) == 0 {
		t.Fatalf("want Exit = %v, len(Canceled) = 1 and Restored not empty, got %+v\n%s", apply.ExitDone, res, l.eventLog())
	}
	if q := l.partition("orders", 0); fmt.Sprint(q.Replicas) != "[1 3]" || q.Leader != 1 || q.InFlight() || l.throttles() != "" {
		t.Errorf("orders-0 is %+v with the throttles %q, want it back on [1 3], led by 1, with no move or throttle", q, l.throttles())
	}
	for _, r := range l.Requests(int16(kmsg.AlterPartitionAssignments)) {
		for _, x := range r.Message.(*kmsg.AlterPartitionAssignmentsRequest).Topics {
			if len(r.InFlight) > 0 && x.Partitions[0].Replicas != nil {
				t.Errorf("submitted in flight: %+v", x)
			}
		}
	}
	l.expectNoUnfinishedApply()
	l.mustApply(d)
}

// The cancel restores the old replicas, but Kafka 4.4 refuses the request that would restore their
// order.
func TestADrainIsCancelled(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 100*mb, list(1, 3)))
	l.applyInterrupted(l.plan(draining(desiredState(5*mb), 1)))
	if res := l.cancel(false); res.Exit != apply.ExitDone || len(res.Canceled) != 1 {
		t.Fatalf("want Exit = %v and len(Canceled) = 1, got %+v\n%s", apply.ExitDone, res, l.eventLog())
	}
	l.expectMessage("The preferred leader of orders-0 can differ")
	if q := l.partition("orders", 0); fmt.Sprint(q.Replicas) != "[3 1]" || l.throttles() != "" {
		t.Errorf("%+v, throttles %s", q, l.throttles())
	}
	l.expectNoUnfinishedApply()
}

// After cancelling another tool's move, ballast restores the replica order if the plan in the
// journal has it. Otherwise it reports that the order is unknown. It refuses a cancel that would
// lose a partition.
func TestACancelOfMovesOfOthers(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("known", 1000*mb, list(1)), liveTopic("strange", 1000*mb, list(1, 2), list(3)), liveTopic("last", 1000*mb, list(6)))
	l.mustApply(desiredState(1000*mb, pinnedTopic("known", list(3, 1))))
	l.must(l.ForeignReassignment("known", 0, 1, 4, 3))
	l.must(l.ForeignReassignment("strange", 0, 2, 4))
	l.must(l.ForeignReassignment("strange", 1, 4))
	l.must(l.ForeignReassignment("last", 0, 5))
	if res := l.cancel(false); len(res.Others) != 4 || len(res.Canceled) != 0 {
		t.Errorf("got %+v, want len(Others) = 4 and Canceled empty", res)
	}
	l.must(l.StopBroker(6))
	res := l.cancel(true)
	if res.Exit != apply.ExitStopped || fmt.Sprint(res.Canceled) != "[known-0 strange-0 strange-1]" || fmt.Sprint(res.Unordered) != "[strange-0]" || len(res.Refused) != 1 || res.Refused[0].Topic != "last" {
		t.Errorf("want Exit = %v, fmt.Sprint(Canceled) = %q, fmt.Sprint(Unordered) = %q, len(Refused) = 1 and Refused[0].Topic = %q, got %+v\n%s",
			apply.ExitStopped, "[known-0 strange-0 strange-1]", "[strange-0]", "last", res, l.eventLog())
	}
	if got := l.partition("known", 0).Replicas; fmt.Sprint(got) != "[3 1]" {
		t.Errorf("known-0 is on %v", got)
	}
}

func TestElectMakesPreferredLeadersLead(t *testing.T) {
	t.Parallel()
	l := newLab(t, ledBy(liveTopic("orders", mb, list(1, 2), list(2, 3), list(3, 1), list(4, 1)), 2, 3), ledBy(liveTopic("other", mb, list(1, 2)), 2))
	l.must(l.StopBroker(4))
	start := l.clock.Now()
	l.journal(func(j *journal.Journal) {
		res, err := apply.Elect(t.Context(), l.env(j), func(topic string, _ state.BrokerID) bool { return topic == "orders" }, config.Elections{Count: 1, Every: 60})
		if err != nil || res.Exit != apply.ExitStopped || fmt.Sprint(res.Elected) != "[orders-0 orders-1]" || len(res.Left) != 1 || !strings.Contains(res.Left[0].Why, "broker 4") {
			t.Errorf("want no error, Exit = %v, fmt.Sprint(Elected) = %q, len(Left) = 1 and %q in Left[0].Why, got %+v, %v\n%s",
				apply.ExitStopped, "[orders-0 orders-1]", "broker 4", res, err, l.eventLog())
		}
	})
	if took := l.clock.Now().Sub(start); took < time.Minute || l.partition("other", 0).Leader != 2 {
		t.Errorf("took %s, want at least a minute, and broker 2 to still lead other-0\n%s", took, l.eventLog())
	}
}

func TestNoMoveBeginsThatCannotEndInTime(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 500*mb, list(1), list(1), list(1)))
	d := desiredState(10*mb, pinnedTopic("orders", list(1, 3), list(1, 3), list(1, 3)))
	d.Apply.MaxMovesPerBroker = 1
	l.configureRun = func(o *apply.Options) { o.MaxDuration = 150 * time.Second }
	res := l.expectStopped(l.plan(d))
	if len(res.InFlight) != 0 || len(res.Throttles) != 0 || res.Moves.Done != 2 || !strings.Contains(res.Reason, "-max-duration") {
		t.Errorf("want InFlight empty, Throttles empty, Moves.Done = 2 and %q in Reason, got %+v\n%s",
			"-max-duration", res, l.eventLog())
	}
	l.configureRun = nil
	l.expectDone(l.planAgain())
	l.expectConverged(d, "")
}

func TestStatusSaysWhoseMovesAndThrottlesAre(t *testing.T) {
	t.Parallel()
	l, d := newSlowCopyLab(t)
	l.must(l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "2"}, "leader.replication.throttled.rate", ptr("5")))
	l.applyInterrupted(l.plan(d))
	l.journal(func(j *journal.Journal) {
		from := status.Source{Cluster: l.client, Journal: j, Now: l.clock.Now}
		first, err := status.Read(t.Context(), from, nil)
		l.must(err)
		l.clock.Advance(5 * time.Second)
		rep, err := status.Read(t.Context(), from, first)
		l.must(err)
		if len(rep.Moves) != 1 || !rep.Moves[0].Ours || rep.Moves[0].Copies[0].Rate == nil || !rep.Unfinished || rep.Note != "interrupted" {
			t.Errorf("got %+v, want len(Moves) = 1, Moves[0].Ours = true, Moves[0].Copies[0].Rate other than nil, Unfinished = true and Note = %q",
				rep, "interrupted")
		}
		for _, x := range rep.Throttles {
			if x.Ours != (x.Resource.Name != "2") {
				t.Errorf("got %+v, want Ours = %v", x, (x.Resource.Name != "2"))
			}
		}
	})
}

// A rehearsal of a copy that takes all night reads the metadata only about a hundred times.
func TestARehearsalLooksRarelyWhileLongCopiesRun(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("long", 100_000*mb, list(1)))
	l.configureRun = func(o *apply.Options) { o.Foresee = l.UntilNextEvent }
	began := l.clock.Now()
	d := desiredState(5*mb, pinnedTopic("long", list(1, 4)))
	d.Apply.StallTimeout = 15 * 60
	l.mustApply(d)
	if took, looks := l.clock.Now().Sub(began), len(l.Requests(int16(kmsg.Metadata))); took < 5*time.Hour || looks > 200 {
		t.Errorf("%d metadata requests in %s, want at most 200 in at least 5h", looks, took)
	}
}
