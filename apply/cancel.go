package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/plans"
	"ballast/state"
)

// CancelResult is what Cancel did.
type CancelResult struct {
	Exit       Exit                   `json:"exit"` // 0, or 3 if something could not be cancelled
	Canceled   []state.TopicPartition `json:"canceled,omitempty"`
	Refused    []Left                 `json:"refused,omitempty"`   // it would lose the partition, or Kafka refused
	Others     []state.TopicPartition `json:"others,omitempty"`    // in flight and not ours: left alone
	Unordered  []state.TopicPartition `json:"unordered,omitempty"` // cancelled, but the order of their replicas before is unknown
	Restored   []ThrottleChange       `json:"restored,omitempty"`  // throttles of ours that were restored
	Throttles  []ThrottleChange       `json:"throttles,omitempty"` // ours that stay on, with what was Before
	HeldMinISR []HeldMinISR           `json:"held_min_isr,omitempty"`
	Reason     string                 `json:"reason,omitempty"`
}

// cancelTimeout is how long a cancel may take to show.
const cancelTimeout = 2 * time.Minute

// Cancel cancels the moves that its journal says ballast has started, and restores the
// throttles. With all, it also cancels the moves of other tools. An error means that nothing
// was written.
func Cancel(ctx context.Context, e Env, all bool) (CancelResult, error) {
	s, err := lockAndObserve(ctx, e)
	defer s.end()
	if err == nil {
		err = s.observeMoves() // a second answer, in case the first one lacks a topic
	}
	if err != nil {
		return CancelResult{}, err
	}
	var res CancelResult
	moves, unordered := s.movesToCancel(all, &res)
	moves, res.Refused, err = s.safeToCancel(moves)
	if err != nil {
		return CancelResult{}, err
	}
	dirMoves, err := s.logDirMovesToCancel(all)
	if err != nil {
		return CancelResult{}, err
	}
	if len(moves)+len(dirMoves) > 0 && s.journalState.Begin == nil {
		if err := s.begin(&journal.Begin{}); err != nil {
			return CancelResult{}, err
		}
	}
	cancelled, refused, err := s.cancelMoves(moves)
	res.Canceled = mapSlice(cancelled, plans.Move.Key)
	res.Refused = append(res.Refused, refused...)
	res.Unordered = filter(res.Canceled, func(tp state.TopicPartition) bool { return unordered[tp] })
	s.warnOfUnknownOrder(res.Unordered)
	if err == nil {
		dirMoves, refused, err = s.cancelLogDirMoves(dirMoves)
		res.Canceled = append(res.Canceled, partitionsOfDirMoves(dirMoves)...)
		res.Refused = append(res.Refused, refused...)
	}
	r := newRun(s, Options{Plan: &plans.Plan{}})
	if err == nil && s.journalState.Begin != nil {
		err = endCancel(r, len(res.Refused) == 0)
	}
	res.Restored = r.settings.restored
	res.Throttles, res.HeldMinISR = r.settings.remaining()
	if err != nil {
		res.Reason = err.Error()
	}
	if err != nil || len(res.Refused)+len(res.Throttles)+len(res.HeldMinISR) > 0 {
		res.Exit = ExitStopped
	}
	return res, nil
}

func (s *session) warnOfUnknownOrder(partitions []state.TopicPartition) {
	if len(partitions) == 0 {
		return
	}
	message := fmt.Sprintf("The preferred leader of %s can differ from before, because another tool started these moves. "+
		"`ballast apply` corrects declared topics", listPartitions(partitions))
	s.emit(Event{Kind: EventWarning, Partitions: partitions, Message: message})
}

// movesToCancel returns the moves to cancel, and those of them whose earlier replica order
// is unknown. It lists the moves that it leaves alone in the result.
func (s *session) movesToCancel(all bool, res *CancelResult) (moves []plans.Move, unordered map[state.TopicPartition]bool) {
	before := s.listsBefore()
	unordered = map[state.TopicPartition]bool{}
	for tp, p := range s.view.Partitions {
		if !p.InFlight() {
			if m, ok := s.journalState.Cancels[tp]; ok && !slices.Equal(p.Replicas, m.After) {
				moves = append(moves, m) // a cancel that was killed before the list was in order
			}
			continue
		}
		m, ours := s.journalState.Moves[tp]
		ours = ours && slices.Equal(m.After, p.Target())
		if !ours {
			// Kafka restores the set of replicas, but not their order. That is only known if
			// there is a single replica, or if the plan in the journal has it.
			m = plans.Move{Topic: tp.Topic, Partition: tp.Partition, Before: state.Without(p.Replicas, p.Adding), After: p.Target()}
			if list := before[tp]; state.SameSet(list, m.Before) {
				m.Before = list
			} else {
				unordered[tp] = len(m.Before) > 1
			}
		}
		if ours || all {
			moves = append(moves, m)
		} else {
			res.Others = append(res.Others, tp)
		}
	}
	return moves, unordered
}

// listsBefore returns the last known replica lists of the partitions in the journal's plan:
// the planned list if its move has ended, or else the one that the plan began with.
func (s *session) listsBefore() map[state.TopicPartition][]state.BrokerID {
	out := map[state.TopicPartition][]state.BrokerID{}
	if s.journalState.Begin == nil || len(s.journalState.Begin.Plan) == 0 {
		return out
	}
	p, err := s.journalState.Begin.DecodePlan(s.Journal.Name())
	if err != nil {
		return out
	}
	for _, step := range p.Steps {
		for _, m := range step.Moves {
			if step.Kind == plans.Reassign && !s.journalState.Ended[m.Key()] {
				out[m.Key()] = m.Before
			} else if step.Kind != plans.ElectLeaders || out[m.Key()] == nil {
				out[m.Key()] = m.After
			}
		}
	}
	return out
}

// endCancel restores the settings that no move in flight needs. It ends the journal if all
// moves were cancelled.
func endCancel(r *run, allCancelled bool) error {
	if err := r.observeMoves(); err != nil {
		return err
	}
	var ended []plans.Move
	wanted := wantedSettings{}
	for _, m := range r.journalState.SortedMoves() {
		if p := r.view.Partition(m.Key()); p != nil && p.InFlight() {
			wanted.keep(throttleKeys(m.Topic, p.Replicas)...)
			wanted.keep(temporary.MinISRKey(m.Topic))
		} else {
			ended = append(ended, m)
		}
	}
	for request := range r.journalState.LogDirMoves {
		wanted.keep(dirRateKey(request.Broker))
	}
	if err := r.recordMoves(journal.KindLost, ended); err != nil {
		return err
	}
	if err := r.settings.releaseAll(wanted); err != nil {
		return err
	}
	if !allCancelled || len(r.journalState.Moves) > 0 || r.journalState.Complete() {
		return nil
	}
	return r.record(journal.Record{Kind: journal.KindEnd, Holder: &r.Holder, Note: journal.NoteCancelled})
}

// observeMoves reads the metadata until it has the moves in flight.
func (s *session) observeMoves() error {
	return s.retryRead("the moves in progress", cancelTimeout, func(context.Context) error {
		err := s.observe(0)
		if err == nil && s.view.movesUnknown {
			return errors.New("the controller does not list them. Check that it runs, and that ballast has Describe on the cluster")
		}
		return err
	})
}
