package sandbox

import (
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file has the configs that the sandbox knows, the rules for their values, and the order in
// which a topic inherits them. configs.go responds to the requests.

// brokerConfig describes a config that brokers have and topics do not inherit.
type brokerConfig struct {
	kind state.ConfigType
	// defaultValue applies if the config is set nowhere. It has no meaning if noDefault is true.
	defaultValue string
	noDefault    bool
	// readOnly means that the config cannot be changed while the broker runs.
	readOnly bool
	// perBroker means that the config can be changed for one broker, but not as the cluster's
	// default.
	perBroker bool
}

var (
	// topicConfigs has the topic configs by name.
	topicConfigs = map[string]*state.TopicConfig{}
	// inheritedBy maps a broker config to the topic config that inherits it, such as log.retention.ms to retention.ms.
	inheritedBy = map[string]*state.TopicConfig{}
	// brokerConfigs has, by name, the broker configs that the sandbox has rules for and no topic config inherits.
	brokerConfigs = map[string]brokerConfig{
		state.LeaderRate:          {kind: state.TypeLong, noDefault: true},
		state.FollowerRate:        {kind: state.TypeLong, noDefault: true},
		state.LogDirRate:          {kind: state.TypeLong, noDefault: true},
		state.CordonConfig:        {kind: state.TypeList, perBroker: true},
		"broker.rack":             {kind: state.TypeString, noDefault: true, readOnly: true},
		"node.id":                 {kind: state.TypeInt, noDefault: true, readOnly: true},
		"log.dirs":                {kind: state.TypeList, noDefault: true, readOnly: true},
		"listeners":               {kind: state.TypeList, noDefault: true, perBroker: true},
		"log.retention.hours":     {kind: state.TypeInt, defaultValue: "168", readOnly: true},
		state.TieredStorageConfig: {kind: state.TypeBoolean, noDefault: true, readOnly: true},
		state.SkipTieredConfig:    {kind: state.TypeBoolean, noDefault: true},
		"num.partitions":          {kind: state.TypeInt, defaultValue: "1", readOnly: true},

		state.ProtocolConfig:           {kind: state.TypeString, noDefault: true, readOnly: true},
		state.AutoCreateConfig:         {kind: state.TypeBoolean, noDefault: true, readOnly: true},
		state.DefaultFactorConfig:      {kind: state.TypeInt, noDefault: true, readOnly: true},
		state.ControlledShutdownConfig: {kind: state.TypeBoolean, noDefault: true, readOnly: true},

		"background.threads":                {kind: state.TypeInt, defaultValue: "10"},
		"log.cleaner.threads":               {kind: state.TypeInt, defaultValue: "1"},
		"num.io.threads":                    {kind: state.TypeInt, defaultValue: "8"},
		"num.network.threads":               {kind: state.TypeInt, defaultValue: "3"},
		"num.recovery.threads.per.data.dir": {kind: state.TypeInt, defaultValue: "2"},
		"num.replica.fetchers":              {kind: state.TypeInt, defaultValue: "1"},
	}
)

// showsNoDefault lists the keys of inheritedBy for which a broker shows no default. Kafka takes their default
// from another config. For example, that of log.retention.ms comes from log.retention.hours.
var showsNoDefault = []string{"log.flush.interval.ms", "log.retention.ms", "log.roll.jitter.ms", "log.roll.ms"}

func init() {
	for i := range state.TopicConfigs {
		k := &state.TopicConfigs[i]
		topicConfigs[k.Name] = k
		if k.Broker != "" {
			inheritedBy[k.Broker] = k
		}
	}
}

// typeOf returns the type of a broker config, or "" if the sandbox does not know it. The sandbox knows the
// configs that a broker_defaults block can declare, which include all of inheritedBy. It also knows brokerConfigs.
func typeOf(name string) state.ConfigType {
	if k := state.BrokerDefaults.Key(name); k != nil {
		return k.Type
	}
	return brokerConfigs[name].kind
}

// valueProblem returns what is wrong with the value of a topic config, in Kafka's words, or "".
func valueProblem(k *state.TopicConfig, value string) string {
	if problem := typeProblem(k.Type, value); problem != "" {
		return problem
	}
	if k.Name == state.LeaderList || k.Name == state.FollowerList {
		if _, ok := parseThrottled(value); !ok {
			return "Value must be the literal '*' or a list of replicas in the following format: " +
				"[partitionId]:[brokerId],[partitionId]:[brokerId],..."
		}
	}
	words := []string{strings.TrimSpace(value)}
	valid := k.Valid
	if k.Type == state.TypeList {
		words = splitList(value)
	}
	isUnknownWord := func(w string) bool { return !slices.Contains(valid.Words, w) }
	if valid.Words != nil && slices.ContainsFunc(words, isUnknownWord) {
		return "String must be one of: " + strings.Join(valid.Words, ", ")
	}
	return rangeProblem(valid, value)
}

// rangeProblem returns Kafka's words for a number that is out of bounds, or "". The value must have passed typeProblem.
func rangeProblem(valid state.ValidValues, value string) string {
	if valid.Min == valid.Max {
		return "" // A config without bounds has 0 for both.
	}
	if value == valid.Also {
		return "" // One number outside of the bounds can be valid, such as -1 for compression.gzip.level.
	}
	n, _ := strconv.ParseFloat(strings.TrimSpace(value), 64)
	switch {
	case n < valid.Min:
		return "Value must be at least " + strconv.FormatFloat(valid.Min, 'f', -1, 64)
	case n > valid.Max:
		return "Value must be no more than " + strconv.FormatFloat(valid.Max, 'f', -1, 64)
	}
	return ""
}

func typeProblem(kind state.ConfigType, value string) string {
	value = strings.TrimSpace(value)
	var err error
	switch kind {
	case state.TypeInt:
		_, err = strconv.ParseInt(value, 10, 32)
	case state.TypeLong:
		_, err = strconv.ParseInt(value, 10, 64)
	case state.TypeDouble:
		_, err = strconv.ParseFloat(value, 64)
	case state.TypeBoolean:
		if !strings.EqualFold(value, "true") && !strings.EqualFold(value, "false") {
			return "Expected value to be either true or false"
		}
	case state.TypeString, state.TypeList: // Any text is valid.
	}
	if err != nil {
		return "Not a number of type " + string(kind)
	}
	return ""
}

func splitList(value string) []string {
	if strings.TrimSpace(value) == "" {
		return nil
	}
	out := strings.Split(value, ",")
	for i := range out {
		out[i] = strings.TrimSpace(out[i])
	}
	return out
}

// checkTopicConfig returns Kafka's error for a change of a topic's override, or nil. A nil value
// deletes the override.
func (c *cluster) checkTopicConfig(key string, value *string) error {
	k := topicConfigs[key]
	_, isOnlyInSnapshot := c.otherKeys[key] // The snapshot can have keys that are missing from topicConfigs.
	switch {
	case c.refusesConfig(key, value):
		return refuse(kerr.PolicyViolation, "Config %s cannot be changed in this cluster.", key)
	case value == nil:
		return nil
	case isOnlyInSnapshot: // The sandbox has no rules for such a key.
		return nil
	case k == nil:
		return refuse(kerr.InvalidConfig, "Unknown topic config name: %s", key)
	}
	if problem := valueProblem(k, *value); problem != "" {
		return refuse(kerr.InvalidConfig, "Invalid value %s for configuration %s: %s", *value, key, problem)
	}
	return nil
}

// checkBrokerConfig returns Kafka's error for a change of a dynamic config of one broker or of all
// brokers, or nil. A nil value deletes the config. Like Kafka, the check accepts keys that it does not know.
func checkBrokerConfig(key string, value *string, forAllBrokers bool) error {
	k := brokerConfigs[key]
	switch {
	case key == state.MinISRConfig && !forAllBrokers:
		return refuse(kerr.InvalidConfig, "Broker-level min.insync.replicas cannot be altered while ELR is enabled.")
	case k.readOnly:
		return refuse(kerr.InvalidRequest, "Cannot update these configs dynamically: [%s]", key)
	case k.perBroker && forAllBrokers:
		return refuse(kerr.InvalidRequest,
			"Cannot update these configs at default cluster level, broker id must be specified: [%s]", key)
	case value == nil:
		return nil
	}
	if problem := brokerValueProblem(key, *value); problem != "" {
		return refuse(kerr.InvalidRequest, "Invalid value %s for configuration %s: %s", *value, key, problem)
	}
	return nil
}

// brokerValueProblem returns what is wrong with the value of a broker config, in Kafka's words, or "".
func brokerValueProblem(key, value string) string {
	if topicConfig := inheritedBy[key]; topicConfig != nil {
		return valueProblem(topicConfig, value)
	}
	if problem := typeProblem(typeOf(key), value); problem != "" {
		return problem
	}
	isNegative := strings.HasPrefix(strings.TrimSpace(value), "-")
	if isThrottleRate(key) && isNegative {
		return "Value must be at least 0"
	}
	return ""
}

// isThrottleRate reports whether a broker config limits the bytes per second with which replicas are copied.
func isThrottleRate(key string) bool {
	return key == state.LeaderRate || key == state.FollowerRate || key == state.LogDirRate
}

// setting is a value at one of the places where a config can be set.
type setting struct {
	name, value string
	source      kmsg.ConfigSource
}

// brokerSettings returns the values of a broker config at each place where it is set. The first is
// the effective one. If b is nil, it returns only the cluster-wide values.
func (c *cluster) brokerSettings(b *broker, key string) (out []setting) {
	add := func(values map[string]string, source kmsg.ConfigSource) {
		if v, ok := values[key]; ok {
			out = append(out, setting{name: key, value: v, source: source})
		}
	}
	if b != nil {
		add(b.dynamic, kmsg.ConfigSourceDynamicBrokerConfig)
	}
	add(c.defaults, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
	if b != nil {
		add(b.static, kmsg.ConfigSourceStaticBrokerConfig)
	}
	add(c.static, kmsg.ConfigSourceStaticBrokerConfig)
	if value, exists := shownDefault(key); exists {
		out = append(out, setting{name: key, value: value, source: kmsg.ConfigSourceDefaultConfig})
	}
	return out
}

// shownDefault returns the default that a broker shows for one of its configs, if it shows one.
func shownDefault(key string) (value string, exists bool) {
	if slices.Contains(showsNoDefault, key) {
		return "", false
	}
	if topicConfig := inheritedBy[key]; topicConfig != nil {
		return topicConfig.Default, true
	}
	described, isKnown := brokerConfigs[key]
	return described.defaultValue, isKnown && !described.noDefault
}

// topicSettings returns the values of a topic's config at each place where it is set, as broker b
// shows them. The first is the effective one.
func (c *cluster) topicSettings(t *topic, key string, b *broker) (out []setting) {
	if v, ok := t.overrides[key]; ok {
		out = append(out, setting{name: key, value: v, source: kmsg.ConfigSourceDynamicTopicConfig})
	}
	if k := topicConfigs[key]; k != nil && k.Broker != "" {
		out = append(out, c.brokerSettings(b, k.Broker)...)
	}
	return out
}

// topicValue returns a topic config's effective value and its source. The key must be in topicConfigs. If b is nil,
// the values of single brokers are ignored.
func (c *cluster) topicValue(t *topic, key string, b *broker) (string, kmsg.ConfigSource) {
	if set := c.topicSettings(t, key, b); len(set) > 0 {
		return set[0].value, set[0].source
	}
	// The config is set nowhere, and it inherits from no broker config that shows a default.
	return topicConfigs[key].Default, kmsg.ConfigSourceDefaultConfig
}

// checkCombination returns an error if the topic's configs conflict after the changes. A nil value
// deletes an override.
func (c *cluster) checkCombination(t *topic, changes map[string]*string) error {
	// valueAfter is a state.ConfigLookup. The sandbox knows the value of every config.
	valueAfter := func(key string) (_ string, known bool) {
		value, changed := changes[key]
		switch {
		case !changed:
			current, _ := c.topicValue(t, key, nil)
			return current, true
		case value == nil:
			withoutOverrides := &topic{}
			inherited, _ := c.topicValue(withoutOverrides, key, nil)
			return inherited, true
		}
		return *value, true
	}
	wasTiered := strings.EqualFold(t.overrides[state.RemoteStorage], "true")
	if conflicts := state.ConfigConflicts(valueAfter, wasTiered); len(conflicts) > 0 {
		return refuse(kerr.InvalidConfig, "%s", conflicts[0].Problem)
	}
	return nil
}
