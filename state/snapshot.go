package state

import (
	"encoding/base64"
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"
)

// BrokerID is a Kafka node id. Ids may be 0 and need not be consecutive.
type BrokerID int32

// BrokerIDs converts ids from Kafka's protocol. An empty list becomes nil.
func BrokerIDs(ids []int32) []BrokerID {
	if len(ids) == 0 {
		return nil
	}
	out := make([]BrokerID, len(ids))
	for i, id := range ids {
		out[i] = BrokerID(id)
	}
	return out
}

// Int32s converts ids for Kafka's protocol. Nil stays nil, which cancels a reassignment.
func Int32s(ids []BrokerID) []int32 {
	if ids == nil {
		return nil
	}
	out := make([]int32, len(ids))
	for i, id := range ids {
		out[i] = int32(id)
	}
	return out
}

// NoLeader is the leader of a partition without one.
const NoLeader BrokerID = -1

// MinISRConfig is the topic config for how many replicas must be in sync when a
// producer writes with acks=all.
const MinISRConfig = "min.insync.replicas"

// The configs of replication throttles: the rates are configs of brokers, and the lists of
// replicas that they apply to are configs of topics.
const (
	LeaderRate   = "leader.replication.throttled.rate"
	FollowerRate = "follower.replication.throttled.rate"
	LeaderList   = "leader.replication.throttled.replicas"
	FollowerList = "follower.replication.throttled.replicas"
)

// CordonConfig is the broker config for log dirs that get no new replicas (KIP-1066, since
// Kafka 4.3).
const CordonConfig = "cordoned.log.dirs"

// Snapshot is a cluster at one moment. Anything that could not be read is nil,
// or a Size that is not Known; it is never zero or empty.
type Snapshot struct {
	ClusterID   string
	ClusterName string // the label of the cluster block that a saved snapshot was taken with, or ""
	TakenAt     time.Time
	Brokers     []Broker // sorted by id; includes known dead brokers
	Topics      []Topic  // sorted by name
	Unread      []Unread // what is missing, and why
	Access      *Access  // nil if nobody asked for the ACLs

	// Values has the plain values by ValueKind.Block. A kind that nobody asked for is missing.
	Values map[string]*ValueSet

	// LastApplied is how far merges have come, or nil if that is unknown. The first commit is the last one
	// that a merge has applied. The others stand in for the parts that it cannot read, the latest first.
	LastApplied []AppliedCommit

	NotOffered NotOffered

	// TrafficPeriod is the time before TakenAt whose mean rates were asked for, or 0 if that is unknown.
	TrafficPeriod time.Duration

	// TopicConfigKeys is the complete list of the topic configs that the brokers have,
	// sorted; nil if it is unknown.
	TopicConfigKeys []string
	FixedLogDirs    bool // brokers have several log dirs, but do not support AlterReplicaLogDirs

	// MinISRCapped reports whether a write with acks=all needs at most as many replicas in
	// sync as the partition has, including those that a move is adding. This is so since
	// Kafka 3.7 (Partition.effectiveMinIsr). Nil if unknown.
	MinISRCapped *bool
}

// AppliedCommit is a version of the configuration that a merge has applied.
type AppliedCommit struct {
	Commit string   `json:"commit"`
	Dir    string   `json:"directory"`       // the path of the configuration in its repository
	Teams  []string `json:"teams,omitempty"` // whose folders are needed besides the top folder; see Snapshot.LastApplied
}

// Broker is a broker, alive or dead.
type Broker struct {
	ID      BrokerID
	Rack    string // "" if the broker has none, or is dead and its rack is unknown
	Host    string
	Port    int
	Alive   bool                   // registered and not fenced
	LogDirs []LogDir               // nil if unreadable
	Config  map[string]ConfigValue // nil if unreadable; throttles, cordons, min ISR, RetentionDefaults, and what hides BrokerDefaults

	Cordoned bool // all its log dirs are cordoned (KIP-1066): it must not get new replicas
	// Unregistered means that only replica lists still name it. Kafka refuses new lists that do.
	// Before Kafka 4.0, it cannot be told from a broker that is down, and is false.
	Unregistered bool
}

