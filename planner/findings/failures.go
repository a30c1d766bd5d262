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
	survives                    // The failure does no harm.

	// numEffects is the number of harmful effects, which are those before survives.
	numEffects = survives
)

// domains are the failure domains of one kind: all brokers, all racks or all sites.
type domains struct {
	// impacts has the damage that the failure of each domain does.
	impacts []plans.FailureImpact
	// numberOf has the index in impacts of each broker's domain, plus 1, so that 0 means none. Use assign and domainOf.
	numberOf state.ByBroker[int]
	// exposed lists, for each effect, the partitions that some failure harms in this way. It leaves out the
	// partitions that the failure of a smaller domain harms as much, since another finding names those.
	exposed [numEffects][]exposure
}

// assign puts a broker into the domain with the given index in d.impacts.
func (d *domains) assign(id state.BrokerID, domain int) { d.numberOf.Set(id, domain+1) }

// domainOf returns the index in d.impacts of a broker's domain, and reports whether the broker is in a domain.
func (d *domains) domainOf(id state.BrokerID) (domain int, exists bool) {
	number := d.numberOf.Get(id)
	return number - 1, number > 0
}

// exposure says that the failure of a domain harms a partition. The domain is an index in domains.impacts.
type exposure struct {
	state.TopicPartition
	domain int
}

// maxNamedOffline is how many offline partitions a plans.FailureImpact names.
const maxNamedOffline = 5

// failureDomains returns the impact of the failure of each broker, each rack and each site.
func failureDomains(c *cluster) (brokers, racks, sites *domains) {
	brokers = &domains{}
	for i := range c.snapshot.Brokers {
		id := &c.snapshot.Brokers[i].ID
		brokers.assign(*id, i)
		brokers.impacts = append(brokers.impacts, plans.FailureImpact{Broker: id})
	}
	racks = groupBrokers(c, c.rack, func(name string) plans.FailureImpact { return plans.FailureImpact{Rack: name} })
	sites = groupBrokers(c, c.site, func(name string) plans.FailureImpact { return plans.FailureImpact{Site: name} })
	for i := range c.snapshot.Topics {
		t := &c.snapshot.Topics[i]
		minISR := max(1, c.minISR(t))
		existing := 0
		if live := c.live.Topic(t.Name); live != nil {
			existing = len(live.Partitions)
		}
		var inSync []state.BrokerID
		for j := range t.Partitions {
			p := &t.Partitions[j]
			tp := state.TopicPartition{Topic: t.Name, Partition: p.ID}
			needed := c.snapshot.RequiredISR(p, minISR)
			inSync = inSync[:0]
			for _, id := range p.ISR {
				if c.alive.Get(id) {
					inSync = append(inSync, id)
				}
			}
			// Each risk is listed once. So addPartition gets the worst effect that is already reported, and lists the
			// partition only for a worse one. The order is: weakTopics, brokers, racks, sites.
			ofWeakTopics := survives
			if isNew := j >= existing; isNew {
				// One broker's failure harms a new partition only if the topic has too few replicas, which weakTopics
				// reports. No effect is worse than goesOffline, so the partition is not listed for any broker.
				ofWeakTopics = goesOffline
			}
			ofBroker := brokers.addPartition(tp, inSync, needed, ofWeakTopics)
			ofRack := racks.addPartition(tp, inSync, needed, ofBroker)
			worstSoFar := min(ofBroker, ofRack)
			sites.addPartition(tp, inSync, needed, worstSoFar)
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
			groups.assign(id, i)
		}
	}
	return groups
}

// addPartition adds a partition to the impact of each domain whose failure harms it, and returns the worst effect.
// The argument needed is how many replicas must be in sync for acks=all.
//
// The argument reported is the worst effect on the partition that another finding already names. Only a worse effect
// adds the partition to d.exposed.
func (d *domains) addPartition(tp state.TopicPartition, inSync []state.BrokerID, needed int, reported effect) effect {
	if len(d.impacts) == 0 {
		return survives
	}
	replicaDomains := make([]int, 0, 8)
	for _, id := range inSync {
		if domain, exists := d.domainOf(id); exists {
			replicaDomains = append(replicaDomains, domain)
		}
	}
	slices.Sort(replicaDomains)
	worst := survives
	// Each pass takes all replicas of one domain. For [0 0 2], domain 0 loses two replicas, and domain 2 loses one.
	for len(replicaDomains) > 0 {
		domain, lost := replicaDomains[0], 0
		for len(replicaDomains) > 0 && replicaDomains[0] == domain {
			replicaDomains = replicaDomains[1:]
			lost++
		}
		e := d.addLoss(domain, tp, len(inSync), lost, needed)
		if e < reported {
			d.exposed[e] = append(d.exposed[e], exposure{tp, domain})
		}
		worst = min(worst, e)
	}
	return worst
}

