package state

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

// Writable reports whether a partition accepts writes with acks=all at a min ISR.
func (s *Snapshot) Writable(p *Partition, minISR int) bool {
	return p.Leader != NoLeader && len(p.ISR) >= s.RequiredISR(p, minISR)
}

// OutOfSync returns the replicas that are not in the ISR, except those that a move is adding.
func (p *Partition) OutOfSync() []BrokerID {
	return Without(Without(p.Replicas, p.Adding), p.ISR)
}

// NeedsElection reports whether the partition is not moving, and is led by a replica other than
// its preferred leader.
func (p *Partition) NeedsElection() bool {
	stable := p.Leader != NoLeader && !p.InFlight()
	return stable && len(p.Replicas) > 0 && p.Leader != p.Replicas[0]
}
