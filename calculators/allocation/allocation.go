package allocation

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/state"
)

// Request describes the topic whose placements Make compares.
type Request struct {
	// Tool is the name and version of the program, for the document.
	Tool string
	// Desired supplies what is declared about brokers, classes and sites.
	Desired  *config.Desired
	Snapshot *state.Snapshot
	// Topic has the name and the placement rules. Its Partitions is the total, including those that
	// exist. Its ReplicationFactor is used only for a new topic.
	Topic     config.Topic
	Allocator Allocator
	// Start is where the classic allocator starts in its list of brokers. If it is nil, a new topic starts at
	// index 0, and an existing topic starts at the index of partition 0's preferred leader.
	Start *int
	// Shift decides how far from a partition's leader the classic allocator puts the second replica, in its list of
	// brokers. Nil means the same as the start index.
	Shift *int
	// Seed initializes the random numbers of the striped allocator.
	Seed int64
	// Draws is how many random placements by Kafka to summarize.
	Draws int
}

// existingTopic returns the topic, or nil if it is new.
func (r *Request) existingTopic() *state.Topic { return r.Snapshot.Topic(r.Topic.Name) }

// replicas has the replicas of each partition of a topic, the preferred leader first.
type replicas [][]state.BrokerID

// replicasOf returns the replicas that a topic will have when its moves in flight have ended.
func replicasOf(t *state.Topic) replicas {
	out := make(replicas, len(t.Partitions))
	for i := range t.Partitions {
		out[i] = t.Partitions[i].Target()
	}
	return out
}

// Make compares Kafka's placement with ballast's. If one side has no placement, the
// document says why.
func Make(r Request) *Document {
	d := &Document{
		Format:      format,
		Version:     version,
		Tool:        r.Tool,
		ClusterID:   r.Snapshot.ClusterID,
		Topic:       r.Topic.Name,
		Partitions:  r.Topic.Partitions,
		RF:          r.Topic.ReplicationFactor,
		Allocator:   r.Allocator,
		Rows:        []Row{},
		Diagnostics: []diag.Diagnostic{},
	}
	var existing replicas
	if live := r.existingTopic(); live != nil {
		existing = replicasOf(live)
		d.Existing = len(live.Partitions)
		// Kafka gives new partitions as many replicas as partition 0 has now, even in the middle of a move.
		d.RF = len(live.Partitions[0].Replicas)
	}
	topic := topicToPlace(r.Topic, existing)
	desired := desiredWithOnly(topic, *r.Desired)
	d.Brokers = brokers(&r, planner.Eligible(&desired, r.Snapshot, &topic))

	ballast, planErrors := placeByBallast(&r, &desired, existing)
	d.Diagnostics = append(d.Diagnostics, planErrors...)
	kafka, refusal := placeByKafka(&r, d, existing)
	if refusal != nil {
		d.Refused = refusal.Error()
	}
	for p := d.Existing; p < d.Partitions; p++ {
		row := Row{Partition: int32(p), Kafka: []state.BrokerID{}, Ballast: []state.BrokerID{}}
		if p < len(kafka) {
			row.Kafka = kafka[p]
		}
		if p < len(ballast) {
			row.Ballast = ballast[p]
		}
		d.Rows = append(d.Rows, row)
	}
	withKafka := loadsOf(kafka)
	withBallast := loadsOf(ballast)
	for i := range d.Brokers {
		b := &d.Brokers[i]
		b.Kafka = withKafka[b.ID]
		b.Ballast = withBallast[b.ID]
	}
	if d.Refused == "" {
		d.Kafka = figures(&r, d, kafka)
	}
	if len(planErrors) == 0 {
		d.Ballast = figures(&r, d, ballast)
	}
	d.Notes = notes(&r, d, existing, ballast)
	return d
}

// topicToPlace returns a declaration of the topic without the configs that t declares. It keeps the placement rules,
// which can move existing partitions too.
func topicToPlace(t config.Topic, existing replicas) config.Topic {
	if existing == nil { // The topic is new.
		t.Config = map[string]string{state.MinISRConfig: "1"} // Any valid min ISR gives the same placement.
		return t
	}
	// The topic keeps its live replication factor and configs, because it declares none.
	t.ReplicationFactor = 0
	t.Config = map[string]string{}
	t.IgnoreConfig = []string{"*"}
	return t
}

// desiredWithOnly returns a copy of a configuration in which t is the only topic. The copy keeps the brokers, classes
// and sites, which placement needs. It drops the declarations that could add other changes or errors to a plan.
func desiredWithOnly(t config.Topic, desired config.Desired) config.Desired {
	desired.Topics = []config.Topic{t}
	desired.Cluster.Hosted = false // The comparison shows ballast's placement even for a hosted cluster.
	desired.Absent = nil
	desired.Policies = nil
	desired.Principals, desired.AbsentPrincipals, desired.Values = nil, nil, nil
	desired.Broken = nil // These are the topics whose declarations have errors. A plan would not change them.
	desired.Balance = nil
	desired.Unmanaged = config.Unmanaged{}
	return desired
}

// placeByBallast makes a plan for desired, and returns the replicas that the requested topic has after that plan. If
// the plan has errors or does not place the topic, placeByBallast returns the existing replicas and the errors.
func placeByBallast(r *Request, desired *config.Desired, existing replicas) (replicas, []diag.Diagnostic) {
	p := planner.Make(desired, r.Snapshot, planner.Options{Tool: r.Tool})
	var planErrors []diag.Diagnostic
	for _, diagnostic := range p.Diagnostics {
		if diagnostic.Severity == diag.SeverityError {
			planErrors = append(planErrors, diagnostic)
		}
	}
	if len(planErrors) > 0 {
		return existing, planErrors
	}
	change := p.ChangeOf(r.Topic.Name)
	if change == nil {
		return existing, []diag.Diagnostic{{
			Severity: diag.SeverityError,
			Code:     "not_planned",
			Topic:    r.Topic.Name,
			Summary:  fmt.Sprintf("ballast does not place topic %q", r.Topic.Name),
			Detail:   "It is the topic of the journal, or one that no plan changes.",
		}}
	}
	out := make(replicas, r.Topic.Partitions)
	copy(out, existing)
	for _, a := range change.Assignments {
		out[a.Partition] = a.After
	}
	return out, nil
}

// brokers returns the registered brokers with what is declared about them.
func brokers(r *Request, eligible []planner.EligibleBroker) []Broker {
	out := []Broker{}
	for _, b := range r.Snapshot.Brokers {
		declared := r.Desired.DeclaredBroker(b.ID)
		out = append(out, Broker{
			ID:       b.ID,
			Rack:     cmp.Or(b.Rack, declared.Rack),
			Alive:    b.Alive,
			Drain:    declared.Drain,
			Eligible: slices.ContainsFunc(eligible, func(e planner.EligibleBroker) bool { return e.ID == b.ID }),
			Weight:   max(1, declared.Weight),
		})
	}
	return out
}
