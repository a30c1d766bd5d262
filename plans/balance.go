package plans

import (
	"strings"

	"ballast/state"
)

// Balance is what a plan does for the balance block.
type Balance struct {
	TolerancePercent float64          `json:"tolerance_percent"`
	Copies           int              `json:"copies"`               // replicas copied beyond those that rules need
	Bytes            int64            `json:"bytes"`                // their bytes, without unknown sizes
	Measures         []MeasureBalance `json:"measures"`             // those that are asked for and known; none if paused
	PausedFor        []state.BrokerID `json:"paused_for,omitempty"` // brokers that are down and have replicas, or are refilling
}

// MeasureBalance is how even one kind of load is. Its percentages are the largest distance of
// any broker from its share, to one decimal place.
type MeasureBalance struct {
	Measure       Measure `json:"measure"`
	BeforePercent float64 `json:"before_percent"`
	AfterPercent  float64 `json:"after_percent"`
	// Obstacle says why some broker stays beyond the tolerance, such as "max_copy". It is empty
	// if none does, or if the difference is too small to matter.
	Obstacle string `json:"obstacle,omitempty"`
}

// Measure is a kind of load on a broker.
type Measure string

// The measures.
const (
	DiskUse      Measure = "disk"
	NetworkIn    Measure = "network_in"
	NetworkOut   Measure = "network_out"
	ReplicaCount Measure = "replicas"
	LeaderCount  Measure = "leaders"
)

// Words returns the measure as messages name it, such as "network in".
func (m Measure) Words() string { return strings.ReplaceAll(string(m), "_", " ") }
