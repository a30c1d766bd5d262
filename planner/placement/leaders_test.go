package placement

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// leadersOn returns the number of preferred leaders on each broker.
func leadersOn(brokers int, topics ...TopicSolution) []int {
	counts := make([]int, brokers)
	for _, topic := range topics {
		for _, list := range topic.Replicas {
			counts[list[0]]++
		}
	}
	return counts
}

// Brokers 0 and 2 are in one rack, and 1 and 3 in the other. The preference does not name brokers of rank 2.
func TestARequiredLeaderCostsAsFewHealthyReplicasAsPossible(t *testing.T) {
	for name, test := range map[string]struct {
		ranks, outOfISR, want []int16
		rf                    int16
	}{
		"the best rank if both are in sync":   {ranks: []int16{2, 2, 0, 1}, want: []int16{2, 1}, rf: 2},
		"a worse rank replaces one that lags": {ranks: []int16{2, 2, 0, 1}, outOfISR: []int16{1}, want: []int16{3, 0}, rf: 2},
		"equal ranks, and the first lags":     {ranks: []int16{2, 2, 0, 0}, outOfISR: []int16{0}, want: []int16{2, 1}, rf: 2},
		"equal ranks, and the second lags":    {ranks: []int16{2, 2, 0, 0}, outOfISR: []int16{1}, want: []int16{3, 0}, rf: 2},
		"a follower is preferred":             {ranks: []int16{2, 0, 0, 2}, want: []int16{1, 0}, rf: 2},
		"only the preferred follower stays":   {ranks: []int16{2, 0, 2, 2}, want: []int16{1}, rf: 1},
	} {
		t.Run(name, func(t *testing.T) {
			p := newTopicsProblem(4, 2, 1, 0)
			topic := &p.Topics[0]
			topic.LeaderRank, topic.LeaderRanks, topic.LeaderRequired = test.ranks, 2, true
			topic.Partitions = []Partition{{RF: test.rf, Replicas: []int16{0, 1}, OutOfISR: test.outOfISR}}
			if has(test.outOfISR, 0) {
				topic.Partitions[0].Leader = 1
			}
			assert.Equal(t, test.want, Solve(p).Topics[0].Replicas[0])
		})
	}
}

func TestACopyGoesToAPreferredLeaderEvenIfAnotherBrokerIsEmptier(t *testing.T) {
	p := draining(4, Partition{Replicas: []int16{0, 1}}, Partition{Replicas: []int16{3}})
	p.Topics[0].LeaderRank, p.Topics[0].LeaderRanks = []int16{1, 1, 1, 0}, 1
	assert.Equal(t, []int16{3, 1}, Solve(p).Topics[0].Replicas[0])
}

// Broker 1 should not lead, but leads two partitions in place of broker 0.
func TestAPreferredLeaderIsReplacedOnlyIfNoElectionCanRelieveAnExcludedBroker(t *testing.T) {
	for name, test := range map[string]struct {
		alive        bool
		before, want []int16
	}{
		"it is alive":                {true, []int16{0, 1, 2}, []int16{0, 1, 2}},
		"it is down":                 {false, []int16{0, 1, 2}, []int16{2, 1, 0}},
		"no other broker could lead": {false, []int16{0, 1}, []int16{0, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newTopicsProblem(3, 0, 1, 0)
			p.Brokers[0].Alive, p.Brokers[1].NoLeaders = test.alive, true
			part := Partition{RF: int16(len(test.before)), Replicas: test.before, Leader: 1}
			if !test.alive {
				p.Topics[0].Eligible, part.OutOfISR = []int16{1, 2}, []int16{0}
			}
			p.Topics[0].Partitions = []Partition{part, part}
			for _, got := range Solve(p).Topics[0].Replicas {
				assert.Equal(t, test.want, got)
			}
		})
	}
}

func TestTheLeadersOfSmallTopicsFollowTheWeights(t *testing.T) {
	p := newTopicsProblem(3, 0, 8, 1)
	p.Brokers[2].Weight = 2
	assert.Equal(t, []int{2, 2, 4}, leadersOn(3, Solve(p).Topics...))
}

func TestEvenLeadersChangesAsFewLeadersAsItMust(t *testing.T) {
	p := newTopicsProblem(3, 0, 1, 0)
	p.Topics[0].EvenLeaders = true
	p.Topics[0].Partitions = slices.Repeat([]Partition{{RF: 3, Replicas: upTo(3)}}, 6)
	s := Solve(p)
	assert.Equal(t, []int{2, 2, 2}, leadersOn(3, s.Topics...))
	assert.Equal(t, 4, countLeaderMoves(p, s))
}

func TestEvenLeadersNeedNoMoreChangesThanAnyOtherChoice(t *testing.T) {
	const brokers, partitions = 6, 8
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		p := newTopicsProblem(brokers, 0, 1, partitions)
		topic := &p.Topics[0]
		topic.EvenLeaders = true
		for i := range topic.Partitions {
			leader := int16(random.IntN(brokers - 2))
			follower := (leader + 1 + int16(random.IntN(brokers-1))) % brokers
			topic.Partitions[i] = Partition{RF: 2, Replicas: []int16{leader, follower}, Leader: leader}
		}
		// The sum of the squared counts weighs more than all changes together.
		rate := func(counts []int, changes int) int {
			for _, n := range counts {
				changes += 100 * n * n
			}
			return changes
		}
		best := math.MaxInt
		for changed := range 1 << partitions {
			counts, changes := make([]int, brokers), 0
			for i := range topic.Partitions {
				counts[topic.Partitions[i].Replicas[changed>>i&1]]++
				changes += changed >> i & 1
			}
			best = min(best, rate(counts, changes))
		}
		s := Solve(p)
		require.Equal(t, best, rate(leadersOn(brokers, s.Topics...), countLeaderMoves(p, s)))
	}
}

// Each of two brokers leads three partitions, and gives two replicas to the third broker.
func TestAnEvenTopicMovesFollowersBeforeLeaders(t *testing.T) {
	p := newTopicsProblem(3, 0, 1, 0)
	p.Topics[0].EvenReplicas = true
	p.Topics[0].Partitions = slices.Repeat([]Partition{
		{RF: 2, Replicas: []int16{0, 1}},
		{RF: 2, Replicas: []int16{1, 0}, Leader: 1},
	}, 3)
	s := Solve(p)
	assert.Equal(t, 4, countCopies(p, s))
	assert.Zero(t, countLeaderMoves(p, s))
}

// Each of two brokers gives one of its three replicas to the third broker.
func TestAnEvenTopicMovesALaggingReplicaFirst(t *testing.T) {
	for lagging := range 3 {
		p := newTopicsProblem(3, 0, 1, 0)
		p.Topics[0].EvenReplicas = true
		p.Topics[0].Partitions = slices.Repeat([]Partition{{RF: 2, Replicas: []int16{0, 1}}}, 3)
		p.Topics[0].Partitions[lagging].OutOfISR = []int16{1}
		s := Solve(p)
		assert.Equal(t, []int16{0, 2}, s.Topics[0].Replicas[lagging], "if partition %d lags", lagging)
	}
}
