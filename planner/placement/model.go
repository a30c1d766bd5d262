package placement

import "slices"

// none is the index that stands for no broker, no rack or no slot.
const none = -1

// model is the working state of [Solve]: the problem in flat arrays, together with the placement so
// far. All steps of the solver read and change it.
//
// A slot is the position of one replica of one partition. Slots are numbered across all partitions,
// and the slots of a partition are next to each other.
//
// The solver has two stages. The first meets the rules of each topic, and the second balances the load of the brokers.
type model struct {
	*Problem
	// domains numbers the racks and the sites. Each of them is called a domain.
	domains *Domains
	// rackCount is Problem.Racks plus one, since the brokers without a rack count as another rack.
	rackCount int
	// rackOf and siteOf have each broker's rack and site, as indexes of domains.
	rackOf []int16
	siteOf []int16
	// usable lists the brokers that are alive or restarting, and are not draining.
	usable []int16
	topics []topic
	// partitions has the partitions of all topics, topic by topic.
	partitions []partition

	// brokerOf is the placement so far. It has the broker of each slot, or none for a slot that is
	// not placed yet. It can end with spare entries that belong to no partition; see allocate.
	brokerOf []int16
	// partitionOf has the index in partitions of each slot's partition. Its length is the number of slots.
	partitionOf []int32

	// replicas and disks have the number of replicas and the disk space of each broker.
	replicas []int32
	disks    []disk
	// shared counts, for each pair of brokers, the partitions that have a replica on both.
	shared *pairCounts
	// redirected lists the copies that went to another broker to spare a fuller disk.
	redirected []redirectedCopy
	// knownBounds is the cache of internBounds.
	knownBounds map[string][]Bound
}

// topic is a Topic together with the solver's state for it.
type topic struct {
	*Topic
	*brokerSet
	index int
	// partitions is the topic's part of model.partitions.
	partitions []partition
	infeasible *Infeasible
	// mustBeEven means that an even spread over brokers is worth extra copies.
	mustBeEven bool
	// lackedSpace means that a broker did not get a replica of the topic because its disk was too
	// full.
	lackedSpace bool

	// These totals give each broker's share of the topic. They are zero unless a broker has a weight above 1.
	replicaTotals, leaderTotals topicTotals
}

// brokerSet describes the brokers that a topic can use. Topics with the same eligible brokers and
// the same leader preference share one brokerSet.
type brokerSet struct {
	// eligible is indexed by broker.
	eligible []bool
	// restarting lists the eligible brokers that restart.
	restarting []int16
	// eligibleIn has the number of eligible brokers in each domain.
	eligibleIn []int16
	// ranks is Topic.LeaderRank.
	ranks  []int16
	groups []brokerGroup
}

// brokerGroup has the eligible brokers that are in the same rack and have the same leader rank. The
// rules for racks and leaders treat them alike, so the solver checks those rules once per group.
type brokerGroup struct {
	rack, rank int16
	brokers    []int16
}

// partition is a Partition with its placement so far. The embedded Partition is the input, and the other fields are
// the solver's state. For example, if the solver replaces broker 1 of [1 2 3] by broker 4, Replicas stays [1 2 3],
// and the field brokers has 4, 2 and 3.
type partition struct {
	*Partition
	topic *topic
	// brokers is the partition's part of model.brokerOf.
	brokers []int16
	// bounds limits the number of replicas in each domain. It is nil if neither stage can move the partition.
	bounds []Bound
	// id is the index of the partition within its topic.
	id        int32
	firstSlot int32
	// leader is the preferred leader after the plan, or none if it is not chosen yet. Partition.Leader is the broker
	// that leads now.
	leader int16
	// One replica must be on a broker whose leader rank is neededRank or better (lower). anyRank requires nothing.
	neededRank int16
	// preplaced means that the partition gets its brokers when the model is built, so the first stage does not choose
	// them. See addPartitions for the cases. The second stage can still move a preplaced partition that is Movable.
	preplaced bool
	// pinned means that the partition gets the list in Pin.
	pinned bool

	// ruleCopies is the number of copies that the first stage has planned to meet the rules.
	ruleCopies int16
	// rebalanced means that the second stage has changed the partition.
	rebalanced bool
	// balancedFor is the kind of load, such as DiskUse, that this change has improved most.
	balancedFor Measure
	// relievesDisk means that relieveDisks has moved a replica off a disk. The first pass of the balance then leaves
	// the partition alone, so that it does not undo that move.
	relievesDisk bool
	// promotes means that a Promoted broker has moved forward in a list that the pass had not changed so far. The list
	// can still have other changes; see changesOnlyForPromotion.
	promotes bool
}

