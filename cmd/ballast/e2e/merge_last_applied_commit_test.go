package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// These tests follow a repository with team folders through reviews and merges. Many of them reach a state in
// which the job refuses to run, and check that the team can recover.

const (
	twoTeams = `
		team "one" { topics = ["a*"] }
		team "two" { topics = ["b*"] }
	`
	folderOne = "teams/one/main.hcl"
	folderTwo = "teams/two/main.hcl"
	appReadsA = "principal \"User:app\" { reads = [\"a\"] }\n"
)

// newTeams returns a branch whose team one has the topic a and its reader, and whose team two has the topic b.
func newTeams(t *testing.T) *branch {
	b := newBranch(t, "")
	b.write(folderOne, topicWith("a", segmentOf("1h"))+appReadsA)
	b.write(folderTwo, topicB)
	b.merge(exitDone, "Granted", twoTeams)
	return b
}

func (b *branch) snapshotFile() string { return filepath.Join(b.root, ".git", "snapshot.json") }

// takeSnapshot takes the snapshot for later reviews.
func (b *branch) takeSnapshot() {
	b.Helper()
	b.ballast(exitDone, "Saved", "snapshot", "-out", b.snapshotFile())
}

// review runs the plan that CI shows for a pull request, with the last commit as that pull request.
func (b *branch) review(code int, says string, flags ...string) string {
	b.Helper()
	return b.ballast(code, says, append([]string{"plan", "-base", "HEAD~1", "-snapshot", b.snapshotFile()}, flags...)...)
}

// moveTo moves the configuration to another directory of the repository, with its local journal.
func (b *branch) moveTo(dir string) {
	old := b.dir
	b.dir = filepath.Join(b.root, dir)
	require.NoError(b, os.MkdirAll(filepath.Dir(b.dir), 0o755))
	require.NoError(b, os.Rename(old, b.dir))
}

// relabel renames the cluster block.
func (b *branch) relabel(old, new string) {
	b.write("cluster.hcl", strings.Replace(b.read("cluster.hcl"), fmt.Sprintf("%q", old), fmt.Sprintf("%q", new), 1))
}

// followAdvice runs a job that must fail with the text refusal. Then it runs the job again with the -since
// that the error suggests.
func (b *branch) followAdvice(refusal string, code int, says string) {
	b.Helper()
	named := regexp.MustCompile(`-since\s+([0-9a-f]{12})\s`).FindStringSubmatch(b.job(exitError, refusal))
	require.NotNil(b, named, "the job names no commit")
	b.job(code, says, "-since", named[1])
}

func TestTheFixOfABrokenFolderIsComparedWithItsLastAppliedCommit(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newTeams(t)
	b.write(folderOne, "topic {")
	b.merge(exitPartWay, "Cannot be read: team.one", twoTeams)
	b.write(folderTwo, topicWith("b", segmentOf("1h")))
	b.commit("# The lines of all errors move.\n" + twoTeams)
	b.takeSnapshot()
	b.review(exitDone, "segment.ms  7 days (default) -> 1 hour")
	b.job(exitDone, "1 config changed")

	b.setByHand("a", segment, "60000")
	b.takeSnapshot()
	b.git("mv", "prod/teams/one", "prod/teams/first")
	b.write("teams/first/main.hcl", topicWith("a", segmentOf("1h")))
	b.commit(strings.Replace(twoTeams, "one", "first", 1))
	out := b.review(exitDone, `Read on topic "a" is revoked`)
	assert.NotContains(t, out, segment, "the review shows a change by hand")
	b.job(exitDone, "Revoked")
	b.checkConfig("a", segment, "60000")
}

func TestTheFixOfABrokenMainBranchPassesItsReview(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newTeams(t)
	b.write(folderOne, topicWith("a", segmentOf("1h")))
	b.merge(exitError, "Merge a fix", twoTeams+drain1+drain1)
	b.takeSnapshot()
	b.commit(twoTeams + drain1 + drain1 + topicC)
	b.review(exitError, "Merge their fix first")
	b.commit(twoTeams)
	b.review(exitDone, `Read on topic "a" is revoked`, "-max-snapshot-age", "1ns")
	b.ballast(exitDone, `Read on topic "a" is revoked`, "plan", "-base", "HEAD~1")
	b.job(exitDone, "Revoked")
}

