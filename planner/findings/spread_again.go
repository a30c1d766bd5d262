package findings

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/internal/wildcard"
	"ballast/planner/plans"
	"ballast/state"
)

// This file has the remedy for undeclared topics that are in too few racks or sites. For example, all brokers of one
// rack die, and a repair rebuilds their replicas in the other racks. When the rack is back, no plan spreads the
// undeclared topics again and no drift report names them, because they have no rack rule.

// adviseSpread suggests one defaults block that spreads all undeclared topics at risk. It adds this remedy to the first
// finding that has such a topic.
func adviseSpread(d *config.Desired, found []Finding) {
	var first *Finding
	var topics []string
	for i := range found {
		if found[i].risk == nil {
			continue
		}
		ofFinding := found[i].risk.topicsToSpread()
		if first == nil && len(ofFinding) > 0 {
			first = &found[i]
		}
		topics = append(topics, ofFinding...)
	}
	if first == nil {
		return
	}
	topics = lists.SortedUnique(topics)
	targets := lists.Map(topics, func(topic string) string { return plans.TopicAddress(topic).Target() })
	quoted := strings.Join(lists.Map(topics, strconv.Quote), ", ")
	const block = "defaults %q {\n  topics     = [%s]\n  undeclared = true\n  replicas { rack_spread = \"even\" }\n}"
	first.Remedies = append(first.Remedies, diag.Remedy{
		Purpose: "To spread the undeclared topics",
		Declare: fmt.Sprintf(block, unusedDefaultsName(d, "spread"), quoted),
		Command: phrase.ApplyCommand.With(phrase.TargetFlags(targets)...),
	})
}

// topicsToSpread returns the undeclared topics at risk whose replicas an even spread would move.
func (r *failureRisk) topicsToSpread() []string {
	if r.noun == "broker" {
		return nil // A spread helps against the failure of a rack or a site, but not of a single broker.
	}
	usableBrokers := r.usableBrokersByDomain()
	partitionsAtRisk := r.exposed[r.effect]
	uneven := lists.Filter(partitionsAtRisk, func(e exposure) bool {
		return r.canSpread(r.cluster.snapshot.Partition(e.TopicPartition), usableBrokers)
	})
	return lists.Filter(exposedTopics(uneven), func(name string) bool { return canGetRackRule(r.cluster.config, name) })
}

// canSpread reports whether a partition is healthy, and has at least two more replicas in one domain than in another
// domain that has a spare broker. A domain is a rack or a site. usableBrokers has a count for each domain.
func (r *failureRisk) canSpread(p *state.Partition, usableBrokers []int) bool {
	if p.InFlight() || len(p.OutOfSync()) > 0 {
		return false
	}
	counts := make([]int, len(usableBrokers)) // These are the partition's replicas in each domain.
	for _, id := range p.Replicas {
		if domain, exists := r.domainOf(id); exists {
			counts[domain]++
		}
	}
	most := slices.Max(counts)
	for domain, count := range counts {
		hasSpareBroker := count < usableBrokers[domain]
		if hasSpareBroker && most-count >= 2 {
			return true
		}
	}
	return false
}

// canGetRackRule reports whether a new defaults block can give a topic a rack rule. The topic must be undeclared,
// must not be in unmanaged.exclude, and must have no rule for its replicas yet.
func canGetRackRule(d *config.Desired, topic string) bool {
	return !mayBeDeclared(d, topic) && !wildcard.MatchAny(d.Unmanaged.Exclude, topic) && !hasReplicaRule(d, topic)
}

// mayBeDeclared reports whether a topic has a block, or could have one in files that have errors.
func mayBeDeclared(d *config.Desired, topic string) bool {
	if topic == d.Journal.Topic {
		return d.Topic(topic) != nil // Mentions is true for the journal's topic even without a block.
	}
	return d.Mentions(topic)
}

// hasReplicaRule reports whether the files already say how to place the replicas of an undeclared topic.
func hasReplicaRule(d *config.Desired, topic string) bool {
	rules, _ := d.UndeclaredRules(topic)
	if rules == nil {
		return false
	}
	for path := range rules.Lines { // Lines has the paths that the files set, such as "replicas.racks".
		if strings.HasPrefix(path, "replicas.") {
			return true
		}
	}
	// An undeclared topic without a rack rule has SpreadKeep. With unmanaged.replicas = "place", it gets the default
	// spread instead, even if no file sets rack_spread.
	return rules.Replicas.RackSpread != config.SpreadKeep
}

// unusedDefaultsName returns a label that no defaults block has: the given name, with a number if needed.
func unusedDefaultsName(d *config.Desired, name string) string {
	label := name
	for n := 2; slices.ContainsFunc(d.Patterns, func(p config.Pattern) bool { return p.Name == label }); n++ {
		label = fmt.Sprintf("%s-%d", name, n)
	}
	return label
}
