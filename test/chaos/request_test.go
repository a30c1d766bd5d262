package chaos

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The cluster has two brokers in each rack: 1 and 2 in r1, and so on.
var (
	allBrokers = []int32{1, 2, 3, 4, 5, 6}
	allRacks   = []string{"r1", "r2", "r3"}
)

// single has one replica. The application that created its topic has set the min ISR to 2. So a move refuses
// writes, unless ballast lowers the min ISR meanwhile.
var single = partitionID{"single", 0}

func rackOf(broker int32) string { return allRacks[(broker-1)/2] }

// request is what the files ask for.
type request struct {
	topics  map[string]topicRequest
	brokers map[int32]brokerRequest
	// defaultMinISR is 0 until a blackout declares it.
	defaultMinISR int
}

type topicRequest struct {
	partitions int
	factor     int
	minISR     int
	// racks are the racks that can hold replicas.
	racks []string
	// leaderRack is the preferred rack of the leaders, or "".
	leaderRack string
}

type brokerRequest struct {
	drained bool
	demoted bool
	dead    bool
}

func (b brokerRequest) mustBeEmpty() bool { return b.drained || b.dead }

func (r request) clone() request {
	return request{topics: maps.Clone(r.topics), brokers: maps.Clone(r.brokers), defaultMinISR: r.defaultMinISR}
}

func (r request) topicNames() []string { return slices.Sorted(maps.Keys(r.topics)) }

// brokersWhere returns the brokers whose request passes a test, in the order of their ids.
func (r request) brokersWhere(test func(brokerRequest) bool) []int32 {
	return slices.DeleteFunc(slices.Clone(allBrokers), func(id int32) bool { return !test(r.brokers[id]) })
}

func (r request) deadBrokers() []int32 {
	return r.brokersWhere(func(b brokerRequest) bool { return b.dead })
}

// isPossible reports whether a cluster can satisfy the request. Each rack must keep a broker.
func (r request) isPossible() bool {
	usableByRack := map[string]int{}
	for _, id := range allBrokers {
		if !r.brokers[id].mustBeEmpty() {
			usableByRack[rackOf(id)]++
		}
	}
	if len(usableByRack) < len(allRacks) {
		return false
	}
	for name, topic := range r.topics {
		usable := 0
		for _, rack := range topic.racks {
			usable += usableByRack[rack]
		}
		if topic.factor > usable || (topic.minISR > topic.factor && name != single.topic) {
			return false
		}
	}
	return len(r.brokersWhere(func(b brokerRequest) bool { return b.demoted })) <= 1
}

// hcl returns the blocks of the request.
func (r request) hcl() string {
	var b strings.Builder
	if r.defaultMinISR > 0 {
		fmt.Fprintf(&b, "broker_defaults {\n  config = { %q = %d }\n}\n\n", minISRConfig, r.defaultMinISR)
	}
	for _, name := range r.topicNames() {
		topic := r.topics[name]
		fmt.Fprintf(&b, "topic %q {\n", name)
		fmt.Fprintf(&b, "  partitions          = %d\n", topic.partitions)
		fmt.Fprintf(&b, "  replication_factor  = %d\n", topic.factor)
		if name == single.topic {
			fmt.Fprintf(&b, "  ignore_config       = [%q]\n", minISRConfig)
		} else {
			fmt.Fprintf(&b, "  min_insync_replicas = %d\n", topic.minISR)
		}
		if len(topic.racks) < len(allRacks) {
			fmt.Fprintf(&b, "  replicas { racks = [\"%s\"] }\n", strings.Join(topic.racks, `", "`))
		}
		if topic.leaderRack != "" {
			fmt.Fprintf(&b, "  leaders { racks = [%q] }\n", topic.leaderRack)
		}
		b.WriteString("}\n\n")
	}
	// A broker keeps its block after a drain or a demotion, because the explicit value ends either.
	for _, id := range slices.Sorted(maps.Keys(r.brokers)) {
		broker := r.brokers[id]
		fmt.Fprintf(&b, "broker \"%d\" {\n", id)
		if broker.dead {
			fmt.Fprintf(&b, "  dead = true\n  rack = %q\n", rackOf(id))
		} else {
			fmt.Fprintf(&b, "  drain   = %t\n  leaders = %t\n", broker.drained, !broker.demoted)
		}
		b.WriteString("}\n\n")
	}
	return b.String()
}
