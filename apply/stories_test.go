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
	"ballast/internal/checker/harness"
	"ballast/planner"
	"ballast/report/status"
	"ballast/state"
)

// These tests run the everyday uses of apply on the embedded cluster.

// What apply is written for, on the embedded cluster.

func TestCopiesThenPartitionsThenTheRest(t *testing.T) {
	t.Parallel()
	l := newLab(t, with(stored("orders", 50*mb, list(1, 3), list(3, 5), list(5, 1)), "follower.replication.throttled.replicas", "*"), stored("old", 0, list(1)))
	d := limited(5*mb, wanted("new", 3, 2), wanted("orders", 10, 3))
	d.Topics[1].Config["retention.ms"] = "1000"
	d.Topics[1].AllowDataLoss = true
	d.Absent = []config.AbsentTopic{{Name: "old"}}
	l.mustApply(d)
	for _, r := range l.Requests(int16(kmsg.CreatePartitions)) {
		if len(r.InFlight) > 0 {
			t.Errorf("partitions were added while moves of %v were in flight", r.InFlight)
		}
	}
	for _, p := range l.Sandbox.Snapshot().Topic("orders").Partitions {
		if len(p.Replicas) != 3 || len(p.ISR) != 3 {
			t.Errorf("partition %d: %+v", p.ID, p)
		}
	}
}

func TestCopiesAndMinISRAreRaisedTogether(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 10*mb, list(1)))
	l.must(l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource}, "min.insync.replicas", ptr("2")))
	topic := wanted("orders", 1, 3)
	topic.Config["min.insync.replicas"] = "2"
	if res := l.mustApply(limited(10*mb, topic)); res.Elapsed > 10 {
		t.Errorf("took %.0f s\n%s", res.Elapsed, l.story())
	}
}

func ptr[T any](v T) *T { return &v }

func TestALowerPartitionCountWritesNothing(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", mb, list(1), list(3), list(5)))
	snap, err := l.client.Snapshot(t.Context())
	l.must(err)
	l.refused(planner.Make(limited(mb, wanted("orders", 2, 2)), snap, planner.Options{}), "errored_plan")
}

func TestGrowthMeetsAMoveOfAnotherTool(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 600*mb, list(1, 3)))
	l.must(l.ForeignReassignment("orders", 0, 1, 3, 5))
	l.mustApply(limited(50*mb, wanted("orders", 4, 3)))
	l.expectMessage("already moving as planned: orders-0")
	for id := range 4 {
		if q := l.partition("orders", id); len(q.Replicas) != 3 {
			t.Errorf("partition %d: %+v", id, q)
		}
	}
}

func TestLeadersByOrderAlone(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 50*mb, list(1, 3), list(1, 5), list(1, 3)))
	topic := wanted("orders", 3, 2)
	topic.Leaders.Balance = config.BalanceTopic
	if res := l.mustApply(limited(mb, topic)); res.Counts.ReplicasAdded != 0 || res.Counts.LeadersMoved != 2 {
		t.Errorf("%+v", res.Counts)
	}
	leaders := map[state.BrokerID]bool{}
	for id := range 3 {
		leaders[l.partition("orders", id).Leader] = true
	}
	if len(leaders) != 3 {
		t.Errorf("leaders %v", leaders)
	}
}

// Kafka can rebalance leaders at any moment, and then elects all preferred leaders at once.
// Reordering a replica list must therefore count against the limit on elections.
func TestReorderingsKeepTheLimitOfElections(t *testing.T) {
	t.Parallel()
	const partitions = 12
	l := newLab(t, stored("orders", mb, slices.Repeat([][]state.BrokerID{list(1, 2)}, partitions)...))
	d := limited(0, pinned("orders", slices.Repeat([][]state.BrokerID{list(2, 1)}, partitions)...))
	d.Apply.Elections = config.Elections{Count: 4, Every: 5}
	var batches []time.Time
	l.on = func(e event.Event) {
		if e.Kind != event.Submitted {
			return
		}
		if len(e.Partitions) > 4 || (len(batches) > 0 && e.At.Sub(batches[len(batches)-1]) < 5*time.Second) {
			t.Errorf("too many lists are reordered:\n%s", l.story())
		}
		batches = append(batches, e.At)
	}
	if res := l.mustApply(d); len(batches) != 3 || res.Elapsed > 15 {
		t.Errorf("%d batches in %.0f s: an election must not count again\n%s", len(batches), res.Elapsed, l.story())
	}
}

