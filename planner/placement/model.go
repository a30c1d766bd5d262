package placement

import "slices"

// none stands for no broker, no rack or no slot.
const none = -1

// model is a problem in flat arrays, with the placement so far.
//
// A slot is one replica of one partition. The slots of a partition are next to each other.
type model struct {
	*Problem
	domains    *Domains
	rackCount  int     // Problem.Racks, plus one for the brokers without a rack
	rackOf     []int16 // the domain of each broker's rack
	siteOf     []int16 // the domain of each broker's site
	usable     []int16 // the brokers that are alive and do not drain
	topics     []topic
	partitions []partition // the partitions of all topics, in the order of topics

	brokerOf    []int16 // the broker of each slot, or none while it has no broker
	partitionOf []int32 // the partition of each slot

	replicas    []int32            // the number of replicas on each broker
	disks       []disk             // the disk space of each broker
	shared      *pairCounts        // how many partitions each two brokers both hold
	knownBounds map[string][]Bound // the cache of internBounds
}

// topic is a Topic with what is computed from it.
type topic struct {
	*Topic
	*brokerSet
	index      int
	partitions []partition // its part of model.partitions
	infeasible *Infeasible
	// mustBeEven means that an even spread over brokers is worth extra copies.
	mustBeEven bool
	// lackedSpace means that the spreader skipped a broker because its disk was too full.
	lackedSpace bool

	replicaTotals, leaderTotals topicTotals
}

// brokerSet is the brokers that a topic can use. Topics with the same eligible brokers and
// the same leader preference share one.
type brokerSet struct {
	eligible   []bool  // whether each broker is eligible
	eligibleIn []int16 // the number of eligible brokers in each domain
	ranks      []int16 // the same as Topic.LeaderRank
	groups     []brokerGroup
}

// brokerGroup is the eligible brokers of one rack with the same leader rank. If the rules allow a
// replica on one of them, they allow it on all.
type brokerGroup struct {
	rack, rank int16
	brokers    []int16
}

// partition is a Partition with its placement so far. Replicas and Leader are the state before
// the plan. The fields brokers and leader are the state after it.
type partition struct {
	*Partition
	topic      *topic
	brokers    []int16 // its part of model.brokerOf
	bounds     []Bound // the bound of each domain, or nil if no stage can move the partition
	id         int32   // its index within the topic
	firstSlot  int32
	leader     int16 // the preferred leader, or none
	neededRank int16 // one replica must be on a broker of this leader rank or a better one
	fixed      bool  // the first stage does not choose its brokers
	pinned     bool  // it gets the list in Pin

	ruleCopies int16   // the number of its copies after the first stage
	balanced   bool    // the second stage has changed it
	serves     Measure // the measure for which the second stage changed it
}

// newBrokerModel returns a model with only the brokers of a problem.
func newBrokerModel(in *Problem) *model {
	m := &model{Problem: in, domains: NewDomains(in.Racks, in.Sites), rackCount: in.Racks + 1}
	for b, broker := range in.Brokers {
		if broker.Rack == none {
			broker.Rack = m.domains.NoRack()
		}
		m.rackOf = append(m.rackOf, broker.Rack)
		m.siteOf = append(m.siteOf, m.domains.SiteOf(broker.Rack))
		if broker.Alive && !broker.Drains {
			m.usable = append(m.usable, int16(b))
		}
	}
	return m
}

