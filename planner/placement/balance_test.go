package placement

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"ballast/test/slow"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// balanceAll returns a Balance of all measures, with a tolerance of 10 % and no limit on copies.
func balanceAll() *Balance {
	return &Balance{
		Measures:  []Measure{DiskUse, NetworkIn, NetworkOut, ReplicaCount, LeaderCount},
		Tolerance: 0.1,
		MaxCopy:   math.MaxInt64,
	}
}

// drawLoads gives the partitions of a problem widely varying sizes and rates, and turns on
// balancing.
func drawLoads(t *rapid.T, p *Problem) *Problem {
	p.Balance = balanceAll()
	for i := range p.Topics {
		for j := range p.Topics[i].Partitions {
			part := &p.Topics[i].Partitions[j]
			part.Movable = true
			part.OutOfISR = nil
			part.Size = 0
			if at := slices.IndexFunc(part.Replicas, func(b int16) bool { return p.Brokers[b].Alive }); at >= 0 {
				part.Leader = part.Replicas[at]
			}
			if part.Replicas != nil {
				part.Size = rapid.Int64Range(0, 20).Draw(t, "GB") * 1e9
				part.WriteRate = rapid.Int64Range(0, 20).Draw(t, "MB/s written") * 1e6
				part.ReadRate = rapid.Int64Range(0, 3).Draw(t, "groups") * part.WriteRate
			}
		}
	}
	return p
}

func withoutBalance(p *Problem) *Problem {
	out := *p
	out.Balance = nil
	return &out
}

func bytesCopied(p *Problem, s *Solution) (sum int64) {
	for i, topic := range s.Topics {
		for j, list := range topic.Replicas {
			for _, b := range list {
				if part := &p.Topics[i].Partitions[j]; !slices.Contains(part.Replicas, b) {
					sum += part.Size
				}
			}
		}
	}
	return sum
}

func TestBalanceKeepsTheRulesAndLeavesNothingForASecondPlan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { checkBalanced(t, drawLoads(t, drawProblem(t))) })
}

func TestBalanceKeepsSitesEven(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { checkBalanced(t, drawLoads(t, drawStretched(t))) })
}

// checkBalanced checks that the solution follows the rules, and that solving its result again
// changes nothing, with or without balancing.
func checkBalanced(t *rapid.T, p *Problem) {
	s := Solve(p)
	for i, topic := range s.Topics {
		for j, list := range topic.Replicas {
			if topic.Infeasible == nil {
				checkLegal(t, p, i, j, list)
			}
		}
	}
	for _, next := range []*Problem{afterSolution(withoutBalance(p), s), afterSolution(p, s)} {
		second := Solve(next)
		require.Equal(t, listsOf(s), listsOf(second), "%+v", next.Balance)
	}
}

func TestBalanceNeverExceedsMaxCopy(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := drawLoads(t, drawProblem(t))
		p.Balance.MaxCopy = rapid.Int64Range(0, 30).Draw(t, "max GB") * 1e9
		byRules := Solve(withoutBalance(p))
		s := Solve(p)
		require.LessOrEqual(t, bytesCopied(p, s)-bytesCopied(p, byRules), p.Balance.MaxCopy)
		if p.Balance.MaxCopy == 0 {
			require.LessOrEqual(t, countCopies(p, s), countCopies(p, byRules))
		}
	})
}

// problemWithTraffic returns a problem to balance, on the brokers of l. Its 50 topics differ widely
// in traffic and retention.
func problemWithTraffic(l layout) *Problem {
	l.topics = 50
	l.partitions = 12
	l.rf = 3
	p := l.problem()
	p.Balance = balanceAll()
	random := rand.New(rand.NewPCG(3, 4))
	for i := range p.Topics {
		rate := 1e5 * math.Exp(random.NormFloat64())
		retention := 3600 * int64(1) << random.IntN(7)
		groups := random.Int64N(5)
		for j := range p.Topics[i].Partitions {
			part := &p.Topics[i].Partitions[j]
			part.Movable = true
			part.WriteRate = int64(rate * math.Exp(random.NormFloat64()/2))
			part.ReadRate = part.WriteRate * groups
			part.Size = part.WriteRate * retention
		}
	}
	return p
}

// expansion is a cluster of three racks, each of which has just grown from three brokers to four.
var expansion = layout{racks: []int{4, 4, 4}, fresh: 4}

// worstDistance returns the largest relative distance of any of the brokers from their mean. It
// considers stored bytes, incoming traffic and outgoing traffic, and shares no code with the
// balancer.
func worstDistance(p *Problem, s *Solution, brokers []int16) (worst float64) {
	sums := make([][3]int64, len(p.Brokers))
	for i, topic := range s.Topics {
		for j, list := range topic.Replicas {
			part := &p.Topics[i].Partitions[j]
			sums[list[0]][2] += part.ReadRate + part.WriteRate*int64(len(list)-1)
			for _, b := range list {
				sums[b][0] += part.Size
				sums[b][1] += part.WriteRate
			}
		}
	}
	for m := range 3 {
		mean := 0.0
		for _, b := range brokers {
			mean += float64(sums[b][m]) / float64(len(brokers))
		}
		for _, b := range brokers {
			worst = max(worst, math.Abs(float64(sums[b][m])/mean-1))
		}
	}
	return worst
}

