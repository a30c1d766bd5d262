package sandbox

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"slices"
	"time"

	"ballast/state"
)

// noEvent is the time of something that is not going to happen.
var noEvent time.Time

// broker is a node of the cluster. The controller's view of it (fenced) lags behind its
// process (running) by the session timeout.
type broker struct {
	id         int32
	rack       string
	host       string
	port       int32
	running    bool
	fenced     bool
	unlisted   bool      // it was unregistered, and only replica lists name it
	fenceAt    time.Time // when the session of a killed broker expires
	joinAt     time.Time // when a restarted broker is unfenced
	changedAt  time.Time // when it last stopped or was unfenced
	dirs       []*logDir
	futures    []*future
	chosenDirs map[state.TopicPartition]*logDir // where replicas go that it does not have yet
	dynamic    map[string]string                // DYNAMIC_BROKER_CONFIG
	static     map[string]string                // STATIC_BROKER_CONFIG beyond the cluster's
	outdated   *outdatedMetadata                // nil: not cut off

	listener   net.Listener
	connected  context.Context // ends when all connections are cut
	disconnect context.CancelFunc

	link               float64 // bytes per second, in each direction
	sending, receiving direction
}

func (b *broker) address() string { return net.JoinHostPort(b.host, itoa(b.port)) }

// topic is a topic with its overrides.
type topic struct {
	name              string
	id                [16]byte
	internal          bool
	partitions        []*partition
	overrides         map[string]string
	denied            bool // DescribeConfigs is not authorised
	leaderThrottled   throttledReplicas
	followerThrottled throttledReplicas
}

// partition is a partition as the controller has it, and its log. The slices
// of ids are never changed in place: answers that are still being written
// share them.
type partition struct {
	topic     *topic
	id        int32
	replicas  []int32
	isr       []int32
	elr       []int32
	adding    []int32
	removing  []int32
	leader    int32
	epoch     int32
	dirs      []*logDir   // the replicas' log dirs, in any order
	followers []*follower // replicas that are not in sync, also on dead brokers
	stalled   bool
	log       log
	size      int64     // bytes of an in-sync replica
	skipped   int64     // the part of size that a new replica does not copy, see tiered.go
	traffic   float64   // bytes per second that producers add
	grown     float64   // a fraction of a byte of traffic that is not in size yet
	turnover  float64   // bytes per second that producers add and retention deletes, see traffic.go
	turnedAt  time.Time // up to which the offsets include turnover
	readers   float64   // how often consumers read each new byte
	committed int64     // the high watermark, when it was last asked for
	pending   []write   // oldest first
	past      []past    // what metadata still shows, see Options.MetadataLag
}

// follower is a replica that is out of sync and copies if it can.
type follower struct {
	p         *partition
	broker    int32
	bytes     float64 // what it has, unless caughtUp
	skipped   float64 // the part of bytes that is not on its disk
	caughtUp  bool    // it has all bytes, and joins the ISR at joinAt
	joinAt    time.Time
	rate      float64   // bytes per second by which it grows, set by allocateBandwidth; below 0 if turnover outruns it
	limits    []*limit  // the limits that it shares with other copies
	startAt   time.Time // when it can start to copy
	visibleAt time.Time // when DescribeLogDirs first shows it
	inSyncAt  time.Time // when it left the ISR; zero if it was never in it
	removed   bool      // no longer a follower
}

func (p *partition) inFlight() bool { return len(p.adding) > 0 || len(p.removing) > 0 }

// compare orders partitions by topic and id.
func (p *partition) compare(other *partition) int {
	if p.topic == other.topic {
		return cmp.Compare(p.id, other.id)
	}
	return cmp.Compare(p.topic.name, other.topic.name)
}

func (p *partition) follower(id int32) *follower {
	for _, f := range p.followers {
		if f.broker == id {
			return f
		}
	}
	return nil
}

// bytesAt returns what the replica on a broker holds.
func (p *partition) bytesAt(id int32) int64 {
	if f := p.follower(id); f != nil && !f.caughtUp {
		return int64(f.bytes - f.skipped)
	}
	return p.size
}

// without returns the ids of list that are not in drop, in order. It is never nil.
func without(list, drop []int32) []int32 {
	out := make([]int32, 0, len(list))
	for _, x := range list {
		if !slices.Contains(drop, x) {
			out = append(out, x)
		}
	}
	return out
}

// with returns list with id at its end.
func with(list []int32, id int32) []int32 { return append(slices.Clip(list), id) }

