package apply

import (
	"slices"

	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file decides at the start of a run which losses the journal keeps. See journal.Loss.

// maxWithdrawnLosses limits the losses that the journal keeps although the files no longer ask for them. They matter
// only after a revert, or in an outdated checkout.
const maxWithdrawnLosses = 1000

// recordLosses adds the losses that a killed run has made. It forgets those whose undoing this run accepts.
func recordLosses(s *session.Session, spec *step.Spec) error {
	live := s.View.Snapshot
	kept := s.Recorded.Losses
	if unanswered := s.Recorded.UnansweredLosses(); len(unanswered) > 0 {
		withDefaults := *live
		withDefaults.Unread = slices.Clip(live.Unread)
		if err := s.Cluster.AddValues(s.ReadCtx, &withDefaults, []*state.ValueKind{state.BrokerDefaults}); err != nil {
			return err
		}
		kept = kept.With(lists.Filter(unanswered, func(l journal.Loss) bool { return l.IsInForce(&withDefaults) }))
	}
	if len(kept) > 0 && len(spec.Plan.Targets) == 0 && len(spec.Declared.Files) > 0 {
		kept = withoutAccepted(kept, spec, live)
	}
	if slices.Equal(kept, s.Recorded.Losses) {
		return nil
	}
	return s.Record(journal.Record{Kind: journal.KindLosses, Losses: kept})
}

// withoutAccepted leaves out the losses that the files no longer ask for, if they are undone or the plan undoes them.
func withoutAccepted(losses journal.Losses, spec *step.Spec, live *state.Snapshot) (kept journal.Losses) {
	isEdited := map[plans.Key]bool{}
	for e := range spec.Plan.Edits() {
		isEdited[e.Key] = true
	}
	withdrawn := 0
	for _, l := range slices.Backward(losses) {
		if mayAskFor(spec.Declared, l) {
			kept = append(kept, l)
		} else if l.IsInForce(live) && !isEdited[l.Key] && withdrawn < maxWithdrawnLosses {
			kept, withdrawn = append(kept, l), withdrawn+1
		}
	}
	slices.Reverse(kept)
	return kept
}

// mayAskFor reports whether any files may still declare the write of a loss. If d says nothing about it, that holds for
// the loss of another configuration.
func mayAskFor(d *config.Desired, l journal.Loss) bool {
	isOfOtherFiles := l.Cluster != d.Cluster.Name
	declares := func(values map[string]string) bool {
		return l.Same(plans.SetOrAbsent(plans.ValueIn(values, l.Item)), l.Written)
	}
	if entity, isDefault := l.Address.Entity(); isDefault {
		if block := d.ValueBlock(entity); block != nil {
			return declares(block.Values)
		}
		return isOfOtherFiles
	}
	name, _ := l.Address.Topic()
	if l.Field == plans.FieldExists && d.Topic(name) != nil {
		return false
	}
	if block := d.DeclarationOf(name); block != nil && l.Field == plans.FieldConfig {
		return declares(block.Config)
	}
	isAbsentOrBroken := d.Mentions(name)
	return isAbsentOrBroken || isOfOtherFiles
}
