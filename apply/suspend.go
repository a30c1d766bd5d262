package apply

import (
	"slices"

	"ballast/apply/journal"
	"ballast/plans"
)

// A plan with a limited scope can run between the interrupt of a long plan and its resume.
// The journal keeps the long plan meanwhile, and returns to it when the small one is done.

// suspendedPlans returns the unfinished plans that this run's plan does not replace, oldest
// first.
func (r *run) suspendedPlans(approved bool) []journal.Suspended {
	if !r.plan.Scope.Limited || !r.journalState.Unfinished() {
		return nil
	}
	begin := r.journalState.Begin
	latest := journal.Suspended{
		Plan:     begin.Plan,
		Outline:  begin.Outline,
		Throttle: begin.Throttle,
		Baseline: begin.Baseline,
		Approved: begin.Approved,
	}
	var kept []journal.Suspended
	for _, earlier := range append(slices.Clone(begin.Suspended), latest) {
		if earlier.Approved && approved && !r.hasTargets() {
			continue // its approvals say what is left of it
		}
		p, err := earlier.Begin().DecodePlan(r.Journal.Name())
		if err != nil || !r.leavesWorkOf(p) {
			continue
		}
		for _, c := range p.Changes {
			if len(c.Config) == 0 && r.changes[c.Topic] != nil {
				delete(p.Bound.Overrides, c.Topic) // this run's configs must not make its moves stale
			}
		}
		if earlier.Plan, err = journal.EncodePlan(p); err == nil {
			kept = append(kept, earlier)
		}
	}
	return kept
}

// leavesWorkOf reports whether another plan changes something outside of this run's scope.
func (r *run) leavesWorkOf(other *plans.Plan) bool {
	for address := range other.Work() {
		if !r.plan.Scope.Has(address) {
			return true
		}
	}
	return false
}

// hasTargets reports whether the plan was made with -target. Such a run does not wait for
// the other moves of earlier runs. They continue, and keep their temporary settings.
func (r *run) hasTargets() bool { return len(r.plan.Targets) > 0 }

// onlyUnrelatedRemain reports whether unrelated moves continue, and the run leaves nothing
// else: no task of its own, and no setting that these moves do not need.
func (l *loop) onlyUnrelatedRemain() bool {
	unfinished := filter(l.tasks, isUnfinished)
	ownRemain := slices.ContainsFunc(unfinished, func(t *task) bool { return !t.unrelated })
	return len(unfinished) > 0 && !ownRemain && len(l.settings.unused(l.wantedSettings())) == 0
}

// recordEnd records that the plan is done. The latest suspended plan becomes the one that
// -resume continues.
func (r *run) recordEnd() error {
	if err := r.record(journal.Record{Kind: journal.KindEnd, Holder: &r.Holder}); err != nil {
		return err
	}
	suspended := r.journalState.Begin.Suspended
	if len(suspended) == 0 {
		return nil
	}
	last := len(suspended) - 1
	begin := suspended[last].Begin()
	begin.Suspended = suspended[:last]
	if err := r.begin(begin); err != nil {
		return err
	}
	r.warn("An earlier apply is not finished. To continue it: ballast apply -resume")
	return nil
}