// intersect returns the ids of list that are also in other, in order.
func intersect(list, other []int32) []int32 { return without(list, without(list, other)) }

func containsAll(list, want []int32) bool { return len(without(want, list)) == 0 }

// cluster is the state of the whole cluster, guarded by the Sandbox's lock.
type cluster struct {
	Options
	acls        []state.ACL // sorted
	id          string
	brokers     []*broker // by id
	byID        map[int32]*broker
	topics      map[string]*topic
	otherKeys   map[string]string // topic configs of the snapshot that Kafka 4.4 does not have, with their defaults
	topicIDs    map[[16]byte]*topic
	names       []string                           // sorted
	defaults    map[string]string                  // DYNAMIC_DEFAULT_BROKER_CONFIG
	values      map[state.Entity]map[string]string // plain values; those of the broker defaults are the map above
	static      map[string]string                  // STATIC_BROKER_CONFIG of every broker
	lagging     []*follower                        // every follower, including removed ones until allocateBandwidth runs
	moved       []*partition                       // those in flight, and some that were; see movesInFlight
	growing     []*partition                       // partitions with traffic
	steady      []*partition                       // partitions with turnover
	now         time.Time
	lastFault   time.Time // when a fault last changed an answer
	chores      int       // how often doChores has acted
	choresAt    time.Time // when it acts next
	ratesStale  bool      // rates must be recalculated
	created     int       // topics so far
	controller  int32
	storedBytes int64 // bytes of batches in memory

	quotaSpentUntil time.Time // new topics have used up the MutationRate until then
}

func (c *cluster) alive(id int32) bool {
	b := c.byID[id]
	return b != nil && !b.fenced
}

func (c *cluster) running(id int32) bool {
	b := c.byID[id]
	return b != nil && b.running
}

// live returns the brokers that the controller believes alive.
func (c *cluster) live() []*broker {
	return slices.DeleteFunc(slices.Clone(c.brokers), func(b *broker) bool { return b.fenced })
}

func (c *cluster) addTopic(name string) *topic {
	internal := name == "__consumer_offsets" || name == "__transaction_state" || name == "__share_group_state"
	t := &topic{name: name, internal: internal, overrides: map[string]string{}}
	c.created++
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %d", c.id, name, c.created))
	copy(t.id[:], sum[:16])
	c.topics[name] = t
	c.topicIDs[t.id] = t
	at, _ := slices.BinarySearch(c.names, name)
	c.names = slices.Insert(c.names, at, name)
	return t
}

func (c *cluster) removeTopic(t *topic) {
	for _, p := range t.partitions {
		for _, b := range p.log.batches {
			c.storedBytes -= int64(len(b.data))
		}
		for _, id := range p.replicas {
			c.dropLog(p, id)
		}
		for _, f := range p.followers {
			f.removed = true
		}
	}
	c.growing = slices.DeleteFunc(c.growing, func(p *partition) bool { return p.topic == t })
	c.steady = slices.DeleteFunc(c.steady, func(p *partition) bool { return p.topic == t })
	delete(c.topics, t.name)
	delete(c.topicIDs, t.id)
	c.names = slices.DeleteFunc(c.names, func(name string) bool { return name == t.name })
	c.ratesStale = true
}

func (c *cluster) partition(name string, id int32) *partition {
	t := c.topics[name]
	if t == nil || id < 0 || int(id) >= len(t.partitions) {
		return nil
	}
	return t.partitions[id]
}

// addPartition adds a new, empty partition: its live replicas are in sync.
func (c *cluster) addPartition(t *topic, replicas []int32) *partition {
	p := &partition{topic: t, id: int32(len(t.partitions)), replicas: replicas, leader: -1}
	c.createLogs(p, replicas)
	for _, id := range replicas {
		if c.alive(id) {
			p.isr = with(p.isr, id)
		}
	}
	if len(p.isr) > 0 {
		p.leader = p.isr[0]
	}
	t.partitions = append(t.partitions, p)
	c.updateFollowers(p, 0)
	return p
}

// grow adds bytes to the log of every replica that is in sync.
func (c *cluster) grow(p *partition, bytes int64) {
	for _, id := range p.replicas {
		if f := p.follower(id); f == nil || f.caughtUp {
			c.useDisk(p, id, float64(bytes))
		}
	}
	p.size += bytes
}

// isUnregistered reports whether the controller does not know the broker. It registers when it starts.
func (b *broker) isUnregistered() bool { return b.unlisted && b.fenced }
