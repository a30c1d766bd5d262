package e2e

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/test/realkafka"
	"ballast/test/wait"
)

// The broker has the bug KAFKA-17584, and keeps records for 30 days. The records are 10 days old.
func TestAJobKeepsTheRetentionOfOldKafka(t *testing.T) {
	live := realkafka.Start(t, realkafka.Options{
		Version: "2.8.2-zookeeper", Brokers: 1, Racks: 1,
		Config: map[string]string{"log.retention.hours": "720", "log.retention.check.interval.ms": "500"},
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(live.Bootstrap()...))
	require.NoError(t, err)
	defer client.Close()
	writeOldRecord := func(topic string) {
		record := &kgo.Record{Topic: topic, Value: []byte("old"), Timestamp: time.Now().AddDate(0, 0, -10)}
		require.NoError(t, client.ProduceSync(t.Context(), record).FirstErr())
	}
	deletedFrom := func(topic string) int64 {
		offsets, err := kadm.NewClient(client).ListStartOffsets(t.Context(), topic)
		require.NoError(t, err)
		return offsets[topic][0].Offset
	}
	// The broker checks all topics in one pass, so the first pass has ended once the second deletes something.
	awaitWholePass := func() {
		for range 2 {
			before := deletedFrom("short")
			writeOldRecord("short")
			wait.Until(t, "the broker applies retentions", func() bool { return deletedFrom("short") > before })
		}
	}
	b := newRepository(t)
	b.write("cluster.hcl", fmt.Sprintf(`cluster "lab" { bootstrap = [%q] }`, live.Bootstrap()[0])+localJournalBlock)
	b.write("../.gitignore", ".ballast\n")
	b.commit("")
	b.job(exitDone, "", "-since", "HEAD")
	topics := topicWith("ledger", "partitions = 1", "replication_factor = 1") +
		topicWith("short", "partitions = 1", "replication_factor = 1", retentionOf("1d"))
	b.merge(exitDone, "", topics)
	writeOldRecord("ledger")

	review := b.reviewOf(exitError, "KAFKA-17584", topics+defaultsWith(""))
	b.job(exitPartWay, "7 days")
	awaitWholePass()
	require.Zero(t, deletedFrom("ledger"), "after the refused merge")

	line := regexp.MustCompile(`"log.retention.ms" = .*`).FindString(review)
	b.reviewOf(exitDone, "", topics+defaultsWith(line))
	b.job(exitDone, "Verified")
	b.ballast(exitDone, "No drift", "drift")
	awaitWholePass()
	require.Zero(t, deletedFrom("ledger"), "with the printed line")

	// The reset shows that the broker has the bug.
	review = b.reviewOf(exitDone, "", topics+defaultsWith("", `allow_data_loss = { "log.retention.ms" = null }`))
	assert.Contains(t, unwrapped(review), "retention to 7 days")
	b.job(exitDone, "")
	wait.Until(t, "the broker deletes the record", func() bool { return deletedFrom("ledger") == 1 })
}
