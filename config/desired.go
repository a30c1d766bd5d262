package config

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ballast/config/diag"
	"ballast/config/specialtopics"
	"ballast/internal/wildcard"
	"ballast/state"
)

// Desired is an evaluated configuration: how the cluster should be. It is plain
// data; topics have the defaults merged in.
type Desired struct {
	Cluster  Cluster  // the one that the files were evaluated for
	Clusters []string `json:"-"` // the labels of all cluster blocks, in the order of Files
	// ClusterIDs has the cluster_id of each label, if there are several, and the files alone decide it.
	ClusterIDs map[string]string `json:"-"`
	Neighbors  Neighbors         `json:"-"`

	Apply      Apply
	Journal    Journal
	Brokers    []Broker      // sorted by id
	Classes    []BrokerClass // sorted by name
	Sites      Sites         `json:",omitempty"`
	Topics     []Topic       // sorted by name
	Absent     []AbsentTopic // sorted by name
	Principals []Principal   // in the order of Files
	Unmanaged  Unmanaged
	Balance    *ClusterBalance // nil without a balance block
	Policies   []Policy        // sorted by name
	Defaults   Topic           // the defaults block as a topic without a name
	Patterns   []Pattern       // the defaults blocks with a name, sorted by name
	Teams      []Team          // sorted by name
	Broken     []string        // names of topics with errors, which plans must not change
	Files      []string        // relative to the directory, with slashes; those of teams come last
	Digest     string          // "sha256:…" over the declared values, but not their files and lines

	IgnoredWarnings IgnoredWarnings `json:",omitempty"`

	AbsentPrincipals []AbsentPrincipal `json:",omitempty"` // sorted by name. Principals and Values grant them nothing
	Values           []ValueBlock      `json:",omitempty"` // sorted by entity
}

// Topic returns the declared topic with a name, or nil.
func (d *Desired) Topic(name string) *Topic {
	i, ok := slices.BinarySearchFunc(d.Topics, name, func(t Topic, name string) int { return strings.Compare(t.Name, name) })
	if !ok {
		return nil
	}
	return &d.Topics[i]
}

// Mentions reports whether the configuration declares a topic, or can do so in the folder of a Broken team.
func (d *Desired) Mentions(name string) bool { return d.Declares(name) || d.IsOfBrokenTeam(name) }

// Declares reports whether a topic is in the configuration, even with errors or as an absent
// topic or the journal.
func (d *Desired) Declares(name string) bool {
	isJournal := name != "" && name == d.Journal.Topic
	isAbsent := slices.ContainsFunc(d.Absent, func(a AbsentTopic) bool { return a.Name == name })
	return d.Topic(name) != nil || slices.Contains(d.Broken, name) || isJournal || isAbsent
}

// Expects reports whether a live topic needs no declaration: it is one of Kafka's own or
// of a neighbor's, or it is in unmanaged.expected.
func (d *Desired) Expects(t *state.Topic) bool {
	return t.Internal || specialtopics.IsKafkasOwn(t.Name) || d.Neighbors.Topics[t.Name] || wildcard.MatchAny(d.Unmanaged.Expected, t.Name)
}

// IsFromDefaults reports whether a topic has an attribute, such as "config.retention.ms", from a defaults block.
func (d *Desired) IsFromDefaults(t *Topic, attribute string) bool {
	at, isDeclared := t.Lines[attribute]
	inPattern := func(p Pattern) bool { return p.Settings.Lines[attribute] == at }
	return isDeclared && (d.Defaults.Lines[attribute] == at || slices.ContainsFunc(d.Patterns, inPattern))
}

