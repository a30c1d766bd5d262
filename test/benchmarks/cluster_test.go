package benchmarks

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"ballast/calculators/allocation/kafkaplacer"
	"ballast/state"
)

// Cluster describes a generated cluster. Its topics are placed by Kafka's own algorithms, as if the new
// brokers were added afterwards.
type Cluster struct {
	// Racks has the number of brokers in each rack.
	Racks []int
	// New is the percentage of each rack's brokers that are still empty.
	New    int
	Topics int
	// Partitions is the number of partitions per topic.
	Partitions int
	RF         int
	// Striped selects the placement of KRaft clusters instead of that of ZooKeeper clusters.
	Striped bool
	// Traffic gives the topics widely different rates, readers and retentions.
	Traffic bool
	// Tight makes the disks 85 % full. Those of new brokers take only a part of their share.
	Tight bool
}

// brokerDisk is far more than a broker holds, so that disks never matter.
const brokerDisk = 20_000_000_000_000

// Snapshot generates the cluster, the same one each time.
func (c Cluster) Snapshot() (*state.Snapshot, error) {
	s := &state.Snapshot{ClusterID: "benchmark-000000000001", TakenAt: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	var used []state.Broker
	for rack, n := range c.Racks {
		for i := range n {
			b := broker(rack, i)
			s.Brokers = append(s.Brokers, b)
			if !c.isNew(rack, i) {
				used = append(used, b)
			}
		}
	}
	random := rand.New(rand.NewPCG(1, 1))
	for i := range c.Topics {
		lists, err := c.place(used, random)
		if err != nil {
			return nil, err
		}
		s.Topics = append(s.Topics, c.topic(i, lists, random))
	}
	if c.Tight {
		shrinkDisks(s)
	}
	return s, nil
}

func shrinkDisks(s *state.Snapshot) {
	loads := s.Loads()
	for _, b := range s.Brokers {
		used := loads[b.ID].Bytes
		total := cmp.Or(used*100/85, loads[s.Brokers[0].ID].Bytes/8)
		b.LogDirs[0].Total, b.LogDirs[0].Usable = state.KnownSize(total), state.KnownSize(total-used)
	}
}

// isNew reports whether a broker was added after the topics were placed.
func (c Cluster) isNew(rack, position int) bool {
	n := c.Racks[rack]
	return position >= n-n*c.New/100
}

// share returns the fair number of replicas and leaders for a broker in a rack. A small rack can have fewer
// replicas per broker, because the rack rule limits how many replicas of a partition it holds.
func (c Cluster) share(rack int) (replicas, leaders float64) {
	brokers := 0
	partitions := float64(c.Topics * c.Partitions)
	for _, n := range c.Racks {
		brokers += n
	}
	most := (c.RF + len(c.Racks) - 1) / len(c.Racks)
	replicas = min(partitions*float64(c.RF)/float64(brokers), partitions*float64(most)/float64(c.Racks[rack]))
	return replicas, partitions / float64(brokers)
}

func (c Cluster) place(brokers []state.Broker, random *rand.Rand) ([][]state.BrokerID, error) {
	if c.Striped {
		return kafkaplacer.Striped{Brokers: brokers, Partitions: c.Partitions, RF: c.RF, Seed: random.Int64()}.Place()
	}
	n := len(brokers)
	return kafkaplacer.Classic{
		Brokers: brokers, Partitions: c.Partitions, RF: c.RF, Start: random.IntN(n), Shift: random.IntN(n),
	}.Place()
}

// BrokerID returns the id of a broker. The first rack has the ids from 1000, the second from 2000, and so on.
func BrokerID(rack, position int) state.BrokerID {
	return state.BrokerID(1000*(rack+1) + position)
}

func broker(rack, position int) state.Broker {
	id := BrokerID(rack, position)
	return state.Broker{
		ID: id, Rack: fmt.Sprintf("r%d", rack+1), Host: fmt.Sprintf("kafka-%d", id), Port: 9092, Alive: true,
		LogDirs: []state.LogDir{{Path: "/data", Total: state.KnownSize(brokerDisk), Usable: state.KnownSize(brokerDisk / 2)}},
		Config:  map[string]state.ConfigValue{},
	}
}

// TopicName returns the name of a topic by its number.
func TopicName(i int) string { return fmt.Sprintf("topic-%05d", i) }

// topic returns topic number i with the given replica lists. Partition sizes are around 1 GB, and a few are
// far larger.
func (c Cluster) topic(i int, lists [][]state.BrokerID, random *rand.Rand) state.Topic {
	t := state.Topic{
		Name: TopicName(i),
		Config: map[string]state.ConfigValue{
			"min.insync.replicas": {Value: fmt.Sprint(max(c.RF-1, 1)), Source: state.SourceTopic},
			"cleanup.policy":      {Value: "delete", Source: state.SourceDefault},
			"retention.ms":        {Value: "604800000", Source: state.SourceDefault},
		},
	}
	for id, list := range lists {
		size := state.KnownSize(int64(1e9 * math.Exp(random.NormFloat64())))
		t.Partitions = append(t.Partitions, state.Partition{
			ID: int32(id), Replicas: list, ISR: slices.Clone(list), Leader: list[0], Size: size,
		})
	}
	if c.Traffic {
		addTraffic(&t, random)
	}
	return t
}

// addTraffic gives a topic log-normal rates, up to four readers, and up to five days of data.
func addTraffic(t *state.Topic, random *rand.Rand) {
	rate := 1000 * math.Exp(2*random.NormFloat64())
	readers := random.Int64N(5)
	retention := int64(3600) << random.IntN(8)
	for i := range t.Partitions {
		written := int64(min(1e6, rate*math.Exp(random.NormFloat64()/2)))
		p := &t.Partitions[i]
		p.WriteRate = state.KnownRate(written)
		p.ReadRate = state.KnownRate(written * readers)
		p.Size = state.KnownSize(written * retention)
	}
}