// checkStableUnderNoise applies s, changes all rates by up to 5 %, and checks that a second plan
// changes nothing.
func checkStableUnderNoise(t *testing.T, p *Problem, s *Solution) {
	t.Helper()
	next := afterSolution(p, s)
	random := rand.New(rand.NewPCG(5, 6))
	for i := range next.Topics {
		for j := range next.Topics[i].Partitions {
			part := &next.Topics[i].Partitions[j]
			part.WriteRate = part.WriteRate * (95 + random.Int64N(11)) / 100
			part.ReadRate = part.ReadRate * (95 + random.Int64N(11)) / 100
		}
	}
	second := Solve(next)
	assert.Equal(t, listsOf(s), listsOf(second))
}

func TestNewBrokersGetTheirShareOfEveryLoadFromManyTopics(t *testing.T) {
	p := problemWithTraffic(expansion)
	s := Solve(p)
	assert.LessOrEqual(t, worstDistance(p, s, upTo(12)), 0.075)
	stored := int64(0)
	for i, topic := range s.Topics {
		onNewBroker := 0
		for j, list := range topic.Replicas {
			stored += 3 * p.Topics[i].Partitions[j].Size
			if slices.Contains(list, 3) {
				onNewBroker++
			}
		}
		assert.LessOrEqual(t, onNewBroker, 5, "topic %d", i)
	}
	assert.LessOrEqual(t, bytesCopied(p, s), stored/4)
	checkStableUnderNoise(t, p, s)
}

func TestLimitedPlansUseTheirBudgetAndAddUp(t *testing.T) {
	p := problemWithTraffic(expansion)
	p.Balance.MaxCopy = bytesCopied(p, Solve(p)) * 3 / 10
	last := 1.0
	for range 3 {
		s := Solve(p)
		worst := worstDistance(p, s, upTo(12))
		copied := bytesCopied(p, s)
		require.LessOrEqual(t, copied, p.Balance.MaxCopy)
		require.GreaterOrEqual(t, copied, p.Balance.MaxCopy*9/10)
		require.LessOrEqual(t, worst, last-0.2)
		assert.Equal(t, CopyLimit, s.Balance.Measures[0].Obstacle)
		last = worst
		p = afterSolution(p, s)
	}
	assert.LessOrEqual(t, worstDistance(p, Solve(p), upTo(12)), 0.1, "after four plans")
}

// When an approved balance is applied, the bytes of the reviewed plan become MaxCopy. That limit
// must not change the plan.
func TestALimitOfThePlansOwnBytesChangesNothing(t *testing.T) {
	p := problemWithTraffic(expansion)
	reviewed := Solve(p)
	p.Balance.MaxCopy = bytesCopied(p, reviewed)
	assert.Equal(t, listsOf(reviewed), listsOf(Solve(p)))
}

func TestAnObstacleIsNamedAndTheRestIsStillBalanced(t *testing.T) {
	slow.Test(t, "balances large clusters")
	for _, c := range []struct {
		obstacle Obstacle
		measure  int // This is an index into the measures of balanceAll.
		racks    []int
		change   func(p *Problem)
		peers    []int16 // These brokers can still be even among themselves.
	}{
		{obstacle: UnequalRacks, measure: 0, racks: []int{4, 4, 2}, change: func(*Problem) {}, peers: upTo(8)},
		{
			obstacle: HeavyPartition,
			measure:  2,
			racks:    []int{4, 4, 4},
			change: func(p *Problem) {
				p.Topics[0].Partitions[0] = Partition{RF: 1, Replicas: []int16{10}, Pin: []int16{10}, Leader: 10, ReadRate: 1e9}
			},
			peers: upTo(10),
		},
		{
			obstacle: ImmovableLoad,
			measure:  0,
			racks:    []int{4, 4, 4},
			change: func(p *Problem) {
				large := Partition{RF: 3, Replicas: []int16{0, 4, 8}, Size: 1e11}
				p.Topics = append(p.Topics, Topic{Fixed: true, Partitions: slices.Repeat([]Partition{large}, 50)})
			},
			peers: []int16{1, 2, 3, 5, 6, 7},
		},
		{
			obstacle: TopicRules,
			measure:  2,
			racks:    []int{4, 4, 4},
			change: func(p *Problem) {
				for i := range p.Topics {
					p.Topics[i].LeaderRank = []int16{0, 0, 0, 0, 1, 1, 1, 1, 1, 1, 1, 1}
					p.Topics[i].LeaderRanks = 1
				}
			},
			peers: upTo(4),
		},
	} {
		t.Run(string(c.obstacle), func(t *testing.T) {
			p := problemWithTraffic(layout{racks: c.racks, fresh: 4})
			c.change(p)
			s := Solve(p)
			assert.Equal(t, c.obstacle, s.Balance.Measures[c.measure].Obstacle)
			assert.LessOrEqual(t, worstDistance(p, s, c.peers), 0.12)
			checkStableUnderNoise(t, p, s)
		})
	}
}