// Cluster says how to reach the cluster. Planning from a snapshot does not need it.
type Cluster struct {
	Name           string      // the label of the block
	Bootstrap      []string    // host:port
	ClusterID      string      // "" for any
	PropertiesFile string      // Kafka's client properties, instead of TLS and SASL; "" if none
	TLS            *TLS        // nil: connections are not encrypted
	SASL           *SASL       // nil: connections are not authenticated
	Hosted         bool        `json:",omitempty"` // place_replicas = false: the cluster chooses brokers and leaders
	Broken         bool        // the block has errors, so it must not be used to connect
	Source         diag.Source `json:"-"`
	HostedSource   diag.Source `json:"-"` // the line of place_replicas, if Hosted
}

// TLS says how connections are encrypted. Relative paths are joined to the
// configuration's directory.
type TLS struct {
	CAFile      string // without it and CAPEM: the authorities of this machine
	CAPEM       string
	CertFile    string // without it and CertPEM: no client certificate
	CertPEM     Secret // such texts often have the key, too
	KeyFile     string
	KeyPEM      Secret
	KeyPassword Secret
	ServerName  string                 // expected in the brokers' certificates; "": the host of each address
	Source      diag.Source            `json:"-"`
	Lines       map[string]diag.Source `json:"-"` // where each attribute is declared
}

// At returns where an attribute is declared, or else where the block begins.
func (t *TLS) At(attribute string) diag.Source { return lineOf(t.Lines, attribute, t.Source) }

// The SASL mechanisms of the language.
const (
	SASLPlain       = "PLAIN"
	SASLScram256    = "SCRAM-SHA-256"
	SASLScram512    = "SCRAM-SHA-512"
	SASLOAuthBearer = "OAUTHBEARER"
	SASLMSKIAM      = "AWS_MSK_IAM"
)

// SASL says how ballast authenticates.
type SASL struct {
	Mechanism string
	Username  string // for PLAIN and SCRAM
	Password  Secret
	Token     Secret // for OAUTHBEARER, unless there is a TokenFile
	TokenFile string
	Region    string                 // for AWS_MSK_IAM; "": that of the addresses or the environment
	Source    diag.Source            `json:"-"`
	Lines     map[string]diag.Source `json:"-"` // where each attribute is declared
}

// At returns where an attribute is declared, or else where the block begins.
func (s *SASL) At(attribute string) diag.Source { return lineOf(s.Lines, attribute, s.Source) }

func lineOf(lines map[string]diag.Source, attribute string, otherwise diag.Source) diag.Source {
	if s, ok := lines[attribute]; ok {
		return s
	}
	return otherwise
}

// Secret is a text that is printed and encoded as (sensitive).
type Secret struct{ text string }

const hiddenText = "(sensitive)"

// Reveal returns the text.
func (s Secret) Reveal() string { return s.text }

// Format prints (sensitive) for any verb.
func (s Secret) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, hiddenText) }

// MarshalText encodes (sensitive).
func (s Secret) MarshalText() ([]byte, error) { return []byte(hiddenText), nil }

// Broker is what is declared about one broker.
type Broker struct {
	ID        state.BrokerID
	Drain     bool        // remove all replicas from it
	Undrain   bool        // drain = false is declared: also remove its cordon
	NoLeaders bool        // leaders = false: it keeps its replicas, but leads nothing
	Dead      bool        // it never comes back: replace all of its replicas
	Rack      string      // used if it is down and the metadata lacks its rack; "" if not declared
	Weight    int         // its share of the load, relative to others; 1 if not declared
	Disk      int64       // its capacity in bytes, used if it does not report one; 0 if not declared
	LogDirs   LogDirs     `json:",omitempty"`
	Source    diag.Source `json:"-"`
}

// DeclaredBroker returns the block of a broker, or the defaults if it has none.
func (d *Desired) DeclaredBroker(id state.BrokerID) Broker {
	for _, b := range d.Brokers {
		if b.ID == id {
			return b
		}
	}
	return Broker{ID: id, Weight: 1}
}

// BrokerClass is a named set of brokers: by id, or all in some racks. Both are
// nil if the block has errors.
type BrokerClass struct {
	Name    string
	Brokers []state.BrokerID
	Racks   []string
	Source  diag.Source `json:"-"`
}

