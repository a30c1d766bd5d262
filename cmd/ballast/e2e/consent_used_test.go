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
	"ballast/test/slow"
	"ballast/workflow"
)

// usedConsents shortens the retention of topic a and of the defaults, and deletes topic b.
var usedConsents = topicWith("a", retentionOf("1h"), consentTo("1h")) +
	defaultsWith(`"log.retention.ms" = "1d"`, `allow_data_loss = { "log.retention.ms" = "1d" }`) +
	"absent_topic \"b\" { max_bytes = \"1GB\" }\nabsent_topic \"empty\" {}\n"

func TestWithoutJobsAUsedConsentGetsAReminder(t *testing.T) {
	const used = `allow_data_loss in topic "a", allow_data_loss in broker_defaults, absent_topic "b"`
	b := newBranch(t, topicA+topicB)
	require.NoError(t, os.RemoveAll(filepath.Join(b.dir, ".ballast"))) // The new journal shows no job.
	b.commit(topicC)
	b.apply(exitDone, "1 topic created") // It inherits the default.
	b.commit(usedConsents)
	assert.NotContains(t, b.ballast(exitDone, "", "plan", "-target", "topic.a:segment.ms"), "no longer needs")
	_, reminder, _ := strings.Cut(unwrapped(b.apply(exitDone, "")), "Once all clusters have this change, remove")
	for consent := range strings.SplitSeq(used, ", ") {
		assert.Contains(t, reminder, consent)
	}
	for _, command := range [][]string{{"plan", "-detailed-exitcode"}, {"drift"}} {
		assert.Contains(t, unwrapped(b.ballast(exitDone, "", command...)), "no longer needs "+used+" [consent_used]")
	}
}

func TestWithJobsASpentConsentCanStay(t *testing.T) {
	b := newBranchWith(t, topicA+topicB+topicC)
	assert.NotContains(t, b.merge(exitDone, "1 topic deleted", usedConsents), "Once all clusters")
	snapshot := filepath.Join(t.TempDir(), "snapshot.json")
	b.ballast(exitDone, "", "snapshot", "-out", snapshot)
	for _, command := range [][]string{{"plan"}, {"drift"}, {"plan", "-snapshot", snapshot}} {
		assert.NotContains(t, b.ballast(exitDone, "", command...), "no longer needs")
	}

	// A purge leaves a consent that differs from the live value, and that a revert could use.
	b.merge(exitDone, "", topicWith("a", retentionOf("30d"), consentTo("1h")))
	b.ballast(exitDone, `no longer needs allow_data_loss in topic "a"`, "drift")
}

func TestAConsentThatCanActAgainGetsAReminderDespiteJobs(t *testing.T) {
	const fromInput = `allow_data_loss = { "retention.ms" = %s.keep }`
	for name, hcl := range map[string]string{
		"a for_each": topicWith("each", `for_each = ["a"]`, "name = each.key", retentionOf("1h"), consentTo("1h")),
		"a local":    `locals { keep = "1h" }` + "\n" + topicWith("a", retentionOf("1h"), fmt.Sprintf(fromInput, "local")),
		"a variable": `variable "keep" { default = "1h" }` + "\n" +
			topicWith("a", retentionOf("1h"), fmt.Sprintf(fromInput, "var")),
		"a value that is not in effect": topicWith("a", retentionOf("1h"),
			`allow_data_loss = { "retention.ms" = "1h", "retention.bytes" = "1GB" }`),
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWith(t, topicA)
			b.commit(hcl)
			report := filepath.Join(t.TempDir(), "result.md")
			assert.Contains(t, unwrapped(b.job(exitDone, "", "-report", report)), `remove allow_data_loss in topic "a"`)
			result, err := os.ReadFile(report)
			require.NoError(t, err)
			assert.Contains(t, string(result), "Once all clusters have this change, remove")
			b.ballast(exitDone, `no longer needs allow_data_loss in topic "a"`, "drift")
		})
	}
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
	b.commit(topicWith("each", `for_each = ["a", "b"]`, "name = each.key", retentionOf("1h"), consentTo("1h")))
	assert.NotContains(t, b.apply(exitDone, "1 config changed", "topic.a"), "remove allow_data_loss")
	assert.NotContains(t, b.ballast(exitDone, "", "plan"), "no longer needs")
	b.apply(exitDone, "remove allow_data_loss", "topic.b:retention.ms")
}

// confirm runs a plain apply, and answers its question with yes. A refusal must come before the question.
func (b *branch) confirm(targets ...string) error {
	b.Helper()
	wasAsked := false
	request := workflow.ApplyRequest{Confirm: func(string) error {
		wasAsked = true
		return nil
	}}
	_, err := workflow.Apply(b.Context(), workflow.Options{Dir: b.dir, Targets: targets}, request)
	require.Equal(b, err == nil, wasAsked, err)
	return err
}

func (b *branch) savePlan() (file string) {
	file = filepath.Join(b.TempDir(), "plan")
	b.ballast(exitDone, "", "plan", "-out", file)
	return file
}

func (b *branch) recreateA() {
	b.write("main.hcl", newTopic("a", 2))
	b.apply(exitDone, "1 topic created")
	b.git("checkout", "--", ".")
}

