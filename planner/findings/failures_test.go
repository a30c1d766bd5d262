package findings_test

import (
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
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
		s := cluster(topic("a", two, ids{1, 2}))
		s.Brokers = s.Brokers[:len(racks)]
		for i, name := range racks {
			s.Brokers[i].Rack = name
		}
		return s
	}
	uncapped := cluster(topic("a", three, ids{2, 3}))
	uncapped.MinISRCapped = new(false)
	lagging := state.Partition{Replicas: ids{1, 2, 3}, ISR: ids{2}, Leader: 2}
	five := []string{"a-0", "a-1", "a-2", "a-3", "a-4"}
	for name, test := range map[string]struct {
		s            *state.Snapshot
		broker, rack *plans.FailureImpact
	}{
		"nothing":                  {cluster(topic("a", two, ids{1, 2, 3})), broker(1, 0, 0), rack("a", 0, 0)},
		"the most writes":          {cluster(topic("a", two, ids{1, 3}, ids{2, 3})), broker(3, 0, 2), rack("c", 0, 2)},
		"offline before writes":    {cluster(topic("a", two, ids{1, 2}, ids{1, 2}, ids{3})), broker(3, 1, 0, "a-2"), rack("c", 1, 0, "a-2")},
		"two replicas in a rack":   {cluster(topic("a", two, ids{1, 2, 4})), broker(1, 0, 0), rack("a", 0, 1)},
		"all replicas in a rack":   {cluster(topic("a", "", ids{1, 4})), broker(1, 0, 0), rack("a", 1, 0, "a-0")},
		"five are named":           {repeatedPartitions(6, ids{2}), broker(2, 6, 0, five...), rack("b", 6, 0, five...)},
		"out of sync":              {cluster(topicWith(two, lagging)), broker(2, 1, 0, "a-0"), rack("b", 1, 0, "a-0")},
		"in sync, but down":        {down(cluster(topic("a", "", ids{1, 2})), 1), broker(2, 1, 0, "a-0"), rack("b", 1, 0, "a-0")},
		"a capped min ISR":         {cluster(topic("a", three, ids{2, 3})), broker(2, 0, 1), rack("b", 0, 1)},
		"writes that already fail": {uncapped, broker(1, 0, 0), rack("a", 0, 0)},
		"one broker":               {racked("a"), nil, nil},
		"one rack":                 {racked("a", "a"), broker(1, 0, 1), nil},
		"no rack is not a rack":    {racked("a", ""), broker(1, 0, 1), nil},
		"a broker without a rack":  {racked("", "b", "a"), broker(1, 0, 1), rack("b", 0, 1)},
	} {
		t.Run(name, func(t *testing.T) {
			ofBroker, ofRack, _ := findings.WorstFailures(&config.Desired{}, test.s)
			equal(t, ofBroker, test.broker)
			equal(t, ofRack, test.rack)
		})
	}

	_, ofRack, _ := findings.WorstFailures(declaring(config.Broker{ID: 1, Rack: "x"}, config.Broker{ID: 2, Rack: "y"}), racked("a", ""))
	equal(t, ofRack, rack("a", 0, 1))
	expect(t, diagnosed(&config.Desired{}, racked("a"), "broker_failure"))
	expect(t, diagnosed(&config.Desired{}, racked("a", "a"), "rack_failure"))
	expect(t, diagnosed(&config.Desired{}, racked("a", "a"), "broker_failure"), "1 partition refuses")
}

