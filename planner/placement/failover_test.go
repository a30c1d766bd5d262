package placement

import (
	"slices"
	"testing"
)

// mostLeaders returns the most partitions that a broker leads once any one other
// broker has failed.
func mostLeaders(p *Problem, s *Solution) int {
	n := len(p.Brokers)
	leads, takesOver := make([]int, n), make([][]int, n)
	for b := range takesOver {
		takesOver[b] = make([]int, n)
	}
	for _, t := range s.Topics {
		for _, list := range t.Replicas {
			leads[list[0]]++
			if len(list) > 1 {
				takesOver[list[0]][list[1]]++
			}
		}
	}
	most := 0
	for b := range takesOver {
		for other := range takesOver {
			if other != b {
				most = max(most, leads[other]+takesOver[b][other])
			}
		}
	}
	return most
}

// created is a cluster of empty brokers on which topics are created.
func created(brokers, racks, topics, partitions int) *Problem {
	p := &Problem{Racks: racks}
	for b := range brokers {
		rack := int16(-1)
		if racks > 0 {
			rack = int16(b % racks)
		}
		p.Brokers = append(p.Brokers, Broker{Rack: rack, Alive: true, Weight: 1})
	}
	spread := SpreadEven
	if racks == 0 {
		spread = SpreadNone
	}
	for range topics {
		t := Topic{Eligible: upTo(brokers), Spread: spread}
		for range partitions {
			t.Partitions = append(t.Partitions, Partition{RF: 3, Leader: -1})
		}
		p.Topics = append(p.Topics, t)
	}
	return p
}

func TestAnyBrokersLeadersSpreadOverAllOthers(t *testing.T) {
	for _, c := range []struct {
		name string
		p    *Problem
		most int
	}{
		{"60 partitions on 6 brokers", created(6, 0, 1, 60), 12},
		{"60 partitions on 6 brokers in 3 racks", created(6, 3, 1, 60), 13},
		{"120 partitions on 12 brokers in 3 racks", created(12, 3, 1, 120), 12},
		{"100 topics of 6 partitions on 6 brokers", created(6, 0, 100, 6), 122},
		{"100 topics of 6 partitions on 12 brokers in 3 racks", created(12, 3, 100, 6), 57},
	} {
		if got := mostLeaders(c.p, Solve(c.p)); got > c.most {
			t.Errorf("%s: one leads %d after a failure, want at most %d", c.name, got, c.most)
		} else {
			t.Logf("%s: %d", c.name, got)
		}
	}
}

// A broker that should not lead has the fewest leaders, so counts alone would choose it.
func TestTheSecondReplicaIsOneThatShouldLead(t *testing.T) {
	const unsuitable = 2
	for name, change := range map[string]func(*Problem){
		"leaders = false": func(p *Problem) { p.Brokers[unsuitable].NoLeaders = true },
		"not preferred": func(p *Problem) {
			p.Topics[0].LeaderRank = []int16{0, 0, 1}
			p.Topics[0].LeaderRanks = 1
		},
		"failed disk": func(p *Problem) {
			failed := []int16{unsuitable}
			for i := range p.Topics[0].Partitions {
				p.Topics[0].Partitions[i] = Partition{RF: 3, Replicas: []int16{0, unsuitable}, OutOfISR: failed, Offline: failed}
			}
		},
	} {
		p := created(3, 0, 1, 6)
		change(p)
		lists := Solve(p).Topics[0].Replicas
		if slices.ContainsFunc(lists, func(list []int16) bool { return list[2] != unsuitable }) {
			t.Errorf("%s: broker %d is not last in %v", name, unsuitable, lists)
		}
	}
}
