package placement

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

// mostLeaders returns the highest number of partitions that any broker leads after any one other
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

// newTopicsProblem returns a problem that creates topics with three replicas per partition on empty
// brokers.
func newTopicsProblem(brokers, racks, topics, partitions int) *Problem {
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
		t := Topic{Eligible: upTo(brokers), RackSpread: spread}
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
		{"60 partitions on 6 brokers", newTopicsProblem(6, 0, 1, 60), 13},
		{"60 partitions on 6 brokers in 3 racks", newTopicsProblem(6, 3, 1, 60), 13},
		{"120 partitions on 12 brokers in 3 racks", newTopicsProblem(12, 3, 1, 120), 12},
		{"100 topics of 6 partitions on 6 brokers", newTopicsProblem(6, 0, 100, 6), 122},
		{"100 topics of 6 partitions on 12 brokers in 3 racks", newTopicsProblem(12, 3, 100, 6), 57},
	} {
		t.Run(c.name, func(t *testing.T) {
			assert.LessOrEqual(t, mostLeaders(c.p, Solve(c.p)), c.most)
		})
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
		t.Run(name, func(t *testing.T) {
			p := newTopicsProblem(3, 0, 1, 6)
			change(p)
			for _, list := range Solve(p).Topics[0].Replicas {
				assert.Equal(t, int16(unsuitable), list[2], "the last of %v", list)
			}
		})
	}
}

// worstAfterRackLoss returns the outgoing traffic of the busiest broker after any one rack has
// failed. The result is a multiple of the mean of the remaining brokers.
func worstAfterRackLoss(p *Problem, s *Solution) float64 {
	return worstAfterLoss(p, s, slices.Collect(slices.Chunk(upTo(p.Racks), 1)))
}

// worstAfterLoss is like worstAfterRackLoss for groups of racks.
func worstAfterLoss(p *Problem, s *Solution, groups [][]int16) (worst float64) {
	for _, racks := range groups {
		failed := func(b int16) bool { return slices.Contains(racks, p.Brokers[b].Rack) }
		sends := make([]float64, len(p.Brokers))
		total := 0.0
		for i, topic := range s.Topics {
			for j, list := range topic.Replicas {
				part := &p.Topics[i].Partitions[j]
				left := slices.DeleteFunc(slices.Clone(list), failed)
				rate := float64(part.ReadRate + part.WriteRate*int64(len(left)-1))
				sends[left[0]] += rate
				total += rate
			}
		}
		survivors := slices.DeleteFunc(upTo(len(p.Brokers)), failed)
		worst = max(worst, slices.Max(sends)*float64(len(survivors))/total)
	}
	return worst
}

func TestBalanceEvensOutTheTrafficAfterARackFails(t *testing.T) {
	p := problemWithTraffic(expansion)
	assert.LessOrEqual(t, worstAfterRackLoss(p, Solve(p)), 1.12)
}

func TestAPlanWithoutRatesKeepsAnOrderByTraffic(t *testing.T) {
	p := problemWithTraffic(expansion)
	p = afterSolution(p, Solve(p))
	p.Balance.Measures = []Measure{DiskUse, ReplicaCount, LeaderCount}
	changes := func() bool {
		return slices.ContainsFunc(Solve(p).Topics, func(s TopicSolution) bool { return len(s.Balanced) > 0 })
	}
	assert.True(t, changes(), "a balance of counts alone reorders followers")
	p.Balance.LacksTraffic = true
	assert.False(t, changes(), "without the rates, the order stays")
	circle := ringProblem(3)
	circle.Balance = p.Balance
	assert.Equal(t, 6, mostLeaders(circle, Solve(circle)))
}

// ringProblem returns a balanced cluster with the worst order of followers: if a broker fails, the
// next broker takes over all of its leaderships.
func ringProblem(brokers int) *Problem {
	p := newTopicsProblem(brokers, 0, 1, 4*brokers)
	p.Balance = balanceAll()
	for i := range p.Topics[0].Partitions {
		list := append(upTo(brokers)[i%brokers:], upTo(i%brokers)...)
		p.Topics[0].Partitions[i] = Partition{
			RF: int16(brokers), Replicas: list, Leader: list[0], Movable: true, ReadRate: 1e6,
		}
	}
	return p
}

