package clustertest_test

import (
	"context"
	"testing"

	"ballast/state"
	"ballast/state/kafka"
)

// harness is a running cluster, and the operations that the suite can run on it. The cluster has
// the brokers 1 to 6 in racks r1 (1, 2), r2 (3, 4) and r3 (5, 6), and Kafka's default configs. The
// suite ignores topics that it did not create.
type harness struct {
	Cluster   *kafka.Client
	Bootstrap []string
	// ClusterID is the id that the cluster was started with.
	ClusterID string

	// Fill appends at least that many bytes to a partition and returns when
	// its in-sync replicas have them.
	Fill func(ctx context.Context, topic string, partition int32, bytes int64) error

	// Kill ends a broker as a power cut would; Restart brings it back with
	// what it had on its disks.
	Kill    func(id state.BrokerID) error
	Restart func(id state.BrokerID) error

	// ZooKeeper is true if the cluster runs without KRaft, and Before4 if its Kafka is older than
	// 4.0. Such clusters validate fewer requests and return different codes for some errors.
	ZooKeeper, Before4 bool

	// Before37 is true if the cluster does not cap min.insync.replicas at the number of replicas.
	Before37 bool

	// Before44 is true if the cluster accepts replicas on cordoned brokers, or has no cordons.
	Before44 bool

	// Speed is how many times as fast as real time the cluster's clock runs. 0 counts as 1.
	Speed float64
}

// subjects lists the checks of the suite.
var subjects = []struct {
	name string
	test func(*suite)
}{
	{"brokers have ids, racks and log dirs", brokers},
	{"a topic is created, grown and deleted", topics},
	{"a refused topic change says why", topicErrors},
	{"a topic's configs are set, read and reset", topicConfigs},
	{"a refused config change says why", configErrors},
	{"throttle rates belong to a broker or to all", throttleRates},
	{"sizes and offsets grow with the data", sizes},
	{"a move runs to its end", moves},
	{"a move that copies nothing ends at once", instantMoves},
	{"a throttled move can be watched and cancelled", cancel},
	{"a throttle bounds the rate of a move", throttledRate},
	{"acks=all needs enough replicas in sync", minISR},
	{"a refused move says why", moveErrors},
	{"a cordoned broker is shown, and refused in replica lists", cordon},
	{"the preferred leader is elected", elections},
	{"a leader is elected during a move", electionInFlight},
	{"a running move is reordered, and its leader elected", reorderInFlight},
	{"a running move is cancelled and replaced", replaceInFlight},
	{"the voters of the metadata quorum are listed", quorum},
	{"a SCRAM credential shows its iterations, and changes once per request", credentials},
	{"a group's configs are validated, set, listed and reset", groupConfigs},
	{"a broker dies and comes back", deaths},
}

// run checks that a cluster behaves as Kafka does.
func run(t *testing.T, h harness) {
	if h.Speed == 0 {
		h.Speed = 1
	}
	for _, subject := range subjects {
		t.Run(subject.name, func(t *testing.T) { subject.test(&suite{T: t, harness: h, ctx: t.Context()}) })
	}
}