// newModel builds the model of a problem. Partitions that are not fixed have no brokers yet.
func newModel(in *Problem) *model {
	m := newBrokerModel(in)
	m.topics = make([]topic, len(in.Topics))
	m.replicas = make([]int32, len(in.Brokers))
	m.disks = newDisks(in)
	m.shared = newPairCounts(len(in.Brokers))
	m.knownBounds = map[string][]Bound{}
	m.reserve()
	sets := map[string]*brokerSet{}
	hasWeights := slices.ContainsFunc(in.Brokers, func(b Broker) bool { return b.Weight > 1 })
	for i := range m.topics {
		key := brokerSetKey(&in.Topics[i])
		if sets[key] == nil {
			sets[key] = m.newBrokerSet(&in.Topics[i])
		}
		t := &m.topics[i]
		*t = topic{Topic: &in.Topics[i], brokerSet: sets[key], index: i}
		t.mustBeEven = t.EvenReplicas && !t.Passive
		t.infeasible = m.firstInfeasible(t)
		m.addPartitions(t)
		if hasWeights {
			m.setTotals(t)
		}
	}
	return m
}

// setTotals sets what a topic's shares by weight are computed from.
func (m *model) setTotals(t *topic) {
	var weight, replicas int64
	for _, b := range slices.Concat(t.Eligible, t.Unusable) {
		weight += int64(m.weight(b))
	}
	for i := range t.partitions {
		replicas += int64(len(t.partitions[i].brokers))
	}
	t.replicaTotals = topicTotals{units: replicas, weight: weight}
	t.leaderTotals = topicTotals{units: int64(len(t.partitions)), weight: weight}
}

// reserve allocates the flat arrays. They must never grow, since topics and partitions
// have slices of them.
func (m *model) reserve() {
	var partitions, slots int
	for i := range m.Topics {
		for j := range m.Topics[i].Partitions {
			p := &m.Topics[i].Partitions[j]
			partitions++
			slots += max(min(int(p.RF), len(m.Brokers)), len(p.Replicas), len(p.Pin))
		}
	}
	m.partitions = make([]partition, 0, partitions)
	m.brokerOf = slices.Repeat([]int16{none}, slots)
	m.partitionOf = make([]int32, 0, slots)
}

// addPartitions adds the partitions of a topic.
func (m *model) addPartitions(t *topic) {
	first := len(m.partitions)
	untouched := t.Fixed || t.infeasible != nil
	usualBounds := map[int16][]Bound{} // by replication factor
	for i := range t.Partitions {
		p := partition{Partition: &t.Partitions[i], topic: t, id: int32(i), leader: none, neededRank: anyRank}
		switch {
		case untouched || p.Frozen:
			m.addFixedSlots(&p, p.Replicas)
		case p.Pin != nil:
			p.pinned = true
			m.addFixedSlots(&p, p.Pin)
		default:
			m.addSlots(&p, int(p.RF))
		}
		someStageMovesIt := !untouched && (!p.fixed || p.Movable)
		if someStageMovesIt {
			p.bounds = m.reachableBounds(t, p.Partition, usualBounds)
		}
		m.partitions = append(m.partitions, p)
	}
	t.partitions = m.partitions[first:]
}

// addSlots gives the next partition n slots without a broker.
func (m *model) addSlots(p *partition, n int) {
	first := len(m.partitionOf)
	p.firstSlot = int32(first)
	p.brokers = m.brokerOf[first : first+n : first+n]
	for range n {
		m.partitionOf = append(m.partitionOf, int32(len(m.partitions)))
	}
}

// addFixedSlots gives the next partition a slot on each broker of a list.
func (m *model) addFixedSlots(p *partition, list []int16) {
	p.fixed = true
	m.addSlots(p, len(list))
	m.assignAll(p, list)
}

// assign puts replica i of a partition on a broker, or on none. Every change of the
// placement goes through it, so that the counts and the disk space stay right.
func (m *model) assign(p *partition, i int, to int16) {
	from := p.brokers[i]
	p.brokers[i] = none
	if from != none {
		m.replicas[from]--
		m.shared.addBothWays(from, p.brokers, -1)
		m.occupy(p, from, -p.bytes())
	}
	if to != none {
		m.replicas[to]++
		m.shared.addBothWays(to, p.brokers, 1)
		m.occupy(p, to, p.bytes())
	}
	p.brokers[i] = to
}

