package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

// declareBroker adds or replaces a broker block, and fills in its weight and source line.
func declareBroker(d *config.Desired, b config.Broker) *config.Desired {
	b.Weight, b.Source = 1, diag.Source{File: "main.hcl", Line: 1}
	setBlock(d, b)
	return d
}

// afterPlan returns the cluster as it is once the plan has been applied.
func afterPlan(p *plans.Plan, s *state.Snapshot) *state.Snapshot {
	s = afterMovesInFlight(s)
	for _, step := range p.Steps {
		s = planner.Replay(s, step)
	}
	return s
}

// inSync returns a snapshot without moves in flight and with all live replicas in sync.
func inSync(s *state.Snapshot) *state.Snapshot {
	for _, t := range s.Topics {
		step := plans.Step{Kind: plans.Reassign, Topic: t.Name}
		for _, p := range t.Partitions {
			step.Moves = append(step.Moves, plans.Move{Topic: t.Name, Partition: p.ID, After: p.Target()})
		}
		s = planner.Replay(s, step)
	}
	return s
}

// With leaders = false, broker 0 keeps leading a partition only if no other replica can lead it.
// This holds for declared and undeclared topics, whatever the unmanaged block says.
func TestABrokerWithoutLeadersLeadsNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := withOnlyReplicasOnDisks(drawCluster(t))
		healthy := rapid.Bool().Draw(t, "healthy")
		if healthy {
			s = inSync(s)
		}
		d := drawDesired(t, s)
		before := planner.Make(declareBroker(d, config.Broker{ID: 0}), s, planner.Options{})
		p := planner.Make(declareBroker(d, config.Broker{ID: 0, NoLeaders: true}), s, planner.Options{})
		expectVerified(t, p)
		if p.Errored {
			return
		}
		if p.Summary.ReplicasAdded > before.Summary.ReplicasAdded {
			t.Fatalf("%d replicas are copied instead of %d", p.Summary.ReplicasAdded, before.Summary.ReplicasAdded)
		}
		for _, topic := range afterPlan(p, s).Topics {
			for _, part := range topic.Partitions {
				was := s.Topic(topic.Name)
				canLead := func(b state.BrokerID) bool {
					return b != 0 && slices.Contains(part.Replicas, b) && slices.Contains(was.Partitions[part.ID].ISR, b)
				}
				// Broker 90 is not registered, and Kafka refuses a replica list that names it.
				canChange := !slices.Contains(part.Replicas, 90)
				if was != nil && int(part.ID) < len(was.Partitions) && canChange && part.Leader == 0 && slices.ContainsFunc(part.ISR, canLead) {
					t.Fatalf("broker 0 leads %s-%d on %v", topic.Name, part.ID, part.Replicas)
				}
			}
		}
		if again := planner.Make(d, afterPlan(p, s), planner.Options{}); len(again.Changes) > 0 && healthy && !awaitsRestart(p) {
			t.Fatalf("the second plan changes %+v", again.Changes)
		}
	})
}

// The broker hands over its leaderships in all topics, including undeclared, excluded and internal
// ones. Only the partitions that it leads are reordered.
func TestOnlyListsOfTheBrokerWithoutLeadersAreReordered(t *testing.T) {
	s := cluster(3, 0, topic("__consumer_offsets", on(1, 2), on(2, 1), on(3, 1)), topic("mine", on(1, 3), on(3, 1)), topic("theirs", on(1, 2, 3), on(1, 2, 3), on(1)))
	d := declareBroker(desired(declaredTopic("mine", 2, 2)), config.Broker{ID: 1, NoLeaders: true})
	d.Unmanaged.Exclude = []string{"__*"}
	p := planOf(d, s)
	noErrors(t, p)
	if p.Summary.LeadersMoved != 4 || p.Summary.ReplicasAdded+p.Summary.ReplicasRemoved != 0 {
		t.Errorf("got %+v, want 4 leader changes and the same replicas", p.Summary)
	}
	if w := diagnostic(t, p, "leaders_stay"); !strings.Contains(w.Detail, "theirs-2") {
		t.Errorf("got %+v, want %q in Detail", w, "theirs-2")
	}
	if two, three := p.Brokers[1].After.Leaders, p.Brokers[2].After.Leaders; two != 3 || three != 4 {
		t.Errorf("brokers 2 and 3 lead %d and %d partitions", two, three)
	}
}

