package drift

import (
	"cmp"
	"fmt"

	"ballast/state"
)

// healthProblems returns the differences that end without apply.
func healthProblems(s *state.Snapshot) (items []Item) {
	for _, b := range s.Brokers {
		if !b.Alive {
			items = append(items, Item{Kind: DeadBroker, Broker: &b.ID, Detail: fmt.Sprintf("broker %d is down", b.ID)})
		}
	}
	for i := range s.Topics {
		items = append(items, topicProblems(s, &s.Topics[i])...)
	}
	return items
}

func topicProblems(s *state.Snapshot, t *state.Topic) (items []Item) {
	count := func(kind Kind, text string, matches func(p *state.Partition) bool) {
		n := 0
		for i := range t.Partitions {
			if matches(&t.Partitions[i]) {
				n++
			}
		}
		if n > 0 {
			detail := fmt.Sprintf("%d of %d partitions %s", n, len(t.Partitions), text)
			items = append(items, Item{Kind: kind, Topic: t.Name, Count: n, Detail: detail})
		}
	}
	minISR, _ := t.MinISR()
	minISR = cmp.Or(t.HeldMinISR, minISR)
	count(Offline, "without a leader", func(p *state.Partition) bool { return p.Leader == state.NoLeader })
	count(UnderMinISR, "under min ISR", func(p *state.Partition) bool { return len(p.ISR) < s.RequiredISR(p, minISR) })
	count(UnderReplicated, "under-replicated", func(p *state.Partition) bool {
		staying := state.Without(p.Target(), p.Adding)
		return len(state.Without(staying, p.ISR)) > 0
	})
	count(InFlight, "being reassigned", (*state.Partition).InFlight)
	count(Leader, "not led by the preferred leader", func(p *state.Partition) bool {
		return p.Leader != state.NoLeader && !p.InFlight() && p.Leader != p.Replicas[0]
	})
	return items
}
