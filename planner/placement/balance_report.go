package placement

import (
	"math"
	"slices"
)

// BalanceReport says how even the load is after balancing, and why it is not more even.
type BalanceReport struct {
	// PausedFor lists the brokers that restart. It also lists the brokers that are down or refilling, if they have
	// replicas. If the list is not empty, only full disks were relieved, and Measures is empty.
	PausedFor []int16
	// Measures has an entry for each of Balance.Measures.
	Measures []MeasureReport
}

// MeasureReport says how evenly one measure is spread over the brokers.
type MeasureReport struct {
	Measure Measure
	// Before and After are the largest deviation of any broker, without and with the plan.
	Before, After Deviation
	// Obstacle is the reason why After is beyond the tolerance. It is "" if After.Matters is false.
	Obstacle Obstacle
	// Topic and Partition name the partition that is too heavy, if Obstacle is HeavyPartition.
	// Topic is the topic's index.
	Topic     int
	Partition int32
}

// Deviation is how far a broker is from its share.
type Deviation struct {
	Broker int16
	// Fraction is the difference as a fraction of the share. It is negative below the share.
	Fraction float64
	// Matters means that the difference is beyond the tolerance, and not negligible.
	Matters bool
}

// Obstacle is a reason why balance is out of reach.
type Obstacle string

// These are the obstacles. Plans show their values.
const (
	// CopyLimit means that Balance.MaxCopy is used up.
	CopyLimit Obstacle = "max_copy"
	// HeavyPartition means that one partition exceeds a broker's share by itself.
	HeavyPartition Obstacle = "hot_partition"
	// UnequalSites means that an even spread over sites gives some site more or less than its share.
	UnequalSites Obstacle = "sites"
	// UnequalRacks means that the rules for racks give some rack more or less than its share.
	UnequalRacks Obstacle = "racks"
	// ImmovableLoad means that partitions that balancing cannot move exceed some broker's share.
	ImmovableLoad Obstacle = "immovable"
	// TopicRules means that topics are restricted to some brokers, or prefer them as leaders.
	TopicRules Obstacle = "rules"
	// DiskSpace means that brokers lack the space for more copies.
	DiskSpace Obstacle = "disk_space"
	// NoUsefulStep means that the partitions are too large to even out, or that the measures
	// conflict.
	NoUsefulStep Obstacle = "no_useful_move"
)

// report compares the loads before and after the plan.
//
// b is the balancer of the last pass, and supplies the shares and the obstacles. m is the model of the whole plan, and
// supplies the loads. overBudget says whether a larger MaxCopy would achieve more.
func (b *balancer) report(m *model, overBudget bool) *BalanceReport {
	before := make([]loads, len(m.Brokers))
	after := make([]loads, len(m.Brokers))
	for i := range m.partitions {
		p := &m.partitions[i]
		// p.Replicas has the brokers before the plan, and p.brokers has the brokers after the plan.
		if existsAlready := len(p.Replicas) > 0; existsAlready {
			p.addLoad(before, p.loadWith(len(p.Replicas)), p.Replicas, p.Replicas[0])
		}
		p.addLoad(after, p.loadWith(len(p.brokers)), p.brokers, p.leader)
	}
	out := &BalanceReport{}
	for _, measure := range m.Balance.Measures {
		r := MeasureReport{
			Measure: measure,
			Before:  b.largestDeviation(before, measure),
			After:   b.largestDeviation(after, measure),
		}
		if r.After.Matters {
			r.Obstacle = b.obstacle(measure, r.After.Broker, overBudget)
		}
		if r.Obstacle == HeavyPartition {
			p := m.heaviestPartition(measure)
			r.Topic = p.topic.index
			r.Partition = p.id
		}
		out.Measures = append(out.Measures, r)
	}
	return out
}

// largestDeviation returns the broker that is furthest from its share. A deviation that matters
// counts as larger than any that does not.
func (b *balancer) largestDeviation(byBroker []loads, m Measure) Deviation {
	total := 0.0
	for _, broker := range b.usable {
		total += byBroker[broker][m]
	}
	largest := Deviation{Broker: b.usable[0]}
	for _, broker := range b.usable {
		share := b.constraints[broker][m].fraction * total
		if share == 0 {
			continue
		}
		difference := byBroker[broker][m] - share
		allowed := max((1+roundingError)*b.Balance.Tolerance*share, b.negligible(broker, m))
		d := Deviation{Broker: broker, Fraction: difference / share, Matters: math.Abs(difference) > allowed}
		if d.isWorseThan(largest) {
			largest = d
		}
	}
	return largest
}

func (d Deviation) isWorseThan(other Deviation) bool {
	if d.Matters != other.Matters {
		return d.Matters
	}
	return math.Abs(d.Fraction) > math.Abs(other.Fraction)
}

// obstacle returns the main reason why a broker stays too far from its share. If several reasons apply, the first
// one is reported.
func (b *balancer) obstacle(m Measure, broker int16, overBudget bool) Obstacle {
	c := &b.constraints[broker][m]
	hasHeavyPartition := b.isCapped(m)
	// The center is the load that balancing aims for. It differs from the share only if the share is out of reach.
	isShareOutOfReach := b.center(c, m) != c.share
	switch {
	case b.needsMoreBudget(c, overBudget):
		return CopyLimit
	case hasHeavyPartition:
		return HeavyPartition
	case isShareOutOfReach:
		return b.whyShareIsOutOfReach(m)
	case b.hasUnderloadedBrokerWithoutSpace(m):
		return DiskSpace
	}
	return NoUsefulStep
}

