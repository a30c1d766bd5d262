package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAReviewShowsAPolicyThatHidesErrors(t *testing.T) {
	for _, condition := range []string{
		`can(regex("^a|WORD", topic.name))`,
		`try(topic.config["compression.type"] != "WORD", true)`,
		`try(plan.edits[0].item != "WORD", true)`,
		`false ? topic.name != "WORD" : true`,
	} {
		t.Run(condition, func(t *testing.T) {
			before, after := strings.ReplaceAll(condition, "WORD", "old"), strings.ReplaceAll(condition, "WORD", "new")
			b := newBranch(t, topicA+policyOf(before))
			assert.Contains(t, b.reviewOf(exitDone, before, topicA+policyOf(after)), after)
		})
	}
}

func TestAReviewChecksAStricterPolicyThatHidesErrors(t *testing.T) {
	b := newBranch(t, topicA+policyOf(`can(regex(".*", topic.name))`))
	b.reviewOf(exitError, "No.", topicA+policyOf(`can(regex("^b", topic.name))`))
}

func TestAPolicysVoidGlobFailsOnlyValidateAndTheReviewThatAddsIt(t *testing.T) {
	void := strings.Replace(policyOf("topic.partitions > 0"), "{", "{\ntopics = [\"*\", \"!a\"]", 1)
	b := newBranch(t, topicA)
	b.reviewOf(exitError, "To exempt a topic", topicA+void)
	b.job(exitDone, "")
	b.ballast(exitDone, "can match no topic", "plan")
	b.ballast(exitError, "can match no topic", "validate")
	b.reviewOf(exitDone, "1 to create", topicA+topicC+void)
}
