package plans

import (
	"cmp"
	"slices"

	"ballast/config/diag"
	"ballast/state"
)

// Action is what happens to a topic.
type Action string

// The actions.
const (
	Create Action = "create"
	Update Action = "update"
	Delete Action = "delete"
)

// Change has all changes to one topic.
type Change struct {
	Topic             string         `json:"topic"`
	TopicID           string         `json:"topic_id,omitempty"` // the existing topic's id; "" if it is unknown
	Action            Action         `json:"action"`
	Source            *diag.Source   `json:"source,omitempty"`
	Partitions        *BeforeAfter   `json:"partitions,omitempty"`
	ReplicationFactor *BeforeAfter   `json:"replication_factor,omitempty"`
	Config            []ConfigChange `json:"config,omitempty"`
	Assignments       []Assignment   `json:"assignments,omitempty"`
	MaxBytes          *int64         `json:"max_bytes,omitempty"`    // set for a deletion: the largest size to delete
	HeldBytes         int64          `json:"held_bytes,omitempty"`   // set for a deletion: the topic's present size
	AllowRemote       bool           `json:"allow_remote,omitempty"` // set for a deletion: also if part of it is in tiered storage
	Risks             []Risk         `json:"risks,omitempty"`
	// Hosted means that the cluster places the replicas (place_replicas = false). The change then
	// has only numbers of partitions and replicas, and no Assignments.
	Hosted bool `json:"hosted,omitempty"`

	// AllowUnknownSize is the consent to a deletion in a cluster that offers no sizes.
	AllowUnknownSize bool `json:"allow_unknown_size,omitempty"`

	// Rules are the declared placement rules, as HCL attributes
	// with JSON values: "replicas.racks": `["r1","r2"]`.
	Rules map[string]string `json:"rules,omitempty"`
	// AllowDataLoss is the consent of the topic's block to the records that Config
	// deletes. It is false if Config deletes none.
	AllowDataLoss bool `json:"allow_data_loss,omitempty"`
}

// HostedAdvice is for a cluster that does not let ballast choose brokers.
const HostedAdvice = "If the cluster places replicas itself, set place_replicas = false in the cluster block"

// BeforeAfter is a count that changes.
type BeforeAfter struct {
	Before int `json:"before"`
	After  int `json:"after"`
}

// ConfigChange is one override that is set, changed or reset. Before and After are effective
// values, so a reset has the inherited value as After. They are nil if they are unknown.
type ConfigChange struct {
	Name         string             `json:"name"`
	Before       *string            `json:"before"`
	BeforeSource state.ConfigSource `json:"before_source,omitempty"`
	After        *string            `json:"after"`
	AfterSource  state.ConfigSource `json:"after_source,omitempty"`
	Pins         bool               `json:"pins,omitempty"`      // the override equals the inherited value
	Loss         RecordLoss         `json:"loss,omitempty"`      // the records that it deletes
	DataLoss     string             `json:"data_loss,omitempty"` // Loss in words, only for readers
}

// SetLoss sets the records that the change deletes.
func (c *ConfigChange) SetLoss(loss RecordLoss) { c.Loss, c.DataLoss = loss, loss.String() }

// LosesData reports whether the change deletes records.
func (c *ConfigChange) LosesData() bool { return len(c.Loss) > 0 }

// Reason says why an assignment changes.
type Reason string

// The reasons.
const (
	ReasonNew               Reason = "new"
	ReasonReplicationFactor Reason = "replication_factor"
	ReasonRack              Reason = "rack"
	ReasonSite              Reason = "site"
	ReasonBrokerSet         Reason = "broker_set"
	ReasonDrain             Reason = "drain"
	ReasonBalance           Reason = "balance"
	ReasonLeader            Reason = "leader"
	ReasonFailover          Reason = "failover" // only followers are reordered, for an even load after a failure
	ReasonPin               Reason = "pin"
	ReasonInFlight          Reason = "in_flight" // a move has to end before this one
)

// Assignment is one partition that changes. Before is empty for a new partition. For one that
// is already moving, Before is the target of that move.
type Assignment struct {
	Partition    int32             `json:"partition"`
	Before       []state.BrokerID  `json:"before"`
	After        []state.BrokerID  `json:"after"`
	LeaderBefore state.BrokerID    `json:"leader_before"`      // the live leader; -1 if there is none, or the partition is new
	LeaderAfter  state.BrokerID    `json:"leader_after"`       // the first of After that is alive
	Bytes        *int64            `json:"bytes,omitempty"`    // the bytes of all its copies together; nil if unknown
	LogDirs      state.ReplicaDirs `json:"log_dirs,omitempty"` // the log dirs of new replicas; apply takes others if these have no room
	Reasons      []Reason          `json:"reasons"`
	// Causes has one address for each copy that is charged to a broker or to the balance.
	// All other copies are charged to the topic. Without copies it has at most one address.
	Causes []Address `json:"causes,omitempty"`
}

// Risk is something that a reviewer should know about a change.
type Risk struct {
	Code     string        `json:"code"`
	Severity diag.Severity `json:"severity"`
	Message  string        `json:"message"`
	Ignored  bool          `json:"ignored,omitempty"` // the configuration turns it off, so only policies see it
}

// Changed returns the change of a config by name, or nil.
func (c *Change) Changed(key string) *ConfigChange {
	for i := range c.Config {
		if c.Config[i].Name == key {
			return &c.Config[i]
		}
	}
	return nil
}

// Assignment returns the assignment of a partition, or nil.
func (c *Change) Assignment(partition int32) *Assignment {
	at, found := slices.BinarySearchFunc(c.Assignments, partition, func(a Assignment, id int32) int { return cmp.Compare(a.Partition, id) })
	if !found {
		return nil
	}
	return &c.Assignments[at]
}

// Copies returns how many replicas are copied. A new partition copies none.
func (a *Assignment) Copies() int {
	if len(a.Before) == 0 {
		return 0
	}
	return state.CountWithout(a.After, a.Before)
}

// CopySize returns the size of one of the copies. It is unknown if there are none.
func (a *Assignment) CopySize() state.Size {
	if a.Bytes == nil || a.Copies() == 0 {
		return state.Size{}
	}
	return state.KnownSize(*a.Bytes / int64(a.Copies()))
}

// ChargedTo returns one address for each copy of an assignment of a topic. Without copies,
// it returns the one address that causes the change.
func (a *Assignment) ChargedTo(topic string) []Address {
	return a.chargedTo(TopicAddress(topic))
}

func (a *Assignment) chargedTo(topic Address) []Address {
	causes := slices.Repeat([]Address{topic}, max(1, a.Copies(), len(a.Causes)))
	copy(causes, a.Causes)
	return causes
}
