package findings_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

func TestWhatTheWorstFailuresDo(t *testing.T) {
	const two, three = "min.insync.replicas 2", "min.insync.replicas 3"
	broker := func(id state.BrokerID, offline, below int, names ...string) *plans.FailureImpact {
		return &plans.FailureImpact{Broker: &id, Offline: offline, BelowMinISR: below, Partitions: names}
	}
	rack := func(name string, offline, below int, names ...string) *plans.FailureImpact {
		return &plans.FailureImpact{Rack: name, Offline: offline, BelowMinISR: below, Partitions: names}
	}
	racked := func(racks ...string) *state.Snapshot {
		s := cluster(topic("a", two, given.On(1, 2)))
		s.Brokers = s.Brokers[:len(racks)]
		for i, name := range racks {
			s.Brokers[i].Rack = name
		}
		return s
	}
	uncapped := cluster(topic("a", three, given.On(2, 3)))
	uncapped.MinISRCapped = new(false)
	lagging := state.Partition{Replicas: given.On(1, 2, 3), ISR: given.On(2), Leader: 2}
	five := []string{"a-0", "a-1", "a-2", "a-3", "a-4"}
	for name, test := range map[string]struct {
		s            *state.Snapshot
		broker, rack *plans.FailureImpact
	}{
		"nothing":         {cluster(topic("a", two, given.On(1, 2, 3))), broker(1, 0, 0), rack("a", 0, 0)},
		"the most writes": {cluster(topic("a", two, given.On(1, 3), given.On(2, 3))), broker(3, 0, 2), rack("c", 0, 2)},
		"offline before writes": {
			cluster(topic("a", two, given.On(1, 2), given.On(1, 2), given.On(3))), broker(3, 1, 0, "a-2"),
			rack("c", 1, 0, "a-2"),
		},
		"two replicas in a rack": {cluster(topic("a", two, given.On(1, 2, 4))), broker(1, 0, 0), rack("a", 0, 1)},
		"all replicas in a rack": {cluster(topic("a", "", given.On(1, 4))), broker(1, 0, 0), rack("a", 1, 0, "a-0")},
		"five are named":         {repeatedPartitions(6, given.On(2)), broker(2, 6, 0, five...), rack("b", 6, 0, five...)},
		"out of sync":            {cluster(topicWith(two, lagging)), broker(2, 1, 0, "a-0"), rack("b", 1, 0, "a-0")},
		"in sync, but down": {
			down(cluster(topic("a", "", given.On(1, 2))), 1), broker(2, 1, 0, "a-0"), rack("b", 1, 0, "a-0"),
		},
		"a capped min ISR":         {cluster(topic("a", three, given.On(2, 3))), broker(2, 0, 1), rack("b", 0, 1)},
		"writes that already fail": {uncapped, broker(1, 0, 0), rack("a", 0, 0)},
		"one broker":               {racked("a"), nil, nil},
		"one rack":                 {racked("a", "a"), broker(1, 0, 1), nil},
		"no rack is not a rack":    {racked("a", ""), broker(1, 0, 1), nil},
		"a broker without a rack":  {racked("", "b", "a"), broker(1, 0, 1), rack("b", 0, 1)},
	} {
		t.Run(name, func(t *testing.T) {
			ofBroker, ofRack, _ := findings.WorstFailures(&config.Desired{}, test.s)
			assert.Equal(t, test.broker, ofBroker)
			assert.Equal(t, test.rack, ofRack)
		})
	}

	_, ofRack, _ := findings.WorstFailures(declaring(config.Broker{ID: 1, Rack: "x"}, config.Broker{ID: 2, Rack: "y"}),
		racked("a", ""))
	assert.Equal(t, rack("a", 0, 1), ofRack)
	assert.Empty(t, diagnosed(&config.Desired{}, racked("a"), "broker_failure"))
	assert.Empty(t, diagnosed(&config.Desired{}, racked("a", "a"), "rack_failure"))
	assert.Contains(t, diagnosed(&config.Desired{}, racked("a", "a"), "broker_failure"), "1 partition refuses")
}

