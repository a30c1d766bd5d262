package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/state/sandbox"
	"ballast/test/given"
)

func TestANewJournalFollowsTheBrokerBlocks(t *testing.T) {
	t.Parallel()
	b := startBranch(t, sandbox.Empty(5, 0))
	b.write("cluster.hcl", strings.Replace(b.read("cluster.hcl"), `"local"`, `"kafka"`, 1))
	b.commit(`
		broker "east" {
			for_each = ["1", "2", "3"]
			name = each.key
			rack = "a"
			leaders = each.key == "1" ? false : null
		}
		broker "4" {
			rack = "b"
			leaders = false
		}
		broker "5" { rack = "c" }
	`)
	b.job(exitDone, "", "-since", "HEAD")
	assert.Equal(t, given.On(2, 5, 4), b.box.Snapshot().Topic(config.DefaultJournalTopic).Partitions[0].Replicas)
}

func TestTablesShowDeclaredRacks(t *testing.T) {
	t.Parallel()
	b := startBranch(t, given.Cluster(2, 0, given.SizedTopic("a", 1e6, given.On(1, 2))))
	b.commit("broker \"1\" { rack = \"east\" }\nbroker \"2\" { rack = \"west\" }")
	assert.Regexp(t, `2 +west`, b.ballast(exitDone, "", "status"))
	assert.Regexp(t, `2 +west`, b.ballast(exitDone, "", "check", "-without-broker", "1"))
}

func TestAReviewSaysThatTheEndOfADemotionMustWait(t *testing.T) {
	b := newRingBranch(t, 3, topicA)
	b.merge(exitDone, "", topicA+demoted(3))
	require.NoError(t, b.box.StopBroker(3))
	b.reviewLive(exitDone, topicA, "may have to wait", "leaders of broker 3 must wait", "because broker 3 is down")
	b.job(exitPartWay, "because broker 3 is down")
}

func TestAReviewSaysThatAMinISRWaitsForReplicasInSync(t *testing.T) {
	b := newRingBranch(t, 3, topicWith("a", "min_insync_replicas = 1"))
	require.NoError(t, b.box.StopBroker(3))
	b.reviewLive(exitDone, topicWith("a", "min_insync_replicas = 3"),
		"may have to wait", "only once enough replicas are in sync", "min_isr_equals_rf", "!will refuse", "!under_min_isr")
}

func TestAReviewSaysThatALooserRuleMovesNothing(t *testing.T) {
	rules := func(replicas, leaders string) string {
		return topicWith("a", "replicas { "+replicas+" }", "leaders { "+leaders+" }")
	}
	b := newBranch(t, rules("brokers = [1, 2]", "brokers = [1]"))
	b.reviewLive(exitDone, rules("brokers = [1, 2]", ""), "stay where they are", `leaders { balance = "topic" }`)
	b.reviewLive(exitDone, rules("brokers = [1, 2, 3]", ""), `replicas { balance = "topic" }`)
	b.reviewLive(exitDone, rules("brokers = [1, 2]", ""), "!balance")
}

func TestAJobWordsADenyRuleAsSuch(t *testing.T) {
	const denial = "principal \"User:app\" {\n deny {\n resources = [\"topic:a\"]\n operations = [\"Read\"]\n }\n}"
	b := newBranch(t, topicA)
	added := b.merge(exitDone, "1 DENY rule added", topicA+denial)
	assert.Contains(t, added, "Added DENY rules for")
	assert.NotRegexp(t, "(?i)granted", added)
	assert.Contains(t, b.merge(exitDone, "1 DENY rule removed", topicA), "Removed DENY rules for")
}

func TestOnlyANewQuotaIsShownAsNew(t *testing.T) {
	b := newBranch(t, topicA)
	b.reviewLive(exitDone, topicA+quotaOf("1MB/s"), `+ quota "User:app"`, "adds 1 quota")
	b.job(exitDone, `+ quota "User:app"`)
	b.reviewLive(exitDone, topicA+`quota "User:app" {
		producer_byte_rate = "1MB/s"
		consumer_byte_rate = "1MB/s"
	}`, "changes 1 quota")
}

