package temporary

import (
	"fmt"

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
	inherited = parseCount(value.Value) // An unknown value gives 0, and no min ISR is below 0.
	for i := range s.Topics {
		if effective, known := s.Topics[i].MinISR(); known && effective < inherited {
			topics = append(topics, &s.Topics[i])
		}
	}
	return topics, inherited
}

// RefillThrottles returns the throttles that slow a refill, each with the refilling broker. A broker refills when it
// fetches much of its data again, for example onto a new disk. These throttles protect clients from that traffic, so
// they are not leftovers. If a throttle slows several refills, the result names only one of the brokers.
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
			for _, refill := range listedRefills(t, list, isRefilling) {
				broker := s.Broker(refill.throttled)
				if broker == nil {
					continue
				}
				value := broker.Config[rate]
				if value.Value == "" || value.Source == state.SourceDefault {
					continue
				}
				needed[TopicKey(t.Name, list)] = refill.refilling
				needed[BrokerKey(refill.throttled, rate)] = refill.refilling
				if value.Source == state.SourceCluster {
					clusterDefault := Key{Type: state.BrokerResource, Of: "", Name: rate}
					needed[clusterDefault] = refill.refilling
				}
			}
		}
	}
	return needed
}

// listedRefill says that a throttled replica list names a replica that takes part in a refill.
type listedRefill struct {
	// refilling is the broker that fetches its data again.
	refilling state.BrokerID
	// throttled is the broker of the listed replica. The rate of this broker limits the refill.
	throttled state.BrokerID
}

// listedRefills returns the refills that one of a topic's throttled replica lists applies to. The argument list is
// state.FollowerList or state.LeaderList.
func listedRefills(t *state.Topic, list string, isRefilling map[state.BrokerID]bool) (refills []listedRefill) {
	entries := entriesOf(t.Config[list].Value)
	for i := range t.Partitions {
		p := &t.Partitions[i]
		for _, refilling := range p.Replicas {
			if !isRefilling[refilling] {
				continue
			}
			for _, throttled := range brokersThatLimitRefill(p, refilling, list) {
				if entries["*"] || entries[fmt.Sprintf("%d:%d", p.ID, throttled)] {
					refills = append(refills, listedRefill{refilling: refilling, throttled: throttled})
				}
			}
		}
	}
	return refills
}

// brokersThatLimitRefill returns the brokers whose entries in a throttled replica list would slow the refill of a
// partition. The follower list limits what the refilling broker fetches. The leader list limits what the leader sends,
// and each of the other replicas can become the leader.
//
// For example, broker 3 refills a partition with the replicas 1, 2 and 3. The result is 3 for the follower list, and
// 1 and 2 for the leader list.
func brokersThatLimitRefill(p *state.Partition, refilling state.BrokerID, list string) []state.BrokerID {
	if list == state.FollowerList {
		return []state.BrokerID{refilling}
	}
	return state.Without(p.Replicas, []state.BrokerID{refilling})
}

// refillingBrokers returns the live brokers that may have much to copy for an out-of-sync replica.
func refillingBrokers(s *state.Snapshot) map[state.BrokerID]bool {
	isRefilling := map[state.BrokerID]bool{}
	for _, p := range s.Partitions {
		for _, id := range state.Without(p.OutOfSync(), p.Offline) {
			if b := s.Broker(id); b != nil && b.Alive && mayLackMuchData(p, id) {
				isRefilling[id] = true
			}
		}
	}
	return isRefilling
}

// mayLackMuchData reports whether a broker's out-of-sync replica lacks an unknown amount of data, or more than a tenth
// of what a new replica would copy.
//
// The tenth tells a refill from a restart. A broker that has only restarted lacks little. It needs no throttle, which
// would only delay its return to the ISR.
func mayLackMuchData(p *state.Partition, broker state.BrokerID) bool {
	if !p.Size.Known {
		return true
	}
	if _, isReported := p.Copied[broker]; !isReported {
		return p.Size.Bytes > 0 // The replica can lack everything, unless the partition is empty.
	}
	return p.LeftToCopy(broker)*10 > p.CopySize().Bytes
}
