package sandbox

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file answers DescribeConfigs and IncrementalAlterConfigs. config_keys.go has the known
// configs and the rules for their values.

type (
	configEntry  = kmsg.DescribeConfigsResponseResourceConfig
	configChange = kmsg.IncrementalAlterConfigsRequestResourceConfig
)

func describeConfigs(c *call, req *kmsg.DescribeConfigsRequest, resp *kmsg.DescribeConfigsResponse) {
	shown := c.asShown() // A broker that lags shows an earlier state.
	for i := range req.Resources {
		r := &req.Resources[i]
		out := &resp.Resources[i]
		entries, err := shown.configsOf(r.ResourceType, r.ResourceName, r.ConfigNames)
		out.ErrorCode, out.ErrorMessage = encodeError(err)
		for _, e := range c.visible(r, entries) {
			if r.ConfigNames == nil || slices.Contains(r.ConfigNames, e.Name) {
				if !req.IncludeSynonyms {
					e.ConfigSynonyms = nil
				}
				out.Configs = append(out.Configs, e)
			}
		}
	}
}

// configsOf returns the configs of a resource, as the broker that received the request shows them.
// If keys is nil, it returns all configs. Otherwise keys only saves work: the caller must still filter the result.
func (c *call) configsOf(kind kmsg.ConfigResourceType, name string, keys []string) ([]configEntry, error) {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		if problem := nameProblem(name); problem != "" {
			return nil, refuse(kerr.InvalidTopicException, "Topic name is invalid: %s", problem)
		}
		t := c.topics[name]
		if t == nil {
			return nil, refuse(kerr.UnknownTopicOrPartition, "")
		}
		if t.denied {
			return nil, refuse(kerr.TopicAuthorizationFailed, "Topic authorization failed.")
		}
		return c.topicEntries(t, keys), nil
	case kmsg.ConfigResourceTypeBroker:
		if name == "" { // the defaults for all brokers
			return c.defaultEntries(), c.valuesError(state.BrokerDefaults)
		}
		if err := c.checkOwnID(name, "Unexpected broker id, expected %d or empty string, but received %s"); err != nil {
			return nil, err
		}
		return c.brokerEntries(keys), nil
	case kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigResourceTypeGroupConfig:
		return nil, nil
	}
	return nil, refuse(kerr.InvalidRequest, "Unsupported resource type: %d", kind)
}

// checkOwnID returns an error if a resource's name is not the id of the broker that received the request. The error's
// format takes the broker's id and the name.
func (c *call) checkOwnID(name, format string) error {
	id, err := strconv.ParseInt(name, 10, 32)
	if err != nil {
		return refuse(kerr.InvalidRequest, "Node id must be an integer, but it is: %s", name)
	}
	if int32(id) != c.broker.id {
		return refuse(kerr.InvalidRequest, format, c.broker.id, name)
	}
	return nil
}

func (c *call) topicEntries(t *topic, keys []string) []configEntry {
	out := make([]configEntry, 0, cmp.Or(len(keys), len(state.TopicConfigs)))
	for i := range state.TopicConfigs {
		k := &state.TopicConfigs[i]
		isAsked := keys == nil || slices.Contains(keys, k.Name)
		if !isAsked || c.lacksConfig(k.Name) {
			continue
		}
		e := entry(k.Name, k.Type, c.topicSettings(t, k.Name, c.broker))
		if e.Value == nil {
			e.Value = &k.Default
		}
		out = append(out, e)
	}
	// The initial snapshot can have topic configs that are not in state.TopicConfigs.
	for _, key := range slices.Sorted(maps.Keys(c.otherKeys)) {
		byDefault := setting{name: key, value: c.otherKeys[key], source: kmsg.ConfigSourceDefaultConfig}
		out = append(out, entry(key, state.TypeString, append(c.topicSettings(t, key, c.broker), byDefault)))
	}
	return out
}

