package placement

import (
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// balanceAll returns a Balance of all measures, with a tolerance of 10 % and no limit on copies.
func balanceAll() *Balance {
	return &Balance{Measures: []Measure{DiskUse, NetworkIn, NetworkOut, ReplicaCount, LeaderCount}, Tolerance: 0.1, MaxCopy: math.MaxInt64}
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
		if second := Solve(next); !reflect.DeepEqual(listsOf(s), listsOf(second)) {
			t.Fatalf("%v, then %v\n%+v\n%+v", listsOf(s), listsOf(second), next.Balance, *p)
		}
	}
}

func TestBalanceNeverExceedsMaxCopy(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := drawLoads(t, drawProblem(t))
		p.Balance.MaxCopy = rapid.Int64Range(0, 30).Draw(t, "max GB") * 1e9
		byRules := Solve(withoutBalance(p))
		s := Solve(p)
		if extra := bytesCopied(p, s) - bytesCopied(p, byRules); extra > p.Balance.MaxCopy {
			t.Fatalf("%d bytes more than the rules need", extra)
		}
		if p.Balance.MaxCopy == 0 && countCopies(p, s) > countCopies(p, byRules) {
			t.Fatalf("%d copies, the rules need %d", countCopies(p, s), countCopies(p, byRules))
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
	if second := Solve(next); !reflect.DeepEqual(listsOf(s), listsOf(second)) {
		t.Errorf("a second plan changes lists: it copies %d replicas and moves %d leaders", countCopies(next, second), countLeaderMoves(next, second))
	}
}

func TestNewBrokersGetTheirShareOfEveryLoadFromManyTopics(t *testing.T) {
	p := problemWithTraffic(expansion)
	s := Solve(p)
	if worst := worstDistance(p, s, upTo(12)); worst > 0.075 {
		t.Errorf("a broker ends %.3f from its share, want at most 0.075", worst)
	}
	stored := int64(0)
	for i, topic := range s.Topics {
		onNewBroker := 0
		for j, list := range topic.Replicas {
			stored += 3 * p.Topics[i].Partitions[j].Size
			if slices.Contains(list, 3) {
				onNewBroker++
			}
		}
		if onNewBroker > 5 {
			t.Errorf("topic %d has %d replicas on a new broker, want at most 5 for a share of 3", i, onNewBroker)
		}
	}
	if copied := bytesCopied(p, s); copied > stored/4 {
		t.Errorf("%d of %d bytes are copied, the new brokers' share is a quarter", copied, stored)
	}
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
		if copied > p.Balance.MaxCopy || copied < p.Balance.MaxCopy*9/10 || worst > last-0.2 {
			t.Fatalf("%d of %d bytes lead from %.2f to %.2f", copied, p.Balance.MaxCopy, last, worst)
		}
		if obstacle := s.Balance.Measures[0].Obstacle; obstacle != CopyLimit {
			t.Errorf("the obstacle is %q", obstacle)
		}
		last = worst
		p = afterSolution(p, s)
	}
	if worst := worstDistance(p, Solve(p), upTo(12)); worst > 0.1 {
		t.Errorf("after four plans, a broker is %.3f from its share, want at most 0.1", worst)
	}
}

// When an approved balance is applied, the bytes of the reviewed plan become MaxCopy. That limit
// must not change the plan.
func TestALimitOfThePlansOwnBytesChangesNothing(t *testing.T) {
	p := problemWithTraffic(expansion)
	reviewed := Solve(p)
	p.Balance.MaxCopy = bytesCopied(p, reviewed)
	if !reflect.DeepEqual(listsOf(reviewed), listsOf(Solve(p))) {
		t.Error("the plans differ")
	}
}

