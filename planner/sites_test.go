package planner_test

import (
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
		"creation": {d: desired(declaredTopic("t", 12, 4)), reason: plans.ReasonNew},
		"growth": {
			d: desired(declaredTopic("t", 12, 4)), before: times(2, 1, 2, 5, 6), reason: plans.ReasonNew,
		},
		"more replicas": {
			d: desired(declaredTopic("t", 0, 4)), before: times(6, 1, 2, 5), copies: 6, reason: plans.ReasonReplicationFactor,
		},
		"fewer replicas": {
			d: desired(declaredTopic("t", 0, 4)), before: times(6, 1, 2, 3, 5, 6, 7), reason: plans.ReasonReplicationFactor,
		},
		"a repair": {
			d: desired(declaredTopic("t", 0, 4)), before: times(6, 1, 2, 3, 5), copies: 6, reason: plans.ReasonSite,
		},
		"a repair in distinct racks": {
			d: desired(distinct), before: times(6, 1, 2, 3, 5), copies: 6, reason: plans.ReasonSite,
		},
		"a repair within a site": {
			d: desired(declaredTopic("t", 0, 4)), before: times(6, 3, 4, 5, 6), copies: 6, reason: plans.ReasonRack,
		},
		"a drain": {
			d: drain(desired(declaredTopic("t", 0, 4)), 1), before: times(6, 1, 2, 5, 6), copies: 6, reason: plans.ReasonDrain,
		},
		"a drain with keep": {
			d: drain(desired(keeps), 1), before: times(6, 1, 2, 5, 6), copies: 6, reason: plans.ReasonDrain,
		},
		"a drain that mends keep": {
			d: drain(desired(keeps), 3), before: times(6, 1, 2, 3, 5), copies: 6, reason: plans.ReasonDrain,
		},
		"a drain of another's topic": {d: undeclared, before: times(6, 1, 2, 5, 6), copies: 6, reason: plans.ReasonDrain},
		"a drain alone in scope": {
			d:       drain(desired(declaredTopic("t", 0, 4)), 1),
			before:  times(6, 1, 2, 5, 6),
			targets: []string{"broker.1"},
			copies:  6,
			reason:  plans.ReasonDrain,
		},
		"a drain that mends, in scope": {
			d:       drain(desired(declaredTopic("t", 0, 4)), 3),
			before:  times(6, 1, 2, 3, 5),
			targets: []string{"broker.3"},
			copies:  6,
			reason:  plans.ReasonDrain,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := given.ClusterInRacks(twoSites)
			if test.before != nil {
				s = given.ClusterInRacks(twoSites, topic("t", test.before...))
			}
			p := planner.Make(withSites(test.d), s, planner.Options{Targets: test.targets})
			noErrors(t, p)
			for _, a := range change(t, p, "t").Assignments {
				assert.Len(t, a.After, 4, "%v", a.Before)
				assert.Equal(t, 2, inEast(s, a.After), "%v", a.Before)
				assert.Contains(t, a.Reasons, test.reason, "%v", a.Before)
				assert.NotSubset(t, a.Reasons, []plans.Reason{plans.ReasonSite, plans.ReasonRack})
			}
			assert.Equal(t, test.copies, p.Summary.ReplicasAdded)
		})
	}
}

func TestSomeRulesMoveNothingForSites(t *testing.T) {
	for name, rules := range map[string]config.Replicas{
		"keep":     {RackSpread: config.SpreadKeep},
		"none":     {RackSpread: config.SpreadNone},
		"per_rack": {PerRack: map[string]int{"e1": 1, "e2": 1, "e3": 1, "w1": 1}},
		"a pin":    {Pin: map[int32][]state.BrokerID{0: {1, 2, 3, 5}}},
	} {
		t.Run(name, func(t *testing.T) {
			w := declaredTopic("t", 0, 4)
			w.Replicas = rules
			p := planOf(withSites(desired(w)), given.ClusterInRacks(twoSites, topic("t", given.On(1, 2, 3, 5))))
			noErrors(t, p)
			unchanged(t, p, "t")
		})
	}
}

