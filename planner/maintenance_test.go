package planner_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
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
		require.LessOrEqual(t, p.Summary.ReplicasAdded, before.Summary.ReplicasAdded)
		for _, topic := range afterPlan(p, s).Topics {
			for _, part := range topic.Partitions {
				was := s.Topic(topic.Name)
				canLead := func(b state.BrokerID) bool {
					return b != 0 && slices.Contains(part.Replicas, b) && slices.Contains(was.Partitions[part.ID].ISR, b)
				}
				// Broker 90 is not registered, and Kafka refuses a replica list that names it.
				canChange := !slices.Contains(part.Replicas, 90)
				if was != nil && int(part.ID) < len(was.Partitions) && canChange && slices.ContainsFunc(part.ISR, canLead) {
					require.NotEqual(t, state.BrokerID(0), part.Leader, "%s-%d on %v", topic.Name, part.ID, part.Replicas)
				}
			}
		}
		if healthy && !awaitsRestart(p) && !awaitsSpace(p) {
			require.Empty(t, planner.Make(d, afterPlan(p, s), planner.Options{}).Changes)
		}
	})
}

// The broker hands over its leaderships in all topics, including undeclared, excluded and internal
// ones. Only the partitions that it leads are reordered.
func TestOnlyListsOfTheBrokerWithoutLeadersAreReordered(t *testing.T) {
	s := given.Cluster(3, 0, topic("__consumer_offsets", given.On(1, 2), given.On(2, 1), given.On(3, 1)),
		topic("mine", given.On(1, 3), given.On(3, 1)), topic("theirs", given.On(1, 2, 3), given.On(1, 2, 3), given.On(1)))
	d := declareBroker(desired(declaredTopic("mine", 2, 2)), config.Broker{ID: 1, NoLeaders: true})
	d.Unmanaged.Exclude = []string{"__*"}
	p := planOf(d, s)
	noErrors(t, p)
	assert.Equal(t, 4, p.Summary.LeadersMoved)
	assert.Zero(t, p.Summary.ReplicasAdded)
	assert.Zero(t, p.Summary.ReplicasRemoved)
	assert.Contains(t, diagnostic(t, p, "leaders_stay").Detail, "theirs-2")
	assert.Equal(t, 3, p.Brokers[1].After.Leaders)
	assert.Equal(t, 4, p.Brokers[2].After.Leaders)
}

func TestABrokerGetsItsLeadersBackIfTheyAreBalanced(t *testing.T) {
	live := topic("t", given.On(2, 1), given.On(2, 3), given.On(3, 1), given.On(3, 2), given.On(2, 1), given.On(3, 1))
	s := given.Cluster(3, 0, live)
	p := planOf(desired(declaredTopic("t", 6, 2)), s)
	unchanged(t, p, "t")
	f := findings.Diagnose(desired(), s)
	require.Len(t, f, 1)
	assert.Equal(t, "Broker 1 is not the preferred leader of any partition", f[0].Summary)
	balanced := declaredTopic("t", 6, 2)
	balanced.Leaders.Balance = config.BalanceTopic
	p = planOf(desired(balanced), s)
	assert.Equal(t, 2, p.Brokers[0].After.Leaders)
	assert.Zero(t, p.Summary.ReplicasAdded)
}

// Every replica on a dead broker is replaced, in declared and undeclared topics. There are two
// exceptions: no live broker has the data, or the partition waits for another broker that is down.
func TestADeadBrokerIsReplaced(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		i := rapid.IntRange(0, len(s.Brokers)-1).Draw(t, "dead")
		dead := s.Brokers[i].ID
		given.Down(s, dead)
		d := drawDesired(t, s)
		p := planner.Make(declareBroker(d, config.Broker{ID: dead, Dead: true}), s, planner.Options{})
		expectVerified(t, p)
		lacksSpace := slices.ContainsFunc(p.Diagnostics, func(w diag.Diagnostic) bool {
			return w.Code == "repair_incomplete"
		})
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
				isPinned := declared != nil && declared.Replicas.Pin[part.ID] != nil
				if isPinned && reports(p, "awaits_space") && reports(p, "pin_outside_scope") {
					continue // The pin waits for disk space with the rest of its topic's change, and the plan says so.
				}
				down := slices.ContainsFunc(others, func(b state.BrokerID) bool { return s.Broker(b) == nil || !s.Broker(b).Alive })
				if len(others) < len(part.Replicas) && len(others) > 0 && !down {
					require.Equal(t, state.NoLeader, s.Topic(topic.Name).Partitions[part.ID].Leader,
						"%s-%d may stay on dead broker %d only if it has no leader", topic.Name, part.ID, dead)
				}
			}
		}
	})
}

