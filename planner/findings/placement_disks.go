package findings

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// This file warns if a plan leaves some disks much fuller than others.

// maxDiskGap is how many percentage points the disks can be apart without a warning. Placement lets a disk be 10
// points above the mean, so this limit must be higher than that.
const maxDiskGap = 15

// plannedDisk is the disk of an eligible broker after a plan.
type plannedDisk struct {
	*state.Disk
	// copied is the bytes that the plan copies to the disk.
	copied int64
	// expected is the forecast growth on the disk of the topics that the plan creates or gives more partitions.
	expected int64
}

// percent returns how full the disk is after the plan, once the new partitions have reached their expected size.
func (d plannedDisk) percent() float64 {
	return 100 * float64(d.Planned+d.expected) / float64(d.Capacity)
}

// isNoticeable reports whether a number of bytes is more than tiny, compared to the size of the disk.
func (d plannedDisk) isNoticeable(bytes int64) bool { return bytes > state.TinyGrowth(d.Capacity) }

// disksFarApart warns if a plan adds data to the disks, and leaves them far apart. A plan that balances the disks has
// its own findings.
func disksFarApart(p *placedPlan) []Finding {
	isBalanceInScope := p.plan.Balance != nil
	if isBalanceInScope && p.config.Balance.Uses(config.ByDisk) {
		return nil
	}
	disks := p.plannedDisks()
	hasCopies := slices.ContainsFunc(disks, func(d plannedDisk) bool { return d.isNoticeable(d.copied) })
	hasNewPartitions := slices.ContainsFunc(disks, func(d plannedDisk) bool { return d.isNoticeable(d.expected) })
	if !hasCopies && !hasNewPartitions {
		return nil
	}
	byUse := func(a, b plannedDisk) int { return cmp.Compare(a.percent(), b.percent()) }
	emptiest, fullest := slices.MinFunc(disks, byUse), slices.MaxFunc(disks, byUse)
	if fullest.percent()-emptiest.percent() <= maxDiskGap {
		return nil
	}
	summary := fmt.Sprintf("Disks will be between %.0f and %.0f %% full", emptiest.percent(), fullest.percent())
	// Equal numbers of replicas fill a small disk more than a large one. Broker weights make up for that.
	placesByCount := p.CopiesByCount || hasNewPartitions
	needsWeight := placesByCount && emptiest.Capacity > fullest.Capacity
	f := aboutPlan("bytes_uneven", summary, joinSentences(
		fmt.Sprintf("Broker %d is the emptiest, and broker %d the fullest.", emptiest.Broker, fullest.Broker),
		sentenceIf(hasNewPartitions, "That includes the size that the new partitions can reach."),
		sentenceIf(needsWeight, `New partitions and balance = "topic" ignore the size of disks: `+
			"give brokers with larger disks a higher weight."),
		fmt.Sprintf("If the rules keep the replicas on broker %d, enlarge its disk.", fullest.Broker),
	))
	switch {
	case p.config.Balance == nil:
		f = f.with(balanceDisks)
	case p.config.Balance.Uses(config.ByDisk): // The block would balance the disks, but it is not in the scope.
		f.Detail += " This plan leaves out the balance block: apply that afterwards, with -target balance."
	default:
		f.Detail += ` To balance bytes, too, add "disk" to the list by in the balance block.`
	}
	return []Finding{f}
}

// plannedDisks returns the disks of the eligible brokers whose use after the plan is known.
func (p *placedPlan) plannedDisks() (disks []plannedDisk) {
	topicGetsPartitions := map[string]bool{}
	for _, change := range p.plan.Changes {
		growsTopic := change.Action == plans.Update && change.Partitions != nil
		topicGetsPartitions[change.Topic] = change.Action == plans.Create || growsTopic
	}
	planAddsPartitions := p.plan.Summary.TopicsCreate+p.plan.Summary.PartitionsAdded > 0
	for i, row := range p.plan.Brokers {
		d := plannedDisk{Disk: p.Disks.Broker(row.ID), copied: row.BytesIn}
		isUseKnown := d.Disk != nil && !d.MovesUnknownSizes
		isEligible := p.Brokers[i].Eligible // p.Brokers has the same order as p.plan.Brokers.
		if !isEligible || !isUseKnown {
			continue
		}
		if planAddsPartitions {
			d.expected = growthOf(topicGetsPartitions, d.Disk)
		}
		disks = append(disks, d)
	}
	return disks
}

// growthOf returns the bytes by which the given topics are forecast to grow on a disk, at most its free space.
func growthOf(topics map[string]bool, d *state.Disk) (bytes int64) {
	free := max(0, d.Capacity-d.Planned)
	for _, growth := range d.Growing(state.ForecastPeriod) {
		if topics[growth.Topic] {
			bytes = min(bytes+growth.Bytes, free)
		}
	}
	return bytes
}
