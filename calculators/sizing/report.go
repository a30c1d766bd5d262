package sizing

import (
	"errors"
	"fmt"
	"math"

	"ballast/state"
)

// These constants identify the JSON document.
const (
	format  = "ballast-size"
	version = 1
)

// Broker is a broker that can hold replicas of the topic.
type Broker struct {
	ID state.BrokerID
	// Rack and Site are "" if the broker has none.
	Rack string
	Site string
	// Weight is the broker's share of the load, relative to other brokers.
	Weight int
	// Replicas counts the broker's replicas of other topics.
	Replicas int
	// TopicBytes is how much of this topic the broker already stores.
	TopicBytes int64
	LogDirs    []state.LogDir
}

// Input describes the load of a topic, and the brokers that can carry it. Rates are in bytes per second.
type Input struct {
	// Tool names the program that makes the report. It is only copied to Report.Tool.
	Tool  string
	Topic string
	// Throughput is the rate at which producers write to the whole topic.
	Throughput int64
	// Growth is the factor by which the throughput will grow. It is at least 1.
	Growth float64
	// ProducerRate is the rate that one partition accepts.
	ProducerRate int64
	// ConsumerRate is the rate at which one consumer reads.
	ConsumerRate int64
	// Groups counts the consumer groups that read the whole topic.
	Groups int
	// Consumers counts the members of the largest group. It is 0 if unknown.
	Consumers int
	RF        int
	// Retention is in seconds.
	Retention int64
	// Existing is the present number of partitions.
	Existing int
	// Multiple rounds the number of partitions up: with 6, a need for 20 partitions gives 24. If Multiple is 0,
	// makeReport chooses it from the brokers or racks.
	Multiple int

	Brokers []Broker
	// Spread means that replicas are spread evenly over sites and racks.
	Spread bool

	// MaxReplicas is the most replicas that one broker should have.
	MaxReplicas int
	// Network is the bandwidth of a broker in each direction. It is 0 if unknown.
	Network int64
	// NetworkHeadroom is the percentage of the bandwidth that must stay free.
	NetworkHeadroom int
	// DiskHeadroom is the free space that a disk needs, as a multiple of the topic's data on it. The multiple
	// includes the data itself: with 1.2, a disk needs 120 GB free for 100 GB of data.
	DiskHeadroom float64
}

// Report is the result of `ballast size`. It has the number of partitions, the reasons for it, and the checks
// against the brokers' limits. Its lists are never null in JSON.
type Report struct {
	Format  string `json:"format"`
	Version int    `json:"version"`
	Tool    string `json:"tool"`
	Topic   string `json:"topic"`
	// Demand is the throughput after its growth.
	Demand int64   `json:"throughput_bytes_per_second"`
	Growth float64 `json:"growth"`
	RF     int     `json:"replication_factor"`
	// Brokers counts the brokers that can hold the topic.
	Brokers int    `json:"brokers"`
	Racks   int    `json:"racks"`
	Needs   []Need `json:"needs"`
	// Needed is the highest of the Needs. Partitions is Needed, rounded up to a multiple of Multiple.
	Needed     int        `json:"partitions_needed"`
	Multiple   int        `json:"multiple"`
	MultipleOf MultipleOf `json:"multiple_of"`
	Existing   int        `json:"partitions_before"`
	Partitions int        `json:"partitions"`
	// ConsumersNeeded is how many members a group needs to keep up.
	ConsumersNeeded int     `json:"consumers_needed"`
	Checks          []Check `json:"checks"`
	// Broken counts the checks whose limit is exceeded.
	Broken int `json:"broken"`
	// HCL is a topic block that declares the result.
	HCL string `json:"hcl"`
}

// Need is a reason for a number of partitions.
type Need struct {
	// Code is "producers", "consumers", "members" or "existing".
	Code string `json:"code"`
	// Rate is the bytes per second that one partition carries. It is set for producers and consumers.
	Rate       int64 `json:"rate,omitempty"`
	Partitions int   `json:"partitions"`
}

// MultipleOf says what the number of partitions is a multiple of.
type MultipleOf string

