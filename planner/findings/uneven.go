package findings

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/state"
)

// unevenLoad returns one finding if leaders or disks are far from even. It returns none while a broker is down,
// because balancing is then paused. It also returns none for a hosted cluster, or if the warning is off.
func unevenLoad(c *cluster) []Finding {
	const code = "load_uneven"
	brokers := lists.Filter(c.snapshot.Brokers, func(b state.Broker) bool {
		block := c.config.DeclaredBroker(b.ID)
		return !block.Drain && !block.Dead
	})
	isDown := func(b state.Broker) bool { return !b.Alive }
	if c.config.Cluster.Hosted || c.config.IgnoredWarnings.Has(code, "") || slices.ContainsFunc(brokers, isDown) {
		return nil
	}
	facts := slices.Concat(unevenLeaders(c, brokers), unevenDisks(brokers))
	if len(facts) == 0 {
		return nil
	}
	f := Finding{Code: code, Summary: "The load is out of balance: " + strings.Join(facts, ", and ")}
	if c.config.Balance != nil {
		f.Detail = "A plan shows what the balance block can do about it."
		return []Finding{f}
	}
	return []Finding{f.with(diag.Remedy{Purpose: "To even out the load", Declare: "balance {}"})}
}

// unevenLeaders names the broker that is furthest above its share of preferred leaders, if the gap is large. It
// returns nil if any topic says where its leaders should be, because leaders are then uneven on purpose.
func unevenLeaders(c *cluster, brokers []state.Broker) []string {
	brokers = lists.Filter(brokers, func(b state.Broker) bool { return !c.config.DeclaredBroker(b.ID).NoLeaders })
	if len(brokers) == 0 || c.hasLeaderPreference() {
		return nil
	}
	counts := c.countReplicas()
	weight := func(b state.Broker) float64 { return float64(max(1, c.config.DeclaredBroker(b.ID).Weight)) }
	leaders := func(b state.Broker) float64 { return float64(counts.Get(b.ID).leaders) }
	var totalLeaders, totalWeight float64
	for _, b := range brokers {
		totalLeaders += leaders(b)
		totalWeight += weight(b)
	}
	load := func(b state.Broker) float64 { return leaders(b) / weight(b) }
	busiest := slices.MaxFunc(brokers, func(a, b state.Broker) int { return cmp.Compare(load(a), load(b)) })
	share := totalLeaders * weight(busiest) / totalWeight
	if !isFarAboveShare(leaders(busiest), share) {
		return nil
	}
	return []string{fmt.Sprintf("broker %d leads %.0f of %.0f partitions", busiest.ID, leaders(busiest), totalLeaders)}
}

// isFarAboveShare reports whether a broker is the preferred leader of far more partitions than its share. The gap must
// be large both as a factor and as a count: 3 leaders instead of 2 are not worth a warning, and neither are 1010
// instead of 1000.
func isFarAboveShare(leaders, share float64) bool {
	const minFactor, minExtraLeaders = 1.5, 10
	return leaders >= minFactor*share && leaders >= share+minExtraLeaders
}

// hasLeaderPreference reports whether any declared topic says where its leaders should be.
func (c *cluster) hasLeaderPreference() bool {
	namesBrokerRackOrSite := func(t config.Topic) bool { return t.Leaders.Places() > 0 }
	return slices.ContainsFunc(c.config.Topics, namesBrokerRackOrSite)
}

// unevenDisks gives the range of the brokers' disk use, if it is wide.
func unevenDisks(brokers []state.Broker) []string {
	const wideGap = 30 // This is in percentage points.
	var percents []float64
	for _, b := range brokers {
		var used, total float64
		for _, dir := range b.LogDirs {
			if dir.Total.Known && dir.Usable.Known && !dir.Offline {
				used += float64(dir.Total.Bytes - dir.Usable.Bytes)
				total += float64(dir.Total.Bytes)
			}
		}
		if total > 0 {
			percents = append(percents, 100*used/total)
		}
	}
	if len(percents) == 0 || slices.Max(percents)-slices.Min(percents) < wideGap {
		return nil
	}
	return []string{fmt.Sprintf("disks are %.0f to %.0f %% full", slices.Min(percents), slices.Max(percents))}
}