func TestAnObstacleIsNamedAndTheRestIsStillBalanced(t *testing.T) {
	for _, c := range []struct {
		obstacle Obstacle
		measure  int // This is an index into the measures of balanceAll.
		racks    []int
		change   func(p *Problem)
		peers    []int16 // These brokers can still be even among themselves.
	}{
		{UnequalRacks, 0, []int{4, 4, 2}, func(*Problem) {}, upTo(8)},
		{HeavyPartition, 2, []int{4, 4, 4}, func(p *Problem) {
			p.Topics[0].Partitions[0] = Partition{RF: 1, Replicas: []int16{10}, Pin: []int16{10}, Leader: 10, ReadRate: 1e9}
		}, upTo(10)},
		{ImmovableLoad, 0, []int{4, 4, 4}, func(p *Problem) {
			large := Partition{RF: 3, Replicas: []int16{0, 4, 8}, Size: 1e11}
			p.Topics = append(p.Topics, Topic{Fixed: true, Partitions: slices.Repeat([]Partition{large}, 50)})
		}, []int16{1, 2, 3, 5, 6, 7}},
		{TopicRules, 2, []int{4, 4, 4}, func(p *Problem) {
			for i := range p.Topics {
				p.Topics[i].LeaderRank = []int16{0, 0, 0, 0, 1, 1, 1, 1, 1, 1, 1, 1}
				p.Topics[i].LeaderRanks = 1
			}
		}, upTo(4)},
	} {
		t.Run(string(c.obstacle), func(t *testing.T) {
			p := problemWithTraffic(layout{racks: c.racks, fresh: 4})
			c.change(p)
			s := Solve(p)
			if got := s.Balance.Measures[c.measure]; got.Obstacle != c.obstacle {
				t.Errorf("got %+v, want Obstacle = %v", got, c.obstacle)
			}
			if worst := worstDistance(p, s, c.peers); worst > 0.12 {
				t.Errorf("the other brokers are up to %.3f from their mean, want at most 0.12", worst)
			}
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
				p.Topics[i].Partitions[j] = Partition{RF: rf, Replicas: replicas, Leader: replicas[0], Movable: true, Size: size, WriteRate: written, ReadRate: written * load.groups}
			}
		}
		for _, m := range Solve(p).Balance.Measures {
			if math.Abs(m.After.Fraction) > 0.075 {
				t.Errorf("try %d: got %+v, want it to end within 0.075 of the share", try, m)
			}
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
		"three partitions on two brokers": {[]int16{0, 0}, nil, gigabytesOn(3, 0), none, NoUsefulStep},
		"the fuller of the two is full":   {[]int16{0, 0}, nil, append(gigabytesOn(2, 0), gigabytesOn(1, 1)...), 0, NoUsefulStep},
		"the empty one is full":           {[]int16{0, 0}, nil, gigabytesOn(4, 0), 1, DiskSpace},
		"a small rack needs a replica":    {[]int16{0, 1, 1, 1, 1, 2, 2, 2, 2}, nil, gigabytesOn(24, 0, 1, 2, 5), none, UnequalRacks},
		"unequal racks in equal sites":    {[]int16{0, 1, 1, 2, 3, 3}, [][]int16{{0, 1}, {2, 3}}, gigabytesOn(12, 0, 1, 3, 4), none, UnequalRacks},
		"unequal sites":                   {[]int16{0, 1, 1}, [][]int16{{0}, {1}}, gigabytesOn(12, 0, 1), none, UnequalSites},
		"a full disk beside unequal sites": {
			[]int16{0, 0, 1, 1, 1, 2, 2, 2, 2}, [][]int16{{0}, {1}, {2}}, gigabytesOn(12, 0, 2, 5), 4, DiskSpace,
		},
	} {
		p := balancing(DiskUse, test.racks, test.partitions...)
		p.Sites = test.sites
		for b := range p.Brokers {
			p.Brokers[b].Disk = &Disk{Capacity: 40e9, Free: 30e9}
			if b == test.full {
				p.Brokers[b].Disk.Free = 0
			}
		}
		if got := Solve(p).Balance.Measures[0]; got.Obstacle != test.want {
			t.Errorf("%s: %+v, want %s", name, got, test.want)
		}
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
		"a new leader": {[]Partition{read, read}, false, 1, Balanced{Serves: NetworkOut}},
		"a swap":       {[]Partition{busy, busy, idle, idle}, true, 2, Balanced{Serves: NetworkIn, Copies: 1}},
	} {
		p := balancing(DiskUse, []int16{0, 0}, test.partitions...)
		p.Balance.Measures = []Measure{DiskUse, NetworkIn, NetworkOut}
		p.Topics[0].EvenReplicas = test.even
		got := slices.Collect(maps.Values(Solve(p).Topics[0].Balanced))
		if !slices.Equal(got, slices.Repeat([]Balanced{test.want}, test.changes)) {
			t.Errorf("%s: got %+v, want %+v", name, got, slices.Repeat([]Balanced{test.want}, test.changes))
		}
	}
}

// Broker 0 leads all four partitions of a topic that cannot change. Without the rule, broker 1 can get half
// more than its share.
func TestBalanceKeepsTheLeadersOfATopicEvenIfItAsksForThat(t *testing.T) {
	for even, want := range map[bool][]int{true: {2, 2}, false: {1, 3}} {
		p := balancing(LeaderCount, []int16{0, 0}, append(gigabytesOn(2, 0, 1), gigabytesOn(2, 1, 0)...)...)
		p.Topics[0].EvenLeaders = even
		p.Topics = append(p.Topics, Topic{Fixed: true, Partitions: gigabytesOn(4, 0, 1)})
		if got := leadersOn(2, Solve(p).Topics[0]); !slices.Equal(got, want) {
			t.Errorf("with even leaders %t, the brokers lead %v, want %v", even, got, want)
		}
	}
}

func TestBalanceMovesAnEvenTopicIfItStaysAsEven(t *testing.T) {
	p := balancing(DiskUse, []int16{0, 0}, gigabytesOn(1, 0)...)
	p.Topics[0].EvenReplicas = true
	p.Topics = slices.Repeat(p.Topics, 4)
	if s := Solve(p); countCopies(p, s) != 2 {
		t.Errorf("it ends on %v after %d copies, want 2 copies", listsOf(s), countCopies(p, s))
	}
}

// Broker 0 drains, and broker 1 has a replica of all six partitions. Its share is four.
func TestBalanceAddsCopiesToADrainOnlyForMovablePartitions(t *testing.T) {
	for movable, want := range map[bool]int{true: 4, false: 6} {
		p := balancing(DiskUse, []int16{0, 0, 0, 0}, gigabytesOn(6, 1, 0)...)
		p.Brokers[0].Drains, p.Topics[0].Eligible = true, []int16{1, 2, 3}
		for i := range p.Topics[0].Partitions {
			p.Topics[0].Partitions[i].Movable = movable
		}
		if got := replicasOn(4, Solve(p).Topics[0]); got[1] != want {
			t.Errorf("with movable %t, the brokers end with %v replicas, want %d on broker 1", movable, got, want)
		}
	}
}

// Broker 0 drains two partitions, and the share of the others is 50 GB.
func TestADrainStartsNoBalanceWithinTheTolerance(t *testing.T) {
	for onFuller, wantMore := range map[int]bool{54: false, 56: true} {
		p := balancing(DiskUse, []int16{0, 0, 0}, slices.Concat(gigabytesOn(2, 0), gigabytesOn(onFuller, 1), gigabytesOn(98-onFuller, 2))...)
		p.Brokers[0].Drains, p.Topics[0].Eligible = true, []int16{1, 2}
		if s := Solve(p); (countCopies(p, s) > 2) != wantMore {
			t.Errorf("with %d GB on broker 1, %d replicas are copied, want more than the 2 of the drain: %t",
				onFuller, countCopies(p, s), wantMore)
		}
	}
}

// The first partition exceeds a share by itself. The other brokers share the rest.
func TestAHeavyPartitionGetsABrokerOfItsOwn(t *testing.T) {
	p := balancing(DiskUse, []int16{0, 0, 0}, append(gigabytesOn(1, 0), gigabytesOn(8, 1)...)...)
	p.Topics[0].Partitions[0].Size = 1000e9
	if got := replicasOn(3, Solve(p).Topics[0]); !slices.Equal(got, []int{1, 4, 4}) {
		t.Errorf("the brokers end with %v replicas", got)
	}
}

// The search is a heuristic, but in these cases no cheaper plan reaches its goal.
func TestSmallClustersAreBalancedWithTheFewestBytesAndLeaderChanges(t *testing.T) {
	for _, c := range []struct {
		brokers int
		lists   [][]int16
		// These have the GB and the MB/s read of each partition.
		sizes, reads []int64
	}{
		{3, [][]int16{{1}, {0}, {0}, {1}, {1}, {0}}, []int64{8, 9, 2, 2, 2, 8}, nil},
		{3, [][]int16{{0}, {0}, {0}, {0}, {0}, {0}, {1}}, []int64{2, 6, 3, 8, 2, 5, 4}, nil},
		{4, [][]int16{{0, 2}, {2, 3}, {2, 0}, {3, 0}, {1, 2}, {2, 1}}, []int64{2, 7, 6, 6, 1, 4}, nil},
		{3, [][]int16{{1, 0}, {2, 0}, {1, 0}, {1, 0}, {0, 1}, {1, 0}}, []int64{4, 3, 5, 3, 1, 6}, []int64{4, 8, 3, 1, 2, 8}},
		{4, [][]int16{{0, 2}, {3, 0}, {1, 2}, {0, 1}, {2, 0}, {0, 3}}, []int64{8, 4, 7, 1, 4, 3}, nil},
		{3, [][]int16{{0, 1}, {1, 0}, {2, 1}, {1, 0}, {1, 0}, {1, 2}, {1, 0}}, []int64{4, 3, 9, 1, 4, 2, 8}, []int64{5, 6, 2, 7, 4, 5, 6}},
		{3, [][]int16{{2, 0}, {0, 1}, {1, 0}, {0, 1}, {1, 0}, {1, 0}, {2, 0}}, []int64{8, 4, 2, 9, 9, 6, 4}, nil},
		{3, [][]int16{{1, 2}, {2, 0}, {1, 0}, {0, 1}, {2, 0}}, []int64{6, 3, 5, 2, 8}, nil},
		{4, [][]int16{{0, 1}, {1, 0}, {2, 1}, {3, 1}, {2, 3}}, []int64{9, 9, 9, 8, 1}, nil},
	} {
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
		if slices.ContainsFunc(s.Balance.Measures, func(m MeasureReport) bool { return m.After.Matters }) {
			t.Errorf("%v stays uneven: %+v", c.lists, s.Balance)
		}
		if cheaper := cheaperBalance(p, slices.Clone(c.lists), 0, bytesCopied(p, s), countLeaderMoves(p, s)); cheaper != nil {
			t.Errorf("%v ends on %v, but %v is cheaper", c.lists, listsOf(s), cheaper)
		}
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
		p := balancing(DiskUse, []int16{0, 0}, slices.Concat(gigabytesOn(onFuller, 0), gigabytesOn(40-onFuller, 1))...)
		p.Balance.Measures = []Measure{DiskUse, LeaderCount}
		idle := balancing(DiskUse, []int16{0, 0}, slices.Repeat([]Partition{{Replicas: []int16{0, 1}}}, 40)...)
		p.Topics = append(p.Topics, idle.Topics...)
		for b := range p.Brokers {
			p.Brokers[b].Disk = &Disk{Capacity: 1000e9, Free: 900e9}
		}
		if s := Solve(p); replicasOn(2, s.Topics[0])[0] != want || s.Balance.Measures[1].After.Matters {
			t.Errorf("from %d GB, the brokers end with %v: %+v; want %d on broker 0, and no difference that matters",
				onFuller, replicasOn(2, s.Topics[0]), s.Balance, want)
		}
	}
}

// The writes are even and the bytes are not. Each move improves the bytes, and makes the writes worse.
func TestANearlyFullDiskMattersMoreThanTraffic(t *testing.T) {
	copiesWith := func(free int64) int {
		p := balancing(DiskUse, []int16{0, 0}, slices.Repeat([]Partition{{Replicas: []int16{0}, Size: 1e9, WriteRate: 1e6}}, 20)...)
		p.Balance.Measures = []Measure{DiskUse, NetworkIn}
		others := []Partition{{Replicas: []int16{0, 1}, Size: 10e9}, {Replicas: []int16{1}, WriteRate: 20e6}}
		p.Topics = append(p.Topics, Topic{Fixed: true, Partitions: others})
		p.Brokers[0].Disk, p.Brokers[1].Disk = &Disk{Capacity: 100e9, Free: free}, &Disk{Capacity: 100e9, Free: 90e9}
		return countCopies(p, Solve(p))
	}
	if nearlyFull, roomy := copiesWith(1e9), copiesWith(70e9); nearlyFull <= roomy {
		t.Errorf("%d partitions leave a nearly full disk, and %d one with space", nearlyFull, roomy)
	}
}

// The rules alone would move the smallest partition. Moving the largest instead also evens out the bytes.
func TestOneCopyServesBothAnEvenTopicAndTheBalance(t *testing.T) {
	partitions := gigabytesOn(3, 0)
	partitions[0].Size, partitions[1].Size, partitions[2].Size = 2e9, 6e9, 8e9
	p := balancing(DiskUse, []int16{0, 0}, partitions...)
	p.Balance.Measures = []Measure{DiskUse, ReplicaCount}
	p.Topics[0].EvenReplicas = true
	if s := Solve(p); countCopies(p, s) != 1 || bytesCopied(p, s) != 8e9 {
		t.Errorf("it ends on %v after %d copies, want one copy of 8 GB", listsOf(s), countCopies(p, s))
	}
}

// The later pass changes a leader, either in its first stage or for the traffic.
func TestAChangeOfALaterPassNamesTheMeasureThatItServes(t *testing.T) {
	for evenLeaders, want := range map[bool]Measure{true: LeaderCount, false: NetworkOut} {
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
		if got := slices.Collect(maps.Values(s.Balanced)); !slices.Equal(got, []Balanced{{Serves: want}}) {
			t.Errorf("with even leaders %t: %+v", evenLeaders, got)
		}
	}
}

// The share is 20 GB, and its band starts at 18.6. The last broker is empty.
func TestABalanceCopiesOnlyWhatReachesTheBand(t *testing.T) {
	for name, test := range map[string]struct{ movable, fixed []Partition }{
		"one replica":    {append(gigabytesOn(30, 0), gigabytesOn(30, 1)...), nil},
		"two replicas":   {gigabytesOn(30, 0, 1), nil},
		"immovable load": {gigabytesOn(40, 1), gigabytesOn(20, 0)},
	} {
		p := balancing(DiskUse, []int16{0, 0, 0}, test.movable...)
		p.Topics = append(p.Topics, Topic{Fixed: true, Partitions: test.fixed})
		if s := Solve(p); countCopies(p, s) != 19 {
			t.Errorf("%s: %d replicas are copied, want 19", name, countCopies(p, s))
		}
	}
}

// Broker 3 leads 17 partitions of a share of 20. The others are within their bands.
func TestAChangeThatHelpsOnlyItsTargetNamesItsMeasure(t *testing.T) {
	led := func(n int, brokers ...int16) []Partition {
		return slices.Repeat([]Partition{{Replicas: brokers, ReadRate: 1e6}}, n)
	}
	p := balancing(NetworkOut, []int16{0, 0, 0, 0}, slices.Concat(led(21, 0, 3), led(21, 1, 3), led(21, 2, 3), led(17, 3, 0))...)
	if got := slices.Collect(maps.Values(Solve(p).Topics[0].Balanced)); !slices.Equal(got, slices.Repeat([]Balanced{{Serves: NetworkOut}}, 2)) {
		t.Errorf("got %+v, want %+v", got, slices.Repeat([]Balanced{{Serves: NetworkOut}}, 2))
	}
}

// One copy evens out the writes, and leaves the topic with one and three replicas on the two brokers.
func TestABalanceOfWritesAloneCanMakeATopicLessEven(t *testing.T) {
	busy, idle := Partition{Replicas: []int16{0}, WriteRate: 1e7}, Partition{Replicas: []int16{1}}
	p := balancing(NetworkIn, []int16{0, 0}, busy, busy, idle, idle)
	if s := Solve(p); countCopies(p, s) != 1 {
		t.Errorf("it ends on %v after %d copies, want 1 copy", listsOf(s), countCopies(p, s))
	}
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
			if got < want-1e-6 {
				t.Fatalf("try %d: partition %d gains %g, want %g", try, it.id, got, want)
			}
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
		if math.Abs(got-want) > 1e-6 {
			t.Fatalf("try %d: the swap gains %g, want %g", try, got, want)
		}
	}
}