// addLoss adds a partition to the impact of a domain whose failure takes some of its in-sync replicas, and returns the
// effect. A partition that already refuses writes counts only if it goes offline.
func (d *domains) addLoss(domain int, tp state.TopicPartition, inSync, lost, needed int) effect {
	impact, remaining := &d.impacts[domain], inSync-lost
	isWritableNow := inSync >= needed
	switch {
	case remaining == 0:
		impact.Offline++
		if impact.Offline <= maxNamedOffline {
			impact.Partitions = append(impact.Partitions, tp.String())
		}
		return goesOffline
	case isWritableNow && remaining < needed:
		impact.BelowMinISR++
		return refusesWrites
	}
	return survives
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
			if len(r.impacts) >= 2 && r.harmed(r.worstDomain()) > 0 {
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

// worstDomain returns the domain whose failure harms the most partitions.
func (r *failureRisk) worstDomain() (worst int) {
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
		Summary:    fmt.Sprintf("If a %s fails, up to %s", r.noun, r.harmWords(r.worstDomain())),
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
		r.name(r.worstDomain()), fewNames(topics), r.advice(topics))
}

// markIfWorse reports whether a plan makes the risk worse. If so, it adds the comparison to the finding f. The
// argument old is the same finding before the plan, or nil.
//
// The risk is worse if the worst failure harms more partitions, or if all failures together do. For example, if the
// failures of three racks harm 5, 2 and 1 partitions now, then 5, 2 and 2 is worse, but 5, 1 and 2 is not.
func (r *failureRisk) markIfWorse(f, old *Finding) bool {
	// Without an old finding, compare with a cluster in which no failure does any harm.
	harmless := &domains{impacts: make([]plans.FailureImpact, len(r.impacts))}
	before := &failureRisk{domains: harmless, effect: r.effect}
	if old != nil {
		before = old.risk
	}
	wasExposed := lists.Set(before.exposed[r.effect])
	// A newly exposed partition counts only if its domain's failure now harms more partitions than before.
	addsHarm := func(e exposure) bool { return !wasExposed[e] && r.harmed(e.domain) > before.harmed(e.domain) }
	added := lists.Filter(r.exposed[r.effect], addsHarm)
	if len(added) == 0 {
		return false
	}
	harmedBefore := before.harmed(before.worstDomain())
	worstCaseGrows := r.harmed(r.worstDomain()) > harmedBefore
	totalGrows := r.total() > before.total()
	if !worstCaseGrows && !totalGrows {
		return false
	}
	if !worstCaseGrows {
		// The summary describes the worst case, which has not grown. Describe the worst failure that has grown instead.
		byHarm := func(a, b exposure) int { return cmp.Compare(r.harmed(a.domain), r.harmed(b.domain)) }
		domain := slices.MaxFunc(added, byHarm).domain
		f.Summary = fmt.Sprintf("If %s fails, %s", r.name(domain), r.harmWords(domain))
		harmedBefore = before.harmed(domain)
	}
	f.Summary += " (" + countFigure(harmedBefore).words + " without this plan)"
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
		t := r.cluster.snapshot.Topic(name)
		survivors := r.survivorsNeeded(t)
		switch needed, isPossible := replicasToSurvive(sizes, survivors); {
		case !isPossible:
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
		if advice := r.adviceOnRackRules(r.cluster.snapshot.Topic(name)); advice != "" {
			return advice
		}
		if t := r.cluster.config.Topic(name); t != nil && ignoresUnevenRacks(t.Replicas.RackSpread) {
			return fmt.Sprintf("Topic %q has rack_spread = %q, so ballast does not spread its replicas over the racks. "+
				"Remove that setting.", name, t.Replicas.RackSpread)
		}
	}
	return "Spread their replicas evenly over the racks."
}

// survivorsNeeded returns how many replicas of a partition must survive a failure to prevent the effect.
func (r *failureRisk) survivorsNeeded(t *state.Topic) int {
	if r.effect == refusesWrites {
		return r.cluster.minISR(t)
	}
	return 1 // One surviving replica keeps a partition online.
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
		stays := !block.Drain && !block.Dead
		if domain, exists := r.domainOf(b.ID); exists && stays {
			sizes[domain]++
		}
	}
	return sizes
}

// replicasToSurvive returns the lowest replication factor that leaves the given number of survivors if any one domain
// fails. sizes has the number of brokers in each domain. For example, 2 survivors need 3 replicas with three racks, but
// 4 replicas with two racks. isPossible is false if there are too few brokers.
func replicasToSurvive(sizes []int, survivors int) (factor int, isPossible bool) {
	if len(sizes) == 0 {
		return 0, false
	}
	// With at most perDomain replicas in each domain, a failure takes at most that many, so survivors + perDomain
	// replicas suffice. Find the lowest perDomain for which the domains have enough brokers for these replicas.
	for perDomain := 1; perDomain <= slices.Max(sizes); perDomain++ {
		factor = survivors + perDomain
		places := 0
		for _, size := range sizes {
			places += min(size, perDomain)
		}
		if places >= factor {
			return factor, true
		}
	}
	return 0, false
}

// fewNames quotes the first names of a list, and counts the others.
func fewNames(names []string) string {
	return phrase.Fold(names, 3, func(name string) string { return fmt.Sprintf("%q", name) })
}
