package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
	"ballast/test/snapshotfile"
)

const (
	fromEarliest  = `"share.auto.offset.reset" = "earliest"`
	refusedLock   = `"share.record.lock.duration.ms" = "1h"`
	deliveryLimit = "share.delivery.count.limit"
	queueName     = "pay.workers"
	payFile       = "teams/pay/main.hcl"
	mailFile      = "teams/mail/main.hcl"
	workerAccess  = "principal \"User:pay-worker\" { groups = [\"pay.workers\"] }\n"
	joinsQueue    = `Read on group "pay.workers"`
)

// groupWith returns a group block with the given lines in its config.
var groupWith = hcltext.Group

func limitOf(n int) string { return fmt.Sprintf("%q = %d", deliveryLimit, n) }

func deadLettersTo(topic string) string { return fmt.Sprintf("%q = %q", state.DeadLetterConfig, topic) }

func deadLetterTopic(name string, configs ...string) string {
	return topicWith(name, "partitions = 1", "replication_factor = 3",
		fmt.Sprintf("config = {\n%q = true\n%s\n}", state.TakesDeadLettersConfig, strings.Join(configs, "\n")))
}

func queueKey(name string) plans.Key { return plans.ValueKey(state.GroupEntity(queueName), name) }

// guideBlock returns the example of the guide for access that contains a text.
var guideBlock = e2etest.GuideBlock

// newQueues returns a branch with the teams pay and mail. The cluster starts with the given group configs, or none.
func newQueues(t *testing.T, groups *state.ValueSet) *branch {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	snap := given.WithACLs(sandbox.Empty(3, 3))
	snap.Topics = []state.Topic{given.Topic("pay.jobs", given.On(1, 2, 3)), given.Topic("mail.out", given.On(1, 2, 3))}
	if groups != nil {
		snap.Values = map[string]*state.ValueSet{state.GroupConfigs.Block: groups}
	}
	b := startBranch(t, snap)
	b.write("teams.hcl", `team "pay" { topics = ["pay.*", "dlq.pay.*"] }
		team "mail" { topics = ["mail.*", "dlq.mail.*"] }`)
	b.commit("")
	b.job(exitDone, "", "-since", "HEAD")
	return b
}

// mergePay merges the folder of team pay, with an empty top folder.
func (b *branch) mergePay(code int, says, hcl string) string {
	b.Helper()
	b.write(payFile, hcl)
	return b.merge(code, says, "")
}

// failGroupWrites makes the cluster deny every change of group configs.
func (b *branch) failGroupWrites() (remove func()) {
	return b.box.InjectFault(sandbox.Fault{
		Key: int16(kmsg.IncrementalAlterConfigs), Code: kerr.GroupAuthorizationFailed.Code,
		Only: func(r kmsg.Request) bool {
			return r.(*kmsg.IncrementalAlterConfigsRequest).Resources[0].ResourceType == kmsg.ConfigResourceTypeGroupConfig
		},
	})
}

func TestTheQueueOfTheGuideStartsInOrder(t *testing.T) {
	b := newQueues(t, nil)
	b.write(payFile, guideBlock(t, `group "pay.workers"`))
	assert.NotContains(t, b.reviewOf(exitDone, "configures 1 group", ""), "dead letters")
	b.ballast(exitPartWay, "could join", "apply", "-auto-approve", "-target", "principal.User:pay-worker")
	b.ballast(exitPartWay, `topic "dlq.pay.jobs" of group "pay.workers" is not ready`,
		"apply", "-auto-approve", "-target", "group."+queueName)

	out := b.job(exitDone, "3 group configs changed")
	assert.Regexp(t, `(?s)Created dlq.pay.jobs.*Set configs of group "pay.workers".*Granted`, out)
	b.checkValue(queueKey(state.ShareStartConfig), "earliest")
	b.checkValue(queueKey("errors.deadletterqueue.copy.record.enable"), "true")
	b.ballast(exitDone, "No drift", "drift")

	out = b.mergePay(exitDone, `Reset configs of group "pay.workers"`, deadLetterTopic("dlq.pay.jobs"))
	assert.NotContains(t, out, "Deleted")
	b.checkValue(queueKey(state.ShareStartConfig), "")
}

