package drift

import (
	"ballast/config"
	"ballast/config/diag"
	"ballast/findings"
	"ballast/plans"
	"ballast/state"
)

// Format and Version are in the header of each drift document.
const (
	Format  = "ballast-drift"
	Version = 1
)

// Report is the drift document, as in docs/drift.schema.json.
type Report struct {
	Format      string                `json:"format"`
	Version     int                   `json:"version"`
	Tool        string                `json:"tool"`
	Cluster     plans.Cluster         `json:"cluster"`
	Drifted     bool                  `json:"drifted"`
	Errored     bool                  `json:"errored"`                        // the plan has errors, so differences can be missing
	BrokenTeams []string              `json:"teams_with_errors,omitempty"`    // sorted
	Durable     []Item                `json:"durable"`                        // lasting differences, which apply removes
	Transient   []Item                `json:"transient"`                      // temporary differences, such as a dead broker
	Leftovers   []Item                `json:"leftovers"`                      // settings that maintenance may have left behind; apply keeps them
	Unmanaged   int                   `json:"topics_unmanaged"`               // topics that are not declared
	Undeclared  []UndeclaredTopic     `json:"undeclared,omitempty"`           // those of them that are not expected
	Principals  []UndeclaredPrincipal `json:"undeclared_principals,omitzero"` // nil if the ACLs are unknown
	Pending     []Pending             `json:"pending,omitempty"`              // merged changes that are not applied yet
	Brokers     []Broker              `json:"brokers"`
	Failover    *state.Failover       `json:"failover,omitempty"`    // nil if traffic is unknown
	Diagnostics []diag.Diagnostic     `json:"diagnostics,omitempty"` // the errors
	Warnings    []diag.Diagnostic     `json:"warnings,omitempty"`    // findings and policies; they are not drift
	Unread      []state.Unread        `json:"unread,omitempty"`      // without the parts of brokers that are down

	UnreadWarnings []diag.Diagnostic `json:"-"` // Unread in words, without the parts that are errors

	withLogDirs   []state.Broker // those with several log dirs or a failed one, for metrics
	onlyTeamsFail bool           // all errors belong to teams, and the others are watched
}

// Item is one difference.
type Item struct {
	Kind      Kind            `json:"kind"`
	Topic     string          `json:"topic,omitempty"`
	Team      string          `json:"team,omitempty"`
	Principal string          `json:"principal,omitempty"`
	Address   plans.Address   `json:"address,omitempty"` // of a plain value
	Name      string          `json:"name,omitempty"`    // of the config or the plain value
	Broker    *state.BrokerID `json:"broker,omitempty"`  // set if the item is about one broker
	Count     int             `json:"count"`             // the number of partitions, if the kind is about partitions
	Detail    string          `json:"detail"`
	Fix       string          `json:"fix,omitempty"` // a command that removes it, if a plain apply is not the best one

	causes []plans.Address // for Placement, Order and Value
	acl    state.ACL       // set for ACLMissing and ACLSurplus

	harmful     bool // set for a leftover that counts as drift
	isTemporary bool // of a difference that a plan removes: it does not count as drift
}

// Kind is the kind of a difference.
type Kind string

// Kinds of lasting differences.
const (
	Missing           Kind = "missing" // a declared topic does not exist
	Present           Kind = "present" // a topic exists that is declared absent
	Config            Kind = "config"
	Value             Kind = "value" // a plain value, such as that of a quota
	Partitions        Kind = "partitions"
	ReplicationFactor Kind = "replication_factor"
	Placement         Kind = "placement" // replicas are on other brokers
	Drain             Kind = "drain"     // replicas or leaders must still leave a broker
	Order             Kind = "order"     // another replica is the preferred leader
	Cordon            Kind = "cordon"    // temporary if it is missing, and a leftover if the configuration says nothing about it
)

// Kinds of temporary differences.
const (
	DeadBroker      Kind = "dead_broker"
	Offline         Kind = "offline" // no leader
	UnderMinISR     Kind = "under_min_isr"
	UnderReplicated Kind = "under_replicated"
	Applying        Kind = "applying"   // a running apply removes it
	Unbalanced      Kind = "unbalanced" // the next run of the balance improves it
	InFlight        Kind = "in_flight"
	Leader          Kind = "leader" // not led by the preferred leader
)

// Broker is the load of a broker.
type Broker struct {
	ID       state.BrokerID `json:"id"`
	Rack     string         `json:"rack,omitempty"`
	Alive    bool           `json:"alive"`
	Replicas int            `json:"replicas"`
	Leaders  int            `json:"leaders"`
	Bytes    int64          `json:"bytes"` // without replicas of unknown size
	state.Usage
}

// Make returns the report for a plan and the snapshot and configuration that it was made
// from, see Comparable. The snapshot is nil if nothing could be read; then the report
// only has the errors.
func Make(tool string, p *plans.Plan, s *state.Snapshot, d *config.Desired) *Report {
	r := &Report{
		Format:    Format,
		Version:   Version,
		Tool:      tool,
		Cluster:   p.Cluster,
		Durable:   []Item{},
		Transient: []Item{},
		Leftovers: []Item{},
		Brokers:   []Broker{},
	}
	for _, item := range differencesOf(p) {
		if item.isTemporary {
			r.Transient = append(r.Transient, item)
		} else {
			r.Durable = append(r.Durable, item)
		}
	}
	r.addDiagnostics(p.Diagnostics)
	if s != nil {
		r.Durable = append(r.Durable, unplannable(d, s, p.Scope)...)
		r.addFindings(findings.Diagnose(d, s), s, p.Scope)
		r.Transient = append(r.Transient, imbalance(p)...)
		r.Leftovers = append(r.Leftovers, leftovers(s, d)...)
		r.Unmanaged = countUndeclared(s, d)
		r.Brokers = brokerLoads(s, d)
		r.Failover = s.Failover(s, d.Sites.Of)
		r.addLogDirs(p, s, d)
		r.addUnread(s)
		r.addDeniedValues(d, s)
	}
	r.Drifted = r.hasDrift()
	return r
}

// addDiagnostics adds the errors of a plan, and its warnings about declarations. A warning that
// hides differences is an error.
func (r *Report) addDiagnostics(list []diag.Diagnostic) {
	for _, d := range list {
		switch {
		case d.Code == plans.ValueRefused || d.Code == plans.ValueUnsafe: // its difference is listed
			d.Severity = diag.SeverityWarning
			r.Warnings = append(r.Warnings, d)
		case d.Severity == diag.SeverityError || plans.HidesDifferences(d):
			d.Severity = diag.SeverityError
			r.Diagnostics = append(r.Diagnostics, d)
			r.Errored = true
		case d.Code == "policy" || d.Code == "consent_unused":
			r.Warnings = append(r.Warnings, d)
		}
	}
}

func brokerLoads(s *state.Snapshot, d *config.Desired) []Broker {
	all := s.Loads()
	network := s.NetworkUsage(s)
	brokers := []Broker{}
	for _, b := range s.Brokers {
		load := all[b.ID]
		usage := network[b.ID]
		usage.DiskPercent = b.DiskPercent(load, 0, d.DeclaredBroker(b.ID).Disk)
		brokers = append(brokers, Broker{
			ID:       b.ID,
			Rack:     b.Rack,
			Alive:    b.Alive,
			Replicas: load.Replicas,
			Leaders:  load.Leaders,
			Bytes:    load.Bytes,
			Usage:    usage,
		})
	}
	return brokers
}