// Topic is a declared topic.
type Topic struct {
	Name              string
	Partitions        int // 0: not declared, the live value stays
	ReplicationFactor int // 0: not declared, the live value stays
	Keyed             bool
	AllowDataLoss     bool              // changes can delete records, for instance a shorter retention
	Config            map[string]string // overrides as Kafka's own text, also min.insync.replicas
	IgnoreConfig      []string          // globs of keys that other tools own
	Replicas          Replicas
	Leaders           Leaders
	Source            diag.Source `json:"-"`
	// Lines has where each attribute is declared, here or in defaults:
	// "partitions", "config.retention.ms", "replicas.racks", …
	Lines map[string]diag.Source `json:"-"`
}

// At returns where an attribute is declared, or else where the block begins.
func (t *Topic) At(attribute string) diag.Source { return lineOf(t.Lines, attribute, t.Source) }

// Replicas are the placement rules of a topic. Plans list them under their JSON names.
type Replicas struct {
	Racks      []string                   `json:"racks,omitempty"`   // nil: all
	Brokers    []state.BrokerID           `json:"brokers,omitempty"` // nil: all
	Class      string                     `json:"class,omitempty"`   // "": all
	RackSpread RackSpread                 `json:"rack_spread,omitempty"`
	PerRack    map[string]int             `json:"per_rack,omitempty"` // exact numbers; nil: none, a missing rack: 0
	Pin        map[int32][]state.BrokerID `json:"pin,omitempty"`      // by partition, the preferred leader first
	Balance    Balance                    `json:"balance,omitempty"`
}

// Leaders are the leader preferences of a topic.
type Leaders struct {
	Racks    []string         `json:"racks,omitempty"`    // in order of preference
	Brokers  []state.BrokerID `json:"brokers,omitempty"`  // in order of preference
	Sites    []string         `json:"sites,omitempty"`    // in order of preference
	Required bool             `json:"required,omitempty"` // copy replicas to have leaders there
	Balance  Balance          `json:"balance,omitempty"`
}

// Places returns how many brokers, racks and sites the preference names.
func (l *Leaders) Places() int { return len(l.Brokers) + len(l.Racks) + len(l.Sites) }

// RackSpread is how the replicas of a partition are spread over racks. With sites, all values except
// none also spread them evenly over the sites, and then apply to the racks within each.
type RackSpread string

// The rack spreads. SpreadDefault is even if all live brokers have a rack, and
// none if no broker has one.
const (
	SpreadDefault  RackSpread = ""
	SpreadEven     RackSpread = "even"     // each rack has floor or ceil of RF/racks
	SpreadDistinct RackSpread = "distinct" // at most one per rack
	SpreadKeep     RackSpread = "keep"     // even for new replicas; no replica moves because of its rack
	SpreadNone     RackSpread = "none"
)

// Balance says whether a topic's replicas or leaders are spread evenly. The zero value is keep.
type Balance string

// The balances.
const (
	BalanceKeep  Balance = "keep"
	BalanceTopic Balance = "topic"
)

// AbsentTopic is a topic that must not exist.
type AbsentTopic struct {
	Name             string
	MaxBytes         int64       // do not delete it if it holds more
	AllowRemote      bool        // delete it even if it has data in tiered storage
	AllowUnknownSize bool        `json:",omitempty"` // delete it even if the cluster offers no sizes
	Source           diag.Source `json:"-"`
}

// Unmanaged is the block for topics that nobody declared.
type Unmanaged struct {
	Replicas UnmanagedReplicas
	Exclude  []string    // globs of topics that are never moved
	Expected []string    // globs of topics that applications create; drift and import skip them
	Source   diag.Source `json:"-"`
}

// UnmanagedReplicas says what happens to topics that nobody declared. The zero
// value is keep.
type UnmanagedReplicas string

