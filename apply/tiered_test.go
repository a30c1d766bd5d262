package apply_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/event"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// newTieredLab returns a lab with a partition of 1 GB, of which 900 MB are also in tiered storage.
// On brokers with an ID up to skipping, new replicas do not copy the tiered part. Broker 2 has free
// bytes of disk space.
func newTieredLab(t *testing.T, skipping state.BrokerID, free int64) *lab {
	topic := given.WithOverrides(given.SizedTopic("orders", 1000*mb, given.On(1)), state.RemoteStorage, "true")
	topic.Partitions[0].Skipped = 900 * mb
	return newLabWith(t, func(o *sandbox.Options) {
		for id := state.BrokerID(1); id <= skipping; id++ {
			o.Snapshot.Broker(id).Config = map[string]state.ConfigValue{
				state.SkipTieredConfig: {Value: "true", Source: state.SourceStatic},
			}
		}
		o.Snapshot.Broker(2).LogDirs = []state.LogDir{
			{Path: "/a", Total: state.KnownSize(free), Usable: state.KnownSize(free)},
		}
	}, topic)
}

func TestACopyThatSkipsTieredStorageCountsOnlyTheRest(t *testing.T) {
	t.Parallel()
	topic := pinnedTopic("orders", given.On(1, 2))
	topic.Config[state.RemoteStorage] = "true"
	d := desiredState(2*mb, topic)

	l := newTieredLab(t, 6, 5000*mb)
	p := l.plan(d)
	assert.Equal(t, int64(100*mb), p.Summary.BytesToCopy)
	assert.Equal(t, int64(100*mb), p.Estimate.Bytes)
	assert.LessOrEqual(t, p.Estimate.Seconds, int64(80))
	assert.Equal(t, int64(1000*mb), p.Brokers[1].Peak.Bytes)
	halfway := false
	l.onEvent = func(e event.Event) {
		if e.Kind != event.Progressed {
			return
		}
		halfway = halfway || (e.Progress.BytesDone > 25*mb && e.Progress.BytesDone < 75*mb)
		assert.Equal(t, int64(100*mb), e.Progress.Bytes, "want a total of 100 MB")
	}
	res := l.expectDone(p)
	assert.LessOrEqual(t, res.Elapsed, 80.0)
	assert.True(t, halfway)

	p = newTieredLab(t, 5, 5000*mb).plan(d)
	assert.Equal(t, int64(1000*mb), p.Estimate.Bytes, "if one broker does not skip")
	p = newTieredLab(t, 6, 500*mb).tryPlan(d)
	assert.True(t, p.Errored, "the plan accepts a disk that the replica will outgrow")
}

func TestAReplicaThatSkippedUploadsStaysSmallAndCanLead(t *testing.T) {
	t.Parallel()
	topic := pinnedTopic("orders", given.On(2, 1))
	topic.Config[state.RemoteStorage] = "true"
	d := desiredState(2*mb, topic)
	l := newTieredLab(t, 6, 5000*mb)
	l.expectDone(l.plan(d))
	live, err := l.client.Snapshot(t.Context())
	require.NoError(l, err)
	size, free := live.Topic("orders").Size().Bytes, live.Broker(2).LogDirs[0].Usable.Bytes
	assert.Equal(t, int64(100), (size+mb/2)/mb)
	assert.Equal(t, int64(5000*mb), size+free)
	l.expectConverged(d, "")
}
