package merge

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner"
	"ballast/planner/plans"
)

// warnOfReleasedMoves names the moves that wait for consent, if the pull request ends their risk or accepts it. Such a
// pull request has only one line, but its job can copy for hours.
func (r *reviewer) warnOfReleasedMoves(changes []*change) {
	if !r.editsRisksOfMoves(changes) || !plans.MovesMayBeRisky(r.live) {
		return
	}
	held := topicsAwaitingConsent(planner.Make(&r.base.Desired, r.live, planner.Options{}))
	if len(held) == 0 {
		return
	}
	// The moves can need a second job, if the same step raises the default min ISR.
	afterDefaults := planner.WithDefaults(&r.head.Desired, r.live, lists.Map(plans.RiskyConfigs, plans.DefaultKey))
	later := planner.Make(&r.head.Desired, afterDefaults, planner.Options{})
	var work plans.Summary
	released := lists.Filter(held, func(topic string) bool {
		c := later.ChangeOf(topic)
		return c != nil && len(c.Assignments) > 0
	})
	for _, topic := range released {
		work.Add(later.ChangeOf(topic).Edits())
	}
	if len(released) == 0 {
		return
	}
	r.warn("", "releases_moves", "This releases the waiting moves of "+phrase.NounAndList("topic", "%q", released),
		fmt.Sprintf("If an earlier merge has asked for them, the job then copies %s (%s), and changes %s.",
			phrase.Count(work.ReplicasAdded, "replica"), phrase.Bytes(work.BytesToCopy),
			phrase.Count(work.LeadersMoved, "leader")))
	for _, d := range later.Diagnostics {
		isShown := slices.ContainsFunc(r.plan.Diagnostics, func(shown diag.Diagnostic) bool { return shown.Code == d.Code })
		if (d.Code == plans.MoveLosesData || d.Code == plans.RiskyCopy) && !isShown {
			r.plan.Diagnostics = append(r.plan.Diagnostics, d)
		}
	}
}

// editsRisksOfMoves reports whether the pull request edits a consent, or a config that can make a move risky.
func (r *reviewer) editsRisksOfMoves(changes []*change) bool {
	for _, key := range plans.RiskyConfigs {
		if slices.ContainsFunc(changes, func(c *change) bool { return c.Item == key || c.Key == plans.DefaultKey(key) }) {
			return true
		}
	}
	addsDefaultConsent := func(b config.ValueBlock) bool {
		was := r.base.ValueBlock(b.Entity)
		return b.AllowDataLoss.IsGiven() && (was == nil || !was.AllowDataLoss.Covers(b.AllowDataLoss))
	}
	addsTopicConsent := func(t config.Topic) bool {
		was := r.base.Topic(t.Name)
		return t.AllowDataLoss.IsGiven() && (was == nil || !was.AllowDataLoss.Covers(t.AllowDataLoss))
	}
	return slices.ContainsFunc(r.head.Values, addsDefaultConsent) || slices.ContainsFunc(r.head.Topics, addsTopicConsent)
}

func topicsAwaitingConsent(p *plans.Plan) (topics []string) {
	for _, d := range p.Diagnostics {
		if d.Code == plans.AwaitsConsent {
			topics = append(topics, d.Topics()...)
		}
	}
	return topics
}
