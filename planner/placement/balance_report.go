package placement

import (
	"math"
	"slices"
)

// BalanceReport says how even the load is after balancing, and why it is not more even.
type BalanceReport struct {
	// PausedFor lists the brokers that restart, and those with replicas that are down or refilling. If there are any,
	// only full disks were relieved, and Measures is empty.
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
		if len(p.Replicas) > 0 {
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

// obstacle returns the main reason why a broker stays beyond the tolerance.
//
//   - The share is the broker's fair part of the load.
//   - The center is the load to aim for. It equals the share, unless the rules keep the broker far from its share.
//   - The limit is the range of loads that the tolerance allows around the center.
func (b *balancer) obstacle(m Measure, broker int16, overBudget bool) Obstacle {
	c := &b.constraints[broker][m]
	isOutsideLimit := c.limit.distanceOutside(c.load) > 0
	shiftedByRules := b.center(c, m) != c.share
	hasTooMuchImmovable := func(other int16) bool {
		o := &b.constraints[other][m]
		return o.immovable > o.share*(1+reachMargin*b.Balance.Tolerance)
	}
	lacksSpace := func(other int16) bool {
		return b.lackedSpace[other] && b.constraints[other][m].load < b.constraints[other][m].share
	}
	lacksBudget := overBudget || b.Balance.MaxCopy == 0
	hasHeavyPartition := b.isCapped(m)
	switch { // If several reasons apply, the first one is reported.
	case isOutsideLimit && lacksBudget:
		return CopyLimit
	case hasHeavyPartition:
		return HeavyPartition
	case shiftedByRules && slices.ContainsFunc(b.domainsWithoutShare(m), b.domains.isSite):
		return UnequalSites
	case shiftedByRules && len(b.domainsWithoutShare(m)) > 0:
		return UnequalRacks
	case shiftedByRules && slices.ContainsFunc(b.usable, hasTooMuchImmovable):
		return ImmovableLoad
	case shiftedByRules:
		return TopicRules
	case slices.ContainsFunc(b.usable, lacksSpace):
		return DiskSpace
	}
	return NoUsefulStep
}

// domainsWithoutShare returns the racks and sites whose bounds force them to carry more or less
// than their share of the movable load. It ignores topics that are restricted to some brokers,
// since those are reported as TopicRules.
func (b *balancer) domainsWithoutShare(m Measure) (domains []int16) {
	if m.isOfLeader() {
		return nil // The bounds apply to replicas, not to leaders.
	}
	// possible has the lowest and the highest load that the bounds allow in each domain.
	possible := make([]band, b.domains.Len())
	total := 0.0
	for _, p := range b.pools() {
		isRestricted := len(p.sample.topic.Eligible) < len(b.usable)
		if isRestricted {
			continue
		}
		replicationFactor := len(p.sample.brokers)
		total += p.load[m] * float64(replicationFactor)
		for domain, bound := range p.sample.bounds {
			possible[domain].low += p.load[m] * float64(bound.Min)
			possible[domain].high += p.load[m] * float64(bound.Max)
		}
	}
	shares := make([]float64, b.domains.Len())
	for _, broker := range b.usable {
		share := b.constraints[broker][m].fraction * total
		shares[b.rackOf[broker]] += share
		shares[b.siteOf[broker]] += share
	}
	for domain, share := range shares {
		margin := (reachMargin*b.Balance.Tolerance + roundingError) * share
		if possible[domain].distanceOutside(share) > margin {
			domains = append(domains, int16(domain))
		}
	}
	return domains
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
