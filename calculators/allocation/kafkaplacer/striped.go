package kafkaplacer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ballast/state"
)

// Striped places partitions like Kafka's StripedReplicaPlacer, the allocator of KRaft clusters. It ignores
// existing partitions: new partitions of a topic are placed as if the topic were new (KAFKA-14437).
type Striped struct {
	// Brokers has the registered brokers. Those that are not alive count as fenced, and are used last.
	Brokers    []state.Broker
	Partitions int
	RF         int
	// Seed initializes java.util.Random. The seed of a real controller cannot be read.
	Seed int64
}

// Place returns the replica lists of the partitions, leader first. It returns an
// error if Kafka would refuse.
func (s Striped) Place() ([][]state.BrokerID, error) {
	liveCount := 0
	for _, b := range s.Brokers {
		if b.Alive {
			liveCount++
		}
	}
	switch {
	case s.Partitions < 1:
		return nil, errNoPartitions
	case s.RF < 1 || s.RF > len(s.Brokers):
		return nil, fmt.Errorf("replication factor %d must be between 1 and the number of registered brokers (%d)",
			s.RF, len(s.Brokers))
	case liveCount == 0:
		return nil, errors.New("all registered brokers are fenced")
	}
	p := newPlacer(s, liveCount)
	lists := make([][]state.BrokerID, 0, s.Partitions)
	for range s.Partitions {
		lists = append(lists, p.place(s.RF))
	}
	return lists, nil
}

// placer takes replicas from the racks in turn. It must draw random numbers in exactly the same order as Kafka does, or
// the same seed would give another placement.
type placer struct {
	random javaRandom
	// hashed has the racks in the order in which they draw random numbers, which is that of a Java HashMap.
	hashed []*rack
	// inTurn has the racks in the order in which they get replicas. It starts sorted by name, and is shuffled later.
	inTurn []*rack
	// liveCount is the number of live brokers.
	liveCount int
	// epoch is the number of partitions placed since the last shuffle. The rings use it to notice a new partition.
	epoch int
	// first is the index in inTurn of the rack that the next partition starts with.
	first int
}

// rack is the brokers of one rack.
type rack struct {
	name          string
	alive, fenced ring
}

func newPlacer(s Striped, liveCount int) *placer {
	p := &placer{random: newJavaRandom(s.Seed), liveCount: liveCount}
	for _, b := range s.Brokers {
		r := p.findOrAddRack(b.Rack)
		if b.Alive {
			r.alive.ids = append(r.alive.ids, b.ID)
		} else {
			r.fenced.ids = append(r.fenced.ids, b.ID)
		}
	}
	p.hashed = hashMapOrder(p.inTurn)
	for _, r := range p.hashed {
		r.fenced.start(&p.random)
		r.alive.start(&p.random)
	}
	slices.SortFunc(p.inTurn, func(a, b *rack) int { return cmp.Compare(a.name, b.name) })
	p.first = p.random.intN(len(p.inTurn))
	return p
}

// findOrAddRack returns the rack with this name. It adds a new rack to the end of inTurn.
func (p *placer) findOrAddRack(name string) *rack {
	i := slices.IndexFunc(p.inTurn, func(r *rack) bool { return r.name == name })
	if i < 0 {
		p.inTurn = append(p.inTurn, &rack{name: name})
		i = len(p.inTurn) - 1
	}
	return p.inTurn[i]
}

// place returns the next partition's replica list. Its loops end only if there is a live broker, and at least rf
// brokers in all. Place checks both.
func (p *placer) place(rf int) []state.BrokerID {
	// Kafka shuffles after as many partitions as there are live brokers, so that the pattern does not repeat.
	if p.epoch == p.liveCount && p.liveCount > 1 {
		p.shuffle()
		p.epoch = 0
	}
	if p.first == len(p.inTurn) {
		p.first = 0
	}
	leader, leaderRack := p.nextLeader()
	list := []state.BrokerID{leader}
	// The followers skip the leader's rack once, because that rack already has a replica.
	hasSkipped := false
	for at := p.first; len(list) < rf; at = (at + 1) % len(p.inTurn) {
		if at == leaderRack && !hasSkipped {
			hasSkipped = true
			continue
		}
		if id, ok := p.inTurn[at].next(p.epoch); ok {
			list = append(list, id)
		}
	}
	p.epoch++
	p.first++
	return list
}

// nextLeader returns the next live broker, and the index of its rack in inTurn.
func (p *placer) nextLeader() (state.BrokerID, int) {
	for at := p.first; ; at = (at + 1) % len(p.inTurn) {
		if id, ok := p.inTurn[at].alive.next(p.epoch); ok {
			return id, at
		}
	}
}

func (p *placer) shuffle() {
	javaShuffle(&p.random, p.inTurn)
	for _, r := range p.hashed {
		javaShuffle(&p.random, r.fenced.ids)
		javaShuffle(&p.random, r.alive.ids)
	}
}

// next returns the rack's next broker in an epoch, with fenced brokers last. It returns false if the rack has already
// returned all of its brokers in that epoch.
func (r *rack) next(epoch int) (id state.BrokerID, ok bool) {
	if id, ok := r.alive.next(epoch); ok {
		return id, true
	}
	return r.fenced.next(epoch)
}

// ring is a circular list of brokers. It returns each broker at most once per epoch (see placer.epoch), so that a
// partition gets no broker twice. When it is asked in another epoch than before, it starts one position further. For
// example, the ring [1 2 3] returns 1, 2, 3 in one epoch, and 2, 3, 1 in the next.
//
// Epochs restart at 0 after a shuffle, so a ring that is rarely asked can get its last epoch again for a new partition.
// It then continues where it has stopped. Kafka does the same.
type ring struct {
	ids []state.BrokerID
	// epoch is the argument of the last call to next.
	epoch int
	// taken counts the brokers that next has returned in this epoch.
	taken int
	// offset is the index in ids of the first broker of this epoch.
	offset int
}

// start sorts the brokers by id, and picks a random one to begin with.
func (c *ring) start(r *javaRandom) {
	if len(c.ids) > 0 {
		slices.Sort(c.ids)
		c.offset = r.intN(len(c.ids))
	}
}

// next returns the next broker in an epoch. It returns false if all brokers of the ring are taken in that epoch.
func (c *ring) next(epoch int) (id state.BrokerID, ok bool) {
	if len(c.ids) == 0 {
		return 0, false
	}
	if c.epoch != epoch {
		c.epoch = epoch
		c.taken = 0
		c.offset = (c.offset + 1) % len(c.ids)
	}
	if c.taken >= len(c.ids) {
		return 0, false
	}
	id = c.ids[(c.taken+c.offset)%len(c.ids)]
	c.taken++
	return id, true
}
