package drift

import (
	"slices"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
)

// Load changes all the time, and a scheduled apply evens it out. So all moves that the balance block asks for
// count as one temporary difference of the cluster. They are not drift of the teams whose topics would move.

// servesOnlyBalance reports whether the balance block is the only reason why a partition changes.
func servesOnlyBalance(topic string, a *plans.Assignment) bool {
	return lists.All(a.ChargedTo(topic), func(cause plans.Address) bool { return cause == plans.BalanceAddress })
}

// imbalance returns an Unbalanced item if the plan changes anything to even out the load, and nothing
// otherwise.
func imbalance(p *plans.Plan) []Item {
	work := p.Work()[plans.BalanceAddress]
	if work == nil {
		return nil
	}
	var action string
	switch {
	case work.Copies != 0 || work.Bytes != 0:
		action = "copy " + phrase.Bytes(work.Bytes)
	case slices.ContainsFunc(p.Changes, movesLeadersForBalance):
		action = "move leaders" // For example, [1 2 3] becomes [2 1 3].
	default:
		action = "reorder followers" // For example, [1 2 3] becomes [1 3 2].
	}
	item := Item{Kind: Unbalanced, Detail: "the load is uneven; balancing would " + action}
	// The imbalance may arise only from the plan's other changes, such as the deletion of a topic. The balance command
	// does not make those changes, and might find nothing to do. So suggest it only if no other change shifts load.
	if !slices.ContainsFunc(p.Changes, shiftsLoadForOtherReason) {
		item.Remedies = toFinish(phrase.BalanceCommand)
	}
	return []Item{item}
}

// shiftsLoadForOtherReason reports whether a change deletes a topic, or assigns replicas for a reason besides balance.
func shiftsLoadForOtherReason(c plans.Change) bool {
	return c.Action == plans.Delete || slices.ContainsFunc(c.Assignments, func(a plans.Assignment) bool {
		return !slices.Equal(a.Before, a.After) && !servesOnlyBalance(c.Topic, &a)
	})
}

// movesLeadersForBalance reports whether a change gives a partition another leader only to even out the load.
func movesLeadersForBalance(c plans.Change) bool {
	return slices.ContainsFunc(c.Assignments, func(a plans.Assignment) bool {
		return a.LeaderBefore != a.LeaderAfter && servesOnlyBalance(c.Topic, &a)
	})
}
