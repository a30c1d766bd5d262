package allocation

import (
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// This file measures how even a placement is.

// loadsOf counts the replicas and preferred leaders of each broker.
func loadsOf(partitions replicas) map[state.BrokerID]Load {
	out := map[state.BrokerID]Load{}
	for _, list := range partitions {
		for i, b := range list {
			load := out[b]
			load.Replicas++
			if i == 0 {
				load.Leaders++
			}
			out[b] = load
		}
	}
	return out
}

// figures returns how even a placement is. The placement has one replica list for each partition of the requested
// topic. The first doc.Existing lists are those of the existing partitions, and the rest are new.
func figures(r *Request, doc *Document, placement replicas) *Figures {
	f := measureBalance(doc.Brokers, loadsOf(placement))
	newPartitions := placement[doc.Existing:]
	f.UnevenRacks = unevenRacks(doc.Brokers, newPartitions, r.Desired.Sites.Of)
	var others replicas
	for i := range r.Snapshot.Topics {
		if t := &r.Snapshot.Topics[i]; t.Name != r.Topic.Name {
			others = append(others, replicasOf(t)...)
		}
	}
	if len(others) > 0 {
		all := measureBalance(doc.Brokers, loadsOf(append(others, placement...)))
		f.AllReplicas = &all.Replicas
		f.AllLeaders = &all.Leaders
	}
	return f
}

// measureBalance returns the Figures that follow from the brokers' loads alone. It leaves the figures about
// racks and other topics unset.
//
// Only eligible brokers count for the balance. The replicas of any other broker count as Dead, Draining or Outside,
// whichever applies first.
func measureBalance(brokers []Broker, loads map[state.BrokerID]Load) *Figures {
	f := &Figures{}
	totalWeight := 0
	totalReplicas := 0
	var replicaCounts, leaderCounts []int
	for _, b := range brokers {
		load := loads[b.ID]
		switch {
		case b.Eligible:
			totalWeight += b.Weight
			totalReplicas += load.Replicas
			replicaCounts = append(replicaCounts, load.Replicas)
			leaderCounts = append(leaderCounts, load.Leaders)
			if load.Replicas == 0 {
				f.Unused++
			}
		case !b.Alive:
			f.Dead += load.Replicas
		case b.Drain:
			f.Draining += load.Replicas
		default:
			f.Outside += load.Replicas
		}
	}
	f.Replicas = spanOf(replicaCounts)
	f.Leaders = spanOf(leaderCounts)
	for _, b := range brokers {
		if b.Eligible {
			// The share is the broker's part, by weight, of the replicas on eligible brokers.
			share := float64(totalReplicas*b.Weight) / float64(totalWeight)
			f.AboveShare = max(f.AboveShare, float64(loads[b.ID].Replicas)-share)
		}
	}
	return f
}

func spanOf(list []int) Span {
	if len(list) == 0 {
		return Span{}
	}
	return Span{Least: slices.Min(list), Most: slices.Max(list)}
}

// unevenRacks counts the partitions with too few or too many replicas in a rack or a site. It
// returns nil if an eligible broker has no rack, or if no broker is eligible.
func unevenRacks(brokers []Broker, partitions replicas, siteOf func(rack string) string) *int {
	rackOf := map[state.BrokerID]string{}
	racks := map[string]bool{}
	for _, b := range brokers {
		rackOf[b.ID] = b.Rack
		if b.Eligible && b.Rack == "" {
			return nil
		}
		if b.Eligible {
			racks[b.Rack] = true
		}
	}
	if len(racks) == 0 {
		return nil
	}
	n := 0
	for _, list := range partitions {
		racksOfReplicas := lists.Map(list, func(b state.BrokerID) string { return rackOf[b] })
		if !state.IsEvenSpread(racksOfReplicas, racks, siteOf) {
			n++
		}
	}
	return &n
}