func TestReorderingCopiesNothingAndMovesNoLeader(t *testing.T) {
	for name, measures := range map[string][]Measure{"traffic": {NetworkOut}, "counts": {LeaderCount}} {
		t.Run(name, func(t *testing.T) {
			p := ringProblem(3)
			p.Balance.Measures = measures
			s := Solve(p)
			assert.Equal(t, 6, mostLeaders(p, s))
			assert.Zero(t, countCopies(p, s))
			assert.Zero(t, countLeaderMoves(p, s))
			assert.Len(t, s.Topics[0].Balanced, 6)
			for id, change := range s.Topics[0].Balanced {
				assert.True(t, change.Failover, "partition %d", id)
			}
			second := Solve(afterSolution(p, s))
			assert.Empty(t, second.Topics[0].Balanced)
		})
	}
}

func TestTheThirdReplicaTakesOverIfTheSecondFailsWithTheLeader(t *testing.T) {
	p := ringProblem(4)
	p.Racks = 2
	for b := range p.Brokers {
		p.Brokers[b].Rack = int16(b / 2)
	}
	for i := range p.Topics[0].Partitions {
		leader := int16(i % 4)
		otherRack := 2 - leader/2*2
		p.Topics[0].Partitions[i].Replicas = []int16{leader, leader ^ 1, otherRack, otherRack + 1}
	}
	assert.Equal(t, 1.0, worstAfterRackLoss(p, Solve(p)), "want exactly its share")
}

// Brokers 0 and 1 are in one rack. Each leads one topic, whose preference keeps the other one second.
func TestTheThirdReplicaIsChosenEvenIfTheSecondMustStay(t *testing.T) {
	p := balancing(NetworkOut, []int16{0, 0, 1, 1})
	p.Topics = slices.Repeat(p.Topics, 2)
	for leader := range int16(2) {
		part := Partition{RF: 4, Replicas: []int16{leader, 1 - leader, 2, 3}, Leader: leader, Movable: true, ReadRate: 1e6}
		topic := &p.Topics[leader]
		topic.Partitions = []Partition{part, part}
		topic.LeaderRank, topic.LeaderRanks = []int16{leader, 1 - leader, 2, 2}, 2
	}
	s := Solve(p)
	assert.Equal(t, 1.0, worstAfterRackLoss(p, s), "want even traffic after a rack fails")
}

// A drain changes all lists, and broker 1 leads them. By counts alone, one follower could take over
// both busy partitions.
func TestListsThatChangeAnywayAreOrderedByTraffic(t *testing.T) {
	for other := 1; other < 4; other++ {
		partitions := slices.Repeat([]Partition{{Replicas: []int16{1, 2, 0}}}, 4)
		partitions[0].ReadRate, partitions[other].ReadRate = 1e7, 1e7
		s := Solve(draining(4, partitions...))
		assert.NotEqual(t, s.Topics[other].Replicas[0][1], s.Topics[0].Replicas[0][1],
			"with traffic in topics 0 and %d", other)
	}
}

// Each broker has a rack of its own, and all lists name the other site's brokers in the same order.
func TestTheOtherSiteSharesTheLeadersOfASiteThatFails(t *testing.T) {
	for _, perSite := range []int{2, 3} {
		t.Run(fmt.Sprintf("perSite=%v", perSite), func(t *testing.T) {
			p := ringProblem(2 * perSite)
			p.Racks = len(p.Brokers)
			p.Sites = slices.Collect(slices.Chunk(upTo(p.Racks), perSite))
			for b := range p.Brokers {
				p.Brokers[b].Rack = int16(b)
			}
			for i := range p.Topics[0].Partitions {
				part := &p.Topics[0].Partitions[i]
				own, other := p.Sites[int(part.Leader)/perSite], p.Sites[1-int(part.Leader)/perSite]
				at := slices.Index(own, part.Leader)
				part.Replicas = slices.Concat(own[at:], own[:at], other)
			}
			// The preference for the leader's own site keeps its brokers ahead of the others.
			p.Topics = append(p.Topics, p.Topics[0])
			for site := range p.Topics {
				topic := &p.Topics[site]
				isElsewhere := func(part Partition) bool { return !has(p.Sites[site], part.Leader) }
				topic.Partitions = slices.DeleteFunc(slices.Clone(topic.Partitions), isElsewhere)
				topic.LeaderRank, topic.LeaderRanks = slices.Repeat([]int16{1}, p.Racks), 1
				clear(topic.LeaderRank[site*perSite:][:perSite])
			}
			assert.Equal(t, 1.0, worstAfterLoss(p, Solve(p), p.Sites), "want exactly its share")
		})
	}
}

