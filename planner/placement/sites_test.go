package placement

import (
	"slices"
	"testing"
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
	for _, before := range [][]int16{{0, 1, 3, 4}, {0, 1, 2, 3, 6}} {
		s := Solve(inThreeSites(Partition{RF: int16(len(before)), Replicas: before}))
		inSite := make([]int, 3)
		for _, b := range s.Topics[0].Replicas[0] {
			inSite[b/3]++
		}
		if slices.Min(inSite) != 1 || slices.Max(inSite) != 2 || s.Copies != 1 || s.CopiesBound != 1 {
			t.Errorf("%v -> %v: %d copies, and a bound of %d", before, s.Topics[0].Replicas[0], s.Copies, s.CopiesBound)
		}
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
		{RF: 5, Leader: 3, Movable: true, Replicas: []int16{3, 4, 0, 1}, Lost: []int16{0}, Size: 3e9, WriteRate: 5e6, ReadRate: 5e6},
		{RF: 5, Leader: 1, Movable: true, Replicas: []int16{1, 2, 6, 3}, Lost: []int16{1}, WriteRate: 8e6, ReadRate: 16e6},
	}
	if list := Solve(p).Topics[0].Replicas[1]; has(list, 4) && has(list, 7) {
		t.Errorf("it ends on %v", list)
	}
}
