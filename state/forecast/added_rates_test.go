package forecast

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/test/given"
)

func TestPartitionsAddedAtASizeLimitShareTheMeasuredRate(t *testing.T) {
	live := writtenTopic("a", "retention.bytes 90 segment.bytes 10", func(p *state.Partition) {
		p.WriteRate = state.KnownRate(11)
	})
	planned := live
	for id := range int32(10) {
		planned.Partitions = append(planned.Partitions, state.Partition{ID: id + 1, Replicas: given.On(1)})
	}
	left, fills := NewDisks(withFree600(live), withFree600(planned), nil).Broker(1).FullIn()
	require.True(t, fills)
	assert.Equal(t, time.Minute, left, "ten new partitions get one byte per second each")
}
