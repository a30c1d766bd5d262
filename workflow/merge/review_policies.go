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
// out which of them failed before. An existing topic that is declared as it is gets only a warning.
func (r *reviewer) checkPolicies() {
	checks := r.changedPolicyChecks()
	inHead := planner.FailuresAsDeclared(&r.head.Desired, r.live, checks)
	failing := lists.Filter(checks, func(check planner.PolicyCheck) bool { return len(inHead[check]) > 0 })
	inBase := planner.FailuresAsDeclared(&r.base.Desired, r.live, failing)
	failing = lists.Filter(failing, func(check planner.PolicyCheck) bool {
		return isNewFailure(inBase[check], inHead[check])
	})
	isTolerated := r.toleratedViolations(lists.Filter(failing, r.mayBeExcused))
	var added []diag.Diagnostic
	for _, check := range failing {
		for _, d := range inHead[check] {
			if diag.IsError(d) && r.mayBeExcused(check) && isTolerated[failureOf(d)] {
				d.Severity = diag.SeverityWarning
				d.Detail += "\nThe topic already violates this policy on the cluster. Correct it in the next pull request."
			}
			added = append(added, d)
		}
	}
	// The plan may already list some of these failures, perhaps only as warnings. Replace those entries.
	isAdded := lists.Set(lists.Map(added, failureOf))
	others := slices.DeleteFunc(r.plan.Diagnostics, func(d diag.Diagnostic) bool { return isAdded[failureOf(d)] })
	r.plan.Diagnostics = append(others, added...)
}

// failure identifies the diagnostic of one policy and one topic in different plans.
type failure struct{ topic, summary string }

func failureOf(d diag.Diagnostic) failure { return failure{d.Topic, d.Summary} }

// mayBeExcused reports whether a check tests the live values of an adopted topic against an unchanged policy.
// If such a failure were always an error, no pull request could correct the topic, since it must be declared first.
func (r *reviewer) mayBeExcused(check planner.PolicyCheck) bool {
	return r.adopts(check.Topic) && !r.changesPolicy(check.Policy) && r.head.Policy(check.Policy).ReadsLiveValue()
}

// toleratedViolations returns the violations of which a plain plan only warns, in those of the checks' topics that
// the pull request leaves as they are.
func (r *reviewer) toleratedViolations(checks []planner.PolicyCheck) map[failure]bool {
	if len(checks) == 0 {
		return nil
	}
	addresses := lists.Map(checks, func(c planner.PolicyCheck) plans.Address { return plans.TopicAddress(c.Topic) })
	plain := planner.Make(&r.head.Desired, r.live, planner.Options{Scope: plans.Only(addresses...)})
	isChanged := map[string]bool{}
	for e := range plain.Edits() {
		isChanged[e.Topic()] = isChanged[e.Topic()] || changesAdoptedTopic(&e)
	}
	isTolerated := map[failure]bool{}
	for _, d := range plain.Diagnostics {
		isTolerated[failureOf(d)] = !diag.IsError(d) && !isChanged[d.Topic] && r.plan.InheritedChange(d.Topic) == nil
	}
	// The policy can also test the rest of the pull request, such as its grants.
	for _, d := range lists.Filter(r.plan.Diagnostics, diag.IsError) {
		delete(isTolerated, failureOf(d))
	}
	return isTolerated
}

// changesPolicy reports whether the pull request adds or edits a policy, or a value that the policy uses.
func (r *reviewer) changesPolicy(name string) bool {
	return slices.ContainsFunc(r.plan.Review.Blocks, func(b config.BlockChange) bool {
		return b.Type == "policy" && b.Block == "policy "+strconv.Quote(name)
	})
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
	isTopicEdited := lists.Set(lists.Map(r.plan.Review.Keys, func(k plans.KeyChange) string { return topicOf(k.Key) }))
	isPolicyEdited := map[string]bool{}
	for _, policy := range r.head.Policies {
		isPolicyEdited[policy.Name] = r.changesPolicy(policy.Name)
	}
	for i := range r.head.Topics {
		t := &r.head.Topics[i]
		isRedeclared := isTopicEdited[t.Name] || r.changesPolicyInput(t)
		exists := r.live.Topic(t.Name) != nil // The plan itself checks a new topic.
		for _, policy := range r.head.Policies {
			if policy.OfPlan || !policy.Applies(t.Name) {
				continue
			}
			if (exists && isRedeclared) || isPolicyEdited[policy.Name] {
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
