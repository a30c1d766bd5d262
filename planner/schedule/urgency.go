package schedule

import "cmp"

// This file decides what comes first. Plans, their estimates and apply all follow this order:
//
//  1. Leaders leave a broker with leaders = false.
//  2. Partitions that refuse writes get replicas, the smallest first.
//  3. Disks that would fill during the run are relieved, the soonest first.
//  4. Partitions that lack redundancy get replicas, those with the fewest first.
//  5. Moves that hold up another change, such as adding partitions, come next.
//  6. The rest of drains, rules and balance follows.
//
// Item 1 copies no data. It is a step of its own (plans.Demote), whose leader changes come before those of any move.
// Items 2 to 6 are the values of Urgency, from RefusesWrites down to Routine.

// Urgency says how soon a move is needed. A higher value starts earlier.
type Urgency int8

// The degrees of urgency, from the lowest to the highest.
const (
	Routine Urgency = iota
	Awaited
	LacksRedundancy
	DiskFills
	RefusesWrites
)

// Need has the facts that decide how urgent a move is. The zero value is a routine move.
type Need struct {
	// Live and LiveAfter count the partition's online replicas before and after the move.
	Live, LiveAfter int
	// Unwritable means that the partition has a leader, but refuses writes with acks=all.
	Unwritable bool
	// DiskFullIn is set if the move frees space on a filling disk. It is the time in seconds until that disk is full.
	DiskFullIn int64
	// Awaited means that another change of the topic cannot start before the topic's moves have ended.
	Awaited bool
}

// IsRepair reports whether the move gives the partition more online replicas.
func (n *Need) IsRepair() bool { return n.LiveAfter > n.Live }

// Urgency returns how soon the move is needed.
func (n *Need) Urgency() Urgency {
	switch {
	case n.IsRepair() && n.Unwritable:
		return RefusesWrites
	case n.DiskFullIn > 0:
		return DiskFills
	case n.IsRepair():
		return LacksRedundancy
	case n.Awaited:
		return Awaited
	}
	return Routine
}

// IsEmergency reports whether u is DiskFills or RefusesWrites. Such a move must not wait for a less urgent copy to end,
// because that can take hours. So [Window] treats the move specially:
//   - The move can start while less urgent copies run, even if that exceeds the [Limits].
//   - While the move runs, no less urgent large copy starts from its sender or to its receivers. [Limits] says which
//     copies are large.
func (u Urgency) IsEmergency() bool { return u >= DiskFills }

// Compare sorts moves in the order in which they start.
func Compare(a, b *Move) int { return a.Rank().Compare(b.Rank()) }

// Rank has the few values that decide a move's position in the order of [Compare].
type Rank struct {
	urgency Urgency
	// These order the moves of the same urgency. Lower values start earlier.
	first, second int64
}

// Rank returns the move's place in the order of [Compare]. Among moves of the same urgency, these come first:
//   - RefusesWrites and Awaited: small moves, since they help soonest
//   - DiskFills: moves for the disk that fills soonest, and then small moves
//   - LacksRedundancy: partitions with the fewest online replicas, and then large moves
//   - Routine: large moves, so that no long copy is left for the end
func (m *Move) Rank() Rank {
	switch urgency := m.Urgency(); urgency {
	case RefusesWrites, Awaited:
		return Rank{urgency: urgency, first: m.Bytes}
	case DiskFills:
		return Rank{urgency: urgency, first: m.DiskFullIn, second: m.Bytes}
	case LacksRedundancy:
		return Rank{urgency: urgency, first: int64(m.Live), second: -m.Bytes}
	default:
		return Rank{urgency: urgency, first: -m.Bytes}
	}
}

// Compare returns a negative number if a move of rank r starts before a move of the other rank.
func (r Rank) Compare(other Rank) int {
	return cmp.Or(
		cmp.Compare(other.urgency, r.urgency), // The higher urgency comes first.
		cmp.Compare(r.first, other.first),
		cmp.Compare(r.second, other.second),
	)
}
