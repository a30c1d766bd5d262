package allocation

import (
	"ballast/config/diag"
	"ballast/state"
)

// These constants identify the JSON document.
const (
	format  = "ballast-allocation"
	version = 1
)

// Allocator is one of Kafka's two allocators.
type Allocator string

const (
	// Classic is the allocator of clusters with ZooKeeper (AdminUtils.assignReplicasToBrokers). Up to Kafka
	// 4.0, kafka-reassign-partitions --generate also uses it.
	Classic Allocator = "classic"
	// Striped is the allocator of KRaft clusters (StripedReplicaPlacer).
	Striped Allocator = "striped"
)

// Document is the result of `ballast allocate`. It compares Kafka's and ballast's placement of the same new
// partitions. Its lists are never null in JSON.
type Document struct {
	Format    string `json:"format"`
	Version   int    `json:"version"`
	Tool      string `json:"tool"`
	ClusterID string `json:"cluster_id,omitempty"`
	Topic     string `json:"topic"`
	// Existing is the current number of partitions, which is 0 for a new topic. Partitions is the new total.
	Existing   int `json:"partitions_before"`
	Partitions int `json:"partitions"`
	// RF is the replication factor that Kafka gives the new partitions.
	RF int `json:"replication_factor"`

	Allocator Allocator `json:"allocator"`
	// Start and Shift are set for the classic allocator, and Seed for the striped one. They stand for Kafka's random
	// choices; see the fields of Request.
	Start *int   `json:"start_index,omitempty"`
	Shift *int   `json:"shift,omitempty"`
	Seed  *int64 `json:"seed,omitempty"`
	// Refused says why Kafka would refuse the request, or is "".
	Refused string `json:"kafka_refuses,omitempty"`

	Rows    []Row    `json:"assignments"`
	Brokers []Broker `json:"brokers"`
	// Kafka is nil if Kafka would refuse the request.
	Kafka *Figures `json:"kafka,omitempty"`
	// Ballast is nil if no placement meets the topic's rules.
	Ballast *Figures `json:"ballast,omitempty"`
	// Draws is nil if none were requested, if Kafka would refuse, or if its placement is not random.
	Draws *Draws   `json:"draws,omitempty"`
	Notes []string `json:"notes"`
	// Diagnostics are the errors that keep ballast from placing the topic.
	Diagnostics []diag.Diagnostic `json:"diagnostics"`
}

// Row has both placements of one new partition. Each list begins with the preferred leader. A list is empty if
// that side has no placement.
type Row struct {
	Partition int32            `json:"partition"`
	Kafka     []state.BrokerID `json:"kafka"`
	Ballast   []state.BrokerID `json:"ballast"`
}

// Load counts the topic's replicas and preferred leaders on one broker.
type Load struct {
	Replicas int `json:"replicas"`
	Leaders  int `json:"leaders"`
}

// Broker is a registered broker with its load under each placement. The loads include the partitions that
// already exist.
type Broker struct {
	ID    state.BrokerID `json:"id"`
	Rack  string         `json:"rack,omitempty"`
	Alive bool           `json:"alive"`
	Drain bool           `json:"drain,omitempty"`
	// Eligible means that ballast's rules allow the topic on this broker.
	Eligible bool `json:"eligible"`
	Weight   int  `json:"weight"`
	Kafka    Load `json:"kafka"`
	Ballast  Load `json:"ballast"`
}

// Span is the lowest and the highest value of a count, such as the replicas per eligible broker.
type Span struct {
	Least int `json:"least"`
	Most  int `json:"most"`
}

// Figures say how even a placement is. All except UnevenRacks include the existing partitions.
type Figures struct {
	Replicas Span `json:"replicas_per_broker"`
	Leaders  Span `json:"leaders_per_broker"`
	// AboveShare is the most replicas that any broker has beyond its share by weight. For example, 4 equal brokers
	// share 10 replicas at 2.5 each. If the fullest has 4, AboveShare is 1.5.
	AboveShare float64 `json:"replicas_above_share"`
	// Unused counts the eligible brokers without a replica.
	Unused int `json:"brokers_unused"`
	// UnevenRacks counts the new partitions that are not spread evenly over the racks. It is nil if
	// a rack is unknown.
	UnevenRacks *int `json:"partitions_uneven_over_racks,omitempty"`
	// Dead and Draining count the replicas on dead and on draining brokers.
	Dead     int `json:"replicas_on_dead_brokers"`
	Draining int `json:"replicas_on_draining_brokers"`
	// Outside counts the replicas on live brokers that are neither eligible nor draining.
	Outside int `json:"replicas_outside_the_rules"`
	// AllReplicas and AllLeaders are like Replicas and Leaders, but include the other topics. They
	// are nil if the cluster has no other topic.
	AllReplicas *Span `json:"replicas_per_broker_all_topics,omitempty"`
	AllLeaders  *Span `json:"leaders_per_broker_all_topics,omitempty"`
}

// Draws summarizes many random placements by Kafka's allocator.
type Draws struct {
	Count int `json:"count"`
	// MostReplicas is the range, over all draws, of the number of replicas on the fullest broker. For example, 4 to 6
	// means 4 in the best draw and 6 in the worst. MostLeaders is the same for leaders.
	MostReplicas Span `json:"most_replicas_per_broker"`
	MostLeaders  Span `json:"most_leaders_per_broker"`
	// EvenLeaders counts the draws in which the brokers' numbers of leaders differ by at most one.
	EvenLeaders int `json:"even_leaders"`
}
