package drift

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// An unfinished drain counts as one difference of its broker. It is not drift of every team that has a replica
// on that broker.

// servesOnlyBrokers reports whether broker blocks, such as a drain, are the only reason why a partition
// changes.
func servesOnlyBrokers(topic string, a *plans.Assignment) bool {
	return lists.All(a.ChargedTo(topic), plans.Address.IsBroker)
}

// onlyReordersFollowers reports whether an assignment changes neither the brokers nor the leader. A finished demotion
// can leave such a difference, because it does not reorder the followers of a moving partition.
func onlyReordersFollowers(a *plans.Assignment) bool {
	return state.SameSet(a.Before, a.After) && a.Before[0] == a.After[0] && a.LeaderBefore == a.LeaderAfter
}

// unfinishedDrains returns an item for each broker that partitions must still leave.
func unfinishedDrains(p *plans.Plan) (items []Item) {
	type work struct {
		partitions int
		bytes      int64
		topics     map[string]bool
		// isLasting is false if only the order of followers differs.
		isLasting bool
	}
	left := map[plans.Address]*work{}
	for _, c := range p.Changes {
		for _, a := range c.Assignments {
			if a.EndsDemotion() {
				continue // Giving leaders back to a broker is never drift.
			}
			distinctCauses := slices.Compact(slices.Sorted(slices.Values(a.Causes)))
			for _, cause := range distinctCauses {
				if left[cause] == nil {
					left[cause] = &work{topics: map[string]bool{}}
				}
				w := left[cause]
				w.isLasting = w.isLasting || !onlyReordersFollowers(&a)
				w.partitions++
				w.bytes += a.CopySize().Bytes
				w.topics[c.Topic] = true
			}
		}
	}
	for _, b := range p.Brokers {
		address := plans.BrokerAddress(b.ID)
		w := left[address]
		if w == nil {
			continue
		}
		size := ""
		if w.bytes > 0 {
			size = " (" + phrase.Bytes(w.bytes) + ")"
		}
		problem := "does not match its block"
		if b.Drains {
			problem = "is not drained"
		}
		detail := fmt.Sprintf("broker %d %s: %s%s in %s must still be reassigned", b.ID, problem,
			phrase.Count(w.partitions, "partition"), size, phrase.Count(len(w.topics), "topic"))
		items = append(items, Item{
			Kind:        Drain,
			Broker:      &b.ID,
			Count:       w.partitions,
			Detail:      detail,
			Remedies:    toFinish(phrase.ApplyBrokersCommand(b.ID)),
			isTemporary: !w.isLasting,
		})
	}
	return items
}

func toFinish(command phrase.Command) []diag.Remedy {
	return []diag.Remedy{{Purpose: "To finish", Command: command}}
}

// SuggestRepairs suggests one command that repairs all dead brokers, so that the most urgent partitions move first. It
// also adds the dead brokers to the commands for other drains. Otherwise a partition would keep its replica on a dead
// broker, and its move would have to wait.
func (r *Report) SuggestRepairs(d *config.Desired) {
	hasCommand := func(item Item) bool { return item.Kind == Drain && item.Remedies != nil }
	var dead []state.BrokerID
	for _, item := range lists.Filter(r.Durable, hasCommand) {
		if d.DeclaredBroker(*item.Broker).Dead {
			dead = append(dead, *item.Broker)
		}
	}
	for i, item := range r.Durable {
		if hasCommand(item) {
			brokers := state.Union(slices.Clone(dead), *item.Broker)
			r.Durable[i].Remedies = toFinish(phrase.ApplyBrokersCommand(brokers...))
			r.Durable[i].Remedies[0].Repairs = slices.Contains(dead, *item.Broker)
		}
	}
}

// SuggestResume changes the suggested command to `ballast apply -resume` for the drains that an interrupted
// apply has left unfinished. The argument is the plan of that apply.
func (r *Report) SuggestResume(stopped *plans.Plan) {
	for i, item := range r.Durable {
		isRepair := slices.ContainsFunc(item.Remedies, func(r diag.Remedy) bool { return r.Repairs })
		canFinish := item.unmet == "" // Otherwise unmet says why no plan can finish it.
		isPlainDrain := item.Kind == Drain && !isRepair && canFinish
		if isPlainDrain && slices.Contains(stopped.Drains(), plans.BrokerAddress(*item.Broker)) {
			r.Durable[i].Remedies = toFinish(phrase.ResumeCommand)
		}
	}
}