func TestASiteWithTooFewBrokersIsAnError(t *testing.T) {
	s := given.ClusterInRacks("e1 e2 w1 w2 w3", topic("t", given.On(1, 2, 3, 4)))
	for _, targets := range [][]string{nil, {"broker.1"}} {
		t.Run(fmt.Sprint(targets), func(t *testing.T) {
			p := planner.Make(withSites(drain(desired(declaredTopic("t", 0, 4)), 1)), s, planner.Options{Targets: targets})
			mentions(t, diagnostic(t, p, "infeasible_site_spread"), `2 needed in site "east", 1 possible`, "add brokers")
			unchanged(t, p, "t")
		})
	}

	// Each of three sites can have one of five replicas, but only one can have two.
	d := withSites(desired(declaredTopic("t", 1, 5)))
	d.Sites = slices.Insert(d.Sites, 1, config.Site{Name: "north", Racks: []string{"n1"}})
	mentions(t, diagnostic(t, planOf(d, given.ClusterInRacks("e1 e2 e3 n1 w1")), "infeasible_site_spread"),
		"5 needed, 4 possible")
}

func TestDrainingAWholeSiteShowsWhatItsLossWouldDo(t *testing.T) {
	s := given.ClusterInRacks(twoSites, topic("t", given.On(1, 2, 5, 6)))
	p := planOf(withSites(drain(desired(declaredTopic("t", 0, 4)), 5, 6, 7, 8)), s)
	noErrors(t, p)
	mentions(t, diagnostic(t, p, "site_failure"), "1 partition goes offline (0 without this plan)", `site "east"`)
	loss := p.Failover.SiteLoss
	assert.Equal(t, "east", loss.Site)
	assert.Equal(t, 1, loss.Offline)
}

func TestFewerReplicasDropTheFailedOneInTheFullerSite(t *testing.T) {
	for _, before := range [][]state.BrokerID{given.On(1, 2, 3, 5, 6), given.On(5, 6, 1, 2, 3)} {
		s := given.ClusterInRacks(twoSites, topic("t", before))
		brokerFaults["failed disk"](s, 3)
		brokerFaults["failed disk"](s, 6)
		p := planOf(withSites(desired(declaredTopic("t", 0, 4))), s)
		assert.ElementsMatch(t, given.On(1, 2, 5, 6), change(t, p, "t").Assignments[0].After, "%v", before)
	}
}

func TestLeadersPreferRacksAndThenSitesInTheirOrder(t *testing.T) {
	for name, test := range map[string]struct {
		want    state.BrokerID
		leaders config.Leaders
	}{
		"the first site":       {5, config.Leaders{Sites: []string{"west", "east"}}},
		"a rack before a site": {2, config.Leaders{Racks: []string{"e3", "e2"}, Sites: []string{"east"}}},
	} {
		t.Run(name, func(t *testing.T) {
			w := declaredTopic("t", 0, 0)
			w.Leaders = test.leaders
			s := given.ClusterInRacks(twoSites, topic("t", given.On(1, 2, 5)))
			a := change(t, planOf(withSites(desired(w)), s), "t").Assignments[0]
			assert.Equal(t, test.want, a.LeaderAfter)
		})
	}
}

func TestLeadersCanPreferASite(t *testing.T) {
	w := declaredTopic("t", 0, 4)
	w.Leaders.Sites = []string{"west"}
	s := given.ClusterInRacks(twoSites, topic("t", times(4, 1, 2, 5, 6)...))
	p := planOf(withSites(desired(w)), s)
	assignments := change(t, p, "t").Assignments
	for _, a := range assignments {
		assert.Zero(t, a.Copies(), "%v -> %v", a.Before, a.After)
		assert.Zero(t, inEast(s, a.After[:2]), "the leader and its successor in %v", a.After)
	}
	assert.Len(t, assignments, 4)

	w = declaredTopic("t", 0, 1)
	w.Leaders.Sites = []string{"west"}
	s = given.ClusterInRacks(twoSites, topic("t", given.On(1)))
	mentions(t, diagnostic(t, planOf(withSites(desired(w)), s), "leaders_no_replica"), `in site "west"`)
	w.Leaders.Required = true
	assert.Zero(t, inEast(s, change(t, planOf(withSites(desired(w)), s), "t").Assignments[0].After))
}