func TestThePolicyOfTheGuideRefusesAdministratorsOfGroups(t *testing.T) {
	b := newQueues(t, nil)
	policy := guideBlock(t, `policy "group_admins"`)
	grant := func(user, resource, operation string) string {
		return blockWith(fmt.Sprintf("principal %q", user),
			blockWith("allow", fmt.Sprintf("resources = [%q]", resource), fmt.Sprintf("operations = [%q]", operation)))
	}
	for hcl, code := range map[string]int{
		grant("User:app", "group:pay.workers", "AlterConfigs"): exitError,
		grant("User:app", "group:pay.*", "All"):                exitError,
		grant("User:app", "group:pay.*", "Read"):               exitDone,
		grant("User:app", "topic:pay.*", "All"):                exitDone,
		grant("User:ci", "group:pay.*", "AlterConfigs"):        exitDone,
	} {
		b.write(payFile, hcl)
		b.write("main.hcl", policy+"ignore_warning \"first_acl\" {}\n")
		out := b.ballast(code, "", "plan")
		assert.Equal(t, code == exitError, strings.Contains(out, "Declare a group block instead"), hcl)
	}
}

func TestARefusedGroupStopsOnlyWhatWaitsForIt(t *testing.T) {
	b := newQueues(t, nil)
	b.mergePay(exitDone, "", groupWith(queueName, fromEarliest, `"share.record.lock.duration.ms" = "20s"`))
	b.write(mailFile, groupWith("mail.senders", fromEarliest)+`principal "User:pay-worker" { reads = ["mail.out"] }`)
	b.write(payFile, groupWith(queueName, fromEarliest, refusedLock)+workerAccess)
	review := b.reviewOf(exitError, `group "pay.workers": share.record.lock.duration.ms`,
		`principal "User:ops" { groups = ["*"] }`)
	assert.Contains(t, review, "main.hcl line 1")
	assert.Contains(t, review, "The controller checks bounds")

	assert.Contains(t, b.job(exitPartWay, "could join"), payFile+":1")
	assert.NotContains(t, b.liveACLs(), joinsQueue)
	assert.Contains(t, b.liveACLs(), `Read on topic "mail.out"`)
	assert.Contains(t, b.liveACLs(), `Read on group "*"`)
	b.job(exitPartWay, "could join")
	assert.NotContains(t, b.ballast(exitChanges, "could join", "drift"), "the next job applies it")

	b.mergePay(exitDone, "", groupWith(queueName, fromEarliest)+workerAccess)
	assert.Contains(t, b.liveACLs(), joinsQueue)
}

func TestAFailedStepOfAGroupHoldsBackOnlyItsOwnersChanges(t *testing.T) {
	b := newQueues(t, nil)
	b.write(mailFile, `principal "User:pay-worker" { reads = ["mail.out"] }`+"\n"+
		`principal "User:mail" { writes = ["mail.out"] }`)
	b.merge(exitDone, "", "")
	remove := b.failGroupWrites()
	b.write(mailFile, `principal "User:mail" { writes = ["mail.out"] }`)
	b.write(payFile, groupWith(queueName, fromEarliest)+workerAccess)
	ops := `principal "User:ops" { groups = ["*"] }`
	b.merge(exitPartWay, "AlterConfigs", ops)
	assert.NotContains(t, b.liveACLs(), joinsQueue)
	assert.NotContains(t, b.liveACLs(), `Read on topic "mail.out"`)
	assert.Contains(t, b.liveACLs(), `Read on group "*"`)

	remove()
	b.job(exitDone, "")
	assert.Contains(t, b.liveACLs(), joinsQueue)
}

func TestAGrantOfAllWaitsForTheGroupsConfigs(t *testing.T) {
	b := newQueues(t, nil)
	worker := ruleOf("pay-worker", "allow", "All", "group:pay.workers")
	b.mergePay(exitPartWay, "", groupWith(queueName, fromEarliest, refusedLock)+worker)
	assert.Empty(t, b.liveACLs())
	b.mergePay(exitDone, "", groupWith(queueName, fromEarliest)+worker)
	assert.Equal(t, []string{`All on group "pay.workers"`}, b.liveACLs())
}

