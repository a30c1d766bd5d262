package sandbox

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file lets tests act on a running sandbox: stop and start brokers, add data and traffic, and
// make changes as another tool would.
//
// A broker has two states that change separately. It is running while its process exists. It is fenced while the
// controller counts it as down.
//
//	KillBroker     ends the process now, and the broker is fenced when its session expires (fenceAt)
//	StopBroker     fences the broker and ends the process, both now
//	RestartBroker  starts the process now, and the broker is unfenced a moment later (joinAt)

// KillBroker kills a broker's process, like SIGKILL. Its connections are cut at once, but the
// cluster lists it as alive until its session expires. It fails if the broker is unknown or not running.
func (s *Sandbox) KillBroker(id state.BrokerID) error {
	return s.endProcess(id, func(c *cluster, b *broker) {
		b.crashed = true
		if !b.fenced {
			b.fenceAt = c.now.Add(c.SessionTimeout)
		}
	})
}

// StopBroker shuts a broker down cleanly (SIGTERM): its leaders move and its
// replicas leave the ISR before it ends, so the cluster knows at once. It fails if the broker is unknown or
// not running.
func (s *Sandbox) StopBroker(id state.BrokerID) error { return s.endProcess(id, (*cluster).fence) }

// endProcess ends a broker's process. The function fenceNowOrLater fences the broker, or sets its fenceAt.
func (s *Sandbox) endProcess(id state.BrokerID, fenceNowOrLater func(*cluster, *broker)) error {
	c, unlock := s.lock()
	defer unlock()
	b := c.byID[int32(id)]
	if b == nil || !b.running {
		return fmt.Errorf("broker %d is not running", id)
	}
	c.reportDisturbance(Disturbance{Liveness: true})
	fenceNowOrLater(c, b)
	b.running = false
	b.changedAt = c.now
	b.joinAt = noEvent // If the broker has just restarted, this cancels its pending unfencing.
	c.ratesStale = true
	b.listener.Close()
	b.disconnect()
	return nil
}

// RestartBroker starts a stopped or killed broker again, on its old port. Its replicas keep their data, and copy what
// they have missed. The broker appears in the metadata 100 ms later. RestartBroker fails if the broker is unknown or
// running, or cannot listen.
func (s *Sandbox) RestartBroker(id state.BrokerID) error {
	c, unlock := s.lock()
	defer unlock()
	b := c.byID[int32(id)]
	if b == nil || b.running {
		return fmt.Errorf("broker %d is not dead", id)
	}
	l, err := c.Network.listen(b)
	// An outgoing connection of another process can hold the port for a moment.
	const maxRetries = 40
	for retries := 0; err != nil && retries < maxRetries; retries++ {
		time.Sleep(50 * time.Millisecond)
		l, err = c.Network.listen(b)
	}
	if err != nil {
		return fmt.Errorf("broker %d: %w", id, err)
	}
	clear(b.chosenDirs) // The new process forgets the log dirs that AlterReplicaLogDirs chose in advance.
	b.stranded = nil
	c.reportDisturbance(Disturbance{Liveness: true})
	c.fence(b) // A killed broker's session may not have expired yet. The broker stays fenced until joinAt.
	c.register(b)
	b.running = true
	b.joinAt = c.now.Add(restartTime)
	b.outdated = nil // The new process does not serve stale metadata.
	c.ratesStale = true
	s.serve(b, l)
	return nil
}

// Fill adds bytes to a partition and its in-sync replicas. Consumers cannot read
// the bytes, but the end offset advances by one for each record that they would make up. A record has 1,000 bytes,
// unless the snapshot implies another size. Fill fails if the partition does not exist.
func (s *Sandbox) Fill(topic string, partition int32, bytes int64) error {
	c, unlock := s.lock()
	defer unlock()
	p := c.partition(topic, partition)
	if p == nil {
		return fmt.Errorf("no partition %s-%d", topic, partition)
	}
	c.reportDisturbance(Disturbance{Space: true})
	p.log.fill(bytes)
	c.grow(p, bytes)
	return nil
}

// Traffic sets a partition's growth, in bytes per second. 0 stops the growth. Traffic fails if the partition does not
// exist.
//
// Producers write to a partition at the sum of two rates:
//   - Growth makes the partition larger.
//   - Turnover leaves the size as it is, because retention deletes as much as producers add. It comes from the write
//     rate in the snapshot, and Traffic does not change it.
func (s *Sandbox) Traffic(topic string, id int32, bytesPerSecond int64) error {
	c, unlock := s.lock()
	defer unlock()
	p := c.partition(topic, id)
	if p == nil {
		return fmt.Errorf("no partition %s-%d", topic, id)
	}
	c.growing = slices.DeleteFunc(c.growing, func(x *partition) bool { return x == p })
	p.setRates(c.now, float64(bytesPerSecond), p.turnover)
	if bytesPerSecond > 0 {
		c.growing = append(c.growing, p)
	}
	c.ratesStale = true
	return nil
}

