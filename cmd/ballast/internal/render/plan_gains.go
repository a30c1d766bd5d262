package render

import (
	"fmt"
	"strings"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
)

// This file says in one line which broker gains most from a plan, in data, disk use, traffic or leaders.

// A gain is notable, and gets a line, if it reaches these limits.
const (
	// notableDiskPoints is the number of percentage points by which disk use must rise.
	notableDiskPoints = 5
	// notableShare is the fraction by which data, traffic or leaders must rise.
	notableShare = 0.25

	// The rise must also reach these absolute amounts, so that a tiny rise on an almost empty broker gets no line.
	notableBytes          = 1e9
	notableBytesPerSecond = 1e6
	notableLeaders        = 4
)

// gain describes what a plan adds to one broker.
type gain struct {
	broker int32
	// weight ranks the gains of different brokers. It is 0 if no figure rises notably.
	// It is the highest result of diskWeight and quantity.weight, which put all figures on the same scale.
	weight float64
	// words has the figures, such as "29 -> 59 GB, disk 71 -> 82 %".
	words string
}

// describeGains returns words such as "load rises most on broker 3: 29 -> 59 GB, disk 71 -> 82 %", or "" if no broker
// gains notably. Brokers with the same figures are named together.
func describeGains(p *plans.Plan) string {
	if !p.MovesReplicasOrLeaders() {
		return ""
	}
	gains := gainsOf(p.Brokers)
	var most gain
	for _, g := range gains {
		if g.weight > most.weight {
			most = g
		}
	}
	if most.weight == 0 {
		return ""
	}
	// Compare the words and not the weights, because brokers whose figures round to the same text look equal to the user.
	equal := lists.Filter(gains, func(g gain) bool { return g.words == most.words })
	who := phrase.Brokers(lists.Map(equal, func(g gain) int32 { return g.broker }))
	return fmt.Sprintf("load rises most on %s: %s", who, most.words)
}

// gainsOf returns the gain of each broker.
func gainsOf(brokers []plans.Broker) []gain {
	data := newQuantity(brokers, notableBytes, func(l plans.Load) int64 { return l.Bytes })
	in := newQuantity(brokers, notableBytesPerSecond,
		func(l plans.Load) int64 { return valueOr(l.NetworkIn, unknownAmount) })
	out := newQuantity(brokers, notableBytesPerSecond,
		func(l plans.Load) int64 { return valueOr(l.NetworkOut, unknownAmount) })
	leaders := newQuantity(brokers, notableLeaders, func(l plans.Load) int64 { return int64(l.Leaders) })
	return lists.Map(brokers, func(b plans.Broker) gain {
		var parts []string
		storage := max(data.weight(b), diskWeight(b))
		if b.BytesIn == 0 {
			storage = 0 // A cancel only lets the broker keep its data.
		}
		// The bytes and the share of the disk explain each other, so both are shown if either is notable.
		if storage > 0 {
			parts = NonEmpty(dataChange(b), diskChange(b))
		}
		// Only one direction of traffic is shown. If both are notable, that is the outgoing one, whichever weighs more.
		if out.weight(b) > 0 {
			parts = append(parts, trafficOut.change(b)+" MB/s out")
		} else if in.weight(b) > 0 {
			parts = append(parts, trafficIn.change(b)+" MB/s in")
		}
		if leaders.weight(b) > 0 {
			parts = append(parts, arrowInt(b.Before.Leaders, b.After.Leaders)+" leaders")
		}
		return gain{
			broker: int32(b.ID),
			weight: max(storage, in.weight(b), out.weight(b), leaders.weight(b)),
			words:  strings.Join(parts, ", "),
		}
	})
}

// unknownAmount stands for traffic that was not measured.
const unknownAmount = -1

// quantity is something that brokers have more or less of, such as leaders.
type quantity struct {
	// of returns a broker's amount, or unknownAmount.
	of func(plans.Load) int64
	// minRise is the smallest absolute rise that can be notable, such as 4 leaders.
	minRise float64
	// mean is the amount per broker before the plan. An unknown amount counts as 0.
	mean float64
}

func newQuantity(brokers []plans.Broker, minRise float64, of func(plans.Load) int64) quantity {
	q := quantity{of: of, minRise: minRise}
	for i := range brokers {
		if amount := of(brokers[i].Before); amount > 0 {
			q.mean += float64(amount) / float64(len(brokers))
		}
	}
	return q
}

// risesNotably reports whether a broker's amount is known, and rises both by minRise and by notableShare.
func (q quantity) risesNotably(b plans.Broker) bool {
	before, after := float64(q.of(b.Before)), float64(q.of(b.After))
	if before <= unknownAmount || after <= unknownAmount {
		return false
	}
	rise := after - before
	return rise >= q.minRise && rise >= notableShare*before
}

// weight scores how much a broker gains, or returns 0 if the rise is not notable. Each 25 % (notableShare) of growth
// counts as 1. For example, a broker of average size that grows from 100 to 150 GB has the weight 2.
//
// The growth of a small broker is measured against the mean. Otherwise an empty broker would grow by a huge share, and
// outweigh a disk that fills up. With a mean of 100 GB, a rise from 0 to 10 GB has the weight 0.4.
func (q quantity) weight(b plans.Broker) float64 {
	if !q.risesNotably(b) {
		return 0
	}
	before, after := float64(q.of(b.Before)), float64(q.of(b.After))
	base := max(before, q.mean, q.minRise) // minRise keeps the base above 0 if all brokers were empty.
	return (after - before) / (notableShare * base)
}

// diskWeight scores the rise of a broker's disk use, or returns 0 if the rise is unknown or not notable. Each 5
// percentage points (notableDiskPoints) count as 1, so a rise from 70 to 80 % has the weight 2.
func diskWeight(b plans.Broker) float64 {
	before, after := b.Before.DiskPercent, b.After.DiskPercent
	if before == nil || after == nil {
		return 0
	}
	rise := *after - *before
	if rise < notableDiskPoints {
		return 0
	}
	return rise / notableDiskPoints
}

// dataChange returns words such as "29 -> 59 GB", or "" if the broker's data does not rise visibly.
func dataChange(b plans.Broker) string {
	before, after := phrase.Bytes(b.Before.Bytes), phrase.Bytes(b.After.Bytes)
	if b.After.Bytes < b.Before.Bytes || before == after {
		return ""
	}
	_, unit, _ := strings.Cut(after, " ")
	before = strings.TrimSuffix(before, " "+unit) // If both amounts have the same unit, it is shown once.
	return before + " -> " + after
}

// diskChange returns words such as "disk 71 -> 82 %", or "" if the disk use is unknown or looks the same.
func diskChange(b plans.Broker) string {
	isKnown := b.Before.DiskPercent != nil && b.After.DiskPercent != nil
	if !isKnown || diskUse.text(b.Before.Usage) == diskUse.text(b.After.Usage) {
		return ""
	}
	return "disk " + diskUse.change(b) + " %"
}
