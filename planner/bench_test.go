package planner_test

import (
	"bytes"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// largeDrain returns a cluster of 60 brokers in three racks, and a configuration that drains six of
// them. Each topic has 100 partitions with one replica per rack.
func largeDrain(topics int) (*config.Desired, *state.Snapshot) {
	s, d := given.Cluster(60, 3), desired()
	for i := range topics {
		t := state.Topic{Name: fmt.Sprintf("t%05d", i), Config: map[string]state.ConfigValue{}}
		for p := range 100 {
			n := state.BrokerID(i + p)
			list := given.On(n%20*3+1, (n+7)%20*3+2, (n+13)%20*3+3)
			t.Partitions = append(t.Partitions, state.Partition{
				ID: int32(p), Replicas: list, ISR: list, Leader: list[0], Size: state.KnownSize(int64(1000 + p*i)),
			})
		}
		s.Topics = append(s.Topics, t)
		d.Topics = append(d.Topics, declaredTopic(t.Name, 100, 3))
	}
	return drain(d, 1, 2, 3, 31, 32, 33), s
}

func BenchmarkMake(b *testing.B) {
	for _, topics := range []int{20, 200} {
		d, s := largeDrain(topics)
		b.Run(fmt.Sprintf("%dpartitions", topics*100), func(b *testing.B) {
			for b.Loop() {
				require.False(b, planOf(d, s).Errored)
			}
		})
	}
}

func BenchmarkCodec(b *testing.B) {
	p := planOf(largeDrain(200))
	var doc bytes.Buffer
	require.NoError(b, plans.Encode(&doc, p))
	b.Run("encode", func(b *testing.B) {
		b.SetBytes(int64(doc.Len()))
		for b.Loop() {
			require.NoError(b, plans.Encode(io.Discard, p))
		}
	})
	b.Run("decode", func(b *testing.B) {
		b.SetBytes(int64(doc.Len()))
		for b.Loop() {
			_, err := plans.Decode(bytes.NewReader(doc.Bytes()), "p")
			require.NoError(b, err)
		}
	})
}

// BenchmarkInfeasible plans 5,000 topics whose rules cannot be met. In one case all topics allow
// the same brokers. In the other, each topic allows a different set.
func BenchmarkInfeasible(b *testing.B) {
	for _, own := range []bool{false, true} {
		s, d := given.Cluster(300, 3), desired()
		for i := range 5000 {
			w := declaredTopic(fmt.Sprintf("t%05d", i), 1, 3)
			w.Replicas = config.Replicas{Class: "ssd", RackSpread: config.SpreadDistinct}
			for id := range state.BrokerID(200) {
				if own && id == state.BrokerID(i/300) {
					continue
				}
				if own {
					id = (id + state.BrokerID(i)) % 300
				}
				w.Replicas.Brokers = append(w.Replicas.Brokers, id+1)
			}
			d.Topics = append(d.Topics, w)
		}
		d.Classes = []config.BrokerClass{{Name: "ssd", Racks: []string{"a", "b"}}}
		drain(d, 1, 2, 3)
		b.Run(fmt.Sprintf("ownBrokers=%t", own), func(b *testing.B) {
			for b.Loop() {
				require.True(b, planOf(d, s).Errored)
			}
		})
	}
}
