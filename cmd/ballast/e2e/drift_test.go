package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

// followDrift runs the commands that follow a purpose in the drift report, and returns the report.
func (b *branch) followDrift(purpose string, flags ...string) string {
	b.Helper()
	report := b.ballast(exitChanges, purpose, "drift")
	_, commands := printedRemedy(purpose, outcome{out: report})
	for _, command := range thenRun.Split(commands, -1) {
		words := strings.Fields(strings.ReplaceAll(command, "'", ""))
		b.ballast(exitDone, "", append(words[1:len(words)-1], flags...)...)
	}
	return report
}

func TestUndoingDriftDeletesNoRecords(t *testing.T) {
	const hostile = `principal "User:x topic.a:retention.ms" { writes = ["a"] }`
	b := newBranch(t, topicWith("a", shortRetention, "allow_data_loss = true")+topicC+
		`
			absent_topic "b" { max_bytes = "1GB" }
			broker_defaults {
				config = { "log.retention.bytes" = "1GB", "min.insync.replicas" = 1 }
				allow_data_loss = true
			}
		`+hostile)
	b.setByHand("a", segment, anHour)
	report := b.followDrift("To undo it", "-auto-approve")
	require.Equal(t, 3, strings.Count(report, "Undoing it deletes"))
	b.ballast(exitChanges, "Drift: 3 differences", "drift")
}

// The whole plan turns deletion off, so only the command's own plan shows what the shorter retention deletes.
func TestUndoingAPartOfTheDriftDeletesNoRecords(t *testing.T) {
	b := newBranch(t, topicWith("a", `config = { "cleanup.policy" = "compact", "retention.ms" = "1h" }`,
		"allow_data_loss = true"))
	b.setByHand("a", segment, anHour)
	b.followDrift("To undo it", "-auto-approve")
	b.ballast(exitChanges, "Drift: 2 differences", "drift")
	b.ballast(exitChanges, "deletes records older than 1 hour", "drift")
}

func TestUndoingDriftEndsEachKind(t *testing.T) {
	b := newBranch(t, topicWith("a", "replicas { brokers = [3, 4] }", "partitions = 2")+
		topicWith("b", "leaders { brokers = [2] }", "replication_factor = 3")+`
absent_principal "User:old" {}
principal "User:CN=app,OU=eu" { writes = ["a"] }
quota "User:app" { producer_byte_rate = "5MB/s" }`, readACL("User:old", "a"))
	b.followDrift("To undo it", "-auto-approve")
	b.ballast(exitDone, "No drift", "drift")
}

func TestUndoingDriftLeavesOutWhatApplyRefuses(t *testing.T) {
	node := state.ACL{Principal: "User:node", Resource: state.WholeCluster, Operation: state.OpClusterAction, Host: "*"}
	b := newBranch(t, topicWith("a", segmentOf("1h"))+`principal "User:node" {}`, node)
	b.followDrift("To undo it", "-auto-approve")
	b.checkConfig("a", segment, anHour)
}

func TestUndoingDriftLeavesOutAMoveThatMustWait(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: inRacks("", "", "", "", "")}, func(r *remote) {
		r.declareIn(ordersBlock, "replication_factor = 4")
		r.declareIn("", `broker "4" { dead = true }`)
		r.perform(steps(stopping(4), settingOnTopic("orders", segment, anHour)))
		_, command := printedRemedy("To undo it", r.run("drift"))
		assert.Equal(r, "ballast apply -target topic.orders:segment.ms DIR", command)
	})
}

func TestKeepingDriftForgetsADeletedTopic(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA+topicC+`principal "User:app" {}`, readACL("User:app", "a"))
	b.setByHand("a", segment, anHour)
	b.ballast(exitPartWay, "with -topic c", "import", "-update", "-topic", "c*")
	b.followDrift("To keep it")
	b.merge(exitDone, "", read(filepath.Join(b.dir, "main.hcl")))
	b.ballast(exitDone, "No drift.", "drift")
}

func TestDriftCanFailForWhatIsUndeclared(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA, readACL("User:ANONYMOUS", "a"))
	b.ballast(exitDone, "No drift", "drift")
	b.ballast(exitChanges, "Drift. 1 topic is not declared", "drift", "-include", "undeclared")
	const topics = topicA + "unmanaged { expected = [\"b\"] }\n"
	b.merge(exitDone, "", topics)
	b.ballast(exitChanges, "Drift. 1 principal", "drift", "-include", "transient,undeclared")
	b.merge(exitDone, "", topics+`principal "User:ANONYMOUS" { reads = ["a"] }`)
	b.ballast(exitDone, "No drift", "drift", "-include", "undeclared")
}

func TestUnreadACLsDoNotPassForDeclaredOnes(t *testing.T) {
	b := newBranch(t, topicA+topicB)
	b.box.InjectFault(sandbox.Fault{Key: kmsg.DescribeACLs.Int16(), Rewrite: func(r kmsg.Response) {
		r.(*kmsg.DescribeACLsResponse).ErrorCode = kerr.ClusterAuthorizationFailed.Code
	}})
	b.ballast(exitError, "Drift is unknown", "drift", "-include", "undeclared")
}