func TestARackIsBlamedOnlyIfItDoesMoreHarmThanABroker(t *testing.T) {
	const two = "min.insync.replicas 2"
	for name, test := range map[string]struct {
		list          ids
		brokers, rack string
	}{
		"safe":                  {ids{1, 2, 3}, "", ""},
		"both take it offline":  {ids{1}, "If a broker fails, up to 1 partition goes offline\n", ""},
		"both stop writes":      {ids{1, 2}, "If a broker fails, up to 1 partition refuses acks=all writes\n", ""},
		"a rack stops writes":   {ids{1, 2, 4}, "", "If a rack fails, up to 1 partition refuses acks=all writes\n"},
		"a rack takes them all": {ids{1, 4}, "If a broker fails, up to 1 partition refuses acks=all writes\n", "If a rack fails, up to 1 partition goes offline\n"},
	} {
		t.Run(name, func(t *testing.T) {
			s := cluster(topic("a", two, test.list))
			equal(t, diagnosed(&config.Desired{}, s, "broker_failure"), test.brokers)
			equal(t, diagnosed(&config.Desired{}, s, "rack_failure"), test.rack)
		})
	}
}

func TestAFailureNamesTheWorstBrokerAndAFewTopics(t *testing.T) {
	s := cluster(topic("a", "", ids{2}, ids{2}), topic("b", "", ids{1}), topic("c", "", ids{3}), topic("d", "", ids{4}))
	f := only(t, "broker_failure", findings.Diagnose(&config.Desired{}, s))
	expectLocation(t, f, diag.Risky, "", diag.Source{})
	equal(t, f.Summary, "If a broker fails, up to 2 partitions go offline")
	expect(t, f.Detail, `The worst case is a failure of broker 2. Topics at risk: "a", "b", "c" and 1 more. These topics need more`)
	equal(t, len(f.Partitions), 5)
}

func TestAPlanNamesOnlyTheTopicsThatItExposes(t *testing.T) {
	before, after := cluster(topic("a", "", ids{1}), topic("b", "", ids{1, 2})), cluster(topic("a", "", ids{1}), topic("b", "", ids{1}))
	f := only(t, "broker_failure", findingsOfPlan(&config.Desired{}, before, after))
	expect(t, f.Detail, `Topics at risk: "b". `)
	equal(t, len(f.Partitions), 2)
}

func TestNewPartitionsAreExposedOnlyToRacks(t *testing.T) {
	before := cluster(topic("a", "", ids{1}))
	expect(t, textOfPlan(&config.Desired{}, before, cluster(topic("a", "", ids{1}, ids{1}))))
	expect(t, each(besidesWeakTopics(findingsOfPlan(&config.Desired{}, cluster(), before)), summary))
	expect(t, textOfPlan(&config.Desired{}, cluster(), cluster(topic("a", "", ids{1, 4}))), `The worst case is a failure of rack "a"`, "Spread their replicas")
}

func TestEachEffectOfAFailureIsComparedWithItself(t *testing.T) {
	const two = "min.insync.replicas 2"
	before, after := cluster(topic("a", two, ids{1, 2}, ids{1, 2}, ids{2, 3, 4})), cluster(topic("a", two, ids{1, 2}, ids{1, 2}, ids{3}))
	equal(t, each(besidesWeakTopics(findingsOfPlan(&config.Desired{}, before, after)), summary), "If a broker fails, up to 1 partition goes offline (0 without this plan)")
}

func TestTheWorstRackIsNamed(t *testing.T) {
	found := findings.Diagnose(&config.Desired{}, cluster(topic("orders", "", ids{1, 4})))
	expect(t, only(t, "rack_failure", found).Detail, `The worst case is a failure of rack "a".`)
}

// inTwoRacks puts brokers 1 and 2 into rack a, and brokers 3 and 4 into rack b.
func inTwoRacks(minISR string, lists ...ids) *state.Snapshot {
	s := cluster(topic("a", "min.insync.replicas "+minISR, lists...))
	for i := range s.Brokers {
		s.Brokers[i].Rack = string("aabb"[i])
	}
	return s
}