func TestWhatIsLostWithADeadBrokerIsNamed(t *testing.T) {
	s := given.Cluster(4, 0, topic("__consumer_offsets", given.On(4, 1)), topic("lost", given.On(4), given.On(1, 4)),
		topic("untouched", given.On(1, 2)))
	given.Down(s, 4)
	p := planOf(declareBroker(desired(), config.Broker{ID: 4, Dead: true}), s)
	noErrors(t, p)
	assert.Contains(t, diagnostic(t, p, "partitions_lost").Summary, "1 partition cannot be recovered: lost-0")
	change(t, p, "__consumer_offsets")
	c := change(t, p, "lost")
	require.Len(t, c.Assignments, 1)
	assert.Equal(t, int32(1), c.Assignments[0].Partition)
	unchanged(t, p, "untouched")
	s.Brokers[3].Alive = true
	diagnostic(t, planOf(declareBroker(desired(), config.Broker{ID: 4, Dead: true}), s), "broker_alive")
}

// Since Kafka 4.3, a broker's configs show that it supports cordons.
func TestADrainingBrokerIsCordoned(t *testing.T) {
	s := given.Cluster(3, 0, topic("t", given.On(1, 2)))
	for i := range s.Brokers {
		s.Brokers[i].Config = map[string]state.ConfigValue{state.CordonConfig: {Source: state.SourceDefault}}
	}
	s.Brokers[0].Config = nil
	cordons := func(b config.Broker) map[state.BrokerID]bool {
		out := map[state.BrokerID]bool{}
		for _, b := range planOf(declareBroker(desired(), b), s).Brokers {
			if b.Cordons != nil {
				out[b.ID] = *b.Cordons
			}
		}
		return out
	}
	assert.Equal(t, map[state.BrokerID]bool{3: true}, cordons(config.Broker{ID: 3, Drain: true}))
	assert.Empty(t, cordons(config.Broker{ID: 1, Drain: true}), "an older broker")
	before := planOf(desired(), s)
	drained := planOf(declareBroker(desired(), config.Broker{ID: 3, Drain: true}), s)
	assert.False(t, drained.Empty(), "a cordon is a change")
	assert.NotEqual(t, before.Digest, drained.Digest, "a cordon is a change")
	s.Brokers[2].Cordoned = true
	assert.Equal(t, map[state.BrokerID]bool{3: false}, cordons(config.Broker{ID: 3, Undrain: true}), "back in use")
	assert.Empty(t, cordons(config.Broker{ID: 3}), "drain is not written")
	assert.Empty(t, cordons(config.Broker{ID: 3, Drain: true}), "already cordoned")
}

func TestADrainWarnsOfATopicThatOnlyLeavesADeadBroker(t *testing.T) {
	s := given.Cluster(4, 0, topic("a", given.On(1, 2), given.On(2, 4)))
	s.Brokers[3].Alive = false
	p := planOf(declareBroker(drain(desired(), 1), config.Broker{ID: 4, Dead: true}), s)
	assert.Contains(t, diagnostic(t, p, "drain_incomplete").FullDetail(), "To move undeclared topics")
}

// Kafka elects the next replica of the list if the leader fails.
func TestABrokerWithoutLeadersIsTheLastToTakeOver(t *testing.T) {
	s := given.Cluster(3, 0, topic("a", given.On(1, 2, 3)))
	p := planOf(declareBroker(desired(), config.Broker{ID: 1, NoLeaders: true}), s)
	assert.Equal(t, given.On(2, 3, 1), change(t, p, "a").Assignments[0].After)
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
		"all was read": {block: drains, live: supports},
		"no log dirs": {
			block: drains, live: supports, unread: []state.Part{dirs}, want: diag.SeverityError,
		},
		"no log dirs of an older broker": {block: drains, live: older, unread: []state.Part{dirs}},
		"no configs": {
			block: drains, live: older, unread: []state.Part{configs}, want: diag.SeverityError,
		},
		"no configs, but already cordoned": {block: drains, live: cordoned, unread: []state.Part{configs}},
		"nothing, and drain = false": {
			block: undrains, live: older, unread: []state.Part{dirs, configs}, hasReplicas: true, want: diag.SeverityError,
		},
		"nothing, but replicas must move": {
			block: drains, live: older, unread: []state.Part{dirs, configs}, hasReplicas: true, want: diag.SeverityWarning,
		},
		"nothing, but the broker is down":   {block: drains, live: state.Broker{ID: 2}, unread: []state.Part{dirs, configs}},
		"nothing, but drain is not written": {block: config.Broker{ID: 2}, live: older, unread: []state.Part{dirs, configs}},
	} {
		t.Run(name, func(t *testing.T) {
			s := given.Cluster(2, 0, topic("t", given.On(1)))
			if test.hasReplicas {
				s = given.Cluster(2, 0, topic("t", given.On(2)))
			}
			s.Brokers[1] = test.live
			for _, part := range test.unread {
				s.AddUnread(state.Unread{What: part, Name: "2", Cause: state.CauseTimeout})
			}
			var got diag.Severity
			if p := planOf(declareBroker(desired(declaredTopic("t", 1, 1)), test.block), s); reports(p, plans.CordonUnknown) {
				got = diagnostic(t, p, plans.CordonUnknown).Severity
			}
			assert.Equal(t, test.want, got)
		})
	}
}

