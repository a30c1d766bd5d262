package e2e

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

func TestQuotasAndDefaultsOnRealKafka(t *testing.T) {
	// With a short window, the allowance of an idle client is used up within two seconds.
	live := realkafka.Start(t, realkafka.Options{Brokers: 1, Racks: 1, Config: map[string]string{"quota.window.num": "2"}})
	client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: live.Bootstrap()})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	b := newRepository(t)
	b.write("cluster.hcl", fmt.Sprintf(`
		cluster "lab" { bootstrap = [%q] }
		journal { backend = "local" }
	`, live.Bootstrap()[0]))
	b.write("../.gitignore", ".ballast\n")
	b.commit("")
	b.job(exitDone, "", "-since", "HEAD")

	const rate = 200_000
	topic := topicWith("orders", "partitions = 1", "replication_factor = 1")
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
	b.merge(exitDone, "3 quotas changed", topic+quotas)
	b.ballast(exitDone, "No drift", "drift")
	limited := producedPerSecond(t, live.Bootstrap(), "orders")
	t.Logf("with a quota of %d bytes per second, the producer writes %.0f", rate, limited)
	assert.LessOrEqual(t, limited, 1.5*rate, "the quota does not slow the producer")
	b.merge(exitDone, "3 quotas changed", topic)
	left, err := client.ValuesFrom(t.Context(), 1, state.Quotas)
	require.NoError(t, err)
	require.Empty(t, left)

	b.reviewOf(exitError, `would delete records older than 1 day in topic "orders"`, topic+defaultsWith(defaultOfOneDay))
	b.ballast(exitError, "the configuration does not allow it", "apply", "-auto-approve")
	b.job(exitPartWay, "does not have allow_data_loss")
	b.merge(exitDone, "broker default", topic+defaultsWith(defaultOfOneDay, withConsent))
	b.ballast(exitDone, "No drift", "drift")

	b.write("main.hcl", topic+defaultsWith(defaultOfOneDay+"\n\"num.io.threads\" = 1000"))
	b.ballast(exitError, "accepts only 2 to 8", "plan")
	b.write("main.hcl", topic+defaultsWith(defaultOfOneDay+"\n\"max.connections.per.ip.overrides\" = \"invalid\""))
	b.ballast(exitError, "The brokers refuse the change to broker_defaults", "plan")

	own := state.AlterConfigs{
		Resource: state.ConfigResource{Type: state.BrokerResource, Name: "1"},
		Changes:  []state.ConfigChange{{Name: "message.max.bytes", Value: new("2000000")}},
	}
	errs, err := client.AlterConfigs(t.Context(), []state.AlterConfigs{own})
	require.NoError(t, errors.Join(append(errs, err)...))
	b.write("main.hcl", topic+defaultsWith(defaultOfOneDay+"\n\"message.max.bytes\" = \"3MB\""))
	wait.Until(t, "the plan names the broker's own value", func() bool {
		return strings.Contains(b.ballast(exitDone, "", "plan"), "has no effect on broker 1")
	})

	// The journal works with the lowest defaults that ballast accepts, so their merge can be reverted.
	own.Changes[0].Value = nil
	errs, err = client.AlterConfigs(t.Context(), []state.AlterConfigs{own})
	require.NoError(t, errors.Join(append(errs, err)...))
	b.write("cluster.hcl", strings.Replace(b.read("cluster.hcl"), `"local"`, `"kafka"`, 1))
	b.commit(topic + defaultsWith(defaultOfOneDay+"\n\"message.max.bytes\" = \"4KiB\""))
	b.job(exitDone, "1 broker default changed", "-since", "HEAD~1")
	b.merge(exitDone, "quotas changed",
		topicWith("orders", retentionOf("1h"), consentTo("1h"))+quotas+defaultsWith(defaultOfOneDay))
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