func TestLeaderChangesAreSpacedOut(t *testing.T) {
	t.Parallel()
	var lists [][]state.BrokerID
	for range 6 {
		lists = append(lists, list(1, 3))
	}
	l := newLab(t, ledBy(stored("led", 0, lists...), 3, 3, 3, 3, 3, 3), stored("moved", 0, list(1), list(1), list(1)))
	led := wanted("led", 6, 2)
	led.Leaders.Brokers = list(1)
	d := limited(mb, led, pinned("moved", list(5), list(5), list(5)))
	d.Apply.Elections = config.Elections{Count: 2, Every: 10}
	p := l.plan(d)
	if res := l.done(p); res.Elapsed < 40 || res.Elapsed > 45 || float64(p.Estimate.Seconds) != 40 {
		t.Errorf("nine leaders changed in %.0f s, estimated were %d\n%s", res.Elapsed, p.Estimate.Seconds, l.story())
	}
}

func TestWithoutAThrottleAllSourcesAreBusyAsEstimated(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 10_000*mb, list(1, 2), list(3, 4)))
	p := l.plan(limited(0, pinned("orders", list(5, 6), list(6, 5))))
	if res := l.done(p); res.Elapsed > 1.1*float64(p.Estimate.Seconds) {
		t.Errorf("%.0f s, estimated were %d\n%s", res.Elapsed, p.Estimate.Seconds, l.story())
	}
}

func TestTheSamePlanAgainAndAClusterThatMovedOn(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", mb, list(1), list(3)))
	p := l.plan(limited(50*mb, wanted("orders", 2, 2)))
	first := l.done(p)
	written := len(l.Writes())
	if res := l.done(p); res.Already.ReplicasAdded != first.Counts.ReplicasAdded || len(l.Writes()) != written {
		t.Errorf("%+v, %d writes more", res, len(l.Writes())-written)
	}
	l.must(l.ForeignReassignment("orders", 1, 2, 5))
	l.clock.Advance(time.Minute)
	if said := l.refused(p, "stale_plan"); !strings.Contains(said, "[2 5]") || !strings.Contains(said, "ballast plan") {
		t.Error(said)
	}
}

func TestAPlanOfAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", mb, list(1)))
	p := l.plan(limited(mb, wanted("orders", 1, 2)))
	p.Cluster.ID = "another"
	l.refused(p, "other_cluster")
}

func TestAStepOfAnUnknownKindIsRefused(t *testing.T) {
	t.Parallel()
	l, d := slow(t)
	p := l.plan(d)
	p.Steps[0].Kind = "rename_topic"
	l.refused(p, "unknown_step")
}

func TestInterruptedAndResumed(t *testing.T) {
	t.Parallel()
	l, d := slow(t)
	res := l.interrupted(l.plan(d))
	if len(res.InFlight) != 1 || len(res.Throttles) == 0 || !res.CanResume || !res.CanCancel || res.Elapsed > 30 {
		t.Errorf("%+v", res)
	}
	l.done(nil)
	l.expectConverged(d, "")
	l.refused(nil, "nothing_to_resume")
}

// newSlowCopyLab returns a lab and a configuration that copies orders-0 to broker 5. The copy takes
// at least 20 s.
func slow(t *testing.T) (*lab, *config.Desired) {
	return newLab(t, stored("orders", 100*mb, list(1, 3))), limited(5*mb, pinned("orders", list(1, 3, 5)))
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
	l := newLab(t, stored("orders", 100*mb, list(1, 3)))
	d := limited(5*mb, pinned("orders", list(5, 3)))
	l.interrupted(l.plan(d))
	if res := l.cancel(false); res.Exit != apply.ExitDone || len(res.Canceled) != 1 || len(res.Restored) == 0 {
		t.Fatalf("%+v\n%s", res, l.story())
	}
	if q := l.partition("orders", 0); fmt.Sprint(q.Replicas) != "[1 3]" || q.Leader != 1 || q.InFlight() || l.throttles() != "" {
		t.Errorf("%+v, throttles %s", q, l.throttles())
	}
	for _, r := range l.Requests(int16(kmsg.AlterPartitionAssignments)) {
		for _, x := range r.Message.(*kmsg.AlterPartitionAssignmentsRequest).Topics {
			if len(r.InFlight) > 0 && x.Partitions[0].Replicas != nil {
				t.Errorf("submitted in flight: %+v", x)
			}
		}
	}
	l.refused(nil, "nothing_to_resume")
	l.mustApply(d)
}

// The cancel restores the old replicas, but Kafka 4.4 refuses the request that would restore their
// order.
func TestADrainIsCancelled(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 100*mb, list(1, 3)))
	l.interrupted(l.plan(draining(limited(5*mb), 1)))
	if res := l.cancel(false); res.Exit != apply.ExitDone || len(res.Canceled) != 1 {
		t.Fatalf("%+v\n%s", res, l.story())
	}
	l.expectMessage("The preferred leader of orders-0 can differ")
	if q := l.partition("orders", 0); fmt.Sprint(q.Replicas) != "[3 1]" || l.throttles() != "" {
		t.Errorf("%+v, throttles %s", q, l.throttles())
	}
	l.refused(nil, "nothing_to_resume")
}