func TestARackIsBlamedOnlyIfItDoesMoreHarmThanABroker(t *testing.T) {
	const two = "min.insync.replicas 2"
	for name, test := range map[string]struct {
		list          []state.BrokerID
		brokers, rack string
	}{
		"safe":                 {given.On(1, 2, 3), "", ""},
		"both take it offline": {given.On(1), "If a broker fails, up to 1 partition goes offline\n", ""},
		"both stop writes":     {given.On(1, 2), "If a broker fails, up to 1 partition refuses acks=all writes\n", ""},
		"a rack stops writes":  {given.On(1, 2, 4), "", "If a rack fails, up to 1 partition refuses acks=all writes\n"},
		"a rack takes them all": {
			given.On(1, 4),
			"If a broker fails, up to 1 partition refuses acks=all writes\n",
			"If a rack fails, up to 1 partition goes offline\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := cluster(topic("a", two, test.list))
			assert.Equal(t, test.brokers, diagnosed(&config.Desired{}, s, "broker_failure"))
			assert.Equal(t, test.rack, diagnosed(&config.Desired{}, s, "rack_failure"))
		})
	}
}

func TestAFailureNamesTheWorstBrokerAndAFewTopics(t *testing.T) {
	s := cluster(topic("a", "", given.On(2), given.On(2)), topic("b", "", given.On(1)), topic("c", "", given.On(3)),
		topic("d", "", given.On(4)))
	f := only(t, "broker_failure", findings.Diagnose(&config.Desired{}, s))
	expectLocation(t, f, diag.Risky, "", diag.Source{})
	assert.Equal(t, "If a broker fails, up to 2 partitions go offline", f.Summary)
	assert.Contains(t, f.Detail,
		`The worst case is a failure of broker 2. Topics at risk: "a", "b", "c" and 1 more. These topics need more`)
	assert.Len(t, f.Partitions, 5)
}

func TestAPlanNamesOnlyTheTopicsThatItExposes(t *testing.T) {
	before := cluster(topic("a", "", given.On(1)), topic("b", "", given.On(1, 2)))
	after := cluster(topic("a", "", given.On(1)), topic("b", "", given.On(1)))
	f := only(t, "broker_failure", findingsOfPlan(&config.Desired{}, before, after))
	assert.Contains(t, f.Detail, `Topics at risk: "b". `)
	assert.Len(t, f.Partitions, 2)
}

func TestNewPartitionsAreExposedOnlyToRacks(t *testing.T) {
	before := cluster(topic("a", "", given.On(1)))
	assert.Empty(t, textOfPlan(&config.Desired{}, before, cluster(topic("a", "", given.On(1), given.On(1)))))
	assert.Empty(t, besidesWeakTopics(findingsOfPlan(&config.Desired{}, cluster(), before)))
	got := textOfPlan(&config.Desired{}, cluster(), cluster(topic("a", "", given.On(1, 4))))
	assert.Contains(t, got, `The worst case is a failure of rack "a"`)
	assert.Contains(t, got, "Spread their replicas")
}

func TestEachEffectOfAFailureIsComparedWithItself(t *testing.T) {
	const two = "min.insync.replicas 2"
	before := cluster(topic("a", two, given.On(1, 2), given.On(1, 2), given.On(2, 3, 4)))
	after := cluster(topic("a", two, given.On(1, 2), given.On(1, 2), given.On(3)))
	found := findingsOfPlan(&config.Desired{}, before, after)
	assert.Equal(t, "If a broker fails, up to 1 partition goes offline (0 without this plan)",
		each(besidesWeakTopics(found), summary))
}

func TestTheWorstRackIsNamed(t *testing.T) {
	found := findings.Diagnose(&config.Desired{}, cluster(topic("orders", "", given.On(1, 4))))
	assert.Contains(t, only(t, "rack_failure", found).Detail, `The worst case is a failure of rack "a".`)
}

// inTwoRacks puts brokers 1 and 2 into rack a, and brokers 3 and 4 into rack b.
func inTwoRacks(minISR string, lists ...[]state.BrokerID) *state.Snapshot {
	s := cluster(topic("a", "min.insync.replicas "+minISR, lists...))
	for i := range s.Brokers {
		s.Brokers[i].Rack = string("aabb"[i])
	}
	return s
}

