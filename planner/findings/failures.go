package findings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/dustin/go-humanize/english"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file works out what the failure of one broker, rack or site does to partitions.

// effect is what a failure does to a partition. A lower value is worse.
type effect int

const (
	goesOffline   effect = iota // No in-sync replica is left.
	refusesWrites               // Too few in-sync replicas are left for acks=all.
	numEffects                  // This is the number of harmful effects, for arrays.
	survives      = numEffects
)

// domains are the failure domains of one kind: all brokers, all racks or all sites.
type domains struct {
	// impacts has the damage that the failure of each domain does.
	impacts []plans.FailureImpact
	// numberOf is the index in impacts of each broker's domain, plus 1. It is 0 for a broker in no domain.
	numberOf state.ByBroker[int]
	// exposed lists, for each effect, the partitions that some failure harms in this way. It leaves out the
	// partitions that the failure of a smaller domain harms as much, since another finding names those.
	exposed [numEffects][]state.TopicPartition
}

// maxNamedOffline is how many offline partitions a plans.FailureImpact names.
const maxNamedOffline = 5

// failureDomains returns the impact of the failure of each broker, each rack and each site.
func failureDomains(c *cluster) (brokers, racks, sites *domains) {
	brokers = &domains{}
	for i := range c.snapshot.Brokers {
		id := &c.snapshot.Brokers[i].ID
		brokers.numberOf.Set(*id, i+1)
		brokers.impacts = append(brokers.impacts, plans.FailureImpact{Broker: id})
	}
	racks = groupBrokers(c, c.rack, func(name string) plans.FailureImpact { return plans.FailureImpact{Rack: name} })
	sites = groupBrokers(c, c.site, func(name string) plans.FailureImpact { return plans.FailureImpact{Site: name} })
	for i := range c.snapshot.Topics {
		t := &c.snapshot.Topics[i]
		minISR := max(1, c.minISR(t))
		existing := len(cmp.Or(c.live.Topic(t.Name), &state.Topic{}).Partitions)
		var inSync []state.BrokerID
		for j := range t.Partitions {
			p := &t.Partitions[j]
			tp := state.TopicPartition{Topic: t.Name, Partition: p.ID}
			needed := c.snapshot.RequiredISR(p, minISR)
			inSync = slices.DeleteFunc(append(inSync[:0], p.ISR...), func(id state.BrokerID) bool { return !c.alive.Get(id) })
			ofBroker := brokers.addPartition(tp, inSync, needed)
			ofRack := racks.addPartition(tp, inSync, needed)
			ofSite := sites.addPartition(tp, inSync, needed)
			// One broker can only take down a new partition if its topic has too few replicas, and weakTopics
			// reports that.
			if ofBroker != survives && j < existing {
				brokers.exposed[ofBroker] = append(brokers.exposed[ofBroker], tp)
			}
			if ofRack < ofBroker {
				racks.exposed[ofRack] = append(racks.exposed[ofRack], tp)
			}
			if ofSite < min(ofRack, ofBroker) {
				sites.exposed[ofSite] = append(sites.exposed[ofSite], tp)
			}
		}
	}
	return brokers, racks, sites
}

// groupBrokers returns the racks or the sites, sorted by name. nameOf returns the name of a broker's rack or site,
// or "".
func groupBrokers(c *cluster, nameOf func(*state.Broker) string, newLoss func(name string) plans.FailureImpact) *domains {
	members := map[string][]state.BrokerID{}
	for i := range c.snapshot.Brokers {
		b := &c.snapshot.Brokers[i]
		if name := nameOf(b); name != "" {
			members[name] = append(members[name], b.ID)
		}
	}
	groups := &domains{}
	for i, name := range slices.Sorted(maps.Keys(members)) {
		groups.impacts = append(groups.impacts, newLoss(name))
		for _, id := range members[name] {
			groups.numberOf.Set(id, i+1)
		}
	}
	return groups
}