// Three topics of six equal partitions can be split evenly over three brokers, but taking the
// cheapest moves first can end in a local optimum.
func TestFewPartitionsEndWithAGapToTheTolerance(t *testing.T) {
	random := rand.New(rand.NewPCG(7, 8))
	for try := range 200 {
		p := newTopicsProblem(3, 0, 3, 6)
		p.Balance = &Balance{Measures: []Measure{NetworkIn, NetworkOut}, Tolerance: 0.1, MaxCopy: math.MaxInt64}
		rf := int16(1 + try%2)
		for i, load := range []struct{ written, groups int64 }{{11_000, 3}, {105_000, 1}, {420_000, 0}} {
			size := 300_000 + random.Int64N(3_000_000)
			for j := range int16(6) {
				written := load.written * (98 + random.Int64N(5)) / 100
				replicas := []int16{j % rf, 1 - j%rf}[:rf]
				p.Topics[i].Partitions[j] = Partition{
					RF:        rf,
					Replicas:  replicas,
					Leader:    replicas[0],
					Movable:   true,
					Size:      size,
					WriteRate: written,
					ReadRate:  written * load.groups,
				}
			}
		}
		for _, m := range Solve(p).Balance.Measures {
			assert.InDelta(t, 0, m.After.Fraction, 0.075, "try %d: %+v", try, m)
		}
	}
}

// balancing returns a problem that balances one measure of one topic, on brokers in the given racks.
// The partitions are movable, and their first replica leads.
func balancing(m Measure, racks []int16, partitions ...Partition) *Problem {
	p := newTopicsProblem(len(racks), int(slices.Max(racks))+1, 1, 0)
	for b, rack := range racks {
		p.Brokers[b].Rack = rack
	}
	p.Balance = &Balance{Measures: []Measure{m}, Tolerance: 0.1, MaxCopy: math.MaxInt64}
	for _, part := range partitions {
		part.RF, part.Leader, part.Movable = int16(len(part.Replicas)), part.Replicas[0], true
		p.Topics[0].Partitions = append(p.Topics[0].Partitions, part)
	}
	return p
}

// gigabytesOn returns n partitions of 1 GB on the given brokers.
func gigabytesOn(n int, brokers ...int16) []Partition {
	return slices.Repeat([]Partition{{Replicas: brokers, Size: 1e9}}, n)
}

func TestTheObstacleIsWhatKeepsTheWorstBrokerFromItsShare(t *testing.T) {
	for name, test := range map[string]struct {
		racks      []int16
		sites      [][]int16
		partitions []Partition
		full       int // This broker has no free space.
		want       Obstacle
	}{
		"three partitions on two brokers": {
			racks: []int16{0, 0}, partitions: gigabytesOn(3, 0), full: none, want: NoUsefulStep,
		},
		"the fuller of the two is full": {
			racks: []int16{0, 0}, partitions: append(gigabytesOn(2, 0), gigabytesOn(1, 1)...), full: 0, want: NoUsefulStep,
		},
		"the empty one is full": {racks: []int16{0, 0}, partitions: gigabytesOn(4, 0), full: 1, want: DiskSpace},
		"a small rack needs a replica": {
			racks: []int16{0, 1, 1, 1, 1, 2, 2, 2, 2}, partitions: gigabytesOn(24, 0, 1, 2, 5), full: none, want: UnequalRacks,
		},
		"unequal racks in equal sites": {
			racks:      []int16{0, 1, 1, 2, 3, 3},
			sites:      [][]int16{{0, 1}, {2, 3}},
			partitions: gigabytesOn(12, 0, 1, 3, 4),
			full:       none,
			want:       UnequalRacks,
		},
		"unequal sites": {
			racks:      []int16{0, 1, 1},
			sites:      [][]int16{{0}, {1}},
			partitions: gigabytesOn(12, 0, 1),
			full:       none,
			want:       UnequalSites,
		},
		"a full disk beside unequal sites": {
			racks:      []int16{0, 0, 1, 1, 1, 2, 2, 2, 2},
			sites:      [][]int16{{0}, {1}, {2}},
			partitions: gigabytesOn(12, 0, 2, 5),
			full:       4,
			want:       DiskSpace,
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := balancing(DiskUse, test.racks, test.partitions...)
			p.Sites = test.sites
			for b := range p.Brokers {
				p.Brokers[b].Disk = &Disk{Capacity: 40e9, Free: 30e9}
				if b == test.full {
					p.Brokers[b].Disk.Free = 0
				}
			}
			assert.Equal(t, test.want, Solve(p).Balance.Measures[0].Obstacle)
		})
	}
}

