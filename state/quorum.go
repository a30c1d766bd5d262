package state

import "slices"

// Voter is a node that votes in the KRaft metadata quorum (KIP-595).
type Voter struct {
	ID BrokerID `json:"id"`
	// CaughtUp means that the voter has the quorum leader's metadata log, so its vote counts.
	CaughtUp bool `json:"caught_up"`
}

// IsVoter reports whether a node is known to vote in the metadata quorum.
func (s *Snapshot) IsVoter(id BrokerID) bool {
	return slices.ContainsFunc(s.Voters, func(v Voter) bool { return v.ID == id })
}

// MissingVoters returns the voters that are down or lag, sorted by id.
//
// Unregistering a broker does not remove it from the quorum. So the result can include an unregistered broker.
func (s *Snapshot) MissingVoters() (missing []BrokerID) {
	for _, v := range s.Voters {
		b := s.Broker(v.ID) // It is nil for a node that is only a controller.
		isDown := b != nil && !b.Alive
		if !v.CaughtUp || isDown {
			missing = append(missing, v.ID)
		}
	}
	return missing
}
