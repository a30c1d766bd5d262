package findings

import (
	"fmt"
	"slices"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file names the brokers that a plan cannot empty, or that it leaves with an uneven load.
// p.Brokers[i] has the planner's notes about a broker, and p.plan.Brokers[i] is the same broker's row in the plan.

// incompleteDrains names the draining and dead brokers that will not be empty, and says how to move the rest.
func incompleteDrains(p *placedPlan) (found []Finding) {
	for i, row := range p.plan.Brokers {
		remaining := &p.Brokers[i].Remaining
		if len(remaining.All) == 0 {
			continue
		}
		mayBeExcluded := remaining.HasUndeclared && len(p.config.Unmanaged.Exclude) > 0
		detail := joinSentences(
			fmt.Sprintf("These topics will still have replicas on the broker: %s.", phrase.List("%q", remaining.All)),
			sentenceIf(len(remaining.WithErrors) > 0, "Topics with errors cannot move: %s.",
				phrase.List("%q", remaining.WithErrors)),
			sentenceIf(mayBeExcluded, "Topics in unmanaged.exclude stay until you remove them from that list."),
			outOfScopeAdvice(p.plan.Scope, remaining.OutOfScope))
		f := p.aboutBroker("drain_incomplete", row.ID, fmt.Sprintf("Broker %d will not be empty", row.ID), detail)
		if remaining.HasUndeclared && p.config.Unmanaged.Keeps() {
			f.Remedies = []diag.Remedy{drainUndeclared}
		}
		found = append(found, f)
	}
	return found
}

// outOfScopeAdvice returns a sentence about topics that stay on a draining broker because their own pins or rules hold
// them there, and their blocks are outside of the scope. It returns "" if there are no such topics.
func outOfScopeAdvice(scope plans.Scope, topics []string) string {
	if len(topics) == 0 {
		return ""
	}
	names := phrase.List("%q", topics)
	// The plan for a merged pull request covers only the keys that its commits changed. There, "the change" is the
	// drain that the pull request has declared.
	if scope.IsMerge {
		return fmt.Sprintf("The change is pending until the rules of %s let them move.", names)
	}
	return fmt.Sprintf("A plan that also covers %s may move more: add -target %s.", names, plans.TopicAddress(topics[0]))
}

// stuckText has the finding for each StuckReason. stuckPartitions fills in the two formats:
//   - summary gets the broker's id, and a count such as "2 partitions".
//   - detail gets the names of those partitions.
var stuckText = [...]struct {
	code            diag.Code
	summary, detail string
	// remedies can be nil.
	remedies func(state.BrokerID) []diag.Remedy
}{
	Unregistered: {
		code:     "broker_unregistered",
		summary:  "Broker %d is not registered, so ballast cannot change %s",
		detail:   "It has a replica of %s, and Kafka refuses any replica list with an unregistered broker. Start it again.",
		remedies: ifItNeverReturns,
	},
	UnknownRack: {
		code:     "rack_unknown",
		summary:  "Broker %d is down and its rack is unknown, so ballast cannot move %s",
		detail:   "The spread over racks could get worse for %s. Start the broker, or declare its rack in its broker block.",
		remedies: ifItNeverReturns,
	},
	Restarting: {
		code:     plans.AwaitsBroker,
		summary:  "Broker %d is down, so the change of %s must wait",
		detail:   "It should hold a replica of %s. Start the broker, and apply again once it is in sync.",
		remedies: ifItNeverReturns,
	},
	NoOtherLeader: {
		code:    "leaders_stay",
		summary: "Broker %d will still lead %s",
		detail: "No other broker has an in-sync replica, or this plan does not change the topic: %s. " +
			"Such partitions are unavailable while the broker is down.",
	},
	PinOutOfScope: {
		code:    "pin_outside_scope",
		summary: "Broker %d keeps %s with a pin outside of the scope",
		detail: "This plan cannot follow the pins of %s. Change a pin that names the broker. " +
			"To follow any other one, add its topic with -target.",
	},
	Cordoned: {
		code:     "broker_cordoned",
		summary:  "Broker %d is cordoned, so ballast cannot change %s",
		detail:   "It has a replica of %s.",
		remedies: drainOrUncordon,
	},
}

var drainUndeclared = diag.Remedy{
	Purpose: "To move undeclared topics to other brokers, too",
	Declare: `unmanaged { replicas = "drain" }`,
}

func ifItNeverReturns(id state.BrokerID) []diag.Remedy { return []diag.Remedy{plans.ReplaceBroker(id)} }

func drainOrUncordon(id state.BrokerID) []diag.Remedy {
	drain := diag.Remedy{Purpose: "To empty the broker", Declare: fmt.Sprintf(`broker "%d" { drain = true }`, id)}
	return []diag.Remedy{drain, Uncordon(id)}
}

// Uncordon returns the remedy that removes the cordon of a broker.
func Uncordon(id state.BrokerID) diag.Remedy {
	return diag.Remedy{
		Purpose: "To remove the cordon",
		Declare: fmt.Sprintf(`broker "%d" { drain = false }`, id),
	}
}

// stuckPartitions names the partitions that a plan cannot change because of one of their brokers.
func stuckPartitions(p *placedPlan) (found []Finding) {
	for reason, words := range stuckText {
		for i, row := range p.plan.Brokers {
			if stuck := p.Brokers[i].Stuck[StuckReason(reason)]; len(stuck) > 0 {
				summary := fmt.Sprintf(words.summary, row.ID, phrase.Count(len(stuck), "partition"))
				detail := fmt.Sprintf(words.detail, phrase.List("%s", stuck))
				f := p.aboutBroker(words.code, row.ID, summary, detail)
				if p.skipsDeadBroker(&row) {
					// Whatever the reason is, the way out is a plan that rebuilds the broker's replicas.
					f.Remedies = []diag.Remedy{Rebuild(row.ID)}
				} else if words.remedies != nil {
					f.Remedies = words.remedies(row.ID)
				}
				found = append(found, f)
			}
		}
	}
	return found
}

// skipsDeadBroker reports whether a broker is declared dead, but this plan does not empty it. For example, broker 3
// has dead = true, and -target selects only a topic.
func (p *placedPlan) skipsDeadBroker(row *plans.Broker) bool {
	return p.config.DeclaredBroker(row.ID).Dead && !row.Drains
}

// incompleteLogDirDrains names the brokers with a draining log dir that will not be empty.
func incompleteLogDirDrains(p *placedPlan) (found []Finding) {
	for i, row := range p.plan.Brokers {
		var detail string
		var remedies []diag.Remedy
		switch dirs := &p.Brokers[i].LogDirs; {
		case len(dirs.Remaining) > 0:
			detail = fmt.Sprintf("These replicas stay: %s. Their topics are excluded, or no other log dir can take them.",
				phrase.List("%s", dirs.Remaining))
			if p.config.Unmanaged.Keeps() {
				remedies = append(remedies, drainUndeclared)
			}
		case dirs.DrainsUnknownReplicas:
			detail = "The snapshot does not have the log dir of each replica. Take a new one with `ballast snapshot -out FILE`."
		default:
			continue
		}
		summary := fmt.Sprintf("A draining log dir of broker %d will not be empty", row.ID)
		found = append(found, p.aboutBroker("drain_incomplete", row.ID, summary, detail).with(remedies...))
	}
	return found
}

// unevenLogDirs names the brokers whose log dirs the balance block cannot even out.
func unevenLogDirs(p *placedPlan) []Finding {
	uneven := p.brokersWhere(func(b *PlacedBroker, _ *plans.Broker) bool { return b.LogDirs.Uneven })
	if len(uneven) == 0 {
		return nil
	}
	f := aboutPlan("balance_out_of_reach", "Log dirs stay uneven on "+phrase.Brokers(uneven),
		"No other move helps within max_copy. "+
			"Large partitions, undeclared topics and data that is not Kafka's can also prevent it.")
	f.Source = p.config.Balance.Source
	return []Finding{f}
}

// brokersWhere returns the ids of the brokers for which a condition holds.
func (p *placedPlan) brokersWhere(holds func(b *PlacedBroker, row *plans.Broker) bool) (ids []state.BrokerID) {
	for i := range p.Brokers {
		if row := &p.plan.Brokers[i]; holds(&p.Brokers[i], row) {
			ids = append(ids, row.ID)
		}
	}
	return ids
}

// unevenData names the causes of unevenly spread data. Without a known cause, it compares how full the disks are. If
// that gives no finding, it compares how many bytes the brokers hold.
func unevenData(p *placedPlan) []Finding {
	disks := p.plannedDisks()
	if found := append(unevenByBalance(p, disks), filledByAdded(p, disks)...); len(found) > 0 {
		return found
	}
	if found := disksFarApart(p, disks); len(found) > 0 {
		return found
	}
	return unevenBytes(p)
}

var balanceDisks = diag.Remedy{Purpose: "To balance bytes, too", Declare: `balance { by = ["disk"] }`}

// unevenBytes suggests the balance block if a plan evens out the numbers of replicas, but not their bytes.
func unevenBytes(p *placedPlan) []Finding {
	if p.plan.Balance != nil {
		return nil // The plan already follows a balance block.
	}
	if !p.EvensReplicaCounts || p.plan.Summary.ReplicasAdded == 0 {
		return nil // The plan copies nothing to even out the numbers of replicas over all brokers.
	}
	var bytesPerWeight []int64
	for i, b := range p.Brokers {
		if b.Eligible {
			bytesPerWeight = append(bytesPerWeight, p.plan.Brokers[i].After.Bytes/b.Weight)
		}
	}
	if len(bytesPerWeight) == 0 {
		return nil
	}
	// If the fullest broker holds 100 GB, there is a finding only if another broker holds less than 80 GB.
	const maxGapPercent = 20
	least, most := slices.Min(bytesPerWeight), slices.Max(bytesPerWeight)
	if (most-least)*100 <= most*maxGapPercent {
		return nil
	}
	summary := fmt.Sprintf("Brokers will hold between %s and %s", phrase.Bytes(least), phrase.Bytes(most))
	return []Finding{aboutPlan("bytes_uneven", summary, "The plan balances the number of replicas.").with(balanceDisks)}
}

// unevenForLackOfSpace names the topics with balance = "topic" that stay uneven because a broker is too full.
func unevenForLackOfSpace(p *placedPlan) (found []Finding) {
	for i, row := range p.plan.Brokers {
		if topics := p.Brokers[i].LacksSpaceFor; len(topics) > 0 {
			summary := fmt.Sprintf("Broker %d has too little disk space for its share of %s",
				row.ID, phrase.Count(len(topics), "topic"))
			detail := fmt.Sprintf(`These stay uneven despite balance = "topic": %s. `, phrase.List("%q", topics)) +
				"Free some space, or give the other brokers a higher weight."
			f := aboutPlan("balance_out_of_reach", summary, detail)
			f.Source = p.config.DeclaredBroker(row.ID).Source
			found = append(found, f)
		}
	}
	return found
}

// smallDomains warns if rack rules copy replicas to a domain (a rack or a site) whose brokers then hold far more
// than the others. The first broker of a new rack is the usual case.
func smallDomains(p *placedPlan) (found []Finding) {
	const maxRatio = 1.5 // This is a rough limit for "far more".
	if p.plan.Summary.ReplicasAdded == 0 {
		return nil
	}
	// A broker can be in both a small site and a small rack. Only the first finding names that broker.
	var alreadyNamed []state.BrokerID
	for _, d := range p.Domains {
		growing := p.brokersWhere(func(b *PlacedBroker, row *plans.Broker) bool {
			gainsReplicas := b.Eligible && row.After.Replicas > row.Before.Replicas
			return gainsReplicas && slices.Contains(d.Brokers, row.ID) && !slices.Contains(alreadyNamed, row.ID)
		})
		if len(growing) == 0 {
			continue
		}
		if ratio, ok := p.requiredLoadRatio(d); ok && ratio > maxRatio {
			alreadyNamed = append(alreadyNamed, growing...)
			summary := fmt.Sprintf("%s will hold %.1f times as many replicas as a broker in other %ss",
				phrase.Capitalize(phrase.Brokers(growing)), ratio, d.Kind)
			detail := fmt.Sprintf("Rack-aware placement requires %s in %s %q, which has few brokers (brokers in %s). "+
				"Add brokers to the %s first, or set replicas.racks so that topics avoid it.",
				phrase.Count(d.RequiredReplicas, "replica"), d.Kind, d.Name, p.BrokersByRack, d.Kind)
			found = append(found, aboutPlan("small_rack", summary, detail))
		}
	}
	return found
}

// requiredLoadRatio compares the replicas that the rack rules require in a domain with the replicas that the other
// brokers hold after the plan. Both numbers are per unit of weight, and only eligible brokers count. For example, the
// rules require 90 replicas in a rack with one broker, and six other brokers hold 30 each. The ratio is then 3.
//
// The domain's side counts only the required replicas, since the finding blames the rack rules for the load.
// ok is false if the other brokers hold no replicas.
func (p *placedPlan) requiredLoadRatio(d Domain) (ratio float64, ok bool) {
	var domainWeight, otherWeight, otherReplicas float64
	for i, b := range p.Brokers {
		if !b.Eligible {
			continue
		}
		if row := &p.plan.Brokers[i]; slices.Contains(d.Brokers, row.ID) {
			domainWeight += float64(b.Weight)
		} else {
			otherWeight += float64(b.Weight)
			otherReplicas += float64(row.After.Replicas)
		}
	}
	if otherReplicas == 0 {
		return 0, false
	}
	// This equals (RequiredReplicas / domainWeight) / (otherReplicas / otherWeight).
	return float64(d.RequiredReplicas) * otherWeight / (domainWeight * otherReplicas), true
}
