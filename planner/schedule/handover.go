package schedule

import (
	"cmp"
	"slices"

	"ballast/internal/lists"
)

// A handover gives a partition another leader before its copy starts. The leader sends the data, so without
// handovers a draining broker must send all partitions that it leads. The new leader is called the successor.
// As in Move, brokers are indexes and not Kafka's ids.

// Clients notice each leader change. So handovers must shorten a run both by this fraction and by this many seconds.
const (
	minHandoverGain    = 0.1
	minHandoverSeconds = 30
)

// Handover says that the broker To should lead before the move with the index Move starts.
type Handover struct {
	Move int
	To   int32
}

// Handovers chooses the handovers that keep the senders from limiting the run, or none if they gain too little. The
// function successors returns the brokers that can lead the partition of the move at the given index. It is called only
// for moves that remove their leader.
func Handovers(moves []*Move, successors func(move int) []int32, brokerCount int, l Limits) []Handover {
	t := trafficOf(moves, brokerCount)
	var leaving []int // The indexes of the moves that remove their leader.
	for i, m := range moves {
		removesLeader := m.NewLeader && m.Source != None
		if removesLeader {
			leaving = append(leaving, i)
		}
	}
	if len(leaving) == 0 {
		return nil
	}
	secondsWithout := l.runSeconds(t, len(leaving))

	// Hand over the largest partitions first, while the successors still have the most room.
	slices.SortStableFunc(leaving, func(a, b int) int { return cmp.Compare(moves[b].Bytes, moves[a].Bytes) })
	mostReceived := slices.Max(t.received)
	wasBottleneck := t.sendingBottlenecks(mostReceived)
	var chosen []Handover
	for _, i := range leaving {
		m := moves[i]
		// A broker that began as a bottleneck hands over all the partitions that it can, even once it has little left
		// to send. The reason is that Limits.Leaders holds back a move that removes its leader. So the last moves of
		// that broker could start late, and delay the end of the run.
		if !wasBottleneck[m.Source] {
			continue
		}
		if to := t.chooseSuccessor(m, successors(i), mostReceived); to != None {
			t.sent[m.Source] -= m.bytesToSend()
			t.sent[to] += m.bytesToSend()
			chosen = append(chosen, Handover{Move: i, To: to})
		}
	}

	// A successor need not be the final leader. So assume the worst: a handover adds a leader change, and saves none.
	secondsWith := l.runSeconds(t, len(leaving)+len(chosen))
	saved := secondsWithout - secondsWith
	if saved < max(minHandoverGain*secondsWithout, minHandoverSeconds) {
		return nil
	}
	return chosen
}

// sendingBottlenecks reports for each broker whether it sends enough to limit the run. mostReceived is the bytes that
// the busiest receiver gets. Handovers do not change those bytes, so a broker that sends far less is no bottleneck.
func (t traffic) sendingBottlenecks(mostReceived int64) []bool {
	const share = 0.8 // This rough margin includes the senders that are almost as busy as the busiest receiver.
	limit := share * float64(mostReceived)
	return lists.Map(t.sent, func(bytes int64) bool { return float64(bytes) > limit })
}

// chooseSuccessor returns the candidate that has the least to send. It returns None if the move has nothing to send,
// or if a handover to that candidate would only create another bottleneck.
//
// For example, the leader sends 100 GB, and the busiest receiver gets 40 GB. The candidate can then take the move if
// it would send less than 100 GB. Once the leader is down to 10 GB, the candidate can still send up to 40 GB.
func (t traffic) chooseSuccessor(m *Move, candidates []int32, mostReceived int64) int32 {
	if m.bytesToSend() == 0 || len(candidates) == 0 {
		return None
	}
	to := slices.MinFunc(candidates, func(a, b int32) int { return cmp.Compare(t.sent[a], t.sent[b]) })
	wouldSend := t.sent[to] + m.bytesToSend()
	evensSenders := wouldSend < t.sent[m.Source]
	endsWithReceivers := wouldSend <= mostReceived // The run must wait that long for the busiest receiver anyway.
	if evensSenders || endsWithReceivers {
		return to
	}
	return None
}

// bytesToSend returns the bytes that the leader sends to all new replicas together, or 0 if they are unknown.
func (m *Move) bytesToSend() int64 { return m.size() * int64(len(m.To)) }

// runSeconds estimates how long a run takes. It assumes that copies continue during the pauses between elections, so
// the longer of the two times decides.
func (l Limits) runSeconds(t traffic, leaderChanges int) float64 {
	return max(t.minSeconds(l.Rate), l.ElectionSeconds(leaderChanges))
}

// ElectionSeconds returns the total pause between batches of elections, for the given number of leader changes.
func (l Limits) ElectionSeconds(changes int) float64 {
	pauses := max(changes-1, 0) / max(l.Leaders, 1)
	return float64(pauses) * l.Every
}
