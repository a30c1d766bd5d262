package planner

import (
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// ReleasedMoves returns the changes whose moves are held with the files of base, but not with those of head. It also
// returns the warnings about the risks that these moves then take. The argument edited has the keys that differ.
//
// The answer needs two plans of the whole cluster. So they are made only if the edit can end or accept a risk.
func ReleasedMoves(
	base, head *config.Desired, live *state.Snapshot, edited []plans.Key,
) (released []plans.Change, warnings []diag.Diagnostic) {
	endsOrAcceptsRisk := slices.ContainsFunc(edited, isRiskyConfig) || addsConsent(base, head)
	if !endsOrAcceptsRisk || !plans.MovesMayBeRisky(live) {
		return nil, nil
	}
	var held []string
	for _, h := range Make(base, live, Options{}).Holds {
		if h.Why.Code == plans.AwaitsConsent {
			held = h.Why.Topics()
		}
	}
	if len(held) == 0 {
		return nil, nil
	}
	// The moves can need a second job, if the same step raises the default min ISR.
	later := Make(head, WithDefaults(head, live, lists.Map(plans.RiskyConfigs, plans.DefaultKey)), Options{})
	isHeld := lists.Set(held)
	released = lists.Filter(later.Changes, func(c plans.Change) bool { return isHeld[c.Topic] && len(c.Assignments) > 0 })
	return released, lists.Filter(later.Diagnostics, func(d diag.Diagnostic) bool {
		return d.Code == plans.MoveLosesData || d.Code == plans.RiskyCopy
	})
}

func isRiskyConfig(key plans.Key) bool {
	return slices.ContainsFunc(plans.RiskyConfigs, func(name string) bool {
		return key.Item == name || key == plans.DefaultKey(name)
	})
}

// addsConsent reports whether an allow_data_loss of head accepts more than base does.
func addsConsent(base, head *config.Desired) bool {
	toDefaults := func(b config.ValueBlock) bool {
		was := base.ValueBlock(b.Entity)
		return b.AllowDataLoss.IsGiven() && (was == nil || !was.AllowDataLoss.Covers(b.AllowDataLoss))
	}
	toTopic := func(t config.Topic) bool {
		was := base.Topic(t.Name)
		return t.AllowDataLoss.IsGiven() && (was == nil || !was.AllowDataLoss.Covers(t.AllowDataLoss))
	}
	return slices.ContainsFunc(head.Values, toDefaults) || slices.ContainsFunc(head.Topics, toTopic)
}
