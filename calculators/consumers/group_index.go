package consumers

import (
	"cmp"
	"math"
	"slices"

	"ballast/state"
)

// member is a member of a group, with what it reports when it joins a rebalance.
type member struct {
	state.GroupMember
	// generation is the number of the last rebalance that the member took part in. Kafka does not show it to
	// other clients, so a forecast uses 0 for all members. Only the tests set it, for recorded cases in which
	// a member missed a rebalance.
	generation int32
}

// nobody is the owner of a partition that no member has.
const nobody = -1

// indexedGroup is the form of a consumer group that the assignors work on. Members, topics and partitions are
// all indexes, which the code calls m, t and p. The partition indexes run across all topics, so they differ from
// Kafka's partition ids. With topics a and b of 3 partitions each, b-1 has the index 4.
type indexedGroup struct {
	// members is sorted by id.
	members []member
	// topics has the subscribed topics that exist, sorted.
	topics []string
	// first[t] is the first partition of topic t. An extra entry at the end has the number of all partitions.
	// Two topics with 3 and 2 partitions give [0 3 5].
	first []int
	// topicOf[p] is the topic of partition p.
	topicOf []int
	// subscribes[m][t] is true if member m subscribes to topic t.
	subscribes [][]bool
	// subscribers[t] has the members that subscribe to topic t, in ascending order.
	subscribers [][]int
	// claims[p] has the members that report that they own partition p.
	claims [][]int
	// presentOwners[p] is the member with the latest claim to partition p, or the constant nobody.
	presentOwners []int
	// hasUnassignableClaims means that a member claims a partition that does not exist, or has no subscriber.
	hasUnassignableClaims bool
}

func newGroup(members []member, s *state.Snapshot) *indexedGroup {
	g := &indexedGroup{members: slices.Clone(members), first: []int{0}}
	slices.SortFunc(g.members, func(a, b member) int { return cmp.Compare(a.ID, b.ID) })
	for _, m := range g.members {
		g.topics = append(g.topics, m.Topics...)
	}
	slices.Sort(g.topics)
	g.topics = slices.Compact(g.topics)
	g.topics = slices.DeleteFunc(g.topics, func(name string) bool { return s.Topic(name) == nil })
	for t, name := range g.topics {
		for range s.Topic(name).Partitions {
			g.topicOf = append(g.topicOf, t)
		}
		g.first = append(g.first, len(g.topicOf))
	}
	g.subscribes = make([][]bool, len(g.members))
	g.subscribers = make([][]int, len(g.topics))
	g.claims = make([][]int, len(g.topicOf))
	for m := range g.members {
		g.addSubscriptions(m)
		g.addClaims(m)
	}
	for _, claims := range g.claims {
		g.presentOwners = append(g.presentOwners, g.latestClaim(claims))
	}
	return g
}

func (g *indexedGroup) addSubscriptions(m int) {
	g.subscribes[m] = make([]bool, len(g.topics))
	for _, name := range g.members[m].Topics {
		if t, exists := slices.BinarySearch(g.topics, name); exists && !g.subscribes[m][t] {
			g.subscribes[m][t] = true
			g.subscribers[t] = append(g.subscribers[t], m)
		}
	}
}

func (g *indexedGroup) addClaims(m int) {
	for _, tp := range g.members[m].Assigned {
		t, hasTopic := slices.BinarySearch(g.topics, tp.Topic)
		exists := hasTopic && tp.Partition >= 0 && int(tp.Partition) < g.partitionCount(t)
		if !exists {
			g.hasUnassignableClaims = true
			continue
		}
		p := g.first[t] + int(tp.Partition)
		g.claims[p] = append(g.claims[p], m)
	}
}

func (g *indexedGroup) partitionCount(topic int) int { return g.first[topic+1] - g.first[topic] }

// latestClaim returns the member with the highest generation among those that claim a partition. It
// returns the constant nobody if there is no claim, or if two members tie. In a forecast, all members have
// generation 0, so a partition has an owner only if exactly one member claims it.
func (g *indexedGroup) latestClaim(claims []int) int {
	latest := nobody
	highest := int32(math.MinInt32)
	for _, m := range claims {
		switch generation := g.members[m].generation; {
		case generation > highest:
			latest = m
			highest = generation
		case generation == highest:
			latest = nobody
		}
	}
	return latest
}

// idInTopic returns Kafka's id of the partition with the index p.
func (g *indexedGroup) idInTopic(p int) int { return p - g.first[g.topicOf[p]] }

// unowned returns a list of owners, indexed by partition, in which no partition has an owner.
func (g *indexedGroup) unowned() []int { return slices.Repeat([]int{nobody}, len(g.topicOf)) }

// assignment converts a list of owners, indexed by partition, to an Assignment.
func (g *indexedGroup) assignment(owners []int) Assignment {
	out := Assignment{}
	for _, m := range g.members {
		out[m.ID] = nil
	}
	for p, m := range owners {
		if m != nobody {
			id := g.members[m].ID
			tp := state.TopicPartition{Topic: g.topics[g.topicOf[p]], Partition: int32(g.idInTopic(p))}
			out[id] = append(out[id], tp)
		}
	}
	return out
}