// brokerEntries returns those configs of the receiving broker that have a value. Like Kafka, it
// lists keys that it does not know, but hides their values.
func (c *call) brokerEntries(keys []string) (out []configEntry) {
	if keys == nil {
		keys = slices.Collect(maps.Keys(inheritedBy))
		keys = slices.AppendSeq(keys, maps.Keys(brokerConfigs))
		for _, values := range []map[string]string{c.broker.dynamic, c.defaults, c.broker.static, c.cluster.static} {
			keys = slices.AppendSeq(keys, maps.Keys(values))
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(keys))) {
		if set := c.brokerSettings(c.broker, name); len(set) > 0 {
			out = append(out, brokerEntry(name, set))
		}
	}
	return out
}

// defaultEntries returns the cluster-wide dynamic defaults.
func (c *call) defaultEntries() (out []configEntry) {
	for _, name := range slices.Sorted(maps.Keys(c.defaults)) {
		byDefault := setting{name: name, value: c.defaults[name], source: kmsg.ConfigSourceDynamicDefaultBrokerConfig}
		out = append(out, brokerEntry(name, []setting{byDefault}))
	}
	return out
}

func brokerEntry(name string, set []setting) configEntry {
	kind := typeOf(name)
	e := entry(name, kind, set)
	isUnknown := kind == ""
	e.ReadOnly = isUnknown || brokerConfigs[name].readOnly
	if isUnknown {
		e.IsSensitive = true
		e.Value = nil
		e.ConfigSynonyms = nil
	}
	return e
}

// entry describes a config for a response. The argument set has the config's value at each place
// where it is set, the effective one first.
func entry(name string, kind state.ConfigType, set []setting) configEntry {
	e := kmsg.NewDescribeConfigsResponseResourceConfig()
	e.Name = name
	e.Source = kmsg.ConfigSourceDefaultConfig
	e.ConfigType, _ = kmsg.ParseConfigType(string(kind))
	for _, s := range set {
		e.ConfigSynonyms = append(e.ConfigSynonyms, kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
			Name:   s.name,
			Value:  &s.value,
			Source: s.source,
		})
	}
	if len(set) > 0 {
		e.Value = &set[0].value
		e.Source = set[0].source
	}
	e.IsDefault = e.Source == kmsg.ConfigSourceDefaultConfig
	return e
}

func alterConfigs(c *call, req *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse) {
	for i := range req.Resources {
		err := c.alter(&req.Resources[i], req.ValidateOnly)
		resp.Resources[i].ErrorCode, resp.Resources[i].ErrorMessage = encodeError(err)
	}
}

// alter applies the changes to one resource. It applies all of them or none.
func (c *call) alter(r *kmsg.IncrementalAlterConfigsRequestResource, validateOnly bool) error {
	if err := checkDuplicatesAndNulls(r); err != nil {
		return err
	}
	t, overrides, err := c.overridesOf(r)
	if err != nil {
		return err
	}
	next := map[string]*string{} // A nil value deletes the override.
	for _, change := range r.Configs {
		value, err := c.checkedValue(r, t, change, overrides[change.Name])
		if err != nil {
			return err
		}
		if c.drops(change.Name) {
			// Simulate a cluster that reports success, but does not store the config.
			if !validateOnly {
				c.lastFault = c.now
			}
			continue
		}
		next[change.Name] = value
	}
	if t != nil {
		if err := c.checkCombination(t, next); err != nil {
			return err
		}
	}
	if validateOnly {
		return nil
	}
	c.saveCatalog() // Brokers that lag keep showing the state before this change.
	for name, value := range next {
		c.saveOldConfig(r.ResourceType, r.ResourceName, name)
		if value == nil {
			delete(overrides, name)
		} else {
			overrides[name] = *value
		}
	}
	if t != nil {
		t.configsChanged(next)
	}
	c.ratesStale = true
	return nil
}

