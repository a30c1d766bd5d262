package e2e

import (
	"testing"
)

func TestAMixedPolicyStopsAllButUrgentWork(t *testing.T) {
	b := newBranch(t, topicA)
	mixed := topicA + policyOf("topic.keyed || plan.acls_granted == 0")
	b.merge(exitError, "cannot be enforced", mixed+demoted(1))
	b.ballast(exitError, "plan.edits", "validate")
	b.apply(exitError, "cannot be enforced", "broker.1", "topic.a")
	b.apply(exitDone, "cannot be enforced", "broker.1")
	b.ballast(exitDone, "", "pause")
	b.ballast(exitDone, "", "cancel", "-auto-approve")

	b.reviewLive(exitDone, topicA+topicC+demoted(1)+policyOf("plan.acls_granted == 0"), "!errors")
	b.job(exitDone, "1 topic created", "-since", "HEAD~1")
}
