package sizing

import (
	"fmt"
	"time"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/planner"
	"ballast/state"
)

// ForTopic is the entry point for `ballast size`. It adds the brokers that can hold the topic to the input, and returns
// the report with a suggested topic block. It fails if the input is invalid.
//
// The calculation always uses in.Retention, which can be an assumed default. retentionToDeclare only goes into the
// suggested block. It is 0 if the user gave no retention, and the block then declares none.
func ForTopic(
	in Input, d *config.Desired, snap *state.Snapshot, t *config.Topic, retentionToDeclare time.Duration,
) (*Report, error) {
	completeInput(&in, d, snap, t)
	r, err := makeReport(in)
	if err != nil {
		return nil, diag.Fail("Cannot size the topic", "%v.", err)
	}
	r.HCL = topicBlock(r, retentionToDeclare)
	return r, nil
}

// completeInput fills in the fields that come from the configuration and the snapshot. Among them are the brokers
// that can hold the topic, with their load.
func completeInput(in *Input, d *config.Desired, snap *state.Snapshot, t *config.Topic) {
	in.Topic = t.Name
	in.RF = t.ReplicationFactor
	in.DiskHeadroom = d.Apply.DiskHeadroom
	byID := map[state.BrokerID]*Broker{}
	eligible := planner.Eligible(d, snap, t)
	in.Brokers = make([]Broker, len(eligible))
	in.Spread = t.Replicas.RackSpread != config.SpreadNone
	for i, e := range eligible {
		in.Brokers[i] = Broker{ID: e.ID, Rack: e.Rack, Site: e.Site, Weight: e.Weight}
		if b := snap.Broker(e.ID); b != nil {
			in.Brokers[i].LogDirs = b.LogDirs
		}
		byID[e.ID] = &in.Brokers[i]
		if e.Rack == "" {
			in.Spread = false // Spreading over racks needs the rack of every broker.
		}
	}
	for i := range snap.Topics {
		live := &snap.Topics[i]
		isSizedTopic := live.Name == t.Name
		if isSizedTopic {
			in.Existing = len(live.Partitions)
		}
		for j := range live.Partitions {
			tallyReplicas(byID, &live.Partitions[j], isSizedTopic)
		}
	}
}

// tallyReplicas adds a partition to the load of its brokers. The report plans the sized topic anew, so its present
// replicas do not count toward a broker's limit on replicas. Only their bytes count, as space that the topic can reuse.
func tallyReplicas(byID map[state.BrokerID]*Broker, p *state.Partition, isSizedTopic bool) {
	for _, id := range p.Target() {
		switch b := byID[id]; {
		case b == nil:
			// The broker cannot hold the topic, so its load does not matter.
		case isSizedTopic:
			b.TopicBytes += p.Size.Bytes
		default:
			b.Replicas++
		}
	}
}

// topicBlock returns the topic in HCL. It declares the retention, unless that is 0.
func topicBlock(r *Report, retention time.Duration) string {
	configs := ""
	if retention > 0 {
		configs = fmt.Sprintf("config = { \"retention.ms\" = %d }\n", retention.Milliseconds())
	}
	const layout = "topic %q {\npartitions = %d\nreplication_factor = %d\nmin_insync_replicas = %d\n%s}\n"
	minISR := max(1, r.RF-1) // With 2 or more replicas, writes with acks=all go on while one replica is down.
	text, _ := hclfile.Format("size.hcl", fmt.Appendf(nil, layout, r.Topic, r.Partitions, r.RF, minISR, configs))
	return string(text)
}
