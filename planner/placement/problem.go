package placement

import "slices"

// Problem is a cluster and its topics. Everything is an index: a broker is its
// place in Brokers, a rack a number below Racks, a topic its place in Topics. The
// caller sorts all of them, so that equal clusters give equal answers.
type Problem struct {
	Brokers  []Broker
	Racks    int
	Topics   []Topic
	Headroom float64  // free space that a copy needs, as a multiple of its size; below 1 counts as 1
	Balance  *Balance // nil: only rules move replicas
}

// Broker is one broker.
type Broker struct {
	Rack         int16 // -1 if it has none or it is unknown
	Alive        bool
	Drains       bool  // no replica may stay on it, except those in Partition.Stays
	Refills      bool  // it still has to fetch much of its data
	NoLeaders    bool  // it may hold replicas, but others should lead
	KeepsLeaders bool  // with NoLeaders: it gets no new leaders, but rules take none away
	Weight       int64 // its share compared with others, from 1 to 10,000
	Disk         *Disk // nil if unknown: then any replica fits
}

// Disk is the space in all usable log directories of a broker, in bytes.
type Disk struct {
	Capacity int64 // 0 if unknown
	Free     int64 // once the copies in flight have arrived; negative if they do not fit
	Released int64 // becomes free later: deleted topics, and replicas that moves in flight remove
	// Scattered is the part of Free outside of the directory with the most free space. One
	// large replica cannot use it.
	Scattered int64
	// Cordoned is the capacity of other directories, which keep their replicas but get no new ones.
	// It counts for the share of data, so that a cordon moves nothing.
	Cordoned int64
}

// Spread is a rack rule.
type Spread uint8

// The rack rules.
const (
	SpreadNone     Spread = iota // racks do not matter
	SpreadEven                   // floor to ceil of RF / racks in each rack
	SpreadDistinct               // at most one per rack
	SpreadPerRack                // exactly Topic.PerRack
)

// Topic is the partitions of a topic, and its rules.
type Topic struct {
	Fixed    bool    // nothing of it changes; it only counts as load
	Passive  bool    // EvenReplicas, EvenLeaders and LeaderRank guide changes, but start none
	Eligible []int16 // brokers that can get its replicas, ascending: alive, not draining, allowed
	Unusable []int16 // brokers that are allowed, but down, cordoned or draining; they count for shares
	Spread   Spread
	PerRack  []int16 // by rack, for SpreadPerRack
	// EvenReplicas gives each eligible broker its share of the topic's replicas. Without it,
	// only replicas that are copied or new anyway go to brokers with few.
	EvenReplicas bool
	EvenLeaders  bool // the same for preferred leaders
	// LeaderRank has the place of each broker in the order of preference for
	// leaders, 0 first. Brokers that nobody named have LeaderRanks. It is nil
	// without a preference.
	LeaderRank     []int16
	LeaderRanks    int16
	LeaderRequired bool // some replica must be on a broker that is named
	Partitions     []Partition
}

// IsEligible reports whether a broker can get the topic's replicas.
func (t *Topic) IsEligible(broker int16) bool {
	_, found := slices.BinarySearch(t.Eligible, broker)
	return found
}

// Partition is one partition as it is now, and its rules.
type Partition struct {
	RF        int16   // the replication factor that it must get
	Leader    int16   // the live leader, or -1
	Frozen    bool    // rules must not change its list
	Movable   bool    // balance can change its list, even if it is Frozen; never set with Pin
	Replicas  []int16 // in order; nil for a new partition. Moves in flight count as done
	OutOfISR  []int16 // replicas that are out of sync or offline, also if a move removes them; they lead only if no other can
	Offline   []int16 // those of Replicas that cannot become the leader, because their disk failed
	Lost      []int16 // brokers whose replica is lost: they neither keep it nor get a new one
	Stays     []int16 // those of Replicas that can stay, although their broker is not eligible
	Pin       []int16 // exactly this list; nil if not pinned
	Bounds    []Bound // by rack, instead of what Topic.Spread says; nil for most
	Size      int64   // bytes of one replica, -1 if unknown
	WriteRate int64   // bytes per second that producers write
	ReadRate  int64   // bytes per second that consumers read
}

// IsDropped reports whether a broker's replica is lost and need not be rebuilt, because the factor
// sinks. The broker then does not count for the spread over racks.
func (p *Partition) IsDropped(broker int16) bool { return has(p.Lost, broker) && !p.wasOn(broker) }

// Bound is the fewest and the most replicas of a partition that a rack can hold.
type Bound struct{ Lo, Hi int16 }

// Balance asks for an even load over the whole cluster.
type Balance struct {
	Measures  []Measure
	Tolerance float64 // how far a broker can be from its share, as a fraction of it
	MaxCopy   int64   // bytes to copy beyond what the rules need; 0: only leaders change; math.MaxInt64: no limit
	// LacksTraffic means that NetworkOut is wanted, but unknown. An earlier plan may have known it.
	LacksTraffic bool
}

// Measure is a kind of load on a broker.
type Measure uint8

// The measures. Every replica adds to the first three, and only the preferred leader to the
// other two.
const (
	DiskUse   Measure = iota // bytes
	NetworkIn                // bytes per second from producers and from other leaders
	ReplicaCount
	NetworkOut // bytes per second to consumers and to followers
	LeaderCount
)

// Solution is where everything goes.
type Solution struct {
	Topics []TopicSolution // as Problem.Topics
	// Copies counts replicas of existing partitions on brokers that had none of the
	// partition. No plan that meets the rules needs fewer than CopiesBound.
	Copies, CopiesBound int
	// LeaderMoves counts existing partitions that get another leader. LeaderMovesBound
	// are those whose leader must leave its broker.
	LeaderMoves, LeaderMovesBound int
	Balance                       *BalanceReport // nil without Problem.Balance
}

// TopicSolution is the replica lists of a topic, by partition. A topic with an
// Infeasible keeps the lists that it has, and nil for new partitions.
type TopicSolution struct {
	Replicas   [][]int16
	Infeasible *Infeasible
	Balanced   map[int32]Balanced // by partition: those that balance changed
	NoRoom     []int16            // brokers that lack the disk space for their share under EvenReplicas
}

// Balanced is what balance changed in a partition.
type Balanced struct {
	Serves   Measure // the measure that gained most
	Copies   int     // beyond those that the rules need
	Failover bool    // only the order of its followers changes, for an even load after a failure; Serves is not set
}

// Infeasible names the first partition of a topic that cannot be placed, and the
// rule that it cannot meet.
type Infeasible struct {
	Rule      Rule
	Partition int32
	RF        int
	Rack      int // the rack that cannot meet the rule, -1 if it is not about one
	Need      int // replicas, brokers or racks that the rule needs
	Have      int // and that there are
}

// Rule is a rule that cannot be met.
type Rule string

// The rules that can fail.
const (
	RuleEnoughBrokers  Rule = "enough_brokers"
	RuleEven           Rule = "rack_spread_even"
	RuleDistinct       Rule = "rack_spread_distinct"
	RulePerRack        Rule = "per_rack"
	RulePin            Rule = "pin"
	RuleLeaderRequired Rule = "leaders_required"
)
