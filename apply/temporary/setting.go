// Package temporary decides what to do with configs that apply sets for the time of a copy
// and then restores: throttles, and min.insync.replicas. It has no I/O and no clock.
//
// setting.go has the record of such a setting, and the few configs that it can be about.
// machine.go has the decisions, as functions of that record and of what brokers show.
// suffix.go marks steered rates, so that one record stands for all of their values.
package temporary

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ballast/state"
)

// Key names a config of a broker or a topic.
type Key struct {
	Type state.ResourceType `json:"type"`
	Of   string             `json:"of"`   // the topic, the broker's id, or "" for the default of all brokers
	Name string             `json:"name"` // the config's name
}

// BrokerKey names a config of a broker.
func BrokerKey(id state.BrokerID, name string) Key {
	return Key{Type: state.BrokerResource, Of: strconv.Itoa(int(id)), Name: name}
}

// TopicKey names a config of a topic.
func TopicKey(topic, name string) Key { return Key{Type: state.TopicResource, Of: topic, Name: name} }

// MinISRKey names the min.insync.replicas of a topic.
func MinISRKey(topic string) Key { return TopicKey(topic, state.MinISRConfig) }

// LogDirRateKey names the throttle of the moves between a broker's log dirs.
func LogDirRateKey(id state.BrokerID) Key { return BrokerKey(id, state.LogDirRate) }

// IsMinISR reports whether the key is min.insync.replicas. All other keys are throttles.
func (k Key) IsMinISR() bool { return k.Name == state.MinISRConfig }

// Resource returns the broker or topic that has the config.
func (k Key) Resource() state.ConfigResource { return state.ConfigResource{Type: k.Type, Name: k.Of} }

// Broker returns the broker that has the config, or false if it is not of a single broker.
func (k Key) Broker() (state.BrokerID, bool) {
	if k.Type != state.BrokerResource {
		return 0, false
	}
	id, err := strconv.ParseInt(k.Of, 10, 32)
	return state.BrokerID(id), err == nil
}

// Compare orders keys: those of brokers first, then by id or name.
func (k Key) Compare(other Key) int {
	return cmp.Or(
		cmp.Compare(other.Type, k.Type),
		cmp.Compare(len(k.Of), len(other.Of)),
		cmp.Compare(k.Of, other.Of),
		cmp.Compare(k.Name, other.Name),
	)
}

// String returns words such as `min.insync.replicas of topic "orders"`.
func (k Key) String() string {
	switch {
	case k.Type == state.TopicResource:
		return fmt.Sprintf("%s of topic %q", k.Name, k.Of)
	case k.Of == "":
		return k.Name + " of all brokers (the cluster's default)"
	}
	return k.Name + " of broker " + k.Of
}

// OwnValue returns the value that is set on the key's resource itself, among that
// resource's effective configs. It returns nil if the value is inherited or not set.
func (k Key) OwnValue(configs map[string]state.ConfigValue) *string {
	own := state.SourceBroker
	if k.Type == state.TopicResource {
		own = state.SourceTopic
	} else if k.Of == "" {
		own = state.SourceCluster
	}
	if v, ok := configs[k.Name]; ok && v.Source == own {
		return &v.Value
	}
	return nil
}

// Setting is the journal's record of a config that ballast has changed and must restore.
type Setting struct {
	Key
	TopicID   string             `json:"topic_id,omitempty"`  // "" for a broker, and on a cluster without ids
	Prior     *string            `json:"prior"`               // the resource's own value before; nil if it had none
	Inherited *state.ConfigValue `json:"inherited,omitempty"` // the min ISR that was in effect, if Prior is nil
	Ours      []string           `json:"ours"`                // the last values that ballast has written, oldest first
	Suffix    string             `json:"suffix,omitempty"`    // set for a steered rate: values that end in these digits are ours, too
	Restored  bool               `json:"-"`                   // Kafka has accepted Prior again, but may not show it yet
}

// Latest returns the value that ballast wrote last, or nil. If an earlier run has steered the rate, its
// broker can have a newer one.
func (s Setting) Latest() *string {
	if len(s.Ours) == 0 {
		return nil
	}
	return &s.Ours[len(s.Ours)-1]
}

// IsOfEarlier reports whether the setting belongs to a deleted topic with the name of a live one,
// by their ids (KIP-516). The live topic can be nil.
func (s Setting) IsOfEarlier(live *state.Topic) bool {
	return live != nil && live.HasDifferentID(&state.Topic{ID: s.TopicID})
}

// IsOurs reports whether ballast has written a value in place of the prior one.
func (s Setting) IsOurs(value *string) bool {
	return s.hasWritten(value) && !state.SameOverride(value, s.Prior)
}

func (s Setting) hasWritten(value *string) bool {
	return value != nil && (slices.Contains(s.Ours, *value) || s.hasSuffix(*value))
}

// The forms of values. Kafka also accepts "+5" and "0:1,".
var (
	number      = regexp.MustCompile(`^\+?[0-9]{1,19}$`)
	suffixForm  = regexp.MustCompile(`^[0-9]{2}[1-9]$`)
	replicaList = regexp.MustCompile(`^[*0-9:,]*$`)
)

// resourceName matches topics and broker ids. People paste it into a shell with UndoCommand.
var resourceName = regexp.MustCompile(`^[A-Za-z0-9._-]*$`)

// allowed has the only configs that can be temporary, without the resource's name.
var allowed = map[Key]*regexp.Regexp{
	{Type: state.BrokerResource, Name: state.LeaderRate}:   number,
	{Type: state.BrokerResource, Name: state.FollowerRate}: number,
	{Type: state.BrokerResource, Name: state.LogDirRate}:   number,
	{Type: state.TopicResource, Name: state.LeaderList}:    replicaList,
	{Type: state.TopicResource, Name: state.FollowerList}:  replicaList,
	{Type: state.TopicResource, Name: state.MinISRConfig}:  number,
}

// Validate returns an error for a record that no run writes. A run restores what the
// journal says, so a forged journal could otherwise change any config.
func (s Setting) Validate() error {
	form, ok := allowed[Key{Type: s.Type, Name: s.Name}]
	if !ok {
		return fmt.Errorf("it has the config %q, which is not a temporary setting", s.Name)
	}
	if !resourceName.MatchString(s.Of) {
		return fmt.Errorf("it has a setting of %q, which is neither a topic nor a broker", s.Of)
	}
	if s.Suffix != "" && (s.Type != state.BrokerResource || !suffixForm.MatchString(s.Suffix)) {
		return fmt.Errorf("it has the suffix %q for %s", s.Suffix, s.Name)
	}
	if s.Prior != nil && !form.MatchString(strings.Join(strings.Fields(*s.Prior), "")) {
		return fmt.Errorf("it has %q for %s", *s.Prior, s.Name)
	}
	return nil
}

// UndoCommand returns the command with which a person restores the setting of a topic.
func (s Setting) UndoCommand() string {
	change := "--delete-config " + s.Name
	if s.Prior != nil {
		change = "--add-config " + s.Name + "=" + strings.TrimSpace(*s.Prior)
	}
	return "kafka-configs --bootstrap-server HOST:PORT --alter --topic " + s.Of + " " + change
}