func TestAPlanSaysIfItMakesAFailureWorse(t *testing.T) {
	inA, inB, safe := ids{1, 2, 3}, ids{1, 3, 4}, ids{1, 2, 3, 4}
	for name, test := range map[string]struct {
		before, after []ids
		code, want    string
	}{
		"more depend on one rack":   {[]ids{inA, inB}, []ids{inA, inA}, "rack_failure", "If a rack fails, up to 2 partitions refuse acks=all writes (1 without this plan)"},
		"a lesser failure worsens":  {[]ids{inA, inA, safe}, []ids{inA, inA, inB}, "rack_failure", `If rack "b" fails, 1 partition refuses acks=all writes (0 without this plan)`},
		"the risk is spread":        {[]ids{inA, inA}, []ids{inA, inB}, "rack_failure", ""},
		"it no longer goes offline": {[]ids{inA, {3, 4}}, []ids{inA, inB}, "rack_failure", ""},
		"it only refuses writes":    {[]ids{{1, 2}}, []ids{inA}, "rack_failure", ""},
		"more depend on one broker": {[]ids{{1}, {2}}, []ids{{1}, {1}}, "broker_failure", "If a broker fails, up to 2 partitions go offline (1 without this plan)"},
	} {
		t.Run(name, func(t *testing.T) {
			found := findingsOfPlan(&config.Desired{}, inTwoRacks("2", test.before...), inTwoRacks("2", test.after...))
			equal(t, each(withCode(test.code, found), summary), test.want)
		})
	}
}

func TestTheAdviceAgainstARackFailureIsPossible(t *testing.T) {
	for want, s := range map[string]*state.Snapshot{
		"Spread their replicas":                                  inTwoRacks("1", ids{1, 2}),
		"With 2 racks, min.insync.replicas = 2 needs 4 replicas": inTwoRacks("2", ids{1, 2, 3}),
		"Add a rack, or lower min_insync_replicas":               inTwoRacks("3", ids{1, 2, 3, 4}),
	} {
		expect(t, only(t, "rack_failure", findings.Diagnose(&config.Desired{}, s)).Detail, want)
	}
}

func TestTheAdviceNamesARackSpreadThatPreventsIt(t *testing.T) {
	for spread, want := range map[config.RackSpread]string{
		config.SpreadDefault: "Spread their replicas",
		config.SpreadKeep:    `rack_spread = "keep"`,
		config.SpreadNone:    `rack_spread = "none"`,
	} {
		d := &config.Desired{Topics: []config.Topic{{Name: "a", Replicas: config.Replicas{RackSpread: spread}}}}
		expect(t, only(t, "rack_failure", findings.Diagnose(d, cluster(topic("a", "", ids{1, 4})))).Detail, want)
	}
}

func TestTheAdviceNamesARuleThatLeavesTooFewRacks(t *testing.T) {
	// Brokers 1 and 4 are in rack a, brokers 2 and 5 in rack b, and broker 3 is in rack c.
	s := cluster(topic("a", "min.insync.replicas 2", ids{1, 4, 2}))
	s.Brokers = append(s.Brokers, state.Broker{ID: 5, Rack: "b", Alive: true})
	for want, rules := range map[string]config.Replicas{
		"2 racks by replicas.racks. Allow brokers in more racks, or raise replication_factor to 4.": {Racks: []string{"a", "b"}},

		"2 racks by replicas.brokers. Allow brokers in more racks.": {Brokers: ids{1, 2, 4}},
		"2 racks by replicas.class":                                 {Class: "fast"},
		"because of replicas.per_rack":                              {PerRack: map[string]int{"a": 2, "b": 1}},
		"because of replicas.pin":                                   {Pin: map[int32]ids{0: {1, 4, 2}}},
		"Spread their replicas":                                     {Racks: []string{"a", "b", "c"}},
	} {
		d := &config.Desired{
			Topics:  []config.Topic{{Name: "a", Replicas: rules}},
			Classes: []config.BrokerClass{{Name: "fast", Racks: []string{"a", "b"}}},
		}
		expect(t, only(t, "rack_failure", findings.Diagnose(d, s)).Detail, want)
	}
}
