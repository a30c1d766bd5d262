package state

import (
	"slices"
	"strconv"

	"github.com/dustin/go-humanize/english"

	"ballast/internal/phrase"
)

// CapsMinISR reports whether the cluster caps min.insync.replicas at a partition's number of replicas.
//
// The cap makes some moves dangerous. For example, a partition has 1 replica, and min.insync.replicas is 2. With the
// cap, acks=all writes need only that 1 replica. As soon as a move adds a second replica, the writes need 2 replicas
// in sync. So they fail until the new replica has caught up.
//
// If the snapshot does not say whether there is a cap, CapsMinISR returns true, so that this danger is not missed.
func (s *Snapshot) CapsMinISR() bool { return s.MinISRCapped == nil || *s.MinISRCapped }

// RequiredISR returns how many replicas of a partition must be in sync for acks=all writes, given
// its topic's min.insync.replicas. Since Kafka 3.7, the result is capped at the number of replicas,
// including those that a move adds (KIP-966, Partition.effectiveMinIsr in Kafka's source).
func (s *Snapshot) RequiredISR(p *Partition, minISR int) int {
	if !s.CapsMinISR() {
		return minISR
	}
	return min(minISR, len(p.Replicas))
}

// MinISROn returns the min ISR that a broker enforces if it leads a partition of a topic. The argument minISR is the
// topic's value, which is the highest one if the brokers disagree: see AssumeHighestMinISR. It is also the result if
// the topic does not inherit that value, or if the broker's default is unknown.
func (s *Snapshot) MinISROn(leader BrokerID, topic string, minISR int) int {
	b, t := s.Broker(leader), s.Topic(topic)
	if b == nil || t == nil || !t.Inherits(MinISRConfig) {
		return minISR
	}
	own, err := strconv.Atoi(b.Config[MinISRConfig].Value)
	if inherited, _ := t.MinISR(); err != nil || inherited != minISR {
		return minISR
	}
	return min(own, minISR)
}

// LeaderMinISR returns the min ISR that the leader of a partition enforces now, or 0 if it is unknown.
func (s *Snapshot) LeaderMinISR(tp TopicPartition) int {
	p := s.Partition(tp)
	if p == nil {
		return 0
	}
	minISR, _ := s.Topic(tp.Topic).MinISR()
	return s.MinISROn(p.Leader, tp.Topic, minISR)
}

// LoweredMinISR is a cluster-wide default of min.insync.replicas that overrides a higher value of the brokers.
//
// Kafka writes such a default when it enables eligible leader replicas (KIP-966), as an upgrade of metadata.version
// does. It takes the controller's value, which is 1 if only the brokers' files have the setting. This was seen on
// Kafka 4.3 and 4.4.
type LoweredMinISR struct {
	Default int
	// Static is the lowest Broker.StaticMinISR above Default.
	Static int
	// Only has the brokers with that value. It is nil if no broker is known to have another.
	Only []BrokerID
}

// DescribeStatic returns words such as "broker 2 is configured with 3".
func (l *LoweredMinISR) DescribeStatic() string {
	who := "the brokers are"
	if len(l.Only) > 0 {
		who = phrase.Brokers(l.Only) + english.PluralWord(len(l.Only), " is", " are")
	}
	return who + " configured with " + strconv.Itoa(l.Static)
}

// LoweredMinISR returns nil unless the cluster's default is known to be below some broker's StaticMinISR.
func (s *Snapshot) LoweredMinISR() (lowered *LoweredMinISR) {
	for i := range s.Brokers {
		b := &s.Brokers[i]
		effective := b.Config[MinISRConfig]
		value, err := strconv.Atoi(effective.Value)
		isLowered := err == nil && effective.Source == SourceCluster && value < b.StaticMinISR
		if isLowered && (lowered == nil || b.StaticMinISR < lowered.Static) {
			lowered = &LoweredMinISR{Default: value, Static: b.StaticMinISR}
		}
	}
	hasAnother := func(b Broker) bool { return b.Config != nil && b.StaticMinISR != lowered.Static }
	if lowered != nil && slices.ContainsFunc(s.Brokers, hasAnother) {
		for _, b := range s.Brokers {
			if b.StaticMinISR == lowered.Static {
				lowered.Only = append(lowered.Only, b.ID)
			}
		}
	}
	return lowered
}
