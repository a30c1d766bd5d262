package sizing

import (
	"errors"
	"fmt"
	"math"

	"ballast/state"
)

// The format and version of the document.
const (
	Format  = "ballast-size"
	Version = 1
)

// Broker can hold replicas of the topic.
type Broker struct {
	ID       state.BrokerID
	Rack     string // "" if it has none
	Site     string // "" if it has none
	Weight   int    // relative to other brokers
	Replicas int    // the replicas of other topics
	Held     int64  // bytes of this topic
	LogDirs  []state.LogDir
}

// Input is what the topic needs and which brokers there are. Rates are in bytes per
// second.
type Input struct {
	Tool         string
	Topic        string
	Throughput   int64   // bytes per second that producers write
	Growth       float64 // factor by which the throughput will grow, at least 1
	ProducerRate int64   // bytes per second that one partition accepts
	ConsumerRate int64   // bytes per second that one consumer reads from a partition
	Groups       int     // consumer groups that read everything
	Consumers    int     // members of the largest group; 0 if unknown
	RF           int
	Retention    int64 // seconds
	Existing     int   // present partitions
	Multiple     int   // round up to a multiple of this; 0: of brokers or racks

	Brokers []Broker
	Spread  bool // replicas are spread evenly over sites and racks

	MaxReplicas     int     // limit per broker
	Network         int64   // bandwidth of a broker in each direction; 0 if unknown
	NetworkHeadroom int     // percent of it that must stay free
	DiskHeadroom    float64 // free space needed, as a multiple of what arrives
}

// Report is the document: the number of partitions, why, and the limits. Lists
// are never null.
type Report struct {
	Format     string  `json:"format"`  // "ballast-size"
	Version    int     `json:"version"` // 1
	Tool       string  `json:"tool"`
	Topic      string  `json:"topic"`
	Demand     int64   `json:"throughput_bytes_per_second"` // growth included
	Growth     float64 `json:"growth"`
	RF         int     `json:"replication_factor"`
	Brokers    int     `json:"brokers"` // the number of brokers that can have the topic
	Racks      int     `json:"racks"`
	Needs      []Need  `json:"needs"`
	Needed     int     `json:"partitions_needed"`
	Multiple   int     `json:"multiple"`
	MultipleOf Of      `json:"multiple_of"`
	Existing   int     `json:"partitions_before"`
	Partitions int     `json:"partitions"`
	Consumers  int     `json:"consumers_needed"` // members that a group needs to keep up
	Checks     []Check `json:"checks"`
	Broken     int     `json:"broken"` // number of checks with verdict broken
	HCL        string  `json:"hcl"`    // the topic's block
}

// Need is a reason for a number of partitions.
type Need struct {
	Code       string `json:"code"`           // producers, consumers, members, existing
	Rate       int64  `json:"rate,omitempty"` // bytes per second of one partition
	Partitions int    `json:"partitions"`
}

// Of says what the number of partitions is a multiple of.
type Of string

// The kinds of multiples.
const (
	OfBrokers Of = "brokers" // each leads the same number
	OfWeights Of = "weights" // each leads according to its weight
	OfRacks   Of = "racks"   // fewer partitions than brokers: each rack leads the same number
	OfGiven   Of = "given"
	OfNothing Of = "nothing"
)

// Check compares a figure with its limit: with all brokers alive, and with one dead
// whose replicas moved to the others.
type Check struct {
	Code      string   `json:"code"` // see checks.go
	Unit      Unit     `json:"unit"`
	Verdict   Verdict  `json:"verdict"`
	Alive     *Measure `json:"all_alive,omitempty"`
	Dead      *Measure `json:"one_dead,omitempty"`
	Unchecked string   `json:"unchecked,omitempty"` // why
}

// Unit is what a check counts.
type Unit string

// The units.
const (
	Replicas       Unit = "replicas"
	Partitions     Unit = "partitions"
	Brokers        Unit = "brokers"
	Bytes          Unit = "bytes"
	BytesPerSecond Unit = "bytes_per_second"
)

// Verdict is what a check found.
type Verdict string

// The verdicts.
const (
	OK        Verdict = "ok"
	Broken    Verdict = "broken"
	Unchecked Verdict = "unchecked" // the limit or the figure is unknown
)

// Measure is the figure of the worst broker, and its limit.
type Measure struct {
	Value  int64           `json:"value"`
	Limit  int64           `json:"limit"`
	Broker *state.BrokerID `json:"broker,omitempty"`
	Failed *state.BrokerID `json:"failed,omitempty"` // the dead broker
}

// Limits of an Input. Higher values are mistakes.
const (
	MaxPartitions        = 1_000_000
	MaxGrowth            = 1000
	MaxHeadroom          = 99 // percent
	MaxReplicationFactor = math.MaxInt16
)

// maxRate is a petabyte per second.
const maxRate = 1e15

// Make sizes a topic. It expects values within the limits above. It returns an error if there is
// no broker, if a rate is out of range, or if the topic would need more than MaxPartitions.
func Make(in Input) (*Report, error) {
	switch {
	case len(in.Brokers) == 0:
		return nil, errors.New("no broker can hold the topic")
	case in.ProducerRate < 1 || in.ConsumerRate < 1:
		return nil, errors.New("the rates of a partition must be above 0")
	case float64(in.Throughput)*in.Growth > maxRate || in.Network > maxRate:
		return nil, errors.New("a rate must be at most 1PB/s")
	}
	r := &Report{
		Format:   Format,
		Version:  Version,
		Tool:     in.Tool,
		Topic:    in.Topic,
		Demand:   int64(math.Ceil(float64(in.Throughput) * in.Growth)),
		Growth:   in.Growth,
		RF:       in.RF,
		Brokers:  len(in.Brokers),
		Racks:    countRacks(in.Brokers),
		Existing: in.Existing,
	}
	r.countPartitions(&in)
	if r.Needed > MaxPartitions {
		return nil, fmt.Errorf("it would take %d partitions, but the limit is %d: look at the rates", r.Needed, MaxPartitions)
	}
	r.Consumers = consumersNeeded(r.Partitions, r.Demand, in.ConsumerRate)
	r.Checks = checks(&in, r)
	for _, c := range r.Checks {
		if c.Verdict == Broken {
			r.Broken++
		}
	}
	return r, nil
}
