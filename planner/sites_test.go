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
	"ballast/planner/plans"
	"ballast/state"
)

// clusterInRacks returns a cluster with one broker per word of racks. The brokers are numbered from
// 1.
func clusterInRacks(racks string, topics ...state.Topic) *state.Snapshot {
	names := strings.Fields(racks)
	s := cluster(len(names), 0, topics...)
	for i, rack := range names {
		s.Brokers[i].Rack = rack
	}
	return s
}

// twoSites lists the racks of brokers 1 to 8. Brokers 1 to 4 are in the east, and 5 to 8 in the
// west.
const twoSites = "e1 e2 e3 e3 w1 w2 w3 w3"

func withSites(d *config.Desired) *config.Desired {
	d.Sites = config.Sites{
		{Name: "east", Racks: []string{"e1", "e2", "e3"}, Source: diag.Source{File: "main.hcl", Line: 2}},
		{Name: "west", Racks: []string{"w1", "w2", "w3"}, Source: diag.Source{File: "main.hcl", Line: 3}},
	}
	return d
}

// inEast counts the replicas of a list in the racks of the east.
func inEast(s *state.Snapshot, list []state.BrokerID) (n int) {
	for _, id := range list {
		n += strings.Count(s.Broker(id).Rack, "e")
	}
	return n
}

// times returns n copies of a replica list.
func times(n int, list ...state.BrokerID) [][]state.BrokerID {
	return slices.Repeat([][]state.BrokerID{list}, n)
}

func TestEveryChangeLeavesTwoReplicasInEachSite(t *testing.T) {
	keeps := declaredTopic("t", 0, 4)
	keeps.Replicas.RackSpread = config.SpreadKeep
	distinct := declaredTopic("t", 0, 4)
	distinct.Replicas.RackSpread = config.SpreadDistinct
	undeclared := drain(desired(), 1)
	undeclared.Unmanaged.Replicas = config.UnmanagedDrain
	for name, test := range map[string]struct {
		d       *config.Desired
		before  [][]state.BrokerID
		targets []string
		copies  int
		reason  plans.Reason
	}{
		"creation":                     {d: desired(declaredTopic("t", 12, 4)), reason: plans.ReasonNew},
		"growth":                       {d: desired(declaredTopic("t", 12, 4)), before: times(2, 1, 2, 5, 6), reason: plans.ReasonNew},
		"more replicas":                {d: desired(declaredTopic("t", 0, 4)), before: times(6, 1, 2, 5), copies: 6, reason: plans.ReasonReplicationFactor},
		"fewer replicas":               {d: desired(declaredTopic("t", 0, 4)), before: times(6, 1, 2, 3, 5, 6, 7), reason: plans.ReasonReplicationFactor},
		"a repair":                     {d: desired(declaredTopic("t", 0, 4)), before: times(6, 1, 2, 3, 5), copies: 6, reason: plans.ReasonSite},
		"a repair in distinct racks":   {d: desired(distinct), before: times(6, 1, 2, 3, 5), copies: 6, reason: plans.ReasonSite},
		"a repair within a site":       {d: desired(declaredTopic("t", 0, 4)), before: times(6, 3, 4, 5, 6), copies: 6, reason: plans.ReasonRack},
		"a drain":                      {d: drain(desired(declaredTopic("t", 0, 4)), 1), before: times(6, 1, 2, 5, 6), copies: 6, reason: plans.ReasonDrain},
		"a drain with keep":            {d: drain(desired(keeps), 1), before: times(6, 1, 2, 5, 6), copies: 6, reason: plans.ReasonDrain},
		"a drain that mends keep":      {d: drain(desired(keeps), 3), before: times(6, 1, 2, 3, 5), copies: 6, reason: plans.ReasonDrain},
		"a drain of another's topic":   {d: undeclared, before: times(6, 1, 2, 5, 6), copies: 6, reason: plans.ReasonDrain},
		"a drain alone in scope":       {d: drain(desired(declaredTopic("t", 0, 4)), 1), before: times(6, 1, 2, 5, 6), targets: []string{"broker.1"}, copies: 6, reason: plans.ReasonDrain},
		"a drain that mends, in scope": {d: drain(desired(declaredTopic("t", 0, 4)), 3), before: times(6, 1, 2, 3, 5), targets: []string{"broker.3"}, copies: 6, reason: plans.ReasonDrain},
	} {
		t.Run(name, func(t *testing.T) {
			s := clusterInRacks(twoSites)
			if test.before != nil {
				s = clusterInRacks(twoSites, topic("t", test.before...))
			}
			p := planner.Make(withSites(test.d), s, planner.Options{Targets: test.targets})
			noErrors(t, p)
			for _, a := range change(t, p, "t").Assignments {
				blamesBoth := slices.Contains(a.Reasons, plans.ReasonSite) && slices.Contains(a.Reasons, plans.ReasonRack)
				if len(a.After) != 4 || inEast(s, a.After) != 2 || !slices.Contains(a.Reasons, test.reason) || blamesBoth {
					t.Errorf("%v -> %v, for %v; want 2 replicas in each site, for the reason %v, and not for both site and rack",
						a.Before, a.After, a.Reasons, test.reason)
				}
			}
			if p.Summary.ReplicasAdded != test.copies {
				t.Errorf("%d copies, want %d", p.Summary.ReplicasAdded, test.copies)
			}
		})
	}
}

