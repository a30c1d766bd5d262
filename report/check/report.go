// Package check decides whether a cluster is healthy, and whether it stays so if some
// brokers stop. It works on one observation and does no I/O.
//
// Read Make in check.go first. report.go has the document.
package check

import (
	"slices"
	"time"

	"ballast/config/diag"
	"ballast/findings"
	"ballast/state"
)

// Format and Version are in the header of each check document.
const (
	Format  = "ballast-check"
	Version = 1
)

// Report is the check document, as in docs/check.schema.json. Only Findings can be nil.
type Report struct {
	Format    string           `json:"format"`
	Version   int              `json:"version"`
	Tool      string           `json:"tool"`
	ClusterID string           `json:"cluster_id"`
	TakenAt   time.Time        `json:"taken_at"`
	OK        bool             `json:"ok"`       // Reasons is empty
	Without   []state.BrokerID `json:"without"`  // the nodes that would stop
	Reasons   []Finding        `json:"reasons"`  // why the check fails
	Warnings  []Finding        `json:"warnings"` // these do not fail it
	// Findings are those of package findings that the reasons do not cover. They do not fail it.
	Findings []diag.Diagnostic `json:"findings,omitempty"`
	Leaders  []LeaderChange    `json:"leaders"`           // the brokers that would lead more partitions
	Busiest  *state.Peak       `json:"busiest,omitempty"` // after the stop; nil if traffic is unknown, or nothing stops
	Unread   []state.Unread    `json:"unread,omitempty"`  // without the parts of brokers that are down; Reasons and Warnings have them in words
}

// Finding is one result of a check.
type Finding struct {
	Code       Code                   `json:"code"`
	Summary    string                 `json:"summary"`
	Detail     string                 `json:"detail,omitempty"` // ends with what to do
	Brokers    []state.BrokerID       `json:"brokers,omitempty"`
	Partitions []state.TopicPartition `json:"partitions,omitempty"`
}

// Code is the kind of a Finding.
type Code string

// The kinds of findings.
const (
	BrokerDown         Code = "broker_down"
	BrokerEmpty        Code = findings.BrokerEmpty // down, and without replicas; only a warning
	BrokerSilent       Code = "broker_silent"      // listed as alive, but it does not answer
	QuorumLost         Code = "quorum_lost"
	Unknown            Code = "unknown"
	NotOffered         Code = "not_offered" // what the cluster never shows; a reason only if the answer depends on it
	Offline            Code = "offline"
	UnderMinISR        Code = "under_min_isr"
	WouldBeOffline     Code = "would_be_offline"
	WouldBeUnderMinISR Code = "would_be_under_min_isr"
	Lagging            Code = "lagging"
	CannotSurvive      Code = "cannot_survive"   // not even with all replicas in sync
	TooFewReplicas     Code = "too_few_replicas" // fewer than min.insync.replicas, before Kafka 3.7
	Accepted           Code = "accepted"         // cannot survive, but its topic is accepted
)

// LeaderChange is how many partitions a broker leads before and after others stop.
type LeaderChange struct {
	Broker state.BrokerID `json:"broker"`
	Rack   string         `json:"rack,omitempty"`
	Before int            `json:"before"`
	After  int            `json:"after"`

	// OutBefore and OutAfter are the bytes per second that it sends; nil if traffic is unknown.
	OutBefore *int64 `json:"network_out_before_bytes_per_second,omitempty"`
	OutAfter  *int64 `json:"network_out_after_bytes_per_second,omitempty"`
}

// FailsPermanently reports whether the check fails for a reason that waiting cannot remove.
func (r *Report) FailsPermanently() bool {
	return slices.ContainsFunc(r.Reasons, func(f Finding) bool {
		return f.Code == CannotSurvive || f.Code == TooFewReplicas || f.Code == NotOffered
	})
}