// Broker 0 leads 23 partitions of a share of 20. The others are within their bands.
func TestOnlyLeadersChangeToRelieveOneBusyBroker(t *testing.T) {
	led := func(n int, brokers ...int16) []Partition {
		return slices.Repeat([]Partition{{Replicas: brokers, Size: 1e9, ReadRate: 1e6}}, n)
	}
	p := balancing(NetworkOut, []int16{0, 0, 0, 0}, slices.Concat(led(23, 0, 1), led(19, 1, 2), led(19, 2, 3), led(19, 3, 1))...)
	if s := Solve(p); countCopies(p, s) != 0 || countLeaderMoves(p, s) != 2 {
		t.Errorf("it has %d copies and %d leader changes, want 0 and 2", countCopies(p, s), countLeaderMoves(p, s))
	}
}

// Brokers 0 and 1 have half more than their share of writes, since broker 4 is full and has none.
// Brokers 2 and 3 have their share, and little space.
func TestABalanceThatStaysUnevenNeedsALargeGainOnOneBroker(t *testing.T) {
	for free, wantCopies := range map[int64]bool{7e9: false, 20e9: true} {
		partitions := slices.Concat(gigabytesOn(150, 0), gigabytesOn(150, 1), gigabytesOn(100, 2), gigabytesOn(100, 3))
		for i := range partitions {
			partitions[i].WriteRate = 1e6
		}
		p := balancing(NetworkIn, make([]int16, 5), partitions...)
		p.Brokers[2].Disk, p.Brokers[3].Disk, p.Brokers[4].Disk = &Disk{Free: free}, &Disk{Free: free}, &Disk{}
		if s := Solve(p); (countCopies(p, s) > 0) != wantCopies {
			t.Errorf("with %d free bytes, %d replicas are copied, want any copies: %t", free, countCopies(p, s), wantCopies)
		}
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
			if got := slices.Max(rates); got < test.least || got > test.most {
				t.Errorf("the brokers take %v MB/s, want %d to %d on the busiest", rates, test.least, test.most)
			}
			if got := s.Balance.Measures[0]; got.Obstacle != HeavyPartition || got.Partition != 60 {
				t.Errorf("report = %+v, want partition 60 as the obstacle", got)
			}
		})
	}
}

// Two brokers are 12.5 % from their share of writes. Each copy gains half a point, but only a few fit.
func TestABalanceCopiesNothingForAPointOrTwo(t *testing.T) {
	for free, wantCopies := range map[int64]bool{4e9: false, 6e9: true} {
		partitions := slices.Concat(gigabytesOn(225, 0), gigabytesOn(175, 1))
		for i := range partitions {
			partitions[i].WriteRate = 1e6
		}
		p := balancing(NetworkIn, []int16{0, 0}, partitions...)
		p.Brokers[1].Disk = &Disk{Free: free}
		if s := Solve(p); (countCopies(p, s) > 0) != wantCopies {
			t.Errorf("with %d free bytes, %d replicas are copied, want any copies: %t", free, countCopies(p, s), wantCopies)
		}
	}
}
