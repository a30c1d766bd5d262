package moves

import (
	"errors"
	"fmt"
	"slices"
	"time"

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
	snap, err := s.SnapshotOf(nil) // This reads the whole cluster, and waits for no particular topic.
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
	c := dirCanceller{session: s}
	defer func() { warnOfPausedRetention(s, c.cancelled) }()
	for _, m := range moves {
		c.open = append(c.open, &dirCancel{move: m, waitingSince: s.Clock.Now()})
	}
	for len(c.open) > 0 {
		if err := c.round(); err != nil {
			return c.cancelled, c.refused, err
		}
	}
	if partitions := PartitionsOfDirMoves(c.cancelled); len(partitions) > 0 {
		message := fmt.Sprintf("Cancelled %s between log dirs: %s",
			phrase.Count(len(partitions), "move"), phrase.List("%s", partitions))
		s.Emit(event.Event{Kind: event.Canceled, Partitions: partitions, Message: message})
	}
	// This record tells the journal that the moves no longer run. A refused move may still run, so it is left out.
	return c.cancelled, c.refused, recordLogDirMoves(s, journal.KindLost, slices.Concat(c.cancelled, c.over))
}

// warnOfPausedRetention names the brokers to restart after a cancel, unless the cluster is known not to need that.
func warnOfPausedRetention(s *session.Session, cancelled []plans.LogDirMove) {
	if len(cancelled) == 0 || s.View.MetadataVersion >= state.VersionWithResumedRetention {
		return
	}
	brokers := lists.SortedUnique(lists.Map(cancelled, func(m plans.LogDirMove) state.BrokerID { return m.Broker }))
	s.Warn("Restart %s, unless you run Kafka 4.2 or later. Until then, retention and compaction stay off for the "+
		"replicas whose moves were cancelled, so their disks can fill (KAFKA-19458)", phrase.Brokers(brokers))
}

// dirCanceller is the state of one call of CancelLogDirMoves. Each move begins in open, and ends in one of the
// other three lists.
type dirCanceller struct {
	session *session.Session
	open    []*dirCancel

	cancelled []plans.LogDirMove
	// over has the moves that have ended, but not because of a cancel.
	over []plans.LogDirMove
	// refused has the moves whose cancel the broker has rejected, or has not confirmed.
	refused []step.Left
}

// dirCancel is the attempt to cancel one move between log dirs.
type dirCancel struct {
	move plans.LogDirMove
	// wasSent means that a cancel was sent at least once. lastErr is the result of the latest one.
	wasSent bool
	lastErr error
	// waitingSince is when the first cancel was sent. Until then, it is when the attempt began.
	waitingSince time.Time
}

// round asks the brokers where the replicas of the open moves are, and sends a cancel for each move that still runs.
// If any move stays open, round then sleeps, so that the brokers have time to act.
func (c *dirCanceller) round() error {
	s := c.session
	openMoves := lists.Map(c.open, func(d *dirCancel) plans.LogDirMove { return d.move })
	responses := s.Cluster.ReplicaSizes(s.ReadCtx, partitionsByBroker(openMoves))

	var withoutResponse, running []*dirCancel
	var requests []state.AlterLogDir // requests[i] cancels running[i].
	for _, d := range c.open {
		m := d.move
		response, responded := responses[m.Broker]
		currentDir, futureDir := response.Find(m.TopicPartition) // Both are "" without a response.
		// One hanging broker delays all responses. That must not keep the other brokers from getting their cancels.
		needsFirstCancel := responded && !d.wasSent
		overdue := !needsFirstCancel && s.Clock.Now().Sub(d.waitingSince) > session.MetadataGracePeriod
		switch {
		case responded && !d.stillCopies(futureDir):
			c.noteStopped(d, currentDir)
		case overdue || c.isHopeless(d):
			c.refused = append(c.refused, refusedDirCancel(m, d.lastErr))
		case responded:
			running = append(running, d)
			requests = append(requests, state.AlterLogDir{TopicPartition: m.TopicPartition, Broker: m.Broker, Path: currentDir})
		default:
			withoutResponse = append(withoutResponse, d)
		}
	}

	requestErrs, err := disks.AlterLogDirs(s, journal.OpCancelLogDir, requests)
	if err != nil {
		return err
	}
	for i, requestErr := range requestErrs {
		d := running[i]
		if !d.wasSent {
			d.waitingSince = s.Clock.Now()
		}
		d.wasSent, d.lastErr = true, requestErr
	}
	c.open = append(withoutResponse, running...)
	if len(c.open) == 0 {
		return nil
	}
	return s.Sleep(cancelPoll)
}

// stillCopies reports whether there is a copy to cancel. futureDir is the log dir into which the broker is copying
// the replica, or "".
//
// A cancel can itself start a copy. Take a move from /a to /b, whose cancel asks for /a. If the move finishes just
// before the cancel arrives, the broker starts to copy back to /a. The next cancel stops that copy by asking for /b.
func (d *dirCancel) stillCopies(futureDir string) bool {
	copiesBack := d.wasSent && futureDir == d.move.From
	return futureDir == d.move.To || copiesBack
}

// noteStopped records the result of a move that no longer copies. currentDir is where its replica is now. If the
// replica has reached the target, the move has finished, even if a cancel was sent.
func (c *dirCanceller) noteStopped(d *dirCancel, currentDir string) {
	if d.wasSent && currentDir != d.move.To {
		c.cancelled = append(c.cancelled, d.move)
	} else {
		c.over = append(c.over, d.move)
	}
}

// isHopeless reports whether another cancel cannot help, because the broker is down or has rejected the last one.
func (c *dirCanceller) isHopeless(d *dirCancel) bool {
	return !c.session.View.Alive[d.move.Broker] || session.OutcomeOf(d.lastErr) == session.Rejected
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
