package benchmarks

import (
	"cmp"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

// BenchmarkBrokerOverrides measures drift and plan for 4,000 topics, on 30 brokers that all have different values of their
// own. It fails if these values cost too much. The baseline is the same cluster without them. If BALLAST_BASELINE names
// another build of ballast, the baseline is that build on the cluster with the values.
func BenchmarkBrokerOverrides(b *testing.B) {
	binary, otherBuild := build(b), os.Getenv("BALLAST_BASELINE")
	tuned := newTeamRepository(b, 4000, 0)
	tuned.declare(ConfigFile, `broker_defaults {
		config = { "min.insync.replicas" = 1, "log.retention.bytes" = -1, "message.max.bytes" = 1048588 }
	}`)
	tuned.commit()
	tuned.ballast(binary, "apply", "-auto-approve", "-target", "broker_defaults")
	plain := tuned
	if otherBuild == "" {
		plain = newTeamRepository(b, 4000, 0)
	}
	keys := []string{
		"log.retention.ms", "log.retention.bytes", "log.segment.bytes", "log.roll.ms", "message.max.bytes",
		"log.cleaner.delete.retention.ms", "log.index.interval.bytes", "max.connections",
	}
	for i, broker := range tuned.box.Snapshot().Brokers {
		for _, key := range keys {
			resource := state.ConfigResource{Type: state.BrokerResource, Name: fmt.Sprint(broker.ID)}
			require.NoError(b, tuned.box.ForeignConfig(resource, key, new(fmt.Sprint(1_000_000_000+i))))
		}
	}
	for command, maxRatio := range map[string]float64{"drift": 1.5, "plan": 1.15} {
		b.Run(command, func(b *testing.B) {
			const allowsDrift = `"$0" "$1" || [ $? = 2 ]`
			var measured, baseline time.Duration
			for b.Loop() {
				for range 5 {
					measured += tuned.ballast("sh", "-c", allowsDrift, binary, command).CPU
					baseline += plain.ballast("sh", "-c", allowsDrift, cmp.Or(otherBuild, binary), command).CPU
				}
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(measured.Seconds()/float64(5*b.N), "CPU-s")
			b.ReportMetric(measured.Seconds()/baseline.Seconds(), "x-baseline")
			assert.LessOrEqual(b, measured.Seconds(), maxRatio*baseline.Seconds())
		})
	}
}
