package state

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"ballast/internal/lists"
)

// Brokers can disagree on the default of a topic config, because of a dynamic value of their own or because of their
// files. A topic without an override then shows the value of whichever broker has responded.

// BrokerValue is a default of a topic config, with the brokers on which it is in effect.
type BrokerValue struct {
	// Value is "" if the brokers do not show the config, as for log.flush.interval.ms if it is not set.
	Value   string     `json:"value"`
	Brokers []BrokerID `json:"brokers"`
}

// Disagreement returns the brokers' defaults for a topic config, the lowest first. It returns nil if they agree.
// Brokers that are down, or whose configs are unknown, do not count.
func (s *Snapshot) Disagreement(key string) (values []BrokerValue) {
	asked := lists.Filter(s.Brokers, func(b Broker) bool { return b.Alive && b.Config != nil })
	hasOverride, shown := false, 0
	for _, alike := range lists.GroupBy(asked, func(b Broker) string { return b.TopicDefault(key).Value }) {
		v := BrokerValue{Value: alike[0].TopicDefault(key).Value}
		for _, b := range alike {
			v.Brokers = append(v.Brokers, b.ID)
			hasOverride = hasOverride || b.TopicDefault(key).Source == SourceBroker
		}
		if v.Value != "" {
			shown++
		}
		values = append(values, v)
	}
	if len(values) < 2 || (shown < 2 && !hasOverride) {
		return nil
	}
	slices.SortFunc(values, func(a, b BrokerValue) int {
		return cmp.Or(cmp.Compare(magnitude(a.Value), magnitude(b.Value)), cmp.Compare(a.Value, b.Value))
	})
	return values
}

// magnitude orders the values of a config. A negative number means that there is no limit. Text counts as lowest.
func magnitude(value string) float64 {
	n, err := strconv.ParseFloat(value, 64)
	switch {
	case err != nil:
		return -1
	case n < 0:
		return math.Inf(1)
	}
	return n
}

// Inherits reports whether the topic is known to have no value of its own for a config.
func (t *Topic) Inherits(key string) bool {
	return t.Config != nil && t.Config[key].Source != SourceTopic && !t.Config[key].Fixed
}

// WithUniformDefaults returns a snapshot whose topics show the same configs whichever broker has responded. If the
// brokers disagree, an inherited value is the highest, or the lowest for the given keys. The result can be s itself.
//
// It is for reports. To decide whether a change deletes records, use Inheritance.Effective.
func (s *Snapshot) WithUniformDefaults(lowestFor ...string) *Snapshot {
	uniform := map[string]ConfigValue{}
	for _, k := range TopicConfigs {
		if v, isDisputed := s.extremeDefault(k.Name, slices.Contains(lowestFor, k.Name)); isDisputed {
			uniform[k.Name] = v
		}
	}
	if len(uniform) == 0 {
		return s
	}
	out := *s
	out.Topics = slices.Clone(s.Topics)
	for i := range out.Topics {
		t := &out.Topics[i]
		t.Config = maps.Clone(t.Config)
		for key, v := range uniform {
			if t.Inherits(key) {
				t.Config[key] = v
			}
		}
	}
	return &out
}

// extremeDefault returns the lowest or the highest known default of a topic config, if the brokers disagree on it.
func (s *Snapshot) extremeDefault(key string, lowest bool) (v ConfigValue, isDisputed bool) {
	values := lists.Filter(s.Disagreement(key), func(v BrokerValue) bool { return v.Value != "" })
	if len(values) == 0 {
		return ConfigValue{}, false
	}
	if !lowest {
		slices.Reverse(values)
	}
	return s.Broker(values[0].Brokers[0]).TopicDefault(key), true
}

// AssumeHighestMinISR gives the topics that inherit their min ISR the highest one, if the brokers disagree. Any broker
// can become a leader, and then enforces its own value: see MinISROn. It changes the topics' configs in place.
func (s *Snapshot) AssumeHighestMinISR() {
	highest, isDisputed := s.extremeDefault(MinISRConfig, false)
	if !isDisputed {
		return
	}
	for i := range s.Topics {
		t := &s.Topics[i]
		// A broker whose configs are unknown can have shown an even higher value.
		if shown, _ := t.MinISR(); t.Inherits(MinISRConfig) && float64(shown) <= magnitude(highest.Value) {
			t.Config[MinISRConfig] = highest
		}
	}
}

// Fallback returns what a broker would use for a key of BrokerDefaults without its own value: the cluster's default,
// or else the value of its own file, or else Kafka's default.
func (s *Snapshot) Fallback(b *Broker, key string) (value string, known bool) {
	if set := s.Values[BrokerDefaults.Block]; set.IsKnown() {
		if value, isSet := set.Entities[""][key]; isSet {
			return value, true
		}
		if b.Fallbacks[key].Source == SourceCluster { // A plan has removed that default.
			return "", false
		}
	}
	v, known := b.Fallbacks[key]
	return v.Value, known
}

// These broker configs can undo ballast's work. Only the brokers' files set them.
const (
	AutoCreateConfig         = "auto.create.topics.enable"
	DefaultFactorConfig      = "default.replication.factor"
	ControlledShutdownConfig = "controlled.shutdown.enable"
)

// BrokersWith returns the brokers that show a value for a config.
func (s *Snapshot) BrokersWith(key, value string) (ids []BrokerID) {
	for i := range s.Brokers {
		if strings.EqualFold(s.Brokers[i].Config[key].Value, value) {
			ids = append(ids, s.Brokers[i].ID)
		}
	}
	return ids
}
