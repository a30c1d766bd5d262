package consumers

import (
	"cmp"
	"fmt"
	"slices"
)

// mixedAssignor computes the sticky assignment for members that subscribe to different topics.
// It must predict the result of Kafka's AbstractStickyAssignor, so it copies even the odd choices of that class.
type mixedAssignor struct {
	*indexedGroup
	// owners[p] is the member that gets partition p.
	owners []int
	// initial[p] is the owner of p once every partition has one, and before evenOut moves any.
	initial []int
	// count[m] is how many partitions member m has.
	count []int
}

// stickyMixed returns the owner of each partition. Members keep their partitions, and each partition without
// an owner goes to its least loaded subscriber. Partitions then move as long as that makes the members' loads
// more even.
func (g *indexedGroup) stickyMixed() []int {
	s := &mixedAssignor{indexedGroup: g, owners: slices.Clone(g.presentOwners), count: make([]int, len(g.members))}
	// A member loses its partitions of the topics that it no longer subscribes to.
	someUnsubscribed := false
	for p, m := range s.owners {
		if m == nobody {
			continue
		}
		if g.subscribes[m][g.topicOf[p]] {
			s.count[m]++
		} else {
			s.owners[p] = nobody
			someUnsubscribed = true
		}
	}
	all := s.mostConstrainedFirst()
	var newlyAssigned []int
	for _, p := range all {
		if s.owners[p] == nobody {
			m := s.leastLoaded(p)
			s.owners[p] = m
			s.count[m]++
			newlyAssigned = append(newlyAssigned, p)
		}
	}
	s.initial = slices.Clone(s.owners)
	// Moving a partition that had no owner disturbs no member, so those move first. Kafka skips this step if a member
	// has just lost a partition by unsubscribing.
	if !someUnsubscribed {
		s.evenOut(newlyAssigned)
	}
	s.evenOut(all)
	return s.owners
}

// mostConstrainedFirst returns all partitions, those of topics with fewest subscribers first.
func (s *mixedAssignor) mostConstrainedFirst() []int {
	all := make([]int, len(s.topicOf))
	for p := range all {
		all[p] = p
	}
	slices.SortStableFunc(all, func(a, b int) int {
		return cmp.Compare(len(s.subscribers[s.topicOf[a]]), len(s.subscribers[s.topicOf[b]]))
	})
	return all
}

// leastLoaded returns the subscriber of a partition's topic with the fewest partitions.
func (s *mixedAssignor) leastLoaded(p int) int {
	return slices.MinFunc(s.subscribers[s.topicOf[p]], func(a, b int) int { return cmp.Compare(s.count[a], s.count[b]) })
}

// evenOut looks for listed partitions whose owner has at least two partitions more than the least loaded subscriber.
// For each of them, that subscriber gets one partition, which partitionToMove chooses. evenOut repeats this until a
// pass ends with an assignment that it has seen before. Usually, that means that no partition has moved. In rare cases,
// partitionToMove passes a partition back and forth between two members.
func (s *mixedAssignor) evenOut(list []int) {
	seen := map[string]bool{}
	for {
		owners := fmt.Sprint(s.owners)
		if seen[owners] {
			return
		}
		seen[owners] = true
		for _, p := range list {
			if to := s.leastLoaded(p); s.count[s.owners[p]]-s.count[to] >= 2 {
				s.move(s.partitionToMove(p, to), to)
			}
		}
	}
}

// partitionToMove returns the partition that a member gets when evenOut wants to give it p. That is usually p itself.
//
// The exception keeps two members from swapping partitions of one topic, which would disturb both for no gain. Suppose
// that orders-1 has moved from member B to member A. Now orders-0 should move from A to B. Then orders-1 returns to B
// instead. The loads are the same either way, and both partitions end with their initial owners.
//
// Like Kafka, this function takes A to be the initial owner of p. If p has since moved on to a member C, it is still A
// that gives up a partition. C keeps its load until evenOut looks at C's partitions again.
func (s *mixedAssignor) partitionToMove(p, receiver int) int {
	initialOwner := s.initial[p]
	if initialOwner == receiver {
		return p // The partition only returns to its initial owner.
	}
	t := s.topicOf[p]
	topicStart, topicEnd := s.first[t], s.first[t+1]
	for q := topicStart; q < topicEnd; q++ {
		hasMovedTheOtherWay := s.initial[q] == receiver && s.owners[q] == initialOwner
		if hasMovedTheOtherWay {
			return q
		}
	}
	return p
}

// move gives partition p to another member.
func (s *mixedAssignor) move(p, to int) {
	s.count[s.owners[p]]--
	s.owners[p] = to
	s.count[to]++
}
