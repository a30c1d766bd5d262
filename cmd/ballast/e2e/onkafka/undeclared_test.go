package onkafka

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

const shopAndPay = "team \"shop\" { topics = [\"shop.*\"] }\nteam \"pay\" { topics = [\"pay.*\"] }\n"

// TestUndeclaredSettingsOnRealKafka changes settings with Kafka's tools, and follows the advice of drift as it is
// printed. ballast logs in as an administrator, and its files have team folders.
func TestUndeclaredSettingsOnRealKafka(t *testing.T) {
	s := newSecureStory(t, true)
	s.byHand("kafka-acls --add --allow-principal User:me --operation All --cluster --topic * --group *")
	for _, team := range []string{"shop", "pay"} {
		s.byHand("kafka-topics --create --replication-factor 3 --topic " + team + ".events")
		s.byHand(fmt.Sprintf("kafka-acls --add --allow-principal User:%s --operation Write --topic %[1]s.events", team))
	}
	s.clientProperties() // The printed commands name this file.
	s.put("main.hcl", secureCluster(s)+shopAndPay)
	s.ballast(exitDone, "import")
	assert.NotContains(t, s.awaitDrift(exitChanges, "User:me"), "absent_principal")
	s.followAdvice("To declare it", "User:me")
	s.awaitDrift(exitDone, "No drift.")
	require.NoError(t, os.Rename(filepath.Join(s.dir, "advice.hcl"), filepath.Join(s.dir, "ballast.hcl")))

	const (
		broker2     = "kafka-configs --alter --broker 2 --add-config "
		limit       = "kafka-configs --alter --add-config producer_byte_rate=1024 "
		acl         = "kafka-acls --add "
		noBroker    = "To undo it if no broker or job logs in as this principal"
		withoutEdit = "To undo it without an edit"
		anotherTool = "If another tool manages some principals"
	)
	// The files are put back after the advice to keep a setting, so that the advice to undo it can follow.
	for _, c := range []struct{ change, says, keep, undo string }{
		{broker2 + "log.retention.ms=60000", "1 minute on broker 2; 7 days on brokers 1, 3", "To keep it", "To undo it"},
		{broker2 + "log.roll.ms=60000", "1 minute on broker 2; 7 days on brokers 1, 3", "", "To undo it"},
		{broker2 + "num.replica.fetchers=2", "1 value is not declared", "", "To undo it"},
		{limit + "--user pay", `limits principal "User:pay"`, "To keep it", "To undo it"},
		{limit + "--user-defaults", "affects every user", "If another tool manages your quotas", "To undo it"},
		{limit + "--user pay --client-defaults", `limits principal "User:pay"`, "", withoutEdit},
		{limit + "--user-defaults --client batch", "1 value is not declared", "", withoutEdit},
		{"kafka-configs --alter --add-config connection_creation_rate=5 --ip 192.0.2.1", "1 value is", "", withoutEdit},
		{acl + "--allow-principal User:bob --operation Read --topic pay.events", "(team pay)", "To keep it", "To undo it"},
		{acl + "--allow-principal User:bob --operation Write --topic *", "1 difference", anotherTool, "To undo it"},
		{acl + "--allow-principal User:* --operation All --topic *", "1 difference", "To keep it", "To undo it"},
		{acl + "--allow-principal User:* --operation All --cluster", "1 difference", "To keep it", noBroker},
		{acl + "--allow-principal User:shop --operation Read --topic pay.events", "(team pay)", "To keep it", "To undo it"},
		{acl + "--deny-principal User:* --operation Write --topic pay.events", "blocks a grant", "To keep it", "To undo it"},
		{
			acl + "--deny-principal User:pay --operation Write --topic pay. --transactional-id pay. " +
				"--resource-pattern-type prefixed",
			"blocks a grant", "", "To undo it",
		},
		{acl + "--allow-principal User:shop --operation All --cluster", "any permission", "", noBroker},
		{
			acl + "--allow-principal User:eve --operation Alter --cluster", "any permission",
			"To declare it", "If no broker or job logs in as it",
		},
	} {
		s.byHand(c.change)
		for _, purpose := range []string{c.keep, c.undo} {
			if purpose == "" {
				continue
			}
			files := t.TempDir()
			require.NoError(t, os.CopyFS(files, os.DirFS(s.dir)))
			s.followAdvice(purpose, c.says)
			if strings.Contains(c.change, "--transactional-id") { // That DENY blocks nothing, and must have stayed.
				s.awaitDrift(exitChanges, `principal "User:pay": DENY Write on transactional id "pay.*"`+"\n")
				s.byHand("kafka-acls --force --remove --transactional-id pay. --resource-pattern-type prefixed")
			}
			s.awaitDrift(exitDone, "No drift")
			s.dir = files
		}
	}

	aNewBrokerGetsTheValueOfTheOthers(s)

	s.byHand(broker2 + "log.retention.ms=2592000000")
	assert.NotContains(t, s.awaitDrift(exitChanges, "deletes records older than 7 days"), "--delete-config")
	s.put("keep.hcl", "defaults \"all\" {\ntopics = [\"*\"]\nconfig = { \"retention.ms\" = \"2592000000\" }\n}\n")
	s.ballast(exitDone, "apply", "-auto-approve")
	s.followAdvice("To undo it", "1 value is not declared")
	s.awaitDrift(exitDone, "No drift.")

	s.byHand("kafka-configs --alter --topic ballast-journal --add-config cleanup.policy=[compact,delete]")
	s.runPrinted(e2etest.AdviceIn(t, s.awaitDrift(exitDone, "internal_topic_expires"), "To stop that").Command)
	s.awaitDrift(exitDone, "No drift.")
}