// Topic is a topic with all its partitions.
type Topic struct {
	Name       string
	ID         string // as Kafka's tools print it (KIP-516); "" if unknown. A topic that is created again gets a new one
	Internal   bool
	Partitions []Partition            // sorted by id, from 0 without gaps
	Config     map[string]ConfigValue // nil if unreadable

	RemoteLogDir bool // brokers report data of it in a log dir that is not on their disks

	// HeldMinISR is the min ISR in effect, if Config shows the value that apply will restore
	// after a copy. Otherwise it is 0. Files do not have it.
	HeldMinISR int
}

// Partition is a partition as shown by the cluster's metadata.
type Partition struct {
	ID       int32
	Replicas []BrokerID // preferred leader first; during a move includes Adding and Removing
	ISR      []BrokerID
	Leader   BrokerID   // can be NoLeader
	Adding   []BrokerID // by a move in flight
	Removing []BrokerID // by a move in flight
	Offline  []BrokerID // replicas on a dead broker or an offline log dir, if reported
	ELR      []BrokerID // eligible leader replicas (KIP-966)
	Size     Size       // the size of the leader's replica
	Skipped  int64      // bytes of Size that a new replica is known to skip, see SkipTieredConfig

	Copied  map[BrokerID]int64         // bytes that replicas in Adding or out of sync already have, if reported
	LogDirs ReplicaDirs                // only of replicas that a broker with several log dirs reports
	Future  map[BrokerID]FutureReplica // moves between log dirs that are in flight

	Offsets   *Positions // nil if they were not read
	WriteRate Rate       // what producers write to the leader
	ReadRate  Rate       // what consumer groups read, without replication

	TrafficPeriod time.Duration // that the rates cover; 0 if unknown
}

// Size is a number of bytes that may be unknown. The zero value is unknown.
type Size struct {
	Bytes int64
	Known bool
}

// KnownSize returns a size of n bytes.
func KnownSize(n int64) Size { return Size{Bytes: n, Known: true} }

// ConfigValue is the effective value of a config.
type ConfigValue struct {
	Value  string       `json:"value"`
	Source ConfigSource `json:"source"`
	// Fixed marks an override that a hosted cluster has set, and that nobody can remove. Its Source is static.
	Fixed bool `json:"fixed,omitempty"`
}

// ConfigSource is the place where a config value is set.
type ConfigSource string

// Config sources, most specific first, with Kafka's names for them.
const (
	SourceTopic   ConfigSource = "topic"   // DYNAMIC_TOPIC_CONFIG
	SourceBroker  ConfigSource = "broker"  // DYNAMIC_BROKER_CONFIG
	SourceCluster ConfigSource = "cluster" // DYNAMIC_DEFAULT_BROKER_CONFIG
	SourceStatic  ConfigSource = "static"  // STATIC_BROKER_CONFIG, server.properties
	SourceDefault ConfigSource = "default" // DEFAULT_CONFIG
)

// Broker returns the broker with the given id, or nil.
func (s *Snapshot) Broker(id BrokerID) *Broker {
	i := slices.IndexFunc(s.Brokers, func(b Broker) bool { return b.ID == id })
	if i < 0 {
		return nil
	}
	return &s.Brokers[i]
}

// Topic returns the topic with the given name, or nil. Topics must be sorted.
func (s *Snapshot) Topic(name string) *Topic {
	i := sort.Search(len(s.Topics), func(i int) bool { return s.Topics[i].Name >= name })
	if i == len(s.Topics) || s.Topics[i].Name != name {
		return nil
	}
	return &s.Topics[i]
}

// Partition returns a partition, or nil. The snapshot must be normalized.
func (s *Snapshot) Partition(tp TopicPartition) *Partition {
	t := s.Topic(tp.Topic)
	if t == nil || tp.Partition < 0 || int(tp.Partition) >= len(t.Partitions) {
		return nil
	}
	return &t.Partitions[tp.Partition]
}

// Partitions iterates over all partitions, by topic and id.
func (s *Snapshot) Partitions(yield func(TopicPartition, *Partition) bool) {
	for i := range s.Topics {
		t := &s.Topics[i]
		for j := range t.Partitions {
			if !yield(TopicPartition{Topic: t.Name, Partition: t.Partitions[j].ID}, &t.Partitions[j]) {
				return
			}
		}
	}
}

// MinISR returns the topic's effective min.insync.replicas, or false if it is unknown.
func (t *Topic) MinISR() (int, bool) {
	n, err := strconv.Atoi(strings.TrimSpace(t.Config[MinISRConfig].Value))
	if err != nil || n < 1 {
		return 0, false
	}
	return n, true
}

