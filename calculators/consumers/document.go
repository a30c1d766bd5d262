package consumers

import (
	"ballast/state"
)

// These constants identify the JSON document.
const (
	format  = "ballast-consumers"
	version = 1
)

// Document is the result of `ballast consumers`. In JSON, its lists are never null, and unknown values are
// left out.
type Document struct {
	Format    string `json:"format"`
	Version   int    `json:"version"`
	Tool      string `json:"tool"`
	ClusterID string `json:"cluster_id"`
	// ClusterName is the label of the cluster block, or "".
	ClusterName string `json:"-"`
	// Plan is the digest of the plan, or "" if there is no plan.
	Plan string `json:"plan,omitempty"`
	// Topics has the topics whose number of partitions the plan changes.
	Topics []Topic `json:"topics"`
	// Groups is sorted by name.
	Groups []Group `json:"groups"`
	// Unread says why groups can be missing from Groups, such as a broker that did not list them.
	Unread []state.Unread `json:"unread"`
}

// Topic is a topic whose number of partitions changes. Before is 0 for a new topic, and After is 0 for a
// deleted one.
type Topic struct {
	Topic  string `json:"topic"`
	Before int    `json:"before"`
	After  int    `json:"after"`
}

// Group is the present state of a consumer group, with the forecasts for it.
type Group struct {
	Group string `json:"group"`
	// Error says why the group could not be read. If it is set, only the group's name is known.
	Error string `json:"error,omitempty"`
	// Type says how the group is coordinated, such as "classic", or "consumer" for the protocol of KIP-848.
	Type state.GroupType `json:"type,omitempty"`
	// ProtocolType says what the members are, such as "consumer", or "connect" for workers of Kafka Connect.
	ProtocolType string `json:"protocol_type,omitempty"`
	State        string `json:"state,omitempty"`
	Assignor     string `json:"assignor,omitempty"`
	// Now says how evenly the partitions are spread over the members at present. It is nil for a group that no
	// assignor can be predicted for, such as a group without members.
	Now     *Spread             `json:"now,omitempty"`
	Members []state.GroupMember `json:"members"`
	// Unassigned has the partitions of subscribed topics that no member has now.
	Unassigned []state.TopicPartition `json:"unassigned"`
	// Missing has the subscribed topics that do not exist now.
	Missing   []string   `json:"missing_topics"`
	Forecasts []Forecast `json:"forecasts"`
	// Notes explain the limits of the forecasts, or why there are none.
	Notes []string `json:"notes"`
	// Advice says what would improve the group.
	Advice []string `json:"advice"`
}