func TestTheGrantOfAnAdministratorDoesNotWaitForUnreadableConfigs(t *testing.T) {
	b := newQueues(t, &state.ValueSet{Hidden: []string{queueName}})
	hcl := groupWith(queueName, fromEarliest) + workerAccess
	for _, operation := range []string{"DescribeConfigs", "AlterConfigs", "All"} {
		hcl += blockWith(`principal "User:`+operation+`"`, `groups = ["pay.workers"]`,
			blockWith("allow", `resources = ["group:pay.*"]`, `operations = ["`+operation+`"]`))
	}
	b.mergePay(exitPartWay, "DescribeConfigs on group", hcl)
	granted := lists.SortedUnique(lists.Map(b.box.Snapshot().ACLs(), func(acl state.ACL) string { return acl.Principal }))
	assert.Equal(t, []string{"User:All", "User:AlterConfigs", "User:DescribeConfigs"}, granted)

	b.mergePay(exitPartWay, "", workerAccess) // The reset of the group stays pending.
	assert.True(t, slices.ContainsFunc(b.box.Snapshot().ACLs(), func(acl state.ACL) bool {
		return acl.Principal == "User:pay-worker"
	}), "removing the block has not released the grant")
}

func TestAChangeByHandHoldsAGrantOnlyIfItCostsRecords(t *testing.T) {
	b := newQueues(t, nil)
	queue := groupWith(queueName, fromEarliest, limitOf(3))
	b.mergePay(exitDone, "", queue)
	b.setValueByHand(queueKey(state.ShareStartConfig), "latest")
	b.setValueByHand(queueKey(deliveryLimit), "9")
	b.mergePay(exitPartWay, "-target group.pay.workers", queue+workerAccess)
	b.setValueByHand(queueKey(state.ShareStartConfig), "earliest")
	b.job(exitDone, "1 ACL granted")
}

func TestAGroupWaitsUntilItsDeadLetterTopicIsEnabled(t *testing.T) {
	b := newQueues(t, nil)
	b.mergePay(exitDone, "", topicWith("dlq.pay.jobs", "partitions = 1", "replication_factor = 3"))
	b.write(payFile, groupWith(queueName, fromEarliest, deadLettersTo("dlq.pay.jobs"))+deadLetterTopic("dlq.pay.jobs"))
	b.ballast(exitPartWay, "is not ready", "apply", "-auto-approve", "-target", "group."+queueName)
	assert.Regexp(t, `(?s)dlq.pay.jobs\n.*Set configs of group`, b.merge(exitDone, "", ""))
}

func TestAFormerDeadLetterTopicStaysUntilItsGroupHasLeft(t *testing.T) {
	b := newQueues(t, nil)
	b.mergePay(exitDone, "", groupWith(queueName, fromEarliest, deadLettersTo("dlq.pay.a"))+deadLetterTopic("dlq.pay.a"))
	rest := deadLetterTopic("dlq.pay.b") + `absent_topic "dlq.pay.a" {}`
	b.write(payFile, groupWith(queueName, fromEarliest, deadLettersTo("dlq.pay.b"))+rest)
	_, plan, _ := ballast("plan", "-json", b.dir)
	assert.Contains(t, plan, `"left_topic"`)
	checkSchema(t, schemaOf(t, "plan"), "the plan", plan)

	b.mergePay(exitPartWay, "can still get the dead letters",
		groupWith(queueName, fromEarliest, deadLettersTo("dlq.pay.b"), refusedLock)+rest)
	remove := b.failGroupWrites()
	b.mergePay(exitDone, "Gave up on group", groupWith(queueName, fromEarliest, deadLettersTo("dlq.pay.b"))+rest)
	assert.NotNil(t, b.box.Snapshot().Topic("dlq.pay.a"))
	remove()
	b.job(exitDone, "1 topic deleted")
}

func TestAFormerDeadLetterTopicStaysUsableUntilItsGroupHasLeft(t *testing.T) {
	b := newQueues(t, nil)
	b.mergePay(exitDone, "", groupWith(queueName, fromEarliest, deadLettersTo("dlq.pay.a"))+deadLetterTopic("dlq.pay.a"))
	rest := groupWith(queueName, fromEarliest, deadLettersTo("dlq.pay.b")) + topicWith("dlq.pay.a")
	tooWide := topicWith("dlq.pay.b", "partitions = 1", "replication_factor = 7")
	b.mergePay(exitPartWay, "can still get the dead letters", rest+tooWide)
	assert.True(t, b.box.Snapshot().Topic("dlq.pay.a").TakesDeadLetters())
	assert.NotContains(t, b.ballast(exitChanges, "is not ready", "drift"), "Error:")

	remove := b.failGroupWrites()
	b.mergePay(exitDone, "Gave up on group", rest+deadLetterTopic("dlq.pay.b"))
	assert.True(t, b.box.Snapshot().Topic("dlq.pay.a").TakesDeadLetters(), "after the group's write has failed")
	remove()
	b.job(exitDone, "")
	assert.False(t, b.box.Snapshot().Topic("dlq.pay.a").TakesDeadLetters())
}

