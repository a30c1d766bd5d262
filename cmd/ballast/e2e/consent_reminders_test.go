package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

// usedConsents shortens the retention of topic a and of the defaults, and deletes topic b.
var usedConsents = topicWith("a", retentionOf("1h"), consentTo("1h")) +
	defaultsWith(`"log.retention.ms" = "1d"`, `allow_data_loss = { "log.retention.ms" = "1d" }`) +
	"absent_topic \"b\" { max_bytes = \"1GB\" }\nabsent_topic \"empty\" {}\n"

func TestAConsentThatIsInEffectCanStay(t *testing.T) {
	b := newBranchWith(t, topicA+topicB+topicC)
	assert.NotContains(t, b.merge(exitDone, "1 topic deleted", usedConsents), "Once all clusters")
	require.NoError(t, os.RemoveAll(filepath.Join(b.dir, ".ballast"))) // The new journal shows no job.
	for _, command := range []string{"plan", "drift"} {
		assert.NotContains(t, b.ballast(exitDone, "", command), "no longer needs")
	}
}

func TestAConsentThatCanActAgainGetsAReminder(t *testing.T) {
	for name, c := range map[string]struct{ consent, code string }{
		"true":                          {withConsent, "consent_unused"},
		"a value that is not in effect": {`allow_data_loss = { "retention.ms" = "1h", "retention.bytes" = "1GB" }`, "consent_used"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWith(t, topicA)
			b.commit(topicWith("a", retentionOf("1h"), c.consent))
			report := filepath.Join(t.TempDir(), "result.md")
			assert.Contains(t, unwrapped(b.job(exitDone, "", "-report", report)), `remove allow_data_loss in topic "a"`)
			assert.Contains(t, read(report), "Once all clusters have this change, remove")
			b.ballast(exitDone, c.code, "drift")
		})
	}
}

func TestTheConsentOfAPurgeGetsAReminder(t *testing.T) {
	b := newBranchWith(t, purgeOf("1h"))
	b.merge(exitDone, "", topicWith("a", retentionOf("30d"), consentTo("1h")))
	b.ballast(exitDone, `no longer needs allow_data_loss in topic "a"`, "drift")
}

func TestMoreConsentForATopicThatIsLongGoneIsNoLoss(t *testing.T) {
	gone := func(names, size string) string {
		return fmt.Sprintf("absent_topic \"gone\" {\nfor_each = [%s]\nname = each.key\nmax_bytes = %q\n}\n", names, size)
	}
	b := newBranchWith(t, topicA+topicB)
	b.merge(exitDone, "1 topic deleted", topicB+gone(`"a"`, "1GB"))
	review := b.reviewOf(exitDone, "", gone(`"a", "b"`, "2GB"))
	assert.Equal(t, 1, strings.Count(review, "all of its records"), review)
	b.job(exitDone, "1 topic deleted")
	b.recreateA()
	b.reviewLive(exitDone, gone(`"a", "b"`, "3GB"), "!all of its records")
}

func TestASharedConsentGetsNoReminderWhileOneTopicNeedsIt(t *testing.T) {
	b := newBranchWith(t, topicA)
	b.commit(topicWith("each", `for_each = ["a", "b"]`, "name = each.key", retentionOf("1h"),
		`allow_data_loss = { "retention.ms" = "1h", "retention.bytes" = "1GB" }`))
	assert.NotContains(t, b.apply(exitDone, "1 config changed", cutOfA), "remove allow_data_loss")
	assert.NotContains(t, b.ballast(exitDone, "", "plan"), "no longer needs")
	b.apply(exitDone, "remove allow_data_loss", "topic.b:retention.ms")
}

func TestALeftoverConsentCoversNoDefaultThatWasSetByHand(t *testing.T) {
	b := newBranchWith(t, topicWith("a", retentionOf("7d"), consentTo("1h")))
	b.reviewLive(exitDone, topicWith("a", consentTo("1h")), "!deletes data")
	b.setValueByHand(defaultKey, anHour)
	review := unwrapped(b.ballast(exitError, "", "plan", "-base", "HEAD~1"))
	assert.Contains(t, review, "declares its log.retention.ms in broker_defaults")
	assert.Contains(t, unwrapped(b.job(exitPartWay, "Conflict")), "declare its log.retention.ms in broker_defaults")
	b.checkConfig("a", state.RetentionMs, "604800000")
}

func TestALockoutConsentGetsAReminderOnceItsACLsAreApplied(t *testing.T) {
	b := newBranch(t, topicA)
	b.commit(topicA + "principal \"User:app\" {\nreads = [\"a\"]\nallow_cluster_lockout = true\n}\n")
	assert.NotContains(t, b.ballast(exitDone, "", "drift"), "no longer needs")
	assert.Contains(t, unwrapped(b.job(exitDone, "")), `remove allow_cluster_lockout for "User:app"`)
	b.declareLabels(map[string]string{"lab": b.box.Snapshot().ClusterID, "prod": "other"}, "lab", "prod")
	assert.Contains(t, unwrapped(b.ballast(exitDone, "", "drift", "-cluster", "lab")),
		`no longer needs allow_cluster_lockout for "User:app", but another cluster may`)
}

func TestDriftNamesTheLeftoverBlockThatMakesItRed(t *testing.T) {
	b := newBranch(t, "")
	b.write("gone.hcl", "absent_topic \"a\" { max_bytes = \"1GB\" }\nabsent_principal \"User:old\" {}\n")
	b.merge(exitDone, "1 topic deleted", "")
	b.write("gone.hcl", `principal "User:old" { reads = ["b"] }`)
	b.write("main.hcl", newTopic("a", 2))
	b.apply(exitDone, "1 topic created")
	b.git("checkout", "--", ".")
	assert.Contains(t, unwrapped(b.ballast(exitChanges, "", "drift")),
		`remove the block absent_principal "User:old" (gone.hcl:2), absent_topic "a" (gone.hcl:1)`)
}

func TestThePrintedMaxBytesLeavesRoom(t *testing.T) {
	b := newBranch(t, topicA)
	line := regexp.MustCompile(`max_bytes = ".*"`).FindString(b.reviewOf(exitError, "", `absent_topic "a" {}`))
	require.Equal(t, `max_bytes = "2MB"`, line)
	b.reviewOf(exitDone, "", `absent_topic "a" { `+line+` }`)
	require.NoError(t, b.box.Fill("a", 0, 100_000))
	b.job(exitDone, "1 topic deleted")
}

func TestDeletePasswordGetsAReminderOnceThePasswordIsGone(t *testing.T) {
	b := newBranch(t, "")
	b.setPasswordByHand("app", state.ScramSHA512)
	b.commit(`absent_principal "User:app" {
		delete_password       = true
		allow_cluster_lockout = true
	}`)
	const reminder = `delete_password for "User:app"`
	assert.NotContains(t, unwrapped(b.ballast(exitDone, "", "plan")), reminder)
	b.job(exitDone, "")
	assert.Contains(t, unwrapped(b.ballast(exitDone, "", "drift")), reminder)
}
