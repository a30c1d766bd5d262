package e2e

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/apply/journal"
	"ballast/test/slow"
)

func TestAMixedPolicyStopsAllButPauseAndCancel(t *testing.T) {
	b := newBranch(t, topicA)
	mixed := topicA + policyOf("topic.keyed || plan.acls_granted == 0")
	b.merge(exitError, "cannot be enforced", mixed+bIsAbsent+demoted(1))
	b.ballast(exitError, "plan.edits", "validate")
	b.apply(exitError, "cannot be enforced", "broker.1")
	b.ballast(exitDone, "", "pause")
	b.ballast(exitDone, "", "cancel", "-auto-approve")

	b.reviewLive(exitDone, topicA+bIsAbsent+topicC+demoted(1)+policyOf("plan.acls_granted == 0"), "deletes data")
	b.job(exitDone, "1 topic created", "-since", "HEAD~1")
}

func TestJobsDoNotSplitTheDeletionsOfOneMerge(t *testing.T) {
	limit := policyOf("plan.topics_delete <= 1")
	b := newBranchWith(t, limit)
	assert.NotContains(t, b.merge(exitPartWay, `Conflict: topic "a": Policy "p"`, limit+aIsAbsent+bIsAbsent), "-target")
	b.job(exitDone, "absent_topic")
	b.merge(exitDone, "Broker 1 is empty", limit+aIsAbsent+bIsAbsent+topicC+drain1)
	assert.Contains(t, unwrapped(b.ballast(exitChanges, `Policy "p"`, "drift")), "wait for that job")
	assert.Len(t, b.box.Snapshot().Topics, 3)

	b.merge(exitDone, "", limit+topicC+drain1)
	b.reviewLive(exitDone, limit+aIsAbsent+topicC+drain1, "deletes data")
	b.job(exitDone, "1 topic deleted")
}

func TestNoLaterMergeReleasesRefusedDeletions(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	limit := policyOf("plan.topics_delete + plan.acls_granted <= 2")
	for name, next := range map[string]string{
		"after the other edit": limit + aIsAbsent + bIsAbsent + appReadsA + topicC,
		"without that edit":    limit + aIsAbsent + bIsAbsent,
		"with one deletion":    limit + aIsAbsent + appReadsA,
		"without the policy":   aIsAbsent + bIsAbsent + appReadsA,
		"with more consent":    limit + aIsAbsent + appReadsA + `absent_topic "b" { max_bytes = "9TB" }`,
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, limit)
			b.merge(exitPartWay, "Conflict", limit+aIsAbsent+bIsAbsent+appReadsA)
			b.reviewLive(exitDone, next, "!deletes data")
			b.job(exitDone, `Policy "p"`)
			assert.NotNil(t, b.box.Snapshot().Topic("a"))
			assert.NotNil(t, b.box.Snapshot().Topic("b"))
		})
		t.Run(name+", in the same job", func(t *testing.T) {
			b := newBranch(t, limit+ownerOfA+"\n")
			b.commit(ownerOfA + "\n" + limit + aIsAbsent + bIsAbsent + appReadsA)
			b.merge(exitPartWay, `Conflict: topic "a": Policy "p"`, ownerOfA+"\n"+next)
			b.job(exitDone, `Policy "p"`)
			assert.NotNil(t, b.box.Snapshot().Topic("a"))
			assert.NotNil(t, b.box.Snapshot().Topic("b"))
		})
	}
}

func TestCommitsThatAreTooManyToReadReleaseNoDeletion(t *testing.T) {
	slow.Test(t, "makes 200 commits")
	b := newBranch(t, policyOf("plan.topics_delete <= 1"))
	b.commit(policyOf("plan.topics_delete <= 1") + aIsAbsent + bIsAbsent)
	b.commit(aIsAbsent + bIsAbsent)
	for i := range 201 {
		b.commit(aIsAbsent + bIsAbsent + fmt.Sprintf("# %d\n", i))
	}
	b.job(exitPartWay, `Conflict: topic "a": it can come from a commit that was not read`)
	b.job(exitDone, "")
	assert.Len(t, b.box.Snapshot().Topics, 2)

	b.merge(exitDone, "", "")
	b.merge(exitDone, "1 topic deleted", aIsAbsent)
}

