package temporary

import (
	"fmt"
	"iter"

	"ballast/internal/lists"
	"ballast/state"
)

// This file finds the settings that a run may have left behind if its journal was lost. The results are
// only hints: such settings can also be deliberate, or belong to another tool. RefillThrottles finds the throttles
// that are still needed.

// Throttles returns the throttles that are set on single brokers and on topics. It leaves out a
// cluster-wide default, because no tool sets one for a move.
func Throttles(s *state.Snapshot) (keys []Key) {
	add := func(key Key, configs map[string]state.ConfigValue) {
		if own := key.OwnValue(configs); own != nil && *own != "" {
			keys = append(keys, key)
		}
	}
	for _, b := range s.Brokers {
		for _, name := range []string{state.FollowerRate, state.LeaderRate, state.LogDirRate} {
			add(BrokerKey(b.ID, name), b.Config)
		}
	}
	for _, t := range s.Topics {
		add(TopicKey(t.Name, state.FollowerList), t.Config)
		add(TopicKey(t.Name, state.LeaderList), t.Config)
	}
	return keys
}

// LowMinISRs returns the topics whose min.insync.replicas is below the value that they would inherit, and
// that inherited value. It returns no topics if the inherited value is unknown.
func LowMinISRs(s *state.Snapshot) (topics []*state.Topic, inherited int) {
	value, _ := state.NewInheritance(s).Inherited(state.MinISRConfig)
	inherited = parseCount(value.Value)
	for i := range s.Topics {
		if effective, known := s.Topics[i].MinISR(); known && effective < inherited {
			topics = append(topics, &s.Topics[i])
		}
	}
	return topics, inherited
}

// RefillThrottles returns the throttles that slow a refill, each with the refilling broker. A broker refills when it
// fetches much of its data again, for example onto a new disk. These throttles protect clients from that traffic, so
// they are not leftovers.
//
// A throttled replica list counts only if the matching rate is set too. If that rate is a cluster-wide default, the
// result has both the broker's key and the default's key.
func RefillThrottles(s *state.Snapshot) map[Key]state.BrokerID {
	needed := map[Key]state.BrokerID{}
	isRefilling := refillingBrokers(s)
	if len(isRefilling) == 0 {
		return needed
	}
	rateOfList := map[string]string{state.FollowerList: state.FollowerRate, state.LeaderList: state.LeaderRate}
	for i := range s.Topics {
		t := &s.Topics[i]
		for list, rate := range rateOfList {
			for throttled, refilling := range listedForRefill(t, list, isRefilling) {
				broker := s.Broker(throttled)
				if broker == nil {
					continue
				}
				value := broker.Config[rate]
				if value.Value == "" || value.Source == state.SourceDefault {
					continue
				}
				needed[TopicKey(t.Name, list)] = refilling
				needed[BrokerKey(throttled, rate)] = refilling
				if value.Source == state.SourceCluster {
					clusterDefault := Key{Type: state.BrokerResource, Of: "", Name: rate}
					needed[clusterDefault] = refilling
				}
			}
		}
	}
	return needed
}

// listedForRefill yields each broker that a topic's throttled replica list slows during a refill, together with the
// refilling broker. The follower list slows the refilling broker, and the leader list slows its sources.
func listedForRefill(
	t *state.Topic, listConfig string, isRefilling map[state.BrokerID]bool,
) iter.Seq2[state.BrokerID, state.BrokerID] {
	return func(yield func(throttled, refilling state.BrokerID) bool) {
		entries := entriesOf(t.Config[listConfig].Value)
		for i := range t.Partitions {
			p := &t.Partitions[i]
			for _, refilling := range lists.Filter(p.Replicas, func(id state.BrokerID) bool { return isRefilling[id] }) {
				for _, id := range p.Replicas {
					isListed := entries["*"] || entries[fmt.Sprintf("%d:%d", p.ID, id)]
					slowsSource := listConfig == state.LeaderList && id != refilling
					slowsRefilling := listConfig == state.FollowerList && id == refilling
					isSlowed := isListed && (slowsSource || slowsRefilling)
					if isSlowed && !yield(id, refilling) {
						return
					}
				}
			}
		}
	}
}

// refillingBrokers returns the live brokers with an out-of-sync replica that lacks more than a tenth of its data, or
// an unknown amount. The limit of a tenth leaves out brokers that have only restarted. A throttle would only delay
// their return to the ISR.
func refillingBrokers(s *state.Snapshot) map[state.BrokerID]bool {
	isRefilling := map[state.BrokerID]bool{}
	for _, p := range s.Partitions {
		for _, id := range state.Without(p.OutOfSync(), p.Offline) {
			_, isReported := p.Copied[id]
			lacksUnknownPart := !p.Size.Known || (!isReported && p.Size.Bytes > 0)
			lacksMuch := lacksUnknownPart || p.LeftToCopy(id)*10 > p.CopySize().Bytes
			if b := s.Broker(id); b != nil && b.Alive && lacksMuch {
				isRefilling[id] = true
			}
		}
	}
	return isRefilling
}