func TestAChangeNamesTheMeasureThatItServes(t *testing.T) {
	on := func(brokers []int16, written, read int64) Partition {
		return Partition{Replicas: brokers, Size: 1e9, WriteRate: written, ReadRate: read}
	}
	busy, idle := on([]int16{0}, 1e7, 0), on([]int16{1}, 0, 0)
	read := on([]int16{0, 1}, 0, 1e7)
	for name, test := range map[string]struct {
		partitions []Partition
		even       bool
		changes    int
		want       Balanced
	}{
		"a new leader": {partitions: []Partition{read, read}, changes: 1, want: Balanced{Serves: NetworkOut}},
		"a swap": {
			partitions: []Partition{busy, busy, idle, idle},
			even:       true,
			changes:    2,
			want:       Balanced{Serves: NetworkIn, Copies: 1},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := balancing(DiskUse, []int16{0, 0}, test.partitions...)
			p.Balance.Measures = []Measure{DiskUse, NetworkIn, NetworkOut}
			p.Topics[0].EvenReplicas = test.even
			got := slices.Collect(maps.Values(Solve(p).Topics[0].Balanced))
			assert.Equal(t, slices.Repeat([]Balanced{test.want}, test.changes), got)
		})
	}
}

// Broker 0 leads all four partitions of a topic that cannot change. Without the rule, broker 1 can get half
// more than its share.
func TestBalanceKeepsTheLeadersOfATopicEvenIfItAsksForThat(t *testing.T) {
	for even, want := range map[bool][]int{true: {2, 2}, false: {1, 3}} {
		t.Run(fmt.Sprintf("even=%v", even), func(t *testing.T) {
			p := balancing(LeaderCount, []int16{0, 0}, append(gigabytesOn(2, 0, 1), gigabytesOn(2, 1, 0)...)...)
			p.Topics[0].EvenLeaders = even
			p.Topics = append(p.Topics, Topic{Fixed: true, Partitions: gigabytesOn(4, 0, 1)})
			assert.Equal(t, want, leadersOn(2, Solve(p).Topics[0]))
		})
	}
}

func TestBalanceMovesAnEvenTopicIfItStaysAsEven(t *testing.T) {
	p := balancing(DiskUse, []int16{0, 0}, gigabytesOn(1, 0)...)
	p.Topics[0].EvenReplicas = true
	p.Topics = slices.Repeat(p.Topics, 4)
	s := Solve(p)
	assert.Equal(t, 2, countCopies(p, s))
}

// Broker 0 drains, and broker 1 has a replica of all six partitions. Its share is four.
func TestBalanceAddsCopiesToADrainOnlyForMovablePartitions(t *testing.T) {
	for movable, want := range map[bool]int{true: 4, false: 6} {
		t.Run(fmt.Sprintf("movable=%v", movable), func(t *testing.T) {
			p := balancing(DiskUse, []int16{0, 0, 0, 0}, gigabytesOn(6, 1, 0)...)
			p.Brokers[0].Drains, p.Topics[0].Eligible = true, []int16{1, 2, 3}
			for i := range p.Topics[0].Partitions {
				p.Topics[0].Partitions[i].Movable = movable
			}
			assert.Equal(t, want, replicasOn(4, Solve(p).Topics[0])[1])
		})
	}
}

// Broker 0 drains two partitions, and the share of the others is 50 GB.
func TestADrainStartsNoBalanceWithinTheTolerance(t *testing.T) {
	for onFuller, wantMore := range map[int]bool{54: false, 56: true} {
		t.Run(fmt.Sprintf("onFuller=%v", onFuller), func(t *testing.T) {
			p := balancing(DiskUse, []int16{0, 0, 0},
				slices.Concat(gigabytesOn(2, 0), gigabytesOn(onFuller, 1), gigabytesOn(98-onFuller, 2))...)
			p.Brokers[0].Drains, p.Topics[0].Eligible = true, []int16{1, 2}
			s := Solve(p)
			assert.Equal(t, wantMore, countCopies(p, s) > 2, "the drain alone needs 2 copies")
		})
	}
}

// The first partition exceeds a share by itself. The other brokers share the rest.
func TestAHeavyPartitionGetsABrokerOfItsOwn(t *testing.T) {
	p := balancing(DiskUse, []int16{0, 0, 0}, append(gigabytesOn(1, 0), gigabytesOn(8, 1)...)...)
	p.Topics[0].Partitions[0].Size = 1000e9
	assert.Equal(t, []int{1, 4, 4}, replicasOn(3, Solve(p).Topics[0]))
}