func (b *branch) restoreA() { b.setByHand("a", state.RetentionMs, thirtyDays) }

func TestAUsedConsentDeletesNothingAgain(t *testing.T) {
	t.Parallel()
	for target, c := range map[string]struct {
		hcl     string
		restore func(*branch)
	}{
		"topic.a:retention.ms": {aKeepsAnHour, (*branch).restoreA},
		"topic.a":              {aIsAbsent, (*branch).recreateA},
		defaultKey.Target(): {
			defaultsWith(`"log.retention.ms" = "1d"`, withConsent), func(b *branch) { b.setValueByHand(defaultKey, thirtyDays) },
		},
	} {
		t.Run(target, func(t *testing.T) {
			b := newBranch(t, topicA)
			b.commit(c.hcl)
			saved := b.savePlan()
			b.ballast(exitDone, "Done", "apply", saved, "-config")
			b.merge(exitDone, "", c.hcl+topicB)
			b.ballast(exitDone, "Already as planned", "apply", saved, "-config")

			c.restore(b)
			require.ErrorContains(t, b.confirm(), "To keep the records")
			b.ballast(exitError, "-target "+target, "apply", b.savePlan(), "-config")
			b.git("reset", "--hard", "HEAD~1")
			require.ErrorContains(t, b.confirm(), "git pull")
			require.NoError(t, b.confirm(target))
		})
	}
}

func TestAnImportKeepsWhatAUsedConsentWouldDelete(t *testing.T) {
	b := newBranch(t, topicA)
	b.merge(exitDone, "", aKeepsAnHour+defaultsWith(`"log.retention.ms" = "1d"`, withConsent))
	b.restoreA()
	b.setValueByHand(defaultKey, thirtyDays)
	b.apply(exitError, "ballast import -update")
	b.ballast(exitDone, "", "import", "-update")
	b.ballast(exitDone, "", "plan", "-detailed-exitcode")
}

func TestAVariableRevivesNoUsedConsent(t *testing.T) {
	b := newBranchWith(t, "variable \"n\" { default = 1 }\n"+
		topicWith("a", "partitions = var.n", retentionOf("1h"), consentTo("1h")))
	b.restoreA()
	b.ballast(exitError, "already applied", "apply", b.savePlan(), "-var", "n=1", "-config")
}

func TestOnlyANewLossNeedsNoTarget(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	const isUsed = "already applied"
	shorter := topicWith("a", retentionOf("30m"), consentTo("30m"))
	editing := func(hcl string) func(*branch) {
		return func(b *branch) {
			b.restoreA()
			b.write("main.hcl", hcl)
		}
	}
	for name, c := range map[string]struct {
		prepare func(*branch)
		refusal string
	}{
		"an uncommitted value": {prepare: editing(shorter)},
		"a committed value":    {prepare: func(b *branch) { b.commit(shorter) }},
		"a blocked change": {prepare: func(b *branch) {
			b.merge(exitPartWay, "", shorter+policyOf("!change.deletes_records"))
			b.write("main.hcl", shorter)
		}},
		"no repository": {func(b *branch) {
			b.restoreA()
			require.NoError(b, os.RemoveAll(filepath.Join(b.root, ".git")))
		}, wasRestored},
		"a consent for another config": {
			editing(topicWith("a", `config = { "retention.ms" = "1h", "retention.bytes" = "1GB" }`, withConsent)), isUsed,
		},
		"a broken commit": {func(b *branch) {
			b.commit("topic {{")
			editing(aKeepsAnHour)(b)
		}, isUsed},
		"a conflict": {func(b *branch) {
			b.restoreA()
			b.merge(exitPartWay, "Conflict", shorter)
		}, "is a conflict"},
		"a second deletion before any job": {func(b *branch) {
			b.commit(aIsAbsent)
			require.NoError(b, b.confirm())
			b.recreateA()
		}, "remove its absent_topic block"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWith(t, aKeepsAnHour)
			c.prepare(b)
			if c.refusal == "" {
				require.NoError(t, b.confirm())
			} else {
				require.ErrorContains(t, b.confirm(), c.refusal)
			}
		})
	}
}

func TestAUsedConsentStopsNoRunThatTargetsABroker(t *testing.T) {
	b := newBranchWith(t, aKeepsAnHour)
	b.restoreA()
	b.write("main.hcl", aKeepsAnHour+demoted(1))
	require.NoError(t, b.confirm("broker.1"))
	b.checkLeaderOfA(2)
	b.checkConfig("a", state.RetentionMs, thirtyDays)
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

func TestJobsRememberEveryDeletionOutsideOfCI(t *testing.T) {
	slow.Test(t, "deletes many topics")
	b := newBranchWithTopic(t)
	many := func(block string) string {
		return block + ` "many" {
			for_each = [for i in range(230) : "t${1000 + i}"]
			name     = each.key
		}
		`
	}
	for _, byHand := range []string{many("topic"), many("absent_topic"), topicWith("t1229")} {
		b.write("main.hcl", byHand)
		b.apply(exitDone, "")
	}
	b.merge(exitDone, "", topicC)
	b.merge(exitPartWay, "created again", topicC+many("absent_topic"))
	assert.NotNil(t, b.box.Snapshot().Topic("t1229"))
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
