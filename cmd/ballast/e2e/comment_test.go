package e2e

import (
	"path/filepath"
	"testing"

	"ballast/test/slow"

	"github.com/stretchr/testify/assert"
)

func TestALiveReviewAdoptsOnlyWhatTheClusterHas(t *testing.T) {
	b := newBranch(t, "")
	b.reviewOf(exitDone, "Plan: grants access; adopts 1 topic.", topicA+appReadsA)
	b.ballast(exitDone, "Granted", "apply", "-auto-approve")
	b.ballast(exitDone, "### lab: adopts 1 topic and 1 ACL, and changes none of them\n",
		"plan", "-base", "HEAD~1", "-format", "markdown")
	b.takeSnapshot()
	b.review(exitDone, `+     Read on topic "a" is granted (needs no change in the snapshot)`, "-format", "markdown")
}

func TestAResultNamesWhatAMergeHasApplied(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA+topicB)
	report := filepath.Join(t.TempDir(), "report.md")
	merge := func(hcl, title, done string) {
		t.Helper()
		b.commit(hcl)
		b.job(exitPartWay, "", "-report", report)
		got := read(report)
		assert.Contains(t, got, title)
		assert.Contains(t, got, done)
		assert.NotContains(t, got, "Changed `a`")
	}
	b.setByHand("a", segment, "60000")
	merge(topicWith("a", segmentOf("1h"))+topicB, "### lab: not applied, 1 conflict\n",
		"\nLater jobs do not retry a conflict.")
	merge(topicWith("a", segmentOf("2h"))+topicWith("b", segmentOf("2h")), "### lab: applied in part, 1 conflict\n",
		"- Changed `b`: segment.ms 2 hours.")
}