// The search is a heuristic, but in these cases no cheaper plan reaches its goal.
func TestSmallClustersAreBalancedWithTheFewestBytesAndLeaderChanges(t *testing.T) {
	for _, c := range []struct {
		brokers int
		lists   [][]int16
		// These have the GB and the MB/s read of each partition.
		sizes, reads []int64
	}{
		{brokers: 3, lists: [][]int16{{1}, {0}, {0}, {1}, {1}, {0}}, sizes: []int64{8, 9, 2, 2, 2, 8}},
		{brokers: 3, lists: [][]int16{{0}, {0}, {0}, {0}, {0}, {0}, {1}}, sizes: []int64{2, 6, 3, 8, 2, 5, 4}},
		{
			brokers: 4,
			lists:   [][]int16{{0, 2}, {2, 3}, {2, 0}, {3, 0}, {1, 2}, {2, 1}},
			sizes:   []int64{2, 7, 6, 6, 1, 4},
		},
		{
			brokers: 3,
			lists:   [][]int16{{1, 0}, {2, 0}, {1, 0}, {1, 0}, {0, 1}, {1, 0}},
			sizes:   []int64{4, 3, 5, 3, 1, 6},
			reads:   []int64{4, 8, 3, 1, 2, 8},
		},
		{
			brokers: 4,
			lists:   [][]int16{{0, 2}, {3, 0}, {1, 2}, {0, 1}, {2, 0}, {0, 3}},
			sizes:   []int64{8, 4, 7, 1, 4, 3},
		},
		{
			brokers: 3,
			lists:   [][]int16{{0, 1}, {1, 0}, {2, 1}, {1, 0}, {1, 0}, {1, 2}, {1, 0}},
			sizes:   []int64{4, 3, 9, 1, 4, 2, 8},
			reads:   []int64{5, 6, 2, 7, 4, 5, 6},
		},
		{
			brokers: 3,
			lists:   [][]int16{{2, 0}, {0, 1}, {1, 0}, {0, 1}, {1, 0}, {1, 0}, {2, 0}},
			sizes:   []int64{8, 4, 2, 9, 9, 6, 4},
		},
		{brokers: 3, lists: [][]int16{{1, 2}, {2, 0}, {1, 0}, {0, 1}, {2, 0}}, sizes: []int64{6, 3, 5, 2, 8}},
		{brokers: 4, lists: [][]int16{{0, 1}, {1, 0}, {2, 1}, {3, 1}, {2, 3}}, sizes: []int64{9, 9, 9, 8, 1}},
	} {
		t.Run(fmt.Sprint(c.lists), func(t *testing.T) {
			partitions := make([]Partition, len(c.lists))
			for i, list := range c.lists {
				partitions[i] = Partition{Replicas: list, Size: c.sizes[i] * 1e9}
			}
			for i, read := range c.reads {
				partitions[i].ReadRate = read * 1e6
			}
			p := balancing(DiskUse, make([]int16, c.brokers), partitions...)
			if c.reads != nil {
				p.Balance.Measures = []Measure{DiskUse, NetworkOut}
			}
			s := Solve(p)
			for _, m := range s.Balance.Measures {
				assert.False(t, m.After.Matters, "%+v", m)
			}
			assert.Nil(t, cheaperBalance(p, slices.Clone(c.lists), 0, bytesCopied(p, s), countLeaderMoves(p, s)))
		})
	}
}

// cheaperBalance tries all lists of one or two replicas for the partitions from the given one on. It
// returns a placement within 7 % of the shares that copies fewer bytes, or as many with fewer leader changes.
func cheaperBalance(p *Problem, lists [][]int16, from int, bytes int64, leaderMoves int) [][]int16 {
	brokers := upTo(len(p.Brokers))
	if bytes < 0 || (bytes == 0 && leaderMoves <= 0) {
		return nil
	}
	if from == len(lists) {
		if isNearTheMean(p, lists) {
			return lists
		}
		return nil
	}
	part := &p.Topics[0].Partitions[from]
	for _, leader := range brokers {
		for _, follower := range brokers {
			if lists[from] = slices.Compact([]int16{leader, follower}); len(lists[from]) != int(part.RF) {
				continue
			}
			copies := len(slices.DeleteFunc(slices.Clone(lists[from]), part.wasOn))
			movesLeft := leaderMoves
			if leader != part.Leader {
				movesLeft--
			}
			if found := cheaperBalance(p, lists, from+1, bytes-int64(copies)*part.Size, movesLeft); found != nil {
				return found
			}
		}
	}
	return nil
}

// isNearTheMean reports whether the bytes and the read traffic of each broker are within 7 % of the mean.
func isNearTheMean(p *Problem, lists [][]int16) bool {
	n := len(p.Brokers)
	stored, read := make([]float64, n), make([]float64, n)
	var allStored, allRead float64
	for i, list := range lists {
		part := &p.Topics[0].Partitions[i]
		read[list[0]] += float64(part.ReadRate)
		allRead += float64(part.ReadRate)
		for _, b := range list {
			stored[b] += float64(part.Size)
			allStored += float64(part.Size)
		}
	}
	isNear := func(byBroker []float64, total float64) bool {
		return slices.Min(byBroker)*float64(n) >= 0.93*total && slices.Max(byBroker)*float64(n) <= 1.07*total
	}
	return isNear(stored, allStored) && isNear(read, allRead)
}

