package e2e

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// writtenAt returns a scene in which each partition of "orders" has 100 GB, and gets rate bytes per second.
// The topic also has the config key set to value.
func writtenAt(rate int64, key, value string) scene {
	return scene{before: func(o *sandbox.Options) {
		orders := &o.Snapshot.Topics[0]
		orders.Config[key] = state.ConfigValue{Value: value, Source: state.SourceTopic}
		for i := range orders.Partitions {
			p := &orders.Partitions[i]
			p.Size, p.WriteRate, p.ReadRate = state.KnownSize(100e9), state.KnownRate(rate), state.KnownRate(2*rate)
		}
	}}
}

func TestACommandWaitsOnlyForLogsThatNeedASample(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		scene scene
		took  time.Duration
		says  string
	}{
		"it shows the day": {writtenAt(1e6, state.CleanupPolicy, "delete"), 0, "400 GB 4.0 MB/s 8.0 MB/s"},
		"it shows hours":   {writtenAt(10e6, state.RetentionMs, "10000000"), 0, "~40 MB/s ~80 MB/s"},
		"it is idle":       {writtenAt(0, state.CleanupPolicy, "delete"), time.Second, "400 GB 0 B/s 0 B/s"},
		"it is compacted":  {writtenAt(1e6, state.CleanupPolicy, "compact"), time.Second, "~4.0 MB/s ~8.0 MB/s"},
		"it is tiered":     {writtenAt(1e6, state.RemoteStorage, "true"), 4 * time.Second, "~4.0 MB/s ~8.0 MB/s"},
	} {
		t.Run(name, func(t *testing.T) {
			onRemote(t, test.scene, func(r *remote) {
				o := r.expect(exitDone, "topics", test.says, "Traffic is averaged over the last 24h.")
				assert.Equal(t, test.took, o.took, "%s", o)
			})
		})
	}
}

func TestTheEmbeddedClusterRemembersItsDay(t *testing.T) {
	t.Parallel()
	onRemote(t, writtenAt(0, state.CleanupPolicy, "delete"), func(r *remote) {
		require.NoError(r, r.Traffic("orders", 0, 2.4e6))
		time.Sleep(time.Hour)
		require.NoError(r, r.Traffic("orders", 0, 0))
		time.Sleep(22 * time.Hour)
		r.expect(exitDone, "topics", " 100 kB/s")
		r.expect(exitDone, "topics -idle", "0 topics")
		time.Sleep(3 * time.Hour)
		r.expect(exitDone, "topics -idle", "1 topic,")
	})
}

func TestATopicIsNotIdleIfItsLogShowsLessThanTheDay(t *testing.T) {
	t.Parallel()
	onRemote(t, writtenAt(0, state.RemoteStorage, "true"), func(r *remote) {
		r.expect(exitDone, "topics -idle", "Left out: 1 topic")
	})
}

func TestRatesAreUnknownWithoutTheLookup(t *testing.T) {
	t.Parallel()
	onRemote(t, writtenAt(1e6, state.CleanupPolicy, "delete"), func(r *remote) {
		r.InjectFault(sandbox.Fault{
			Key: kmsg.ListOffsets.Int16(), Brokers: []state.BrokerID{3}, Code: kerr.KafkaStorageError.Code, Times: 1,
		})
		r.expect(exitDone, "topics", "Cannot read the offsets of broker 3", "Traffic is unknown.")
	})
}

func TestAPlanThatRaisesARetentionReadsTheDay(t *testing.T) {
	t.Parallel()
	s := writtenAt(1e6, state.RetentionMs, "100000000")
	s.hcl = `topic "clicks" { config = { "retention.ms" = "90d" } }`
	fill := s.before
	s.before = func(o *sandbox.Options) {
		fill(o)
		orders := given.WithOverrides(given.SizedTopic("orders", 1e6, given.On(1, 2, 3)), state.MinISRConfig, "2")
		o.Snapshot.Topics[0].Name = "clicks"
		o.Snapshot.Topics = append(o.Snapshot.Topics, orders)
	}
	onRemote(t, s, func(r *remote) {
		r.expect(exitDone, "plan -target topic.clicks", "fill up", "the mean write rates of the last day")
		o := r.expect(exitDone, "plan -target topic.clicks -traffic none", "fill up")
		assert.Contains(t, o.out, "guess")
	})
}
