package findings

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/wildcard"
	"ballast/state"
)

// unevenLoad returns one finding if leaders or disks are far from even. It returns none while a broker is down
// or catches up, as after the loss of its disk. It also returns none for a hosted cluster, or if the warning is off.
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
	facts := slices.Concat(unevenLeaders(c, brokers), unevenDisks(c, brokers))
	if len(facts) == 0 || c.hasReplicaOutOfSync(brokers) {
		return nil
	}
	words := lists.Map(facts, func(u unevenness) string { return u.words })
	f := Finding{Code: code, Summary: "The load is out of balance: " + strings.Join(words, ", and ")}
	var missing []string
	if c.config.Balance == nil {
		missing = append(missing, "balance {}")
	}
	if slices.ContainsFunc(facts, func(u unevenness) bool { return u.needsUndeclared }) {
		missing = append(missing, `unmanaged { replicas = "place" }`)
	}
	if len(missing) == 0 {
		f.Detail = "A plan shows what the balance block can do about it."
		return []Finding{f}
	}
	return []Finding{f.with(diag.Remedy{Purpose: "To even out the load", Declare: strings.Join(missing, "\n")})}
}

// hasReplicaOutOfSync reports whether one of the brokers has a replica out of sync, other than a copy of a move.
func (c *cluster) hasReplicaOutOfSync(brokers []state.Broker) bool {
	isListed := lists.Set(lists.Map(brokers, func(b state.Broker) state.BrokerID { return b.ID }))
	for _, p := range c.snapshot.Partitions {
		for _, id := range state.Without(p.Replicas, p.ISR) {
			if isListed[id] && !slices.Contains(p.Adding, id) {
				return true
			}
		}
	}
	return false
}

// unevenness is one way in which the load is far from even.
type unevenness struct {
	words string
	// needsUndeclared is set if the cause is partly in topics that a balance block moves only with replicas = "place".
	needsUndeclared bool
}

// undeclaredPartitions returns the partitions that a balance block would leave alone, because they are not declared.
func (c *cluster) undeclaredPartitions() (partitions []state.Partition) {
	if c.config.Unmanaged.Replicas == config.UnmanagedPlace {
		return nil
	}
	for _, t := range c.snapshot.Topics {
		if !c.config.Mentions(t.Name) && !wildcard.MatchAny(c.config.Unmanaged.Exclude, t.Name) {
			partitions = append(partitions, t.Partitions...)
		}
	}
	return partitions
}

// addsToGap reports whether a part of the load causes at least a tenth of the gap between the most and the least
// loaded broker. A balance block would make up for that by making the other topics uneven.
func addsToGap(brokers []state.Broker, load, part func(state.Broker) float64) bool {
	byLoad := func(a, b state.Broker) int { return cmp.Compare(load(a), load(b)) }
	most, least := slices.MaxFunc(brokers, byLoad), slices.MinFunc(brokers, byLoad)
	return part(most)-part(least) >= (load(most)-load(least))/10
}

// unevenLeaders names the broker that is furthest above its share of preferred leaders, if the gap is large. It
// returns nil if any topic says where its leaders should be, because leaders are then uneven on purpose.
func unevenLeaders(c *cluster, brokers []state.Broker) []unevenness {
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
	undeclared := map[state.BrokerID]float64{}
	for _, p := range c.undeclaredPartitions() {
		if list := p.Target(); len(list) > 0 {
			undeclared[list[0]]++
		}
	}
	return []unevenness{{
		words:           fmt.Sprintf("broker %d leads %.0f of %.0f partitions", busiest.ID, leaders(busiest), totalLeaders),
		needsUndeclared: addsToGap(brokers, load, func(b state.Broker) float64 { return undeclared[b.ID] / weight(b) }),
	}}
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
func unevenDisks(c *cluster, brokers []state.Broker) []unevenness {
	const wideGap = 30 // This is in percentage points.
	used, total := map[state.BrokerID]float64{}, map[state.BrokerID]float64{}
	for _, b := range brokers {
		for _, dir := range b.LogDirs {
			if dir.Total.Known && dir.Usable.Known && !dir.Offline {
				used[b.ID] += float64(dir.Total.Bytes - dir.Usable.Bytes)
				total[b.ID] += float64(dir.Total.Bytes)
			}
		}
	}
	brokers = lists.Filter(brokers, func(b state.Broker) bool { return total[b.ID] > 0 })
	percent := func(b state.Broker) float64 { return 100 * used[b.ID] / total[b.ID] }
	percents := lists.Map(brokers, percent)
	if len(percents) == 0 || slices.Max(percents)-slices.Min(percents) < wideGap {
		return nil
	}
	undeclared := map[state.BrokerID]float64{}
	for _, p := range c.undeclaredPartitions() {
		for _, id := range p.Replicas {
			undeclared[id] += float64(p.Size.Bytes)
		}
	}
	undeclaredPercent := func(b state.Broker) float64 { return 100 * undeclared[b.ID] / total[b.ID] }
	return []unevenness{{
		words:           fmt.Sprintf("disks are %.0f to %.0f %% full", slices.Min(percents), slices.Max(percents)),
		needsUndeclared: addsToGap(brokers, percent, undeclaredPercent),
	}}
}