// The disks have 1000 GB, so a broker can be 10 GB from its share. Broker 0 leads too many partitions.
func TestANegligibleDifferenceInBytesIsLeftAlone(t *testing.T) {
	for onFuller, want := range map[int]int{25: 25, 35: 21} {
		t.Run(fmt.Sprintf("onFuller=%v", onFuller), func(t *testing.T) {
			p := balancing(DiskUse, []int16{0, 0}, slices.Concat(gigabytesOn(onFuller, 0), gigabytesOn(40-onFuller, 1))...)
			p.Balance.Measures = []Measure{DiskUse, LeaderCount}
			idle := balancing(DiskUse, []int16{0, 0}, slices.Repeat([]Partition{{Replicas: []int16{0, 1}}}, 40)...)
			p.Topics = append(p.Topics, idle.Topics...)
			for b := range p.Brokers {
				p.Brokers[b].Disk = &Disk{Capacity: 1000e9, Free: 900e9}
			}
			s := Solve(p)
			assert.Equal(t, want, replicasOn(2, s.Topics[0])[0])
			assert.False(t, s.Balance.Measures[1].After.Matters)
		})
	}
}

// The writes are even and the bytes are not. Each move improves the bytes, and makes the writes worse.
func TestANearlyFullDiskMattersMoreThanTraffic(t *testing.T) {
	copiesWith := func(free int64) int {
		p := balancing(DiskUse, []int16{0, 0},
			slices.Repeat([]Partition{{Replicas: []int16{0}, Size: 1e9, WriteRate: 1e6}}, 20)...)
		p.Balance.Measures = []Measure{DiskUse, NetworkIn}
		others := []Partition{{Replicas: []int16{0, 1}, Size: 10e9}, {Replicas: []int16{1}, WriteRate: 20e6}}
		p.Topics = append(p.Topics, Topic{Fixed: true, Partitions: others})
		p.Brokers[0].Disk, p.Brokers[1].Disk = &Disk{Capacity: 100e9, Free: free}, &Disk{Capacity: 100e9, Free: 90e9}
		return countCopies(p, Solve(p))
	}
	nearlyFull, roomy := copiesWith(1e9), copiesWith(70e9)
	assert.Greater(t, nearlyFull, roomy)
}

// The rules alone would move the smallest partition. Moving the largest instead also evens out the bytes.
func TestOneCopyServesBothAnEvenTopicAndTheBalance(t *testing.T) {
	partitions := gigabytesOn(3, 0)
	partitions[0].Size, partitions[1].Size, partitions[2].Size = 2e9, 6e9, 8e9
	p := balancing(DiskUse, []int16{0, 0}, partitions...)
	p.Balance.Measures = []Measure{DiskUse, ReplicaCount}
	p.Topics[0].EvenReplicas = true
	s := Solve(p)
	assert.Equal(t, 1, countCopies(p, s))
	assert.Equal(t, int64(8e9), bytesCopied(p, s))
}

// The later pass changes a leader, either in its first stage or for the traffic.
func TestAChangeOfALaterPassNamesTheMeasureThatItServes(t *testing.T) {
	for evenLeaders, want := range map[bool]Measure{true: LeaderCount, false: NetworkOut} {
		t.Run(fmt.Sprintf("evenLeaders=%v", evenLeaders), func(t *testing.T) {
			p := balancing(NetworkOut, []int16{0, 0}, slices.Repeat([]Partition{{Replicas: []int16{0, 1}, ReadRate: 1e7}}, 2)...)
			m := newModel(p)
			m.followRules()
			p.Topics[0].EvenLeaders = evenLeaders
			next := m.afterPlan()
			next.followRules()
			newBalancer(next).run(0)
			m.adopt(next)
			s, lists := TopicSolution{Replicas: make([][]int16, 2)}, m.orderFollowers()
			for i := range m.partitions {
				s.add(&m.partitions[i], m.partitions[i].slotsIn(lists))
			}
			assert.Equal(t, []Balanced{{Serves: want}}, slices.Collect(maps.Values(s.Balanced)))
		})
	}
}

// The share is 20 GB, and its band starts at 18.6. The last broker is empty.
func TestABalanceCopiesOnlyWhatReachesTheBand(t *testing.T) {
	for name, test := range map[string]struct{ movable, fixed []Partition }{
		"one replica":    {append(gigabytesOn(30, 0), gigabytesOn(30, 1)...), nil},
		"two replicas":   {gigabytesOn(30, 0, 1), nil},
		"immovable load": {gigabytesOn(40, 1), gigabytesOn(20, 0)},
	} {
		t.Run(name, func(t *testing.T) {
			p := balancing(DiskUse, []int16{0, 0, 0}, test.movable...)
			p.Topics = append(p.Topics, Topic{Fixed: true, Partitions: test.fixed})
			s := Solve(p)
			assert.Equal(t, 19, countCopies(p, s))
		})
	}
}

