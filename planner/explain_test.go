package planner_test

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"ballast/config"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

// alternativeFor returns what an explanation says about putting the replica on broker id instead.
func alternativeFor(t *testing.T, r planner.ExplainedReplica, id int) planner.Alternative {
	t.Helper()
	for _, a := range r.Others {
		if int(a.Broker) == id {
			return a
		}
	}
	t.Fatalf("nothing of broker %d in %+v", id, r.Others)
	return planner.Alternative{}
}

func TestAnExplanationFollowsThePlanThatRevertsADrain(t *testing.T) {
	s := cluster(3, 0, topic("t", on(1, 3, 2)))
	moving := &s.Topics[0].Partitions[0]
	moving.Adding, moving.Removing, moving.ISR = on(3), on(2), on(1, 2)
	d := declareBroker(desired(declaredTopic("t", 1, 2)), config.Broker{ID: 2, Undrain: true})
	o := planner.Options{
		Scope:     plans.OnlyKeys([]plans.Key{plans.BrokerKey(2, plans.FieldDrain, "")}),
		MoveOwner: func(state.TopicPartition, []state.BrokerID) plans.Owner { return plans.Ballast },
	}
	want := change(t, planner.Make(d, s, o), "t").Assignments[0].After
	e, err := planner.Explain(d, s, o, "t", 0)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(e.After, want) {
		t.Errorf("the explanation has brokers %v, but the plan has %v", e.After, want)
	}
}

// Broker 1 is dead and broker 2 drains. Brokers 3 and 4 have the space for the repair, but not for the drain.
func TestAnExplanationFollowsThePlanThatPostponesADrain(t *testing.T) {
	lists := slices.Concat(times(2, 2, 1), times(14, 2))
	s := withFreeSpace(cluster(4, 0, withSize(topic("t", lists...), 10)), 500, 500, 120, 120)
	takeDown(s, 1)
	d := declareBroker(drain(desired(declaredTopic("t", 0, 0)), 2), config.Broker{ID: 1, Dead: true})
	for _, planned := range afterPlan(planOf(d, s), s).Topic("t").Partitions {
		if e := explained(t, d, s, "t", planned.ID); !slices.Equal(e.After, planned.Replicas) {
			t.Errorf("partition %d: the explanation has brokers %v, but the plan has %v",
				planned.ID, e.After, planned.Replicas)
		}
	}
}

func TestAnExplanationSaysWhyADrainLeavesATopicWhereItIs(t *testing.T) {
	s := cluster(3, 0, topic("t", on(1)), topic("wide", on(1, 2, 3)))
	d := drain(desired(declaredTopic("t", 1, 1), declaredTopic("wide", 1, 3), declaredTopic("wider", 1, 4)), 1)
	if p := planOf(d, s); !slices.Equal(p.Scope.Unmoved, []string{"wide", "wider"}) {
		t.Fatalf("the plan leaves out %q, want wide and wider", p.Scope.Unmoved)
	}
	e, err := planner.Explain(d, s, planner.Options{}, "wide", 0)
	if err != nil || len(e.Failed) != 1 || !slices.Equal(e.After, e.Before) {
		t.Errorf("got %+v, %v, want the same brokers and the topic's error", e, err)
	}
	_, err = planner.Explain(d, s, planner.Options{}, "wider", 0)
	if err == nil || !strings.Contains(err.Error(), "cannot be planned") {
		t.Errorf("got %v, want the error of the new topic", err)
	}
}

func TestAnExplanationNamesTheRuleOrTheCostOfEveryOtherBroker(t *testing.T) {
	// Brokers 1, 4 are in rack a, 2, 5 in b, 3, 6 in c; 6 drains.
	s := cluster(6, 3, topic("full", on(5), on(5)), topic("t", on(1, 6, 2)))
	d := drain(desired(declaredTopic("t", 1, 3)), 6)
	e, err := planner.Explain(d, s, planner.Options{}, "t", 0)
	if err != nil {
		t.Fatal(err)
	}
	if e.Reasons[0] != plans.ReasonDrain || len(e.Rules) != 4 {
		t.Errorf("got %+v, want Reasons[0] = %v and len(Rules) = 4", e, plans.ReasonDrain)
	}
	for _, r := range e.Replicas {
		switch r.Broker {
		case 1:
			if a := alternativeFor(t, r, 4); !r.Kept || !a.Allowed || a.Copies != 1 || *a.Bytes != 100 {
				t.Errorf("got %+v %+v, want Kept = true, Allowed = true, Copies = 1 and Bytes = 100", r, a)
			}
		case 3:
			if a := alternativeFor(t, r, 5); r.Kept || a.Allowed || !strings.Contains(a.Verdict, `rack "b"`) {
				t.Errorf("got %+v %+v, want Kept = false, Allowed = false and %q in Verdict", r, a, `rack "b"`)
			}
			if a := alternativeFor(t, r, 6); a.Verdict != "is draining" {
				t.Errorf("got %+v, want Verdict = %q", a, "is draining")
			}
		}
	}
}

