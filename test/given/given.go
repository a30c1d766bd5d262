// Package given builds the topics and clusters that tests start from:
//
//	orders := given.Topic("orders", given.On(1, 2), given.On(2, 3))
//	snapshot := given.Cluster(3, 0, given.WithOverrides(orders, "retention.ms", "3600000"))
//
// Whatever a test does not state is unknown or absent. A function that takes a topic or a snapshot changes its
// argument. An embedded cluster starts from sandbox.Empty, which also has disks.
package given

import (
	"slices"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"ballast/state"
)

// On returns a list of brokers, such as the replicas of a partition.
func On(ids ...state.BrokerID) []state.BrokerID { return ids }

// Topic returns a live topic with one partition per replica list. Each partition is fully in sync, and is led by
// its first replica. Its size is unknown.
func Topic(name string, lists ...[]state.BrokerID) state.Topic {
	t := state.Topic{Name: name, Config: map[string]state.ConfigValue{}}
	for i, list := range lists {
		t.Partitions = append(t.Partitions, state.Partition{ID: int32(i), Replicas: list, ISR: list, Leader: list[0]})
	}
	return t
}

// SizedTopic is like Topic, and each partition holds the given number of bytes.
func SizedTopic(name string, bytes int64, lists ...[]state.BrokerID) state.Topic {
	return WithSize(Topic(name, lists...), bytes)
}

// WithSize sets the size of each partition, in bytes.
func WithSize(t state.Topic, bytes int64) state.Topic {
	for i := range t.Partitions {
		t.Partitions[i].Size = state.KnownSize(bytes)
	}
	return t
}

// WithWriteRate gives each partition a measured write rate.
func WithWriteRate(t state.Topic, bytesPerSecond int64) state.Topic {
	for i := range t.Partitions {
		t.Partitions[i].WriteRate = state.KnownRate(bytesPerSecond)
	}
	return t
}

// WithOverrides sets configs on the topic itself, given as alternating names and values.
func WithOverrides(t state.Topic, pairs ...string) state.Topic {
	return withConfigs(t, state.SourceTopic, pairs)
}

// WithDefaults sets configs that the topic inherits from Kafka's defaults, given as alternating names and values.
func WithDefaults(t state.Topic, pairs ...string) state.Topic {
	return withConfigs(t, state.SourceDefault, pairs)
}

func withConfigs(t state.Topic, source state.ConfigSource, pairs []string) state.Topic {
	for pair := range slices.Chunk(pairs, 2) {
		t.Config[pair[0]] = state.ConfigValue{Value: pair[1], Source: source}
	}
	return t
}

// LedBy sets the leaders of a topic's partitions, starting with partition 0.
func LedBy(t state.Topic, leaders ...state.BrokerID) state.Topic {
	for i, id := range leaders {
		t.Partitions[i].Leader = id
	}
	return t
}

// Cluster returns a snapshot of the cluster "lab", with live brokers from id 1 and with the topics sorted by name.
// The brokers take turns in the racks a, b, c and so on. If racks is 0, they have no rack.
func Cluster(brokers, racks int, topics ...state.Topic) *state.Snapshot {
	s := &state.Snapshot{ClusterID: "lab", Topics: topics}
	for i := range brokers {
		b := state.Broker{ID: state.BrokerID(i + 1), Alive: true}
		if racks > 0 {
			b.Rack = string(rune('a' + i%racks))
		}
		s.Brokers = append(s.Brokers, b)
	}
	slices.SortFunc(s.Topics, func(a, b state.Topic) int { return strings.Compare(a.Name, b.Name) })
	return s
}

// ClusterInRacks is like Cluster, with one broker for each word of racks, such as "r1 r1 r2".
func ClusterInRacks(racks string, topics ...state.Topic) *state.Snapshot {
	names := strings.Fields(racks)
	s := Cluster(len(names), 0, topics...)
	for i, rack := range names {
		s.Brokers[i].Rack = rack
	}
	return s
}

// WithACLs gives a cluster an authorizer, and these ACLs.
func WithACLs(s *state.Snapshot, acls ...state.ACL) *state.Snapshot {
	s.Access = &state.Access{Authorizer: true, ACLs: acls}
	return s
}

// Down stops brokers, and lets other replicas in sync take over as leaders.
func Down(s *state.Snapshot, ids ...state.BrokerID) *state.Snapshot {
	for _, id := range ids {
		s.Broker(id).Alive = false
	}
	for _, p := range s.Partitions {
		p.ISR = state.Without(p.ISR, ids)
		if slices.Contains(ids, p.Leader) {
			p.Leader = state.NoLeader
			if len(p.ISR) > 0 {
				p.Leader = p.ISR[0]
			}
		}
	}
	return s
}

// Encodings has the ways in which editors and shells save a text, by name.
var Encodings = map[string]encoding.Encoding{
	"UTF-8":             unicode.UTF8,
	"UTF-8 with a mark": unicode.UTF8BOM,
	"UTF-16LE":          unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
	"UTF-16BE":          unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
}

// Encoded returns the bytes of a text in one of Encodings.
func Encoded(name, text string) string {
	content, err := Encodings[name].NewEncoder().String(text)
	if err != nil {
		panic(err)
	}
	return content
}