func TestABrokerGetsItsLeadersBackIfTheyAreBalanced(t *testing.T) {
	s := cluster(3, 0, topic("t", on(2, 1), on(2, 3), on(3, 1), on(3, 2), on(2, 1), on(3, 1)))
	p := planOf(desired(declaredTopic("t", 6, 2)), s)
	unchanged(t, p, "t")
	if f := findings.Diagnose(desired(), s); len(f) != 1 || f[0].Summary != "Broker 1 is not the preferred leader of any partition" {
		t.Errorf("got %+v, want length = 1 and f[0].Summary = %q", f, "Broker 1 is not the preferred leader of any partition")
	}
	balanced := declaredTopic("t", 6, 2)
	balanced.Leaders.Balance = config.BalanceTopic
	p = planOf(desired(balanced), s)
	if p.Brokers[0].After.Leaders != 2 || p.Summary.ReplicasAdded > 0 {
		t.Errorf("got %+v %+v, want Brokers[0].After.Leaders = 2 and Summary.ReplicasAdded at most 0", p.Brokers, p.Summary)
	}
}

// Every replica on a dead broker is replaced, in declared and undeclared topics. There are two
// exceptions: no live broker has the data, or the partition waits for another broker that is down.
func TestADeadBrokerIsReplaced(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		i := rapid.IntRange(0, len(s.Brokers)-1).Draw(t, "dead")
		dead := s.Brokers[i].ID
		s.Brokers[i].Alive = false
		for j := range s.Topics {
			for k := range s.Topics[j].Partitions {
				p := &s.Topics[j].Partitions[k]
				if p.ISR = slices.DeleteFunc(slices.Clone(p.ISR), func(b state.BrokerID) bool { return b == dead }); p.Leader == dead {
					p.Leader = append(p.ISR, state.NoLeader)[0]
				}
			}
		}
		d := drawDesired(t, s)
		p := planner.Make(declareBroker(d, config.Broker{ID: dead, Dead: true}), s, planner.Options{})
		expectVerified(t, p)
		lacksSpace := slices.ContainsFunc(p.Diagnostics, func(w diag.Diagnostic) bool { return w.Code == "repair_incomplete" })
		if p.Errored || lacksSpace {
			return
		}
		for _, topic := range afterPlan(p, s).Topics {
			for _, part := range topic.Partitions {
				others := slices.DeleteFunc(slices.Clone(part.Replicas), func(b state.BrokerID) bool { return b == dead })
				declared := d.Topic(topic.Name)
				if awaitsSync(p, topic.Name) && (declared == nil || len(part.Replicas) > declared.ReplicationFactor) {
					// The lower replication factor would leave this partition with only lagging
					// replicas.
					continue
				}
				down := slices.ContainsFunc(others, func(b state.BrokerID) bool { return s.Broker(b) == nil || !s.Broker(b).Alive })
				if len(others) < len(part.Replicas) && len(others) > 0 && !down && s.Topic(topic.Name).Partitions[part.ID].Leader != state.NoLeader {
					t.Fatalf("%s-%d stays on dead broker %d: %v", topic.Name, part.ID, dead, part.Replicas)
				}
			}
		}
	})
}

func TestWhatIsLostWithADeadBrokerIsNamed(t *testing.T) {
	s := cluster(4, 0, topic("__consumer_offsets", on(4, 1)), topic("lost", on(4), on(1, 4)), topic("untouched", on(1, 2)))
	s.Brokers[3].Alive = false
	for i := range s.Topics {
		for j := range s.Topics[i].Partitions {
			p := &s.Topics[i].Partitions[j]
			p.ISR = slices.DeleteFunc(slices.Clone(p.ISR), func(b state.BrokerID) bool { return b == 4 })
			p.Leader = append(p.ISR, state.NoLeader)[0]
		}
	}
	p := planOf(declareBroker(desired(), config.Broker{ID: 4, Dead: true}), s)
	noErrors(t, p)
	if w := diagnostic(t, p, "partitions_lost"); !strings.Contains(w.Summary, "1 partition cannot be recovered: lost-0") {
		t.Errorf("got %+v, want %q in Summary", w, "1 partition cannot be recovered: lost-0")
	}
	change(t, p, "__consumer_offsets")
	if c := change(t, p, "lost"); len(c.Assignments) != 1 || c.Assignments[0].Partition != 1 {
		t.Errorf("got %+v, want len(Assignments) = 1 and Assignments[0].Partition = 1", c)
	}
	unchanged(t, p, "untouched")
	s.Brokers[3].Alive = true
	diagnostic(t, planOf(declareBroker(desired(), config.Broker{ID: 4, Dead: true}), s), "broker_alive")
}