// ScaleTraffic multiplies the growth and the turnover of each partition that has a leader by a factor above 0.
// The consumers' rates change by the same factor.
func (s *Sandbox) ScaleTraffic(factor float64) {
	c, unlock := s.lock()
	defer unlock()
	for p := range c.withProducers() {
		p.setRates(c.now, p.growth*factor, p.turnover*factor)
	}
	c.ratesStale = true
}

// setRates changes a partition's growth and turnover from now on. The records up to now keep the old rates.
func (p *partition) setRates(now time.Time, growth, turnover float64) {
	p.applyTurnover(now) // This advances the offsets up to now, so it needs the old turnover.
	p.growth, p.turnover = growth, turnover
	p.startSpan(now) // A span is a period with one write rate. The records' timestamps are computed from it.
}

// The functions below change the cluster as another tool would. They ignore faults, and do not
// appear in the log of requests.

// ForeignReassignment submits a reassignment. Without replicas, it cancels one. It returns the error that
// Kafka would respond with.
func (s *Sandbox) ForeignReassignment(topic string, partition int32, replicas ...state.BrokerID) error {
	c, unlock := s.lock()
	defer unlock()
	p := c.partition(topic, partition)
	if p == nil {
		return refuse(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", topic, partition)
	}
	c.reportDisturbance(Disturbance{Topic: topic})
	if len(replicas) == 0 {
		return c.reassign(p, nil) // Only nil cancels. An empty list would be an invalid assignment.
	}
	return c.reassign(p, state.Int32s(replicas))
}

// ForeignDelete deletes a topic. It returns the error that Kafka would respond with.
func (s *Sandbox) ForeignDelete(topic string) error {
	c, unlock := s.lock()
	defer unlock()
	t := c.topics[topic]
	if t == nil {
		return refuse(kerr.UnknownTopicOrPartition, "")
	}
	c.reportDisturbance(Disturbance{Topic: topic})
	s.deleteTopic(t)
	return nil
}

// ForeignPartitions adds partitions to a topic until it has the given number. It returns the error that Kafka
// would respond with.
func (s *Sandbox) ForeignPartitions(topic string, count int32) error {
	c, unlock := s.lock()
	defer unlock()
	c.reportDisturbance(Disturbance{Topic: topic})
	r := kmsg.NewCreatePartitionsRequestTopic()
	r.Topic = topic
	r.Count = count
	const validateOnly = false
	return s.foreignCall(c).addPartitions(&r, validateOnly)
}

// ForeignConfig sets a config of a topic, a broker or all brokers; a nil value
// deletes the override. It fails if Kafka would refuse the change, such as for an unknown
// topic or an invalid value.
func (s *Sandbox) ForeignConfig(r state.ConfigResource, key string, value *string) error {
	c, unlock := s.lock()
	defer unlock()
	disturbance := Disturbance{Config: key}
	if r.Type == state.TopicResource {
		disturbance.Topic = r.Name
	}
	c.reportDisturbance(disturbance)
	change := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	change.Name = key
	change.Value = value
	if value == nil {
		change.Op = kmsg.IncrementalAlterConfigOpDelete
	}
	foreign := s.foreignCall(c)
	for _, b := range c.brokers {
		if r.Type == state.BrokerResource && itoa(b.id) == r.Name {
			foreign.broker = b // Only the broker itself accepts changes of its configs.
		}
	}
	const validateOnly = false
	return foreign.alter(&kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceType(r.Type), ResourceName: r.Name, Configs: []configChange{change},
	}, validateOnly)
}

// foreignCall returns a call to the first live broker, or to the first broker if none is alive.
func (s *Sandbox) foreignCall(c *cluster) *call {
	receiver := c.brokers[0]
	if live := c.live(); len(live) > 0 {
		receiver = live[0]
	}
	return &call{cluster: c, sandbox: s, broker: receiver}
}

// Upgrade raises the cluster's metadata.version, as `kafka-features upgrade` does for a release from 4.1 on. If the
// cluster has no default min ISR, it gets that of a controller without the setting: 1. See state.LoweredMinISR.
func (s *Sandbox) Upgrade(level state.MetadataVersion) {
	c, unlock := s.lock()
	defer unlock()
	c.metadataVersion = level
	if _, exists := c.defaults[state.MinISRConfig]; !exists {
		c.reportDisturbance(Disturbance{Config: state.MinISRConfig})
		c.saveCatalog()
		c.defaults[state.MinISRConfig] = "1"
	}
}