func TestTheUsersOfTheGuideToCIAreNotMentionedInDrift(t *testing.T) {
	users := e2etest.FileOfTheGuideToCI(t, "ballast-users.hcl")
	node := state.ACL{Principal: "User:node", Resource: state.WholeCluster, Operation: state.OpClusterAction, Host: "*"}
	b := newBranch(t, users, node)
	b.write("cluster.hcl", strings.Replace(read(filepath.Join(b.dir, "cluster.hcl")), `"local"`, `"kafka"`, 1))
	b.ballast(exitDone, "", "apply", "-auto-approve")
	out := b.ballast(exitDone, "No drift", "drift", "-full")
	assert.NotContains(t, out, "User:ballast-", "drift mentions a user of the guide")
}

func TestDriftComparesATopicWhoseChangeKafkaRefuses(t *testing.T) {
	for name, refuse := range map[string]func(b *branch){
		"a policy of the brokers": func(b *branch) {
			b.box.InjectFault(sandbox.Fault{Key: kmsg.IncrementalAlterConfigs.Int16(), Code: kerr.PolicyViolation.Code})
		},
		"tiered storage that cannot be turned off": func(b *branch) { b.setByHand("a", state.RemoteStorage, "true") },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, "")
			b.setByHand("a", segment, "60000")
			b.commit(topicWith("a", segmentOf("1h")))
			refuse(b)
			b.ballast(exitChanges, segment, "drift")
			b.ballast(exitError, "", "plan")
		})
	}
}

func TestAnUpdateThatDeclinesAnEditMakesTheOthersAndFails(t *testing.T) {
	b := newBranch(t, "locals { none = {} }\n"+topicWith("a", "config = local.none")+topicB)
	b.setByHand("a", segment, anHour)
	b.setByHand("b", segment, anHour)
	b.ballast(exitPartWay, "Updated 1 topic in 1 file.\nNot updated: segment.ms of topic \"a\".", "import", "-update")
	b.ballast(exitDone, "No drift", "drift", "-target", "topic.b")
}

func TestDriftKeepsOnlyTheTopicsThatItReports(t *testing.T) {
	b := newBranch(t, topicA+topicB)
	b.setByHand("a", segment, anHour)
	b.ballast(exitChanges, "import -update -topic a ", "drift")
}

func TestAPolicyTakesAwayOnlyTheUndoThatItRefuses(t *testing.T) {
	b := newBranch(t, aWithFactor(2)+topicB+policyOf("plan.bytes_to_copy == 0"))
	b.moveByHand("a", 0, 1)
	b.setByHand("a", segment, anHour)
	b.setByHand("b", segment, anHour)
	assert.Contains(t, b.followDrift("To undo it", "-auto-approve"), "leaves 1 difference")
	b.checkConfig("a", segment, "")
	b.checkConfig("b", segment, "")
}

func TestTheUndoOfManyMovesIsShort(t *testing.T) {
	slow.Test(t, "moves many topics")
	inRange := func(brokers string) string {
		return "topic \"many\" {\nfor_each = [for i in range(25) : \"t${i}\"]\nname = each.key\n" +
			"partitions = 1\nreplication_factor = 1\nreplicas { brokers = " + brokers + " }\n}\n"
	}
	b := newAppliedBranch(t, inRange("[1]"))
	b.commit(inRange("[2]"))
	b.job(exitDone, "", "-since", "HEAD")
	assert.Contains(t, b.followDrift("To undo it", "-auto-approve"), "'topic.*:replicas'")
	b.ballast(exitDone, "No drift", "drift")
}

func TestAPastedCommandMustBeForTheChosenCluster(t *testing.T) {
	b := newBranch(t, topicA)
	b.setByHand("a", segment, anHour)
	const pasted = "-target=ballast apply -target topic.a:segment.ms -cluster "
	b.ballast(exitError, `is for cluster "prod"`, "apply", "-auto-approve", pasted+"prod kafka", "-cluster", "lab")
	b.ballast(exitDone, "1 config changed", "apply", "-auto-approve", pasted+"lab kafka")
}

func TestAnUpdateWarnsOfAnOldSnapshot(t *testing.T) {
	b := newBranch(t, topicA)
	b.takeSnapshot()
	assert.NotContains(t, b.ballast(exitDone, "", "import", "-update", "-snapshot", b.snapshotFile()), "is old")
	old := regexp.MustCompile(`"taken_at": ?"\d{4}`).ReplaceAllString(read(b.snapshotFile()), `"taken_at": "2020`)
	require.NoError(t, os.WriteFile(b.snapshotFile(), []byte(old), 0o600))
	b.ballast(exitDone, "years ago", "import", "-update", "-snapshot", b.snapshotFile())
}

func TestDriftSaysHowToRevokeAllOnTheClusterFromATeamsUser(t *testing.T) {
	all := state.ACL{Principal: "User:app", Resource: state.WholeCluster, Operation: state.OpAll, Host: "*"}
	b := newBranch(t, `team "shop" { topics = ["a"] }`, all)
	b.write("teams/shop/main.hcl", `principal "User:app" {}`)
	b.ballast(exitChanges, "--remove --cluster --allow-principal User:app --allow-host '*' --operation All", "drift")
}
