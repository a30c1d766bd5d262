package apply

import (
	"slices"

	"ballast/apply/journal"
	"ballast/apply/session"
	"ballast/apply/step"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/plans"
)

// A plan with a limited scope can run between the interrupt of a long plan and its resume.
// The journal keeps the long plan meanwhile, and returns to it when the small one is done.

// suspendedPlans returns the unfinished plans that this run's plan does not replace, oldest
// first.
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
	changes := lists.Set(lists.Map(plan.Changes, func(c plans.Change) string { return c.Topic }))
	var kept []journal.Suspended
	for _, earlier := range append(slices.Clone(begin.Suspended), latest) {
		p, err := earlier.Begin().DecodePlan(s.Journal.Name())
		if err != nil || replaces(plan, p) {
			continue
		}
		for _, c := range p.Changes {
			if len(c.Config) == 0 && changes[c.Topic] {
				delete(p.Assumptions.Overrides, c.Topic) // this run's configs must not make its moves stale
			}
		}
		if earlier.Plan, err = journal.EncodePlan(p); err == nil {
			kept = append(kept, earlier)
		}
	}
	return kept
}

// replaces reports whether a plan leaves no work of an earlier one. The open keys of a merge say
// what is left of the merge before it.
func replaces(plan, earlier *plans.Plan) bool {
	if plan.Scope.ByKeys {
		return earlier.Scope.ByKeys
	}
	for address := range earlier.Work() {
		if !plan.Scope.Has(address) {
			return false
		}
	}
	return true
}

// hasTargets reports whether the plan was made with -target. Such a run does not wait for
// the other moves of earlier runs. They continue, and keep their temporary settings.
func hasTargets(plan *plans.Plan) bool { return len(plan.Targets) > 0 }

// onlyUnrelatedRemain reports whether unrelated moves continue, and the run leaves nothing
// else: no task of its own, and no setting that these moves do not need.
func (l *loop) onlyUnrelatedRemain() bool {
	unfinished := lists.Filter(l.tasks, isUnfinished)
	ownRemain := slices.ContainsFunc(unfinished, func(t *step.Task) bool { return !t.Unrelated })
	return len(unfinished) > 0 && !ownRemain && len(l.settings.Unused(l.wantedSettings())) == 0
}

// recordEnd records that the plan is done. The latest suspended plan becomes the one that
// -resume continues.
func recordEnd(s *session.Session) error {
	if err := s.Record(journal.Record{Kind: journal.KindEnd, Holder: &s.Holder}); err != nil {
		return err
	}
	suspended := s.Recorded.Begin.Suspended
	if len(suspended) == 0 {
		return nil
	}
	last := len(suspended) - 1
	begin := suspended[last].Begin()
	begin.Suspended = suspended[:last]
	if err := s.Begin(begin); err != nil {
		return err
	}
	s.Warn("An earlier apply is not finished. To continue it: " + phrase.ResumeCommand)
	return nil
}
