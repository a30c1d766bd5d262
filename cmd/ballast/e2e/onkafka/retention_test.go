package onkafka

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/cmd/ballast/e2e/internal/hcltext"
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
	b := e2etest.NewRepository(t, runner(t))
	b.Write("cluster.hcl", fmt.Sprintf(`cluster "lab" { bootstrap = [%q] }`, live.Bootstrap()[0])+localJournalBlock)
	b.Write("../.gitignore", ".ballast\n")
	b.Commit("")
	b.Job(exitDone, "", "-since", "HEAD")
	topics := hcltext.Topic("ledger", "partitions = 1", "replication_factor = 1") +
		hcltext.Topic("short", "partitions = 1", "replication_factor = 1", hcltext.Retention("1d"))
	b.Merge(exitDone, "", topics)
	writeOldRecord("ledger")

	review := b.ReviewOf(exitError, "KAFKA-17584", topics+hcltext.DefaultsWith(""))
	b.Job(exitPartWay, "7 days")
	awaitWholePass()
	require.Zero(t, deletedFrom("ledger"), "after the refused merge")

	line := regexp.MustCompile(`"log.retention.ms" = .*`).FindString(review)
	b.ReviewOf(exitDone, "", topics+hcltext.DefaultsWith(line))
	b.Job(exitDone, "Verified")
	b.Ballast(exitDone, "No drift", "drift")
	awaitWholePass()
	require.Zero(t, deletedFrom("ledger"), "with the printed line")

	// The reset shows that the broker has the bug.
	review = b.ReviewOf(exitDone, "", topics+hcltext.DefaultsWith("", `allow_data_loss = { "log.retention.ms" = null }`))
	assert.Contains(t, e2etest.Unwrapped(review), "retention to 7 days")
	b.Job(exitDone, "")
	wait.Until(t, "the broker deletes the record", func() bool { return deletedFrom("ledger") == 1 })
}
