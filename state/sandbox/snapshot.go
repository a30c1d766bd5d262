package sandbox

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

func itoa(id int32) string { return strconv.Itoa(int(id)) }

// Empty returns a cluster without topics: so many brokers, with ids from 1, in
// racks r1, r2, … of neighbouring ids (6 brokers in 3 racks: r1 has 1 and 2),
// each with one disk of 1 TB. No racks at all with 0.
func Empty(brokers, racks int) *state.Snapshot {
	s := &state.Snapshot{ClusterID: "ballast-sandbox-000001"}
	for i := range brokers {
		b := state.Broker{ID: state.BrokerID(i + 1), Alive: true}
		if racks > 0 {
			b.Rack = fmt.Sprintf("r%d", 1+i*min(racks, brokers)/brokers)
		}
		b.LogDirs = []state.LogDir{{Path: fmt.Sprintf("/var/lib/kafka/broker-%d", b.ID), Total: state.KnownSize(1e12), Usable: state.KnownSize(1e12)}}
		s.Brokers = append(s.Brokers, b)
	}
	return s
}

// load creates a cluster from a snapshot. Unknown sizes become 0 and unknown configs
// have no overrides.
func load(o Options) (*cluster, error) {
	s := o.Snapshot
	c := &cluster{
		Options: o, id: cmp.Or(s.ClusterID, "ballast-sandbox-000001"), byID: map[int32]*broker{}, topics: map[string]*topic{}, topicIDs: map[[16]byte]*topic{},
		defaults: map[string]string{}, static: map[string]string{}, now: o.Clock.Now(), dirty: true, controller: -1,
	}
	for i := range s.Brokers {
		if err := c.loadBroker(&s.Brokers[i]); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(c.brokers, func(a, b *broker) int { return cmp.Compare(a.id, b.id) })
	c.pickController()
	if c.controller < 0 {
		return nil, fmt.Errorf("sandbox: no broker of the snapshot is alive")
	}
	c.acls = state.SortedACLs(s.ACLs())
	c.loadInherited(s)
	c.loadOtherKeys(s)
	for i := range s.Topics {
		if err := c.loadTopic(&s.Topics[i]); err != nil {
			return nil, err
		}
	}
	for _, tp := range o.Stalled {
		p := c.partition(tp.Topic, tp.Partition)
		if p == nil {
			return nil, fmt.Errorf("sandbox: no partition %s to stall", tp)
		}
		p.stalled = true
	}
	for _, b := range c.brokers {
		for _, d := range b.dirs {
			d.base = d.used
		}
	}
	return c, nil
}

func (c *cluster) loadBroker(from *state.Broker) error {
	b := &broker{id: int32(from.ID), rack: from.Rack, running: from.Alive, fenced: !from.Alive, dynamic: map[string]string{}, static: map[string]string{}}
	if b.id < 0 || c.byID[b.id] != nil {
		return fmt.Errorf("sandbox: broker id %d is negative or there twice", b.id)
	}
	b.loadDirs(from)
	b.static["node.id"] = itoa(b.id)
	b.static["broker.rack"] = b.rack
	b.static["log.dirs"] = b.dirs[0].path
	if b.rack == "" {
		delete(b.static, "broker.rack")
	}
	if v := from.TopicDefault(state.RetentionMs); v.Source == state.SourceStatic {
		b.static["log.retention.ms"] = v.Value // the snapshot can have it in hours
	}
	if v, ok := from.Config[state.TieredStorageConfig]; ok {
		b.static[state.TieredStorageConfig] = v.Value
	}
	for key, v := range from.Config {
		switch v.Source {
		case state.SourceBroker:
			b.dynamic[key] = v.Value
		case state.SourceCluster:
			c.defaults[key] = v.Value
		case state.SourceStatic:
			b.static[key] = v.Value
		case state.SourceTopic, state.SourceDefault: // not set on a broker
		}
	}
	c.brokers = append(c.brokers, b)
	c.byID[b.id] = b
	return nil
}

// loadDirs gives a broker its log directories, or one of unknown size.
func (b *broker) loadDirs(from *state.Broker) {
	b.chosenDirs = map[state.TopicPartition]*logDir{}
	var cordoned []string
	for _, d := range from.LogDirs {
		b.dirs = append(b.dirs, &logDir{broker: b, path: d.Path, total: sizeOr(d.Total, -1), usable: sizeOr(d.Usable, -1), offline: d.Offline})
		if d.Cordoned {
			cordoned = append(cordoned, d.Path)
		}
	}
	if len(b.dirs) == 0 {
		b.dirs = []*logDir{{broker: b, path: fmt.Sprintf("/var/lib/kafka/broker-%d", b.id), total: -1, usable: -1}}
	}
	if len(cordoned) > 0 && from.Config[state.CordonConfig].Value == "" {
		b.dynamic[state.CordonConfig] = strings.Join(cordoned, ",")
	}
}

func sizeOr(s state.Size, unknown int64) int64 {
	if s.Known {
		return s.Bytes
	}
	return unknown
}

// loadInherited takes from the topics' configs what the brokers must have said
// for topics to inherit it. A fresh cluster of 4.3 carries a cluster-wide
// min.insync.replicas of 1.
func (c *cluster) loadInherited(s *state.Snapshot) {
	minISR, hasMinISR := state.NewInheritance(s).Inherited(state.MinISRConfig)
	if minISR.Source == state.SourceStatic {
		c.static[state.MinISRConfig] = minISR.Value
	}
	for i := range s.Topics {
		for key, v := range s.Topics[i].Config {
			k := topicConfigs[key]
			if k == nil || k.Broker == "" {
				continue
			}
			hasMinISR = hasMinISR || key == state.MinISRConfig
			switch {
			case v.Source == state.SourceCluster || v.Source == state.SourceBroker:
				c.defaults[k.Broker] = v.Value
			case v.Source == state.SourceStatic || (v.Source == state.SourceDefault && v.Value != k.Default):
				c.static[k.Broker] = v.Value
			}
		}
	}
	if _, ok := c.defaults[state.MinISRConfig]; !ok && !hasMinISR {
		c.defaults[state.MinISRConfig] = "1"
	}
}

func (c *cluster) loadTopic(from *state.Topic) error {
	if c.topics[from.Name] != nil {
		return fmt.Errorf("sandbox: topic %q is there twice", from.Name)
	}
	t := c.addTopic(from.Name)
	if id, err := base64.RawURLEncoding.DecodeString(from.ID); err == nil && len(id) == len(t.id) {
		delete(c.topicIDs, t.id)
		t.id = [16]byte(id)
		c.topicIDs[t.id] = t
	}
	t.internal = t.internal || from.Internal
	for key, v := range from.Config {
		if v.Source == state.SourceTopic {
			t.overrides[key] = v.Value
		}
	}
	t.readThrottles()
	t.partitions = make([]*partition, 0, len(from.Partitions))
	for i := range from.Partitions {
		if err := c.loadPartition(t, &from.Partitions[i]); err != nil {
			return err
		}
	}
	if len(t.partitions) == 0 {
		return fmt.Errorf("sandbox: topic %q has no partition", from.Name)
	}
	return nil
}

func (c *cluster) loadPartition(t *topic, from *state.Partition) error {
	if int(from.ID) != len(t.partitions) {
		return fmt.Errorf("sandbox: partitions of topic %q are not 0, 1, 2, …: found %d in place of %d", t.name, from.ID, len(t.partitions))
	}
	p := &partition{
		topic: t, id: from.ID, replicas: state.Int32s(from.Replicas), isr: state.Int32s(from.ISR), elr: state.Int32s(from.ELR), leader: int32(from.Leader),
		adding: state.Int32s(from.Adding), removing: state.Int32s(from.Removing), size: sizeOr(from.Size, 0),
	}
	if err := c.checkAssignment(p.replicas, -1); err != nil {
		return fmt.Errorf("sandbox: %s-%d: %w", t.name, p.id, err)
	}
	p.isr = without(p.isr, without(p.isr, p.replicas))
	p.elr = without(p.elr, without(p.elr, p.replicas))
	t.partitions = append(t.partitions, p)
	if p.size > 0 {
		p.log.fill(p.size)
	}
	for _, id := range from.Replicas {
		c.loadLog(p, from, id)
	}
	if from.WriteRate.BytesPerSecond > 0 {
		p.turnover = float64(from.WriteRate.BytesPerSecond)
		p.turnedAt = c.now
		c.steady = append(c.steady, p)
	}
	if p.inFlight() {
		c.moved = append(c.moved, p)
	}
	c.loadFollowers(p, from.Copied)
	return nil
}

// loadFollowers gives a partition its followers and takes dead brokers out of
// its ISR. Replicas out of sync are taken to have all but nothing to catch up
// with, and those being added to have what they have copied.
func (c *cluster) loadFollowers(p *partition, copied map[state.BrokerID]int64) {
	c.follow(p, float64(p.size))
	for _, f := range p.behind {
		f.visibleAt = time.Time{}
		f.startAt = time.Time{}
		if slices.Contains(p.adding, f.broker) {
			f.bytes = float64(min(copied[state.BrokerID(f.broker)], p.size))
		}
	}
	for _, id := range p.isr {
		if !c.usable(p, id) {
			c.leaveISR(p, id)
		}
	}
	c.electAny(p)
	c.complete(p)
	p.epoch = 0
}

var sourceName = map[kmsg.ConfigSource]state.ConfigSource{
	kmsg.ConfigSourceDynamicTopicConfig:         state.SourceTopic,
	kmsg.ConfigSourceDynamicBrokerConfig:        state.SourceBroker,
	kmsg.ConfigSourceDynamicDefaultBrokerConfig: state.SourceCluster,
	kmsg.ConfigSourceStaticBrokerConfig:         state.SourceStatic,
	kmsg.ConfigSourceDefaultConfig:              state.SourceDefault,
}

// Snapshot returns the current state of the cluster.
func (s *Sandbox) Snapshot() *state.Snapshot {
	c, done := s.lock()
	defer done()
	out := &state.Snapshot{ClusterID: c.id, Access: c.snapAccess(), TakenAt: c.now.UTC(), MinISRCapped: new(c.capsMinISR())}
	for _, b := range c.brokers {
		out.Brokers = append(out.Brokers, c.snapBroker(b))
	}
	for _, name := range c.names {
		out.Topics = append(out.Topics, c.snapTopic(c.topics[name]))
	}
	return out
}

func (c *cluster) snapBroker(b *broker) state.Broker {
	out := state.Broker{ID: state.BrokerID(b.id), Rack: b.rack, Host: b.host, Port: int(b.port), Alive: !b.fenced}
	if !b.running || b.fenced {
		return out
	}
	for _, d := range b.dirs {
		dir := state.LogDir{Path: d.path, Offline: d.offline, Cordoned: d.cordoned()}
		if d.total >= 0 && !d.offline {
			dir.Total = state.KnownSize(d.total)
		}
		if free, known := d.free(); known && !d.offline {
			dir.Usable = state.KnownSize(free)
		}
		out.LogDirs = append(out.LogDirs, dir)
	}
	out.Cordoned = state.AllCordoned(out.LogDirs)
	out.Config = map[string]state.ConfigValue{}
	for _, key := range []string{state.LeaderRate, state.FollowerRate, state.LogDirRate} {
		if set := c.brokerSettings(b, key); len(set) > 0 {
			out.Config[key] = state.ConfigValue{Value: set[0].value, Source: sourceName[set[0].source]}
		}
	}
	return out
}

func (c *cluster) snapTopic(t *topic) state.Topic {
	out := state.Topic{Name: t.name, ID: state.TopicID(t.id), Internal: t.internal}
	for _, p := range t.partitions {
		v := state.Partition{ID: p.id, Replicas: state.BrokerIDs(p.replicas), ISR: state.BrokerIDs(p.isr), Leader: state.BrokerID(p.leader)}
		v.Adding = state.BrokerIDs(p.adding)
		v.Removing = state.BrokerIDs(p.removing)
		v.Offline = state.BrokerIDs(c.offline(p, p.replicas))
		v.ELR = state.BrokerIDs(p.elr)
		if p.leader >= 0 {
			v.Size = state.KnownSize(p.size)
		}
		c.snapLogs(p, &v)
		out.Partitions = append(out.Partitions, v)
	}
	if t.denied {
		return out
	}
	out.Config = make(map[string]state.ConfigValue, len(state.TopicConfigs))
	for _, k := range state.TopicConfigs {
		v, source := c.topicValue(t, k.Name, nil)
		out.Config[k.Name] = state.ConfigValue{Value: v, Source: sourceName[source]}
	}
	for key, v := range c.otherKeys {
		out.Config[key] = state.ConfigValue{Value: v, Source: state.SourceDefault}
	}
	for key, v := range t.overrides {
		out.Config[key] = state.ConfigValue{Value: v, Source: state.SourceTopic}
	}
	return out
}
