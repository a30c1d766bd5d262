package state

// GroupType is the protocol that coordinates a group. It is "" on brokers before 3.8.
type GroupType string

// These are the group types, with Kafka's names. The members of a classic group assign partitions
// among themselves. In a consumer group, the coordinator assigns them (KIP-848).
const (
	ClassicGroup  GroupType = "classic"
	ConsumerGroup GroupType = "consumer"
	ShareGroup    GroupType = "share"   // KIP-932
	StreamsGroup  GroupType = "streams" // KIP-1071
)

// ConsumerProtocol is the protocol type of consumers. Kafka Connect has "connect".
const ConsumerProtocol = "consumer"

// These group states need special handling. An empty group has no members, but can have offsets.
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
	// Target lists the partitions that the member will have after the rebalance. Only groups of the
	// type ConsumerGroup report it.
	Target []TopicPartition `json:"-"`
	// Malformed is the error from decoding the member's metadata, or "".
	Malformed string `json:"-"`
}
