package allocation

import (
	"fmt"
	"slices"

	"ballast/internal/phrase"
	"ballast/state"
)

// notes returns the sentences that `ballast allocate` prints with the comparison, such as the limits of the
// simulation. placeByKafka must have filled in d. existing has the topic's present partitions, and placedByBallast
// has the same partitions as ballast would place them, followed by any new ones.
func notes(r *Request, d *Document, existing, placedByBallast replicas) []string {
	out := []string{}
	note := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	live := r.existingTopic()
	isNewTopic := live == nil
	if !isNewTopic {
		if r.Allocator == Striped {
			note("Kafka places new partitions as if the topic were new, and ignores its %d existing ones (KAFKA-14437).",
				d.Existing)
		} else {
			note("Kafka starts at the preferred leader of partition 0, and ignores where the %d existing partitions are.",
				d.Existing)
		}
		if first := &live.Partitions[0]; first.InFlight() {
			// d.RF is the length of partition 0's replica list. During a move, that list has old and new replicas.
			note("Partition 0 is moving. Kafka would give new partitions %d replicas, as partition 0 has during the move. "+
				"ballast waits for the move and gives them %d.", d.RF, len(first.Target()))
		}
	}
	if r.Allocator == Striped {
		note("Kafka places replicas at random. This is one possible placement, for seed %d.", r.Seed)
	} else if isNewTopic { // This is the classic allocator, for which d.Start and d.Shift are always set.
		note("Kafka places replicas at random. This is one possible placement, for start index %d and shift %d.",
			*d.Start, *d.Shift)
	}
	out = append(out, brokerNotes(d.Brokers, r.Allocator)...)
	moved := 0
	for p, list := range existing {
		if !slices.Equal(list, placedByBallast[p]) {
			moved++
		}
	}
	if moved > 0 {
		note("The topic's rules also move %s. The figures include that; `ballast plan` shows the moves.",
			phrase.Count(moved, "existing partition"))
	}
	return out
}

// brokerNotes says how Kafka and ballast treat brokers that are down, drain or have weights.
func brokerNotes(brokers []Broker, allocator Allocator) (notes []string) {
	ids := func(matches func(Broker) bool) (list []state.BrokerID) {
		for _, b := range brokers {
			if matches(b) {
				list = append(list, b.ID)
			}
		}
		return list
	}
	if dead := ids(func(b Broker) bool { return !b.Alive }); len(dead) > 0 {
		use := "Neither Kafka nor ballast uses them."
		if allocator == Striped {
			use = "Kafka picks dead brokers only as a last resort, and never as leaders. ballast does not use them."
		}
		notes = append(notes, fmt.Sprintf("Dead brokers: %s. %s", phrase.List("%d", dead), use))
	}
	hasRacks := slices.ContainsFunc(brokers, func(b Broker) bool { return b.Rack != "" })
	rackUnknown := ids(func(b Broker) bool { return !b.Alive && b.Rack == "" })
	if allocator == Striped && hasRacks && len(rackUnknown) > 0 {
		note := fmt.Sprintf("The racks of dead brokers are unknown: %s. Kafka's placement counts them as one more rack. "+
			`Declare them: broker "%d" { rack = "…" }`, phrase.List("%d", rackUnknown), rackUnknown[0])
		notes = append(notes, note)
	}
	if draining := ids(func(b Broker) bool { return b.Drain }); len(draining) > 0 {
		note := fmt.Sprintf("Draining brokers: %s. Kafka uses them unless they are cordoned. ballast does not use them.",
			phrase.List("%d", draining))
		notes = append(notes, note)
	}
	if slices.ContainsFunc(brokers, func(b Broker) bool { return b.Eligible && b.Weight != 1 }) {
		notes = append(notes, "Brokers have weights. Kafka ignores them, ballast does not.")
	}
	return notes
}
