package planner_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// brokerFaults maps the name of each kind of unhealthy broker to a function that puts a broker into
// that state.
var brokerFaults = map[string]func(s *state.Snapshot, id state.BrokerID){
	"down":    func(s *state.Snapshot, id state.BrokerID) { given.Down(s, id) },
	"lagging": fallBehind,
	"refilling": func(s *state.Snapshot, id state.BrokerID) {
		fallBehind(s, id)
		for _, p := range s.Partitions {
			p.AddReplica(state.ReplicaSize{Broker: id}, 1)
		}
	},
	"cordoned": func(s *state.Snapshot, id state.BrokerID) { s.Broker(id).Cordoned = true },
	"unregistered": func(s *state.Snapshot, id state.BrokerID) {
		given.Down(s, id)
		*s.Broker(id) = state.Broker{ID: id, Unregistered: true}
	},
	"failed disk": func(s *state.Snapshot, id state.BrokerID) {
		fallBehind(s, id)
		for _, p := range s.Partitions {
			if slices.Contains(p.OutOfSync(), id) {
				p.Offline = append(p.Offline, id)
			}
		}
	},
}

// fallBehind takes a broker out of every ISR that has another replica.
func fallBehind(s *state.Snapshot, id state.BrokerID) {
	for _, p := range s.Partitions {
		if others := state.Without(p.ISR, given.On(id)); len(others) > 0 {
			p.ISR = others
			if p.Leader == id {
				p.Leader = others[0]
			}
		}
	}
}

// drawUnhealthy draws a random configuration, and a cluster in which one to three brokers have a
// fault.
func drawUnhealthy(t *rapid.T) (*config.Desired, *state.Snapshot) {
	s := drawHealthyCluster(t, 6)
	d := drawDesired(t, s)
	for _, id := range rapid.Permutation(brokerIDs(s)).Draw(t, "unwell")[:rapid.IntRange(1, 3).Draw(t, "how many")] {
		kinds := []string{"down", "lagging", "refilling", "cordoned", "unregistered", "failed disk"}
		brokerFaults[rapid.SampledFrom(kinds).Draw(t, "trouble")](s, id)
	}
	for i := range s.Brokers {
		b := &s.Brokers[i]
		block := d.DeclaredBroker(b.ID)
		block.NoLeaders = sometimes(t, "no leaders")
		block.Leads = !block.NoLeaders && b.ID%2 == 1
		block.Dead = !b.Alive && sometimes(t, "dead")
		setBlock(d, block)
		if b.Alive {
			load := s.Loads()[b.ID]
			total := int64(100*load.Replicas) + rapid.Int64Range(1, 2000).Draw(t, "spare")
			free := total - load.Bytes
			b.LogDirs = []state.LogDir{
				{Path: "/d", Total: state.KnownSize(total), Usable: state.KnownSize(free), Cordoned: b.Cordoned},
			}
			if hasOfflineReplicas(s, b.ID) && rapid.Bool().Draw(t, "reports its failed log dir") {
				b.LogDirs = append(b.LogDirs, state.LogDir{Path: "/failed", Offline: true})
			}
		}
	}
	for i := range d.Topics {
		drawBrokerRules(t, s, &d.Topics[i])
	}
	if rapid.Bool().Draw(t, "balance") {
		balanced(d)
	}
	logInput(t, d, s)
	return d, s
}

func hasOfflineReplicas(s *state.Snapshot, id state.BrokerID) bool {
	for _, p := range s.Partitions {
		if slices.Contains(p.Offline, id) {
			return true
		}
	}
	return false
}

func TestUnwellBrokersGetNothingThatTheyCannotTake(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s := drawUnhealthy(t)
		p := planOf(d, s)
		expectVerified(t, p)
		for _, c := range p.Changes {
			for _, a := range c.Assignments {
				require.Empty(t, whyImpossible(s, c.Topic, a), "%s-%d goes from %v to %v", c.Topic, a.Partition, a.Before, a.After)
			}
		}
		for _, b := range p.Brokers {
			if dirs := s.Broker(b.ID).LogDirs; !p.Errored && b.BytesIn > 0 {
				require.LessOrEqual(t, b.After.Bytes, dirs[0].Total.Bytes, "broker %d", b.ID)
			}
		}
	})
}