// After cancelling another tool's move, ballast restores the replica order if the plan in the
// journal has it. Otherwise it reports that the order is unknown. It refuses a cancel that would
// lose a partition.
func TestACancelOfMovesOfOthers(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("known", 1000*mb, list(1)), stored("strange", 1000*mb, list(1, 2), list(3)), stored("last", 1000*mb, list(6)))
	l.mustApply(limited(1000*mb, pinned("known", list(3, 1))))
	l.must(l.ForeignReassignment("known", 0, 1, 4, 3))
	l.must(l.ForeignReassignment("strange", 0, 2, 4))
	l.must(l.ForeignReassignment("strange", 1, 4))
	l.must(l.ForeignReassignment("last", 0, 5))
	if res := l.cancel(false); len(res.Others) != 4 || len(res.Canceled) != 0 {
		t.Errorf("%+v", res)
	}
	l.must(l.StopBroker(6))
	res := l.cancel(true)
	if res.Exit != apply.ExitStopped || fmt.Sprint(res.Canceled) != "[known-0 strange-0 strange-1]" || fmt.Sprint(res.Unordered) != "[strange-0]" || len(res.Refused) != 1 || res.Refused[0].Topic != "last" {
		t.Errorf("%+v\n%s", res, l.story())
	}
	if got := l.partition("known", 0).Replicas; fmt.Sprint(got) != "[3 1]" {
		t.Errorf("known-0 is on %v", got)
	}
}

func TestElectMakesPreferredLeadersLead(t *testing.T) {
	t.Parallel()
	l := newLab(t, ledBy(stored("orders", mb, list(1, 2), list(2, 3), list(3, 1), list(4, 1)), 2, 3), ledBy(stored("other", mb, list(1, 2)), 2))
	l.must(l.StopBroker(4))
	start := l.clock.Now()
	l.journal(func(j *journal.Journal) {
		res, err := apply.Elect(t.Context(), l.env(j), func(topic string) bool { return topic == "orders" }, config.Elections{Count: 1, Every: 60})
		if err != nil || res.Exit != apply.ExitStopped || fmt.Sprint(res.Elected) != "[orders-0 orders-1]" || len(res.Left) != 1 || !strings.Contains(res.Left[0].Why, "broker 4") {
			t.Errorf("%+v, %v\n%s", res, err, l.story())
		}
	})
	if took := l.clock.Now().Sub(start); took < time.Minute || l.partition("other", 0).Leader != 2 {
		t.Errorf("took %s\n%s", took, l.story())
	}
}

func TestNoMoveBeginsThatCannotEndInTime(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 500*mb, list(1), list(1), list(1)))
	d := limited(10*mb, pinned("orders", list(1, 3), list(1, 3), list(1, 3)))
	d.Apply.MaxMovesPerBroker = 1
	l.run = func(o *apply.Options) { o.MaxDuration = 150 * time.Second }
	res := l.stopped(l.plan(d))
	if len(res.InFlight) != 0 || len(res.Throttles) != 0 || res.Moves.Done != 2 || !strings.Contains(res.Reason, "-max-duration") {
		t.Errorf("%+v\n%s", res, l.story())
	}
	l.run = nil
	l.done(nil)
	l.expectConverged(d, "")
}

func TestStatusSaysWhoseMovesAndThrottlesAre(t *testing.T) {
	t.Parallel()
	l, d := slow(t)
	l.must(l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "2"}, "leader.replication.throttled.rate", ptr("5")))
	l.interrupted(l.plan(d))
	l.journal(func(j *journal.Journal) {
		from := status.Source{Cluster: l.client, Journal: j, Now: l.clock.Now}
		first, err := status.Read(t.Context(), from, nil)
		l.must(err)
		l.clock.Advance(5 * time.Second)
		rep, err := status.Read(t.Context(), from, first)
		l.must(err)
		if len(rep.Moves) != 1 || !rep.Moves[0].Ours || rep.Moves[0].Copies[0].Rate == nil || !rep.Unfinished || rep.Note != "interrupted" {
			t.Errorf("%+v", rep)
		}
		for _, x := range rep.Throttles {
			if x.Ours != (x.Resource.Name != "2") {
				t.Errorf("%+v", x)
			}
		}
	})
}

// A rehearsal of a copy that takes all night reads the metadata only about a hundred times.
func TestARehearsalLooksRarelyWhileLongCopiesRun(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("long", 100_000*mb, list(1)))
	l.run = func(o *apply.Options) { o.Foresee = l.UntilNextEvent }
	began := l.clock.Now()
	d := limited(5*mb, pinned("long", list(1, 4)))
	d.Apply.StallTimeout = 15 * 60
	l.mustApply(d)
	if took, looks := l.clock.Now().Sub(began), len(l.Requests(int16(kmsg.Metadata))); took < 5*time.Hour || looks > 200 {
		t.Errorf("%d looks in %s", looks, took)
	}
}
