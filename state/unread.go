package state

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A read ends in one of three ways: with an answer, with a refusal by the broker (an *Error or
// ErrClosedOnRequest), or with a *NoAnswerError. This file has the last two, and how a snapshot
// records them.

// NoAnswerError says that a broker has neither answered nor refused a request. It says nothing
// about what the cluster has or offers.
type NoAnswerError struct {
	Broker  BrokerID // can be Bootstrap
	Address string   // HOST:PORT, as the broker advertises it
	Cause   Cause
	Err     error // the cause in words, such as "lookup kafka-3: no such host"
	Sent    bool  // the broker may have received the request
}

// Bootstrap is the id of the unknown broker behind a bootstrap address.
const Bootstrap BrokerID = -1

func (e *NoAnswerError) Error() string {
	if e.Broker == Bootstrap {
		return fmt.Sprintf("%s: %v", e.Address, e.Err)
	}
	return fmt.Sprintf("broker %d at %s: %v", e.Broker, e.Address, e.Err)
}

// Unwrap returns the cause in words.
func (e *NoAnswerError) Unwrap() error { return e.Err }

// ErrClosedOnRequest is the refusal of some proxies and hosted clusters, which have no error code.
var ErrClosedOnRequest = errors.New("the broker closes the connection at this request, but answers others")

// Cause says why a read has no result.
type Cause string

// The causes of a refusal.
const (
	CauseUnauthorized Cause = "unauthorized" // a right is missing
	CauseRejected     Cause = "rejected"     // the cluster does not accept this kind of request
	CauseError        Cause = "error"        // any other error code, or an answer that cannot be used
)

// The causes of a missing answer.
const (
	CauseDown        Cause = "down"        // the cluster does not list the broker as alive
	CauseDNS         Cause = "dns"         // its name cannot be resolved
	CauseUnreachable Cause = "unreachable" // connections are refused, or their packets are lost
	CauseHandshake   Cause = "handshake"   // TLS or SASL fails, or the other side is not Kafka
	CauseMisrouted   Cause = "misrouted"   // its address leads to another broker
	CauseSilent      Cause = "silent"      // it accepts connections, and then hangs or closes them
	CauseTimeout     Cause = "timeout"     // this request took too long; the broker may answer others
)

// CauseOf returns the cause of a read's error, or "" for nil.
func CauseOf(err error) Cause {
	isAny := func(kinds ...error) bool {
		return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
	}
	switch noAnswer, ok := errors.AsType[*NoAnswerError](err); {
	case err == nil:
		return ""
	case ok:
		return noAnswer.Cause
	case isAny(kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed),
		errors.As(err, new(*MissingRightError)):
		return CauseUnauthorized
	case isAny(ErrClosedOnRequest, kerr.UnsupportedVersion, kerr.PolicyViolation, kerr.InvalidRequest):
		return CauseRejected
	case isAny(kerr.BrokerNotAvailable):
		return CauseDown
	}
	return CauseError
}

// IsDenial reports whether a broker has said that it does not serve us this request. Asking again
// does not help. Only a denial can make a request count as not offered.
func (c Cause) IsDenial() bool { return c == CauseUnauthorized || c == CauseRejected }

// IsConnectionFailure reports whether a broker that is listed as alive answers no request at all.
func (c Cause) IsConnectionFailure() bool {
	return slices.Contains([]Cause{CauseDNS, CauseUnreachable, CauseHandshake, CauseMisrouted, CauseSilent}, c)
}

// Advice says what to try if a broker does not answer. It is "" for other causes.
func (c Cause) Advice() string {
	const proxy = "or connect through a SOCKS proxy with ALL_PROXY."
	switch c {
	case CauseDNS:
		return "This machine must resolve the names in advertised.listeners. Correct them or the DNS, " + proxy
	case CauseUnreachable:
		return "Check that the broker runs, and that no firewall blocks its address. " +
			"If this machine cannot reach that address, correct advertised.listeners, " + proxy
	case CauseHandshake:
		return "Check that advertised.listeners names a listener with the same TLS and SASL settings as the bootstrap address."
	case CauseMisrouted:
		return "Each broker needs its own address. Correct advertised.listeners or the forwarded ports, " + proxy
	case CauseSilent:
		return "Check the broker's log, and any firewall or load balancer at its address in advertised.listeners."
	case CauseTimeout:
		return "Check the load and the logs of the brokers and controllers, and try again."
	default:
		return ""
	}
}

// Part is a kind of fact about a cluster. Each has a row in parts.
type Part string

// The parts that can be unread.
const (
	PartTopic         Part = "topic"      // whether one topic exists, and its partitions
	PartTopicList     Part = "topic_list" // whether topics exist that ballast cannot see
	PartTopicConfig   Part = "topic_config"
	PartBrokerConfig  Part = "broker_config"
	PartLogDirs       Part = "log_dirs"
	PartReplicas      Part = "replicas" // a broker has replicas of topics that ballast cannot see
	PartReassignments Part = "reassignments"
	PartMetadata      Part = "metadata" // the brokers disagree
	PartFencedBrokers Part = "fenced_brokers"
	PartELR           Part = "elr"
	PartGroups        Part = "groups"
	PartGroupOffsets  Part = "group_offsets"
	PartOffsets       Part = "offsets"
	PartACLs          Part = "acls"
	PartQuorum        Part = "quorum"
	PartValidation    Part = "validation" // whether the brokers would accept some changes
	PartJournal       Part = "journal"
	PartLock          Part = "lock"
	PartPlan          Part = "plan"
)

// partInfo describes a Part.
type partInfo struct {
	noun  string
	of    string // see Part.Of
	needs Right  // Wildcard stands for the topic or group of Unread.Name, if it has one
}

// parts describes each Part, except those of plain values.
var parts = map[Part]partInfo{
	PartTopic:         {"the partitions", "topic", Right{Operation: OpDescribe, Topic: Wildcard}},
	PartTopicList:     {"the list of all topics", "", Right{Operation: OpDescribe, Topic: Wildcard}},
	PartTopicConfig:   {"the configs", "topic", Right{Operation: OpDescribeConfigs, Topic: Wildcard}},
	PartBrokerConfig:  {"the configs", "broker", Right{Operation: OpDescribeConfigs}},
	PartLogDirs:       {"the log dirs", "broker", Right{Operation: OpDescribe}},
	PartReplicas:      {"all replicas", "broker", Right{Operation: OpDescribe, Topic: Wildcard}},
	PartReassignments: {"the moves in progress", "", Right{Operation: OpDescribe}},
	PartMetadata:      {"the current metadata", "broker", Right{}},
	PartFencedBrokers: {"which brokers are down", "", Right{Operation: OpDescribe}},
	PartELR:           {"the eligible leader replicas", "topic", Right{Operation: OpDescribe, Topic: Wildcard}},
	PartGroups:        {"the consumer groups", "broker", Right{Operation: OpDescribe}},
	PartGroupOffsets:  {"the offsets", "group", Right{Operation: OpDescribe, Group: Wildcard}},
	PartOffsets:       {"the offsets", "broker", Right{Operation: OpDescribe, Topic: Wildcard}},
	PartACLs:          {"the ACLs", "", Right{Operation: OpDescribe}},
	PartQuorum:        {"the KRaft quorum", "", Right{Operation: OpDescribe}},
	PartValidation:    {"which changes the brokers accept", "", Right{}},
	PartJournal:       {"the journal", "", Right{}},
	PartLock:          {"the journal's lock", "", Right{}},
	PartPlan:          {"the plan of the unfinished apply", "", Right{}},
}

func (p Part) info() partInfo {
	if kind := p.ValueKind(); kind != nil {
		return partInfo{noun: "the " + kind.Noun, needs: kind.ToRead}
	}
	return parts[p]
}

// ValueKind returns the kind of plain value that the part is, or nil.
func (p Part) ValueKind() *ValueKind { return ValueKindOf(string(p)) }

// Noun completes "cannot read …". A part from a newer version has its own name.
func (p Part) Noun() string { return cmp.Or(p.info().noun, strconv.Quote(string(p))) }

// Of returns what has the part: "topic", "broker", "group", or "" for the cluster.
func (p Part) Of() string { return p.info().of }

// Unread is a part of a cluster that could not be read.
type Unread struct {
	What    Part   `json:"what"`
	Name    string `json:"name"`              // the topic, the group, the broker's id, or "" for the whole cluster
	Reason  string `json:"reason"`            // for people, such as "TOPIC_AUTHORIZATION_FAILED: needs Describe on the topic"
	Cause   Cause  `json:"cause,omitempty"`   // for decisions
	Address string `json:"address,omitempty"` // where the broker did not answer
}

// NewUnread records the error of a read.
func NewUnread(what Part, name string, err error) Unread {
	u := Unread{What: what, Name: name, Reason: err.Error(), Cause: CauseOf(err)}
	if noAnswer, ok := errors.AsType[*NoAnswerError](err); ok {
		u.Reason, u.Address = noAnswer.Error(), noAnswer.Address
	}
	refusal, isRefusal := errors.AsType[*Error](err)
	switch right, isMissing := u.MissingRight(); {
	case isRefusal && isMissing: // the broker's message can be a dump of the request
		u.Reason = fmt.Sprintf("%s: needs %s on the %s", refusal.Name, right.Operation, right.kind())
	case isRefusal && u.Cause == CauseDown && refusal.Message != "":
		u.Reason = refusal.Message
	}
	return u
}

// MissingRight returns the right for lack of which the part is unread, or false.
func (u Unread) MissingRight() (Right, bool) {
	right := u.What.info().needs
	switch u.What.Of() {
	case "topic":
		right.Topic = u.Name
	case "group":
		right.Group = u.Name
	}
	return right, u.Cause == CauseUnauthorized && right.Operation != ""
}

// Broker returns the broker whose part is unread, or false if it is not that of a broker.
func (u Unread) Broker() (BrokerID, bool) {
	id, err := strconv.ParseInt(u.Name, 10, 32)
	return BrokerID(id), err == nil && u.What.Of() == "broker"
}

// UnexpectedUnread returns Unread without the parts of brokers that are down. It is never nil.
func (s *Snapshot) UnexpectedUnread() []Unread {
	return slices.DeleteFunc(append([]Unread{}, s.Unread...), func(u Unread) bool {
		id, ofBroker := u.Broker()
		return ofBroker && s.Broker(id) != nil && !s.Broker(id).Alive
	})
}

// NoBrokerAnswers reports whether all live brokers have failed to answer at their advertised
// addresses. The snapshot then has only what a bootstrap address has returned.
func (s *Snapshot) NoBrokerAnswers() bool {
	answers := func(id BrokerID) bool {
		u, _ := s.FindUnread(PartLogDirs, fmt.Sprint(id))
		return !u.Cause.IsConnectionFailure()
	}
	return len(s.LiveBrokers()) > 0 && !slices.ContainsFunc(s.LiveBrokers(), answers)
}

// AddUnread lists parts as unread, unless they already are.
func (s *Snapshot) AddUnread(list ...Unread) {
	for _, u := range list {
		if _, isListed := s.FindUnread(u.What, u.Name); !isListed {
			s.Unread = append(s.Unread, u)
		}
	}
}

// FindUnread returns the entry with a part and a name, or false.
func (s *Snapshot) FindUnread(what Part, name string) (Unread, bool) {
	for _, u := range s.Unread {
		if u.What == what && u.Name == name {
			return u, true
		}
	}
	return Unread{}, false
}

// IsUnread reports whether one of some parts is unread, of any topic or broker.
func (s *Snapshot) IsUnread(what ...Part) bool {
	return slices.ContainsFunc(s.Unread, func(u Unread) bool { return slices.Contains(what, u.What) })
}
