package allocation

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"ballast/planner/kafkaplacer"
	"ballast/state"
)

// placeByKafka returns the topic's replicas after Kafka's allocator has added partitions.
// It fills in the start index and shift, or the seed, and sums up random placements.
func placeByKafka(r *Request, d *Document, existing replicas) (replicas, error) {
	var added replicas
	var err error
	var random func(draw int) (replicas, error)
	if r.Allocator == Striped {
		d.Seed = &r.Seed
		added, err = striped(d, r.Seed)
		random = func(draw int) (replicas, error) { return striped(d, r.Seed+int64(draw)) }
	} else {
		d.Start = cmp.Or(r.Start, firstLeader(r, d))
		d.Shift = cmp.Or(r.Shift, d.Start)
		added, err = classic(d, *d.Start, *d.Shift)
		if existing == nil { // nothing is random about an existing topic
			random = func(draw int) (replicas, error) {
				n := len(alive(d))
				source := rand.New(rand.NewPCG(0, uint64(draw)))
				return classic(d, source.IntN(n), source.IntN(n))
			}
		}
	}
	if err == nil && random != nil && r.Draws > 0 {
		d.Draws = sumUpDraws(d.Brokers, existing, r.Draws, random)
	}
	return slices.Concat(existing, added), err
}

// sumUpDraws says how even n random placements are.
func sumUpDraws(brokers []Broker, existing replicas, n int, random func(draw int) (replicas, error)) *Draws {
	draws := &Draws{Count: n}
	var mostReplicas, mostLeaders []int
	for i := range n {
		added, _ := random(i) // no error: a placement on the same brokers has succeeded
		f := spread(brokers, loadsOf(slices.Concat(existing, added)))
		mostReplicas = append(mostReplicas, f.Replicas.Most)
		mostLeaders = append(mostLeaders, f.Leaders.Most)
		if f.Leaders.Most-f.Leaders.Least < 2 {
			draws.EvenLeaders++
		}
	}
	draws.MostReplicas = spanOf(mostReplicas)
	draws.MostLeaders = spanOf(mostLeaders)
	return draws
}

// firstLeader returns the start index for an existing topic: that of the first broker
// whose id is at least that of partition 0's preferred leader
// (AdminZkClient.addPartitions). For a new topic, Kafka chooses it at random.
func firstLeader(r *Request, d *Document) *int {
	at := 0
	if live := r.live(); live != nil && len(live.Partitions[0].Replicas) > 0 {
		at = max(0, slices.IndexFunc(alive(d), func(b state.Broker) bool { return b.ID >= live.Partitions[0].Replicas[0] }))
	}
	return &at
}

// registered returns all brokers for the striped allocator, which counts dead ones as fenced.
func registered(d *Document) (out []state.Broker) {
	for _, b := range d.Brokers {
		out = append(out, state.Broker{ID: b.ID, Rack: b.Rack, Alive: b.Alive})
	}
	return out
}

// alive returns the brokers that the classic allocator uses.
func alive(d *Document) []state.Broker {
	return slices.DeleteFunc(registered(d), func(b state.Broker) bool { return !b.Alive })
}

func classic(d *Document, start, shift int) (replicas, error) {
	return kafkaplacer.Classic{
		Brokers:    alive(d),
		Partitions: d.Partitions - d.Existing,
		RF:         d.RF,
		Start:      start,
		Shift:      shift,
		First:      d.Existing,
	}.Place()
}

func striped(d *Document, seed int64) (replicas, error) {
	return kafkaplacer.Striped{Brokers: registered(d), Partitions: d.Partitions - d.Existing, RF: d.RF, Seed: seed}.Place()
}
