package state

// Voter is a node that votes in the KRaft metadata quorum (KIP-595).
type Voter struct {
	ID BrokerID
	// CaughtUp means that the voter has the quorum leader's metadata log, so its vote counts.
	CaughtUp bool
}
