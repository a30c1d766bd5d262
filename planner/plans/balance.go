package plans

import (
	"strings"

	"ballast/state"
)

// Balance describes what a plan does because of the balance block, which asks for an even load on
// the brokers.
type Balance struct {
	// TolerancePercent is how far a broker's load may be from its share, in percent of that share.
	TolerancePercent float64 `json:"tolerance_percent"`
	// Copies counts the replicas that are copied only for balance, and not because a placement rule
	// requires it.
	Copies int `json:"copies"`
	// Bytes is the size of those copies, not counting partitions of unknown size.
	Bytes int64 `json:"bytes"`
	// Measures has each kind of load that the block asks to balance, if the cluster reports that load. It is
	// empty while balancing is paused.
	Measures []MeasureBalance `json:"measures"`
	// PausedFor lists the brokers that balancing waits for. Each of them is either down while it has
	// replicas, or still catching up on its replicas.
	PausedFor []state.BrokerID `json:"paused_for,omitempty"`
}

// MeasureBalance says how evenly one kind of load is spread, before and after the plan.
//
// A broker's share is the load that it should have. Each percentage is the distance of the worst broker from its
// share, in percent of that share, to one decimal place. With a share of 200 GB, both 170 GB and 230 GB give 15.
type MeasureBalance struct {
	Measure       Measure `json:"measure"`
	BeforePercent float64 `json:"before_percent"`
	AfterPercent  float64 `json:"after_percent"`
	// Obstacle says why a broker stays outside of the tolerance. It is a placement.Obstacle, such as "max_copy".
	//
	// It is empty if all brokers are within the tolerance. It is also empty if the distances are too small to justify
	// a plan, although AfterPercent can then exceed the tolerance. For example, a broker with a share of 2.5 replicas
	// is 20% away with 3 replicas, but cannot get any closer.
	Obstacle string `json:"obstacle,omitempty"`
}

// Measure is a kind of load on a broker.
type Measure string

// These are the kinds of load that the balance block can even out.
const (
	DiskUse      Measure = "disk"
	NetworkIn    Measure = "network_in"
	NetworkOut   Measure = "network_out"
	ReplicaCount Measure = "replicas"
	LeaderCount  Measure = "leaders"
)

// Describe returns the measure as messages name it, such as "network in".
func (m Measure) Describe() string { return strings.ReplaceAll(string(m), "_", " ") }
