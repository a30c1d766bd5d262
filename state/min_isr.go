package state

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