// newBrokerModel returns a model with only the brokers of a problem.
func newBrokerModel(in *Problem) *model {
	m := &model{Problem: in, domains: NewDomains(in.Racks, in.Sites), rackCount: in.Racks + 1}
	for b, broker := range in.Brokers {
		rack := broker.Rack
		if rack == none {
			rack = m.domains.NoRack()
		}
		m.rackOf = append(m.rackOf, rack)
		m.siteOf = append(m.siteOf, m.domains.SiteOf(rack))
		if (broker.Alive || broker.Restarts) && !broker.Drains {
			m.usable = append(m.usable, int16(b))
		}
	}
	return m
}

// newModel builds the model of a problem. Only the preplaced partitions have brokers yet.
func newModel(in *Problem) *model {
	m := newBrokerModel(in)
	m.topics = make([]topic, len(in.Topics))
	m.replicas = make([]int32, len(in.Brokers))
	m.disks = newDisks(in)
	m.shared = newPairCounts(len(in.Brokers))
	m.knownBounds = map[string][]Bound{}
	m.allocate()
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

// setTotals sets the totals from which each broker's share of the topic is computed. For example, if a topic has 12
// replicas and its brokers have a total weight of 6, the share of a broker with weight 2 is 4 replicas.
//
// Unusable brokers add their weight too. Otherwise a broker that is down would change the shares of all others, and
// so cause moves.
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

// allocate reserves enough room in the flat arrays for all partitions and slots. The arrays must never be
// reallocated, since topics and partitions hold slices of them.
//
// m.partitions and m.partitionOf start empty, and addPartitions appends to them. m.brokerOf has its full length at
// once. That length is an upper limit, so its last entries can stay unused.
func (m *model) allocate() {
	var partitions, slots int
	for i := range m.Topics {
		for j := range m.Topics[i].Partitions {
			p := &m.Topics[i].Partitions[j]
			partitions++
			// addPartitions gives a partition its slots by RF, Replicas or Pin, so reserve the largest of the three.
			// An RF above the number of brokers needs no room. Such an RF makes the topic infeasible, unless the
			// partition is preplaced anyway. In both cases, addPartitions uses Replicas or Pin instead.
			possibleRF := min(int(p.RF), len(m.Brokers))
			slots += max(possibleRF, len(p.Replicas), len(p.Pin))
		}
	}
	m.partitions = make([]partition, 0, partitions)
	m.brokerOf = slices.Repeat([]int16{none}, slots)
	m.partitionOf = make([]int32, 0, slots)
}

// addPartitions adds the partitions of a topic to the model, each with its slots and bounds. The first of these
// cases that applies decides a partition's slots:
//   - If the topic is Fixed or infeasible, or if the partition is Frozen, it is preplaced on its present Replicas.
//   - If the partition has a Pin, it is preplaced on that list.
//   - Otherwise it gets RF empty slots, which the first stage fills.
func (m *model) addPartitions(t *topic) {
	first := len(m.partitions)
	keepsWholeTopic := t.Fixed || t.infeasible != nil
	usualBounds := map[int16][]Bound{} // The bounds that most partitions share, by replication factor.
	for i := range t.Partitions {
		p := partition{Partition: &t.Partitions[i], topic: t, id: int32(i), leader: none, neededRank: anyRank}
		switch {
		case keepsWholeTopic || p.Frozen:
			m.addPreplacedSlots(&p, p.Replicas)
		case p.Pin != nil:
			p.pinned = true
			m.addPreplacedSlots(&p, p.Pin)
		default:
			m.addSlots(&p, int(p.RF))
		}
		rulesCanMoveIt, balanceCanMoveIt := !p.preplaced, p.Movable
		if !keepsWholeTopic && (rulesCanMoveIt || balanceCanMoveIt) {
			p.bounds = m.reachableBounds(t, p.Partition, usualBounds)
		}
		m.partitions = append(m.partitions, p)
	}
	t.partitions = m.partitions[first:]
}

// addSlots gives n empty slots to p, which must be the next partition that is added to the model.
func (m *model) addSlots(p *partition, n int) {
	first := len(m.partitionOf)       // The earlier partitions have taken this many slots.
	index := int32(len(m.partitions)) // p gets this index when the caller appends it.
	p.firstSlot = int32(first)
	p.brokers = m.brokerOf[first : first+n : first+n]
	for range n {
		m.partitionOf = append(m.partitionOf, index)
	}
}

// addPreplacedSlots is like addSlots, but places the slots on the brokers of a list.
func (m *model) addPreplacedSlots(p *partition, list []int16) {
	p.preplaced = true
	m.addSlots(p, len(list))
	m.assignAll(p, list)
}

// assign puts replica i of a partition on a broker. Pass none as the broker to take the replica off its
// present one. Every change of the placement must go through assign, which keeps the counts and the disk
// space up to date.
func (m *model) assign(p *partition, i int, to int16) {
	from := p.brokers[i]
	p.brokers[i] = none // The pair counts below must see only the other replicas.
	if from != none {
		m.replicas[from]--
		m.shared.addBothWays(from, p.brokers, -1)
		m.chargeDisk(p, from, -1)
	}
	if to != none {
		m.replicas[to]++
		m.shared.addBothWays(to, p.brokers, 1)
		m.chargeDisk(p, to, 1)
	}
	p.brokers[i] = to
}

// assignAll puts replica i of a partition on list[i], for each entry of the list.
func (m *model) assignAll(p *partition, list []int16) {
	for i, b := range list {
		if p.brokers[i] != b {
			m.assign(p, i, b)
		}
	}
}

// partitionAt returns the partition that a slot belongs to.
func (m *model) partitionAt(slot int32) *partition { return &m.partitions[m.partitionOf[slot]] }

// weight returns a broker's weight, which is at least 1.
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
	key = appendKey(key, none) // This separates the two lists.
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
	s := &brokerSet{
		eligible:   make([]bool, len(m.Brokers)),
		eligibleIn: make([]int16, m.domains.Len()),
		ranks:      t.LeaderRank,
	}
	for _, b := range t.Eligible {
		rack := m.rackOf[b]
		s.eligible[b] = true
		if m.Brokers[b].Restarts {
			s.restarting = append(s.restarting, b)
		}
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

// restarts reports whether a broker is eligible, but down for a restart.
func (s *brokerSet) restarts(b int16) bool { return has(s.restarting, b) }

// isEligibleFor reports whether a broker is eligible for one of the topic's partitions.
func (s *brokerSet) isEligibleFor(p *Partition, b int16) bool {
	comesBackTooLate := p.Urgent && s.restarts(b)
	return s.eligible[b] && !comesBackTooLate
}

// rank returns a broker's place in the leader preference, or 0 without a preference.
func (s *brokerSet) rank(b int16) int16 {
	if s.ranks == nil {
		return 0
	}
	return s.ranks[b]
}

// countReplicas fills the given list with the number of the topic's replicas on each broker.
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

// countLeaders fills the given list with the number of the topic's preferred leaders on each broker.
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

// wasOn reports whether the partition had a replica on broker b before the plan.
func (p *Partition) wasOn(b int16) bool { return has(p.Replicas, b) }

// bytes returns the size of one replica, or 0 if it is unknown.
func (p *Partition) bytes() int64 { return max(0, p.Size) }

// laterBytes returns the size of one replica with its Growth.
func (p *Partition) laterBytes() int64 { return p.bytes() + p.Growth }

// copies counts the replicas that the placement so far has to copy.
func (p *partition) copies() int {
	if p.isNew() {
		return 0
	}
	return p.arrivals()
}

// arrivals counts the replicas on brokers that did not have the partition before. Unlike the method
// copies, it also counts those of a new partition. A slot without a broker counts as an arrival too.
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
