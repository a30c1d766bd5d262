package moves

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/internal/settings"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// cancelPoll is the time between two checks of a cancel.
const cancelPoll = 200 * time.Millisecond

// Cancel cancels moves between brokers (KIP-455), and waits until the cluster shows that. A move that ends
// before its cancel arrives is returned neither as cancelled nor as refused.
//
// Kafka's cancel restores the set of replicas but not their order, so Cancel restores the order with a
// second request. Kafka 4.4 refuses that request if a replica is on a cordoned broker. Such a partition
// counts as cancelled, and Cancel warns that its order has changed.
func Cancel(s *session.Session, moves []plans.Move) (cancelled []plans.Move, refused []step.Left, err error) {
	c := cancellation{
		session:      s,
		pending:      moves,
		sentAt:       map[cancelRequest]time.Time{},
		showsBy:      map[state.TopicPartition]time.Time{},
		needsReorder: map[state.TopicPartition]bool{},
	}
	if err := c.runRounds(); err != nil || len(c.cancelled) == 0 {
		return c.cancelled, c.refused, err
	}
	slices.SortFunc(c.cancelled, func(a, b plans.Move) int { return a.Key().Compare(b.Key()) })
	partitions := lists.Map(c.cancelled, plans.Move.Key)
	err = s.RecordMoves(journal.KindLost, c.cancelled)
	message := fmt.Sprintf("Cancelled %s: %s", phrase.Count(len(partitions), "move"), phrase.List("%s", partitions))
	s.Emit(event.Event{Kind: event.Canceled, Partitions: partitions, Message: message})
	if len(c.reorderRefused) > 0 {
		s.Warn("The preferred leader of %s can differ from before, "+
			"because Kafka does not reorder replicas on a cordoned broker", phrase.List("%s", c.reorderRefused))
	}
	return c.cancelled, c.refused, err
}

// cancellation is the state of one call of Cancel.
type cancellation struct {
	session *session.Session

	pending   []plans.Move
	cancelled []plans.Move
	refused   []step.Left
	// reorderRefused lists the cancelled partitions whose old replica order Kafka has refused to restore.
	reorderRefused []state.TopicPartition

	// sentAt is when each request was last sent.
	sentAt map[cancelRequest]time.Time
	// showsBy has a deadline for each partition. If Kafka has carried out the last request, the metadata
	// must show it by then.
	showsBy map[state.TopicPartition]time.Time
	// needsReorder marks the partitions whose cancel is known to have changed the replica order. The metadata cannot
	// be trusted for this, because a broker that has not even learned of the move still shows the old order.
	needsReorder map[state.TopicPartition]bool
}

type cancelRequest struct {
	stage     cancelStage
	partition state.TopicPartition
}

// runRounds reads the cluster and sends the requests that are due, until no move is pending or
// CancelTimeout has passed.
func (c *cancellation) runRounds() error {
	began := c.session.Clock.Now()
	var lag session.LagReporter
	for len(c.pending) > 0 {
		if err := ObserveMoves(c.session); err != nil {
			return err
		}
		due := c.update()
		if len(c.pending) > 0 && c.session.View.At.Sub(began) > CancelTimeout {
			partitions := lists.Map(c.pending, plans.Move.Key)
			return fmt.Errorf("the moves of %s were cancelled, but the cluster still shows them", phrase.List("%s", partitions))
		}
		for _, stage := range []cancelStage{sendCancel, sendReorder} {
			if err := c.send(stage, due[stage]); err != nil {
				return err
			}
		}
		if len(c.pending) == 0 {
			break
		}
		if hasSentRequest := len(c.showsBy) > 0; hasSentRequest {
			lag.Report(c.session, "the cancel of "+phrase.List("%s", lists.Map(c.pending, plans.Move.Key)))
		}
		if err := c.session.Sleep(cancelPoll); err != nil {
			return err
		}
	}
	return nil
}

// update compares the pending moves with the cluster, and returns those whose request is due.
func (c *cancellation) update() map[cancelStage][]plans.Move {
	now := c.session.View.At
	due := map[cancelStage][]plans.Move{}
	var pending []plans.Move
	for _, m := range c.pending {
		switch stage := c.correctedStage(m); stage {
		case undone:
			c.cancelled = append(c.cancelled, m)
		case wouldLoseData:
			why := fmt.Sprintf("its old brokers %v are all down, so it would lose its leader", m.Before)
			c.refused = append(c.refused, refusedCancel(m, why+". Start one of them, or let the move finish"))
		case tooLate:
			// The move leaves the pending list, and counts neither as cancelled nor as refused. But stale metadata of a
			// cancelled move can look as if the move had finished. So the move stays while a cancel may still show.
			exists := c.session.View.Partition(m.Key()) != nil
			deadline, wasSent := c.showsBy[m.Key()]
			cancelMayStillShow := exists && wasSent && now.Before(deadline)
			if cancelMayStillShow {
				pending = append(pending, m)
			}
		case waitForEnd:
			pending = append(pending, m)
		case sendCancel, sendReorder:
			pending = append(pending, m)
			request := cancelRequest{stage: stage, partition: m.Key()}
			const resendEvery = session.MetadataGracePeriod / 2
			if now.Sub(c.sentAt[request]) >= resendEvery {
				c.sentAt[request] = now
				due[stage] = append(due[stage], m)
			}
		}
	}
	c.pending = pending
	return due
}