// checkedValue returns the value of a config after a change, or nil if it is deleted. t is nil
// if the resource is not a topic. The argument override is the value now set on the resource, or "".
func (c *call) checkedValue(
	r *kmsg.IncrementalAlterConfigsRequestResource, t *topic, change configChange, override string,
) (*string, error) {
	// APPEND and SUBTRACT need the config's type, and a list to start from. A broker config starts from its override.
	// A topic config starts from its effective value, even if that is inherited.
	var kind state.ConfigType
	var base string
	isKnownTopicConfig := t != nil && topicConfigs[change.Name] != nil
	if isKnownTopicConfig {
		kind = topicConfigs[change.Name].Type
		base, _ = c.topicValue(t, change.Name, nil)
	} else {
		kind, base = typeOf(change.Name), override
	}
	value, err := altered(change, base, kind)
	switch {
	case err != nil:
		return nil, err
	case t != nil:
		return value, c.checkTopicConfig(change.Name, value)
	}
	forAllBrokers := r.ResourceName == ""
	return value, checkBrokerConfig(change.Name, value, forAllBrokers)
}

// overridesOf returns the configs that are set on a resource itself. If the resource is a topic, it
// also returns the topic.
func (c *call) overridesOf(r *kmsg.IncrementalAlterConfigsRequestResource) (*topic, map[string]string, error) {
	switch {
	case r.ResourceType == kmsg.ConfigResourceTypeTopic:
		t := c.topics[r.ResourceName]
		if t == nil {
			return nil, nil, refuse(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", r.ResourceName)
		}
		return t, t.overrides, nil
	case r.ResourceType != kmsg.ConfigResourceTypeBroker:
		return nil, nil, refuse(kerr.InvalidRequest, "Unsupported resource type: %d", r.ResourceType)
	case r.ResourceName == "": // the defaults for all brokers
		return nil, c.defaults, c.valuesError(state.BrokerDefaults)
	}
	return nil, c.broker.dynamic, c.checkOwnID(r.ResourceName, "Unexpected broker id, expected %d, but received %s")
}

// configsChanged applies the side effects of new configs.
func (t *topic) configsChanged(changed map[string]*string) {
	t.readThrottles()
	if _, ok := changed[state.MinISRConfig]; !ok {
		return
	}
	for _, p := range t.partitions {
		// A new min ISR clears the eligible leader replicas (KIP-966). If the ISR is empty, they stay,
		// since only they can lead.
		if len(p.isr) > 0 {
			p.elr = nil
		}
	}
}

// checkDuplicatesAndNulls refuses a request that changes a config twice, or sets one to null.
func checkDuplicatesAndNulls(r *kmsg.IncrementalAlterConfigsRequestResource) error {
	seen := map[string]bool{}
	var null []string
	for _, change := range r.Configs {
		if seen[change.Name] {
			return refuse(kerr.InvalidRequest, "Error due to duplicate config keys")
		}
		seen[change.Name] = true
		if change.Value == nil && change.Op != kmsg.IncrementalAlterConfigOpDelete {
			null = append(null, change.Name)
		}
	}
	if len(null) > 0 {
		return refuse(kerr.InvalidRequest, "Null value not supported for : %s", strings.Join(null, ","))
	}
	return nil
}

// altered returns a config's value after a change, or nil if the change deletes it. The argument
// base is the value before the change.
func altered(change configChange, base string, kind state.ConfigType) (*string, error) {
	switch change.Op {
	case kmsg.IncrementalAlterConfigOpDelete:
		return nil, nil
	case kmsg.IncrementalAlterConfigOpSet:
		return change.Value, nil
	}
	// The remaining operations, APPEND and SUBTRACT, need a list.
	if kind == "" {
		return nil, refuse(kerr.InvalidConfig, "Unknown config name: %s", change.Name)
	}
	if kind != state.TypeList {
		return nil, refuse(kerr.InvalidConfig, "Can't %s to key %s because its type is not LIST.", change.Op, change.Name)
	}
	have := splitList(base)
	given := splitList(*change.Value)
	if change.Op == kmsg.IncrementalAlterConfigOpAppend {
		missing := slices.DeleteFunc(given, func(v string) bool { return slices.Contains(have, v) })
		have = append(have, missing...)
	} else {
		have = slices.DeleteFunc(have, func(v string) bool { return slices.Contains(given, v) })
	}
	value := strings.Join(have, ",")
	if len(value) > state.MaxConfigBytes {
		return nil, refuse(kerr.InvalidConfig,
			"The configuration value cannot be added because it exceeds the maximum value size of %d bytes.",
			state.MaxConfigBytes)
	}
	return &value, nil
}