func TestABrokenFolderKeepsNoGrantOfTheTopFolder(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newTeams(t)
	b.merge(exitDone, "Granted", twoTeams+`principal "User:leaked" { reads = ["a"] }`)
	b.write(folderOne, "topic {")
	b.merge(exitPartWay, "Revoked", twoTeams)
	require.Equal(t, []state.ACL{readACL("User:app", "a")}, b.box.Snapshot().ACLs())
}

func TestAMovedDirectoryKeepsItsLastAppliedCommitAndPendingChanges(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newTeams(t)
	b.write(folderTwo, `absent_topic "b" {}`)
	b.merge(exitPartWay, "is not empty", twoTeams)
	b.setByHand("a", segment, "60000")
	b.moveTo("clusters/prod")
	b.write(folderOne, topicWith("a", segmentOf("1h")))
	b.commit(twoTeams)
	// The new directory has no snapshot yet.
	b.review(exitDone, `Read on topic "a" is revoked`)
	b.job(exitDone, "Revoked")
	b.checkConfig("a", segment, "60000")

	b.takeSnapshot()
	b.write(folderTwo, `absent_topic "b" { max_bytes = "1TB" }`)
	b.commit(twoTeams)
	b.review(exitDone, "max_bytes = 1.0 TB\n  -     lets a pending change delete all of its records (1.0 MB)")
	b.job(exitDone, "1 topic deleted")
}

func TestANewLabelKeepsTheLastAppliedCommit(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newTeams(t)
	b.relabel("lab", "production")
	b.write(folderOne, topicWith("a", segmentOf("1h")))
	b.merge(exitDone, "Revoked", twoTeams)

	b.relabel("production", "main")
	b.moveTo("main")
	b.setByHand("a", segment, "60000")
	b.merge(exitError, "-since COMMIT", twoTeams)
	b.job(exitError, "which cluster block", "-since", "HEAD~1")
	b.checkConfig("a", segment, "60000")
}

func TestEachLabelBelongsToOneConfiguration(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newTeams(t)
	another := &branch{T: t, root: b.root, dir: filepath.Join(b.root, "billing"), box: b.box, journal: b.dir}
	foreign := newRepository(t)
	foreign.box, foreign.journal = b.box, b.dir
	for label, other := range map[string]*branch{"directory": another, "repository": foreign} {
		other.write("cluster.hcl", b.read("cluster.hcl"))
		other.merge(exitError,
			"belongs to "+map[string]string{"directory": `the directory "prod"`, "repository": "another repository"}[label], "")
		other.job(exitError, "another label", "-since", "HEAD")
		other.relabel("lab", label)
		other.merge(exitError, "-since COMMIT", strings.Replace(topicC, `"c"`, `"`+label+`"`, 1))
		other.job(exitDone, "1 topic created", "-since", "HEAD~1")
	}
	b.merge(exitDone, "1 topic created", twoTeams+topicC)
}

func TestTheIDCarriesTheLastAppliedCommitAcrossRenames(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newTeams(t)
	id := b.box.Snapshot().ClusterID
	b.declareLabels(map[string]string{"lab": id, "test": "elsewhere"}, "lab", "test")
	b.commit(twoTeams)
	b.job(exitDone, "", "-cluster", "lab")

	b.setByHand("a", segment, "60000")
	b.declareLabels(map[string]string{"lab-eu": id, "test-eu": "elsewhere"}, "lab-eu", "test-eu")
	b.moveTo("eu")
	b.write(folderOne, topicWith("a", segmentOf("1h")))
	b.commit(twoTeams)
	b.review(exitDone, `Read on topic "a" is revoked`, "-cluster", "lab-eu")
	b.job(exitDone, "Revoked", "-cluster", "lab-eu")
	b.checkConfig("a", segment, "60000")
}

func TestANewIDIsANewCluster(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newTeams(t)
	b.declareLabels(map[string]string{"lab": b.box.Snapshot().ClusterID}, "lab")
	b.merge(exitDone, "", twoTeams)
	b.takeSnapshot()
	b.declareLabels(map[string]string{"lab": "rebuilt"}, "lab")
	b.commit(twoTeams)
	b.review(exitDone, "makes this a new cluster")
	b.job(exitError, "This is the wrong cluster")
}