// whyImpossible returns a reason if an assignment needs something that an unhealthy broker cannot
// do. Otherwise it returns "".
func whyImpossible(s *state.Snapshot, topic string, a plans.Assignment) string {
	// New replicas are in sync once the move has ended.
	inSync := state.Without(a.After, a.Before)
	for _, id := range a.After {
		b := s.Broker(id)
		switch {
		case b.Unregistered && !slices.Equal(a.Before, a.After):
			return fmt.Sprintf("broker %d is not registered", id)
		case slices.Contains(inSync, id) && (!b.Alive || b.Cordoned):
			return fmt.Sprintf("broker %d takes no replicas", id)
		}
	}
	if live := s.Partition(state.TopicPartition{Topic: topic, Partition: a.Partition}); live != nil {
		inSync = append(inSync, live.ISR...)
	}
	if len(inSync) > 0 && !slices.Contains(inSync, a.LeaderAfter) {
		return fmt.Sprintf("leader %d is out of sync", a.LeaderAfter)
	}
	return ""
}

// mentions checks that the summary or the detail of a diagnostic contains each part.
func mentions(t *testing.T, d diag.Diagnostic, parts ...string) {
	t.Helper()
	for _, part := range parts {
		assert.Contains(t, d.Summary+"\n"+d.FullDetail(), part)
	}
}

// withSize sets the size of each partition of a topic.
func withSize(t state.Topic, gigabytes int64) state.Topic {
	return given.WithSize(t, gigabytes*gigabyte)
}

func TestWhatABrokerMustStillFetchCounts(t *testing.T) {
	// A lagging broker does not report the sizes of its replicas, and a refilling one does.
	for _, trouble := range []string{"lagging", "refilling"} {
		t.Run(trouble, func(t *testing.T) {
			logs := withSize(topic("logs", given.On(1, 2)), 800)
			s := withFreeSpace(given.Cluster(3, 0, logs, withSize(topic("t", given.On(1, 3)), 150)), 50, 1000, 850)
			brokerFaults[trouble](s, 2)
			s.Topics[1].Partitions[0].Size = state.KnownSize(200 * gigabyte)
			full := diagnostic(t, planOf(drain(desired(declaredTopic("t", 1, 2)), 3), s), "disk_full")
			mentions(t, full, "Broker 2", "has 1.0 TB free and must still fetch 800 GB", "copies 200 GB")
			d := balanced(desired(declaredTopic("t", 1, 2)))
			mentions(t, diagnostic(t, planOf(d, s), "balance_paused"), "broker 2 refills")
		})
	}
}

func TestABrokerThatLagsALittleKeepsItsFreeSpace(t *testing.T) {
	logs := withSize(topic("logs", given.On(1, 2)), 600)
	s := withFreeSpace(given.Cluster(3, 0, logs, withSize(topic("t", given.On(1, 3)), 200)), 200, 350, 800)
	fallBehind(s, 2)
	expectGigabytes(t, planOf(drain(desired(declaredTopic("t", 1, 2)), 3), s), 800, 800, 0)
}

func TestARestartingBrokerIsWhatToWaitFor(t *testing.T) {
	s := given.Cluster(3, 3)
	given.Down(s, 3)
	d := desired(declaredTopic("t", 1, 3))
	mentions(t, diagnostic(t, planOf(d, s), "infeasible_enough_brokers"), "broker 3 is down", "Wait for broker 3")
	p := planOf(desired(declaredTopic("t", 1, 4)), s)
	mentions(t, diagnostic(t, p, "infeasible_enough_brokers"), "lower replication_factor")
}