// assignAll puts the first replicas of a partition on the brokers of a list.
func (m *model) assignAll(p *partition, list []int16) {
	for i, b := range list {
		if p.brokers[i] != b {
			m.assign(p, i, b)
		}
	}
}

// partitionAt returns the partition that a slot belongs to.
func (m *model) partitionAt(slot int32) *partition { return &m.partitions[m.partitionOf[slot]] }

// weight returns a broker's share compared with others.
func (m *model) weight(b int16) float64 { return float64(max(1, m.Brokers[b].Weight)) }

// firstAlive returns the first live broker of a list other than except, or none.
func (m *model) firstAlive(list []int16, except int16) int16 {
	for _, b := range list {
		if b != except && m.Brokers[b].Alive {
			return b
		}
	}
	return none
}

// brokerSetKey returns a key that is equal for topics that can share a brokerSet.
func brokerSetKey(t *Topic) string {
	key := make([]byte, 0, 2*(len(t.Eligible)+len(t.LeaderRank)+1))
	key = appendKey(key, t.Eligible...)
	key = appendKey(key, none)
	return string(appendKey(key, t.LeaderRank...))
}

func appendKey(key []byte, numbers ...int16) []byte {
	for _, n := range numbers {
		key = append(key, byte(n), byte(n>>8))
	}
	return key
}

// newBrokerSet groups the eligible brokers of a topic.
func (m *model) newBrokerSet(t *Topic) *brokerSet {
	s := &brokerSet{eligible: make([]bool, len(m.Brokers)), eligibleIn: make([]int16, m.domains.Len()), ranks: t.LeaderRank}
	for _, b := range t.Eligible {
		rack := m.rackOf[b]
		s.eligible[b] = true
		m.domains.Add(s.eligibleIn, rack, 1)
		i := slices.IndexFunc(s.groups, func(g brokerGroup) bool { return g.rack == rack && g.rank == s.rank(b) })
		if i < 0 {
			i = len(s.groups)
			s.groups = append(s.groups, brokerGroup{rack: rack, rank: s.rank(b)})
		}
		s.groups[i].brokers = append(s.groups[i].brokers, b)
	}
	return s
}

// rank returns a broker's place in the leader preference, or 0 without a preference.
func (s *brokerSet) rank(b int16) int16 {
	if s.ranks == nil {
		return 0
	}
	return s.ranks[b]
}

// countReplicas sets counts to the number of the topic's replicas on each broker.
func (t *topic) countReplicas(counts []int32) {
	clear(counts)
	for i := range t.partitions {
		for _, b := range t.partitions[i].brokers {
			if b != none {
				counts[b]++
			}
		}
	}
}

// countLeaders sets counts to the number of the topic's preferred leaders on each broker.
func (t *topic) countLeaders(counts []int32) {
	clear(counts)
	for i := range t.partitions {
		if b := t.partitions[i].leader; b != none {
			counts[b]++
		}
	}
}

// isNew reports whether the partition does not exist yet.
func (p *Partition) isNew() bool { return p.Replicas == nil }

// wasOn reports whether the partition has a replica on b before the plan.
func (p *Partition) wasOn(b int16) bool { return has(p.Replicas, b) }

// bytes returns the size of one replica, or 0 if it is unknown.
func (p *Partition) bytes() int64 { return max(0, p.Size) }

// copies counts the replicas that the placement so far has to copy.
func (p *partition) copies() int {
	if p.isNew() {
		return 0
	}
	return p.arrivals()
}

// arrivals counts the replicas that are copied or new.
func (p *partition) arrivals() (n int) {
	for _, b := range p.brokers {
		if !p.wasOn(b) {
			n++
		}
	}
	return n
}

// has reports whether list contains b. Unlike slices.Contains, it is always inlined.
func has(list []int16, b int16) bool {
	for _, x := range list {
		if x == b {
			return true
		}
	}
	return false
}
