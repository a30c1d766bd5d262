package apply

import (
	"slices"

	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

// A user can interrupt a long plan, apply a small one with -target or -changed, and then resume the long
// plan. This file makes that possible. The journal keeps the long plan as suspended while the small one
// runs, and makes it the current plan again afterwards.

// suspendedPlans returns the unfinished plans in the journal that must be kept while the given plan runs,
// oldest first. A plan without a limited scope replaces all of them.
func suspendedPlans(s *session.Session, plan *plans.Plan) []journal.Suspended {
	if !plan.Scope.Limited || !s.Recorded.Unfinished() {
		return nil
	}
	begin := s.Recorded.Begin
	latest := journal.Suspended{
		Plan:     begin.Plan,
		Outline:  begin.Outline,
		Throttle: begin.Throttle,
		Baseline: begin.Baseline,
	}
	changedTopics := lists.Set(lists.Map(plan.Changes, func(c plans.Change) string { return c.Topic }))
	var kept []journal.Suspended
	for _, earlier := range append(slices.Clone(begin.Suspended), latest) {
		earlierPlan, err := earlier.Begin().DecodePlan(s.Journal.Name())
		if err != nil || replaces(plan, earlierPlan) {
			continue
		}
		for _, c := range earlierPlan.Changes {
			if len(c.Config) == 0 && changedTopics[c.Topic] {
				// The new plan may change this topic's configs, which would make the earlier plan stale.
				// The earlier plan changes none of these configs, so stop comparing them.
				delete(earlierPlan.Assumptions.Overrides, c.Topic)
			}
		}
		earlier.Plan, err = journal.EncodePlan(earlierPlan)
		if err == nil {
			kept = append(kept, earlier)
		}
	}
	return kept
}

// replaces reports whether the new plan makes an earlier plan unnecessary, because it covers all of that plan's work.
//
// The plan of a Git merge has Scope.ByKeys set: it applies only the values that the merged commits changed.
// Such a plan replaces the plan of any earlier merge, and no other plan. The earlier merge's unfinished work stays in
// the journal as pending changes.
func replaces(plan, earlier *plans.Plan) bool {
	isMerge, isEarlierMerge := plan.Scope.ByKeys, earlier.Scope.ByKeys
	if isMerge {
		return isEarlierMerge
	}
	for address := range earlier.Work() {
		if !plan.Scope.HasAll(address) {
			return false
		}
	}
	return true
}

// hasTargets reports whether the plan was made with -target. Such a run does not wait for moves of earlier
// runs outside of its plan. Those moves continue, and keep their temporary settings.
func hasTargets(plan *plans.Plan) bool { return len(plan.Targets) > 0 }

// onlyUnrelatedRemain reports whether all that is left are moves outside of the run's -target, and the
// temporary settings that these moves need. Such a run counts as done.
func (l *loop) onlyUnrelatedRemain() bool {
	unfinished := lists.Filter(l.tasks, isUnfinished)
	allAreUnrelated := lists.All(unfinished, func(t *step.Task) bool { return t.Unrelated })
	if len(unfinished) == 0 || !allAreUnrelated {
		return false
	}
	return len(l.settings.Unused(l.wantedSettings())) == 0
}

// recordEnd records that the plan is done. If there are suspended plans, the latest of them becomes the plan that
// -resume continues. The argument unmet describes the requested changes that are missing, or is "".
func recordEnd(s *session.Session, unmet string) error {
	if err := s.Record(journal.Record{Kind: journal.KindEnd, Holder: &s.Holder, Note: unmet}); err != nil {
		return err
	}
	suspended := s.Recorded.Begin.Suspended
	if len(suspended) == 0 {
		return nil
	}
	last := len(suspended) - 1
	begin := suspended[last].Begin()
	begin.Suspended = suspended[:last]
	// If this second record is lost, only -resume is affected: a new plan finds the work that is left.
	if err := s.Record(journal.Record{Kind: journal.KindBegin, Holder: &s.Holder, Begin: begin}); err != nil {
		return err
	}
	s.Advise("An earlier apply is not finished",
		diag.Remedy{Purpose: "To continue it", Command: s.Recorded.NextCommand(s.View.Snapshot), Continues: true})
	return nil
}
