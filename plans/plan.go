package plans

import (
	"ballast/config"
	"ballast/config/diag"
	"ballast/state"
)

// The format of the plan documents that this build writes. Version is for programs that read
// plans: it changes if a field is removed or gets another meaning. Revision is for ballast itself,
// which applies only plans of its own revision. It changes with the digest or the order of steps.
// Saved plans are encoded again to check their checksum, so a new field needs omitempty, or a new revision.
const (
	Format   = "ballast-plan"
	Version  = 1
	Revision = 1
)

// Plan is the plan document: what `-out` and `-json` write, and the only thing
// that views and apply read.
type Plan struct {
	Format           string            `json:"format"`  // "ballast-plan"
	Version          int               `json:"version"` // 1
	Revision         int               `json:"revision"`
	Tool             string            `json:"tool"`   // "ballast 0.1.0"
	Digest           string            `json:"digest"` // see Digest
	Errored          bool              `json:"errored"`
	Cluster          Cluster           `json:"cluster"`
	Config           ConfigRef         `json:"config"`
	Summary          Summary           `json:"summary"`
	Optimality       Optimality        `json:"optimality"`
	Balance          *Balance          `json:"balance,omitempty"` // nil without a balance block in scope
	Changes          []Change          `json:"changes"`
	Access           []AccessChange    `json:"access,omitempty"`
	Values           []ValueChange     `json:"values,omitempty"` // sorted by entity
	TemporaryMinISRs []TemporaryMinISR `json:"min_isr_holds,omitempty"`
	LogDirMoves      []LogDirMove      `json:"log_dir_moves,omitempty"` // by broker and partition
	InFlight         []InFlight        `json:"in_flight"`
	Brokers          []Broker          `json:"brokers"`
	Takeover         *Takeover         `json:"takeover,omitempty"` // nil if fewer than two brokers are alive
	WhatIf           []state.BrokerID  `json:"what_if,omitempty"`  // brokers that the plan assumes; then it cannot be applied
	Targets          []string          `json:"targets,omitempty"`  // as given with -target
	Scope            Scope             `json:"scope,omitzero"`
	LeftOut          []Address         `json:"left_out,omitempty"` // teams that have all of its errors, and none of its changes
	Outside          Outside           `json:"outside_scope,omitzero"`
	Review           *Review           `json:"review,omitempty"` // nil without -base
	Steps            []Step            `json:"steps"`
	Estimate         Estimate          `json:"estimate"`
	Apply            config.Apply      `json:"apply"`
	Journal          config.Journal    `json:"journal"`
	Diagnostics      []diag.Diagnostic `json:"diagnostics"`
	// IgnoredWarnings has the codes of the warnings that the configuration has removed from Diagnostics, sorted.
	IgnoredWarnings []string    `json:"ignored_warnings,omitempty"`
	Assumptions     Assumptions `json:"bound"`    // what the plan read, for staleness
	Checksum        string      `json:"checksum"` // over the whole document, see codec.go
}

// Cluster is the cluster that the plan was made from.
type Cluster struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	TakenAt string `json:"taken_at"` // RFC 3339, of the snapshot
}

// ConfigRef is the configuration that the plan was made from.
type ConfigRef struct {
	Digest string   `json:"digest"`
	Files  []string `json:"files"`
}

// Optimality compares the work of the plan with the least that any plan needs.
type Optimality struct {
	ReplicaCopies BoundedCount `json:"replica_copies"`
	LeaderMoves   BoundedCount `json:"leader_moves"`
}

// BoundedCount is a planned number and a lower bound of it.
type BoundedCount struct {
	Planned    int `json:"planned"`
	LowerBound int `json:"lower_bound"`
}

// InFlight is a reassignment that already runs.
type InFlight struct {
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	Target    []state.BrokerID `json:"target"`
	Adding    []state.BrokerID `json:"adding"`
	Removing  []state.BrokerID `json:"removing,omitempty"`
	Ours      bool             `json:"ours"`             // the journal shows that ballast started it
	Wanted    bool             `json:"wanted,omitempty"` // it leads to what the plan wants: apply waits for it and submits nothing
	Cause     Address          `json:"cause,omitempty"`  // the declaration that a wanted move serves
}