func TestSomeRulesMoveNothingForSites(t *testing.T) {
	for _, rules := range []config.Replicas{
		{RackSpread: config.SpreadKeep},
		{RackSpread: config.SpreadNone},
		{PerRack: map[string]int{"e1": 1, "e2": 1, "e3": 1, "w1": 1}},
		{Pin: map[int32][]state.BrokerID{0: {1, 2, 3, 5}}},
	} {
		w := declaredTopic("t", 0, 4)
		w.Replicas = rules
		p := planOf(withSites(desired(w)), clusterInRacks(twoSites, topic("t", on(1, 2, 3, 5))))
		noErrors(t, p)
		unchanged(t, p, "t")
	}
}

func TestASiteWithTooFewBrokersIsAnError(t *testing.T) {
	s := clusterInRacks("e1 e2 w1 w2 w3", topic("t", on(1, 2, 3, 4)))
	for _, targets := range [][]string{nil, {"broker.1"}} {
		p := planner.Make(withSites(drain(desired(declaredTopic("t", 0, 4)), 1)), s, planner.Options{Targets: targets})
		mentions(t, diagnostic(t, p, "infeasible_site_spread"), `2 needed in site "east", 1 possible`, "add brokers")
		unchanged(t, p, "t")
	}

	// Each of three sites can have one of five replicas, but only one can have two.
	d := withSites(desired(declaredTopic("t", 1, 5)))
	d.Sites = slices.Insert(d.Sites, 1, config.Site{Name: "north", Racks: []string{"n1"}})
	mentions(t, diagnostic(t, planOf(d, clusterInRacks("e1 e2 e3 n1 w1")), "infeasible_site_spread"), "5 needed, 4 possible")
}

func TestDrainingAWholeSiteShowsWhatItsLossWouldDo(t *testing.T) {
	s := clusterInRacks(twoSites, topic("t", on(1, 2, 5, 6)))
	p := planOf(withSites(drain(desired(declaredTopic("t", 0, 4)), 5, 6, 7, 8)), s)
	noErrors(t, p)
	mentions(t, diagnostic(t, p, "site_failure"), "1 partition goes offline (0 without this plan)", `site "east"`)
	if loss := p.Failover.SiteLoss; loss.Site != "east" || loss.Offline != 1 {
		t.Errorf("got %+v, want loss.Site = %q and loss.Offline = 1", loss, "east")
	}
}

func TestFewerReplicasDropTheFailedOneInTheFullerSite(t *testing.T) {
	for _, before := range [][]state.BrokerID{on(1, 2, 3, 5, 6), on(5, 6, 1, 2, 3)} {
		s := clusterInRacks(twoSites, topic("t", before))
		brokerFaults["failed disk"](s, 3)
		brokerFaults["failed disk"](s, 6)
		p := planOf(withSites(desired(declaredTopic("t", 0, 4))), s)
		if after := change(t, p, "t").Assignments[0].After; !state.SameSet(after, on(1, 2, 5, 6)) {
			t.Errorf("%v ends on %v", before, after)
		}
	}
}