func TestAdviceNamesOnlyBrokersThatHelp(t *testing.T) {
	s := given.Cluster(6, 3)
	given.Down(s, 1, 3, 6)
	spread := declaredTopic("t", 1, 3)
	spread.Replicas.RackSpread = config.SpreadDistinct
	mentions(t, diagnostic(t, planOf(desired(spread), s), "infeasible_rack_spread_distinct"), "Wait for brokers 3, 6 ")

	// A broker whose rack is unknown may be in the rack that lacks one.
	s = given.ClusterInRacks("a b a")
	takeDownAndHideRack(s, 3)
	perRack := declaredTopic("t", 1, 2)
	perRack.Replicas.PerRack = map[string]int{"a": 2}
	mentions(t, diagnostic(t, planOf(desired(perRack), s), "infeasible_per_rack"), "Wait for broker 3 ")

	s = given.Cluster(3, 3)
	brokerFaults["cordoned"](s, 3)
	d := desired(declaredTopic("t", 1, 3))
	mentions(t, diagnostic(t, planOf(d, s), "infeasible_enough_brokers"), "lift the cordon of broker 3")
}

func TestFewerReplicasNeverMeansTheOneOnAFailedDisk(t *testing.T) {
	s := given.Cluster(4, 3, topic("t", given.On(1, 4, 2))) // 1 and 4 share a rack
	brokerFaults["failed disk"](s, 2)
	after := change(t, planOf(desired(declaredTopic("t", 1, 2)), s), "t").Assignments[0].After
	assert.ElementsMatch(t, given.On(1, 3), after)
}

func TestFewerReplicasCanLeaveTheRackOfAFailedDisk(t *testing.T) {
	s := given.Cluster(4, 3, topic("t", given.On(1, 2, 3, 4)))
	brokerFaults["failed disk"](s, 3)
	for _, spread := range []config.RackSpread{config.SpreadEven, config.SpreadKeep} {
		t.Run(string(spread), func(t *testing.T) {
			w := declaredTopic("t", 1, 3)
			w.Replicas.RackSpread = spread
			assert.ElementsMatch(t, given.On(1, 2, 4), change(t, planOf(desired(w), s), "t").Assignments[0].After)
		})
	}
}

func TestAMoveInFlightLeavesNoLeaderWhereNoneMayBe(t *testing.T) {
	s := given.Cluster(4, 0, topic("t", given.On(1, 2, 3)))
	given.Down(s, 1)
	p := &s.Topics[0].Partitions[0]
	// Broker 2 becomes the leader once this move in flight has ended.
	p.Leader, p.ISR, p.Removing = 3, given.On(3), given.On(3)
	w := declaredTopic("t", 1, 3)
	w.Replicas.Brokers = given.On(1, 2, 4)
	d := desired(w)
	setBlock(d, config.Broker{ID: 2, NoLeaders: true})
	plan := planOf(d, s)
	noErrors(t, plan)
	assert.Equal(t, state.BrokerID(4), change(t, plan, "t").Assignments[0].After[0])
}

func TestFewerReplicasWaitForTheOneThatStays(t *testing.T) {
	s := given.Cluster(2, 0, topic("t", given.On(1, 2)))
	fallBehind(s, 2)
	p := planOf(drain(desired(declaredTopic("t", 1, 1)), 1), s)
	unchanged(t, p, "t")
	noErrors(t, p)
	mentions(t, diagnostic(t, p, "awaits_sync"), "t-0", "Wait for broker 2")
	assert.Zero(t, p.Summary.TopicsUnchanged, "the topic does not match its declaration")
}

func TestAReplicaOnAnUnregisteredBrokerHasAWayOut(t *testing.T) {
	s := given.Cluster(4, 0, topic("t", given.On(1, 2)))
	brokerFaults["unregistered"](s, 2)
	d := drain(desired(declaredTopic("t", 1, 2)), 1)
	p := planOf(d, s)
	unchanged(t, p, "t")
	mentions(t, diagnostic(t, p, "broker_unregistered"), "Broker 2", "t-0", "dead = true")
	assert.Equal(t, "broker_unregistered", codesAmong(p, "broker_unregistered"), "only one broker is blamed")
	setBlock(d, config.Broker{ID: 2, Dead: true})
	assert.ElementsMatch(t, given.On(3, 4), change(t, planOf(d, s), "t").Assignments[0].After)
}