func TestAWarningAboutSeveralPrincipalsIsShownOnce(t *testing.T) {
	b := newBranch(t, topicA, readACL("User:x", "a"), readACL("User:y", "a"), readACL("User:z", "a"))
	out := b.reviewOf(exitDone, `The same applies to principals "User:y", "User:z"`, topicA+`
		absent_principal "User:x" {}
		absent_principal "User:y" {}
		absent_principal "User:z" {}
	`)
	assert.Equal(t, 1, strings.Count(out, "password_stays"), out)
}

func TestAJobGivesALongReasonOnce(t *testing.T) {
	b := newBranch(t, topicA)
	out := b.merge(exitPartWay, "see the reason above", topicA+newTopic("wide", 9))
	assert.Contains(t, out, "Error: Some merged changes are not applied")
	assert.Equal(t, 1, strings.Count(unwrapped(out), "too few eligible brokers"), out)
}

func TestATitleNamesABrokerOnce(t *testing.T) {
	b := newBranch(t, topicA)
	b.reviewLive(exitDone, topicA+"broker \"1\" {\n weight = 2\n leaders = false\n}",
		"changes broker 1", `!changes broker "1"`)
}

func TestAdviceNamesWhatTakesThePlaceOfAKeyOrABlock(t *testing.T) {
	b := newBranch(t, topicA)
	attributes := map[string]string{"replication.factor": "replication_factor", "num.partitions": "partitions"}
	for key, attribute := range attributes {
		b.commit(topicWith("a", `config = { "`+key+`" = 2 }`))
		b.ballast(exitDone, "Set the attribute "+attribute, "validate")
		assert.Contains(t, unwrapped(b.ballast(exitError, "", "plan")), "Set the attribute "+attribute)
	}
	b.commit(`consumer_group "billing" {}`)
	b.ballast(exitError, "Use a group block", "validate")
}

func TestAnImportRefusesAPatternWithoutTopics(t *testing.T) {
	b := newBranch(t, topicA+topicC)
	b.ballast(exitError, `No topic matches -topic "a,b"`, "import", "-topic", "a,b", "-topic", "b")
	b.ballast(exitError, `No topic matches -topic "odrers"`, "import", "-update", "-topic", "a", "-topic", "odrers")
	b.ballast(exitDone, "", "import", "-update", "-topic", "b*")
	b.ballast(exitDone, "", "import", "-update", "-topic", "c")
}

func TestTheAdviceForACLsThatAnImportLeavesOutWorks(t *testing.T) {
	b := newBranch(t, `team "one" { topics = ["a"] }`, readACL("User:app", "a"), readACL("User:app", "b"))
	b.write("cluster.hcl", strings.Replace(b.read("cluster.hcl"), `"lab" {`,
		"\"lab\" {\n cluster_id = \""+b.box.Snapshot().ClusterID+"\"\n", 1))
	b.write("cluster.hcl", strings.Replace(b.read("cluster.hcl"), "] }", "]\n}", 1))
	b.ballast(exitDone, "", "import", "-team", "one")
	advice := unwrapped(b.ballast(exitDone, "", "import"))
	assert.Contains(t, advice, `principal "NAME" {} Then repeat the import with -update`)
	require.NoError(t, os.WriteFile(filepath.Join(b.dir, "app.hcl"), []byte(`principal "User:app" {}`), 0o644))
	b.ballast(exitDone, "", "import", "-update")
	assert.Contains(t, b.read("app.hcl"), `reads = ["b"]`)
	b.ballast(exitDone, "", "plan", "-detailed-exitcode")
}

func TestTheSummaryOfADrainNamesThreeUndeclaredTopics(t *testing.T) {
	t.Parallel()
	snap := sandbox.Empty(3, 1)
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		snap.Topics = append(snap.Topics, given.SizedTopic(name, 1e6, given.On(1, 2)))
	}
	b := startBranch(t, snap)
	b.write("main.hcl", drain1)
	assert.Contains(t, unwrapped(b.ballast(exitDone, "", "plan")), `undeclared topics "a", "b", "c" and 2 more.`)
}