// addPartition adds a partition to the impact of each domain whose failure harms it, and returns the worst effect.
// The argument needed is how many replicas must be in sync for acks=all.
func (d *domains) addPartition(tp state.TopicPartition, inSync []state.BrokerID, needed int) effect {
	if len(d.impacts) == 0 {
		return survives
	}
	var buffer [8]int
	places := buffer[:0]
	for _, id := range inSync {
		if n := d.numberOf.Get(id); n > 0 {
			places = append(places, n-1)
		}
	}
	slices.Sort(places)
	worst := survives
	// places is sorted, so each pass takes all in-sync replicas of one domain.
	for len(places) > 0 {
		lost, _ := slices.BinarySearch(places, places[0]+1)
		loss := &d.impacts[places[0]]
		places = places[lost:]
		switch remaining := len(inSync) - lost; {
		case remaining == 0:
			worst = goesOffline
			if loss.Offline++; loss.Offline <= maxNamedOffline {
				loss.Partitions = append(loss.Partitions, tp.String())
			}
		case len(inSync) >= needed && remaining < needed:
			worst = refusesWrites
			loss.BelowMinISR++
		}
	}
	return worst
}

// SiteFailures returns the damage if each site fails, sorted by name. It is nil without sites, and
// if the cluster places replicas itself.
func SiteFailures(d *config.Desired, s *state.Snapshot) []plans.FailureImpact {
	if len(d.Sites) == 0 || d.Cluster.Hosted {
		return nil
	}
	_, _, sites := failureDomains(newCluster(d, s, s))
	return sites.impacts
}

// WorstFailures returns the impact of the worst failure of one broker, of one rack and of one site. The worst
// failure takes the most partitions offline. If several take equally many, it is the one that stops the most
// writes. A result is nil if the cluster has fewer than two domains of that kind.
func WorstFailures(d *config.Desired, s *state.Snapshot) (broker, rack, site *plans.FailureImpact) {
	worst := func(all *domains) *plans.FailureImpact {
		if len(all.impacts) < 2 {
			return nil
		}
		return new(slices.MaxFunc(all.impacts, func(a, b plans.FailureImpact) int {
			return cmp.Or(cmp.Compare(a.Offline, b.Offline), cmp.Compare(a.BelowMinISR, b.BelowMinISR))
		}))
	}
	brokers, racks, sites := failureDomains(newCluster(d, s, s))
	return worst(brokers), worst(racks), worst(sites)
}

// failureRisks names the partitions that go offline, or refuse writes, if one broker, rack or site fails.
func failureRisks(c *cluster) (found []Finding) {
	brokers, racks, sites := failureDomains(c)
	for e := range numEffects {
		found = append(found, brokers.finding(e, "broker", "Give them more replicas, and keep these in sync.")...)
		found = append(found, racks.finding(e, "rack", "Spread their replicas over more racks.")...)
		found = append(found, sites.finding(e, "site",
			"Each partition needs min.insync.replicas in-sync replicas outside of every site, such as 2 + 2 for two sites.")...)
	}
	return found
}

// finding describes the failure that has the given effect on the most partitions. It returns nil if no
// failure has that effect.
func (d *domains) finding(e effect, noun, advice string) []Finding {
	if len(d.impacts) < 2 {
		return nil
	}
	harmed := func(l plans.FailureImpact) int { return [numEffects]int{l.Offline, l.BelowMinISR}[e] }
	worst := slices.MaxFunc(d.impacts, func(a, b plans.FailureImpact) int { return cmp.Compare(harmed(a), harmed(b)) })
	who := fmt.Sprintf("%s %q", noun, cmp.Or(worst.Rack, worst.Site))
	if worst.Broker != nil {
		who = fmt.Sprintf("broker %d", *worst.Broker)
	}
	n := harmed(worst)
	if n == 0 {
		return nil
	}
	does := english.PluralWord(n, "goes", "go") + " offline"
	if e == refusesWrites {
		does = english.PluralWord(n, "refuses", "refuse") + " acks=all writes"
	}
	detailOf := func(list []state.TopicPartition) string {
		var topics []string
		for _, tp := range list {
			topics = append(topics, tp.Topic)
		}
		return fmt.Sprintf("The worst is %s. Topics at risk: %s. %s", who, fewNames(slices.Compact(topics)), advice)
	}
	return []Finding{{
		Code:       noun + "_failure",
		Summary:    fmt.Sprintf("If a %s fails, up to %s %s", noun, phrase.Count(n, "partition"), does),
		Detail:     detailOf(d.exposed[e]),
		Partitions: d.exposed[e],
		subject:    fmt.Sprint(e),
		figure:     countFigure(n),
		detailOf:   detailOf,
	}}
}

// fewNames quotes the first names of a list, and counts the others.
func fewNames(names []string) string {
	return phrase.Fold(names, 3, func(name string) string { return fmt.Sprintf("%q", name) })
}
