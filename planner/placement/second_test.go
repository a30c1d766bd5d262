package placement

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// afterSolution returns the problem as it is once a solution has been applied. Replicas that were
// out of sync stay out of sync.
func afterSolution(p *Problem, s *Solution) *Problem {
	out := *p
	out.Topics = slices.Clone(p.Topics)
	for t := range out.Topics {
		parts := slices.Clone(out.Topics[t].Partitions)
		for i := range parts {
			list := s.Topics[t].Replicas[i]
			lagging := parts[i].OutOfISR
			if len(parts[i].Lost) > 0 && p.Sites != nil {
				// The rack of the lost replica still counts for the spread within its site.
				parts[i].Bounds = newModel(p).topics[t].partitions[i].bounds
			}
			parts[i].Replicas, parts[i].OutOfISR, parts[i].Leader = list, nil, -1
			for _, b := range list {
				if !p.Brokers[b].Alive || slices.Contains(lagging, b) {
					parts[i].OutOfISR = append(parts[i].OutOfISR, b)
				} else if parts[i].Leader < 0 {
					parts[i].Leader = b
				}
			}
		}
		out.Topics[t].Partitions = parts
	}
	return &out
}

func TestASecondSolutionChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { checkSecondSolution(t, drawProblem(t)) })
}

func TestASecondSolutionWithSitesChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { checkSecondSolution(t, drawStretched(t)) })
}

func checkSecondSolution(t *rapid.T, p *Problem) {
	first := Solve(p)
	next := afterSolution(p, first)
	second := Solve(next)
	require.Equal(t, listsOf(first), listsOf(second))
	require.Zero(t, countCopies(next, second))
	require.Zero(t, countLeaderMoves(next, second))
}
