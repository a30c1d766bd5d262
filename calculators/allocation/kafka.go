package allocation

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"ballast/calculators/allocation/kafkaplacer"
	"ballast/state"
)

// placeByKafka returns the topic's replicas after Kafka's allocator has added partitions. existing is nil for a new
// topic. The error says why Kafka would refuse.
//
// The caller must have set d.Brokers, d.Partitions, d.Existing and d.RF. placeByKafka sets d.Start and d.Shift, or
// d.Seed, and summarizes random placements in d.Draws.
func placeByKafka(r *Request, d *Document, existing replicas) (replicas, error) {
	var added replicas
	var err error
	if r.Allocator == Striped {
		d.Seed = &r.Seed
		added, err = striped(r, d, r.Seed)
	} else {
		// r.Start and r.Shift are nil unless the user has chosen them. When Kafka adds partitions to a topic, it uses
		// the start index as the shift too.
		d.Start = cmp.Or(r.Start, defaultStart(r))
		d.Shift = cmp.Or(r.Shift, d.Start)
		added, err = classic(r, d, *d.Start, *d.Shift)
	}
	isRandom := r.Allocator == Striped || existing == nil // The classic allocator is random only for a new topic.
	if err == nil && isRandom && r.Draws > 0 {
		place := func(draw int) (replicas, error) { return drawPlacement(r, d, draw) }
		d.Draws = summarizeDraws(d.Brokers, existing, r.Draws, place)
	}
	return slices.Concat(existing, added), err
}

// drawPlacement returns one random placement of the new partitions. The number of the draw seeds the random choices.
func drawPlacement(r *Request, d *Document, draw int) (replicas, error) {
	if r.Allocator == Striped {
		return striped(r, d, r.Seed+int64(draw))
	}
	n := len(liveBrokers(r))
	source := rand.New(rand.NewPCG(0, uint64(draw)))
	start, shift := source.IntN(n), source.IntN(n)
	return classic(r, d, start, shift)
}

// summarizeDraws makes n random placements with the given function, and returns how even they are.
func summarizeDraws(brokers []Broker, existing replicas, n int, place func(draw int) (replicas, error)) *Draws {
	draws := &Draws{Count: n}
	var mostReplicas, mostLeaders []int
	for i := range n {
		added, _ := place(i) // It cannot fail, because a placement on the same brokers has succeeded.
		f := measureBalance(brokers, loadsOf(slices.Concat(existing, added)))
		mostReplicas = append(mostReplicas, f.Replicas.Most)
		mostLeaders = append(mostLeaders, f.Leaders.Most)
		if isEven := f.Leaders.Most-f.Leaders.Least <= 1; isEven {
			draws.EvenLeaders++
		}
	}
	draws.MostReplicas = spanOf(mostReplicas)
	draws.MostLeaders = spanOf(mostLeaders)
	return draws
}

// defaultStart returns the start index of the classic allocator. For an existing topic, Kafka starts at the
// first broker whose id is at least that of partition 0's preferred leader (AdminZkClient.addPartitions). For
// a new topic, Kafka chooses at random, and defaultStart returns 0.
func defaultStart(r *Request) *int {
	at := 0
	if topic := r.existingTopic(); topic != nil && len(topic.Partitions[0].Replicas) > 0 {
		leader := topic.Partitions[0].Replicas[0]
		if i := slices.IndexFunc(liveBrokers(r), func(b state.Broker) bool { return b.ID >= leader }); i >= 0 {
			at = i
		}
	}
	return &at
}

// candidateBrokers returns the brokers that Kafka's controller would consider: all that are not cordoned (KIP-1066).
// They are sorted by id. They include dead brokers, which Kafka calls fenced. If the snapshot lacks the rack of a dead
// broker, the broker gets the rack that the configuration declares for it.
func candidateBrokers(r *Request) (out []state.Broker) {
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

// liveBrokers returns the brokers that the classic allocator uses, sorted by id.
func liveBrokers(r *Request) []state.Broker {
	return slices.DeleteFunc(candidateBrokers(r), func(b state.Broker) bool { return !b.Alive })
}

func classic(r *Request, d *Document, start, shift int) (replicas, error) {
	return kafkaplacer.Classic{
		Brokers:    liveBrokers(r),
		Partitions: d.Partitions - d.Existing,
		RF:         d.RF,
		Start:      start,
		Shift:      shift,
		First:      d.Existing,
	}.Place()
}

func striped(r *Request, d *Document, seed int64) (replicas, error) {
	placer := kafkaplacer.Striped{
		Brokers:    candidateBrokers(r),
		Partitions: d.Partitions - d.Existing,
		RF:         d.RF,
		Seed:       seed,
	}
	return placer.Place()
}
