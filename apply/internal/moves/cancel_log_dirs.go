package moves

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	"ballast/apply/internal/disks"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// LogDirMovesToCancel returns the moves between log dirs that ballast has started, according to the
// journal. If the argument all is true, it adds the moves of other tools.
func LogDirMovesToCancel(s *session.Session, all bool) ([]plans.LogDirMove, error) {
	moves := s.Recorded.SortedLogDirMoves()
	if !all {
		return moves, nil
	}
	snap, err := s.SnapshotOf(nil)
	if err != nil {
		return nil, err
	}
	isOfOtherTool := func(m plans.LogDirMove) bool { return !s.Recorded.HasLogDirMove(m.Request()) }
	others := lists.Filter(plans.LogDirMovesInFlight(snap), isOfOtherTool)
	return append(moves, others...), nil
}

// CancelLogDirMoves cancels moves between log dirs, and waits until the brokers show that. Kafka has no
// cancel request for them. Instead, a move is cancelled by asking for the log dir that the replica is
// still in. Moves that are already over are returned neither as cancelled nor as refused.
func CancelLogDirMoves(
	s *session.Session, moves []plans.LogDirMove,
) (cancelled []plans.LogDirMove, refused []step.Left, err error) {
	// over has the moves that have ended, but not because of this cancel.
	var over []plans.LogDirMove
	sent := map[state.AlterLogDir]bool{}      // the moves whose cancel was sent
	lastErrs := map[state.AlterLogDir]error{} // the result of each move's latest cancel
	began := s.Clock.Now()
	for len(moves) > 0 {
		answers := s.Cluster.ReplicaSizes(s.ReadCtx, partitionsByBroker(moves))
		overdue := s.Clock.Now().Sub(began) > session.MetadataGracePeriod
		var unanswered, moving []plans.LogDirMove
		var requests []state.AlterLogDir // requests[i] cancels moving[i].
		for _, m := range moves {
			answer, answered := answers[m.Broker]
			currentDir, futureDir := answer.Find(m.TopicPartition)
			wasSent, lastErr := sent[m.Request()], lastErrs[m.Request()]
			// If the move finishes right before the cancel arrives, the cancel starts a move back to the
			// old log dir. That move has to be cancelled too.
			isMoving := futureDir == m.To || (wasSent && futureDir == m.From)
			hasStopped := answered && !isMoving
			hasArrived := currentDir == m.To
			mustGiveUp := overdue || !s.View.Alive[m.Broker] || session.OutcomeOf(lastErr) == session.Rejected
			switch {
			case hasStopped && wasSent && !hasArrived:
				cancelled = append(cancelled, m)
			case hasStopped:
				over = append(over, m)
			case mustGiveUp:
				refused = append(refused, refusedDirCancel(m, lastErr))
			case answered:
				moving = append(moving, m)
				cancel := state.AlterLogDir{TopicPartition: m.TopicPartition, Broker: m.Broker, Path: currentDir}
				requests = append(requests, cancel)
			default:
				unanswered = append(unanswered, m)
			}
		}
		requestErrs, err := disks.AlterLogDirs(s, journal.OpCancelLogDir, requests)
		for i, requestErr := range requestErrs {
			sent[moving[i].Request()] = true
			lastErrs[moving[i].Request()] = requestErr
		}
		moves = append(unanswered, moving...)
		if err == nil && len(moves) > 0 {
			err = s.Sleep(cancelPoll)
		}
		if err != nil {
			return cancelled, refused, err
		}
	}
	if partitions := PartitionsOfDirMoves(cancelled); len(partitions) > 0 {
		message := fmt.Sprintf("Cancelled %s between log dirs: %s",
			phrase.Count(len(partitions), "move"), phrase.List("%s", partitions))
		s.Emit(event.Event{Kind: event.Canceled, Partitions: partitions, Message: message})
	}
	return cancelled, refused, recordLogDirMoves(s, journal.KindLost, slices.Concat(cancelled, over))
}

// PartitionsOfDirMoves returns the partitions of the given moves between log dirs.
func PartitionsOfDirMoves(moves []plans.LogDirMove) []state.TopicPartition {
	return lists.Map(moves, func(m plans.LogDirMove) state.TopicPartition { return m.TopicPartition })
}

func partitionsByBroker(moves []plans.LogDirMove) map[state.BrokerID][]state.TopicPartition {
	partitions := map[state.BrokerID][]state.TopicPartition{}
	for _, m := range moves {
		partitions[m.Broker] = append(partitions[m.Broker], m.TopicPartition)
	}
	return partitions
}

// refusedDirCancel describes a cancel that had no effect. err is the error of its last request, or nil.
func refusedDirCancel(m plans.LogDirMove, err error) step.Left {
	why := fmt.Sprintf("broker %d does not confirm the cancel. Check that it runs", m.Broker)
	var remedies []diag.Remedy
	if errors.Is(err, kerr.InvalidReplicaAssignment) {
		why = fmt.Sprintf("Kafka cannot cancel a move out of a cordoned log dir. Remove %q from %s of broker %d",
			m.From, state.CordonConfig, m.Broker)
		remedies = append(remedies, diag.Remedy{Purpose: "Then cancel again", Command: phrase.CancelCommand})
	} else if err != nil {
		why = fmt.Sprintf("broker %d refuses the cancel: %v", m.Broker, err)
	}
	return step.Left{
		Kind:       plans.MoveLogDir,
		Topic:      m.Topic,
		Partitions: []int32{m.Partition},
		Why:        why,
		Remedies:   remedies,
	}
}

// recordLogDirMoves writes a record of the given kind about moves between log dirs. It writes nothing if
// there are none.
func recordLogDirMoves(s *session.Session, kind journal.Kind, moves []plans.LogDirMove) error {
	if len(moves) == 0 {
		return nil
	}
	return s.Record(journal.Record{Kind: kind, LogDirMoves: moves})
}