func TestAnotherErrorDoesNotHideThatAPolicyRefusesDeletions(t *testing.T) {
	limit := policyOf("plan.topics_delete <= 1")
	b := newBranch(t, limit)
	b.merge(exitPartWay, "Conflict", limit+aIsAbsent+bIsAbsent+newTopic("wide", 9))
	assert.Len(t, b.box.Snapshot().Topics, 2)
}

func TestADeletionWithAnErrorCountsTowardsALimit(t *testing.T) {
	limit := policyOf("min(plan.topics_delete, length(plan.edits)) <= 1")
	b := newBranch(t, limit)
	b.merge(exitPartWay, `Conflict: topic "b": Policy "p"`, limit+aIsAbsent+`absent_topic "b" {}`)
	b.merge(exitDone, "", limit+aIsAbsent+bIsAbsent)
	assert.Len(t, b.box.Snapshot().Topics, 2)
}

func TestAnUpgradeReleasesNoRefusedDeletion(t *testing.T) {
	limit := policyOf("plan.topics_delete <= 1")
	b := newBranch(t, limit)
	b.merge(exitPartWay, "", limit+aIsAbsent+bIsAbsent)
	b.editCursor(func(c *journal.Cursor) {
		for i := range c.Open {
			c.Open[i].Reason = `Policy "p" fails, in the words of another version`
		}
	})
	assert.NotContains(t, b.ballast(exitChanges, "another version", "drift"), "-target")
	b.merge(exitDone, `Conflict: topic "a": Policy "p"`, aIsAbsent+bIsAbsent)
	assert.Len(t, b.box.Snapshot().Topics, 2)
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

// keepsDays is a condition that cannot be evaluated for an unknown retention.
func keepsDays(days string) string {
	return `tonumber(topic.config["retention.ms"]) >= 86400000 * ` + days
}

func TestAPolicyGivesOneVerdictOnEveryRoute(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	const violation = `Policy "p"`
	week := defaultsOf(1, "7d")
	shorter := topicA + defaultsWith(`"log.retention.ms" = "1d"`, withConsent)
	for name, c := range map[string]struct{ condition, head, says string }{
		"a topic's value": {"topic.replication_factor <= 2", aWithFactor(3) + week, violation},
		"a change":        {"change.partitions_added == 0", topicWith("a", "partitions = 2") + week, violation},
		"a drain":         {"plan.replicas_added == 0", topicA + drain1 + week, violation},
		"a total":         {"plan.topics_delete <= 1", aIsAbsent + bIsAbsent + week, violation},
		"a grant":         {`alltrue([for e in plan.edits : e.field != "acl"])`, topicA + appReadsA + week, violation},
		"spaces in a list": {
			`topic.config["cleanup.policy"] != "compact"`,
			topicWith("a", `config = { "cleanup.policy" = " compact " }`, withConsent) + week, violation,
		},
		"a default":              {keepsDays("7"), shorter, violation},
		"an old violation":       {keepsDays("30"), shorter, violation},
		"a reset default":        {keepsDays("7"), topicA + defaultsWith("", withConsent), "its new value is unknown"},
		"an inherited loss":      {`!contains(change.risks, "retention_lowered")`, shorter, violation},
		"that loss in the total": {`!contains(plan.risks, "retention_lowered")`, shorter, violation},
	} {
		t.Run(name, func(t *testing.T) {
			b := newAppliedBranch(t, topicA+week)
			b.merge(exitDone, "", topicA+week+policyOf(c.condition))
			b.takeSnapshot()
			before, saved := b.box.Snapshot(), filepath.Join(t.TempDir(), "plan")
			b.write("main.hcl", c.head)
			b.ballast(exitDone, "", "plan", "-out", saved)

			b.reviewLive(exitError, c.head+policyOf(c.condition), c.says)
			assert.Contains(t, unwrapped(b.review(exitError, "")), c.says)
			assert.Contains(t, unwrapped(b.ballast(exitError, "", "plan")), c.says)
			assert.Contains(t, unwrapped(b.ballast(exitError, "", "apply", saved, "-config")), c.says)
			assert.Contains(t, unwrapped(b.job(exitPartWay, "")), c.says)
			assert.Equal(t, before.Topic("a"), b.box.Snapshot().Topic("a"))
			assert.Empty(t, b.liveACLs())
		})
	}
}

func TestAnOldViolationBlocksNoTargetedDefault(t *testing.T) {
	b := newBranch(t, topicA+policyOf(keepsDays("30"))+defaultRetention("1d"))
	b.apply(exitDone, "", defaultKey.Target())
}
