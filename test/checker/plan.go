package checker

import (
	"slices"

	"ballast/state"
)

// plan is the part of a plan document that the checker reads; docs/schemas/plan.schema.json describes the fields. The
// checker declares its own types, so that it does not depend on package plans.
type plan struct {
	Targets []string
	Changes []change
	Steps   []step
	Values  []struct {
		state.Entity
		AllowDataLoss bool `json:"allow_data_loss"`
		Values        []struct{ Losses []struct{ Topics []string } }
	}
	Brokers []struct {
		ID          state.BrokerID
		Dead        bool
		Cordons     *bool
		KeepsCordon bool `json:"keeps_cordon"`
		LiftsCordon bool `json:"lifts_cordon"`
	}
	LogDirMoves []struct {
		state.TopicPartition
		Broker   state.BrokerID
		From, To string
	} `json:"log_dir_moves"`
	TemporaryMinISRs []struct {
		Topic string
		Value int
	} `json:"min_isr_holds"`
	AcceptedRisks map[string][]acceptedRisk `json:"accepted_risks"`
	Apply         limits
	Estimate      *struct {
		Seconds      int64
		UnknownSizes int `json:"unknown_sizes"`
	}
}

// limits are the settings of the apply block. Rates are in bytes per second.
type limits struct {
	Rate         int64   `json:"throttle_bytes_per_second"`
	GateTimeout  float64 `json:"gate_timeout_seconds"`
	GateSettle   float64 `json:"gate_settle_seconds"`
	StallTimeout float64 `json:"stall_timeout_seconds"`
	ElectEvery   float64 `json:"elections_every_seconds"`
}

type change struct {
	Topic  string
	Action string
	Config []struct {
		Name        string
		After       string
		AfterSource string `json:"after_source"`
	}
	Partitions        *struct{ After int }
	ReplicationFactor struct{ After int } `json:"replication_factor"`
	Hosted            bool
	Assignments       []assignment
	MaxBytes          int64 `json:"max_bytes"`
	AllowRemote       bool  `json:"allow_remote"`
	AllowUnknownSize  bool  `json:"allow_unknown_size"`
	AllowDataLoss     bool  `json:"allow_data_loss"`
}

type assignment struct {
	Partition     int32
	Before, After []state.BrokerID
	Causes        []string
	Interim       []state.BrokerID
	FirstStage    []state.BrokerID `json:"first_stage"`
	LeaderBefore  state.BrokerID   `json:"leader_before"`
}

type step struct {
	Kind    string
	Address string
	Topic   string
	// Config has the configs that the step writes. After is "" if it deletes the override.
	Config []struct{ Name, After string }
	ACLs   []state.ACL
	Moves  []assignment

	// Partitions and ReplicationFactor are set instead of Moves if the cluster places replicas itself.
	Partitions        *struct{ After int32 }
	ReplicationFactor int16 `json:"replication_factor"`
}

// change returns the plan's change of a topic, or the zero value if it has none.
func (p *plan) change(topic string) change {
	for _, c := range p.Changes {
		if c.Topic == topic {
			return c
		}
	}
	return change{}
}

// assignment returns the plan's assignment of a partition, if it has one.
func (p *plan) assignment(tp state.TopicPartition) (assignment, bool) {
	for _, a := range p.change(tp.Topic).Assignments {
		if a.Partition == tp.Partition {
			return a, true
		}
	}
	return assignment{}, false
}

// allowsInheritedLoss reports whether the plan shows that a topic loses records because of a new broker
// default, and has the consent for that.
func (p *plan) allowsInheritedLoss(topic string) bool {
	for _, c := range p.Values {
		for _, v := range c.Values {
			for _, lost := range v.Losses {
				if c.AllowDataLoss && slices.Contains(lost.Topics, topic) {
					return true
				}
			}
		}
	}
	return false
}
