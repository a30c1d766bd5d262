package consumers

import (
	"ballast/state"
)

// The format and version of the document.
const (
	Format  = "ballast-consumers"
	Version = 1
)

// Document is what the command prints as JSON. Lists are never null, and unknown values are
// left out.
type Document struct {
	Format    string         `json:"format"`  // "ballast-consumers"
	Version   int            `json:"version"` // 1
	Tool      string         `json:"tool"`
	ClusterID string         `json:"cluster_id"`
	Plan      string         `json:"plan,omitempty"` // its digest, or "" without a plan
	Topics    []Topic        `json:"topics"`         // whose number of partitions the plan changes
	Groups    []Group        `json:"groups"`         // by name
	Unread    []state.Unread `json:"unread"`         // brokers whose groups are missing
}

// Topic is a topic whose number of partitions changes. It is 0 if the topic does not exist.
type Topic struct {
	Topic  string `json:"topic"`
	Before int    `json:"before"`
	After  int    `json:"after"`
}

// Group is a group now, and its forecasts.
type Group struct {
	Group        string                 `json:"group"`
	Error        string                 `json:"error,omitempty"` // why it could not be read; there is nothing else then
	Type         state.GroupType        `json:"type,omitempty"`
	ProtocolType string                 `json:"protocol_type,omitempty"`
	State        string                 `json:"state,omitempty"`
	Assignor     string                 `json:"assignor,omitempty"`
	Now          *Spread                `json:"now,omitempty"`
	Members      []state.GroupMember    `json:"members"`
	Unassigned   []state.TopicPartition `json:"unassigned"`     // subscribed partitions that no member has now
	Missing      []string               `json:"missing_topics"` // subscribed topics that do not exist now
	Forecasts    []Forecast             `json:"forecasts"`
	Notes        []string               `json:"notes"`  // limits of the forecasts, or why they are missing
	Advice       []string               `json:"advice"` // what would improve the group
}