// Broker is a broker's load before, at the worst moment, and after.
type Broker struct {
	ID       state.BrokerID `json:"id"`
	Rack     string         `json:"rack,omitempty"`
	Site     string         `json:"site,omitempty"`
	Drains   bool           `json:"drains,omitempty"`  // all replicas must leave it
	Cordons  *bool          `json:"cordons,omitempty"` // true: apply cordons it (KIP-1066); false: apply removes the cordon
	Before   Load           `json:"before"`
	Peak     Load           `json:"peak"`
	After    Load           `json:"after"`
	BytesIn  int64          `json:"bytes_in"`
	BytesOut int64          `json:"bytes_out"`
	LogDirs  []LogDir       `json:"log_dirs,omitempty"` // only if it has several, or drains one
}

// Load is what a broker holds. Bytes leaves out replicas of unknown size.
type Load struct {
	Replicas int   `json:"replicas"`
	Leaders  int   `json:"leaders"` // preferred leaders
	Bytes    int64 `json:"bytes"`
	state.Usage
}

// Takeover says how many partitions one broker leads if another fails: at most
// MostLeadersAfter once the plan is applied, and MostLeadersBefore without it.
type Takeover struct {
	MostLeadersAfter  int            `json:"most_leaders_after"`
	MostLeadersBefore int            `json:"most_leaders_before"`
	WorstBroker       state.BrokerID `json:"worst_broker"`        // whose failure leaves another with MostLeadersAfter
	BrokerLoss        *FailureImpact `json:"broker_loss"`         // the worst loss of a broker, once the plan is applied
	RackLoss          *FailureImpact `json:"rack_loss,omitempty"` // the same for racks; nil with fewer than two
	SiteLoss          *FailureImpact `json:"site_loss,omitempty"` // the same for sites; nil with fewer than two
	// TrafficBefore and TrafficAfter are the busiest senders after a failure; nil if a rate is unknown.
	TrafficBefore *state.Failover `json:"traffic_before,omitempty"`
	TrafficAfter  *state.Failover `json:"traffic_after,omitempty"`
}

// FailureImpact is the damage if one broker, rack or site fails.
type FailureImpact struct {
	Broker      *state.BrokerID `json:"broker,omitempty"`
	Rack        string          `json:"rack,omitempty"`
	Site        string          `json:"site,omitempty"`
	Offline     int             `json:"offline"`              // partitions without an in-sync replica
	Partitions  []string        `json:"partitions,omitempty"` // the first of them
	BelowMinISR int             `json:"below_min_isr"`        // other partitions to which producers with acks=all cannot write
}

// Estimate is how long apply takes at the planned throttle. Bytes and Seconds leave out
// partitions of unknown size, and are lower bounds if there are any.
type Estimate struct {
	Bytes            int64           `json:"bytes"`
	Seconds          int64           `json:"seconds"`
	RestoredSeconds  int64           `json:"restored_seconds,omitempty"` // until the replicas of dead brokers are rebuilt
	BottleneckBroker *state.BrokerID `json:"bottleneck_broker,omitempty"`
	WriteRate        int64           `json:"write_bytes_per_second,omitempty"` // the measured writes to the partitions that are copied
	UnknownSizes     int             `json:"unknown_sizes,omitempty"`          // partitions that are copied and whose sizes are not known
}

// Assumptions is the state of the cluster that the plan assumes, but that its changes do not show.
// Stale compares it with the live cluster.
type Assumptions struct {
	Brokers []AssumedBroker `json:"brokers"`
	// Overrides has the configs of each changed topic, by topic and key. It lacks the keys of
	// topicconfig.IsForeignKey, and topics whose configs were unreadable.
	Overrides map[string]map[string]string `json:"overrides"`
	Ignored   map[string][]string          `json:"ignored,omitempty"` // ignore_config, by topic
}

// AssumedBroker is a registered broker with its rack.
type AssumedBroker struct {
	ID   state.BrokerID `json:"id"`
	Rack string         `json:"rack,omitempty"`
}

// Drains returns the addresses of the brokers that the plan empties.
func (p *Plan) Drains() []Address {
	var drains []Address
	for i := range p.Brokers {
		if p.Brokers[i].Drains {
			drains = append(drains, BrokerAddress(p.Brokers[i].ID))
		}
	}
	return drains
}

// Hosted reports whether the plan changes topics in a cluster that places replicas itself.
func (p *Plan) Hosted() bool { return len(p.Changes) > 0 && p.Changes[0].Hosted }