// Broker 3 leads 17 partitions of a share of 20. The others are within their bands.
func TestAChangeThatHelpsOnlyItsTargetNamesItsMeasure(t *testing.T) {
	led := func(n int, brokers ...int16) []Partition {
		return slices.Repeat([]Partition{{Replicas: brokers, ReadRate: 1e6}}, n)
	}
	p := balancing(NetworkOut, []int16{0, 0, 0, 0},
		slices.Concat(led(21, 0, 3), led(21, 1, 3), led(21, 2, 3), led(17, 3, 0))...)
	got := slices.Collect(maps.Values(Solve(p).Topics[0].Balanced))
	assert.Equal(t, slices.Repeat([]Balanced{{Serves: NetworkOut}}, 2), got)
}

// One copy evens out the writes, and leaves the topic with one and three replicas on the two brokers.
func TestABalanceOfWritesAloneCanMakeATopicLessEven(t *testing.T) {
	busy, idle := Partition{Replicas: []int16{0}, WriteRate: 1e7}, Partition{Replicas: []int16{1}}
	p := balancing(NetworkIn, []int16{0, 0}, busy, busy, idle, idle)
	s := Solve(p)
	assert.Equal(t, 1, countCopies(p, s))
}

// randomSearch returns the start of a search round on four brokers, with random loads and multipliers.
func randomSearch(random *rand.Rand) *balancer {
	partitions := make([]Partition, 10)
	for i := range partitions {
		part := Partition{Size: random.Int64N(1e10), WriteRate: random.Int64N(1e7), ReadRate: random.Int64N(1e8)}
		for _, b := range random.Perm(4)[:1+i%2] {
			part.Replicas = append(part.Replicas, int16(b))
		}
		partitions[i] = part
	}
	p := balancing(DiskUse, make([]int16, 4), partitions...)
	p.Balance = balanceAll()
	m := newModel(p)
	m.followRules()
	b := newBalancer(m)
	b.budget = math.MaxInt64
	b.setBands(narrowWidths)
	b.updateMultipliers(func(Measure, *constraint) float64 { return math.Exp(6*random.Float64() - 4) })
	b.updateSlopes()
	return b
}

// gainOf returns by how much the steps together lower the sum of penalties and costs.
func gainOf(b *balancer, steps ...step) (gain float64) {
	added := make([]loads, len(b.Brokers))
	for _, s := range steps {
		gain -= s.cost()
		for m := range Measure(measureCount) {
			if from, to := s.endpoints(m); from != to {
				added[from][m] -= s.load[m]
				added[to][m] += s.load[m]
			}
		}
	}
	for broker, load := range added {
		for m := range load {
			gain -= b.constraints[broker][m].penaltyChange(load[m])
		}
	}
	return gain
}

// The shortcuts of the search can miss a copy that is combined with electing a third broker, but no other step.
func TestTheSearchFindsTheStepThatGainsMost(t *testing.T) {
	random := rand.New(rand.NewPCG(9, 10))
	for try := range 100 {
		b := randomSearch(random)
		for i := range b.items {
			it := &b.items[i]
			var steps []step
			for _, from := range it.brokers {
				steps = append(steps, it.leaderStep(from))
				for _, to := range slices.DeleteFunc(upTo(4), it.wasOn) {
					steps = append(steps, step{item: it, from: from, to: to, newLeader: to})
					if from != it.leader {
						steps = append(steps, step{item: it, from: from, to: to, newLeader: it.leader})
					}
				}
			}
			var got, want float64
			for _, s := range steps {
				if b.keepsReplicasSpread(s) && b.keepsLeadersSpread(s) {
					// The search does not look for steps that gain only by the spread of leaders.
					source, target := spreadDeltas(b, s)
					want = max(want, gainOf(b, s)-max(0, source)-max(0, target))
				}
			}
			if s, ok := b.bestStep(it); ok && b.canGain(it) {
				source, target := spreadDeltas(b, s)
				got = gainOf(b, s) - source - target
			}
			require.GreaterOrEqual(t, got, want-1e-6, "try %d: the gain of partition %d", try, it.id)
		}
	}
}

// spreadDeltas returns the spreadDelta of the broker that loses the leadership in a step, and of the one that gets it.
func spreadDeltas(b *balancer, s step) (source, target float64) {
	if !s.movesLeader() {
		return 0, 0
	}
	return b.spreadDelta(s.item, s.leader, loses), b.spreadDelta(s.item, s.newLeader, gets)
}