// Since Kafka 4.3, a broker's configs show that it supports cordons.
func TestADrainingBrokerIsCordoned(t *testing.T) {
	s := cluster(3, 0, topic("t", on(1, 2)))
	for i := range s.Brokers {
		s.Brokers[i].Config = map[string]state.ConfigValue{state.CordonConfig: {Source: state.SourceDefault}}
	}
	s.Brokers[0].Config = nil
	cordons := func(b config.Broker) string {
		out := ""
		for _, b := range planOf(declareBroker(desired(), b), s).Brokers {
			if b.Cordons != nil {
				out += fmt.Sprint(b.ID, *b.Cordons)
			}
		}
		return out
	}
	if got := cordons(config.Broker{ID: 3, Drain: true}); got != "3 true" {
		t.Errorf("drained: %q", got)
	}
	if got := cordons(config.Broker{ID: 1, Drain: true}); got != "" {
		t.Errorf("an older broker: %q", got)
	}
	before := planOf(desired(), s)
	drained := planOf(declareBroker(desired(), config.Broker{ID: 3, Drain: true}), s)
	if drained.Empty() || drained.Digest == before.Digest {
		t.Error("a cordon is not a change")
	}
	s.Brokers[2].Cordoned = true
	if got := cordons(config.Broker{ID: 3, Undrain: true}); got != "3 false" {
		t.Errorf("back in use: %q", got)
	}
	if got := cordons(config.Broker{ID: 3}) + cordons(config.Broker{ID: 3, Drain: true}); got != "" {
		t.Errorf("as it is: %q", got)
	}
}

func TestADrainWarnsOfATopicThatOnlyLeavesADeadBroker(t *testing.T) {
	s := cluster(4, 0, topic("a", on(1, 2), on(2, 4)))
	s.Brokers[3].Alive = false
	p := planOf(declareBroker(drain(desired(), 1), config.Broker{ID: 4, Dead: true}), s)
	if d := diagnostic(t, p, "drain_incomplete"); !strings.Contains(d.FullDetail(), "To move undeclared topics") {
		t.Errorf("got %+v, want %q in it", d.Detail, "To move undeclared topics")
	}
}

// Kafka elects the next replica of the list if the leader fails.
func TestABrokerWithoutLeadersIsTheLastToTakeOver(t *testing.T) {
	p := planOf(declareBroker(desired(), config.Broker{ID: 1, NoLeaders: true}), cluster(3, 0, topic("a", on(1, 2, 3))))
	if got := change(t, p, "a").Assignments[0].After; !slices.Equal(got, on(2, 3, 1)) {
		t.Errorf("got %v, want %v", got, on(2, 3, 1))
	}
}

