package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

func TestChangesThatMustWaitOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newStoryOn(t, realkafka.Options{
		Brokers: 3, Racks: 3, KafkaDefaults: true,
		Config: map[string]string{"log.retention.check.interval.ms": "500", "log.initial.task.delay.ms": "0"},
	})
	b := s.newBranch()
	s.aCancelLeavesASpareReplica(b)
	s.aLongerDefaultLosesNoRecord(b)
	s.aResetMeetsAShorterDefault(b)
	s.aWaitingDefaultNamesItsVictim(b)
	s.aUsedConsentLosesNoRecord(b)
	s.newPartitionsWaitForARestart(b)
	s.leadersLeaveAStoppedRack(b)
}

// newBranch returns a repository whose jobs apply merges to the story's cluster.
func (s *story) newBranch() *branch {
	b := newRepository(s.T)
	b.write("cluster.hcl", fmt.Sprintf(`
		cluster "real" { bootstrap = [%q] }
		journal { backend = "kafka" }
		apply { gate_settle = "1s" }
	`, strings.Join(s.kafka.Bootstrap(), ",")))
	b.commit("")
	b.job(exitDone, "", "-since", "HEAD")
	return b
}

func (s *story) aCancelLeavesASpareReplica(b *branch) {
	old := topicWith("orders", "partitions = 6", "replication_factor = 2", "min_insync_replicas = 1")
	b.merge(exitDone, "", old)
	b.ballast(exitDone, "", "pause")
	b.merge(exitPartWay, "", topicWith("orders", "partitions = 6", "replication_factor = 3", "min_insync_replicas = 2"))
	b.ballast(exitDone, state.MinISRConfig, "cancel", "-auto-approve")
	b.ballast(exitDone, "", "unpause")
	b.job(exitDone, "")
	b.ballast(exitDone, "", "check", "-without-broker", "1", "-wait", "1m")
	b.merge(exitDone, "", old)
}

const ledgerRecords = 1000

// writeOldRecords writes ledgerRecords records that are ten days old.
func (s *story) writeOldRecords(topic string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.Bootstrap()...))
	require.NoError(s, err)
	defer client.Close()
	var old []*kgo.Record
	for i := range ledgerRecords {
		old = append(old, &kgo.Record{Topic: topic, Key: fmt.Append(nil, i), Timestamp: time.Now().AddDate(0, 0, -10)})
	}
	require.NoError(s, client.ProduceSync(s.Context(), old...).FirstErr())
}

func (s *story) aLongerDefaultLosesNoRecord(b *branch) {
	ledger := func(factor int, config string) string {
		return topicWith("ledger", "partitions = 1", fmt.Sprint("replication_factor = ", factor), config)
	}
	b.merge(exitDone, "", ledger(2, retentionOf("30d"))+defaultsOf(1, "7d"))
	s.writeOldRecords("ledger")

	b.commit(ledger(2, retentionOf("30d")) + defaultsOf(1, "30d"))
	b.merge(exitPartWay, "counts on a default", ledger(3, "")+defaultsOf(1, "30d"))
	b.job(exitDone, "")
	b.ballast(exitDone, "No drift", "drift")
	readsBack(s.T, s.kafka.Bootstrap(), "ledger", ledgerRecords)
}

// aResetMeetsAShorterDefault continues with the records of aLongerDefaultLosesNoRecord, which are ten days old.
func (s *story) aResetMeetsAShorterDefault(b *branch) {
	ledger := func(line string) string { return topicWith("ledger", "replication_factor = 3", line) }
	b.merge(exitDone, "", ledger(retentionOf("90d"))+defaultsOf(1, "30d"))
	b.reviewLive(exitDone, ledger(consentTo("30d"))+defaultsOf(1, "30d"), "older than 30 days")
	b.write("main.hcl", ledger(retentionOf("90d"))+defaultsWith(`"log.retention.ms" = "1d"`, withConsent))
	b.ballast(exitDone, "", "apply", "-auto-approve", "-target", "broker_defaults:log.retention.ms")

	// The next request adopts the default that was cut by hand.
	b.commit(ledger(consentTo("30d")) + defaultsOf(1, "1d"))
	b.job(exitPartWay, consentTo("1d"))
	readsBack(s.T, s.kafka.Bootstrap(), "ledger", ledgerRecords)
	b.merge(exitDone, "", ledger(retentionOf("90d"))+defaultsOf(1, "1d"))
}