// declareLabels writes one cluster block per label. All of them point to the branch's embedded cluster. ids
// has the cluster_id for the labels that declare one.
func (b *branch) declareLabels(ids map[string]string, labels ...string) {
	text := `journal { backend = "local" }` + "\n"
	for _, label := range labels {
		id := "null"
		if ids[label] != "" {
			id = strconv.Quote(ids[label])
		}
		text += fmt.Sprintf(`
			cluster %q {
				bootstrap = [%q]
				cluster_id = %s
			}
		`, label, b.box.Bootstrap()[0], id)
	}
	b.write("cluster.hcl", text)
}

func TestWithSeveralClustersEachWriteNeedsTheID(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, "")
	id := b.box.Snapshot().ClusterID
	line := fmt.Sprintf("cluster_id = %q", id)
	b.declareLabels(nil, "lab", "test")
	b.commit(topicC)
	b.job(exitError, line, "-cluster", "lab")
	for _, command := range []string{"apply", "cancel", "elect", "throttle clear"} {
		b.ballast(exitError, line, strings.Fields(command+" -auto-approve -cluster lab")...)
	}
	b.ballast(exitDone, "", "plan", "-cluster", "lab")

	b.declareLabels(map[string]string{"lab": id}, "lab", "test")
	b.commit(topicC)
	b.ballast(exitError, `This is cluster "lab", not "test"`, "check", "-cluster", "test")
	b.job(exitDone, "1 topic created", "-cluster", "lab")

	b.declareLabels(map[string]string{"lab": id, "test": id}, "lab", "test")
	b.commit("")
	b.job(exitError, "for_each", "-cluster", "lab")
}

func TestTheAdviceAfterAForcePushCanBeFollowed(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newTeams(t)
	for i, forgets := range []bool{false, true} {
		b.merge(exitDone, "Granted", twoTeams+fmt.Sprintf(`principal "User:dropped%d" { reads = ["a"] }`, i))
		b.git("reset", "--quiet", "--hard", "HEAD~1")
		// A new clone would not have the dropped commit either.
		if forgets {
			b.git("reflog", "expire", "--expire=now", "--all")
			b.git("prune")
		}
		b.write(folderTwo, topicWith("b", segmentOf(fmt.Sprint(i+1, "h"))))
		b.commit(twoTeams)
		b.followAdvice("After a force push", exitDone, "1 config changed")
	}
}

func TestALastAppliedCommitThatThisVersionCannotReadHasAWayOut(t *testing.T) {
	b := newTeams(t)
	b.commit("{")
	b.commit(twoTeams + topicC)
	b.editCursor(func(c *journal.Cursor) { c.Commit = b.git("rev-parse", "HEAD~1") })
	b.followAdvice("has errors", exitDone, `Drift: topic "c"`)
}

func TestADrainGoesTopicByTopic(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	snap := sandbox.Empty(5, 1)
	for _, name := range []string{"a", "a.pinned", "b"} {
		snap.Topics = append(snap.Topics, given.SizedTopic(name, 1000, given.On(1, 2), given.On(1, 2)))
	}
	b := startBranch(t, snap)
	const narrow = "replicas { brokers = [1, 2] }"
	pinned := topicWith("a.pinned", `replicas { pin = { "0" = [1, 2] } }`)
	b.commit(topicWith("a", narrow) + pinned + topicB)
	b.job(exitDone, "", "-since", "HEAD")
	b.takeSnapshot()

	b.commit(topicWith("a", narrow, segmentOf("1h")) + pinned + topicB + drain1)
	b.review(exitDone, `Topic "a" cannot move`)
	b.job(exitPartWay, `Pending: broker 1: drain: it still has replicas of a-0`)
	b.checkConfig("a", segment, anHour)
	require.Equal(t, 3, b.box.Snapshot().Loads()[1].Replicas)

	b.merge(exitDone, "Pending: broker 1", topicWith("a", narrow, segmentOf("1h"))+pinned+topicB+topicC+drain1)
	b.ballast(exitDone, "", "cancel", "-auto-approve") // nothing copies, so the drain stays pending
	b.merge(exitDone, "Done", topicWith("a", segmentOf("1h"))+topicWith("a.pinned")+topicB+topicC+drain1)
	require.Zero(t, b.box.Snapshot().Loads()[1].Replicas)
}

