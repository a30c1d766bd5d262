package state

// CapsMinISR reports whether the cluster caps the min ISR at a partition's number of replicas; see
// Snapshot.MinISRCapped. If that is unknown, it returns true. This is the cautious answer, because
// with the cap, a move that adds replicas can raise the required ISR and stop producers.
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
