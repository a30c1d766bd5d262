package planner_test

import (
	"slices"
	"strings"
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

func TestDeletionStopsAtItsGate(t *testing.T) {
	unknown, remote := topic("unknown", on(1)), withOverrides(topic("remote", on(1)), "remote.storage.enable", "true")
	unknown.Partitions[0].Size = state.Size{}
	s := cluster(2, 0, topic("fits", on(1, 2), on(2, 1)), topic("large", on(1)), remote, unknown)
	d := desired()
	for _, name := range []string{"fits", "gone", "large", "remote", "unknown"} {
		d.Absent = append(d.Absent, config.AbsentTopic{Name: name, MaxBytes: 200, Source: diag.Source{File: "main.hcl", Line: 3}})
	}
	d.Absent[2].MaxBytes = 99
	p := planOf(d, s)
	if p.Summary.TopicsDelete != 1 || riskCodes(change(t, p, "fits")) != "topic_deleted" || *p.Steps[0].MaxBytes != 200 {
		t.Errorf("got %+v %+v, want Summary.TopicsDelete = 1, riskCodes(change(t, p, fits)) = %q and Steps[0].MaxBytes = 200",
			p.Summary, p.Steps, "topic_deleted")
	}
	for code, topic := range map[string]string{"absent_topic_too_large": "large", "absent_topic_remote": "remote", "absent_topic_size_unknown": "unknown"} {
		if got := diagnostic(t, p, code); got.Topic != topic || got.Line != 3 || got.Severity != diag.SeverityError {
			t.Errorf("got %+v, want Topic = %v, Line = 3 and Severity = %v", got, topic, diag.SeverityError)
		}
		unchanged(t, p, topic)
	}
}

func TestOnlyTopicsOfUsersThatNoBlockMovesCountAsLeftAlone(t *testing.T) {
	d := desired(declaredTopic("alpha", 1, 1))
	s := cluster(3, 0, topic("__consumer_offsets", on(2)), topic("alpha", on(1)), topic("theirs", on(1)))
	check := func(want int) {
		t.Helper()
		if got := planner.Make(d, s, planner.Options{}).UndeclaredLeftAlone; got != want {
			t.Errorf("%d topics are left alone, want %d", got, want)
		}
	}
	check(1)
	d.Unmanaged.Replicas, d.Brokers = config.UnmanagedDrain, []config.Broker{{ID: 3, Drain: true}}
	check(0)
}

func TestATargetLeavesAllOthersAndTheirErrorsOut(t *testing.T) {
	d := desired(declaredTopic("alpha", 1, 2), declaredTopic("beta", 1, 9))
	s := cluster(3, 0, topic("alpha", on(1)), topic("beta", on(2)), topic("theirs", on(3)))
	o := planner.Options{Targets: []string{"topic.al*"},
		ConfigDiagnostics: []diag.Diagnostic{{Severity: diag.SeverityError, Code: "x", Topic: "beta", Address: "topic.beta"}}}
	p := planner.Make(d, s, o)
	noErrors(t, p)
	diagnostic(t, p, "partial_plan")
	change(t, p, "alpha")
	unchanged(t, p, "beta")
	if p.Summary.TopicsUnmanaged != 1 || len(p.Targets) != 1 {
		t.Errorf("got %+v %v, want Summary.TopicsUnmanaged = 1 and len(Targets) = 1", p.Summary, p.Targets)
	}
	p = planner.Make(d, s, planner.Options{Targets: []string{"topic.nothing"}})
	if d := diagnostic(t, p, "target_unknown"); d.Severity != diag.SeverityError {
		t.Errorf("got %+v, want Severity = %v", d, diag.SeverityError)
	}
}

func TestFewerPartitionsAreRefusedAtTheirLine(t *testing.T) {
	p := planOf(desired(declaredTopic("t", 1, 3)), cluster(3, 0, topic("t", on(1), on(2))))
	if d := diagnostic(t, p, "partitions_lowered"); d.Line != 6 || d.File != "main.hcl" {
		t.Errorf("got %+v, want Line = 6 and File = %q", d, "main.hcl")
	}
	unchanged(t, p, "t")
}

func TestANewTopicNeedsPartitionsAndAReplicationFactor(t *testing.T) {
	p := planOf(desired(declaredTopic("a", 0, 1), declaredTopic("b", 1, 0)), cluster(1, 0))
	diagnostic(t, p, "partitions_missing")
	diagnostic(t, p, "replication_factor_missing")
}

func TestADrainWarnsOfUndeclaredTopicsThatStay(t *testing.T) {
	s := cluster(3, 0, topic("mine", on(1, 2)), topic("theirs", on(1)))
	d := drain(desired(declaredTopic("mine", 1, 2)), 1)
	p := planOf(d, s)
	noErrors(t, p)
	unchanged(t, p, "theirs")
	if w := diagnostic(t, p, "drain_incomplete"); !strings.Contains(w.Detail, "theirs") || w.Line != 1 {
		t.Errorf("got %+v, want %q in Detail and Line = 1", w, "theirs")
	}
	d.Unmanaged.Replicas = config.UnmanagedDrain
	p = planOf(d, s)
	noErrors(t, p)
	if a := change(t, p, "theirs").Assignments[0]; slices.Contains(a.After, 1) || a.Reasons[0] != plans.ReasonDrain {
		t.Errorf("got %+v, want no 1 in After and Reasons[0] = %v", a, plans.ReasonDrain)
	}
	d.Unmanaged.Exclude = []string{"th*"}
	unchanged(t, planOf(d, s), "theirs")
}

func TestDrainingUndeclaredTopicsDoesNothingElse(t *testing.T) {
	theirs := withOverrides(topic("theirs", on(1, 4), on(1, 2)), "retention.ms", "1")
	d := drain(desired(), 2)
	d.Unmanaged.Replicas = config.UnmanagedDrain
	p := planOf(d, cluster(6, 3, theirs))
	noErrors(t, p)
	c := change(t, p, "theirs")
	if len(c.Config) > 0 || len(c.Assignments) != 1 || c.Assignments[0].Partition != 1 {
		t.Errorf("got %+v, want Config empty, len(Assignments) = 1 and Assignments[0].Partition = 1", c)
	}
	if after := c.Assignments[0].After; after[0] != 1 || after[1] == 4 {
		t.Errorf("%v puts both copies into one rack", after)
	}
}

func TestUndeclaredTopicsCanBePlacedByTheDefaults(t *testing.T) {
	d := desired()
	d.Unmanaged.Replicas = config.UnmanagedPlace
	d.Defaults.Replicas.RackSpread = config.SpreadEven
	p := planOf(d, cluster(4, 2, withOverrides(topic("theirs", on(1, 3)), "retention.ms", "1")))
	noErrors(t, p)
	c := change(t, p, "theirs")
	if len(c.Config) > 0 || c.Assignments[0].Reasons[0] != plans.ReasonRack || p.Summary.ReplicasAdded != 1 {
		t.Errorf("got %+v, want Config empty, Assignments[0].Reasons[0] = %v and Summary.ReplicasAdded = 1", c, plans.ReasonRack)
	}
}

func TestBrokersWithoutARackAreNamed(t *testing.T) {
	s := cluster(3, 2, topic("t", on(1)))
	s.Brokers[2].Rack = ""
	p := planOf(desired(declaredTopic("t", 1, 2)), s)
	if d := diagnostic(t, p, "rack_missing"); !strings.Contains(d.Summary, "3") {
		t.Errorf("got %+v, want %q in Summary", d, "3")
	}
	unchanged(t, p, "t")
	none := declaredTopic("t", 1, 2)
	none.Replicas.RackSpread = config.SpreadNone
	noErrors(t, planOf(desired(none), s))
}

func TestAPartitionWaitsForTheRackOfADeadBroker(t *testing.T) {
	s := cluster(4, 2, topic("t", on(1, 5)), topic("u", on(1)))
	s.Brokers = append(s.Brokers, state.Broker{ID: 5})
	s.Topics[0].Partitions[0].ISR = on(1)
	d := desired(declaredTopic("t", 1, 3), declaredTopic("u", 1, 2))
	p := planOf(d, s)
	noErrors(t, p)
	unchanged(t, p, "t")
	change(t, p, "u")
	if w := diagnostic(t, p, "rack_unknown"); !strings.Contains(w.Detail, "t-0") || !strings.Contains(w.Summary, "5") {
		t.Errorf("got %+v, want %q in Detail and %q in Summary", w, "t-0", "5")
	}
	d.Brokers = []config.Broker{{ID: 5, Rack: "b", Weight: 1}}
	change(t, planOf(d, s), "t")
}

func TestAPinMustNameEligibleBrokers(t *testing.T) {
	s := cluster(4, 0, topic("t", on(1, 2)))
	s.Brokers[3].Alive = false
	for why, pin := range map[string]map[int32][]state.BrokerID{
		"pin_no_partition": {7: on(1, 2)},
		"pin_not_eligible": {0: on(1, 4)},
	} {
		w := declaredTopic("t", 1, 2)
		w.Replicas.Pin = pin
		p := planOf(desired(w), s)
		diagnostic(t, p, why)
		unchanged(t, p, "t")
	}
	w := declaredTopic("t", 1, 2)
	w.Replicas.Pin = map[int32][]state.BrokerID{0: on(3, 1)}
	p := planOf(desired(w), s)
	noErrors(t, p)
	if a := change(t, p, "t").Assignments[0]; a.After[0] != 3 || a.Reasons[0] != plans.ReasonPin {
		t.Errorf("got %+v, want After[0] = 3 and Reasons[0] = %v", a, plans.ReasonPin)
	}
}

func TestAllErrorsOfPinsAreReportedAtOnce(t *testing.T) {
	s := cluster(4, 0, topic("t", on(1, 2)))
	s.Brokers[3].Alive = false
	w := declaredTopic("t", 1, 2)
	w.Replicas.Pin = map[int32][]state.BrokerID{0: on(1, 4), 7: on(4, 1)}
	p := planOf(desired(w), s)
	got := map[string]int{}
	for _, d := range p.Diagnostics {
		got[d.Code]++
	}
	if got["pin_no_partition"] != 1 || got["pin_not_eligible"] != 1 {
		t.Errorf("got %v, want got[pin_no_partition] = 1 and got[pin_not_eligible] = 1", got)
	}
}

func TestTheLastLiveReplicaIsNeverGivenUp(t *testing.T) {
	s := cluster(2, 0, topic("t", on(1, 2)))
	s.Brokers[1].Alive = false
	s.Topics[0].Partitions[0].ISR = on(1)
	p := planOf(drain(desired(declaredTopic("t", 1, 1)), 1), s)
	mentions(t, diagnostic(t, p, plans.AwaitsBroker), "Broker 2 is down", "t-0")
	unchanged(t, p, "t")
}

func TestAnInfeasibleRuleShowsWhatIsNeededAndPossible(t *testing.T) {
	w := declaredTopic("wide", 1, 3)
	w.Replicas.RackSpread = config.SpreadDistinct
	p := planOf(drain(desired(w), 3), cluster(4, 2))
	d := diagnostic(t, p, "infeasible_rack_spread_distinct")
	for _, part := range []string{"3", "2", `rack "a": 1`, `rack "b": 2`, "1 other broker is draining"} {
		if !strings.Contains(d.Summary+d.Detail, part) {
			t.Errorf("%q is not in %+v", part, d)
		}
	}
}

func TestUnknownRacksAndBrokersAreReported(t *testing.T) {
	w := declaredTopic("t", 1, 1)
	w.Leaders.Racks = []string{"a", "A"}
	w.Leaders.Brokers = on(1, 99)
	p := planOf(desired(w), cluster(2, 2, topic("t", on(1))))
	noErrors(t, p)
	diagnostic(t, p, "rack_without_brokers")
	diagnostic(t, p, "broker_not_registered")
	p = planOf(drain(desired(), 66), cluster(2, 2))
	noErrors(t, p)
	if d := diagnostic(t, p, "broker_not_registered"); !strings.Contains(d.Summary, "66") {
		t.Errorf("got %+v, want %q in Summary", d, "66")
	}
}

func TestNamesThatWouldMoveReplicasAreRefusedAtTheirLine(t *testing.T) {
	s := cluster(6, 3, topic("t", on(1)), topic("u", on(2)))
	for what, bind := range map[string]func(*config.Desired, *config.Topic){
		`rack "bb"`: func(_ *config.Desired, w *config.Topic) { w.Replicas.Racks = []string{"a", "bb"} },
		`rack "cc"`: func(_ *config.Desired, w *config.Topic) { w.Replicas.PerRack = map[string]int{"cc": 1, "none": 0} },
		"broker 99": func(_ *config.Desired, w *config.Topic) { w.Replicas.Brokers = on(1, 99) },
		`rack "dd"`: func(d *config.Desired, w *config.Topic) {
			w.Replicas.Class = "far"
			d.Classes = []config.BrokerClass{{Name: "far", Racks: []string{"dd"}}}
		},
		"broker 98": func(d *config.Desired, w *config.Topic) {
			w.Replicas.Class = "far"
			d.Classes = []config.BrokerClass{{Name: "far", Brokers: on(98, 2)}}
		},
	} {
		d := desired(declaredTopic("t", 1, 1), declaredTopic("u", 1, 1), declaredTopic("v", 1, 1))
		bind(d, &d.Topics[0])
		bind(d, &d.Topics[1])
		p := planOf(d, s)
		var said []diag.Diagnostic
		for _, x := range p.Diagnostics {
			if x.Severity == diag.SeverityError {
				said = append(said, x)
			}
		}
		if len(said) != 2 || !strings.Contains(said[0].Summary, what) || !strings.Contains(said[1].Summary, what) {
			t.Errorf("%s: got %+v, want length = 2, %q in said[0].Summary and %q in said[1].Summary", what, said, what, what)
		}
		unchanged(t, p, "t")
		unchanged(t, p, "u")
		change(t, p, "v")
	}
}

func TestABrokerBlockCanDeclareAFutureBroker(t *testing.T) {
	w := declaredTopic("t", 1, 1)
	w.Replicas.Brokers, w.Replicas.Racks = on(1, 9), []string{"a", "z"}
	d := desired(w)
	d.Brokers = []config.Broker{{ID: 9, Rack: "z", Weight: 1}}
	p := planOf(d, cluster(2, 2, topic("t", on(1))))
	noErrors(t, p)
	diagnostic(t, p, "rack_without_brokers")
	diagnostic(t, p, "broker_not_registered")
}

func TestAnotherClusterIsRefused(t *testing.T) {
	d := desired(declaredTopic("t", 1, 1))
	d.Cluster.ClusterID = "other"
	p := planOf(d, cluster(1, 0))
	diagnostic(t, p, "cluster_id_mismatch")
	if len(p.Changes)+len(p.Steps) > 0 {
		t.Errorf("got %+v, want len(Changes)+len(Steps) at most 0", p.Changes)
	}
}

func TestALeaderPreferenceWithoutAReplicaGetsAWarning(t *testing.T) {
	w := declaredTopic("t", 2, 1)
	w.Leaders.Racks = []string{"b"}
	p := planOf(desired(w), cluster(4, 2, topic("t", on(1), on(2))))
	noErrors(t, p)
	unchanged(t, p, "t")
	if d := diagnostic(t, p, "leaders_no_replica"); !strings.Contains(d.Detail, "t-0") || strings.Contains(d.Detail, "t-1") {
		t.Errorf("got %+v, want %q in Detail and no %q in Detail", d, "t-0", "t-1")
	}
}

// Broker 1 is preferred for the leader and has the only replica, but its rack must hold none.
func TestARackRuleOutranksALeaderPreference(t *testing.T) {
	w := declaredTopic("t", 1, 1)
	w.Replicas.PerRack = map[string]int{"b": 1}
	w.Leaders.Brokers = on(1)
	p := planOf(desired(w), cluster(4, 2, topic("t", on(1))))
	noErrors(t, p)
	if after := change(t, p, "t").Assignments[0].After; after[0] != 2 && after[0] != 4 {
		t.Errorf("%v is not in rack b", after)
	}
}

func TestNumbersOutOfAllBoundsAreRefused(t *testing.T) {
	for code, w := range map[string]config.Topic{
		"partitions_too_many":       declaredTopic("t", 2_000_000_000, 1),
		"infeasible_enough_brokers": declaredTopic("t", 1, 32_767),
	} {
		for _, s := range []*state.Snapshot{cluster(2, 0), cluster(2, 0, topic("t", on(1)))} {
			p := planOf(desired(w), s)
			diagnostic(t, p, code)
			unchanged(t, p, "t")
		}
	}
	p := planOf(desired(declaredTopic("t", 1, 1)), cluster(0, 0))
	diagnostic(t, p, "infeasible_enough_brokers")
}

func TestUnevenBytesGetAHintAtTheBalanceBlock(t *testing.T) {
	live := topic("t", on(1), on(1), on(1), on(2), on(2), on(2))
	for i, n := range []int64{1, 1000, 1000, 1, 1000, 1000} {
		live.Partitions[i].Size = state.KnownSize(n)
	}
	w := declaredTopic("t", 6, 1)
	w.Replicas.Balance = config.BalanceTopic
	p := planOf(desired(w), cluster(3, 0, live))
	noErrors(t, p)
	if d := diagnostic(t, p, "bytes_uneven"); p.Summary.BytesToCopy != 2 || !strings.Contains(d.Summary, "between 2 B and 2.0 kB") || !strings.Contains(d.FullDetail(), `balance { by = ["disk"] }`) {
		t.Errorf("got %+v %+v, want Summary.BytesToCopy = 2, %q in Summary and %q in Detail",
			p.Summary, d, "between 2 B and 2.0 kB", `balance { by = ["disk"] }`)
	}
	for _, d := range planOf(balanced(desired(w)), cluster(3, 0, live)).Diagnostics {
		if d.Code == "bytes_uneven" {
			t.Errorf("got %+v, want Code other than %q", d, "bytes_uneven")
		}
	}
}

// Topic a is copied to broker 3 in each case, and broker 1 keeps nearly all bytes.
func TestUnevenBytesGetAHintOnlyIfReplicasAreEvenedOutOverAllBrokers(t *testing.T) {
	even := config.Replicas{Balance: config.BalanceTopic}
	for name, test := range map[string]struct {
		a, b  config.Replicas
		scope plans.Scope
		hints bool
	}{
		"one topic is even":           {a: even, hints: true},
		"no topic is even":            {},
		"it is outside of the scope":  {a: even, scope: plans.Only("broker.4")},
		"a later topic is restricted": {a: even, b: config.Replicas{Brokers: on(1)}},
		"an earlier one is":           {a: config.Replicas{Brokers: on(3)}, b: even},
	} {
		a, b := declaredTopic("a", 1, 1), declaredTopic("b", 1, 1)
		a.Replicas, b.Replicas = test.a, test.b
		s := cluster(4, 0, topic("a", on(4)), storedOn("b", 1, 100), topic("theirs", on(2)))
		p := planner.Make(drain(desired(a, b), 4), s, planner.Options{Scope: test.scope})
		if p.Summary.ReplicasAdded != 1 || reports(p, "bytes_uneven") != test.hints {
			t.Errorf("%s: %d copies; %v; want 1 copy, and a hint about uneven bytes: %v",
				name, p.Summary.ReplicasAdded, codes(p), test.hints)
		}
	}
}

func TestACordonedBrokerGetsNoNewReplicasAndKeepsItsOwn(t *testing.T) {
	s := cluster(4, 2, topic("there", on(1, 4)), topic("elsewhere", on(1, 2)))
	s.Brokers[3].Cordoned = true
	d := desired(declaredTopic("there", 1, 2), declaredTopic("elsewhere", 1, 3), declaredTopic("new", 8, 2))
	d.Topics[1].Replicas.RackSpread = config.SpreadNone
	p := planOf(d, s)
	noErrors(t, p)
	unchanged(t, p, "there")
	for _, name := range []string{"elsewhere", "new"} {
		for _, a := range change(t, p, name).Assignments {
			if slices.Contains(a.After, 4) {
				t.Errorf("%s-%d gets a replica on cordoned broker 4: %v", name, a.Partition, a.After)
			}
		}
	}
	if w := diagnostic(t, p, "broker_cordoned"); !strings.Contains(w.Summary, "1 partition") {
		t.Errorf("got %+v, want %q in Summary", w, "1 partition")
	}
	d.Brokers = []config.Broker{{ID: 4, Drain: true, Weight: 1}}
	change(t, planOf(d, s), "there")
}

func TestAHiddenTopicDoesNotCountAsAbsent(t *testing.T) {
	s := cluster(3, 0, topic("seen", on(1)))
	s.Unread = []state.Unread{{What: "topic", Name: "hidden"}, {What: "topic", Name: "deleted"}, {What: "replicas", Name: "3", Reason: "there are replicas of hidden"}}
	d := desired(declaredTopic("seen", 1, 1), declaredTopic("hidden", 1, 1))
	d.Absent = []config.AbsentTopic{{Name: "deleted"}}
	d.Brokers = []config.Broker{{ID: 3, Drain: true, Weight: 1}}
	p := planOf(d, s)
	unchanged(t, p, "hidden")
	if e := diagnostic(t, p, "drain_hidden"); e.Severity != diag.SeverityError || !strings.Contains(e.Detail, "replicas of hidden") {
		t.Errorf("got %+v, want Severity = %v and %q in Detail", e, diag.SeverityError, "replicas of hidden")
	}
	errors := 0
	for _, e := range p.Diagnostics {
		if e.Code == "topic_hidden" && strings.Contains(e.Detail, "--operation Describe --topic "+e.Topic) {
			errors++
		}
	}
	if errors != 2 {
		t.Errorf("got %+v, want errors = 2", p.Diagnostics)
	}
}

// If a topic has too few eligible brokers, the error points to the line of the attribute that
// causes it, and says how to relax that attribute.
func TestAnErrorSaysWhichRuleToRelax(t *testing.T) {
	line := func(n int) diag.Source { return diag.Source{File: "main.hcl", Line: n} }
	for _, c := range []struct {
		replicas config.Replicas
		factor   int
		line     int
		says     string
	}{
		{config.Replicas{RackSpread: config.SpreadNone, Racks: []string{"a"}}, 3, 9, "lower replication_factor, or allow more brokers in replicas.racks"},
		{config.Replicas{RackSpread: config.SpreadNone, Brokers: on(1)}, 3, 8, "lower replication_factor, or allow more brokers in replicas.brokers"},
		{config.Replicas{RackSpread: config.SpreadDistinct, Racks: []string{"a", "b"}}, 3, 10, `{ rack_spread = "even"`},
		{config.Replicas{PerRack: map[string]int{"a": 3}}, 3, 11, "ask no rack for more replicas than it has brokers"},
		{config.Replicas{}, 9, 7, "lower replication_factor, or add brokers"},
	} {
		w := declaredTopic("t", 1, c.factor)
		w.Replicas = c.replicas
		for n, attribute := range []string{"replication_factor", "replicas.brokers", "replicas.racks", "replicas.rack_spread", "replicas.per_rack"} {
			w.Lines[attribute] = line(7 + n)
		}
		d := planOf(desired(w), cluster(6, 3)).Diagnostics[0]
		if d.Line != c.line || !strings.Contains(d.FullDetail(), c.says) {
			t.Errorf("line %d, want %d and %q: %s: %s", d.Line, c.line, c.says, d.Summary, d.Detail)
		}
	}
}

func TestAFullyPinnedTopicNeedsNoRacks(t *testing.T) {
	w := declaredTopic("t", 2, 2)
	w.Replicas.RackSpread = config.SpreadEven
	w.Replicas.Pin = map[int32][]state.BrokerID{0: on(1, 2), 1: on(2, 3)}
	p := planOf(desired(w), cluster(3, 0, topic("t", on(1, 3))))
	noErrors(t, p)
	if c := change(t, p, "t"); len(c.Assignments) != 2 {
		t.Errorf("got %+v, want len(Assignments) = 2", c)
	}
	delete(w.Replicas.Pin, 1)
	diagnostic(t, planOf(desired(w), cluster(3, 0, topic("t", on(1, 3)))), "rack_missing")
}

// A dead broker causes one error, however many pins name it.
func TestAnIneligibleBrokerInManyPinsIsOneError(t *testing.T) {
	w := declaredTopic("t", 3, 2)
	w.Replicas.Pin = map[int32][]state.BrokerID{0: on(1, 2), 1: on(3, 2), 2: on(1, 3)}
	s := cluster(3, 0, topic("t", on(1, 3), on(1, 3), on(1, 3)))
	s.Brokers[1].Alive = false
	var got []string
	for _, d := range planOf(desired(w), s).Diagnostics {
		if d.Code == "pin_not_eligible" {
			got = append(got, d.Summary)
		}
	}
	if len(got) != 1 || got[0] != "Cannot pin t-0, t-1 to broker 2, which is down" {
		t.Errorf("got %q, want length = 1 and got[0] = %q", got, "Cannot pin t-0, t-1 to broker 2, which is down")
	}
}

// The most common replication factor of a topic must be computed once. Computing it for each
// partition would make this test very slow.
func TestAHugeTopicWithoutADeclaredFactorIsPlanned(t *testing.T) {
	lists := make([][]state.BrokerID, 60_000)
	for i := range lists {
		lists[i] = on(1, 2)
	}
	p := planOf(desired(declaredTopic("t", 0, 0)), cluster(2, 0, topic("t", lists...)))
	noErrors(t, p)
	unchanged(t, p, "t")
}

func TestAPinThatRemovesReplicasIsChecked(t *testing.T) {
	s := cluster(3, 0, withOverrides(topic("a", on(1, 2, 3), on(2, 3, 1)), "min.insync.replicas", "2"))
	pinned := declaredTopic("a", 2, 0, "min.insync.replicas", "2")
	pinned.Replicas.Pin = map[int32][]state.BrokerID{0: on(1, 2)}
	if got := riskCodes(change(t, planOf(desired(pinned), s), "a")); got != "redundancy_lowered broker_failure" {
		t.Errorf("the risks of two replicas: %q", got)
	}
	pinned.Replicas.Pin[0] = on(1)
	diagnostic(t, planOf(desired(pinned), s), "rf_below_min_isr")
}

func TestPerRackWithAnEmptyNameDoesNotPanic(t *testing.T) {
	for _, replicas := range []int{0, 1} {
		a := declaredTopic("a", 1, 1+replicas)
		a.Replicas.PerRack = map[string]int{"": replicas, "a": 1}
		if p := planOf(drain(desired(a), 3), cluster(3, 3)); p.Errored != (replicas > 0) {
			t.Errorf("%d replicas without a rack: %v", replicas, codes(p))
		}
	}
}

func TestAnOverrideStaysIfTheInheritedMinISRIsTooHigh(t *testing.T) {
	for name, test := range map[string]struct {
		replicas []state.BrokerID
		hidden   bool
		block    string
		refused  bool
	}{
		"one replica":          {on(1), false, "", true},
		"two replicas":         {on(1, 2), false, "", false},
		"hidden":               {on(1), true, "", true},
		"hidden, and declared": {on(1), true, "replication_factor = 2", false},
	} {
		s := cluster(4, 2, topic("a", test.replicas), topic("b", on(1, 2)))
		s.Topic("a").Config[state.MinISRConfig] = state.ConfigValue{Value: "1", Source: state.SourceTopic}
		s.Topic("b").Config[state.MinISRConfig] = state.ConfigValue{Value: "2", Source: state.SourceStatic}
		s.NotOffered.Replicas = test.hidden
		p := planOf(loadHCL(t, `cluster "lab" { place_replicas = false }`+"\n"+`topic "a" { `+test.block+` }`), s)
		if p.Errored != test.refused || (p.Errored && p.Diagnostics[0].Code != "rf_below_min_isr") {
			t.Errorf("%s: got %+v, want rf_below_min_isr: %t", name, p.Diagnostics, test.refused)
		}
	}
}

func TestOnlyAMissingRightIsBlamedOnRights(t *testing.T) {
	for cause, want := range map[state.Cause]struct{ topic, configs string }{
		state.CauseUnauthorized: {"No permission to describe", "Grant ballast's principal DescribeConfigs"},
		state.CauseTimeout:      {"Cannot read topic", "try again"},
	} {
		s := cluster(2, 0, topic("seen", on(1)), topic("t", on(1)))
		s.Topic("t").Config = nil
		for part, name := range map[state.Part]string{state.PartTopic: "hidden", state.PartTopicConfig: "t", state.PartReplicas: "2"} {
			s.AddUnread(state.Unread{What: part, Name: name, Cause: cause, Reason: "the answer"})
		}
		d := desired(declaredTopic("hidden", 1, 1), declaredTopic("t", 1, 1, "flush.ms", "5"))
		p := planOf(declareBroker(d, config.Broker{ID: 2}), s)
		mentions(t, diagnostic(t, p, "topic_hidden"), want.topic)
		mentions(t, diagnostic(t, p, plans.ConfigUnreadable), "the answer", want.configs)
		if reports(p, "drain_hidden") {
			t.Error("hidden replicas matter for a broker that does not drain")
		}
	}
}

// Rack c is missing from the snapshot. That is a typo, unless broker 3 is down and may be in it.
func TestATopicWaitsForARackOnlyIfItNeedsNoNewReplicas(t *testing.T) {
	for name, test := range map[string]struct {
		want   config.Topic
		blocks []config.Broker
		code   string
	}{
		"nothing changes":        {declaredTopic("t", 1, 2), nil, "rack_without_brokers"},
		"another broker is dead": {declaredTopic("t", 1, 2), []config.Broker{{ID: 5, Dead: true}}, "rack_without_brokers"},
		"a new topic":            {declaredTopic("new", 1, 2), nil, "no_such_rack"},
		"more partitions":        {declaredTopic("t", 2, 2), nil, "no_such_rack"},
		"more replicas":          {declaredTopic("t", 1, 3), nil, "no_such_rack"},
		"a replica is dead":      {declaredTopic("t", 1, 2), []config.Broker{{ID: 2, Dead: true}}, "no_such_rack"},
		"the broker drains":      {declaredTopic("t", 1, 2), []config.Broker{{ID: 3, Drain: true}}, "no_such_rack"},
	} {
		s := clusterInRacks("a b c a b", topic("t", on(1, 2)))
		for _, id := range on(2, 3, 5) {
			takeDown(s, id)
		}
		s.Broker(3).Rack = ""
		test.want.Replicas.Racks = []string{"a", "b", "c"}
		d := desired(test.want)
		d.Brokers = test.blocks
		p := planOf(d, s)
		if unchanged(t, p, test.want.Name); codesAmong(p, "rack_without_brokers", "no_such_rack") != test.code {
			t.Errorf("%s: got %v, want %q", name, codes(p), test.code)
		}
	}
}

func TestATopicThatWaitsForARackDoesNotMove(t *testing.T) {
	s := clusterInRacks("a b c", topic("t", on(2)))
	takeDown(s, 3)
	s.Broker(3).Rack = ""
	w := declaredTopic("t", 1, 1)
	w.Replicas.Racks = []string{"a", "c"}
	p := planOf(desired(w), s)
	diagnostic(t, p, "rack_without_brokers")
	unchanged(t, p, "t")
}

func TestKeptRacksDoNotChangeBesideAReplicaOfUnknownRack(t *testing.T) {
	s := clusterInRacks("a b c a", topic("t", times(6, 1, 3)...))
	takeDown(s, 3)
	s.Broker(3).Rack = ""
	w := declaredTopic("t", 6, 2)
	w.Replicas = config.Replicas{RackSpread: config.SpreadKeep, Balance: config.BalanceTopic}
	for _, a := range change(t, planOf(desired(w), s), "t").Assignments {
		if !state.SameSet(a.After, on(3, 4)) {
			t.Errorf("%v -> %v leaves rack a", a.Before, a.After)
		}
	}
}

// Brokers 1 and 4 are in rack a, 2 and 5 in b, and 3 and 6 in c.
func TestEachMoveNamesOnlyTheRulesBehindIt(t *testing.T) {
	for want, test := range map[string]struct {
		before   [][]state.BrokerID
		replicas config.Replicas
		leaders  config.Leaders
	}{
		"rack":       {before: times(1, 1, 4), leaders: config.Leaders{Brokers: on(1), Required: true}},
		"leader":     {before: times(1, 1), leaders: config.Leaders{Brokers: on(2), Required: true}},
		"balance":    {before: times(2, 1), replicas: config.Replicas{Balance: config.BalanceTopic}},
		"rack_set":   {before: times(1, 1), replicas: config.Replicas{Racks: []string{"b"}}},
		"broker_set": {before: times(1, 1, 2), replicas: config.Replicas{Brokers: on(1, 3)}, leaders: config.Leaders{Brokers: on(1), Required: true}},
	} {
		w := declaredTopic("t", 0, 0)
		w.Replicas, w.Leaders = test.replicas, test.leaders
		a := change(t, planOf(desired(w), cluster(6, 3, topic("t", test.before...))), "t").Assignments[0]
		if len(a.Reasons) != 1 || string(a.Reasons[0]) != want {
			t.Errorf("%v -> %v for %v, want %s", a.Before, a.After, a.Reasons, want)
		}
	}
}

func TestATopicWithRecordsIsNotEmpty(t *testing.T) {
	for maxBytes, problem := range map[int64]string{0: "is not empty", 1: "is too large"} {
		d := desired()
		d.Absent = []config.AbsentTopic{{Name: "t", MaxBytes: maxBytes}}
		mentions(t, diagnostic(t, planOf(d, cluster(1, 0, topic("t", on(1)))), "absent_topic_too_large"), problem)
	}
}

// Brokers 1 and 4 are in rack a, and broker 2 is in rack b.
func TestKeptRacksLoseAReplicaOfTheFullestRack(t *testing.T) {
	w := declaredTopic("t", 1, 2)
	w.Replicas.RackSpread = config.SpreadKeep
	a := change(t, planOf(desired(w), cluster(6, 3, topic("t", on(1, 4, 2)))), "t").Assignments[0]
	if !state.SameSet(a.After, on(1, 2)) {
		t.Errorf("it ends on %v", a.After)
	}
}

// Broker 7 is down. If it is the only one of its rack, that rack still counts for the spread.
func TestKeptRacksLetAnEvenTopicChangeRacksUnlessOneIsDown(t *testing.T) {
	for rack, wantInB := range map[string]int{"a": 9, "c": 6} {
		s := clusterInRacks("a a a b b b "+rack, topic("t", times(6, 1, 2, 4)...))
		takeDown(s, 7)
		w := declaredTopic("t", 6, 3)
		w.Replicas = config.Replicas{RackSpread: config.SpreadKeep, Balance: config.BalanceTopic}
		inB := 0
		for _, b := range planOf(desired(w), s).Brokers[3:6] {
			inB += b.After.Replicas
		}
		if inB != wantInB {
			t.Errorf("with a broker down in rack %s, rack b ends with %d of 18 replicas, want %d", rack, inB, wantInB)
		}
	}
}

func TestKeptRacksDoNotApplyIfABrokerHasNoRack(t *testing.T) {
	s := clusterInRacks("a b c", topic("t", times(3, 1, 2)...))
	s.Broker(3).Rack = ""
	w := declaredTopic("t", 3, 2)
	w.Replicas = config.Replicas{RackSpread: config.SpreadKeep, Balance: config.BalanceTopic}
	if p := planOf(desired(w), s); p.Brokers[2].After.Replicas != 2 {
		t.Errorf("got %+v; %v, want Brokers[2].After.Replicas = 2", p.Brokers[2], codes(p))
	}
}

func TestKeptRacksSpreadARepairBesideAReplicaOfUnknownRack(t *testing.T) {
	s := clusterInRacks("a b c d e f", topic("t", times(3, 1, 2, 6)...))
	takeDown(s, 1)
	takeDownAndHideRack(s, 2)
	w := declaredTopic("t", 3, 3)
	w.Replicas.RackSpread = config.SpreadKeep
	for _, b := range planOf(drain(desired(w), 1), s).Brokers[2:5] {
		if b.After.Replicas != 1 {
			t.Errorf("broker %d gets %d of 3 copies, want 1", b.ID, b.After.Replicas)
		}
	}
}

// Before Kafka 4, a broker that restarts has no rack. So its rack looks as empty as that of the dead broker.
func TestARepairBesideAReplicaOfUnknownRackStaysInItsRack(t *testing.T) {
	for _, c := range []struct{ dead, restarts, want state.BrokerID }{{5, 3, 6}, {5, 1, 6}, {1, 3, 2}, {3, 1, 4}} {
		s := clusterInRacks("a a b b c c", topic("t", times(4, 1, 3, 5)...))
		takeDown(s, c.dead)
		takeDownAndHideRack(s, c.restarts)
		for _, p := range s.Partitions {
			p.Leader = p.ISR[0]
		}
		d := desired(declaredTopic("t", 4, 3))
		setBlock(d, config.Broker{ID: c.dead, Dead: true})
		if got := planOf(d, s).Brokers[c.want-1].After.Replicas; got != 4 {
			t.Errorf("%+v: the other broker of the dead one's rack gets %d of 4 copies", c, got)
		}
	}
}

// Broker 9 is the only one in rack c, so an even load alone would leave that rack out of some partitions.
func TestNewPartitionsUseEveryRack(t *testing.T) {
	for _, spread := range []config.RackSpread{config.SpreadEven, config.SpreadKeep} {
		w := declaredTopic("t", 9, 4)
		w.Replicas.RackSpread = spread
		s := clusterInRacks("a a a a b b b b c", topic("t", on(1, 2, 5, 9)))
		for _, p := range []*plans.Plan{planOf(desired(w), s), merged(desired(w), s, plans.TopicKey("t", plans.FieldPartitions, ""))} {
			if got := p.Brokers[8].After.Replicas; got != 9 {
				t.Errorf("%s: rack c has %d of 9 partitions; %v", spread, got, codes(p))
			}
		}
	}
}

func TestARackWithFewBrokersIsNamed(t *testing.T) {
	for _, spread := range []config.RackSpread{config.SpreadEven, config.SpreadDistinct} {
		w := declaredTopic("t", 6, 3)
		w.Replicas.RackSpread = spread
		p := planOf(desired(w), clusterInRacks("a a a b b b c", topic("t", times(6, 1, 2, 4)...)))
		mentions(t, diagnostic(t, p, "small_rack"), "Broker 7", `6 replicas in rack "c"`, `rack "b": 3, rack "c": 1`)
	}
}

func TestARackWithFewBrokersIsBlamedOnlyForWhatARulePutsThere(t *testing.T) {
	for name, test := range map[string]struct {
		rules config.Replicas
		want  string
	}{
		"no rule":          {rules: config.Replicas{RackSpread: config.SpreadNone}},
		"numbers per rack": {config.Replicas{PerRack: map[string]int{"a": 1, "b": 1, "c": 1}}, `6 replicas in rack "c"`},
		"one pin":          {config.Replicas{Pin: map[int32][]state.BrokerID{0: on(1, 4, 5)}}, `5 replicas in rack "c"`},
	} {
		w := declaredTopic("t", 6, 3)
		w.Replicas = test.rules
		p := planOf(desired(w), clusterInRacks("a a a b b b c", topic("t", times(6, 1, 4)...)))
		noErrors(t, p)
		if test.want != "" {
			mentions(t, diagnostic(t, p, "small_rack"), test.want)
		} else if reports(p, "small_rack") {
			t.Errorf("%s: got %v, want reports(p, small_rack) = false", name, codes(p))
		}
	}
}

// Brokers 1 and 4 are in rack a, 2 and 5 in b, and 3 and 6 in c.
func TestAnEmptyRackIsAReasonOnlyIfThePartitionHasAllItsReplicas(t *testing.T) {
	a := change(t, planOf(desired(declaredTopic("t", 1, 4)), cluster(6, 3, topic("t", on(1, 4, 2, 5)))), "t").Assignments[0]
	if !slices.Equal(a.Reasons, []plans.Reason{plans.ReasonRack}) {
		t.Errorf("%v -> %v for %v", a.Before, a.After, a.Reasons)
	}
	w := declaredTopic("t", 2, 3)
	w.Replicas.Balance = config.BalanceTopic
	for _, a := range change(t, planOf(desired(w), cluster(6, 3, topic("t", on(1), on(1)))), "t").Assignments {
		if slices.Contains(a.Reasons, plans.ReasonRack) || slices.Contains(a.Reasons, plans.ReasonBalance) == slices.Contains(a.After, 1) {
			t.Errorf("%v -> %v for %v", a.Before, a.After, a.Reasons)
		}
	}
}

func TestAChangeShowsTheNewFactorAndTheDeclaredRules(t *testing.T) {
	w := declaredTopic("t", 1, 2)
	w.Replicas.Racks = []string{"a", "b"}
	c := change(t, planOf(desired(w), cluster(3, 3, topic("t", on(1)))), "t")
	if rf := c.ReplicationFactor; rf == nil || *rf != (plans.BeforeAfter{Before: 1, After: 2}) || c.Rules["replicas.racks"] != `["a","b"]` {
		t.Errorf("got %+v, %v, want rf other than nil, rf = %+v and Rules[replicas.racks] = %q",
			rf, c.Rules, plans.BeforeAfter{Before: 1, After: 2}, `["a","b"]`)
	}
}

func TestChangesAreSortedByTopic(t *testing.T) {
	d := desired()
	for _, name := range strings.Fields("q w e r t y u i o p") {
		d.Topics = append(d.Topics, declaredTopic(name, 1, 1))
	}
	got := ""
	for _, c := range planOf(d, cluster(1, 0)).Changes {
		got += c.Topic
	}
	if got != "eiopqrtuwy" {
		t.Errorf("the order is %s", got)
	}
}

func TestMinISRIsLoweredOnlyForCopiesOfAPartitionWithFewerReplicas(t *testing.T) {
	d := desired(declaredTopic("enough", 1, 3, "min.insync.replicas", "2"), declaredTopic("short", 1, 3, "min.insync.replicas", "2"))
	s := cluster(3, 0,
		withOverrides(topic("enough", on(1, 2)), "min.insync.replicas", "2"),
		withOverrides(topic("short", on(1)), "min.insync.replicas", "2"))
	if got := planOf(d, s).TemporaryMinISRs; !slices.Equal(got, []plans.TemporaryMinISR{{Topic: "short", Value: 1, Before: 2}}) {
		t.Errorf("got %+v, want %+v", got, []plans.TemporaryMinISR{{Topic: "short", Value: 1, Before: 2}})
	}
}

// Rack b has only one broker. Racks c and d share the other new replicas, although d is far busier.
func TestKeptRacksSpreadNewReplicasEvenlyBeyondAFullRack(t *testing.T) {
	w := declaredTopic("t", 1, 9)
	w.Replicas.RackSpread = config.SpreadKeep
	s := clusterInRacks("a a a a b c c c d d", topic("t", on(1, 2, 3, 4)), topic("theirs", times(10, 9, 10)...))
	after := change(t, planOf(desired(w), s), "t").Assignments[0].After
	if missing := state.Without(on(1, 2, 3, 4, 5, 9, 10), after); len(missing) > 0 {
		t.Errorf("it ends on %v", after)
	}
}

func TestADeletionShowsThePartitionsAndReplicasThatGo(t *testing.T) {
	d := desired()
	d.Absent = []config.AbsentTopic{{Name: "t", MaxBytes: gigabyte}}
	c := change(t, planOf(d, cluster(2, 0, topic("t", times(3, 1, 2)...))), "t")
	if *c.Partitions != (plans.BeforeAfter{Before: 3}) || *c.ReplicationFactor != (plans.BeforeAfter{Before: 2}) {
		t.Errorf("got %+v, %+v, want Partitions = %+v and ReplicationFactor = %+v",
			c.Partitions, c.ReplicationFactor, plans.BeforeAfter{Before: 3}, plans.BeforeAfter{Before: 2})
	}
}

func TestUnreadableConfigsWithoutAKnownReasonGetNone(t *testing.T) {
	s := cluster(1, 0, topic("t", on(1)))
	s.Topic("t").Config = nil
	p := planOf(desired(declaredTopic("t", 1, 1)), s)
	if got := diagnostic(t, p, plans.ConfigUnreadable).Summary; !strings.HasSuffix(got, "could not be read") {
		t.Errorf("got %q, want %q at the end of it", got, "could not be read")
	}
}

func TestACopyCannotSkipTieredDataBeforeTheUpgradeIsFinished(t *testing.T) {
	s := cluster(2, 0, withOverrides(withSize(topic("t", on(1)), 1), state.RemoteStorage, "true"))
	for i := range s.Brokers {
		s.Brokers[i].Config = map[string]state.ConfigValue{state.SkipTieredConfig: {Value: "true", Source: state.SourceStatic}}
	}
	for version, hangs := range map[state.MetadataVersion]bool{0: false, 28: true, 29: false} {
		s.MetadataVersion = version
		p := planOf(desired(declaredTopic("t", 1, 2, state.RemoteStorage, "true")), s)
		if reports(p, "may_not_complete") != hangs || s.SkipsTiered() == hangs {
			t.Errorf("at level %d, got %v and SkipsTiered() = %t", version, codes(p), s.SkipsTiered())
		}
	}
}
