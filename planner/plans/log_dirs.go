package plans

import (
	"cmp"
	"slices"

	"ballast/state"
)

// LogDirMove moves a replica between two log dirs of its broker (KIP-113). The partition's
// replicas, ISR and leader stay the same.
type LogDirMove struct {
	state.TopicPartition
	Broker state.BrokerID `json:"broker"`
	From   string         `json:"from"`
	To     string         `json:"to"`
	// Bytes is how much is left to copy, or nil if that is unknown.
	Bytes *int64 `json:"bytes,omitempty"`
	// Cause is the address of the block that asks for the move. A move that drains a log dir has the address of the
	// broker. Every other move has BalanceAddress.
	Cause Address `json:"cause"`
	// InFlight is true if the move is already running. Apply then only waits for it.
	InFlight bool `json:"in_flight,omitempty"`
}

// Size returns how much is left to copy.
func (m *LogDirMove) Size() state.Size {
	if m.Bytes == nil {
		return state.Size{}
	}
	return state.KnownSize(*m.Bytes)
}

// Request returns the request that starts the move.
func (m *LogDirMove) Request() state.AlterLogDir {
	return state.AlterLogDir{TopicPartition: m.TopicPartition, Broker: m.Broker, Path: m.To}
}

// CompareLogDirMoves orders moves by broker and partition.
func CompareLogDirMoves(a, b LogDirMove) int {
	return cmp.Or(cmp.Compare(a.Broker, b.Broker), a.Compare(b.TopicPartition))
}

// LogDirMovesInFlight returns the moves between log dirs that are running in a cluster, sorted.
// Their Bytes and Cause are not set.
func LogDirMovesInFlight(s *state.Snapshot) (moves []LogDirMove) {
	for tp, p := range s.Partitions {
		for id, future := range p.Future {
			m := LogDirMove{TopicPartition: tp, Broker: id, From: p.LogDirs.On(id), To: future.Path, InFlight: true}
			moves = append(moves, m)
		}
	}
	slices.SortFunc(moves, CompareLogDirMoves)
	return moves
}

// LogDir shows how full a log dir is before and after a plan. If the capacity is known, the used
// bytes are those of the whole volume, including data that is not Kafka's. Otherwise they are the
// sum of the replicas' sizes.
type LogDir struct {
	Path string `json:"path"`
	// TotalBytes is the capacity of the volume, or 0 if it is unknown.
	TotalBytes int64 `json:"total_bytes,omitempty"`
	UsedBefore int64 `json:"used_bytes_before"`
	UsedAfter  int64 `json:"used_bytes_after"`
	Offline    bool  `json:"offline,omitempty"`
	// Closed is true if the configuration empties the log dir, so that it must get no new replicas.
	Closed bool `json:"closed,omitempty"`
}

// ClosesLogDir reports whether the configuration keeps new replicas out of a log dir.
func (p *Plan) ClosesLogDir(id state.BrokerID, path string) bool {
	return slices.ContainsFunc(p.Brokers, func(b Broker) bool {
		return b.ID == id && slices.ContainsFunc(b.LogDirs, func(d LogDir) bool { return d.Path == path && d.Closed })
	})
}

// addLogDirMoves adds one step per broker and cause. Each step waits for the reassignments that involve its broker,
// because those can free space, and would compete for the same disks.
func (o *stepBuilder) addLogDirMoves(moves []LogDirMove) {
	if len(moves) == 0 {
		return
	}
	reassignStepsOf := o.reassignStepsByBroker()
	type group struct {
		broker state.BrokerID
		cause  Address
	}
	stepIDs := map[group]int{}
	for _, m := range moves {
		g := group{broker: m.Broker, cause: m.Cause}
		if _, hasStep := stepIDs[g]; !hasStep {
			emptyStep := Step{Kind: MoveLogDir, Address: m.Cause, Broker: &g.broker, Throttle: o.settings.BytesPerSecond}
			stepIDs[g] = o.add(emptyStep, reassignStepsOf[m.Broker]...)
		}
		step := o.step(stepIDs[g])
		step.LogDirMoves = append(step.LogDirMoves, m)
		step.Bytes += m.Size().Bytes
	}
}

// reassignStepsByBroker returns, for each broker, the ids of the reassign steps in which the broker has a replica
// before or after a move. An id can occur several times.
func (o *stepBuilder) reassignStepsByBroker() map[state.BrokerID][]int {
	stepIDs := map[state.BrokerID][]int{}
	for _, stepID := range o.reassigns {
		for _, m := range o.step(stepID).Moves {
			for _, broker := range slices.Concat(m.Before, m.After) {
				stepIDs[broker] = append(stepIDs[broker], stepID)
			}
		}
	}
	return stepIDs
}

// LogDirBytes returns how many bytes the moves between log dirs copy. A move of unknown size counts as 0.
func (p *Plan) LogDirBytes() int64 {
	var sum int64
	for i := range p.LogDirMoves {
		sum += p.LogDirMoves[i].Size().Bytes
	}
	return sum
}
