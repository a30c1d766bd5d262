package state

// GroupType is the protocol that coordinates a group. It is "" on brokers before 3.8.
type GroupType string

// Group types, in Kafka's words.
const (
	ClassicGroup  GroupType = "classic"  // members assign partitions among themselves
	ConsumerGroup GroupType = "consumer" // the coordinator assigns partitions (KIP-848)
	ShareGroup    GroupType = "share"    // KIP-932
	StreamsGroup  GroupType = "streams"  // KIP-1071
)

// ConsumerProtocol is the protocol type of consumers. Kafka Connect has "connect".
const ConsumerProtocol = "consumer"

// Group states that need special handling, in Kafka's words.
const (
	GroupStable = "Stable"
	GroupEmpty  = "Empty" // no members, but maybe offsets
)

// GroupListing is a group from ListGroups.
type GroupListing struct {
	Name         string
	Type         GroupType
	ProtocolType string // such as ConsumerProtocol; "" if no member ever joined
	State        string // "" on brokers before 2.6
}

// Group is a group with its members.
type Group struct {
	GroupListing
	// Assignor is the partition assignor in use. It is "" if a classic group has
	// no members or is rebalancing.
	Assignor string
	Members  []GroupMember // sorted by id
}

// GroupMember is a member of a group. While a classic group rebalances, and for
// groups that read no topics, only ID, InstanceID, ClientID and Host are known.
type GroupMember struct {
	ID         string           `json:"id"`
	InstanceID string           `json:"instance_id,omitempty"` // set for a static member (KIP-345)
	ClientID   string           `json:"client_id,omitempty"`
	Host       string           `json:"host,omitempty"`
	Rack       string           `json:"rack,omitempty"`    // client.rack, or ""
	Topics     []string         `json:"topics"`            // subscribed topics, sorted; they may not exist
	Pattern    string           `json:"pattern,omitempty"` // subscribed pattern that the coordinator resolves (KIP-848)
	Assigned   []TopicPartition `json:"assigned"`          // current partitions, sorted
	Target     []TopicPartition `json:"-"`                 // in a consumer group: partitions after the rebalance
	Malformed  string           `json:"-"`                 // error from decoding the member's metadata, or ""
}
