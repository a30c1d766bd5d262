package findings_test

import (
	"testing"

	"ballast/config"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

// inSites returns a configuration with two sites. The east has the racks a and b, and so brokers 1,
// 2 and 4. The west has rack c with broker 3, and the empty rack d.
func inSites(brokers ...config.Broker) *config.Desired {
	d := declaring(brokers...)
	d.Sites = config.Sites{{Name: "east", Racks: []string{"a", "b"}}, {Name: "west", Racks: []string{"c", "d"}}}
	return d
}

func TestWhatTheLossOfASiteDoes(t *testing.T) {
	const two = "min.insync.replicas 2"
	s := cluster(topic("a", two, ids{1, 2, 3}), topic("b", "", ids{1, 2}, ids{1, 3}))
	equal(t, findings.SiteFailures(inSites(), s), []plans.FailureImpact{
		{Site: "east", Offline: 1, Partitions: []string{"b-0"}, BelowMinISR: 1},
		{Site: "west"},
	})
	expect(t, diagnosed(inSites(), s, "site_failure"), "If a site fails, up to 1 partition goes offline", "refuses acks=all writes")
	expect(t, diagnosed(declaring(), s, "site_failure"))
	hosted := inSites()
	hosted.Cluster.Hosted = true
	equal(t, findings.SiteFailures(hosted, s), nil)

	// The loss of a broker or a rack already does the same to these partitions.
	expect(t, diagnosed(inSites(), cluster(topic("a", "", ids{1}, ids{1, 4})), "site_failure"))

	even, uneven := cluster(topic("a", "", ids{1, 3})), cluster(topic("a", "", ids{1, 2}))
	expect(t, textOfPlan(inSites(), even, uneven), `(0 without this plan). The worst case is a failure of site "east"`)
	expect(t, textOfPlan(inSites(), uneven, even))
}

func TestEveryBrokerThatMattersNeedsASite(t *testing.T) {
	for name, test := range map[string]struct {
		fifth    state.Broker
		declared string
		replicas ids
		want     []string
	}{
		"in a site":              {fifth: state.Broker{Rack: "d", Alive: true}},
		"in another rack":        {fifth: state.Broker{Rack: "x", Alive: true}, want: []string{`Rack "x" does not belong to any site`}},
		"without a rack":         {fifth: state.Broker{Alive: true}, want: []string{"Brokers without a rack are in no site: 5"}},
		"the cluster wins":       {fifth: state.Broker{Rack: "x", Alive: true}, declared: "d", want: []string{`Rack "x"`}},
		"down and empty":         {fifth: state.Broker{Rack: "x"}},
		"down with a replica":    {declared: "x", replicas: ids{5}, want: []string{`Rack "x"`}},
		"down, in no known rack": {replicas: ids{5}},
	} {
		t.Run(name, func(t *testing.T) {
			s := cluster(topic("a", "", append(ids{1}, test.replicas...)))
			test.fifth.ID = 5
			s.Brokers = append(s.Brokers, test.fifth)
			expect(t, diagnosed(inSites(config.Broker{ID: 5, Rack: test.declared}), s, "rack_without_site"), test.want...)
			expect(t, diagnosed(declaring(), s, "rack_without_site"))
		})
	}
}

func TestTheAdviceForABrokerWithoutASite(t *testing.T) {
	for rack, want := range map[string]string{"x": `Add the rack to one of the site blocks: "east", "west".`, "": "Set broker.rack on them"} {
		s := cluster()
		s.Brokers[0].Rack = rack
		expect(t, only(t, "rack_without_site", findings.Diagnose(inSites(), s)).Detail, want)
	}
}

func TestASiteWithoutBrokers(t *testing.T) {
	s := cluster()
	expect(t, diagnosed(inSites(), s, "site_without_brokers"))
	s.Brokers[2].Rack = "a"
	expect(t, diagnosed(inSites(), s, "site_without_brokers"), `Site "west" has no brokers`)
	for _, b := range []state.Broker{{ID: 3, Rack: "a"}, {ID: 3, Alive: true}} {
		s.Brokers[2] = b
		expect(t, diagnosed(inSites(), s, "site_without_brokers"), `Site "west" has no brokers`)
	}
	s.Brokers[2] = state.Broker{ID: 3}
	expect(t, diagnosed(inSites(), s, "site_without_brokers"))
}

func TestAPlanRepeatsProblemsOfSitesOnlyInItsScope(t *testing.T) {
	inRacks := func(racks ...string) *state.Snapshot {
		s := cluster()
		for i, rack := range racks {
			s.Brokers[i].Rack = rack
		}
		return s
	}
	before, after := inRacks("a", "a", "x", "a"), inRacks("x", "x", "x", "y")
	for code, names := range map[string][2]string{"rack_without_site": {`"x"`, `"y"`}, "site_without_brokers": {`"west"`, `"east"`}} {
		expect(t, only(t, code, findingsOfPlan(inSites(), before, before)).Summary, names[0])
		expect(t, only(t, code, findingsOutsideThePlan(inSites(), before, after)).Summary, names[1])
	}
}
