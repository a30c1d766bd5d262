package state

import (
	"slices"

	"ballast/internal/lists"
)

// LiveBrokers returns the ids of the brokers that are alive.
func (s *Snapshot) LiveBrokers() (ids []BrokerID) {
	for _, b := range s.Brokers {
		if b.Alive {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// MinISRs returns min.insync.replicas by topic. Topics whose configs are unknown are missing.
func (s *Snapshot) MinISRs() map[string]int {
	out := map[string]int{}
	for i := range s.Topics {
		if n, known := s.Topics[i].MinISR(); known {
			out[s.Topics[i].Name] = n
		}
	}
	return out
}

// Writable reports whether a partition accepts writes with acks=all, given its leader's min ISR. See MinISROn.
func (s *Snapshot) Writable(p *Partition, minISR int) bool {
	return p.Leader != NoLeader && len(p.ISR) >= s.RequiredISR(p, minISR)
}

// OutOfSync returns the replicas that are not in the ISR, except those that a move is adding.
func (p *Partition) OutOfSync() []BrokerID {
	return Without(Without(p.Replicas, p.Adding), p.ISR)
}

// UnderReplicatedTopics returns the names of the topics that have a replica outside of an ISR.
func (s *Snapshot) UnderReplicatedTopics() (names []string) {
	for tp, p := range s.Partitions {
		if len(p.ISR) < len(p.Replicas) {
			names = append(names, tp.Topic)
		}
	}
	return slices.Compact(names)
}

// FormerReplicas returns the brokers in the ELR that are no longer replicas. Kafka leaves a replica there if a move
// removes it while the partition is below its min ISR. If that broker gets the partition again, Kafka can elect the
// unfinished copy, and the other replicas then delete what it lacks. This was seen on Kafka 4.4.
func (p *Partition) FormerReplicas() []BrokerID { return Without(p.ELR, p.Replicas) }

// OnlineReplicas returns the replicas of a partition whose broker runs, and whose log dir has not failed.
func (s *Snapshot) OnlineReplicas(p *Partition) []BrokerID {
	return lists.Filter(p.Replicas, func(id BrokerID) bool { return s.Broker(id).ReplicaState(p).Online() })
}

// NeedsElection reports whether the partition is not moving, and is led by a replica other than
// its preferred leader.
func (p *Partition) NeedsElection() bool {
	stable := p.Leader != NoLeader && !p.InFlight()
	return stable && len(p.Replicas) > 0 && p.Leader != p.Replicas[0]
}

// IsOn reports whether the partition exists, has exactly these replicas in this order, and is not moving.
func (p *Partition) IsOn(replicas []BrokerID) bool {
	return p != nil && !p.InFlight() && slices.Equal(p.Replicas, replicas)
}

// IsMovingTo reports whether the partition exists and is moving to exactly these replicas.
func (p *Partition) IsMovingTo(replicas []BrokerID) bool {
	return p != nil && p.InFlight() && slices.Equal(p.Target(), replicas)
}

// UnderMinISR reports whether the ISR is smaller than minISR. It evaluates the partition's health. To find out whether
// writes succeed, use Snapshot.Writable.
//
// For every version of Kafka, UnderMinISR caps minISR at the number of replicas that the partition had before its move.
// So starting a move does not change the result. For example, with minISR 2, a partition on [1] with broker 1 in sync
// is not under its min ISR, even during a move to [1 2].
func (p *Partition) UnderMinISR(minISR int) bool {
	replicasBeforeMove := len(p.Replicas) - len(p.Adding)
	return len(p.ISR) < min(minISR, replicasBeforeMove)
}

// Outage says how badly a partition has failed. A higher value is worse.
type Outage int

// These are the values of Outage.
const (
	NoOutage    Outage = iota
	BelowMinISR        // See Partition.UnderMinISR.
	Leaderless
)

// Outage returns the partition's outage, given its topic's min ISR.
func (p *Partition) Outage(minISR int) Outage {
	switch {
	case p.Leader == NoLeader:
		return Leaderless
	case p.UnderMinISR(minISR):
		return BelowMinISR
	}
	return NoOutage
}

// FirstLeaderless returns the id of the first partition without a leader, or -1.
func (t *Topic) FirstLeaderless() int {
	return slices.IndexFunc(t.Partitions, func(p Partition) bool { return p.Leader == NoLeader })
}

// HasDifferentID reports whether both topics have an id (KIP-516) and the ids differ. For two
// topics with the same name, this means that the topic was deleted and created again.
func (t *Topic) HasDifferentID(other *Topic) bool {
	return t.ID != "" && other.ID != "" && t.ID != other.ID
}

// IsCopying reports whether a move is adding a replica that is not in sync yet.
func (p Partition) IsCopying() bool { return CountWithout(p.Adding, p.ISR) > 0 }

// HasFailedLogDir reports whether the broker runs, and is known to have a log dir that has failed.
func (b *Broker) HasFailedLogDir() bool {
	return slices.ContainsFunc(b.LogDirs, func(dir LogDir) bool { return dir.Offline })
}