func TestAnExplanationShowsTheLoadThatDecided(t *testing.T) {
	s := cluster(3, 0, topic("t", on(1), on(2)))
	e, err := planner.Explain(desired(declaredTopic("t", 3, 1)), s, planner.Options{}, "t", 2)
	if err != nil {
		t.Fatal(err)
	}
	r := e.Replicas[0]
	if r.Broker != 3 || !strings.Contains(r.Why, "best") || !strings.Contains(alternativeFor(t, r, 1).Verdict, "the topic would have 2 replicas there and 0 on broker 3") {
		t.Errorf("got %+v, want Broker = 3, %q in Why and %q in alternativeFor(t, r, 1).Verdict",
			r, "best", "the topic would have 2 replicas there and 0 on broker 3")
	}
}

func TestAnExplanationShowsTheErrorsOfItsTopic(t *testing.T) {
	s := cluster(1, 0, topic("t", on(1)))
	e, err := planner.Explain(desired(declaredTopic("t", 1, 2)), s, planner.Options{}, "t", 0)
	if err != nil || len(e.Failed) != 1 || len(e.After) != 1 {
		t.Errorf("got %v %+v, want no error, len(Failed) = 1 and len(After) = 1", err, e)
	}
	if _, err := planner.Explain(desired(), s, planner.Options{}, "t", 9); err == nil {
		t.Error("a partition that does not exist is explained")
	}
}

func TestAPartitionIsWrittenAsATargetWithItsNumber(t *testing.T) {
	if topic, p, err := planner.ParsePartition("topic.a.b-c[12]"); topic != "a.b-c" || p != 12 || err != nil {
		t.Errorf("got %+v, %+v, %v, want topic = %q, p = 12 and no error", topic, p, err, "a.b-c")
	}
	for _, bad := range []string{"", "orders[0]", "topic.orders", "topic.[0]", "topic.a[-1]", "topic.a[x]", "topic.a[1", "topic.a[1]]"} {
		if _, _, err := planner.ParsePartition(bad); err == nil {
			t.Errorf("%q is taken", bad)
		}
	}
}

func TestEveryPartitionCanBeExplained(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		d := drawDesired(t, s)
		for _, topic := range s.Topics {
			for _, p := range topic.Partitions {
				e, err := planner.Explain(d, s, planner.Options{}, topic.Name, p.ID)
				if d.Topic(topic.Name) == nil {
					continue // it may be deleted
				}
				if err != nil || len(e.After) == 0 || len(e.Failed) == 0 && len(e.Replicas) != len(e.After) {
					t.Fatalf("got %v %+v, want an explanation of each replica", err, e)
				}
			}
		}
	})
}

// explained explains a partition, and fails the test on an error.
func explained(t *testing.T, d *config.Desired, s *state.Snapshot, topic string, partition int32) *planner.Explanation {
	t.Helper()
	e, err := planner.Explain(d, s, planner.Options{}, topic, partition)
	if err != nil || len(e.Failed) > 0 {
		t.Fatalf("got %v, %+v, want no error and Failed empty", err, e)
	}
	return e
}

func TestAPinAllowsNoOtherBroker(t *testing.T) {
	pinned := declaredTopic("t", 1, 1)
	pinned.Replicas.Pin = map[int32][]state.BrokerID{0: on(2)}
	e := explained(t, desired(pinned), cluster(3, 0, topic("t", on(1))), "t", 0)
	for _, id := range []int{1, 3} {
		if a := alternativeFor(t, e.Replicas[0], id); a.Allowed || a.Verdict != "is not in the pin" {
			t.Errorf("got %+v, want Allowed = false and Verdict = %q", a, "is not in the pin")
		}
	}
}

func TestAlternativesRespectARequiredLeaderPlace(t *testing.T) {
	led := declaredTopic("t", 1, 2)
	led.Leaders = config.Leaders{Brokers: on(1), Required: true}
	e := explained(t, desired(led), cluster(4, 0, topic("t", on(1, 2))), "t", 0)
	if !slices.Contains(e.Rules, "leaders only on broker 1") {
		t.Errorf("got %q, want %q in it", e.Rules, "leaders only on broker 1")
	}
	if a := alternativeFor(t, e.Replicas[0], 3); a.Allowed || !strings.Contains(a.Verdict, "required") {
		t.Errorf("got %+v, want Allowed = false and %q in Verdict", a, "required")
	}
	if a := alternativeFor(t, e.Replicas[1], 3); !a.Allowed || a.Copies != 1 {
		t.Errorf("got %+v, want Allowed = true and Copies = 1", a)
	}
}