func TestOnlyTheCommitCounts(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newTeams(t)
	b.takeSnapshot()
	require.NoError(t, os.WriteFile(filepath.Join(b.root, ".git", "attributes"), []byte("*.json filter=store\n"), 0o644))
	b.git("config", "core.attributesFile", filepath.Join(b.root, ".git", "attributes"))
	b.git("config", "filter.store.clean", "tr b x")
	b.write("teams/two/topics.json", `["b"]`)
	b.write(folderTwo, topicB+`principal "User:app" { reads = jsondecode(file("teams/two/topics.json")) }`)
	b.commit(twoTeams)
	b.review(exitError, `does not own topic "x"`)

	b.write(folderTwo, topicWith("b", segmentOf("1h")))
	b.commit(twoTeams)
	b.write("main.hcl", twoTeams+topicC)
	b.write("cluster.hcl", "{")
	b.job(exitDone, "Uncommitted changes are ignored")
	b.checkConfig("b", segment, anHour)
	require.Nil(t, b.box.Snapshot().Topic("c"))
}

// The committed attributes make `git status` fail, and the file name is too long for the file system.
func TestNothingThatATeamCommitsStopsTheOthers(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newTeams(t)
	b.write(folderTwo, topicWith("b", segmentOf("1h")))
	b.commit(twoTeams)
	const attributes = ".gitattributes working-tree-encoding=UTF-16\n"
	blob := b.gitWith(attributes, "hash-object", "-w", "--stdin")
	for _, name := range []string{".gitattributes", strings.Repeat("x", 300) + ".hcl"} {
		b.git("update-index", "--add", "--cacheinfo", "100644,"+blob+",prod/teams/one/"+name)
	}
	b.git("commit", "--quiet", "--message=attributes")
	b.write("teams/one/.gitattributes", attributes)
	b.job(exitPartWay, "Cannot be read: team.one")
	b.checkConfig("b", segment, anHour)
}

func TestABranchThatIsBehindUndoesNothing(t *testing.T) {
	b := newTeams(t)
	b.takeSnapshot()
	b.commit(twoTeams + topicC)
	b.git("checkout", "--quiet", "-b", "behind", "HEAD~1")
	b.write(folderTwo, topicWith("b", segmentOf("1h")))
	b.commit(twoTeams)
	out := b.ballast(exitDone, "1 to change", "plan", "-base", "main")
	assert.NotContains(t, out, `"c"`, "the review shows a later commit")
}

func TestTheJournalFollowsMergedRulesThatDoNotWeakenIt(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	b := startBranch(t, sandbox.Empty(5, 1))
	b.write("cluster.hcl", fmt.Sprintf(`
		cluster "lab" { bootstrap = [%q] }
		journal { backend = "kafka" }
	`, b.box.Bootstrap()[0]))
	b.commit("")
	b.job(exitDone, "", "-since", "HEAD")
	for _, step := range []struct {
		rules []string
		want  []state.BrokerID
	}{
		{[]string{"replication_factor = 1", "min_insync_replicas = 1"}, given.On(1, 2, 3)},
		{[]string{"replicas { brokers = [4, 5] }"}, given.On(1, 2, 3)},
		{[]string{"replicas { per_rack = { r1 = 2 } }"}, given.On(1, 2, 3)},
		{
			[]string{"replicas { brokers = [3, 4, 5] }", "replication_factor = 3", "min_insync_replicas = 3"},
			given.On(3, 4, 5),
		},
		{[]string{"replication_factor = 5", "min_insync_replicas = 3"}, given.On(1, 2, 3, 4, 5)},
	} {
		b.merge(exitDone, "", `
			defaults "all" {
				topics = ["*"]
				undeclared = true
				`+strings.Join(step.rules, "\n")+`
			}
		`)
		topic := b.box.Snapshot().Topic("ballast-journal")
		require.ElementsMatch(t, step.want, topic.Partitions[0].Replicas, "with %q", step.rules)
		require.Equal(t, "2", topic.Config[state.MinISRConfig].Value, "with %q", step.rules)
		b.ballast(exitDone, "", "plan", "-detailed-exitcode")
	}
}