func TestLeadersPreferRacksAndThenSitesInTheirOrder(t *testing.T) {
	for want, leaders := range map[state.BrokerID]config.Leaders{
		5: {Sites: []string{"west", "east"}},
		2: {Racks: []string{"e3", "e2"}, Sites: []string{"east"}},
	} {
		w := declaredTopic("t", 0, 0)
		w.Leaders = leaders
		a := change(t, planOf(withSites(desired(w)), clusterInRacks(twoSites, topic("t", on(1, 2, 5)))), "t").Assignments[0]
		if a.LeaderAfter != want {
			t.Errorf("%+v: broker %d leads, want %d", leaders, a.LeaderAfter, want)
		}
	}
}

func TestLeadersCanPreferASite(t *testing.T) {
	w := declaredTopic("t", 0, 4)
	w.Leaders.Sites = []string{"west"}
	s := clusterInRacks(twoSites, topic("t", times(4, 1, 2, 5, 6)...))
	p := planOf(withSites(desired(w)), s)
	assignments := change(t, p, "t").Assignments
	for _, a := range assignments {
		if a.Copies() > 0 || inEast(s, a.After[:2]) > 0 {
			t.Errorf("%v -> %v: the leader and its successor are not both in the west", a.Before, a.After)
		}
	}
	if len(assignments) != 4 {
		t.Errorf("%d of 4 partitions change", len(assignments))
	}

	w = declaredTopic("t", 0, 1)
	w.Leaders.Sites = []string{"west"}
	s = clusterInRacks(twoSites, topic("t", on(1)))
	mentions(t, diagnostic(t, planOf(withSites(desired(w)), s), "leaders_no_replica"), `in site "west"`)
	w.Leaders.Required = true
	if after := change(t, planOf(withSites(desired(w)), s), "t").Assignments[0].After; inEast(s, after) > 0 {
		t.Errorf("a required site gives %v", after)
	}
}

func TestALeaderInAPreferredSiteCanRestart(t *testing.T) {
	w := declaredTopic("t", 0, 2)
	w.Replicas.RackSpread = config.SpreadNone
	w.Leaders.Sites = []string{"west"}
	s := clusterInRacks(twoSites, topic("t", on(5, 6)))
	takeDown(s, 5)
	s.Broker(5).Rack = "" // Kafka before 4.0 no longer shows it.
	unchanged(t, planOf(withSites(desired(w)), s), "t")
}

// If rack e2 did not count while it is away, rack e1 could have two replicas of a partition. The
// planner would then move replicas out of the west.
func TestARackThatIsAwayStartsNoMovesInItsSite(t *testing.T) {
	w := declaredTopic("t", 0, 3)
	w.Replicas.Balance = config.BalanceTopic
	lists := slices.Concat(times(3, 1, 5, 6), times(3, 2, 5, 6), times(3, 3, 5, 6), times(3, 4, 5, 6))
	d, s := applied(withSites(desired(w)), clusterInRacks("e1 e1 e1 e2 w1 w2", topic("t", lists...)))
	unchanged(t, planner.Make(drain(withSites(desired(w)), 4), s, planner.Options{Targets: []string{"topic.t"}}), "t")
	takeDown(s, 4)
	unchanged(t, planOf(d, s), "t")
}

func TestARackInNoSiteStopsPlansThatPlaceReplicas(t *testing.T) {
	s := clusterInRacks(twoSites+" n1", topic("t", on(1, 2, 5, 6)))
	d := withSites(drain(desired(declaredTopic("new", 1, 4), declaredTopic("t", 0, 4, "retention.ms", "-1")), 1))
	d.Balance = &config.ClusterBalance{Tolerance: config.DefaultTolerance}
	for _, targets := range [][]string{nil, {"broker.1"}, {"topic.new"}, {"topic.t"}, {"balance"}} {
		p := planner.Make(d, s, planner.Options{Targets: targets})
		found := diagnostic(t, p, "rack_without_site")
		mentions(t, found, `Rack "n1" does not belong to any site`, "broker 9")
		if !p.Errored || len(p.Steps) > 0 || found.Line != 2 {
			t.Errorf("%v: got %v, want errors, Steps empty and found.Line = 2", targets, codes(p))
		}
	}
	p := planner.Make(d, s, planner.Options{Scope: plans.OnlyKeys([]plans.Key{plans.TopicKey("t", plans.FieldConfig, "retention.ms")})})
	if noErrors(t, p); len(change(t, p, "t").Config) != 1 {
		t.Errorf("a config does not change: %s", formatSteps(p))
	}
	diagnostic(t, planOf(withSites(desired()), s), "rack_without_site")
}

