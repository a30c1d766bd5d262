package findings_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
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
	s := cluster(topic("a", two, given.On(1, 2, 3)), topic("b", "", given.On(1, 2), given.On(1, 3)))
	assert.Equal(t, []plans.FailureImpact{
		{Site: "east", Offline: 1, Partitions: []string{"b-0"}, BelowMinISR: 1},
		{Site: "west"},
	}, findings.SiteFailures(inSites(), s))
	got := diagnosed(inSites(), s, "site_failure")
	assert.Contains(t, got, "If a site fails, up to 1 partition goes offline")
	assert.Contains(t, got, "refuses acks=all writes")
	assert.Empty(t, diagnosed(declaring(), s, "site_failure"))
	hosted := inSites()
	hosted.Cluster.Hosted = true
	assert.Nil(t, findings.SiteFailures(hosted, s))

	// The loss of a broker or a rack already does the same to these partitions.
	assert.Empty(t, diagnosed(inSites(), cluster(topic("a", "", given.On(1), given.On(1, 4))), "site_failure"))

	even, uneven := cluster(topic("a", "", given.On(1, 3))), cluster(topic("a", "", given.On(1, 2)))
	assert.Contains(t, textOfPlan(inSites(), even, uneven),
		`(0 without this plan). The worst case is a failure of site "east"`)
	assert.Empty(t, textOfPlan(inSites(), uneven, even))
}

func TestEveryBrokerThatMattersNeedsASite(t *testing.T) {
	for name, test := range map[string]struct {
		fifth    state.Broker
		declared string
		replicas []state.BrokerID
		want     []string
	}{
		"in a site": {fifth: state.Broker{Rack: "d", Alive: true}},
		"in another rack": {
			fifth: state.Broker{Rack: "x", Alive: true}, want: []string{`Rack "x" does not belong to any site`},
		},
		"without a rack": {
			fifth: state.Broker{Alive: true}, want: []string{"Brokers without a rack are in no site: 5"},
		},
		"the cluster wins":       {fifth: state.Broker{Rack: "x", Alive: true}, declared: "d", want: []string{`Rack "x"`}},
		"down and empty":         {fifth: state.Broker{Rack: "x"}},
		"down with a replica":    {declared: "x", replicas: given.On(5), want: []string{`Rack "x"`}},
		"down, in no known rack": {replicas: given.On(5)},
	} {
		t.Run(name, func(t *testing.T) {
			s := cluster(topic("a", "", append(given.On(1), test.replicas...)))
			test.fifth.ID = 5
			s.Brokers = append(s.Brokers, test.fifth)
			got := diagnosed(inSites(config.Broker{ID: 5, Rack: test.declared}), s, "rack_without_site")
			if len(test.want) == 0 {
				assert.Empty(t, got)
			}
			for _, part := range test.want {
				assert.Contains(t, got, part)
			}
			assert.Empty(t, diagnosed(declaring(), s, "rack_without_site"))
		})
	}
}

func TestTheAdviceForABrokerWithoutASite(t *testing.T) {
	for rack, want := range map[string]string{
		"x": `Add the rack to one of the site blocks: "east", "west".`, "": "Set broker.rack on them",
	} {
		t.Run(rack, func(t *testing.T) {
			s := cluster()
			s.Brokers[0].Rack = rack
			assert.Contains(t, only(t, "rack_without_site", findings.Diagnose(inSites(), s)).Detail, want)
		})
	}
}

func TestASiteWithoutBrokers(t *testing.T) {
	s := cluster()
	assert.Empty(t, diagnosed(inSites(), s, "site_without_brokers"))
	s.Brokers[2].Rack = "a"
	assert.Contains(t, diagnosed(inSites(), s, "site_without_brokers"), `Site "west" has no brokers`)
	for name, b := range map[string]state.Broker{
		"down in another rack": {ID: 3, Rack: "a"},
		"alive without a rack": {ID: 3, Alive: true},
	} {
		t.Run(name, func(t *testing.T) {
			s.Brokers[2] = b
			assert.Contains(t, diagnosed(inSites(), s, "site_without_brokers"), `Site "west" has no brokers`)
		})
	}
	s.Brokers[2] = state.Broker{ID: 3}
	assert.Empty(t, diagnosed(inSites(), s, "site_without_brokers"))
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
	for code, names := range map[string][2]string{
		"rack_without_site": {`"x"`, `"y"`}, "site_without_brokers": {`"west"`, `"east"`},
	} {
		t.Run(code, func(t *testing.T) {
			assert.Contains(t, only(t, code, findingsOfPlan(inSites(), before, before)).Summary, names[0])
			assert.Contains(t, only(t, code, findingsOutsideThePlan(inSites(), before, after)).Summary, names[1])
		})
	}
}
