package placement

import (
	"iter"
	"slices"
)

// changedLists yields each existing partition that a solution changes, with its new list.
func changedLists(p *Problem, s *Solution) iter.Seq2[Partition, []int16] {
	return func(yield func(Partition, []int16) bool) {
		for t, topic := range p.Topics {
			for i, part := range topic.Partitions {
				list := s.Topics[t].Replicas[i]
				if !part.isNew() && !slices.Equal(list, part.Replicas) && !yield(part, list) {
					return
				}
			}
		}
	}
}

// countCopies counts the replicas of existing partitions on brokers that did not have them.
func countCopies(p *Problem, s *Solution) (copies int) {
	for part, list := range changedLists(p, s) {
		for _, b := range list {
			if !has(part.Replicas, b) {
				copies++
			}
		}
	}
	return copies
}

// countLeaderMoves counts the existing partitions that get another leader: the first live broker of a changed list.
func countLeaderMoves(p *Problem, s *Solution) (moves int) {
	for part, list := range changedLists(p, s) {
		first := slices.IndexFunc(list, func(b int16) bool { return p.Brokers[b].Alive })
		if first >= 0 && list[first] != part.Leader {
			moves++
		}
	}
	return moves
}
