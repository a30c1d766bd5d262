package planner

import (
	"fmt"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// unrequestedLosses holds back the losses of records that have a consent, but that nobody has asked for. See
// plans.WhyUnrequested. A loss without a consent stays in the plan, which apply then refuses.
func unrequestedLosses(c *clusterModel, p *plans.Plan, _ *state.Snapshot) (holds []plans.Hold) {
	if c.whyUnrequested == nil {
		return nil
	}
	unrequested := lists.Filter(p.UntargetedLosses(), func(e plans.Edit) bool {
		return e.HasConsent() && c.whyUnrequested(&e) != ""
	})
	revocations := revocationsByTopic(c.fullConfig, p)
	for _, losses := range lists.GroupBy(unrequested, func(e plans.Edit) plans.Address { return e.Address }) {
		h := plans.Hold{Until: plans.UntilOperator}
		var targets []string
		for _, e := range plans.WithRetention(losses) {
			h.Add(e.Key, "nobody has asked for its loss of records")
			targets = append(targets, e.Target())
		}
		if first := &losses[0]; first.Field == plans.FieldExists {
			// A target for the principal would also revoke its other ACLs, so the run after the deletion revokes these.
			for _, e := range revocations[first.Topic()] {
				h.Add(e.Key, "it waits for the deletion of "+first.Address.Describe())
			}
		}
		h.Why = whyLossWaits(losses, c.whyUnrequested(&losses[0]), diag.Remedy{
			Purpose: "To delete the records", Command: p.ApplyCommandWith(targets...), Repeats: true, IsUrgent: true,
		})
		holds = append(holds, h)
	}
	return holds
}

// revocationsByTopic returns the plan's revocations that would go with the deletion of each topic.
func revocationsByTopic(d *config.Desired, p *plans.Plan) map[string][]plans.Edit {
	byTopic := map[string][]plans.Edit{}
	for e := range (&plans.Plan{Access: p.Access}).Edits() {
		if e.ACL != nil && e.After == plans.Absent && d.AbsentPrincipal(e.ACL.Principal) == nil &&
			plans.GoesWithTopic(*e.ACL) {
			byTopic[e.ACL.Name] = append(byTopic[e.ACL.Name], e)
		}
	}
	return byTopic
}

// whyLossWaits describes the unrequested losses of one block, and offers both to delete and to keep the records.
func whyLossWaits(losses []plans.Edit, why string, toDelete diag.Remedy) diag.Diagnostic {
	first, remedies := &losses[0], []diag.Remedy{toDelete}
	var sentences, liveValues []string
	for _, e := range plans.WithRetention(losses) {
		if e.Field == plans.FieldExists {
			continue
		}
		live, declared := plans.SetTo(e.Before), plans.SetTo(e.After)
		if e.Value != nil {
			live, declared = e.Explicit()
		}
		words := e.ShowApart(live, declared)
		sentences = append(sentences, fmt.Sprintf("%s would change from %s to %s.", e.Item, words[0], words[1]))
		if e.Before != plans.Unknown && e.Before != plans.Absent {
			liveValues = append(liveValues, fmt.Sprintf("%q = %q", e.Item, topicconfig.WithUnit(e.TopicConfig(), e.Before)))
		}
	}
	isKnown := len(liveValues) == len(sentences)
	sentences = append(sentences, why)
	switch {
	case first.Field == plans.FieldExists:
		sentences = append(sentences, "To keep the topic, remove its absent_topic block.")
	case isKnown:
		keep := diag.Remedy{Purpose: "To keep the records", In: "the config of " + first.Address.Describe()}
		keep.Declare = strings.Join(liveValues, ", ")
		remedies = []diag.Remedy{keep, toDelete}
	default:
		sentences = append(sentences, "To keep the records, undo that edit of your files.")
	}
	return whyHeld(first.Address, plans.UnrequestedLoss, sourceOfLoss(first),
		"Nobody has asked to delete "+plans.DescribeLosses(losses), strings.Join(sentences, " "), remedies...)
}

func sourceOfLoss(e *plans.Edit) diag.Source {
	switch {
	case e.Values != nil:
		return e.Values.Source
	case e.Change.Source != nil:
		return *e.Change.Source
	}
	return diag.Source{}
}

// addCommandsToDelete completes the errors that ask for a wider absent_topic block. That block is only a consent, so
// the next run would hold the deletion back without the command.
func addCommandsToDelete(p *plans.Plan, diags []diag.Diagnostic) {
	for i, d := range diags {
		if strings.HasPrefix(string(d.Code), "absent_topic_") && len(d.Remedies) == 1 {
			remedy := d.Remedies[0]
			remedy.Command, remedy.Repeats = p.ApplyCommandWith(plans.TopicAddress(d.Topic).Target()), true
			diags[i].Remedies = []diag.Remedy{remedy}
		}
	}
}