func TestGoingBackWouldSaveTheCopyThatBalanceCosts(t *testing.T) {
	even := declaredTopic("t", 2, 1)
	even.Replicas.Balance = config.BalanceTopic
	s := cluster(2, 0, topic("t", on(1), on(1)))
	for p := range int32(2) {
		e := explained(t, desired(even), s, "t", p)
		if e.Replicas[0].Kept {
			continue
		}
		a := alternativeFor(t, e.Replicas[0], 1)
		if a.Copies != -1 || a.Bytes == nil || *a.Bytes != -100 || a.Verdict != "one copy fewer, but the topic would have 2 replicas there and 0 on broker 2 (all topics: 2 and 0)" {
			t.Errorf("got %+v, want one copy and 100 bytes fewer, but an uneven topic", a)
		}
		return
	}
	t.Error("no replica moves")
}

func TestAnExplanationCountsTheRackOfAReplicaThatIsDown(t *testing.T) {
	// Broker 1 is in rack a, 2 in b, and 3 in c.
	s := cluster(3, 3, topic("t", on(1, 3)))
	s.Brokers[2].Alive = false
	e := explained(t, desired(declaredTopic("t", 1, 2)), s, "t", 0)
	if !slices.Contains(e.Rules, `0 to 1 replicas in rack "b"`) || !slices.Contains(e.Rules, `0 to 1 replicas in rack "c"`) {
		t.Errorf("got %q, want %q in it and %q in it", e.Rules, `0 to 1 replicas in rack "b"`, `0 to 1 replicas in rack "c"`)
	}
}

func TestAnUndeclaredTopicThatDrainsIsExplainedByItsOwnBounds(t *testing.T) {
	// 1 and 4 are in rack a, 2 and 5 in b, 3 and 6 in c.
	d := drain(desired(), 4)
	d.Unmanaged.Replicas = config.UnmanagedDrain
	e := explained(t, d, cluster(6, 3, topic("t", on(4, 5, 6))), "t", 0)
	if !slices.Contains(e.Rules, `1 replica in rack "a"`) {
		t.Errorf("got %q, want %q in it", e.Rules, `1 replica in rack "a"`)
	}
	for _, r := range e.Replicas {
		if r.Broker != 1 {
			continue
		}
		if a := alternativeFor(t, r, 2); a.Allowed || !strings.Contains(a.Verdict, `rack "b" has 1 of at most 1`) {
			t.Errorf("got %+v, want Allowed = false and %q in Verdict", a, `rack "b" has 1 of at most 1`)
		}
		if r.Why != "every other allowed broker would need more copies" {
			t.Errorf("got %+v, want Why = %q", r, "every other allowed broker would need more copies")
		}
	}
}

func TestExplainSaysWhyATopicIsNotPlaced(t *testing.T) {
	d := desired(declaredTopic("new", 1, 0))
	d.Absent = []config.AbsentTopic{{Name: "old", MaxBytes: 100}}
	for name, reason := range map[string]string{"new": "no replication factor", "old": "deletes", "other": "exists neither"} {
		_, err := planner.Explain(d, cluster(1, 0, topic("old", on(1))), planner.Options{}, name, 0)
		if err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: got %v, want an error and %q in the error", name, err, reason)
		}
	}
}

func TestOnlyARackRuleLimitsRacksInAnExplanation(t *testing.T) {
	s := clusterInRacks("a b a", topic("t", on(1)))
	w := declaredTopic("t", 1, 1)
	if got := strings.Join(explained(t, desired(w), s, "t", 0).Rules[1:], "; "); got != `0 to 1 replicas in rack "a"; 0 to 1 replicas in rack "b"` {
		t.Errorf("an even spread: %s", got)
	}
	w.Replicas.RackSpread = config.SpreadNone
	for _, targets := range [][]string{nil, {"broker.1"}} {
		e, err := planner.Explain(drain(desired(w), 1), s, planner.Options{Targets: targets}, "t", 0)
		if err != nil {
			t.Fatal(err)
		}
		other := state.Without(on(2, 3), e.After)[0]
		if len(e.Rules) != 1 || !alternativeFor(t, e.Replicas[0], int(other)).Allowed {
			t.Errorf("no spread, with the targets %v: %+v", targets, e)
		}
	}
}

// Rack b has no replica, because the partition keeps the one in rack c while that rack is down.
func TestAnAlternativeInTheSameRackIsAllowedWhileAnotherRackIsDown(t *testing.T) {
	s := clusterInRacks("a b c a", topic("t", on(1, 3)))
	takeDown(s, 3)
	e := explained(t, desired(declaredTopic("t", 1, 2)), s, "t", 0)
	if a := alternativeFor(t, e.Replicas[0], 4); !a.Allowed {
		t.Errorf("got %+v, want Allowed = true", a)
	}
}