func TestABalanceNamesSitesOfDifferentSizes(t *testing.T) {
	s := clusterInRacks("e1 e2 e3 e3 w1 w2 w3 e1 e2", topic("t", times(40, 1, 2, 5, 6)...))
	p := planOf(withSites(balanced(desired(declaredTopic("t", 0, 4)), config.ByReplicas)), s)
	if all, want := strings.Join(codes(p), "\n"), `site "east": 6, site "west": 3.`; !strings.Contains(all, want) {
		t.Errorf("got %+v, want %q in it", all, want)
	}
	p = planOf(withSites(desired(declaredTopic("t", 0, 4))), clusterInRacks("e1 e2 e3 e3 w1 w2", topic("t", times(40, 1, 2, 3, 5)...)))
	mentions(t, diagnostic(t, p, "small_rack"), `80 replicas in site "west"`)
}

func TestAnExplanationNamesTheSite(t *testing.T) {
	e, err := planner.Explain(withSites(desired(declaredTopic("t", 0, 4))), clusterInRacks(twoSites, topic("t", on(1, 2, 5, 6))), planner.Options{}, "t", 0)
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprint(e.Rules, e.Replicas[0].Others)
	for _, part := range []string{`2 replicas in site "east"`, `site "west" has 2 of at most 2 replicas`} {
		if !strings.Contains(text, part) {
			t.Errorf("%s lacks %s", text, part)
		}
	}
}

func TestAnotherRackInABrokerBlockPointsToSites(t *testing.T) {
	d := desired(declaredTopic("t", 1, 2))
	d.Brokers = []config.Broker{{ID: 1, Rack: "east", Weight: 1}}
	p := planOf(d, clusterInRacks(twoSites))
	mentions(t, diagnostic(t, p, "rack_differs"), "cluster's rack always wins", `site "east" { racks = ["e1"] }`)
	if p.Brokers[0].Rack != "e1" {
		t.Errorf("the plan uses rack %q", p.Brokers[0].Rack)
	}
}

// drawStretched draws a healthy cluster with two or three sites, and a random configuration for it.
func drawStretched(t *rapid.T) (*config.Desired, *state.Snapshot) {
	s := cluster(rapid.IntRange(5, 10).Draw(t, "brokers"), 0)
	racks := rapid.IntRange(3, 6).Draw(t, "racks")
	for i := range s.Brokers {
		s.Brokers[i].ID--
		s.Brokers[i].Rack = fmt.Sprint("r", i%racks)
	}
	for _, name := range []string{"t0", "t1"} {
		lists := make([][]state.BrokerID, rapid.IntRange(1, 8).Draw(t, "partitions"))
		rf := rapid.IntRange(1, 5).Draw(t, "rf")
		for i := range lists {
			lists[i] = rapid.Permutation(brokerIDs(s)).Draw(t, "replicas")[:rf]
		}
		s.Topics = append(s.Topics, topic(name, lists...))
	}
	d := drawDesired(t, s)
	d.Sites = []config.Site{{Name: "s0"}, {Name: "s1"}, {Name: "s2"}}[:rapid.IntRange(2, 3).Draw(t, "sites")]
	for rack := range racks {
		site := &d.Sites[rack%len(d.Sites)]
		site.Racks = append(site.Racks, fmt.Sprint("r", rack))
	}
	for i := range d.Topics {
		if sometimes(t, "more replicas") {
			d.Topics[i].ReplicationFactor = rapid.IntRange(4, 5).Draw(t, "rf")
		}
		if sometimes(t, "leader site") {
			d.Topics[i].Leaders.Sites = []string{"s1"}
		}
	}
	logInput(t, d, s)
	return d, s
}

func TestASecondPlanWithSitesIsEmpty(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s := drawStretched(t)
		expectVerified(t, planOf(d, s))
		if p := planOf(applied(d, s)); len(p.Changes) > 0 {
			t.Fatalf("got %+v, want none", p.Changes)
		}
	})
}

func TestRestartsInASiteChangeNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s := applied(drawStretched(t))
		checkRestartsChangeNothing(t, d, s)
	})
}

func TestADrainOutsideOfTheScopeChangesNothingInASite(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s := applied(drawStretched(t))
		checkBrokerOutsideOfTheScope(t, d, s)
	})
}

