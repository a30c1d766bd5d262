package state

import (
	"math"
	"slices"
	"strings"
)

// ConfigType is the type of a Kafka config, by Kafka's own name (ConfigDef.Type).
type ConfigType string

// These are the types of topic configs.
const (
	TypeString  ConfigType = "STRING"
	TypeInt     ConfigType = "INT"
	TypeLong    ConfigType = "LONG"
	TypeDouble  ConfigType = "DOUBLE"
	TypeBoolean ConfigType = "BOOLEAN"
	TypeList    ConfigType = "LIST" // The order of the items in such a value does not matter.
)

// TopicConfig describes a topic config, as Kafka's class LogConfig does.
type TopicConfig struct {
	Name string
	Type ConfigType
	// Default is Kafka's built-in default. Brokers can be configured with another.
	Default string
	// Broker is the broker config from which a topic inherits the value, or "".
	Broker string
	Valid  ValidValues
}

// ValidValues restricts the values that Kafka accepts for a config. The zero value allows every
// value of the config's type.
type ValidValues struct {
	// Words lists the allowed values of a string, or of the items of a list.
	Words []string
	// Min and Max are the bounds of a number. Max can be infinite. If both are 0, there are no bounds.
	Min, Max float64
	// Also holds one more valid number outside of the bounds, such as "-1" for compression.gzip.level. It can be "".
	Also string
	// MinBefore4 is the minimum in releases before Kafka 4.0, which raised it (KIP-1030). It is 0
	// if the minimum has not changed.
	MinBefore4 float64
}

func words(valid ...string) ValidValues     { return ValidValues{Words: valid} }
func between(low, high float64) ValidValues { return ValidValues{Min: low, Max: high} }
func atLeast(low float64) ValidValues       { return between(low, math.Inf(1)) }

// TopicConfigs are the public topic configs of Kafka 4.4.0. TopicConfigNamed needs them sorted by name.
var TopicConfigs = []TopicConfig{
	{"cleanup.policy", TypeList, "delete", "log.cleanup.policy", words("compact", "delete")},
	{"compression.gzip.level", TypeInt, "-1", "compression.gzip.level", ValidValues{Min: 1, Max: 9, Also: "-1"}},
	{"compression.lz4.level", TypeInt, "9", "compression.lz4.level", between(1, 17)},
	{"compression.type", TypeString, "producer", "compression.type",
		words("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer")},
	{"compression.zstd.level", TypeInt, "3", "compression.zstd.level", between(-131072, 22)},
	{"delete.retention.ms", TypeLong, "86400000", "log.cleaner.delete.retention.ms", atLeast(0)},
	{TakesDeadLettersConfig, TypeBoolean, "false", "", ValidValues{}},
	{"file.delete.delay.ms", TypeLong, "60000", "log.segment.delete.delay.ms", atLeast(0)},
	{"flush.messages", TypeLong, "9223372036854775807", "log.flush.interval.messages", atLeast(1)},
	{"flush.ms", TypeLong, "9223372036854775807", "log.flush.interval.ms", atLeast(0)},
	{FollowerList, TypeList, "", "", ValidValues{}},
	{"index.interval.bytes", TypeInt, "4096", "log.index.interval.bytes", atLeast(0)},
	{LeaderList, TypeList, "", "", ValidValues{}},
	{"local.retention.bytes", TypeLong, "-2", "log.local.retention.bytes", atLeast(-2)},
	{"local.retention.ms", TypeLong, "-2", "log.local.retention.ms", atLeast(-2)},
	{"max.compaction.lag.ms", TypeLong, "9223372036854775807", "log.cleaner.max.compaction.lag.ms", atLeast(1)},
	{"max.decompressed.message.bytes", TypeInt, "2147483639", "max.decompressed.message.bytes", between(1, 2147483639)},
	{"max.message.bytes", TypeInt, "1048588", "message.max.bytes", atLeast(0)},
	{"message.timestamp.after.max.ms", TypeLong, "3600000", "log.message.timestamp.after.max.ms", atLeast(0)},
	{"message.timestamp.before.max.ms", TypeLong, "9223372036854775807",
		"log.message.timestamp.before.max.ms", atLeast(0)},
	{"message.timestamp.type", TypeString, "CreateTime", "log.message.timestamp.type",
		words("CreateTime", "LogAppendTime")},
	{"min.cleanable.dirty.ratio", TypeDouble, "0.5", "log.cleaner.min.cleanable.ratio", between(0, 1)},
	{"min.compaction.lag.ms", TypeLong, "0", "log.cleaner.min.compaction.lag.ms", atLeast(0)},
	{MinISRConfig, TypeInt, "1", MinISRConfig, atLeast(1)},
	{"preallocate", TypeBoolean, "false", "log.preallocate", ValidValues{}},
	{"remote.copy.lag.bytes", TypeLong, "-1", "log.remote.copy.lag.bytes", atLeast(-1)},
	{"remote.copy.lag.ms", TypeLong, "0", "log.remote.copy.lag.ms", atLeast(-1)},
	{"remote.log.copy.disable", TypeBoolean, "false", "", ValidValues{}},
	{"remote.log.delete.on.disable", TypeBoolean, "false", "", ValidValues{}},
	{"remote.storage.enable", TypeBoolean, "false", "", ValidValues{}},
	{"retention.bytes", TypeLong, "-1", "log.retention.bytes", ValidValues{}},
	{"retention.ms", TypeLong, WeekMs, RetentionMsDefault, atLeast(-1)},
	{"segment.bytes", TypeInt, "1073741824", "log.segment.bytes",
		ValidValues{Min: 1048576, Max: math.Inf(1), MinBefore4: 14}},
	{"segment.index.bytes", TypeInt, "10485760", "log.index.size.max.bytes", atLeast(4)},
	{"segment.jitter.ms", TypeLong, "0", "log.roll.jitter.ms", atLeast(0)},
	{"segment.ms", TypeLong, "604800000", "log.roll.ms", atLeast(1)},
	{"unclean.leader.election.enable", TypeBoolean, "false", "unclean.leader.election.enable", ValidValues{}},
}

// MaxConfigBytes is the longest config value that Kafka stores.
const MaxConfigBytes = 32767

// TopicConfigNamed returns the topic config with the given name, or false if Kafka does not have
// it.
func TopicConfigNamed(name string) (TopicConfig, bool) {
	compareName := func(k TopicConfig, name string) int { return strings.Compare(k.Name, name) }
	i, ok := slices.BinarySearchFunc(TopicConfigs, name, compareName)
	if !ok {
		return TopicConfig{}, false
	}
	return TopicConfigs[i], true
}