func TestAPinCanReplaceABrokerThatOnlyAReplicaListNames(t *testing.T) {
	s := given.Cluster(2, 0, topic("t", given.On(1, 90)))
	s.Topics[0].Partitions[0].ISR = given.On(1)
	w := declaredTopic("t", 1, 2)
	mentions(t, diagnostic(t, planOf(desired(w), s), "broker_unregistered"), "Broker 90", "t-0")
	w.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(1, 2)}
	assert.Equal(t, given.On(1, 2), change(t, planOf(desired(w), s), "t").Assignments[0].After)
}

func TestAPinReordersNothingWhileOneOfItsBrokersIsDown(t *testing.T) {
	s := given.Cluster(3, 0, topic("t", given.On(1, 2, 3)))
	w := declaredTopic("t", 1, 3)
	w.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(2, 1, 3)}
	change(t, planOf(desired(w), s), "t")
	given.Down(s, 3)
	p := planOf(desired(w), s)
	noErrors(t, p)
	unchanged(t, p, "t")
}

func TestARepairThatFillsTheRackMateCanUseFewerRacks(t *testing.T) {
	s := withFreeSpace(given.Cluster(6, 3, withSize(topic("t", given.On(1, 2, 3), given.On(2, 3, 1)), 200)), 600, 600, 600,
		300, 1000, 1000)
	given.Down(s, 1)
	d := desired(declaredTopic("t", 2, 3))
	setBlock(d, config.Broker{ID: 1, Dead: true})
	mentions(t, diagnostic(t, planOf(d, s), "repair_incomplete"), "1 partition", "200 GB", `rack_spread = "none"`)
	d.Topics[0].Replicas.RackSpread = config.SpreadNone
	p := planOf(d, s)
	require.False(t, p.Errored, "with the advice: %v", codes(p))
	assert.Equal(t, 2, p.Summary.ReplicasAdded, "with the advice")
}

func TestADeclaredLeaderThatLagsWaits(t *testing.T) {
	s := given.Cluster(2, 0, topic("t", given.On(1, 2)))
	fallBehind(s, 2)
	pinned, preferring := declaredTopic("t", 1, 2), declaredTopic("t", 1, 2)
	pinned.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(2, 1)}
	preferring.Leaders.Brokers = given.On(2)
	for name, w := range map[string]config.Topic{
		"a pin":        pinned,
		"a preference": preferring,
	} {
		t.Run(name, func(t *testing.T) {
			p := planOf(desired(w), s)
			unchanged(t, p, "t")
			mentions(t, diagnostic(t, p, "leader_lags"), "t-0", "Wait for broker 2")

			key := plans.TopicKey("t", plans.FieldLeaders, "")
			if w.Replicas.Pin != nil {
				key.Field = plans.FieldReplicas
			}
			merged := planner.Make(desired(w), s, planner.Options{Scope: plans.OnlyKeys([]plans.Key{key}, key.Address)})
			require.Len(t, merged.Unmet, 1)
			assert.Equal(t, key, merged.Unmet[0].Key)
		})
	}
}

func TestOnlyADeclaredLeaderThatLagsIsAwaited(t *testing.T) {
	s := given.Cluster(3, 0, topic("t", given.On(1, 3), given.On(2, 1)))
	fallBehind(s, 2)
	w := declaredTopic("t", 2, 2)
	w.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(3, 1)}
	// Broker 3 is in sync but must not lead, and t-1 has no declared leader.
	p := planOf(declareBroker(desired(w), config.Broker{ID: 3, NoLeaders: true}), s)
	noErrors(t, p)
	assert.False(t, reports(p, "leader_lags"), "%v", codes(p))
}

