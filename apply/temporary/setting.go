// Package temporary decides what to do with the configs that apply sets during a copy and restores
// afterwards: throttles and min.insync.replicas. It has no I/O and no clock. Package settings carries out
// its decisions.
//
// setting.go has the journal's record of such a setting, and the list of configs that can be temporary.
// machine.go has the decisions, as functions of that record and of what the brokers show. suffix.go marks
// rates that change often, so that one record covers all of their values. ceiling.go recognizes a rate that somebody
// has lowered.
package temporary

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ballast/state"
)

// Key names a config of a broker or a topic.
type Key struct {
	Type state.ResourceType `json:"type"`
	Of   string             `json:"of"`   // This is the topic, the broker's id, or "" for the default of all brokers.
	Name string             `json:"name"` // This is the name of the config.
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

// IsRate reports whether the key is a throttle rate. All temporary configs of brokers are rates.
func (k Key) IsRate() bool { return k.Type == state.BrokerResource }

// Resource returns the broker or topic that has the config.
func (k Key) Resource() state.ConfigResource { return state.ConfigResource{Type: k.Type, Name: k.Of} }

// Broker returns the broker that has the config. It returns false for a topic's config and for the default
// of all brokers.
func (k Key) Broker() (state.BrokerID, bool) {
	if k.Type != state.BrokerResource {
		return 0, false
	}
	id, err := strconv.ParseInt(k.Of, 10, 32)
	return state.BrokerID(id), err == nil
}

// Compare orders the keys of brokers before those of topics. Resources with shorter names come first, which
// sorts broker ids numerically.
func (k Key) Compare(other Key) int {
	return cmp.Or(
		cmp.Compare(other.Type, k.Type), // This is reversed, because BrokerResource is the higher number.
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

// Override returns the value that is set on the key's resource itself, given all effective configs of that
// resource. It returns nil if the value is inherited or not set.
func (k Key) Override(configs map[string]state.ConfigValue) *string {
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
	// TopicID is empty for a broker's config, and on a cluster without topic ids.
	TopicID string `json:"topic_id,omitempty"`
	// Prior is the value that was set on the resource before, or nil if there was none.
	Prior *string `json:"prior"`
	// Inherited is the min ISR that was in effect before, if Prior is nil. A throttle has none.
	Inherited *state.ConfigValue `json:"inherited,omitempty"`
	// Ours lists the last few values that ballast has written, oldest first.
	Ours []string `json:"ours"`
	// Suffix is set for a rate that changes too often to list each value in Ours. Ballast makes such rates end
	// in the same three digits, such as 1999137 for "137", and recognizes them by that. See suffix.go.
	Suffix string `json:"suffix,omitempty"`
	// ShownBy lists brokers that have shown ballast's value. A broker never goes back to older metadata, so if one of
	// them shows Prior, somebody has put that value back. It is empty for a list, and once a restore was sent.
	ShownBy []state.BrokerID `json:"shown_by,omitempty"`
	// Lowered is set if Prior is a ceiling. See ceiling.go.
	Lowered *Lowered `json:"lowered,omitempty"`
	// UnshownSince is set if the restore was sent before brokers had shown ballast's value. It is when Kafka accepted
	// that value, which can still appear on a broker that is behind.
	UnshownSince time.Time `json:"unshown_since,omitzero"`
	// Restored is true once Kafka has accepted the restore of Prior. Brokers may not show it yet.
	// The journal does not store this field with the setting. It derives the field from its record of Kafka's response.
	Restored bool `json:"-"`
}

// Latest returns the last value in Ours, or nil if there is none. If an earlier run kept adjusting the
// rate, the broker can have a newer value, because the journal does not record each adjustment.
func (s Setting) Latest() *string {
	if len(s.Ours) == 0 {
		return nil
	}
	return &s.Ours[len(s.Ours)-1]
}

// IsOfDeletedTopic reports whether the setting belongs to a deleted topic that had the same name as the
// live one. It compares their ids (KIP-516). It returns false if there is no live topic.
func (s Setting) IsOfDeletedTopic(live *state.Topic) bool {
	recorded := &state.Topic{ID: s.TopicID}
	return live != nil && live.HasDifferentID(recorded)
}

// IsOurs reports whether a value is a change by ballast that a restore must undo. So ballast must have written the
// value, and the value must differ from Prior. If ballast has written "1000" and Prior is "1000" too, there is nothing
// to undo. The result is then false, although Ours lists the value.
func (s Setting) IsOurs(value *string) bool {
	return s.hasWritten(value) && !state.SameOverride(value, s.Prior)
}

// hasWritten reports whether a value counts as written by ballast: Ours lists it, or it ends in Suffix.
func (s Setting) hasWritten(value *string) bool {
	return value != nil && (slices.Contains(s.Ours, *value) || s.hasSuffix(*value))
}

// These patterns match the valid values of temporary configs. They are lenient, because Kafka also accepts "+5" as a
// number and "0:1," as a list.
var (
	number      = regexp.MustCompile(`^\+?[0-9]{1,19}$`)
	replicaList = regexp.MustCompile(`^[*0-9:,]*$`)
)

// suffixForm matches a valid Setting.Suffix. NewSuffix never returns one that ends in 0. With a suffix such as "000",
// the round rates of other tools would count as ballast's.
var suffixForm = regexp.MustCompile(`^[0-9]{2}[1-9]$`)

// resourceName matches topic names and broker ids. It must exclude shell syntax, because users paste the
// result of UndoCommand into a shell.
var resourceName = regexp.MustCompile(`^[A-Za-z0-9._-]*$`)

// allowed maps each config that can be temporary to the pattern of its values. An entry applies to every
// broker or every topic, so Validate looks it up by Type and Name alone.
var allowed = map[Key]*regexp.Regexp{
	{Type: state.BrokerResource, Name: state.LeaderRate}:   number,
	{Type: state.BrokerResource, Name: state.FollowerRate}: number,
	{Type: state.BrokerResource, Name: state.LogDirRate}:   number,
	{Type: state.TopicResource, Name: state.LeaderList}:    replicaList,
	{Type: state.TopicResource, Name: state.FollowerList}:  replicaList,
	{Type: state.TopicResource, Name: state.MinISRConfig}:  number,
}

// Validate returns an error for a record that ballast would never write. A run restores whatever the
// journal says, so without this check a forged journal could change any config. Prior is the only value
// that is checked, because a restore writes no other.
func (s Setting) Validate() error {
	form, ok := allowed[Key{Type: s.Type, Name: s.Name}]
	if !ok {
		return fmt.Errorf("it has the config %q, which is not a temporary setting", s.Name)
	}
	if !resourceName.MatchString(s.Of) {
		return fmt.Errorf("it has a setting of %q, which is neither a topic nor a broker", s.Of)
	}
	if s.Suffix != "" && (!s.IsRate() || !suffixForm.MatchString(s.Suffix)) {
		return fmt.Errorf("it has the suffix %q for %s", s.Suffix, s.Name)
	}
	if s.Prior == nil {
		return nil
	}
	withoutSpaces := strings.Join(strings.Fields(*s.Prior), "") // Kafka accepts spaces, as in "0:1, 0:2".
	if !form.MatchString(withoutSpaces) {
		return fmt.Errorf("it has %q for %s", *s.Prior, s.Name)
	}
	return nil
}

// UndoCommand returns the kafka-configs command that restores a topic's min ISR by hand. It is not for throttles.
func (s Setting) UndoCommand() string {
	change := "--delete-config " + s.Name
	if s.Prior != nil {
		change = "--add-config " + s.Name + "=" + strings.TrimSpace(*s.Prior)
	}
	return "kafka-configs --bootstrap-server HOST:PORT --alter --topic " + s.Of + " " + change
}
