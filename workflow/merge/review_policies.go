package merge

import (
	"slices"
	"strconv"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner"
	"ballast/planner/plans"
)

// A plan only warns of a topic that already fails a policy. But a pull request can add such a failure without any
// change in the cluster: by a new or stricter policy, or by declaring an existing topic. This file finds such failures.

// checkPolicies adds the failures that the pull request introduces, with the severity of their policy. It evaluates the
// affected checks with the files of the head. It then repeats the failing checks with the files of the base, to find
// out which of them failed before.
func (r *reviewer) checkPolicies() {
	checks := r.changedPolicyChecks()
	inHead := planner.FailuresAsDeclared(&r.head.Desired, r.live, checks)
	failing := lists.Filter(checks, func(check planner.PolicyCheck) bool { return len(inHead[check]) > 0 })
	inBase := planner.FailuresAsDeclared(&r.base.Desired, r.live, failing)
	var added []diag.Diagnostic
	for _, check := range failing {
		if isNewFailure(inBase[check], inHead[check]) {
			added = append(added, inHead[check]...)
		}
	}
	// The plan may already list some of these failures, perhaps only as warnings. Replace those entries.
	identify := func(d diag.Diagnostic) [2]string { return [2]string{d.Topic, d.Summary} }
	isAdded := lists.Set(lists.Map(added, identify))
	others := slices.DeleteFunc(r.plan.Diagnostics, func(d diag.Diagnostic) bool { return isAdded[identify(d)] })
	r.plan.Diagnostics = append(others, added...)
}

// isNewFailure reports whether the pull request is to blame for a check that fails in the head. The arguments are the
// check's diagnostics. inBase is empty if the check passed there, or if the base lacks the policy or the topic.
// A failure also counts as new if it was only a warning in the base, and is an error in the head.
func isNewFailure(inBase, inHead []diag.Diagnostic) bool {
	becomesError := diag.HasErrors(inHead) && !diag.HasErrors(inBase)
	return len(inBase) == 0 || becomesError
}

// changedPolicyChecks returns the pairs of a policy and a topic that the pull request affects. Either the policy's
// block changes, or the topic exists and its declaration changes.
func (r *reviewer) changedPolicyChecks() (checks []planner.PolicyCheck) {
	isBlockChanged := lists.Set(lists.Map(r.plan.Review.Blocks, func(b config.BlockChange) string { return b.Block }))
	isTopicEdited := lists.Set(lists.Map(r.plan.Review.Keys, func(k plans.KeyChange) string { return topicOf(k.Key) }))
	for i := range r.head.Topics {
		t := &r.head.Topics[i]
		isRedeclared := isTopicEdited[t.Name] || r.changesPolicyInput(t)
		exists := r.live.Topic(t.Name) != nil // The plan itself checks a new topic.
		for _, policy := range r.head.Policies {
			if policy.OfPlan || !policy.Applies(t.Name) {
				continue
			}
			isPolicyChanged := isBlockChanged["policy "+strconv.Quote(policy.Name)]
			if (exists && isRedeclared) || isPolicyChanged {
				checks = append(checks, planner.PolicyCheck{Policy: policy.Name, Topic: t.Name})
			}
		}
	}
	return checks
}

// changesPolicyInput reports whether the pull request changes what a policy sees of a topic, in a way that needs no
// change in the cluster. Review.Keys can miss such a change. The cases are that the topic is newly declared,
// that its attribute keyed changes, and that another team owns it. The argument is the topic in the head.
func (r *reviewer) changesPolicyInput(t *config.Topic) bool {
	old := r.base.Topic(t.Name)
	changesTeam := r.base.TeamOf(t.Name) != r.head.TeamOf(t.Name)
	return old == nil || old.Keyed != t.Keyed || changesTeam
}