func TestWhatIfTakesDeclaredBrokersAsNewAndEmpty(t *testing.T) {
	s := given.Cluster(1, 0, storedOn("t", 1, 9, 9))
	d := balanced(desired(declaredTopic("t", 2, 1)), config.ByDisk)
	diagnostic(t, planner.Make(d, s, planner.Options{WhatIf: true}), "what_if_no_brokers")

	setBlock(d, config.Broker{ID: 13})
	mentions(t, diagnostic(t, planOf(d, s), "broker_not_registered"), "broker 13", "-what-if")
	p := planner.Make(d, s, planner.Options{WhatIf: true})
	expectGigabytes(t, p, 9, 9)
	var saved bytes.Buffer
	require.NoError(t, plans.Encode(&saved, p))
	_, err := plans.Decode(&saved, "p")
	require.ErrorContains(t, err, "-what-if", "reading it back")
}

func TestWhatIfSaysWhyItsBrokersMayStayEmpty(t *testing.T) {
	s := given.Cluster(3, 3, topic("t", given.On(1, 2, 3)))
	d := balanced(desired(declaredTopic("t", 1, 3)))
	setBlock(d, config.Broker{ID: 13, Rack: "typo"})
	p := planner.Make(d, s, planner.Options{WhatIf: true, Targets: []string{"broker.13"}})
	mentions(t, diagnostic(t, p, "what_if"), "-target balance", `No existing broker is in rack "typo"`)

	setBlock(d, config.Broker{ID: 13, Rack: "a"})
	w := diagnostic(t, planner.Make(d, s, planner.Options{WhatIf: true}), "what_if")
	assert.NotContains(t, w.Detail, "No existing broker")
}

func TestTheErrorNamesTheFullBrokerAmongThoseThatReceive(t *testing.T) {
	s := withFreeSpace(given.Cluster(4, 0, storedOn("t", 1, 200)), 800, 1000, 1000, 100)
	s.Broker(2).LogDirs = nil
	w := declaredTopic("t", 1, 4)
	w.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(1, 2, 3, 4)}
	mentions(t, diagnostic(t, planOf(desired(w), s), "disk_full"), "Broker 4 has too little")

	// The copy just fits on broker 3.
	d := desired(w)
	d.Apply.DiskHeadroom = 1
	mentions(t, diagnostic(t, planOf(d, withFreeSpace(s, 800, 1000, 200, 199)), "disk_full"), "Broker 4 has too little")
}

func TestAdviceToUseFewerRacksFitsTheTopicsRules(t *testing.T) {
	perRack := declaredTopic("t", 1, 2)
	perRack.Replicas.PerRack = map[string]int{"a": 1, "b": 1}
	const forUndeclared, forPerRack = "Undeclared topics follow defaults", "First remove their per_rack"
	for name, test := range map[string]struct {
		want string
		d    *config.Desired
	}{
		"a declared topic":      {"", desired(declaredTopic("t", 1, 2))},
		"an undeclared topic":   {forUndeclared, desired()},
		"a topic with per_rack": {forPerRack, desired(perRack)},
	} {
		t.Run(name, func(t *testing.T) {
			s := withFreeSpace(given.Cluster(4, 2, withSize(topic("t", given.On(1, 2)), 200)), 800, 800, 100, 1000)
			given.Down(s, 1)
			p := planOf(declareBroker(test.d, config.Broker{ID: 1, Dead: true}), s)
			detail := diagnostic(t, p, "repair_incomplete").FullDetail()
			for _, advice := range []string{forUndeclared, forPerRack} {
				assert.Equal(t, advice == test.want, strings.Contains(detail, advice))
			}
		})
	}
}

