package placement

import "slices"

// Problem is a cluster and its topics. Everything is an index: a broker is its
// place in Brokers, a rack a number below Racks, a topic its place in Topics. The
// caller sorts all of them, so that equal clusters give equal answers.
type Problem struct {
	Brokers []Broker
	Racks   int
	// Sites has the racks of each site. It is nil if the cluster has no sites.
	Sites  [][]int16
	Topics []Topic
	// Headroom is the free space that a copy needs, as a multiple of its size. Below 1 counts as 1.
	Headroom float64
	// Balance is nil if only rules can move replicas.
	Balance *Balance
}

// Broker is one broker.
type Broker struct {
	// Rack is -1 if the broker has no rack, or its rack is unknown.
	Rack  int16
	Alive bool
	// Drains means that no replica can stay on the broker, except those in Partition.Stays.
	Drains bool
	// Refills means that the broker must still fetch much of its data, as after a disk was replaced.
	Refills bool
	// NoLeaders means that the broker can hold replicas, but others should lead them.
	NoLeaders bool
	// KeepsLeaders weakens NoLeaders: the broker gets no new leaders, but rules take none away.
	KeepsLeaders bool
	// Weight is the broker's share of the load compared with others, from 1 to 10,000.
	Weight int64
	// Disk is nil if the broker's space is unknown. Any replica fits then.
	Disk *Disk
}

// Disk is the space in all usable log directories of a broker, in bytes.
type Disk struct {
	// Capacity is 0 if it is unknown.
	Capacity int64
	// Free is the free space once the copies in flight have arrived. It is negative if they do not fit.
	Free int64
	// Released is space that becomes free later, when topics are deleted and moves in flight end.
	Released int64
	// Scattered is the part of Free outside of the directory with the most free space. One
	// large replica cannot use it.
	Scattered int64
	// Cordoned is the capacity of other directories, which keep their replicas but get no new ones.
	// It counts for the share of data, so that a cordon moves nothing.
	Cordoned int64
}

// RackSpread is how the replicas of a partition are spread over racks and sites.
type RackSpread uint8

// The rack spreads.
const (
	SpreadNone     RackSpread = iota // racks and sites do not matter
	SpreadEven                       // sites hold equal numbers of replicas, or one more; so do the racks of a site
	SpreadDistinct                   // sites are as in SpreadEven, and each rack holds at most one replica
	SpreadPerRack                    // each rack holds exactly the number in Topic.PerRack
)

// Topic is the partitions of a topic, and its rules.
type Topic struct {
	// Fixed means that the topic does not change, and only counts as load.
	Fixed bool
	// Passive means that EvenReplicas, EvenLeaders and LeaderRank guide changes, but start none.
	Passive bool
	// Eligible lists the brokers that can get new replicas of the topic, in ascending order.
	Eligible []int16
	// Unusable lists the brokers that the rules allow, but that are down, cordoned or draining.
	// Their weights still count when the topic is divided into shares.
	Unusable   []int16
	RackSpread RackSpread
	// PerRack has the number of replicas in each rack, for SpreadPerRack.
	PerRack []int16
	// EvenReplicas gives each eligible broker its share of the topic's replicas. Without it,
	// only replicas that are copied or new anyway go to brokers with few.
	EvenReplicas bool
	// EvenLeaders is like EvenReplicas for preferred leaders.
	EvenLeaders bool
	// LeaderRank has each broker's place in the leader preference, 0 first. It is nil without a
	// preference.
	LeaderRank []int16
	// LeaderRanks is the number of places in the preference, and the rank of all other brokers.
	LeaderRanks int16
	// LeaderRequired means that one replica must be on a broker in the preference.
	LeaderRequired bool
	Partitions     []Partition
}

// IsEligible reports whether a broker can get the topic's replicas.
func (t *Topic) IsEligible(broker int16) bool {
	_, found := slices.BinarySearch(t.Eligible, broker)
	return found
}

