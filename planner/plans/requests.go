package plans

import (
	"fmt"
	"slices"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// A consent is a line that can stay in the files for years, so it deletes nothing by itself. Each loss of records also
// needs a request, which cannot be left over: a -target, an answer at the prompt, or a merge. This file has what all
// three share. The planner holds back a loss without a request, in guard_losses.go.

// UnrequestedLoss is the code of a loss that has a consent, but no request.
const UnrequestedLoss = "unrequested_loss"

// WhyUnrequested returns a sentence that says why nobody counts as having asked for a loss, or "" if somebody does. It
// is only called for the result of UntargetedLosses.
type WhyUnrequested func(loss *Edit) string

// Losses returns the edits that need a request.
func (p *Plan) Losses() (losses []Edit) {
	for e := range p.Edits() {
		if e.CanLoseRecords() {
			losses = append(losses, e)
		}
	}
	return losses
}

// UntargetedLosses is like Losses, without those whose setting or deleted topic a -target names exactly.
func (p *Plan) UntargetedLosses() []Edit {
	isTarget := lists.Set(p.Targets)
	return slices.DeleteFunc(p.Losses(), func(e Edit) bool { return isTarget[e.Target()] })
}

// HasConsent reports whether the files allow a loss. A plan has no deletion that they do not allow.
func (e *Edit) HasConsent() bool {
	if e.Values != nil {
		return e.Values.AllowDataLoss
	}
	return e.Change.Action == Delete || e.Change.AllowDataLoss
}

// WithRetention returns some losses together with the other retention settings that the plan changes in their blocks.
// A consent covers the declared values together, so these are applied together, too.
func WithRetention(losses []Edit) (all []Edit) {
	for _, ofBlock := range lists.GroupBy(losses, func(e Edit) Address { return e.Address }) {
		edits := ofBlock[0].Change.Edits()
		if values := ofBlock[0].Values; values != nil {
			edits = func(yield func(Edit) bool) { values.edits(yield) }
		}
		cutsRetention := slices.ContainsFunc(ofBlock, setsRetention)
		for e := range edits {
			isLoss := slices.ContainsFunc(ofBlock, func(loss Edit) bool { return loss.Key == e.Key })
			if isLoss || (cutsRetention && setsRetention(e)) {
				all = append(all, e)
			}
		}
	}
	return all
}

func setsRetention(e Edit) bool { return state.IsRetentionKey(e.TopicConfig()) }

// TopicConfig returns the topic config that an edit sets, also if it sets the default of that config. It returns "" for
// other edits.
func (e *Edit) TopicConfig() string {
	switch {
	case e.Config != nil:
		return e.Item
	case e.Value != nil:
		return e.Values.Kind().Key(e.Item).Topic
	}
	return ""
}

// CommandToDelete returns the command that asks for some losses of the plan. It keeps the plan's targets.
func (p *Plan) CommandToDelete(losses []Edit) phrase.Command {
	return p.ApplyCommandWith(lists.Map(WithRetention(losses), Edit.Target)...)
}

// GoesWithTopic reports whether an ACL's name is that of a topic. Its revocation then belongs to the topic's deletion.
func GoesWithTopic(acl state.ACL) bool { return acl.Kind == state.OnTopic && !acl.Prefixed }

// DescribeLosses names the topics that some losses concern, with the amounts that are known. An example is
// `about 600 MB of topic "clicks", topic "old" (1.2 GB)`.
func DescribeLosses(losses []Edit) string {
	byBlock := lists.GroupBy(losses, func(e Edit) Address { return e.Address })
	return phrase.List("%s", lists.Map(byBlock, describeLossesOfBlock))
}

func describeLossesOfBlock(losses []Edit) string {
	var topics []string
	var stakes []Stake
	for _, e := range losses {
		switch {
		case e.Config != nil:
			topics, stakes = append(topics, e.Topic()), append(stakes, e.Config.Stake)
		case e.Value != nil:
			for _, lost := range e.Value.Losses {
				topics = append(topics, lost.Topics...)
			}
			stakes = append(stakes, e.Value.Stake)
		case e.Change.CurrentSize != "":
			return fmt.Sprintf("topic %q (%s)", e.Topic(), e.Change.CurrentSize)
		default:
			return fmt.Sprintf("topic %q", e.Topic())
		}
	}
	amount := "records"
	if len(stakes) == 1 && stakes[0].IsMeasured() && stakes[0].Bytes > 0 {
		amount = "about " + phrase.Bytes(stakes[0].Bytes)
	} else if stakes[0].CurrentBytes > 0 && len(lists.SortedUnique(topics)) == 1 {
		amount = "up to " + phrase.Bytes(stakes[0].CurrentBytes)
	}
	return amount + " of " + phrase.NounAndList("topic", "%q", lists.SortedUnique(topics))
}
