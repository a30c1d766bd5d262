package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAUsedConsentGetsAReminder(t *testing.T) {
	const used = `allow_data_loss in topic "a", allow_data_loss in broker_defaults, absent_topic "b"`
	b := newBranchWith(t, topicA)
	b.commit(topicWith("a", retentionOf("1h"), consentTo("1h")) +
		defaultsWith(`"log.retention.ms" = "1d"`, `allow_data_loss = { "log.retention.ms" = "1d" }`) +
		"absent_topic \"b\" { max_bytes = \"1GB\" }\nabsent_topic \"empty\" {}\n")
	assert.NotContains(t, b.ballast(exitDone, "", "plan", "-target", "topic.a:segment.ms"), "no longer needs")
	assert.NotContains(t, b.ballast(exitDone, "3 pending changes", "drift"), "no longer needs")

	report := filepath.Join(t.TempDir(), "result.md")
	assert.Contains(t, unwrapped(b.job(exitDone, "", "-report", report)), `remove allow_data_loss in topic "a"`)
	result, err := os.ReadFile(report)
	require.NoError(t, err)
	assert.Contains(t, string(result), "Once all clusters have this change, remove")
	for _, command := range [][]string{{"plan", "-detailed-exitcode"}, {"drift"}} {
		assert.Contains(t, unwrapped(b.ballast(exitDone, "", command...)), "no longer needs "+used+" [consent_used]")
	}

	// A purge leaves a consent that differs from the live value.
	b.merge(exitDone, "", topicWith("a", retentionOf("30d"), consentTo("1h")))
	b.ballast(exitDone, `no longer needs allow_data_loss in topic "a"`, "drift")
}

func TestASharedConsentGetsNoReminderWhileOneTopicNeedsIt(t *testing.T) {
	b := newBranchWith(t, topicA)
	b.commit(topicWith("each", `for_each = ["a", "b"]`, "name = each.key", retentionOf("1h"), consentTo("1h")))
	assert.NotContains(t, b.apply(exitDone, "1 config changed", "topic.a"), "remove allow_data_loss")
	assert.NotContains(t, b.ballast(exitDone, "", "plan"), "no longer needs")
	b.apply(exitDone, "remove allow_data_loss", "topic.b:retention.ms")
}