func TestADeadLetterTopicStaysWhileItsOwnersGroupIsUnreadable(t *testing.T) {
	b := newQueues(t, &state.ValueSet{Hidden: []string{queueName}})
	b.write(mailFile, deadLetterTopic("dlq.mail.a"))
	b.mergePay(exitDone, "", deadLetterTopic("dlq.pay.a"))
	b.write(mailFile, `absent_topic "dlq.mail.a" {}`)
	b.mergePay(exitPartWay, "can still get", groupWith(queueName, fromEarliest)+`absent_topic "dlq.pay.a" {}`)
	assert.NotNil(t, b.box.Snapshot().Topic("dlq.pay.a"))
	assert.Nil(t, b.box.Snapshot().Topic("dlq.mail.a"))
}

func TestTheGroupsOfAnUnreadableTeamCountAsTheyWere(t *testing.T) {
	b := newQueues(t, nil)
	b.mergePay(exitDone, "", groupWith(queueName, fromEarliest, limitOf(3)))
	b.mergePay(exitPartWay, "", groupWith(queueName, fromEarliest, limitOf(3), refusedLock))
	b.write(payFile, "oops {")
	b.write(mailFile, groupWith("mail.senders", fromEarliest))
	b.merge(exitPartWay, `Set configs of group "mail.senders"`, workerAccess)
	assert.Contains(t, b.liveACLs(), joinsQueue)
	b.checkValue(queueKey(deliveryLimit), "3")

	// The repair removes the block, and has to wait for two jobs.
	remove := b.failGroupWrites()
	b.write(payFile, "")
	b.merge(exitPartWay, "AlterConfigs", workerAccess)
	b.job(exitPartWay, "AlterConfigs")
	remove()
	b.job(exitDone, "2 group configs changed")
	b.checkValue(queueKey(deliveryLimit), "")
}

func TestWithoutAGroupBlockNoCommandAsksForGroupConfigs(t *testing.T) {
	b := newQueues(t, &state.ValueSet{Entities: map[string]map[string]string{queueName: {deliveryLimit: "3"}}})
	b.merge(exitPartWay, "", topicWith("wide", "partitions = 1", "replication_factor = 7"))
	b.job(exitPartWay, "")
	b.ballast(exitChanges, "1 blocked change", "drift")
	b.merge(exitDone, "", quotaOf("5MB/s"))
	assert.NotContains(t, b.ballast(exitDone, "", "drift"), queueName)
	b.ballast(exitDone, "", "status")
	b.ballast(exitDone, "", "topics", "-traffic", "none")
	b.ballast(exitDone, "", "topics", "-principal", "User:app")
	assert.Empty(t, b.box.Requests(int16(kmsg.ListConfigResources)))
}

func TestAClusterWithoutGroupConfigsRefusesOnlyTheBlock(t *testing.T) {
	b := newQueues(t, &state.ValueSet{NotOffered: true})
	b.write(payFile, groupWith(queueName, fromEarliest)+deadLetterTopic("dlq.pay.a"))
	b.reviewOf(exitError, "They need Kafka 4.1", "")
	b.job(exitPartWay, "1 topic created")
}

func TestAReviewWarnsOfDroppedDeadLetters(t *testing.T) {
	b := newQueues(t, nil)
	queue := groupWith(queueName, fromEarliest, deadLettersTo("dlq.pay.a"))
	b.mergePay(exitDone, "", queue+deadLetterTopic("dlq.pay.a"))
	withoutGroups := b.box.Snapshot()
	delete(withoutGroups.Values, state.GroupConfigs.Block)
	file := filepath.Join(t.TempDir(), "snapshot.json")
	snapshotfile.Write(t, file, withoutGroups)
	for says, hcl := range map[string]string{
		`"dlq.pay.a" is missing`:   queue + `absent_topic "dlq.pay.a" {}`,
		`"dlq.pay.a" lacks`:        queue + topicWith("dlq.pay.a"),
		`"dlq.pay.a" is compacted`: queue + deadLetterTopic("dlq.pay.a", `"cleanup.policy" = "compact,delete"`),
		`"dlq.pay.b" is missing`:   groupWith(queueName, fromEarliest, deadLettersTo("dlq.pay.b")),
		"skips the records":        groupWith(queueName, limitOf(3)),
	} {
		b.write(payFile, hcl)
		b.commit("")
		for _, source := range [][]string{nil, {"-snapshot", file}} {
			_, out, errOut := ballast(slices.Concat([]string{"plan", "-base", "HEAD~1"}, source, []string{b.dir})...)
			assert.Contains(t, strings.Join(strings.Fields(out+errOut), " "), says, "%v", source)
		}
		b.git("reset", "--hard", "HEAD~1")
	}
}

