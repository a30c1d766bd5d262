package state

import (
	"regexp"
	"strings"
)

// GroupConfigs are the dynamic configs of single groups (KIP-848, KIP-932). A group need not exist to have them.
var GroupConfigs = &ValueKind{
	Block:    "group",
	Noun:     "group configs",
	Item:     "group config",
	Names:    regexp.MustCompile(`^[^*]+$`), // Kafka accepts a *, but not as a pattern.
	AnyKey:   groupConfigKey,
	InConfig: true,
	OfTeams:  true,
	OnDemand: true,
	Since:    "4.1", // Kafka 4.0 has some group configs, but cannot list them.
	APIs:     []API{{Key: 74, Name: "ListConfigResources", MinVersion: 1}},
	ToRead:   Permission{Operation: OpDescribeConfigs}, // This lists the groups. Each needs it, too.
	ToWrite:  Permission{Operation: OpAlterConfigs, Group: Wildcard},
}

// These configs decide which records a share group gets, and where those go that it gives up (KIP-1191).
const (
	ShareStartConfig     = "share.auto.offset.reset"
	ShareIsolationConfig = "share.isolation.level"
	DeadLetterConfig     = "errors.deadletterqueue.topic.name"
	// TakesDeadLettersConfig is a config of that topic, and the other two are configs of the brokers.
	TakesDeadLettersConfig   = "errors.deadletterqueue.group.enable"
	DeadLetterPrefixConfig   = "errors.deadletterqueue.topic.name.prefix"
	CreatesDeadLettersConfig = "errors.deadletterqueue.auto.create.topics.enable"
)

// groupConfigName limits the length of a key. Kafka answers no request whose error would repeat a very long one, and
// the configs of other teams can be in the same request.
var groupConfigName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,249}$`)

// groupConfigKey infers a group config's type from its name. Each version of Kafka has added some, and the brokers
// refuse unknown names, so ballast has no list.
func groupConfigKey(name string) *ValueKey {
	switch {
	case !groupConfigName.MatchString(name):
		return nil
	case strings.HasSuffix(name, ".ms"):
		return &ValueKey{Name: name, Type: TypeLong, Unit: Milliseconds}
	case strings.HasSuffix(name, ".enable"):
		return &ValueKey{Name: name, Type: TypeBoolean}
	}
	return &ValueKey{Name: name, Type: TypeString}
}

// GroupEntity returns the entity that has a group's configs.
func GroupEntity(name string) Entity { return Entity{Block: GroupConfigs.Block, Name: name} }

// IsGroup reports whether the entity is a group.
func (e Entity) IsGroup() bool { return e.Block == GroupConfigs.Block }

// TakesDeadLetters reports whether a topic is known to be enabled for the dead letters of share groups. t can be nil.
func (t *Topic) TakesDeadLetters() bool {
	return t != nil && t.Config[TakesDeadLettersConfig].Value == "true"
}

// KeepsDeadLetters reports whether a topic is known to accept every dead letter, also one without a key. t can be nil.
func (t *Topic) KeepsDeadLetters() bool { return t.TakesDeadLetters() && !t.Compacted() }
