package state

import (
	"slices"
	"time"

	"ballast/internal/lists"
)

// GroupType is the protocol that coordinates a group. It is "" on brokers before 3.8.
type GroupType string

// These are the group types, with Kafka's names. Ordinary consumers can form a group of either of the first two types.
const (
	ClassicGroup  GroupType = "classic"  // The members assign the partitions among themselves.
	ConsumerGroup GroupType = "consumer" // The coordinator assigns the partitions (KIP-848).
	ShareGroup    GroupType = "share"    // KIP-932
	StreamsGroup  GroupType = "streams"  // KIP-1071
)

// ConsumerProtocol is the protocol type of consumers. The protocol type says what kind of client the members are,
// and is not the GroupType. For example, a ClassicGroup of Kafka Connect's workers has the protocol type "connect".
const ConsumerProtocol = "consumer"

// These are two of the values of GroupListing.State. A stable group has members, and is not rebalancing. An empty
// group has no members, but can have offsets.
const (
	GroupStable = "Stable"
	GroupEmpty  = "Empty"
)

// GroupListing is a group from ListGroups.
type GroupListing struct {
	Name string
	Type GroupType
	// ProtocolType is a value such as ConsumerProtocol. It is "" if no member has ever joined.
	ProtocolType string
	// State is "" on brokers before Kafka 2.6.
	State string
}

// Group is a group with its members.
type Group struct {
	GroupListing
	// Assignor is the partition assignor in use. It is "" if a classic group has
	// no members or is rebalancing.
	Assignor string
	// Members is sorted by id.
	Members []GroupMember
}

// GroupMember is a member of a group. While a classic group rebalances, and for
// groups that read no topics, only ID, InstanceID, ClientID and Host are known.
type GroupMember struct {
	ID string `json:"id"`
	// InstanceID is set only for a static member (KIP-345).
	InstanceID string `json:"instance_id,omitempty"`
	ClientID   string `json:"client_id,omitempty"`
	Host       string `json:"host,omitempty"`
	// Rack is the member's client.rack, or "".
	Rack string `json:"rack,omitempty"`
	// Topics lists the subscribed topics, sorted. They need not exist.
	Topics []string `json:"topics"`
	// Pattern is a subscription by regular expression, which the coordinator resolves (KIP-848).
	Pattern string `json:"pattern,omitempty"`
	// Assigned lists the partitions that the member has now, sorted.
	Assigned []TopicPartition `json:"assigned"`
	// Malformed is the error from decoding the member's metadata, or "".
	Malformed string `json:"-"`
}

// Reads reports whether the member is known to subscribe to a topic.
func (m GroupMember) Reads(topic string) bool {
	isOfTopic := func(tp TopicPartition) bool { return tp.Topic == topic }
	return slices.Contains(m.Topics, topic) || slices.ContainsFunc(m.Assigned, isOfTopic)
}

// IsUnsubscribed reports whether the group has members, and none of them subscribes to a topic. A pattern, a Streams
// topology and a subscription that could not be read may cover any topic.
func (g *Group) IsUnsubscribed(topic string) bool {
	return len(g.Members) > 0 && g.Type != StreamsGroup && lists.All(g.Members, func(m GroupMember) bool {
		return len(m.Topics) > 0 && m.Pattern == "" && !m.Reads(topic)
	})
}

// GroupsReading has some groups, and the logs that they read.
type GroupsReading struct {
	// Cluster has all topics, but offsets only for the logs that were asked for. Its Unread leaves out GroupReading.Err.
	Cluster *Snapshot
	// Names has the names of all listed groups, also of those that were not read.
	Names  []string
	Groups []GroupReading
}

// GroupReading is a group with its offsets.
type GroupReading struct {
	Group
	// IsMissing means that the group does not exist.
	IsMissing bool
	Committed map[TopicPartition]int64
	// WithMetadata lists the offsets with which a consumer has stored a text.
	WithMetadata []TopicPartition
	// Err says why the members or the offsets are unknown.
	Err error
}

// Topics returns the topics in which the group has offsets, or which its members read, sorted. They need not exist.
func (g *GroupReading) Topics() (names []string) {
	for tp := range g.Committed {
		names = append(names, tp.Topic)
	}
	for _, m := range g.Members {
		names = append(names, m.Topics...)
		names = append(names, lists.Map(m.Assigned, func(tp TopicPartition) string { return tp.Topic })...)
	}
	return lists.SortedUnique(names)
}

// OffsetOf returns the group's offset in a partition, or NoOffset.
func (g *GroupReading) OffsetOf(tp TopicPartition) int64 {
	if offset, has := g.Committed[tp]; has {
		return offset
	}
	return NoOffset
}

// Record describes a record without its content.
type Record struct {
	Offset int64
	At     time.Time
	// Bytes is the size of the key, the value and the headers, without compression.
	Bytes int64
	// IsAborted means that the record's transaction is known to be aborted. Only read_committed consumers omit it.
	IsAborted bool
}
