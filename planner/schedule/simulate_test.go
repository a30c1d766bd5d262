package schedule

import (
	"math"
	"math/rand"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/test/slow"
)

// A shape returns the move of a partition. The argument counts partitions from a random start in each topic.
type shape struct {
	brokers int
	move    func(r *rand.Rand, p int32) Move
}

var shapes = map[string]shape{
	"replace 6 brokers": {12, func(r *rand.Rand, p int32) Move {
		return Move{Source: p % 6, To: []int32{6 + r.Int31n(2), 8 + r.Int31n(2), 10 + r.Int31n(2)}, NewLeader: true}
	}},
	"RF 1 to 3": {6, func(r *rand.Rand, p int32) Move {
		return Move{Source: p % 6, To: []int32{(p + 1 + 3*r.Int31n(2)) % 6, (p + 2 + 3*r.Int31n(2)) % 6}}
	}},
	"RF 2 to 3": {30, func(r *rand.Rand, p int32) Move {
		return Move{Source: p % 30, To: []int32{(p + 2 + 3*r.Int31n(10)) % 30}}
	}},
	"drain 1 of 60": {60, func(r *rand.Rand, p int32) Move {
		if p%3 == 0 {
			return Move{Source: 0, To: []int32{1 + r.Int31n(19)}, NewLeader: true}
		}
		return Move{Source: 20 + r.Int31n(40), To: []int32{1 + r.Int31n(19)}}
	}},
	"drain 30 of 300": {300, func(r *rand.Rand, p int32) Move {
		if p%3 == 0 {
			return Move{Source: r.Int31n(30), To: []int32{30 + r.Int31n(270)}, NewLeader: true}
		}
		return Move{Source: 30 + p%270, To: []int32{30 + (p+1+r.Int31n(269))%270}}
	}},
}

// generate returns n sorted moves. Their topics have 50 partitions each, and differ widely in size.
func (s shape) generate(n int, meanBytes float64) (moves []*Move) {
	r := rand.New(rand.NewSource(1))
	for len(moves) < n {
		size, first := meanBytes*math.Exp(r.NormFloat64()-0.5), r.Int31n(1000)
		for p := range int32(50) {
			m := s.move(r, first+p)
			m.Bytes = int64(size * (0.9 + 0.2*r.Float64()))
			moves = append(moves, &m)
		}
	}
	slices.SortStableFunc(moves, Compare)
	return moves
}

func defaultLimits() Limits {
	l := limits
	l.Leaders, l.Every = 50, 10
	return l
}

// compareWithExact checks the estimate for n moves, and returns it as a multiple of the exact simulation.
func compareWithExact(t testing.TB, s shape, n int, meanBytes float64) float64 {
	moves := s.generate(n, meanBytes)
	got := Simulate(moves, defaultLimits(), make([]Broker, s.brokers)).Seconds
	exact := newSimulator(moves, defaultLimits(), make([]Broker, s.brokers)).run().Seconds
	assert.InDelta(t, 1, got/exact, 0.15, "n = %d, meanBytes %g", n, meanBytes)
	return got / exact
}

func TestALargePlanIsEstimatedCloseToTheExactSimulation(t *testing.T) {
	slow.Test(t, "simulates large plans move by move")
	for name, s := range shapes {
		t.Run(name, func(t *testing.T) {
			t.Log(compareWithExact(t, s, maxExactMoves+50, gb), compareWithExact(t, s, maxExactMoves+50, gb/50))
		})
	}
}

func BenchmarkEstimateAgainstExactSimulation(b *testing.B) {
	for name, s := range shapes {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				b.ReportMetric(compareWithExact(b, s, 10_000, gb), "estimate/exact")
			}
		})
	}
}

func TestNoEstimateIsBelowTheBusiestLink(t *testing.T) {
	n := slow.Size(5000, 100_000)
	for name, s := range shapes {
		t.Run(name, func(t *testing.T) {
			moves := s.generate(n, gb)
			got := Simulate(moves, defaultLimits(), make([]Broker, s.brokers)).Seconds
			link := trafficOf(moves, s.brokers).minSeconds(limits.Rate)
			assert.GreaterOrEqual(t, got, link)
			assert.LessOrEqual(t, got, 1.7*link)
		})
	}
}