// The topic needs two replicas in rack a, but only broker 1 is usable there.
func TestAdviceNamesOnlyBrokersThatTheTopicCouldUse(t *testing.T) {
	const relax = "To fix this, lower replication_factor"
	for name, test := range map[string]struct {
		fault  func(*state.Snapshot, state.BrokerID)
		rack   string
		drains bool
		want   string
	}{
		"down": {
			fault: brokerFaults["down"], rack: "a",
			want: "1 other broker is down. Nothing is planned for this topic. Wait for broker 2",
		},
		"down, in an unknown rack": {fault: takeDownAndHideRack, rack: "a", want: "Wait for broker 2"},
		"down, in another rack": {
			fault: brokerFaults["down"], rack: "b", want: "0). Nothing is planned for this topic. " + relax,
		},
		"down, and draining":       {fault: brokerFaults["down"], rack: "a", drains: true, want: relax},
		"unregistered":             {fault: brokerFaults["unregistered"], rack: "a", want: relax},
		"cordoned":                 {fault: brokerFaults["cordoned"], rack: "a", want: "lift the cordon of broker 2."},
		"cordoned in another rack": {fault: brokerFaults["cordoned"], rack: "b", want: relax},
	} {
		t.Run(name, func(t *testing.T) {
			s := given.ClusterInRacks("a " + test.rack)
			test.fault(s, 2)
			w := declaredTopic("t", 1, 2)
			w.Replicas = config.Replicas{Racks: []string{"a"}, RackSpread: config.SpreadNone}
			d := declareBroker(desired(w), config.Broker{ID: 2, Drain: test.drains})
			p := planner.Make(d, s, planner.Options{Scope: plans.Only("topic.t")})
			mentions(t, diagnostic(t, p, "infeasible_enough_brokers"), test.want)
		})
	}
}

// Broker 2 uses 450 GB of the 700 GB that its replicas need. Two of them report what they lack, and
// the rest must be missing from the third.
func TestWhatABrokerLacksCountsOnce(t *testing.T) {
	arriving := withSize(topic("arriving", given.On(1, 2)), 100)
	reported := withSize(topic("reported", given.On(1, 2)), 200)
	arriving.Partitions[0].Adding = given.On(2)
	arriving.Partitions[0].Copied = map[state.BrokerID]int64{2: 50 * gigabyte}
	reported.Partitions[0].Copied = map[state.BrokerID]int64{2: 100 * gigabyte}
	silent := withSize(topic("silent", given.On(1, 2)), 400)
	s := withFreeSpace(given.Cluster(2, 0, arriving, reported, silent, storedOn("t", 1, 300)), 0, 550)
	fallBehind(s, 2)
	d := desired(declaredTopic("t", 1, 2))
	mentions(t, diagnostic(t, planOf(d, s), "disk_full"), "has 550 GB free and must still fetch 250 GB")
}

func TestAWarningNamesAllPartitionsThatWaitAndTheirBrokers(t *testing.T) {
	s := given.Cluster(3, 0, topic("t", given.On(1, 2), given.On(1, 3)))
	fallBehind(s, 2)
	fallBehind(s, 3)
	preferring := declaredTopic("t", 2, 2)
	preferring.Leaders.Brokers = given.On(2, 3)
	for code, d := range map[string]*config.Desired{
		"leader_lags": desired(preferring), "awaits_sync": drain(desired(declaredTopic("t", 2, 1)), 1),
	} {
		t.Run(code, func(t *testing.T) {
			mentions(t, diagnostic(t, planOf(d, s), code), `Topic "t"`, "t-0, t-1", "Wait for brokers 2, 3")
		})
	}
}

func TestABrokerWithoutLeadersStaysFirstIfThePinnedLeaderLags(t *testing.T) {
	s := given.Cluster(2, 0, topic("t", given.On(1, 2)))
	fallBehind(s, 2)
	w := declaredTopic("t", 1, 2)
	w.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(2, 1)}
	p := planOf(declareBroker(desired(w), config.Broker{ID: 1, NoLeaders: true}), s)
	noErrors(t, p)
	unchanged(t, p, "t")
	diagnostic(t, p, "leaders_stay")
}