func TestALeaderInAPreferredSiteCanRestart(t *testing.T) {
	w := declaredTopic("t", 0, 2)
	w.Replicas.RackSpread = config.SpreadNone
	w.Leaders.Sites = []string{"west"}
	s := given.ClusterInRacks(twoSites, topic("t", given.On(5, 6)))
	given.Down(s, 5)
	s.Broker(5).Rack = "" // Kafka before 4.0 no longer shows it.
	unchanged(t, planOf(withSites(desired(w)), s), "t")
}

// If rack e2 did not count while it is away, rack e1 could have two replicas of a partition. The
// planner would then move replicas out of the west.
func TestARackThatIsAwayStartsNoMovesInItsSite(t *testing.T) {
	w := declaredTopic("t", 0, 3)
	w.Replicas.Balance = config.BalanceTopic
	lists := slices.Concat(times(3, 1, 5, 6), times(3, 2, 5, 6), times(3, 3, 5, 6), times(3, 4, 5, 6))
	d, s := applied(withSites(desired(w)), given.ClusterInRacks("e1 e1 e1 e2 w1 w2", topic("t", lists...)))
	unchanged(t, planner.Make(drain(withSites(desired(w)), 4), s, planner.Options{Targets: []string{"topic.t"}}), "t")
	given.Down(s, 4)
	unchanged(t, planOf(d, s), "t")
}

func TestARackInNoSiteStopsPlansThatPlaceReplicas(t *testing.T) {
	s := given.ClusterInRacks(twoSites+" n1", topic("t", given.On(1, 2, 5, 6)))
	d := withSites(drain(desired(declaredTopic("new", 1, 4), declaredTopic("t", 0, 4, "retention.ms", "-1")), 1))
	d.Balance = &config.ClusterBalance{Tolerance: config.DefaultTolerance}
	for _, targets := range [][]string{nil, {"broker.1"}, {"topic.new"}, {"topic.t"}, {"balance"}} {
		t.Run(fmt.Sprint(targets), func(t *testing.T) {
			p := planner.Make(d, s, planner.Options{Targets: targets})
			found := diagnostic(t, p, "rack_without_site")
			mentions(t, found, `Rack "n1" does not belong to any site`, "broker 9")
			assert.True(t, p.Errored, "%v", codes(p))
			assert.Empty(t, p.Steps)
			assert.Equal(t, 2, found.Line)
		})
	}
	p := planner.Make(d, s, planner.Options{
		Scope: plans.OnlyKeys([]plans.Key{plans.TopicKey("t", plans.FieldConfig, "retention.ms")}),
	})
	noErrors(t, p)
	assert.Len(t, change(t, p, "t").Config, 1, "a config can still change")
	diagnostic(t, planOf(withSites(desired()), s), "rack_without_site")
}

func TestABalanceNamesSitesOfDifferentSizes(t *testing.T) {
	s := given.ClusterInRacks("e1 e2 e3 e3 w1 w2 w3 e1 e2", topic("t", times(40, 1, 2, 5, 6)...))
	p := planOf(withSites(balanced(desired(declaredTopic("t", 0, 4)), config.ByReplicas)), s)
	all := strings.Join(codes(p), "\n")
	assert.Contains(t, all, `site "east": 6, site "west": 3.`)
	d := withSites(desired(declaredTopic("t", 0, 4)))
	p = planOf(d, given.ClusterInRacks("e1 e2 e3 e3 w1 w2", topic("t", times(40, 1, 2, 3, 5)...)))
	mentions(t, diagnostic(t, p, "small_rack"), `80 replicas in site "west"`)
}

func TestAnExplanationNamesTheSite(t *testing.T) {
	s := given.ClusterInRacks(twoSites, topic("t", given.On(1, 2, 5, 6)))
	e, err := planner.Explain(withSites(desired(declaredTopic("t", 0, 4))), s, planner.Options{}, "t", 0)
	require.NoError(t, err)
	text := fmt.Sprint(e.Rules, e.Replicas[0].Others)
	for _, part := range []string{`2 replicas in site "east"`, `site "west" has 2 of at most 2 replicas`} {
		assert.Contains(t, text, part)
	}
}