func TestPlansWithSitesAreSafeInAnyScopeDuringMaintenance(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s := drawStretched(t)
		for i := range s.Brokers {
			if b := &s.Brokers[i]; sometimes(t, "maintenance") {
				if rapid.Bool().Draw(t, "down") {
					takeDown(s, b.ID)
				}
				drawMaintenance(t, b, d)
			}
		}
		if sometimes(t, "balance") {
			balanced(d)
		}
		logInput(t, d, s)
		checkAnyScope(t, d, s)
	})
}

func TestARackInNoSiteStopsMergesThatPlaceReplicas(t *testing.T) {
	s := clusterInRacks(twoSites+" n1", topic("t", on(1, 2, 5, 6)))
	d := withSites(desired(declaredTopic("t", 2, 4)))
	d.Brokers = []config.Broker{{ID: 1, Dead: true}, {ID: 2, LogDirs: config.LogDirs{{Path: "/a", Drain: true}}}}
	for _, key := range []plans.Key{
		plans.BrokerKey(1, plans.FieldDead, ""),
		plans.BrokerKey(2, plans.FieldDrain, "/a"),
		plans.TopicKey("t", plans.FieldPartitions, ""),
	} {
		if p := merged(d, s, key); !p.Errored || len(p.Steps) > 0 || !reports(p, "rack_without_site") {
			t.Errorf("%s: got %v, want errors, Steps empty and reports(p, rack_without_site) = true", key.Words(), codes(p))
		}
	}

	// Sites do not matter if the cluster places the replicas.
	hosted := withSites(desired(declaredTopic("t", 2, 4)))
	hosted.Cluster.Hosted = true
	noErrors(t, planOf(hosted, s))
}

func TestNothingIsExplainedIfNothingCanBePlanned(t *testing.T) {
	other := desired()
	other.Cluster.ClusterID = "other"
	for reason, d := range map[string]*config.Desired{"wrong cluster": other, "does not belong to any site": withSites(desired())} {
		_, err := planner.Explain(d, clusterInRacks("e1 n1", topic("t", on(1))), planner.Options{}, "t", 0)
		if err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: got %v, want an error and %q in the error", reason, err, reason)
		}
	}
}

func TestAnExplanationNamesOnlyTheLimitsThatApply(t *testing.T) {
	w := declaredTopic("t", 0, 2)
	w.Replicas.PerRack = map[string]int{"e1": 1, "w1": 1}
	e := explained(t, withSites(desired(w)), clusterInRacks("e1 w1", topic("t", on(1, 2))), "t", 0)
	if got := strings.Join(e.Rules[1:], "; "); got != `1 replica in rack "e1"; 1 replica in rack "w1"` {
		t.Errorf("per_rack: %s", got)
	}

	// Each site needs one or two of four replicas, and only the north has just one.
	d := withSites(desired(declaredTopic("t", 0, 4)))
	d.Sites = slices.Insert(d.Sites, 1, config.Site{Name: "north", Racks: []string{"n1"}})
	e = explained(t, d, clusterInRacks("n1 e1 e2 w1 w2 e3 e1", topic("t", on(1, 2, 3, 4))), "t", 0)
	for _, test := range []struct {
		replica, other int
		verdict        string
	}{
		{0, 5, `site "north" needs at least 1`},
		{0, 6, `site "east" has 2 of at most 2 replicas`},
		{1, 5, "one more copy"},
		{1, 6, "one more copy"},
		{2, 7, `rack "e1" has 1 of at most 1 replicas`},
	} {
		if got := alternativeFor(t, e.Replicas[test.replica], test.other).Verdict; got != test.verdict {
			t.Errorf("broker %d instead of %d: %s", test.other, e.After[test.replica], got)
		}
	}
}

func TestASiteInPlaceOfARackIsPointedOut(t *testing.T) {
	for name, isSite := range map[string]bool{"east": true, "typo": false} {
		w := declaredTopic("t", 1, 1)
		w.Replicas.Racks = []string{name}
		w.Leaders.Racks = []string{name}
		p := planOf(withSites(desired(w)), clusterInRacks(twoSites))
		mentions(t, diagnostic(t, p, "no_such_rack"), "The plan skips this topic")
		for _, code := range []string{"no_such_rack", "rack_without_brokers"} {
			if d := diagnostic(t, p, code); strings.Contains(d.Detail, "is a site") != isSite {
				t.Errorf("got %+v, want a hint that it is a site: %t", d.Detail, isSite)
			}
		}
	}
}