// The values of unmanaged.replicas.
const (
	UnmanagedKeep  UnmanagedReplicas = "keep"
	UnmanagedDrain UnmanagedReplicas = "drain" // leave draining brokers, nothing else
	UnmanagedPlace UnmanagedReplicas = "place" // follow the defaults block
)

// JournalBackend is where a run records what it does.
type JournalBackend string

// The backends of journals.
const (
	LocalJournal JournalBackend = "local" // a file in the configuration's directory
	KafkaJournal JournalBackend = "kafka" // a topic of the cluster itself
)

// DefaultJournalTopic is the topic of a journal in the cluster.
const DefaultJournalTopic = "ballast-journal"

// Journal is where runs record what they do and hold their lock. A plan has it, so that
// whoever applies the plan takes the same lock.
type Journal struct {
	Backend JournalBackend `json:"backend"`
	Topic   string         `json:"topic,omitempty"` // set for the backend kafka
	Source  diag.Source    `json:"-"`               // zero without a journal block
}

// Apply is how a plan is carried out. The plan document has it under these names, since
// `apply PLAN_FILE` needs it.
type Apply struct {
	Throttle
	ThrottleSide       ThrottleSide `json:"throttle_side"`
	MaxWriteDelay      Seconds      `json:"max_write_delay_seconds"` // by which copies can raise the write delay of a broker; 0 for no limit
	MaxMovesPerBroker  int          `json:"max_moves_per_broker"`    // replicas copied to one broker, and from one broker, at a time
	MaxBatchPartitions int          `json:"max_batch_partitions"`    // partitions that move at a time
	MaxBatchBytes      int64        `json:"max_batch_bytes"`         // bytes copied to one broker, and from one broker, at a time
	DiskHeadroom       float64      `json:"disk_headroom"`           // free space needed, as a multiple of what arrives
	GateTimeout        Seconds      `json:"gate_timeout_seconds"`
	GateSettle         Seconds      `json:"gate_settle_seconds"`
	StallTimeout       Seconds      `json:"stall_timeout_seconds"`
	Elections
	ReclaimFirst bool         `json:"reclaim_first"`
	OnFailedGate OnFailedGate `json:"on_failed_gate"`
}

// Seconds is a duration in the unit of the JSON documents.
type Seconds float64

// Duration returns the same duration in Go's type.
func (s Seconds) Duration() time.Duration { return time.Duration(float64(s) * float64(time.Second)) }

// Throttle is the ceiling for the rate at which one broker copies.
type Throttle struct {
	BytesPerSecond int64 `json:"throttle_bytes_per_second"` // 0 for none
}

// ThrottleSide says whose traffic is throttled.
type ThrottleSide string

// The sides of a throttle.
const (
	FollowerSide ThrottleSide = "follower" // only the replicas that copy
	BothSides    ThrottleSide = "both"     // these, and the leaders that they copy from
)

// Elections limits leader changes, so that they do not disturb all clients at
// once.
type Elections struct {
	Count int     `json:"elections_count"` // partitions at a time
	Every Seconds `json:"elections_every_seconds"`
}

// OnFailedGate says what apply does with a copy that makes no progress for stall_timeout.
type OnFailedGate string

// The values of on_failed_gate.
const (
	StopOnFailedGate   OnFailedGate = "stop"
	CancelOnFailedGate OnFailedGate = "cancel" // cancel moves that make no progress
)

// DefaultApply returns the values of a configuration without an apply block.
func DefaultApply() Apply {
	return Apply{
		Throttle:           Throttle{BytesPerSecond: 50_000_000},
		ThrottleSide:       BothSides,
		MaxWriteDelay:      0.1,
		MaxMovesPerBroker:  5,
		MaxBatchPartitions: 1000,
		MaxBatchBytes:      500_000_000_000,
		DiskHeadroom:       1.2,
		GateTimeout:        30 * 60,
		GateSettle:         10,
		StallTimeout:       15 * 60,
		Elections:          Elections{Count: 50, Every: 10},
		OnFailedGate:       StopOnFailedGate,
	}
}