func TestAnotherRackInABrokerBlockPointsToSites(t *testing.T) {
	d := desired(declaredTopic("t", 1, 2))
	d.Brokers = []config.Broker{{ID: 1, Rack: "east", Weight: 1}}
	p := planOf(d, given.ClusterInRacks(twoSites))
	mentions(t, diagnostic(t, p, "rack_differs"), "cluster's rack always wins", `site "east" { racks = ["e1"] }`)
	assert.Equal(t, "e1", p.Brokers[0].Rack)
}

// drawStretched draws a healthy cluster with two or three sites, and a random configuration for it.
func drawStretched(t *rapid.T) (*config.Desired, *state.Snapshot) {
	s := given.Cluster(rapid.IntRange(5, 10).Draw(t, "brokers"), 0)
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
		require.Empty(t, planOf(applied(d, s)).Changes)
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
					given.Down(s, b.ID)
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
	s := given.ClusterInRacks(twoSites+" n1", topic("t", given.On(1, 2, 5, 6)))
	d := withSites(desired(declaredTopic("t", 2, 4)))
	d.Brokers = []config.Broker{{ID: 1, Dead: true}, {ID: 2, LogDirs: config.LogDirs{{Path: "/a", Drain: true}}}}
	for _, key := range []plans.Key{
		plans.BrokerKey(1, plans.FieldDead, ""),
		plans.BrokerKey(2, plans.FieldDrain, "/a"),
		plans.TopicKey("t", plans.FieldPartitions, ""),
	} {
		t.Run(key.Describe(), func(t *testing.T) {
			p := merged(d, s, key)
			assert.True(t, p.Errored, "%v", codes(p))
			assert.Empty(t, p.Steps)
			assert.True(t, reports(p, "rack_without_site"), "%v", codes(p))
		})
	}

	// Sites do not matter if the cluster places the replicas.
	hosted := withSites(desired(declaredTopic("t", 2, 4)))
	hosted.Cluster.Hosted = true
	noErrors(t, planOf(hosted, s))
}

func TestNothingIsExplainedIfNothingCanBePlanned(t *testing.T) {
	other := desired()
	other.Cluster.ClusterID = "other"
	for reason, d := range map[string]*config.Desired{
		"wrong cluster": other, "does not belong to any site": withSites(desired()),
	} {
		t.Run(reason, func(t *testing.T) {
			_, err := planner.Explain(d, given.ClusterInRacks("e1 n1", topic("t", given.On(1))), planner.Options{}, "t", 0)
			require.ErrorContains(t, err, reason)
		})
	}
}

func TestAnExplanationNamesOnlyTheLimitsThatApply(t *testing.T) {
	w := declaredTopic("t", 0, 2)
	w.Replicas.PerRack = map[string]int{"e1": 1, "w1": 1}
	e := explained(t, withSites(desired(w)), given.ClusterInRacks("e1 w1", topic("t", given.On(1, 2))), "t", 0)
	assert.Equal(t, `1 replica in rack "e1"; 1 replica in rack "w1"`, strings.Join(e.Rules[1:], "; "))

	// Each site needs one or two of four replicas, and only the north has just one.
	d := withSites(desired(declaredTopic("t", 0, 4)))
	d.Sites = slices.Insert(d.Sites, 1, config.Site{Name: "north", Racks: []string{"n1"}})
	e = explained(t, d, given.ClusterInRacks("n1 e1 e2 w1 w2 e3 e1", topic("t", given.On(1, 2, 3, 4))), "t", 0)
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
		t.Run(fmt.Sprintf("replica=%v,other=%v", test.replica, test.other), func(t *testing.T) {
			assert.Equal(t, test.verdict, alternativeFor(t, e.Replicas[test.replica], test.other).Verdict)
		})
	}
}