// needsMoreBudget reports whether MaxCopy is to blame for a broker's load. That takes two things: the budget is used
// up or 0, and the load is outside of its limit, which is the range that balancing accepts.
//
// A load can be far from its share and still within its limit. For example, the share is 100 GB, but the rules let the
// broker reach only 80 GB. The limit then surrounds 80 GB, and a larger MaxCopy would not help a broker with that load.
func (b *balancer) needsMoreBudget(c *constraint, overBudget bool) bool {
	lacksBudget := overBudget || b.Balance.MaxCopy == 0
	isOutsideLimit := c.limit.distanceOutside(c.load) > 0
	return lacksBudget && isOutsideLimit
}

// hasUnderloadedBrokerWithoutSpace reports whether some broker is below its share, and was refused a copy because its
// disk was too full.
func (b *balancer) hasUnderloadedBrokerWithoutSpace(m Measure) bool {
	return slices.ContainsFunc(b.usable, func(broker int16) bool {
		c := &b.constraints[broker][m]
		return b.lackedSpace[broker] && c.load < c.share
	})
}

// whyShareIsOutOfReach returns the kind of rule that keeps brokers from their shares of a measure.
func (b *balancer) whyShareIsOutOfReach(m Measure) Obstacle {
	domains := b.domainsForcedOffShare(m)
	switch {
	case slices.ContainsFunc(domains, b.domains.isSite):
		return UnequalSites
	case len(domains) > 0:
		return UnequalRacks
	case b.hasTooMuchImmovableLoad(m):
		return ImmovableLoad
	}
	return TopicRules
}

// blameMargin keeps the report from blaming a cause that has only a slight effect. A cause is blamed only if it
// forces a load away from its share by more than this fraction of the tolerance. With a share of 100 GB and a tolerance
// of 10 %, that is 3 GB. The threshold decides only which obstacle is reported.
const blameMargin = reachMargin

// hasTooMuchImmovableLoad reports whether, on some broker, the partitions that balancing cannot move exceed the
// broker's share by themselves. The excess must be beyond blameMargin.
func (b *balancer) hasTooMuchImmovableLoad(m Measure) bool {
	return slices.ContainsFunc(b.usable, func(broker int16) bool {
		c := &b.constraints[broker][m]
		return c.immovable > c.share*(1+blameMargin*b.Balance.Tolerance)
	})
}

// domainsForcedOffShare returns the racks and sites that must carry more or less than their share of the movable
// load. The difference must be beyond blameMargin.
//
// For example, each partition must have one replica in each of three racks. So each rack carries a third of the load.
// If one rack has only 1 of 7 equal brokers, its share is a seventh, and it is forced to carry more.
func (b *balancer) domainsForcedOffShare(m Measure) (domains []int16) {
	if m.isOfLeader() {
		return nil // The rules for racks and sites apply to replicas, not to leaders.
	}
	possible, total := b.possibleDomainLoads(m)
	shares := make([]float64, b.domains.Len())
	for _, broker := range b.usable {
		share := b.constraints[broker][m].fraction * total
		shares[b.rackOf[broker]] += share
		shares[b.siteOf[broker]] += share
	}
	for domain, share := range shares {
		margin := (blameMargin*b.Balance.Tolerance + roundingError) * share
		if possible[domain].distanceOutside(share) > margin {
			domains = append(domains, int16(domain))
		}
	}
	return domains
}

// possibleDomainLoads returns the lowest and the highest movable load that the rules allow in each rack and site.
// It also returns the total of the movable load. It ignores topics that are restricted to some brokers, since those
// are reported as TopicRules.
func (b *balancer) possibleDomainLoads(m Measure) (possible []band, total float64) {
	possible = make([]band, b.domains.Len())
	// The partitions of a pool have the same rules, so one sample stands for all of them.
	for _, pool := range b.pools() {
		isRestricted := len(pool.sample.topic.Eligible) < len(b.usable)
		if isRestricted {
			continue
		}
		loadPerReplica := pool.load[m] // This is the load of one replica of each partition in the pool.
		replicationFactor := len(pool.sample.brokers)
		total += loadPerReplica * float64(replicationFactor)
		for domain, allowedReplicas := range pool.sample.bounds {
			possible[domain].low += loadPerReplica * float64(allowedReplicas.Min)
			possible[domain].high += loadPerReplica * float64(allowedReplicas.Max)
		}
	}
	return possible, total
}

// heaviestPartition returns the partition with the highest load of a measure.
func (m *model) heaviestPartition(measure Measure) *partition {
	load := func(p *partition) float64 { return p.loadWith(len(p.brokers))[measure] }
	heaviest := &m.partitions[0]
	for i := range m.partitions {
		if p := &m.partitions[i]; load(p) > load(heaviest) {
			heaviest = p
		}
	}
	return heaviest
}
