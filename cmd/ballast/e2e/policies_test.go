package e2e

import (
	"testing"

	"github.com/stretchr/testify/assert"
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

func TestJobsDoNotSplitTheDeletionsOfOneMerge(t *testing.T) {
	limit := policyOf("plan.topics_delete <= 1")
	b := newBranchWith(t, limit)
	b.merge(exitPartWay, "Jobs do not split", limit+aIsAbsent+bIsAbsent)
	b.job(exitPartWay, "Remove some")
	b.merge(exitDone, "Broker 1 is empty", limit+aIsAbsent+bIsAbsent+topicC+drain1)
	b.ballast(exitChanges, "Policy", "drift")
	assert.Len(t, b.box.Snapshot().Topics, 3)

	b.reviewLive(exitDone, limit+aIsAbsent+topicC+drain1, "deletes data")
	b.job(exitDone, "1 topic deleted")
}

func TestTwoMergesWithinALimitCanShareAJob(t *testing.T) {
	limit := policyOf("plan.topics_delete <= 1")
	b := newBranch(t, limit)
	b.commit(limit + aIsAbsent)
	b.commit(limit + aIsAbsent + bIsAbsent)
	b.ballast(exitDone, "", "drift")
	b.job(exitPartWay, "1 topic deleted")
	b.job(exitDone, "1 topic deleted")
}

func TestARefusedChangeDoesNotPartAFactorFromItsMinISR(t *testing.T) {
	rule := policyOf(`topic.name != "a" || (topic.replication_factor >= 3 && topic.min_insync_replicas >= 2)`)
	b := newBranch(t, rule+topicA+topicB)
	lacksConsent := topicWith("b", shortRetention)
	b.merge(exitPartWay, "", rule+topicA+lacksConsent)
	b.merge(exitDone, "", rule+topicWith("a", "replication_factor = 3", "min_insync_replicas = 2")+lacksConsent)
	b.checkShape(3, 2)
}