func TestASiteInPlaceOfARackIsPointedOut(t *testing.T) {
	for name, isSite := range map[string]bool{"east": true, "typo": false} {
		t.Run(name, func(t *testing.T) {
			w := declaredTopic("t", 1, 1)
			w.Replicas.Racks = []string{name}
			w.Leaders.Racks = []string{name}
			p := planOf(withSites(desired(w)), given.ClusterInRacks(twoSites))
			mentions(t, diagnostic(t, p, "no_such_rack"), "The plan skips this topic")
			for _, code := range []string{"no_such_rack", "rack_without_brokers"} {
				d := diagnostic(t, p, code)
				assert.Equal(t, isSite, strings.Contains(d.Detail, "is a site"), d.Detail)
			}
		})
	}
}

func TestASiteWithoutBrokersIsLeftOut(t *testing.T) {
	p := planOf(withSites(desired(declaredTopic("t", 1, 2))), given.ClusterInRacks("e1 e2"))
	noErrors(t, p)
	assert.ElementsMatch(t, given.On(1, 2), change(t, p, "t").Assignments[0].After)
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
		"its rack is unknown":              {rack: "e3", rackUnknown: true, allowed: given.On(1, 2, 3, 4, 5, 6), waits: true},
		"its rack has another broker":      {rack: "e1"},
		"the topic cannot use it":          {rack: "e3", allowed: given.On(1, 2, 3, 4, 5, 6)},
		"it drains, and has no replica":    {rack: "e3", drains: true},
		"its rack is down, without a site": {rack: "e3", withoutSites: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := given.ClusterInRacks("e1 e1 e2 w1 w1 w2 "+test.rack, topic("t", times(6, 1, 4)...))
			given.Down(s, 7)
			if test.rackUnknown {
				s.Broker(7).Rack = ""
			}
			w := declaredTopic("t", 0, 2)
			w.Replicas = config.Replicas{Balance: config.BalanceTopic, Brokers: test.allowed}
			d := declareBroker(desired(w), config.Broker{ID: 7, Drain: test.drains})
			if !test.withoutSites {
				withSites(d)
			}
			p := planner.Make(d, s, planner.Options{Scope: plans.Only("topic.t")})
			noErrors(t, p)
			assert.Equal(t, test.waits, p.Summary.ReplicasAdded == 0, "%d copies", p.Summary.ReplicasAdded)
		})
	}
}

func TestAnEvenTopicDoesNotWaitForARackThatThePlanDrains(t *testing.T) {
	w := declaredTopic("t", 0, 2)
	w.Replicas.Balance = config.BalanceTopic
	s := given.ClusterInRacks("e1 e1 e2 w1 w1 w2 e3", topic("t", append(times(5, 1, 4), given.On(7, 4))...))
	for _, b := range planOf(withSites(drain(desired(w), 7)), s).Brokers[:6] {
		assert.Equal(t, 2, b.After.Replicas, "broker %d", b.ID)
	}
}

// The east keeps only one broker, and needs two.
func TestABrokerThatIsDownIsAwaitedOnlyIfItsSiteNeedsIt(t *testing.T) {
	s := given.ClusterInRacks("e1 e2 w1 w2 w3 w3")
	given.Down(s, 6)
	p := planOf(withSites(drain(desired(declaredTopic("t", 1, 4)), 1)), s)
	mentions(t, diagnostic(t, p, "infeasible_site_spread"), "add brokers to the small site")
	given.Down(s, 1)
	d := withSites(desired(declaredTopic("t", 1, 4)))
	mentions(t, diagnostic(t, planOf(d, s), "infeasible_site_spread"), "Wait for broker 1 ")
}

func TestAPlanListsEachBrokerWithItsSiteAndItsDrain(t *testing.T) {
	d, s := withSites(drain(desired(), 1)), given.ClusterInRacks("e1 w1")
	p := planOf(d, s)
	east, west := p.Brokers[0], p.Brokers[1]
	assert.Equal(t, "east", east.Site)
	assert.True(t, east.Drains)
	assert.Equal(t, "west", west.Site)
	assert.False(t, west.Drains)
	got := planner.Eligible(d, s, &config.Topic{Name: "t"})
	require.Len(t, got, 1)
	assert.Equal(t, "west", got[0].Site)
}
