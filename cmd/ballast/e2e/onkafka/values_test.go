package onkafka

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

const (
	defaultOfOneDay = `"log.retention.ms" = "1d"`
	withConsent     = "allow_data_loss = true"
)

func TestQuotasAndDefaultsOnRealKafka(t *testing.T) {
	// With a short window, the allowance of an idle client is used up within two seconds.
	live := realkafka.Start(t, realkafka.Options{Brokers: 1, Racks: 1, Config: map[string]string{"quota.window.num": "2"}})
	client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: live.Bootstrap()})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	b := e2etest.NewRepository(t, runner(t))
	b.Write("cluster.hcl", fmt.Sprintf(`
		cluster "lab" { bootstrap = [%q] }
		journal { backend = "local" }
	`, live.Bootstrap()[0]))
	b.Write("../.gitignore", ".ballast\n")
	b.Commit("")
	b.Job(exitDone, "", "-since", "HEAD")

	const rate = 200_000
	topic := hcltext.Topic("orders", "partitions = 1", "replication_factor = 1")
	quotas := fmt.Sprintf("quota \"User:ANONYMOUS\" { producer_byte_rate = %d }\n", rate) +
		`
			quota "batch" {
				principal = "*"
				client_id = "a/b c"
				request_percentage = 12.5
			}
			quota "address" {
				ip = "*"
				connection_creation_rate = 1000
			}
		`
	b.Merge(exitDone, "3 quotas changed", topic+quotas)
	b.Ballast(exitDone, "No drift", "drift")
	limited := producedPerSecond(t, live.Bootstrap(), "orders")
	t.Logf("with a quota of %d bytes per second, the producer writes %.0f", rate, limited)
	assert.LessOrEqual(t, limited, 1.5*rate, "the quota does not slow the producer")
	b.Merge(exitDone, "3 quotas changed", topic)
	left, err := client.ValuesFrom(t.Context(), 1, state.Quotas)
	require.NoError(t, err)
	require.Empty(t, left)

	b.ReviewOf(exitError, `would delete records older than 1 day in topic "orders"`,
		topic+hcltext.DefaultsWith(defaultOfOneDay))
	b.Ballast(exitError, "the configuration does not allow it", "apply", "-auto-approve")
	b.Job(exitPartWay, "does not have allow_data_loss")
	b.Merge(exitDone, "broker default", topic+hcltext.DefaultsWith(defaultOfOneDay, withConsent))
	b.Ballast(exitDone, "No drift", "drift")

	b.Write("main.hcl", topic+hcltext.DefaultsWith(defaultOfOneDay+"\n\"num.io.threads\" = 1000"))
	b.Ballast(exitError, "accepts only 2 to 8", "plan")
	b.Write("main.hcl", topic+hcltext.DefaultsWith(defaultOfOneDay+"\n\"max.connections.per.ip.overrides\" = \"invalid\""))
	b.Ballast(exitError, "The brokers refuse the change to broker_defaults", "plan")

	own := state.AlterConfigs{
		Resource: state.ConfigResource{Type: state.BrokerResource, Name: "1"},
		Changes:  []state.ConfigChange{{Name: "message.max.bytes", Value: new("2000000")}},
	}
	errs, err := client.AlterConfigs(t.Context(), []state.AlterConfigs{own})
	require.NoError(t, errors.Join(append(errs, err)...))
	b.Write("main.hcl", topic+hcltext.DefaultsWith(defaultOfOneDay+"\n\"message.max.bytes\" = \"3MB\""))
	wait.Until(t, "the plan names the broker's own value", func() bool {
		return strings.Contains(b.Ballast(exitDone, "", "plan"), "has no effect on broker 1")
	})

	// The journal works with the lowest defaults that ballast accepts, so their merge can be reverted.
	own.Changes[0].Value = nil
	errs, err = client.AlterConfigs(t.Context(), []state.AlterConfigs{own})
	require.NoError(t, errors.Join(append(errs, err)...))
	b.Write("cluster.hcl", strings.Replace(b.Read("cluster.hcl"), `"local"`, `"kafka"`, 1))
	b.Commit(topic + hcltext.DefaultsWith(defaultOfOneDay+"\n\"message.max.bytes\" = \"4KiB\""))
	b.Job(exitDone, "1 broker default changed", "-since", "HEAD~1")
	b.Merge(exitDone, "quotas changed",
		hcltext.Topic("orders", hcltext.Retention("1h"), hcltext.ConsentTo("1h"))+quotas+
			hcltext.DefaultsWith(defaultOfOneDay))
}

// producedPerSecond measures the bytes per second that a producer can write, after the initial burst that a
// quota allows.
func producedPerSecond(t *testing.T, bootstrap []string, topic string) float64 {
	producer, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.DefaultProduceTopic(topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	require.NoError(t, err)
	defer producer.Close()
	const recordBytes = 50_000
	produce := func(records int) float64 {
		began := time.Now()
		for range records {
			require.NoError(t, producer.ProduceSync(t.Context(), &kgo.Record{Value: make([]byte, recordBytes)}).FirstErr())
		}
		return float64(records*recordBytes) / time.Since(began).Seconds()
	}
	produce(12)
	return produce(40)
}
