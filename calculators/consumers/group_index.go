package consumers

import (
	"cmp"
	"math"
	"slices"

	"ballast/state"
)

// member is a member with what it reports when it joins.
type member struct {
	state.GroupMember
	// generation counts rebalances: it is that of the last one the member took part in.
	// Kafka does not show it to others, so it is equal for all in a forecast. Kafka's
	// recorded answers also have members that missed a rebalance.
	generation int32
}

// nobody is the owner of a partition that no member has.
const nobody = -1

// indexedGroup is a consumer group in which everything is an index. Members are sorted by id, and the
// subscribed topics that exist by name. Partitions are numbered across all topics.
type indexedGroup struct {
	members        []member
	topics         []string
	first          []int    // by topic: its first partition; one more entry at the end
	topicOf        []int    // by partition
	subscribes     [][]bool // by member and topic
	subscribers    [][]int  // by topic, ascending
	claims         [][]int  // by partition: the members that report that they own it
	presentOwners  []int    // by partition: the member whose claim counts, or nobody
	hasStaleClaims bool     // a member claims a partition that does not exist, or that nobody subscribes to
}

func newGroup(members []member, s *state.Snapshot) *indexedGroup {
	g := &indexedGroup{members: slices.Clone(members), first: []int{0}}
	slices.SortFunc(g.members, func(a, b member) int { return cmp.Compare(a.ID, b.ID) })
	for _, m := range g.members {
		g.topics = append(g.topics, m.Topics...)
	}
	slices.Sort(g.topics)
	g.topics = slices.DeleteFunc(slices.Compact(g.topics), func(name string) bool { return s.Topic(name) == nil })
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
		g.presentOwners = append(g.presentOwners, g.latest(claims))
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
			g.hasStaleClaims = true
			continue
		}
		p := g.first[t] + int(tp.Partition)
		g.claims[p] = append(g.claims[p], m)
	}
}

func (g *indexedGroup) partitionCount(topic int) int { return g.first[topic+1] - g.first[topic] }

// latest returns the member that joined last of those that claim a partition, or nobody if
// two joined at the same time.
func (g *indexedGroup) latest(claims []int) int {
	latest := nobody
	generation := int32(math.MinInt32)
	for _, m := range claims {
		switch joined := g.members[m].generation; {
		case joined > generation:
			latest = m
			generation = joined
		case joined == generation:
			latest = nobody
		}
	}
	return latest
}

// number returns a partition's number within its topic.
func (g *indexedGroup) number(p int) int { return p - g.first[g.topicOf[p]] }

// unowned returns owners by partition that are all nobody.
func (g *indexedGroup) unowned() []int { return slices.Repeat([]int{nobody}, len(g.topicOf)) }

// assignment returns what each member has.
func (g *indexedGroup) assignment(owners []int) Assignment {
	out := Assignment{}
	for _, m := range g.members {
		out[m.ID] = nil
	}
	for p, m := range owners {
		if m != nobody {
			id := g.members[m].ID
			out[id] = append(out[id], state.TopicPartition{Topic: g.topics[g.topicOf[p]], Partition: int32(g.number(p))})
		}
	}
	return out
}