func TestTheSearchFindsTheSwapThatGainsMost(t *testing.T) {
	random := rand.New(rand.NewPCG(11, 12))
	for try := range 100 {
		b := randomSearch(random)
		items := b.swappableItems()
		var got, want float64
		for _, partner := range upTo(4)[1:] {
			for _, give := range b.halfSwaps(items[0], 0, partner) {
				for _, get := range b.halfSwaps(items[partner], partner, 0) {
					if b.canCombine(give.step, get.step) {
						want = max(want, gainOf(b, give.step, get.step))
					}
				}
			}
		}
		if s := b.bestSwap(0, items); s.partner != none {
			got = gainOf(b, s.give.step, s.get.step)
		}
		require.InDelta(t, want, got, 1e-6, "try %d", try)
	}
}

// Broker 0 leads 23 partitions of a share of 20. The others are within their bands.
func TestOnlyLeadersChangeToRelieveOneBusyBroker(t *testing.T) {
	led := func(n int, brokers ...int16) []Partition {
		return slices.Repeat([]Partition{{Replicas: brokers, Size: 1e9, ReadRate: 1e6}}, n)
	}
	p := balancing(NetworkOut, []int16{0, 0, 0, 0},
		slices.Concat(led(23, 0, 1), led(19, 1, 2), led(19, 2, 3), led(19, 3, 1))...)
	s := Solve(p)
	assert.Zero(t, countCopies(p, s))
	assert.Equal(t, 2, countLeaderMoves(p, s))
}

// Brokers 0 and 1 have half more than their share of writes, since broker 4 is full and has none.
// Brokers 2 and 3 have their share, and little space.
func TestABalanceThatStaysUnevenNeedsALargeGainOnOneBroker(t *testing.T) {
	for free, wantCopies := range map[int64]bool{7e9: false, 20e9: true} {
		t.Run(fmt.Sprintf("free=%v", free), func(t *testing.T) {
			partitions := slices.Concat(gigabytesOn(150, 0), gigabytesOn(150, 1), gigabytesOn(100, 2), gigabytesOn(100, 3))
			for i := range partitions {
				partitions[i].WriteRate = 1e6
			}
			p := balancing(NetworkIn, make([]int16, 5), partitions...)
			p.Brokers[2].Disk, p.Brokers[3].Disk, p.Brokers[4].Disk = &Disk{Free: free}, &Disk{Free: free}, &Disk{}
			s := Solve(p)
			assert.Equal(t, wantCopies, countCopies(p, s) > 0)
		})
	}
}

// Each of six brokers takes 10 MB/s in ten partitions. Broker 0 also has the hot partitions.
func TestAHotPartitionCausesOnlyCopiesThatRelieveItsBroker(t *testing.T) {
	for name, test := range map[string]struct {
		hotMB []int64
		// least and most limit the MB/s of the busiest broker after the plan.
		least, most int64
	}{
		"few copies gain a third":     {[]int64{20}, 20, 21},
		"it dwarfs the other traffic": {[]int64{400}, 410, 410},
		"two are on one broker":       {[]int64{400, 400}, 400, 413},
		"one dwarfs the other":        {[]int64{4000, 20}, 4030, 4030},
	} {
		t.Run(name, func(t *testing.T) {
			var partitions []Partition
			for i := range int16(60) {
				partitions = append(partitions, Partition{Replicas: []int16{i % 6}, Size: 1e9, WriteRate: 1e6})
			}
			for _, rate := range test.hotMB {
				partitions = append(partitions, Partition{Replicas: []int16{0}, Size: 1e9, WriteRate: rate * 1e6})
			}
			s := Solve(balancing(NetworkIn, make([]int16, 6), partitions...))
			rates := make([]int64, 6)
			for i, replicas := range s.Topics[0].Replicas {
				rates[replicas[0]] += partitions[i].WriteRate / 1e6
			}
			got := slices.Max(rates)
			assert.GreaterOrEqual(t, got, test.least)
			assert.LessOrEqual(t, got, test.most)
			worst := s.Balance.Measures[0]
			assert.Equal(t, HeavyPartition, worst.Obstacle)
			assert.Equal(t, int32(60), worst.Partition)
		})
	}
}

// Two brokers are 12.5 % from their share of writes. Each copy gains half a point, but only a few fit.
func TestABalanceCopiesNothingForAPointOrTwo(t *testing.T) {
	for free, wantCopies := range map[int64]bool{4e9: false, 6e9: true} {
		t.Run(fmt.Sprintf("free=%v", free), func(t *testing.T) {
			partitions := slices.Concat(gigabytesOn(225, 0), gigabytesOn(175, 1))
			for i := range partitions {
				partitions[i].WriteRate = 1e6
			}
			p := balancing(NetworkIn, []int16{0, 0}, partitions...)
			p.Brokers[1].Disk = &Disk{Free: free}
			s := Solve(p)
			assert.Equal(t, wantCopies, countCopies(p, s) > 0)
		})
	}
}
