package journal

import (
	"maps"
	"slices"
	"time"

	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file relates copies to the work that they serve: the unfinished plans, and the merged changes that are pending.
// It also keeps the times of the last copies.

// unfinishedPlans returns the result of latestPlans, unless these plans have ended.
func (s *State) unfinishedPlans() []*plans.Plan {
	if !s.Unfinished() {
		return nil
	}
	return s.latestPlans()
}

// latestPlans returns the latest plan and the suspended ones, except those that cannot be decoded.
func (s *State) latestPlans() (latest []*plans.Plan) {
	if s.Begin == nil {
		return nil
	}
	for _, begin := range append(lists.Map(s.Begin.Suspended, Suspended.Begin), s.Begin) {
		if p, err := begin.DecodePlan(""); err == nil {
			latest = append(latest, p)
		}
	}
	return latest
}

// HasCopiesLeft reports whether earlier runs may have left copies that are in progress, or have yet to start. A merged
// change counts only if it was opened before the given time.
func (s *State) HasCopiesLeft(live *state.Snapshot, openedBefore time.Time) bool {
	isLeft := func(m plans.Move) bool {
		p := live.Partition(m.Key())
		if p == nil {
			return false
		}
		return p.InFlight() || state.CountWithout(m.After, p.Replicas) > 0
	}
	isDirMoveLeft := func(m plans.LogDirMove) bool {
		p := live.Partition(m.TopicPartition)
		return p != nil && p.LogDirs.On(m.Broker) != m.To
	}
	isStillCopying := func(r Redirect) bool { return len(r.StillCopying(live)) > 0 }
	isPendingMove := func(k OpenChange) bool { return k.IsPending() && k.CanMove() && k.Opened.Before(openedBefore) }
	for _, c := range s.cursors {
		if slices.ContainsFunc(c.Open, isPendingMove) {
			return true
		}
	}
	moves, dirMoves := s.SortedMoves(), s.SortedLogDirMoves()
	for _, p := range s.unfinishedPlans() {
		dirMoves = append(dirMoves, p.LogDirMoves...)
		for _, step := range p.Steps {
			moves = append(moves, step.Moves...)
		}
	}
	return live.MovesUnknown() || slices.ContainsFunc(moves, isLeft) || slices.ContainsFunc(dirMoves, isDirMoveLeft) ||
		slices.ContainsFunc(s.SortedRedirects(), isStillCopying)
}

// WasPlannedOutsideOfCI reports whether the latest plan, or a suspended one, is not that of a merge, and moves the
// topic of a change for one of the same causes. A cancelled plan counts too.
func (s *State) WasPlannedOutsideOfCI(c *plans.Change) bool {
	causes := map[plans.Address]bool{}
	for _, p := range s.latestPlans() {
		earlier := p.ChangeOf(c.Topic)
		if earlier == nil || p.Scope.IsMerge {
			continue
		}
		for _, a := range earlier.Assignments {
			maps.Copy(causes, lists.Set(a.ChargedTo(c.Topic)))
		}
	}
	return slices.ContainsFunc(c.Assignments, func(a plans.Assignment) bool {
		return slices.ContainsFunc(a.ChargedTo(c.Topic), func(cause plans.Address) bool { return causes[cause] })
	})
}

// CancelChanges returns the records that keep jobs from starting the moves of the given partitions again. These park
// the merged changes that cause the moves, with the given reason. As after `ballast cancel`, a change of the balance
// is closed instead, and the repair of a dead broker or disk stays pending.
func (s *State) CancelChanges(partitions []state.TopicPartition, reason string) (records []Record) {
	isGiven := lists.Set(partitions)
	causes := map[plans.Address]bool{}
	for _, tp := range partitions {
		causes[plans.TopicAddress(tp.Topic)] = true
	}
	unexplained := lists.Set(partitions)
	for _, p := range s.unfinishedPlans() {
		for _, c := range p.Changes {
			for _, a := range c.Assignments {
				if tp := (state.TopicPartition{Topic: c.Topic, Partition: a.Partition}); isGiven[tp] {
					maps.Copy(causes, lists.Set(a.Causes))
					delete(unexplained, tp)
				}
			}
		}
		for _, m := range p.InFlight {
			if tp := (state.TopicPartition{Topic: m.Topic, Partition: m.Partition}); isGiven[tp] && m.Wanted {
				causes[m.Cause] = true
				delete(unexplained, tp)
			}
		}
	}
	cursors := s.Cursors()
	for _, name := range slices.Sorted(maps.Keys(cursors)) {
		after := cursors[name]
		after.Open = nil
		for _, open := range cursors[name].Open {
			movesAnyTopic := open.Address.IsBroker() || open.Key == plans.BalanceKey
			isCause := causes[open.Address] || (movesAnyTopic && len(unexplained) > 0)
			if !isCause || !open.Copying || open.Field == plans.FieldDead {
				after.Open = append(after.Open, open)
			} else if open.Key != plans.BalanceKey {
				after.Open = append(after.Open, open.Parked(CauseCancelled, reason))
			}
		}
		if change := changeBetween(cursors[name], after); change != nil {
			change.Name = name
			records = append(records, Record{Kind: KindCursor, Cursor: change})
		}
	}
	return records
}

// CopyTimes says when a run last started a copy, and when one last saw a copy end. They show whether a window was used.
type CopyTimes struct {
	Started time.Time `json:"started,omitzero"`
	Ended   time.Time `json:"ended,omitzero"`
}

// HasStartedSince reports whether a copy has started at or after the given time.
func (c *CopyTimes) HasStartedSince(t time.Time) bool { return !c.Started.Before(t) }

func (c *CopyTimes) add(r Record) {
	hasCopies := func(moves []plans.Move, dirMoves []plans.LogDirMove) bool {
		copies := func(m plans.Move) bool { return state.CountWithout(m.After, m.Before) > 0 }
		return len(dirMoves) > 0 || slices.ContainsFunc(moves, copies)
	}
	startsMoves := r.Write != nil && (r.Write.Op == opReassign || r.Write.Op == Op(plans.MoveLogDir))
	if startsMoves && hasCopies(r.Write.Moves, r.Write.LogDirMoves) {
		c.Started = r.At
	}
	if hasCopies(r.Moves, r.LogDirMoves) {
		c.Ended = r.At
	}
}