// aNewBrokerGetsTheValueOfTheOthers follows the advice for a value that only broker 3 lacks, and then removes the
// brokers' own values, which have become redundant.
func aNewBrokerGetsTheValueOfTheOthers(s *story) {
	for _, id := range []string{"1", "2"} {
		s.byHand("kafka-configs --alter --add-config message.max.bytes=9000000 --broker " + id)
	}
	require.NoError(s, os.Remove(filepath.Join(s.dir, "broker-defaults.hcl")))
	const shared = "brokers 1, 2 have their own"
	assert.NotContains(s, s.awaitDrift(exitChanges, shared), "--delete-config")
	s.followAdvice("To give it to all brokers", shared)
	require.NoError(s, os.Rename(filepath.Join(s.dir, "advice.hcl"), filepath.Join(s.dir, "broker-defaults.hcl")))
	s.ballast(exitDone, "apply", "-auto-approve")
	s.followAdvice("To undo it", "1 value is not declared")
	s.followAdvice("To undo it", "broker 2 has its own")
	s.awaitDrift(exitDone, "No drift.")
}

func TestABrokerFallsBackToItsFileOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newStoryOn(t, realkafka.Options{Brokers: 1, Config: map[string]string{"log.retention.hours": "2"}})
	s.byHand("kafka-topics --create --topic orders")
	s.put("main.hcl", fmt.Sprintf("cluster \"lab\" { bootstrap = [%q] }\n", s.kafka.Address(1)))
	s.byHand("kafka-configs --alter --broker 1 --add-config log.retention.ms=86400000")
	assert.NotContains(t, s.awaitDrift(exitChanges, "deletes records older than 2 hours"), "--delete-config")
	s.byHand("kafka-configs --alter --broker-defaults --add-config log.retention.ms=172800000")
	s.awaitDrift(exitChanges, "--delete-config")
}

var toolClasses = map[string]string{
	"kafka-acls":    "org.apache.kafka.tools.AclCommand",
	"kafka-configs": realkafka.ConfigCommand,
	"kafka-topics":  realkafka.TopicCommand,
}

// byHand runs one of Kafka's tools as a super user.
func (s *story) byHand(line string) {
	s.Helper()
	s.runPrinted(append(strings.Fields(line), "--bootstrap-server", s.kafka.Bootstrap()[0]))
}

// runPrinted runs a command of ballast or of one of Kafka's tools, as if in the folder of the configuration.
func (s *story) runPrinted(words []string) {
	s.Helper()
	if words[0] == "ballast" {
		words = words[:len(words)-1] // s.ballast adds the folder again.
		if words[1] == "apply" {
			words = append(words, "-auto-approve")
		}
		s.ballast(exitDone, words[1:]...)
		return
	}
	line := strings.Replace(strings.Join(words[1:], " "), "client.properties", filepath.Join(s.dir, "client.properties"), 1)
	out, err := s.kafka.Tool(toolClasses[words[0]], strings.Fields(line)...)
	require.NoError(s, err, "%v\n%s", words, out)
}

// awaitDrift returns the report once it has an exit code and some text. Brokers show a change with a delay.
func (s *story) awaitDrift(code int, says string) (report string) {
	s.Helper()
	defer func() { s.Log(report) }()
	wait.Until(s, "drift says "+says, func() bool {
		cmd, out := s.command("drift", "-include", "undeclared")
		cmd.Run()
		report = out.String()
		return cmd.ProcessState.ExitCode() == code && strings.Contains(report, says)
	})
	return report
}

// followAdvice waits for a report that says something, and follows one of its remedies.
func (s *story) followAdvice(purpose, says string) {
	s.Helper()
	a := e2etest.AdviceIn(s.T, s.awaitDrift(exitChanges, says), purpose)
	if a.HCL != "" {
		s.put(a.File, a.HCL)
	}
	if len(a.Command) > 0 {
		s.runPrinted(a.Command)
	}
}
