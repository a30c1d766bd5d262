package state

// CapsMinISR reports whether MinISRCapped is true or unknown. If it is unknown, the cluster
// counts as a current one, on which a move can stop producers.
func (s *Snapshot) CapsMinISR() bool { return s.MinISRCapped == nil || *s.MinISRCapped }

// RequiredISR returns how many replicas of a partition must be in sync for acks=all writes,
// given its topic's min.insync.replicas. Since Kafka 3.7, it is capped at the number of replicas,
// including those that a move adds (Partition.effectiveMinIsr, KIP-966).
func (s *Snapshot) RequiredISR(p *Partition, minISR int) int {
	if !s.CapsMinISR() {
		return minISR
	}
	return min(minISR, len(p.Replicas))
}