func TestSomeListsAreNeverReordered(t *testing.T) {
	for name, change := range map[string]func(*Problem, *Partition){
		"no balance":       func(p *Problem, _ *Partition) { p.Balance = nil },
		"only disk":        func(p *Problem, _ *Partition) { p.Balance.Measures = []Measure{DiskUse} },
		"little traffic":   func(_ *Problem, part *Partition) { part.ReadRate = 1000 },
		"pinned":           func(_ *Problem, part *Partition) { part.Pin, part.Movable = part.Replicas, false },
		"out of sync":      func(_ *Problem, part *Partition) { part.OutOfISR = part.Replicas[2:] },
		"another leads":    func(_ *Problem, part *Partition) { part.Leader = part.Replicas[1] },
		"not allowed to":   func(_ *Problem, part *Partition) { part.Movable = false },
		"a broker refills": func(p *Problem, _ *Partition) { p.Brokers[0].Refills = true },
	} {
		t.Run(name, func(t *testing.T) {
			p := ringProblem(3)
			for i := range p.Topics[0].Partitions {
				change(p, &p.Topics[0].Partitions[i])
			}
			assert.Empty(t, Solve(p).Topics[0].Balanced)
		})
	}
}

// With two replicas, the target of the copy is the only successor of broker 1.
func TestCopiesOfBusyPartitionsGoToDifferentSuccessors(t *testing.T) {
	for other := 1; other < 4; other++ {
		partitions := slices.Repeat([]Partition{{Replicas: []int16{1, 0}, Size: 1e9}}, 4)
		partitions[0].ReadRate, partitions[other].ReadRate = 1e7, 1e7
		p := draining(4, partitions...)
		p.Balance = &Balance{Measures: []Measure{NetworkOut}, Tolerance: 0.1}
		s := Solve(p)
		assert.Equal(t, 4, countCopies(p, s), "with traffic in topics 0 and %d", other)
		assert.NotEqual(t, s.Topics[other].Replicas[0][1], s.Topics[0].Replicas[0][1],
			"with traffic in topics 0 and %d", other)
	}
}

// Each broker has three partners to choose from, and gets six of the twelve partitions.
func TestEachPairOfBrokersSharesEquallyManyPartitions(t *testing.T) {
	p := newTopicsProblem(4, 0, 1, 0)
	p.Topics[0].Partitions = slices.Repeat([]Partition{{RF: 2, Leader: none}}, 12)
	shared := map[[2]int16]int{}
	for _, list := range Solve(p).Topics[0].Replicas {
		shared[[2]int16{slices.Min(list), slices.Max(list)}]++
	}
	for pair, n := range shared {
		assert.Equal(t, 2, n, "%v", pair)
	}
}

// The first topic has no preference, and the second one does not name broker 2.
func TestEachTopicOrdersItsFollowersByItsOwnPreference(t *testing.T) {
	p := newTopicsProblem(3, 0, 2, 6)
	p.Topics[1].LeaderRank, p.Topics[1].LeaderRanks = []int16{0, 0, 1}, 1
	for _, list := range Solve(p).Topics[1].Replicas {
		assert.Equal(t, int16(2), list[2], "the last of %v", list)
	}
}

func TestAClusterWithTooManyBrokersToCountPairsIsStillPlaced(t *testing.T) {
	assert.Equal(t, 1, slices.Max(replicasOn(2049, Solve(newTopicsProblem(2049, 3, 1, 10)).Topics[0])))
}