func TestABrokerIsNamedOnlyForWhatKeepsItsPartitions(t *testing.T) {
	for name, test := range map[string]struct {
		fault func(*state.Snapshot, state.BrokerID)
		block config.Broker
		want  string
	}{
		"down":                   {fault: brokerFaults["down"]},
		"down, without leaders":  {fault: brokerFaults["down"], block: config.Broker{NoLeaders: true}},
		"its rack is unknown":    {fault: takeDownAndHideRack, want: "rack_unknown"},
		"dead, in unknown rack":  {fault: takeDownAndHideRack, block: config.Broker{Dead: true}},
		"unregistered":           {fault: brokerFaults["unregistered"], want: "broker_unregistered"},
		"cordoned":               {fault: brokerFaults["cordoned"], want: "broker_cordoned"},
		"cordoned for its drain": {fault: brokerFaults["cordoned"], block: config.Broker{Drain: true}},
	} {
		t.Run(name, func(t *testing.T) {
			s := given.Cluster(4, 2, topic("t", given.On(1)))
			test.fault(s, 1)
			test.block.ID = 1
			p := planOf(declareBroker(desired(declaredTopic("t", 1, 1)), test.block), s)
			assert.Equal(t, test.want, codesAmong(p, "rack_unknown", "broker_unregistered", "broker_cordoned", "leaders_stay"))
		})
	}

	// A cordon is expected while the drain is only outside of the scope.
	s := given.Cluster(2, 0, topic("t", given.On(1)))
	s.Broker(1).Cordoned = true
	p := planner.Make(drain(desired(declaredTopic("t", 1, 1)), 1), s, planner.Options{Scope: plans.Only("topic.t")})
	assert.False(t, reports(p, "broker_cordoned"), "%v", codes(p))
}

// Only t-0 is both managed by the plan and on the unhealthy broker.
func TestOnlyPartitionsThatABrokerHoldsBackAreNamed(t *testing.T) {
	for code, fault := range map[string]func(*state.Snapshot, state.BrokerID){
		"rack_unknown":        takeDownAndHideRack,
		"broker_unregistered": brokerFaults["unregistered"],
		"broker_cordoned":     brokerFaults["cordoned"],
	} {
		t.Run(code, func(t *testing.T) {
			s := given.Cluster(4, 2, topic("t", given.On(1, 2), given.On(3, 4)), topic("theirs", given.On(1, 2)))
			fault(s, 1)
			p := planOf(desired(declaredTopic("t", 2, 2)), s)
			mentions(t, diagnostic(t, p, code), "1 partition", "t-0")
			assert.Equal(t, code, codesAmong(p, code, "leaders_stay"))
		})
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
		t.Run(name, func(t *testing.T) {
			s := given.Cluster(4, 2, topic("t", given.On(1, 2), given.On(3, 4)))
			takeDownAndHideRack(s, 1)
			p := planOf(d, s)
			assert.False(t, reports(p, "rack_unknown"), "%v", codes(p))
		})
	}
}

func TestAPartitionThatACordonHoldsBackIsNotBlamedOnARack(t *testing.T) {
	s := given.Cluster(4, 2, topic("t", given.On(1, 2), given.On(3, 4)))
	takeDownAndHideRack(s, 1)
	s.Broker(3).Cordoned = true
	mentions(t, diagnostic(t, planOf(desired(declaredTopic("t", 2, 2)), s), "rack_unknown"), "1 partition", "t-0")

	s = given.Cluster(2, 0, topic("t", given.On(1)))
	s.Broker(1).Cordoned = true
	p := planOf(desired(declaredTopic("t", 1, 1)), s)
	assert.Equal(t, "broker_cordoned", codesAmong(p, "rack_unknown", "broker_cordoned"), "without racks")
}

func TestEvenLeadersAreElectedEvenIfNoListChanges(t *testing.T) {
	s := given.Cluster(2, 0, topic("t", given.On(1, 2), given.On(2, 1)))
	s.Topics[0].Partitions[0].Leader = 2
	w := declaredTopic("t", 2, 2)
	unchanged(t, planOf(desired(w), s), "t")
	w.Leaders.Balance = config.BalanceTopic
	assert.Regexp(t, "^"+string(plans.ElectLeaders), formatSteps(planOf(desired(w), s)))
}