func TestAPlanSaysIfItMakesAFailureWorse(t *testing.T) {
	inA, inB, safe := given.On(1, 2, 3), given.On(1, 3, 4), given.On(1, 2, 3, 4)
	for name, test := range map[string]struct {
		before, after [][]state.BrokerID
		code, want    string
	}{
		"more depend on one rack": {
			before: [][]state.BrokerID{inA, inB},
			after:  [][]state.BrokerID{inA, inA},
			code:   "rack_failure",
			want:   "If a rack fails, up to 2 partitions refuse acks=all writes (1 without this plan)",
		},
		"a lesser failure worsens": {
			before: [][]state.BrokerID{inA, inA, safe},
			after:  [][]state.BrokerID{inA, inA, inB},
			code:   "rack_failure",
			want:   `If rack "b" fails, 1 partition refuses acks=all writes (0 without this plan)`,
		},
		"the risk is spread": {
			before: [][]state.BrokerID{inA, inA}, after: [][]state.BrokerID{inA, inB}, code: "rack_failure", want: "",
		},
		"it no longer goes offline": {
			before: [][]state.BrokerID{inA, {3, 4}}, after: [][]state.BrokerID{inA, inB}, code: "rack_failure", want: "",
		},
		"it only refuses writes": {
			before: [][]state.BrokerID{{1, 2}}, after: [][]state.BrokerID{inA}, code: "rack_failure", want: "",
		},
		"more depend on one broker": {
			before: [][]state.BrokerID{{1}, {2}},
			after:  [][]state.BrokerID{{1}, {1}},
			code:   "broker_failure",
			want:   "If a broker fails, up to 2 partitions go offline (1 without this plan)",
		},
	} {
		t.Run(name, func(t *testing.T) {
			found := findingsOfPlan(&config.Desired{}, inTwoRacks("2", test.before...), inTwoRacks("2", test.after...))
			assert.Equal(t, test.want, each(withCode(test.code, found), summary))
		})
	}
}

func TestTheAdviceAgainstARackFailureIsPossible(t *testing.T) {
	for want, s := range map[string]*state.Snapshot{
		"Spread their replicas":                                  inTwoRacks("1", given.On(1, 2)),
		"With 2 racks, min.insync.replicas = 2 needs 4 replicas": inTwoRacks("2", given.On(1, 2, 3)),
		"Add a rack, or lower min_insync_replicas":               inTwoRacks("3", given.On(1, 2, 3, 4)),
	} {
		t.Run(want, func(t *testing.T) {
			assert.Contains(t, only(t, "rack_failure", findings.Diagnose(&config.Desired{}, s)).Detail, want)
		})
	}
}

func TestTheAdviceNamesARackSpreadThatPreventsIt(t *testing.T) {
	for spread, want := range map[config.RackSpread]string{
		config.SpreadDefault: "Spread their replicas",
		config.SpreadKeep:    `rack_spread = "keep"`,
		config.SpreadNone:    `rack_spread = "none"`,
	} {
		t.Run(string(spread), func(t *testing.T) {
			d := &config.Desired{Topics: []config.Topic{{Name: "a", Replicas: config.Replicas{RackSpread: spread}}}}
			s := cluster(topic("a", "", given.On(1, 4)))
			assert.Contains(t, only(t, "rack_failure", findings.Diagnose(d, s)).Detail, want)
		})
	}
}

func TestTheAdviceNamesARuleThatLeavesTooFewRacks(t *testing.T) {
	// Brokers 1 and 4 are in rack a, brokers 2 and 5 in rack b, and broker 3 is in rack c.
	s := cluster(topic("a", "min.insync.replicas 2", given.On(1, 4, 2)))
	s.Brokers = append(s.Brokers, state.Broker{ID: 5, Rack: "b", Alive: true})
	for want, rules := range map[string]config.Replicas{
		"2 racks by replicas.racks. Allow brokers in more racks, or raise replication_factor to 4.": {
			Racks: []string{"a", "b"},
		},

		"2 racks by replicas.brokers. Allow brokers in more racks.": {Brokers: given.On(1, 2, 4)},
		"2 racks by replicas.class":                                 {Class: "fast"},
		"because of replicas.per_rack":                              {PerRack: map[string]int{"a": 2, "b": 1}},
		"because of replicas.pin":                                   {Pin: map[int32][]state.BrokerID{0: {1, 4, 2}}},
		"Spread their replicas":                                     {Racks: []string{"a", "b", "c"}},
	} {
		t.Run(want, func(t *testing.T) {
			d := &config.Desired{
				Topics:  []config.Topic{{Name: "a", Replicas: rules}},
				Classes: []config.BrokerClass{{Name: "fast", Racks: []string{"a", "b"}}},
			}
			assert.Contains(t, only(t, "rack_failure", findings.Diagnose(d, s)).Detail, want)
		})
	}
}