// correctedStage returns how far the cancellation of a move has come. It corrects stageInView in two cases in which
// the metadata can be stale.
func (c *cancellation) correctedStage(m plans.Move) cancelStage {
	shown := stageInView(c.session.View, m)
	looksOver := shown == undone || c.session.View.Ending[m.Key()]
	switch {
	case looksOver && c.needsReorder[m.Key()]:
		// Kafka has accepted a cancel that changes the order. So the reorder is due, whatever order the view shows.
		return sendReorder
	case shown == sendReorder && c.session.MayUndoMove(m.Key(), m.Before):
		// The view shows the old replicas, but the move may have finished. A reorder would then copy the data back.
		return waitForEnd
	}
	return shown
}

// send sends one request that cancels moves or restores their replica order, depending on stage. A move
// whose request Kafka refuses is no longer pending.
func (c *cancellation) send(stage cancelStage, moves []plans.Move) error {
	if len(moves) == 0 {
		return nil
	}
	write := journal.Write{Op: journal.OpCancel, Moves: moves}
	requests := lists.Map(moves, func(m plans.Move) state.Reassignment {
		return state.Reassignment{TopicPartition: m.Key()} // A request without replicas cancels the move.
	})
	if stage == sendReorder {
		write.Op = journal.OpReorder
		for i, m := range moves {
			requests[i].Replicas = m.Before
		}
	}
	errs, err := c.session.Write(write, len(moves), func(ctx context.Context) ([]error, error) {
		return c.session.Cluster.Reassign(ctx, requests)
	})
	if err != nil {
		return err
	}
	for i, m := range moves {
		answer := errs[i]
		switch {
		case session.OutcomeOf(answer) != session.Rejected: // Kafka has carried out the request, or may have.
			c.showsBy[m.Key()] = c.session.Clock.Now().Add(settings.ResendAfter(answer))
			if answer == nil {
				c.noteAccepted(stage, m)
			}
		case errors.Is(answer, kerr.NoReassignmentInProgress), errors.Is(answer, kerr.UnknownTopicOrPartition):
			// The move is over. The next round shows how it ended.
		case stage == sendReorder && state.IsCordonRefusal(answer):
			c.cancelled = append(c.cancelled, m)
			c.reorderRefused = append(c.reorderRefused, m.Key())
			c.removeFromPending(m)
		default:
			c.refused = append(c.refused, refusedCancel(m, answer.Error()))
			c.removeFromPending(m)
		}
	}
	return nil
}

// noteAccepted updates needsReorder after Kafka has accepted a request for a move.
func (c *cancellation) noteAccepted(stage cancelStage, m plans.Move) {
	if stage == sendCancel && changesOrder(c.session.View.Partition(m.Key()), m) {
		c.needsReorder[m.Key()] = true
		return
	}
	delete(c.needsReorder, m.Key()) // The request was the reorder itself, or a cancel that needs none.
}

// changesOrder reports whether Kafka's cancel of a running move restores its old replicas in another order.
// For example, Kafka lists the move [1 2 3] -> [3 2 4] as [3 2 4 1], so a cancel leaves [3 2 1].
func changesOrder(p *state.Partition, m plans.Move) bool {
	restored := state.Without(p.Replicas, p.Adding)
	return state.SameSet(restored, m.Before) && !slices.Equal(restored, m.Before)
}

func (c *cancellation) removeFromPending(m plans.Move) {
	c.pending = slices.DeleteFunc(c.pending, func(other plans.Move) bool { return other.Key() == m.Key() })
}

func refusedCancel(m plans.Move, why string) step.Left {
	return step.Left{Topic: m.Topic, Partitions: []int32{m.Partition}, Why: why}
}

// cancelStage says how far the cancellation of a move has come.
type cancelStage int

const (
	sendCancel    cancelStage = iota // The move is still in progress.
	sendReorder                      // The move was cancelled, but its replicas are in another order than before.
	waitForEnd                       // The move is over, but the metadata does not show the outcome yet.
	undone                           // The replicas are as before the move.
	tooLate                          // The move finished before the cancel, or its topic was deleted.
	wouldLoseData                    // A cancel would leave the partition without a live replica.
)

// stageInView returns how far the cancellation of a move has come in a view. It never returns
// sendReorder while the move is in progress, because submitting the old list would then start a second
// move.
func stageInView(v *session.View, m plans.Move) cancelStage {
	p := v.Partition(m.Key())
	switch {
	case p == nil:
		return tooLate
	case v.Unconfirmed[m.Topic], v.Ending[m.Key()]:
		return waitForEnd
	case p.InFlight() && len(v.Online(p, m.Before)) == 0:
		return wouldLoseData
	case p.InFlight():
		return sendCancel
	case slices.Equal(p.Replicas, m.Before):
		return undone
	case state.SameSet(p.Replicas, m.Before):
		return sendReorder
	case state.SameSet(p.Replicas, m.After):
		return tooLate
	}
	return waitForEnd
}

// CancelTimeout is how long to wait for a cancel to become visible.
const CancelTimeout = state.LagTimeout

// ObserveMoves refreshes the session's view, and retries until the view has the moves in progress. If
// ballast lacks the right to list them and the journal has no moves, a view without the list is good
// enough.
func ObserveMoves(s *session.Session) error {
	return s.RetryRead("the moves in progress", CancelTimeout, func(context.Context) error {
		if err := s.Observe(0); err != nil {
			return err
		}
		if !s.View.MovesUnknown {
			return nil
		}
		canDoWithout := len(s.Recorded.Moves) == 0 && s.View.DeniesMoves()
		if canDoWithout {
			return nil
		}
		return errors.New("the controller does not list them. " +
			"Check that it runs, and that ballast has Describe on the cluster")
	})
}
