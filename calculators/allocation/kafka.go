package allocation

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"ballast/calculators/allocation/kafkaplacer"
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
		added, err = striped(r, d, r.Seed)
		random = func(draw int) (replicas, error) { return striped(r, d, r.Seed+int64(draw)) }
	} else {
		d.Start = cmp.Or(r.Start, firstLeader(r))
		d.Shift = cmp.Or(r.Shift, d.Start)
		added, err = classic(r, d, *d.Start, *d.Shift)
		if existing == nil { // nothing is random about an existing topic
			random = func(draw int) (replicas, error) {
				n := len(alive(r))
				source := rand.New(rand.NewPCG(0, uint64(draw)))
				return classic(r, d, source.IntN(n), source.IntN(n))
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
func firstLeader(r *Request) *int {
	at := 0
	if live := r.live(); live != nil && len(live.Partitions[0].Replicas) > 0 {
		at = max(0, slices.IndexFunc(alive(r), func(b state.Broker) bool { return b.ID >= live.Partitions[0].Replicas[0] }))
	}
	return &at
}

// registered returns the brokers as Kafka's controller sees them. It skips cordoned ones (KIP-1066),
// and dead ones are fenced. A declared rack counts only if a dead broker cannot report its own.
func registered(r *Request) (out []state.Broker) {
	for _, b := range r.Snapshot.Brokers {
		if !b.Alive && b.Rack == "" {
			b.Rack = r.Desired.DeclaredBroker(b.ID).Rack
		}
		if !b.Cordoned {
			out = append(out, b)
		}
	}
	return out
}

// alive returns the brokers that the classic allocator uses.
func alive(r *Request) []state.Broker {
	return slices.DeleteFunc(registered(r), func(b state.Broker) bool { return !b.Alive })
}

func classic(r *Request, d *Document, start, shift int) (replicas, error) {
	return kafkaplacer.Classic{
		Brokers:    alive(r),
		Partitions: d.Partitions - d.Existing,
		RF:         d.RF,
		Start:      start,
		Shift:      shift,
		First:      d.Existing,
	}.Place()
}

func striped(r *Request, d *Document, seed int64) (replicas, error) {
	return kafkaplacer.Striped{Brokers: registered(r), Partitions: d.Partitions - d.Existing, RF: d.RF, Seed: seed}.Place()
}