const (
	// OfBrokers lets each broker lead the same number of partitions.
	OfBrokers MultipleOf = "brokers"
	// OfWeights lets each broker lead partitions in proportion to its weight.
	OfWeights MultipleOf = "weights"
	// OfRacks lets each rack lead the same number. It is used if there are too few partitions for the brokers.
	OfRacks MultipleOf = "racks"
	// OfGiven means that Input.Multiple was used.
	OfGiven MultipleOf = "given"
	// OfNothing means that the number was not rounded.
	OfNothing MultipleOf = "nothing"
)

// Check compares a figure with its limit.
type Check struct {
	// Code names the limit, such as "disk". checks.go has all codes.
	Code    string  `json:"code"`
	Unit    Unit    `json:"unit"`
	Verdict Verdict `json:"verdict"`
	// Alive is the figure while all brokers are alive.
	Alive *Measure `json:"all_alive,omitempty"`
	// Dead is the figure after one broker has failed and its replicas have moved to the others.
	Dead *Measure `json:"one_dead,omitempty"`
	// Unchecked says why the check is missing or incomplete, or is "".
	Unchecked string `json:"unchecked,omitempty"`
}

// Unit is what a check counts.
type Unit string

// These are the units of checks.
const (
	Replicas       Unit = "replicas"
	Partitions     Unit = "partitions"
	Brokers        Unit = "brokers"
	Bytes          Unit = "bytes"
	BytesPerSecond Unit = "bytes_per_second"
)

// Verdict is what a check found.
type Verdict string

// These are the verdicts of checks.
const (
	OK Verdict = "ok"
	// Broken means that the limit is exceeded.
	Broken Verdict = "broken"
	// Unchecked means that the limit or the figure is unknown.
	Unchecked Verdict = "unchecked"
)

// Measure is a figure with its limit. If the limit applies to each broker, it is the figure of the
// broker that is worst off.
type Measure struct {
	Value  int64           `json:"value"`
	Limit  int64           `json:"limit"`
	Broker *state.BrokerID `json:"broker,omitempty"`
	// Failed is the broker that is assumed to be dead. It is set only in Check.Dead.
	Failed *state.BrokerID `json:"failed,omitempty"`
}

// These are the highest values that an Input can have. The caller must enforce them.
const (
	MaxPartitions        = 1_000_000
	MaxGrowth            = 1000
	MaxNetworkHeadroom   = 99 // This is a percentage.
	MaxReplicationFactor = math.MaxInt16
)

// maxRate is a petabyte per second. makeReport rejects a higher throughput or bandwidth.
const maxRate = 1e15

// makeReport sizes a topic. It fills all of the report except HCL. It returns an error if there is no broker, if a
// rate is out of range, or if the topic would need more than MaxPartitions before rounding.
func makeReport(in Input) (*Report, error) {
	switch {
	case len(in.Brokers) == 0:
		return nil, errors.New("no broker can hold the topic")
	case in.ProducerRate < 1 || in.ConsumerRate < 1:
		return nil, errors.New("the rates of a partition must be above 0")
	case float64(in.Throughput)*in.Growth > maxRate || in.Network > maxRate:
		return nil, errors.New("a rate must be at most 1PB/s")
	}
	r := &Report{
		Format:   format,
		Version:  version,
		Tool:     in.Tool,
		Topic:    in.Topic,
		Demand:   int64(math.Round(float64(in.Throughput) * in.Growth)),
		Growth:   in.Growth,
		RF:       in.RF,
		Brokers:  len(in.Brokers),
		Racks:    countRacks(in.Brokers),
		Existing: in.Existing,
	}
	r.countPartitions(&in)
	if r.Needed > MaxPartitions {
		return nil, fmt.Errorf("it would take %d partitions, but the limit is %d: check the rates that you passed",
			r.Needed, MaxPartitions)
	}
	r.ConsumersNeeded = consumersNeeded(r.Partitions, r.Demand, in.ConsumerRate)
	r.Checks = checks(&in, r)
	for _, c := range r.Checks {
		if c.Verdict == Broken {
			r.Broken++
		}
	}
	return r, nil
}
