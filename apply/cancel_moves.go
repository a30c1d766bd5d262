package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/journal"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// cancelPoll is the time between two checks of a cancel.
const cancelPoll = 200 * time.Millisecond

// cancelMoves cancels moves in flight with a null list (KIP-455). Once that shows, it restores
// the old order of the replicas, which Kafka does not.
func (s *session) cancelMoves(moves []plans.Move) (cancelled []plans.Move, refused []Left, err error) {
	c := cancellation{
		session: s,
		pending: moves,
		sentAt:  map[cancelRequest]time.Time{},
		showsBy: map[state.TopicPartition]time.Time{},
	}
	if err := c.carryOut(); err != nil || len(c.cancelled) == 0 {
		return c.cancelled, c.refused, err
	}
	slices.SortFunc(c.cancelled, func(a, b plans.Move) int { return a.Key().Compare(b.Key()) })
	partitions := mapSlice(c.cancelled, plans.Move.Key)
	err = s.recordMoves(journal.KindLost, c.cancelled)
	message := fmt.Sprintf("Cancelled %s: %s", phrase.Count(len(partitions), "move"), listPartitions(partitions))
	s.emit(Event{Kind: EventCanceled, Partitions: partitions, Message: message})
	return c.cancelled, c.refused, err
}

// cancellation is the state of one call of cancelMoves.
type cancellation struct {
	*session
	pending   []plans.Move
	cancelled []plans.Move
	refused   []Left

	sentAt  map[cancelRequest]time.Time
	showsBy map[state.TopicPartition]time.Time // for requests that Kafka may have carried out
}

type cancelRequest struct {
	stage     cancelStage
	partition state.TopicPartition
}

// carryOut runs rounds until no move is pending, or cancelTimeout has passed.
func (c *cancellation) carryOut() error {
	began := c.Clock.Now()
	for len(c.pending) > 0 {
		if err := c.observeMoves(); err != nil {
			return err
		}
		due := c.update()
		if len(c.pending) > 0 && c.view.at.Sub(began) > cancelTimeout {
			partitions := mapSlice(c.pending, plans.Move.Key)
			return fmt.Errorf("the moves of %s were cancelled, but the cluster still shows them", listPartitions(partitions))
		}
		for _, stage := range []cancelStage{sendCancel, sendReorder} {
			if err := c.send(stage, due[stage]); err != nil {
				return err
			}
		}
		if len(c.pending) == 0 {
			break
		}
		if err := c.sleep(cancelPoll); err != nil {
			return err
		}
	}
	return nil
}

// update compares the pending moves with the cluster, and returns those whose request is due.
func (c *cancellation) update() map[cancelStage][]plans.Move {
	now := c.view.at
	due := map[cancelStage][]plans.Move{}
	var pending []plans.Move
	for _, m := range c.pending {
		switch stage := c.view.cancelStage(m); stage {
		case undone:
			c.cancelled = append(c.cancelled, m)
		case wouldLoseData:
			why := fmt.Sprintf("its old brokers %v are all down, so it would lose its leader", m.Before)
			c.refused = append(c.refused, refusedCancel(m, why+". Start one of them, or let the move finish"))
		case tooLate:
			// Old metadata of a cancelled move can look like its end.
			if c.view.Partition(m.Key()) != nil && now.Before(c.showsBy[m.Key()]) {
				pending = append(pending, m)
			}
		case waitForEnd:
			pending = append(pending, m)
		case sendCancel, sendReorder:
			pending = append(pending, m)
			request := cancelRequest{stage: stage, partition: m.Key()}
			if now.Sub(c.sentAt[request]) >= metadataGracePeriod/2 {
				c.sentAt[request] = now
				due[stage] = append(due[stage], m)
			}
		}
	}
	c.pending = pending
	return due
}

// send cancels moves, or puts their replicas back in order. It gives up those that Kafka refuses.
func (c *cancellation) send(stage cancelStage, moves []plans.Move) error {
	if len(moves) == 0 {
		return nil
	}
	write := journal.Write{Op: journal.OpCancel, Moves: moves}
	requests := mapSlice(moves, func(m plans.Move) state.Reassignment { return state.Reassignment{TopicPartition: m.Key()} })
	if stage == sendReorder {
		write.Op = journal.OpReorder
		for i, m := range moves {
			requests[i].Replicas = m.Before
		}
	}
	errs, err := c.write(write, len(moves), func(ctx context.Context) ([]error, error) {
		return c.Cluster.Reassign(ctx, requests)
	})
	if err != nil {
		return err
	}
	for i, m := range moves {
		switch answer := errs[i]; {
		case outcomeOf(answer) != rejected:
			c.showsBy[m.Key()] = c.Clock.Now().Add(resendAfter(answer))
		case errors.Is(answer, kerr.NoReassignmentInProgress), errors.Is(answer, kerr.UnknownTopicOrPartition):
			// The move is over. The next round shows how it ended.
		default:
			c.refused = append(c.refused, refusedCancel(m, answer.Error()))
			c.pending = slices.DeleteFunc(c.pending, func(other plans.Move) bool { return other.Key() == m.Key() })
		}
	}
	return nil
}

func refusedCancel(m plans.Move, why string) Left {
	return Left{Topic: m.Topic, Partitions: []int32{m.Partition}, Why: why}
}

// cancelStage is how far the cancellation of a move is.
type cancelStage int

const (
	sendCancel    cancelStage = iota // it is in flight
	sendReorder                      // it was cancelled, and its replicas are in another order than before
	waitForEnd                       // its end does not show yet
	undone                           // the replicas are as before
	tooLate                          // it ended before the cancel came, or its topic was deleted
	wouldLoseData                    // to cancel it would leave the partition without a live replica
)

// cancelStage returns the stage of a move. The old list is never submitted for a partition in
// flight, because that would begin a second move.
func (v *view) cancelStage(m plans.Move) cancelStage {
	p := v.Partition(m.Key())
	switch {
	case p == nil:
		return tooLate
	case v.unconfirmed[m.Topic]:
		return waitForEnd
	case p.InFlight() && len(v.online(p, m.Before)) == 0:
		return wouldLoseData
	case p.InFlight():
		return sendCancel
	case slices.Equal(p.Replicas, m.Before):
		return undone
	case state.SameSet(p.Replicas, m.Before):
		return sendReorder
	case slices.Equal(p.Replicas, m.After):
		return tooLate
	}
	return waitForEnd
}
