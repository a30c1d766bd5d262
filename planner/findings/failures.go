package findings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/dustin/go-humanize/english"

	"ballast/config"
	"ballast/internal/lists"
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
	exposed [numEffects][]exposure
	// hits is what the last call of addPartition has found: the domains whose failure harms that partition.
	hits []int
}

// exposure says that the failure of a domain harms a partition. The domain is an index in domains.impacts.
type exposure struct {
	state.TopicPartition
	domain int
}

// expose records the partition that addPartition has just judged as being at risk.
func (d *domains) expose(tp state.TopicPartition, e effect) {
	for _, domain := range d.hits {
		d.exposed[e] = append(d.exposed[e], exposure{tp, domain})
	}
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
				brokers.expose(tp, ofBroker)
			}
			if ofRack < ofBroker {
				racks.expose(tp, ofRack)
			}
			if ofSite < min(ofRack, ofBroker) {
				sites.expose(tp, ofSite)
			}
		}
	}
	return brokers, racks, sites
}

// groupBrokers returns the racks or the sites, sorted by name. nameOf returns the name of a broker's rack or site,
// or "".
func groupBrokers(
	c *cluster, nameOf func(*state.Broker) string, newImpact func(name string) plans.FailureImpact,
) *domains {
	members := map[string][]state.BrokerID{}
	for i := range c.snapshot.Brokers {
		b := &c.snapshot.Brokers[i]
		if name := nameOf(b); name != "" {
			members[name] = append(members[name], b.ID)
		}
	}
	groups := &domains{}
	for i, name := range slices.Sorted(maps.Keys(members)) {
		groups.impacts = append(groups.impacts, newImpact(name))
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
	d.hits = d.hits[:0]
	// places is sorted, so each pass takes all in-sync replicas of one domain.
	for len(places) > 0 {
		domain := places[0]
		// The position at which the next domain begins is the number of replicas in this one.
		lost, _ := slices.BinarySearch(places, domain+1)
		loss := &d.impacts[domain]
		places = places[lost:]
		switch remaining := len(inSync) - lost; {
		case remaining == 0:
			worst = goesOffline
			loss.Offline++
			if loss.Offline <= maxNamedOffline {
				loss.Partitions = append(loss.Partitions, tp.String())
			}
		case len(inSync) >= needed && remaining < needed:
			worst = refusesWrites
			loss.BelowMinISR++
		default:
			continue
		}
		d.hits = append(d.hits, domain)
	}
	return worst
}

// SiteFailures returns the damage if each site fails, sorted by name. It is nil without sites, and
// if the cluster places replicas itself.
func SiteFailures(d *config.Desired, s *state.Snapshot) []plans.FailureImpact {
	if len(d.Sites) == 0 || d.Cluster.Hosted {
		return nil
	}
	_, _, sites := failureDomains(liveCluster(d, s))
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
	brokers, racks, sites := failureDomains(liveCluster(d, s))
	return worst(brokers), worst(racks), worst(sites)
}

// failureRisks names the partitions that go offline, or refuse writes, if one broker, rack or site fails.
func failureRisks(c *cluster) (found []Finding) {
	brokers, racks, sites := failureDomains(c)
	for e := range numEffects {
		for _, r := range []*failureRisk{{c, brokers, "broker", e}, {c, racks, "rack", e}, {c, sites, "site", e}} {
			if len(r.impacts) >= 2 && r.harmed(r.worst()) > 0 {
				found = append(found, r.finding())
			}
		}
	}
	return found
}

// failureRisk is one effect of the failure of any broker, any rack or any site.
type failureRisk struct {
	cluster *cluster
	*domains
	noun   string
	effect effect
}

// harmed counts the partitions on which the failure of a domain has the effect.
func (r *failureRisk) harmed(domain int) int {
	if r.effect == goesOffline {
		return r.impacts[domain].Offline
	}
	return r.impacts[domain].BelowMinISR
}

func (r *failureRisk) worst() (worst int) {
	for domain := range r.impacts {
		if r.harmed(domain) > r.harmed(worst) {
			worst = domain
		}
	}
	return worst
}

// total adds up, over all domains, the partitions that suffer the effect or a worse one.
func (r *failureRisk) total() (sum int) {
	for _, impact := range r.impacts {
		sum += impact.Offline
		if r.effect == refusesWrites {
			sum += impact.BelowMinISR
		}
	}
	return sum
}

func (r *failureRisk) name(domain int) string {
	impact := &r.impacts[domain]
	if impact.Broker != nil {
		return fmt.Sprintf("broker %d", *impact.Broker)
	}
	return fmt.Sprintf("%s %q", r.noun, cmp.Or(impact.Rack, impact.Site))
}

// harmWords says what the failure of a domain does, such as "3 partitions go offline".
func (r *failureRisk) harmWords(domain int) string {
	n := r.harmed(domain)
	if r.effect == refusesWrites {
		return phrase.Count(n, "partition") + english.PluralWord(n, " refuses", " refuse") + " acks=all writes"
	}
	return phrase.Count(n, "partition") + english.PluralWord(n, " goes", " go") + " offline"
}

func (r *failureRisk) finding() Finding {
	partitions := lists.Map(r.exposed[r.effect], func(e exposure) state.TopicPartition { return e.TopicPartition })
	return Finding{
		Code:       r.noun + "_failure",
		Summary:    fmt.Sprintf("If a %s fails, up to %s", r.noun, r.harmWords(r.worst())),
		Detail:     r.detail(r.exposed[r.effect]),
		Partitions: slices.Compact(partitions),
		subject:    fmt.Sprint(r.effect),
		risk:       r,
	}
}

func exposedTopics(list []exposure) []string {
	return slices.Compact(lists.Map(list, func(e exposure) string { return e.Topic }))
}

func (r *failureRisk) detail(list []exposure) string {
	topics := exposedTopics(list)
	return fmt.Sprintf("The worst case is a failure of %s. Topics at risk: %s. %s",
		r.name(r.worst()), fewNames(topics), r.advice(topics))
}

// markIfWorse is Finding.markIfWorse for the risk of a failure. The risk is worse if the worst failure harms more
// partitions, or if all failures together do. Moving risk between the less harmful failures does not count.
func (r *failureRisk) markIfWorse(f, old *Finding) bool {
	before := &failureRisk{domains: &domains{impacts: make([]plans.FailureImpact, len(r.impacts))}, effect: r.effect}
	if old != nil {
		before = old.risk
	}
	known := lists.Set(before.exposed[r.effect])
	isNew := func(e exposure) bool { return !known[e] && r.harmed(e.domain) > before.harmed(e.domain) }
	added := lists.Filter(r.exposed[r.effect], isNew)
	was := before.harmed(before.worst())
	switch {
	case len(added) == 0:
		return false
	case r.harmed(r.worst()) > was:
		// The summary already names the worst failure.
	case r.total() > before.total():
		byHarm := func(a, b exposure) int { return cmp.Compare(r.harmed(a.domain), r.harmed(b.domain)) }
		domain := slices.MaxFunc(added, byHarm).domain
		f.Summary = fmt.Sprintf("If %s fails, %s", r.name(domain), r.harmWords(domain))
		was = before.harmed(domain)
	default:
		return false
	}
	f.Summary += " (" + countFigure(was).words + " without this plan)"
	f.Detail, f.newlyAffected = r.detail(added), exposedTopics(added)
	return true
}

// advice says how the given topics can survive the failure, with the brokers that the cluster has. If the topics need
// different fixes, the advice is for the first topic that needs more than a better placement.
func (r *failureRisk) advice(topics []string) string {
	if r.noun == "site" {
		return "Each partition needs enough replicas to meet min.insync.replicas after any one site fails. " +
			"For example, put 2 replicas in each of two sites."
	}
	sizes := r.usableBrokers()
	for _, name := range topics {
		t, survivors := r.cluster.snapshot.Topic(name), 1
		if r.effect == refusesWrites {
			survivors = r.cluster.minISR(t)
		}
		switch needed := replicasToSurvive(sizes, survivors); {
		case needed == 0:
			alternative := sentenceIf(survivors > 1, ", or lower min_insync_replicas")
			return fmt.Sprintf("The cluster is too small to prevent that. Add a %s%s.", r.noun, alternative)
		case needed > t.ReplicationFactor() && r.noun == "rack":
			return fmt.Sprintf("With %s, min.insync.replicas = %d needs %d replicas to survive a rack failure. "+
				"Raise replication_factor, or add a rack.",
				phrase.Count(len(sizes), "rack"), survivors, needed)
		}
	}
	if r.noun == "broker" {
		return "These topics need more in-sync replicas."
	}
	for _, name := range topics {
		if t := r.cluster.config.Topic(name); t != nil && ignoresUnevenRacks(t.Replicas.RackSpread) {
			return fmt.Sprintf("Topic %q has rack_spread = %q, so ballast does not spread its replicas over the racks. "+
				"Remove that setting.", name, t.Replicas.RackSpread)
		}
	}
	return "Spread their replicas evenly over the racks."
}

func ignoresUnevenRacks(spread config.RackSpread) bool {
	return spread == config.SpreadKeep || spread == config.SpreadNone
}

// usableBrokers returns the number of brokers that are meant to stay, for each domain that has any.
func (r *failureRisk) usableBrokers() []int {
	return lists.Filter(r.usableBrokersByDomain(), func(n int) bool { return n > 0 })
}

// usableBrokersByDomain is like usableBrokers, but has an entry for every domain.
func (r *failureRisk) usableBrokersByDomain() []int {
	sizes := make([]int, len(r.impacts))
	for _, b := range r.cluster.snapshot.Brokers {
		block := r.cluster.config.DeclaredBroker(b.ID)
		if n := r.numberOf.Get(b.ID); n > 0 && !block.Drain && !block.Dead {
			sizes[n-1]++
		}
	}
	return sizes
}

// replicasToSurvive returns the lowest replication factor that leaves enough replicas if any one domain fails.
// It returns 0 if there are too few brokers. The list has the number of brokers in each domain.
func replicasToSurvive(sizes []int, survivors int) int {
	for perDomain := 1; len(sizes) > 0 && perDomain <= slices.Max(sizes); perDomain++ {
		places := 0
		for _, size := range sizes {
			places += min(size, perDomain)
		}
		if places >= survivors+perDomain {
			return survivors + perDomain
		}
	}
	return 0
}

// fewNames quotes the first names of a list, and counts the others.
func fewNames(names []string) string {
	return phrase.Fold(names, 3, func(name string) string { return fmt.Sprintf("%q", name) })
}