func TestASiteWithoutBrokersIsLeftOut(t *testing.T) {
	p := planOf(withSites(desired(declaredTopic("t", 1, 2))), clusterInRacks("e1 e2"))
	if noErrors(t, p); !state.SameSet(change(t, p, "t").Assignments[0].After, on(1, 2)) {
		t.Errorf("got %+v, want brokers 1 and 2", p.Changes)
	}
}

// The topic is uneven, and broker 7 is away in each case. Only a rack that the topic could use again
// postpones its moves.
func TestAnEvenTopicWaitsOnlyForARackThatComesBack(t *testing.T) {
	for name, test := range map[string]struct {
		rack         string
		rackUnknown  bool
		allowed      []state.BrokerID
		drains       bool
		withoutSites bool
		waits        bool
	}{
		"its rack is down":                 {rack: "e3", waits: true},
		"its rack is unknown":              {rack: "e3", rackUnknown: true, allowed: on(1, 2, 3, 4, 5, 6), waits: true},
		"its rack has another broker":      {rack: "e1"},
		"the topic cannot use it":          {rack: "e3", allowed: on(1, 2, 3, 4, 5, 6)},
		"it drains, and has no replica":    {rack: "e3", drains: true},
		"its rack is down, without a site": {rack: "e3", withoutSites: true},
	} {
		s := clusterInRacks("e1 e1 e2 w1 w1 w2 "+test.rack, topic("t", times(6, 1, 4)...))
		takeDown(s, 7)
		if test.rackUnknown {
			s.Broker(7).Rack = ""
		}
		w := declaredTopic("t", 0, 2)
		w.Replicas = config.Replicas{Balance: config.BalanceTopic, Brokers: test.allowed}
		d := declareBroker(desired(w), config.Broker{ID: 7, Drain: test.drains})
		if !test.withoutSites {
			withSites(d)
		}
		if p := planner.Make(d, s, planner.Options{Scope: plans.Only("topic.t")}); p.Errored || (p.Summary.ReplicasAdded == 0) != test.waits {
			t.Errorf("%s: %d copies; %v", name, p.Summary.ReplicasAdded, codes(p))
		}
	}
}

func TestAnEvenTopicDoesNotWaitForARackThatThePlanDrains(t *testing.T) {
	w := declaredTopic("t", 0, 2)
	w.Replicas.Balance = config.BalanceTopic
	s := clusterInRacks("e1 e1 e2 w1 w1 w2 e3", topic("t", append(times(5, 1, 4), on(7, 4))...))
	for _, b := range planOf(withSites(drain(desired(w), 7)), s).Brokers[:6] {
		if b.After.Replicas != 2 {
			t.Errorf("broker %d ends with %d of 12 replicas", b.ID, b.After.Replicas)
		}
	}
}

// The east keeps only one broker, and needs two.
func TestABrokerThatIsDownIsAwaitedOnlyIfItsSiteNeedsIt(t *testing.T) {
	s := clusterInRacks("e1 e2 w1 w2 w3 w3")
	takeDown(s, 6)
	p := planOf(withSites(drain(desired(declaredTopic("t", 1, 4)), 1)), s)
	mentions(t, diagnostic(t, p, "infeasible_site_spread"), "add brokers to the small site")
	takeDown(s, 1)
	mentions(t, diagnostic(t, planOf(withSites(desired(declaredTopic("t", 1, 4))), s), "infeasible_site_spread"), "Wait for broker 1 ")
}

func TestAPlanListsEachBrokerWithItsSiteAndItsDrain(t *testing.T) {
	d, s := withSites(drain(desired(), 1)), clusterInRacks("e1 w1")
	p := planOf(d, s)
	if east, west := p.Brokers[0], p.Brokers[1]; east.Site != "east" || !east.Drains || west.Site != "west" || west.Drains {
		t.Errorf("got %+v, want east.Site = %q, east.Drains = true, west.Site = %q and west.Drains = false", p.Brokers, "east", "west")
	}
	if got := planner.Eligible(d, s, &config.Topic{Name: "t"}); len(got) != 1 || got[0].Site != "west" {
		t.Errorf("the eligible brokers are %+v, want one, in the west", got)
	}
}
