package drift

import (
	"fmt"
	"slices"

	"ballast/plans"
)

// MarkInProgress reports differences as temporary if the plan of a running apply removes them.
func (r *Report) MarkInProgress(running *plans.Plan) {
	planned := map[string]bool{}
	work := &Report{Durable: differencesOf(running)}
	for _, move := range running.LogDirMoves {
		work.Durable = append(work.Durable, Item{Kind: LogDirMove, Broker: &move.Broker})
	}
	for _, item := range work.Durable {
		planned[item.changeKey()] = true
		if item.Kind == ReplicationFactor { // once most partitions have it, the rest are reported as Placement
			planned[Item{Kind: Placement, Topic: item.Topic}.changeKey()] = true
		}
	}
	durable := []Item{}
	for _, item := range r.Durable {
		if !planned[item.changeKey()] {
			durable = append(durable, item)
			continue
		}
		item.Kind = Applying
		item.Fix = ""
		item.Detail += "; apply is working on it"
		r.Transient = append(r.Transient, item)
	}
	r.Durable = durable
	// Between two copies, the throttles are the running apply's.
	r.Leftovers = slices.DeleteFunc(r.Leftovers, func(i Item) bool { return i.Kind == Throttle })
	r.Drifted = r.hasDrift()
}

// changeKey is equal for differences that the same change removes. The brokers of a placement do
// not count, since two plans can choose different ones.
func (item Item) changeKey() string {
	if item.Kind == Placement || item.Kind == Order {
		return fmt.Sprint(Placement, " ", item.Topic)
	}
	if item.Kind == LogDirMove || item.Kind == Drain {
		return fmt.Sprint(item.Kind, " ", *item.Broker)
	}
	return fmt.Sprint(item.Kind, " ", item.Topic, item.Principal, item.Address, " ", item.Detail)
}