// Overrides returns the config values set on the topic itself, or nil if its
// config is unknown. The caller may change the map.
func (t *Topic) Overrides() map[string]string {
	if t.Config == nil {
		return nil
	}
	overrides := map[string]string{}
	for name, v := range t.Config {
		if v.Source == SourceTopic {
			overrides[name] = v.Value
		}
	}
	return overrides
}

// Size returns the size of one copy of the topic. It is unknown if the size of
// any partition is.
func (t *Topic) Size() Size {
	sum := KnownSize(0)
	for i := range t.Partitions {
		size := t.Partitions[i].Size
		if !size.Known {
			return Size{}
		}
		sum.Bytes += size.Bytes
	}
	return sum
}

// HasRemoteData reports whether the topic can hold records that its Size does not count.
func (t *Topic) HasRemoteData() bool { return t.Tiered() || t.RemoteLogDir }

// HasNoRecords reports whether the offsets of all partitions are known, and show no record.
func (t *Topic) HasNoRecords() bool {
	return !slices.ContainsFunc(t.Partitions, func(p Partition) bool { return p.Offsets == nil || p.Offsets.Earliest != p.Offsets.Latest })
}

// UsualFactor returns the number of replicas that most partitions have, the larger one if
// two are as frequent; 0 for a nil topic.
func (t *Topic) UsualFactor() (usual int) {
	if t == nil {
		return 0
	}
	partitionsWith := map[int]int{}
	for i := range t.Partitions {
		partitionsWith[len(t.Partitions[i].Target())]++
	}
	for _, factor := range slices.Sorted(maps.Keys(partitionsWith)) {
		if partitionsWith[factor] >= partitionsWith[usual] {
			usual = factor
		}
	}
	return usual
}

// ReplicationFactor returns the largest number of replicas that a partition of
// the topic has after moves in flight.
func (t *Topic) ReplicationFactor() int {
	most := 0
	for i := range t.Partitions {
		most = max(most, len(t.Partitions[i].Target()))
	}
	return most
}

// HasReplicasOn reports whether a broker has a replica of the topic after moves in flight.
// A nil topic has none.
func (t *Topic) HasReplicasOn(id BrokerID) bool {
	return t != nil && slices.ContainsFunc(t.Partitions, func(p Partition) bool { return slices.Contains(p.Target(), id) })
}

// Target returns the partition's replicas after any move in flight.
func (p *Partition) Target() []BrokerID {
	if len(p.Removing) == 0 {
		return p.Replicas
	}
	return Without(p.Replicas, p.Removing)
}

// InFlight reports whether the partition is being reassigned.
func (p *Partition) InFlight() bool { return len(p.Adding) > 0 || len(p.Removing) > 0 }

// Without returns the brokers of a list that are not in other, in their order. It is never
// nil.
func Without(list, other []BrokerID) []BrokerID {
	left := []BrokerID{}
	for _, b := range list {
		if !slices.Contains(other, b) {
			left = append(left, b)
		}
	}
	return left
}

// CountWithout returns the length of what [Without] returns.
func CountWithout(list, other []BrokerID) (n int) {
	for _, b := range list {
		if !slices.Contains(other, b) {
			n++
		}
	}
	return n
}

// Union appends the brokers that a list does not have yet.
func Union(list []BrokerID, more ...BrokerID) []BrokerID {
	return append(list, Without(more, list)...)
}

// SameSet reports whether two lists without duplicates hold the same brokers.
func SameSet(a, b []BrokerID) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(x BrokerID) bool { return !slices.Contains(b, x) })
}

// TopicID returns a topic id of Kafka's protocol as Topic.ID has it. Brokers before
// Kafka 2.8 send zeros, for which it returns "".
func TopicID(id [16]byte) string {
	if id == [16]byte{} {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// ShownConfigKeys returns the config keys that any topic shows, sorted. It returns nil if
// they are too few to be all that the brokers have: some services show only a selection.
func (s *Snapshot) ShownConfigKeys() []string {
	const minKafkaKeys = 20 // every release since 1.0 has more
	keys := map[string]bool{}
	for i := range s.Topics {
		for key := range s.Topics[i].Config {
			keys[key] = true
		}
	}
	if len(keys) < minKafkaKeys {
		return nil
	}
	return slices.Sorted(maps.Keys(keys))
}