func TestNoPolicyTakesAnUnreadGroupForOneWithoutDeadLetters(t *testing.T) {
	b := newQueues(t, &state.ValueSet{Hidden: []string{"stranger"}})
	queue := groupWith(queueName, fromEarliest)
	b.mergePay(exitDone, "", queue+deadLetterTopic("dlq.pay.a"))
	b.write(payFile, queue+topicWith("dlq.pay.a"))
	b.reviewOf(exitError, "cannot read which groups", blockWith(`policy "dead_letters"`,
		`condition = !contains(plan.risks, "dead_letters_dropped")`, `error_message = "No."`))
}

func TestAnImportWarnsOnceOfAGroupThatItCannotDeclare(t *testing.T) {
	b := newQueues(t, &state.ValueSet{Entities: map[string]map[string]string{
		queueName: {deliveryLimit: "3"}, "blank": {state.DeadLetterConfig: ""},
	}})
	assert.Equal(t, 1, strings.Count(b.ballast(exitDone, "", "import"), `group "blank"`))
	b.ballast(exitDone, state.DeadLetterConfig+` is ""`, "drift", "-full")
}

func TestATeamImportsItsOwnGroups(t *testing.T) {
	b := newQueues(t, &state.ValueSet{Hidden: []string{"stranger"}, Entities: map[string]map[string]string{
		queueName: {deliveryLimit: "3"}, "mail.senders": {state.DeadLetterConfig: "dlq.pay.a"}, "*": {deliveryLimit: "3"},
	}})
	b.ballast(exitDone, "1 group", "import", "-team", "pay")
	assert.Contains(t, b.read("teams/pay/group-configs.hcl"), queueName)
	out := b.ballast(exitDone, `Not imported: group "*"`, "import")
	assert.Contains(t, out, `Not imported: group "stranger"`)
	assert.Contains(t, b.read("group-configs.hcl"), "mail.senders")
	b.ballast(exitDone, "", "plan", "-detailed-exitcode")
}

func TestABlockThatKafkaIgnoresSaysSo(t *testing.T) {
	t.Parallel()
	const timeout, classic, feature = `"consumer.session.timeout.ms" = "1m"`, "classic protocol", "share.version"
	queue := groupWith(queueName, fromEarliest, deadLettersTo("dlq.pay.a")) + deadLetterTopic("dlq.pay.a")
	for name, c := range map[string]struct {
		hcl, word             string
		deadLettersOff, warns bool
	}{
		"a classic group":           {hcl: groupWith("running", timeout), word: classic, warns: true},
		"an empty group":            {hcl: groupWith("stopped", timeout), word: classic},
		"a missing group":           {hcl: groupWith("planned", timeout), word: classic},
		"dead letters are off":      {hcl: queue, word: feature, deadLettersOff: true, warns: true},
		"dead letters are on":       {hcl: queue, word: feature},
		"no group has such a topic": {hcl: groupWith(queueName, fromEarliest), word: feature, deadLettersOff: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			orders := given.Topic("orders", given.On(1, 2, 3))
			orders.Members = map[string]int{"running": 1}
			orders.Partitions[0].Offsets = &state.Positions{Committed: map[string]int64{"stopped": 0}}
			snap := sandbox.Empty(3, 3)
			snap.Topics = []state.Topic{orders}
			snap.MetadataVersion, snap.DeadLettersOff = state.VersionWithHostRanges, c.deadLettersOff
			b := startBranch(t, snap)
			b.takeSnapshot()
			checkSchema(t, schemaOf(t, "snapshot"), "the snapshot", read(b.snapshotFile()))
			b.write("main.hcl", c.hcl)
			for _, command := range [][]string{{"plan"}, {"plan", "-snapshot", b.snapshotFile()}, {"status"}} {
				out := unwrapped(b.ballast(exitDone, "", command...))
				assert.Equal(t, c.warns, strings.Contains(out, c.word), "%v: %s", command, out)
			}
		})
	}
}
