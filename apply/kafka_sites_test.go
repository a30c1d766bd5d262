package apply_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/config"
	"ballast/state"
	"ballast/test/given"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

// Brokers 1 to 4 are in the east, and 5 and 6 in the west. In both topics, some partitions start
// with two replicas per site, and others with three in the east and one in the west. When the east
// fails, only the topic that ignores sites stops accepting writes.
func TestKafkaASiteStopsAfterADrain(t *testing.T) {
	r := newRealLab(t)
	lists := [][]state.BrokerID{
		given.On(1, 3, 5, 6), given.On(5, 1, 4, 6), given.On(2, 4, 5, 6), given.On(1, 3, 4, 5), given.On(2, 3, 4, 6),
	}
	stretched, ignoring := declaredTopic("stretched", len(lists), 4), declaredTopic("ignoring", len(lists), 4)
	ignoring.Replicas.RackSpread = config.SpreadNone
	for _, topic := range []config.Topic{stretched, ignoring} {
		topic.Config[state.MinISRConfig] = "2"
		r.createTopic(topic.Name, mb, lists...)
	}
	d := draining(desiredState(20*mb, ignoring, stretched), 1)
	d.Sites = config.Sites{{Name: "east", Racks: []string{"r1", "r2"}}, {Name: "west", Racks: []string{"r3"}}}
	defer r.uncordon(d)

	stop := r.writeNumbers("stretched", len(lists))
	p := r.plan(d)
	r.expectDone(p)
	loss := p.Failover.SiteLoss
	assert.Equal(t, "east", loss.Site)
	assert.Zero(t, loss.Offline)
	assert.NotZero(t, loss.BelowMinISR)
	east := given.On(1, 2, 3, 4)
	for _, id := range east {
		require.NoError(r, r.cluster.Kill(id))
		defer func() { require.NoError(r, r.cluster.Restart(id)) }()
	}
	s := r.await("that no replica in the east is in sync", func(s *state.Snapshot) bool {
		isInSyncInTheEast := func(p state.Partition) bool { return len(state.Without(p.ISR, east)) < len(p.ISR) }
		return !slices.ContainsFunc(slices.Concat(s.Topic("stretched").Partitions, s.Topic("ignoring").Partitions),
			isInSyncInTheEast)
	})

	producer, err := realkafka.NewProducer([]string{r.cluster.Address(5), r.cluster.Address(6)})
	require.NoError(r, err)
	defer producer.Close()
	refusing := 0
	for _, topic := range []string{"stretched", "ignoring"} {
		for _, partition := range s.Topic(topic).Partitions {
			tp := state.TopicPartition{Topic: topic, Partition: partition.ID}
			wait.UntilNil(r, "a leader responds for "+tp.String(), func() error {
				err := producer.Write(t.Context(), tp, []byte("without the east"))
				if !errors.Is(err, kerr.NotEnoughReplicas) {
					return err
				}
				refusing++
				assert.NotEqual(t, "stretched", topic, "the partition on %v refuses writes", partition.Replicas)
				return nil
			})
		}
	}
	assert.Equal(t, p.Failover.SiteLoss.BelowMinISR, refusing)
	r.expectRecords("stretched", stop())
}