func (s *story) aWaitingDefaultNamesItsVictim(b *branch) {
	events := func(factor int) string {
		return topicWith("events", "partitions = 1", fmt.Sprint("replication_factor = ", factor))
	}
	victim := topicWith("victim", "partitions = 1", "replication_factor = 2")
	b.merge(exitDone, "", events(2)+victim+defaultsOf(1, "1d"))
	b.ballast(exitDone, "", "pause")
	b.merge(exitPartWay, "", events(3)+victim+defaultsOf(1, "1d"))
	b.reviewLive(exitDone, events(3)+victim+defaultsOf(2, "1d"),
		"cannot rise yet", `Topic "victim" has min.insync.replicas as high as the replication factor`)
	b.ballast(exitDone, "", "unpause")
	b.merge(exitDone, "", events(3)+victim+defaultsOf(1, "1d"))
}

func (s *story) aUsedConsentLosesNoRecord(b *branch) {
	const target = "topic.audit:retention.ms"
	audit := func(retention string) string {
		return topicWith("audit", "partitions = 1", "replication_factor = 3", retentionOf(retention), consentTo("1h"))
	}
	b.merge(exitDone, "", audit("30d"))
	b.merge(exitDone, "", audit("1h"))
	b.write("main.hcl", audit("30d"))
	b.ballast(exitDone, "", "apply", "-auto-approve", "-target", target)
	b.git("checkout", "--", ".")
	s.writeOldRecords("audit")

	require.Contains(s, b.answer(typingDelete, exitPartWay, audit("1h")), wasRestored)
	b.ballast(exitError, "-target "+target, "apply", b.savePlan(), "-config")
	readsBack(s.T, s.kafka.Bootstrap(), "audit", ledgerRecords)

	b.answer(typingYes, exitDone, audit("1h"), target)
	wait.Until(s, "the records are deleted", func() bool { return s.bytesOnDisk("audit", 1) == 0 })
}

func (s *story) newPartitionsWaitForARestart(b *branch) {
	invoices := func(partitions, factor int) string {
		return topicWith("invoices", fmt.Sprint("partitions = ", partitions), fmt.Sprint("replication_factor = ", factor),
			"min_insync_replicas = 1", "keyed = false")
	}
	b.merge(exitDone, "", invoices(3, 2))
	stopProducer := produce(s.T, s.kafka.Bootstrap(), "invoices")
	wait.Until(s, "the producer writes", func() bool { return s.bytesOnDisk("invoices", 3) > 0 })
	require.NoError(s, s.kafka.Stop(3))
	b.ballast(exitDone, "broker 3 is down", "drift")

	b.reviewLive(exitDone, invoices(6, 3), `Waiting: The new partitions of topic "invoices"`)
	b.job(exitPartWay, plans.PartitionsWaitReason)
	s.awaitMetadata("no partition is added", func(now *state.Snapshot) bool {
		return len(now.Topic("invoices").Partitions) == 3
	})

	require.NoError(s, s.kafka.Restart(3))
	s.awaitInSync()
	b.job(exitDone, "3 partitions added")
	b.ballast(exitDone, "No drift", "drift")
	s.awaitMetadata("each partition has 3 replicas", func(now *state.Snapshot) bool {
		return lists.All(now.Topic("invoices").Partitions, func(p state.Partition) bool { return len(p.Replicas) == 3 })
	})
	written, slowest, err := stopProducer()
	require.NoError(s, err)
	readsBack(s.T, s.kafka.Bootstrap(), "invoices", written)
	s.Logf("%d records are written and read back, the slowest write in %v", written, slowest)
}

func (s *story) leadersLeaveAStoppedRack(b *branch) {
	ledFrom := func(rack string) string {
		return topicWith("payments", "partitions = 6", "replication_factor = 3", "min_insync_replicas = 2",
			fmt.Sprintf("leaders { racks = [%q] }", rack))
	}
	b.merge(exitDone, "", ledFrom("r1"))
	stopProducer := produce(s.T, s.kafka.Bootstrap(), "payments")
	hasRecords := func() bool { return s.bytesOnDisk("payments", 1) > 0 }
	wait.Until(s, "the producer writes", hasRecords)
	require.NoError(s, s.kafka.Stop(1))
	b.ballast(exitDone, "broker 1 is down", "drift")
	b.commit(ledFrom("r3"))
	code, out := b.applyBesideOthers("-changed")
	s.Log(out)
	if code != exitDone && s.kafka.Options.ZooKeeper() { // It can refuse a list that names a stopped broker.
		assert.Regexp(s, "(?i)broker 1", out)
		require.NoError(s, s.kafka.Restart(1))
		s.awaitInSync()
		code, out = b.applyBesideOthers("-changed")
	}
	require.Equal(s, exitDone, code, out)
	s.awaitMetadata("broker 3 leads", func(now *state.Snapshot) bool {
		return lists.All(now.Topic("payments").Partitions, func(p state.Partition) bool { return p.Leader == 3 })
	})
	written, slowest, err := stopProducer()
	require.NoError(s, err)
	readsBack(s.T, s.kafka.Bootstrap(), "payments", written)
	s.Logf("%d records are written and read back, the slowest write in %v", written, slowest)
}
