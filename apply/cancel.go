package apply

import (
	"context"
	"fmt"
	"slices"

	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/apply/moves"
	"ballast/apply/session"
	"ballast/apply/settings"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/internal/phrase"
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
	Restored   []event.ThrottleChange `json:"restored,omitempty"`  // throttles of ours that were restored
	Throttles  []event.ThrottleChange `json:"throttles,omitempty"` // ours that stay on, with what was Before
	HeldMinISR []HeldMinISR           `json:"held_min_isr,omitempty"`
	Reason     string                 `json:"reason,omitempty"`
}

// Cancel cancels the moves that its journal says ballast has started, and restores the
// throttles. With all, it also cancels the moves of other tools. An error means that nothing
// was written.
func Cancel(ctx context.Context, e Env, all bool) (CancelResult, error) {
	s, err := lockAndObserve(ctx, e)
	defer s.End()
	if err == nil {
		err = moves.ObserveMoves(s) // a second answer, in case the first one lacks a topic
	}
	if err != nil {
		return CancelResult{}, err
	}
	if all && s.View.DeniesMoves() {
		return CancelResult{}, &Refusal{
			Code:    "unsupported",
			Summary: "The cluster does not list its moves",
			Next:    "Nothing was written. ballast needs Describe on the cluster for that. Without -all, it cancels only its own moves.",
		}
	}
	var res CancelResult
	inFlight, unordered := movesToCancel(s, all, &res)
	inFlight, res.Refused, err = moves.SafeToCancel(s, inFlight)
	if err != nil {
		return CancelResult{}, err
	}
	dirMoves, err := moves.LogDirMovesToCancel(s, all)
	if err != nil {
		return CancelResult{}, err
	}
	if len(inFlight)+len(dirMoves) > 0 && s.Recorded.Begin == nil {
		if err := s.Begin(&journal.Begin{}); err != nil {
			return CancelResult{}, err
		}
	}
	cancelled, refused, err := moves.Cancel(s, inFlight)
	res.Canceled = lists.Map(cancelled, plans.Move.Key)
	res.Refused = append(res.Refused, refused...)
	res.Unordered = lists.Filter(res.Canceled, func(tp state.TopicPartition) bool { return unordered[tp] })
	warnOfUnknownOrder(s, res.Unordered)
	if err == nil {
		dirMoves, refused, err = moves.CancelLogDirMoves(s, dirMoves)
		res.Canceled = append(res.Canceled, moves.PartitionsOfDirMoves(dirMoves)...)
		res.Refused = append(res.Refused, refused...)
	}
	r := newRun(s, Options{Plan: &plans.Plan{}})
	if err == nil && s.Recorded.Begin != nil {
		err = endCancel(s, r.settings, len(res.Refused) == 0)
	}
	res.Restored = r.settings.Restored
	res.Throttles, res.HeldMinISR = r.settings.Remaining()
	if err != nil {
		res.Reason = err.Error()
	}
	if err != nil || len(res.Refused)+len(res.Throttles)+len(res.HeldMinISR) > 0 {
		res.Exit = ExitStopped
	}
	return res, nil
}

func warnOfUnknownOrder(s *session.Session, partitions []state.TopicPartition) {
	if len(partitions) == 0 {
		return
	}
	message := fmt.Sprintf("The preferred leader of %s can differ from before, because another tool started these moves. "+
		"`"+phrase.ApplyCommand+"` corrects declared topics", phrase.List("%s", partitions))
	s.Emit(event.Event{Kind: event.Warning, Partitions: partitions, Message: message})
}

// movesToCancel returns the moves to cancel, and those of them whose earlier replica order
// is unknown. It lists the moves that it leaves alone in the result.
func movesToCancel(s *session.Session, all bool, res *CancelResult) (moves []plans.Move, unordered map[state.TopicPartition]bool) {
	before := listsBefore(s)
	unordered = map[state.TopicPartition]bool{}
	for tp, p := range s.View.Partitions {
		if !p.InFlight() {
			if m, ok := s.Recorded.Cancels[tp]; ok && !slices.Equal(p.Replicas, m.After) {
				moves = append(moves, m) // a cancel that was killed before the list was in order
			}
			continue
		}
		m, ours := s.Recorded.Moves[tp]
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
func listsBefore(s *session.Session) map[state.TopicPartition][]state.BrokerID {
	out := map[state.TopicPartition][]state.BrokerID{}
	if s.Recorded.Begin == nil || len(s.Recorded.Begin.Plan) == 0 {
		return out
	}
	p, err := s.Recorded.Begin.DecodePlan(s.Journal.Name())
	if err != nil {
		return out
	}
	for _, step := range p.Steps {
		for _, m := range step.Moves {
			if step.Kind == plans.Reassign && !s.Recorded.Ended[m.Key()] {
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
func endCancel(s *session.Session, temp *settings.Settings, allCancelled bool) error {
	if err := moves.ObserveMoves(s); err != nil {
		return err
	}
	var ended []plans.Move
	wanted := temporary.Wanted{}
	for _, m := range s.Recorded.SortedMoves() {
		if p := s.View.Partition(m.Key()); p != nil && p.InFlight() {
			wanted.Keep(moves.ThrottleKeys(m.Topic, p.Replicas)...)
			wanted.Keep(temporary.MinISRKey(m.Topic))
		} else {
			ended = append(ended, m)
		}
	}
	for request := range s.Recorded.LogDirMoves {
		wanted.Keep(temporary.LogDirRateKey(request.Broker))
	}
	if err := s.RecordMoves(journal.KindLost, ended); err != nil {
		return err
	}
	if err := temp.ReleaseAll(wanted); err != nil {
		return err
	}
	if !allCancelled || len(s.Recorded.Moves) > 0 || s.Recorded.Complete() {
		return nil
	}
	return s.Record(journal.Record{Kind: journal.KindEnd, Holder: &s.Holder, Cancelled: true})
}
