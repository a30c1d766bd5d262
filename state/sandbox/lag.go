package sandbox

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"ballast/state"
)

// This file makes brokers show changes late, as busy ones do. The cluster remembers its earlier states, and a broker
// responds from the state of a moment ago. That covers topics, partitions, leaders, ISRs, configs, ACLs and quotas.
// The controller's responses, the list of live brokers, log dirs and records are always current.
//
// As with KRaft, each change is a record in a metadata log, and a broker tells how far it has applied that log.

// DelayMetadata sets how late one broker shows changes, in place of Options.MetadataLag. Call it before the changes.
// It fails if the broker is unknown.
func (s *Sandbox) DelayMetadata(id state.BrokerID, lag time.Duration) error {
	c, unlock := s.lock()
	defer unlock()
	b := c.byID[int32(id)]
	if b == nil {
		return fmt.Errorf("sandbox: unknown broker %d", id)
	}
	b.lag = lag
	return nil
}

// longestLag returns the delay of the broker that is furthest behind.
func (c *cluster) longestLag() (longest time.Duration) {
	for _, b := range c.brokers {
		longest = max(longest, b.lag)
	}
	return longest
}

// history has the earlier states of a partition or of the catalog, oldest first. Each state has the time at which it
// ended. For example, the leader changes from 1 to 2 at 10:00, and to 3 at 10:05. The history is then leader 1 until
// 10:00 and leader 2 until 10:05. The state at 10:03 is the first one that was replaced after 10:03.
type history[T any] []pastState[T]

type pastState[T any] struct {
	state      T
	replacedAt time.Time
}

// save keeps the present state for the brokers that are behind, and drops the states that no broker shows any more.
// Call it before a change.
func (h *history[T]) save(c *cluster, present func() T) {
	if c.longestLag() == 0 {
		return
	}
	stillShown := h.replacedAfter(c.now.Add(-c.longestLag()))
	// If several changes happen at the same moment, only the state before the first one is ever shown.
	isSavedForNow := len(stillShown) > 0 && stillShown[len(stillShown)-1].replacedAt.Equal(c.now)
	if !isSavedForNow {
		stillShown = append(stillShown, pastState[T]{state: present(), replacedAt: c.now})
	}
	*h = stillShown
}

// replacedAfter returns the history from a moment on. It starts with the state that was valid at that moment, and is
// empty if nothing has changed since.
func (h history[T]) replacedAfter(moment time.Time) history[T] {
	for len(h) > 0 && !h[0].replacedAt.After(moment) {
		h = h[1:]
	}
	return h
}

// partitionMetadata is a partition as a broker's metadata shows it.
type partitionMetadata struct {
	leader, epoch                    int32
	replicas, isr, elr, lastKnownELR []int32
}

func (p *partition) metadata() partitionMetadata {
	return partitionMetadata{
		leader: p.leader, epoch: p.epoch, replicas: p.replicas, isr: p.isr, elr: p.elr, lastKnownELR: p.lastKnownELR,
	}
}

// saveMetadata must be called before a partition's metadata changes. The saved state shares its lists with the
// partition. So a change must replace those lists, and never modify them in place.
func (c *cluster) saveMetadata(p *partition) {
	p.past.save(c, p.metadata)
	c.logChange()
}

// laggingMetadata returns a partition as a broker with the given delay shows it.
func (c *cluster) laggingMetadata(p *partition, lag time.Duration) partitionMetadata {
	if past := p.past.replacedAfter(c.now.Add(-lag)); len(past) > 0 {
		return past[0].state
	}
	return p.metadata()
}

// catalog is a copy of the cluster's topics, configs, ACLs and plain values, such as quotas. It does not copy the
// partitions, because each has its own history in partition.past.
type catalog struct {
	names    []string
	topics   map[string]*topic
	topicIDs map[[16]byte]*topic
	values   map[state.Entity]map[string]string
	acls     []state.ACL
	// dynamic maps a broker's id to its dynamic configs.
	dynamic map[int32]map[string]string
}

// saveCatalog must be called before topics, partition counts, configs, ACLs or plain values change.
func (c *cluster) saveCatalog() {
	c.past.save(c, c.copyCatalog)
	c.logChange()
}

func (c *cluster) copyCatalog() catalog {
	saved := catalog{
		names:    slices.Clone(c.names),
		topics:   map[string]*topic{},
		topicIDs: map[[16]byte]*topic{},
		values:   map[state.Entity]map[string]string{},
		acls:     slices.Clone(c.acls),
		dynamic:  map[int32]map[string]string{},
	}
	for name, t := range c.topics {
		old := *t
		old.overrides = maps.Clone(t.overrides)
		saved.topics[name] = &old
		saved.topicIDs[t.id] = &old
	}
	for e, values := range c.values {
		saved.values[e] = maps.Clone(values)
	}
	for _, b := range c.brokers {
		saved.dynamic[b.id] = maps.Clone(b.dynamic)
	}
	return saved
}

// asShown returns the call as its broker sees the cluster. If the broker lags, the result is a copy with an earlier
// catalog, so it is only for reading.
func (c *call) asShown() *call {
	past := c.past.replacedAfter(c.now.Add(-c.broker.lag))
	if len(past) == 0 {
		return c
	}
	old := past[0].state
	shown := *c
	// A call embeds a pointer to its cluster. Copy the cluster too, so that the next lines leave the real one alone.
	shown.cluster = new(*c.cluster)
	shown.names = old.names
	shown.topics = old.topics
	shown.topicIDs = old.topicIDs
	shown.values = old.values
	// The field defaults is the same map as one entry of values.
	shown.defaults = old.values[state.Entity{Block: state.BrokerDefaults.Block}]
	shown.acls = old.acls
	shown.broker = new(*c.broker)
	shown.broker.dynamic = old.dynamic[c.broker.id]
	return &shown
}

// firstMetadataOffset is where the metadata log ends at the start. It is that of a cluster that has run for some days.
const firstMetadataOffset = 1_000_000

// logChange appends a record to the metadata log, which brokers with a lag apply late.
func (c *cluster) logChange() {
	c.pastOffsets.save(c, func() int64 { return c.metadataOffset })
	c.metadataOffset++
}

// appliedOffset returns the offset of the last record before the first change that a broker does not show.
//
// Kafka's controller appends a no-op record twice per second, and clients wait for that. Here each call appends one, so
// that no client waits unless a broker hides a change, even if the clock stands still.
func (c *cluster) appliedOffset(b *broker) int64 {
	c.metadataOffset++
	if b.outdated != nil {
		return b.outdated.offset
	}
	if past := c.pastOffsets.replacedAfter(c.now.Add(-b.lag)); len(past) > 0 {
		return past[0].state
	}
	return c.metadataOffset
}
