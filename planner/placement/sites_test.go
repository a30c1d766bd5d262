package placement

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// inThreeSites returns a problem with three sites of three racks each. Rack i has only broker i.
func inThreeSites(partitions ...Partition) *Problem {
	p := newTopicsProblem(9, 9, 1, 0)
	p.Sites = [][]int16{{0, 1, 2}, {3, 4, 5}, {6, 7, 8}}
	p.Topics[0].Partitions = partitions
	return p
}

// With two sites, too many replicas in one site mean too few in the other. It takes three sites to
// test each fault alone.
func TestOneCopyMendsASiteWithTooFewOrTooMany(t *testing.T) {
	for name, before := range map[string][]int16{
		"too few":  {0, 1, 3, 4},
		"too many": {0, 1, 2, 3, 6},
	} {
		t.Run(name, func(t *testing.T) {
			p := inThreeSites(Partition{RF: int16(len(before)), Replicas: before})
			s := Solve(p)
			inSite := make([]int, 3)
			for _, b := range s.Topics[0].Replicas[0] {
				inSite[b/3]++
			}
			assert.Equal(t, 1, slices.Min(inSite))
			assert.Equal(t, 2, slices.Max(inSite))
			assert.Equal(t, 1, countCopies(p, s))
			assert.Equal(t, 1, s.CopiesBound)
		})
	}
}

// Broker 1 has lost its replica of partition 1, and is alone in its rack. Brokers 4 and 7 share the
// other rack of that site, so only one of them can have a replica.
func TestTheRackOfALostReplicaStillCountsDuringABalance(t *testing.T) {
	p := newTopicsProblem(8, 8, 1, 0)
	p.Sites = [][]int16{{0, 1, 2}, {3, 4}, {5, 6, 7}}
	p.Balance = balanceAll()
	for b, rack := range []int16{1, 4, 5, 2, 3, 7, 0, 3} {
		p.Brokers[b].Rack = rack
	}
	p.Topics[0].Partitions = []Partition{
		{
			RF:        5,
			Leader:    3,
			Movable:   true,
			Replicas:  []int16{3, 4, 0, 1},
			Lost:      []int16{0},
			Size:      3e9,
			WriteRate: 5e6,
			ReadRate:  5e6,
		},
		{RF: 5, Leader: 1, Movable: true, Replicas: []int16{1, 2, 6, 3}, Lost: []int16{1}, WriteRate: 8e6, ReadRate: 16e6},
	}
	assert.NotSubset(t, Solve(p).Topics[0].Replicas[1], []int16{4, 7}, "these brokers share a rack")
}

func TestABoundAllowsBothOfItsEnds(t *testing.T) {
	b := Bound{Min: 1, Max: 2}
	assert.False(t, b.Allows(0))
	assert.True(t, b.Allows(1))
	assert.True(t, b.Allows(2))
	assert.False(t, b.Allows(3))
}

// Racks 0 and 1 are in one site, and racks 2 and 3 in the other. Domain 4 has the brokers without a rack.
func TestEvenBoundsCountOnlyRacksWithBrokers(t *testing.T) {
	d := NewDomains(4, [][]int16{{0, 1}, {2, 3}})
	for name, test := range map[string]struct {
		racks      []int16
		rack, site Bound
	}{
		"all racks":               {[]int16{0, 1, 2, 3}, Exactly(1), Exactly(2)},
		"a broker without a rack": {[]int16{0, 1, 2, 3, 4}, Exactly(1), Exactly(2)},
		"an empty rack":           {[]int16{0, 2, 3}, Exactly(2), Exactly(2)},
		"an empty site":           {[]int16{0, 1}, Exactly(2), Bound{Max: 4}},
	} {
		t.Run(name, func(t *testing.T) {
			brokersIn := make([]int16, d.Len())
			for _, rack := range test.racks {
				d.Add(brokersIn, rack, 1)
			}
			got := d.EvenBounds(4, brokersIn)
			assert.Equal(t, test.rack, got[0])
			assert.Equal(t, test.site, got[d.SiteOf(0)])
		})
	}
}