// Partition is one partition as it is now, and its rules.
type Partition struct {
	// RF is the replication factor that the partition must get.
	RF int16
	// Leader is the broker that leads it now, or -1.
	Leader int16
	// Frozen means that rules must not change its replica list.
	Frozen bool
	// Movable means that a Balance can change its list, even if it is Frozen. It is never set with Pin.
	Movable bool
	// Replicas is its list once the moves in flight have ended. It is nil for a new partition.
	Replicas []int16
	// OutOfISR lists the replicas that are out of sync or offline, including those that a move
	// removes. They lead only if no other replica can.
	OutOfISR []int16
	// Offline lists the replicas on a failed disk. They can never lead.
	Offline []int16
	// Lost lists the brokers whose replica is lost. They neither keep it nor get a new one.
	Lost []int16
	// Stays lists the replicas that can stay although their broker is not eligible.
	Stays []int16
	// Pin is the exact list that the partition must get, or nil.
	Pin []int16
	// Bounds has a bound for each of the [Domains], and replaces Topic.RackSpread. It is nil for most partitions.
	Bounds []Bound
	// Size is the bytes of one replica, or -1 if it is unknown.
	Size int64
	// WriteRate and ReadRate are the bytes per second that producers write and consumers read.
	WriteRate, ReadRate int64
}

// IsDropped reports whether a broker's replica is lost, and is not rebuilt because the replication
// factor is lowered. The broker then does not count for the spread over racks.
func (p *Partition) IsDropped(broker int16) bool { return has(p.Lost, broker) && !p.wasOn(broker) }

// Balance asks for an even load over the whole cluster.
type Balance struct {
	Measures []Measure
	// Tolerance is how far a broker can be from its share, as a fraction of that share.
	Tolerance float64
	// MaxCopy is how many bytes can be copied beyond those that the rules need. With 0, only leaders
	// change. math.MaxInt64 means no limit.
	MaxCopy int64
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

// Solution is the result of [Solve].
type Solution struct {
	// Topics has an entry for each of Problem.Topics.
	Topics []TopicSolution
	// Copies counts the replicas of existing partitions on brokers that did not have them.
	// No plan that meets the rules needs fewer than CopiesBound.
	Copies, CopiesBound int
	// LeaderMoves counts the existing partitions that get another leader. LeaderMovesBound
	// counts those whose leader must leave its broker.
	LeaderMoves, LeaderMovesBound int
	// Balance is nil if the problem has none.
	Balance *BalanceReport
}

// TopicSolution is the placement of one topic.
type TopicSolution struct {
	// Replicas has the replica list of each partition.
	Replicas [][]int16
	// Infeasible is set if the rules cannot be met. The topic then keeps its lists, and those of new
	// partitions are nil.
	Infeasible *Infeasible
	// Balanced has an entry for each partition that the Balance changed.
	Balanced map[int32]Balanced
	// NoSpace lists the brokers that lack the disk space for their share under EvenReplicas.
	NoSpace []int16
}

// Balanced is what the Balance changed in a partition.
type Balanced struct {
	// Serves is the measure that gained most. It is not set with Failover.
	Serves Measure
	// Copies counts the copies beyond those that the rules need.
	Copies int
	// Failover means that only the order of followers changes, for an even load after a failure.
	Failover bool
}

// Infeasible names the first partition of a topic that cannot be placed, and the
// rule that it cannot meet.
type Infeasible struct {
	Rule      Rule
	Partition int32
	RF        int
	// Domain is the rack or site that cannot meet the rule, or -1 if no single one is at fault.
	Domain int16
	// Need is how many replicas or brokers the rule needs, and Have is how many are possible.
	Need, Have int
}

// Rule is a rule that cannot be met.
type Rule string

// The rules that can fail.
const (
	RuleEnoughBrokers  Rule = "enough_brokers"
	RuleEven           Rule = "rack_spread_even"
	RuleSites          Rule = "site_spread"
	RuleDistinct       Rule = "rack_spread_distinct"
	RulePerRack        Rule = "per_rack"
	RulePin            Rule = "pin"
	RuleLeaderRequired Rule = "leaders_required"
)