func TestADrainSaysIfItsCordonCannotBeCompared(t *testing.T) {
	const dirs, configs = state.PartLogDirs, state.PartBrokerConfig
	drains, undrains := config.Broker{ID: 2, Drain: true}, config.Broker{ID: 2, Undrain: true}
	older := state.Broker{ID: 2, Alive: true}
	supports := state.Broker{ID: 2, Alive: true, Config: map[string]state.ConfigValue{state.CordonConfig: {}}}
	cordoned := state.Broker{ID: 2, Alive: true, Cordoned: true}
	for name, test := range map[string]struct {
		block       config.Broker
		live        state.Broker
		unread      []state.Part
		hasReplicas bool
		want        diag.Severity
	}{
		"all was read":                      {block: drains, live: supports},
		"no log dirs":                       {block: drains, live: supports, unread: []state.Part{dirs}, want: diag.SeverityError},
		"no log dirs of an older broker":    {block: drains, live: older, unread: []state.Part{dirs}},
		"no configs":                        {block: drains, live: older, unread: []state.Part{configs}, want: diag.SeverityError},
		"no configs, but already cordoned":  {block: drains, live: cordoned, unread: []state.Part{configs}},
		"nothing, and drain = false":        {block: undrains, live: older, unread: []state.Part{dirs, configs}, hasReplicas: true, want: diag.SeverityError},
		"nothing, but replicas must move":   {block: drains, live: older, unread: []state.Part{dirs, configs}, hasReplicas: true, want: diag.SeverityWarning},
		"nothing, but the broker is down":   {block: drains, live: state.Broker{ID: 2}, unread: []state.Part{dirs, configs}},
		"nothing, but drain is not written": {block: config.Broker{ID: 2}, live: older, unread: []state.Part{dirs, configs}},
	} {
		s := cluster(2, 0, topic("t", on(1)))
		if test.hasReplicas {
			s = cluster(2, 0, topic("t", on(2)))
		}
		s.Brokers[1] = test.live
		for _, part := range test.unread {
			s.AddUnread(state.Unread{What: part, Name: "2", Cause: state.CauseTimeout})
		}
		var got diag.Severity
		if p := planOf(declareBroker(desired(declaredTopic("t", 1, 1)), test.block), s); reports(p, plans.CordonUnknown) {
			got = diagnostic(t, p, plans.CordonUnknown).Severity
		}
		if got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

func TestABrokerIsNamedOnlyForWhatKeepsItsPartitions(t *testing.T) {
	for name, test := range map[string]struct {
		fault func(*state.Snapshot, state.BrokerID)
		block config.Broker
		want  string
	}{
		"down":                   {fault: takeDown},
		"down, without leaders":  {fault: takeDown, block: config.Broker{NoLeaders: true}},
		"its rack is unknown":    {fault: takeDownAndHideRack, want: "rack_unknown"},
		"dead, in unknown rack":  {fault: takeDownAndHideRack, block: config.Broker{Dead: true}},
		"unregistered":           {fault: brokerFaults["unregistered"], want: "broker_unregistered"},
		"cordoned":               {fault: brokerFaults["cordoned"], want: "broker_cordoned"},
		"cordoned for its drain": {fault: brokerFaults["cordoned"], block: config.Broker{Drain: true}},
	} {
		s := cluster(4, 2, topic("t", on(1)))
		test.fault(s, 1)
		test.block.ID = 1
		p := planOf(declareBroker(desired(declaredTopic("t", 1, 1)), test.block), s)
		if got := codesAmong(p, "rack_unknown", "broker_unregistered", "broker_cordoned", "leaders_stay"); got != test.want {
			t.Errorf("%s: got %v, want got = %v", name, codes(p), test.want)
		}
	}

	// A cordon is expected while the drain is only outside of the scope.
	s := cluster(2, 0, topic("t", on(1)))
	s.Broker(1).Cordoned = true
	if p := planner.Make(drain(desired(declaredTopic("t", 1, 1)), 1), s, planner.Options{Scope: plans.Only("topic.t")}); reports(p, "broker_cordoned") {
		t.Errorf("got %v, want reports(p, broker_cordoned) = false", codes(p))
	}
}

// Only t-0 is both managed by the plan and on the unhealthy broker.
func TestOnlyPartitionsThatABrokerHoldsBackAreNamed(t *testing.T) {
	for code, fault := range map[string]func(*state.Snapshot, state.BrokerID){
		"rack_unknown":        takeDownAndHideRack,
		"broker_unregistered": brokerFaults["unregistered"],
		"broker_cordoned":     brokerFaults["cordoned"],
	} {
		s := cluster(4, 2, topic("t", on(1, 2), on(3, 4)), topic("theirs", on(1, 2)))
		fault(s, 1)
		p := planOf(desired(declaredTopic("t", 2, 2)), s)
		if mentions(t, diagnostic(t, p, code), "1 partition", "t-0"); codesAmong(p, code, "leaders_stay") != code {
			t.Errorf("got %v, want codesAmong(p, code, leaders_stay) = %v", codes(p), code)
		}
	}
}

// Broker 1 is down and its rack is unknown. It has a replica of t-0.
func TestAnUnknownRackIsBlamedOnlyIfARuleNeedsIt(t *testing.T) {
	unspread := declaredTopic("t", 2, 2)
	unspread.Replicas.RackSpread = config.SpreadNone
	undeclared := desired()
	undeclared.Unmanaged.Replicas = config.UnmanagedDrain
	for name, d := range map[string]*config.Desired{
		"no rack rule":          desired(unspread),
		"the topic only drains": undeclared,
		"the topic has errors":  desired(declaredTopic("t", 2, 9)),
	} {
		s := cluster(4, 2, topic("t", on(1, 2), on(3, 4)))
		takeDownAndHideRack(s, 1)
		if p := planOf(d, s); reports(p, "rack_unknown") {
			t.Errorf("%s: got %v, want reports(p, rack_unknown) = false", name, codes(p))
		}
	}
}

func TestAPartitionThatACordonHoldsBackIsNotBlamedOnARack(t *testing.T) {
	s := cluster(4, 2, topic("t", on(1, 2), on(3, 4)))
	takeDownAndHideRack(s, 1)
	s.Broker(3).Cordoned = true
	mentions(t, diagnostic(t, planOf(desired(declaredTopic("t", 2, 2)), s), "rack_unknown"), "1 partition", "t-0")

	s = cluster(2, 0, topic("t", on(1)))
	s.Broker(1).Cordoned = true
	if p := planOf(desired(declaredTopic("t", 1, 1)), s); codesAmong(p, "rack_unknown", "broker_cordoned") != "broker_cordoned" {
		t.Errorf("without racks: %v", codes(p))
	}
}

func TestEvenLeadersAreElectedEvenIfNoListChanges(t *testing.T) {
	s := cluster(2, 0, topic("t", on(1, 2), on(2, 1)))
	s.Topics[0].Partitions[0].Leader = 2
	w := declaredTopic("t", 2, 2)
	unchanged(t, planOf(desired(w), s), "t")
	w.Leaders.Balance = config.BalanceTopic
	if got := formatSteps(planOf(desired(w), s)); !strings.HasPrefix(got, string(plans.ElectLeaders)) {
		t.Errorf("the steps are %q", got)
	}
}