// Broker i is alone in rack i, and each row asks for one partition.
func TestAnInfeasibleTopicNamesItsRule(t *testing.T) {
	onlyBroker0 := []int16{0, 1, 1, 1, 1, 1, 1, 1, 1}
	required := func(t Topic) Topic {
		t.LeaderRank, t.LeaderRanks, t.LeaderRequired = onlyBroker0, 1, true
		return t
	}
	for name, test := range map[string]struct {
		topic     Topic
		partition Partition
		want      Rule
	}{
		"per_rack fits": {Topic{RackSpread: SpreadPerRack, PerRack: []int16{1, 1}}, Partition{RF: 2}, ""},
		"per_rack asks for more": {
			Topic{RackSpread: SpreadPerRack, PerRack: []int16{1, 1}},
			Partition{RF: 1},
			RulePerRack,
		},
		"per_rack asks for fewer": {
			Topic{RackSpread: SpreadPerRack, PerRack: []int16{1, 1}},
			Partition{RF: 3},
			RulePerRack,
		},
		"a site has too few brokers": {
			Topic{RackSpread: SpreadEven, Eligible: []int16{0, 1, 2, 3}},
			Partition{RF: 4},
			RuleSites,
		},
		"the leader's place is free": {required(Topic{}), Partition{RF: 1}, ""},
		"its broker is not eligible": {required(Topic{Eligible: []int16{1}}), Partition{RF: 1}, RuleLeaderRequired},
		"its replica can stay there": {
			required(Topic{Eligible: []int16{1}}), Partition{RF: 1, Replicas: []int16{0}, Stays: []int16{0}}, "",
		},
		"its rack can hold no replica": {
			required(Topic{RackSpread: SpreadPerRack, PerRack: []int16{0, 1}}), Partition{RF: 1}, RuleLeaderRequired,
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := inThreeSites()
			if test.topic.Eligible == nil {
				test.topic.Eligible = upTo(9)
			}
			test.topic.Partitions = []Partition{test.partition}
			p.Topics[0] = test.topic
			var got Rule
			if in := Solve(p).Topics[0].Infeasible; in != nil {
				got = in.Rule
			}
			assert.Equal(t, test.want, got)
		})
	}
}

// The topic prefers the whole first site for its leaders, but that site can have only one replica.
func TestANewPartitionHasOneReplicaInEachSite(t *testing.T) {
	p := inThreeSites(Partition{RF: 3, Leader: -1})
	p.Topics[0].LeaderRank, p.Topics[0].LeaderRanks = []int16{0, 0, 0, 1, 1, 1, 1, 1, 1}, 1
	list := Solve(p).Topics[0].Replicas[0]
	sorted := slices.Sorted(slices.Values(list))
	assert.LessOrEqual(t, list[0], int16(2))
	assert.Equal(t, int16(1), sorted[1]/3)
	assert.Equal(t, int16(2), sorted[2]/3)
}

func TestARackWithTooFewBrokersIsNamed(t *testing.T) {
	p := inThreeSites(Partition{RF: 3})
	p.Topics[0].RackSpread, p.Topics[0].PerRack = SpreadPerRack, []int16{1, 2}
	want := Infeasible{Rule: RulePerRack, RF: 3, Domain: 1, Need: 2, Have: 1}
	got := Solve(p).Topics[0].Infeasible
	require.NotNil(t, got)
	assert.Equal(t, want, *got)
}

func TestAnEvenTopicMovesWithinAndBetweenSites(t *testing.T) {
	for _, before := range [][]int16{{0, 3, 6}, {0, 3}} {
		p := inThreeSites(slices.Repeat([]Partition{{RF: int16(len(before)), Replicas: before}}, 9)...)
		p.Topics[0].EvenReplicas = true
		s := Solve(p)
		got := replicasOn(9, s.Topics[0])
		assert.Equal(t, slices.Max(got), slices.Min(got), "from %v", before)
	}
}

// Each of three racks must have one or two of the four replicas, and broker 0 is alone in its rack.
func TestASmallRackKeepsItsReplicaOfEachPartition(t *testing.T) {
	p := layout{racks: []int{1, 4, 4}, topics: 1, partitions: 9, rf: 4, even: true}.problem()
	got := replicasOn(9, Solve(p).Topics[0])
	assert.Equal(t, 9, got[0])
	assert.Equal(t, 4, slices.Max(got[1:]))
}

// replicasOn returns the number of a topic's replicas on each broker.
func replicasOn(brokers int, topic TopicSolution) []int {
	counts := make([]int, brokers)
	for _, b := range slices.Concat(topic.Replicas...) {
		counts[b]++
	}
	return counts
}

// Racks 0 and 1 have brokers, and rack 2 has none.
func TestAnEvenSpreadDoesNotLimitDomainsWithoutUsableRacks(t *testing.T) {
	d := NewDomains(3, nil)
	brokersIn := make([]int16, d.Len())
	d.Add(brokersIn, 0, 1)
	d.Add(brokersIn, 1, 1)
	topic := Topic{RackSpread: SpreadEven}
	got := topic.Bounds(d, 2, brokersIn)
	assert.Equal(t, Exactly(1), got[0])
	assert.Equal(t, Bound{Max: 2}, got[2])
	assert.Equal(t, Bound{Max: 2}, got[d.NoRack()])
}
