package planner

import (
	"fmt"
	"slices"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// riskRules are the checks of each changed topic. To add one, write a function here that
// calls add, and add it to the list.
var riskRules = []func(c *clusterModel, t *topicModel, add addRisk){
	riskSpecialTopic,
	riskNewPartitions,
	riskMinISR,
	riskDataLoss,
	riskMessageSize,
	riskRedundancy,
	riskShortPins,
	riskRackDiversity,
	riskMayNotComplete,
	riskNoSource,
	riskTopicDeleted,
}

// addRisk adds a risk to the change that a rule checks.
type addRisk func(code, format string, args ...any)

// risksOf returns what a reviewer should know about a topic's change.
func risksOf(c *clusterModel, t *topicModel) (out []plans.Risk) {
	for _, rule := range riskRules {
		rule(c, t, func(code, format string, args ...any) {
			out = append(out, plans.Risk{Code: code, Severity: diag.SeverityWarning, Message: fmt.Sprintf(format, args...)})
		})
	}
	return out
}

// riskNewPartitions warns of what new partitions mean for consumers. Those that start at the
// end see a new partition late and skip what it has by then. If records have keys, these move
// to other partitions: producers choose one by hash(key) modulo the number of partitions.
func riskNewPartitions(c *clusterModel, t *topicModel, add addRisk) {
	n := t.change.Partitions
	if t.change.Action != plans.Update || n == nil || t.want == nil {
		return
	}
	const latest = "Consumers with auto.offset.reset=latest skip records that are written before they see the new partitions, " +
		"which takes up to 5 minutes (metadata.max.age.ms)."
	compacted := state.Compacts(c.configs.valueOrDefault(t.configs, state.CleanupPolicy))
	if !t.want.Keyed && !compacted {
		add("new_partitions", "New partitions can lose their first records for some consumers. %s", latest)
		return
	}
	more := ""
	if compacted {
		more = " The topic is compacted, so the old partitions also keep the last value of each of these keys."
	}
	add("keys_remapped",
		"With %d instead of %d partitions, existing keys map to different partitions. "+
			"Per-key ordering breaks at the change, and stateful consumers may lose track of keys.%s %s",
		n.After, n.Before, more, latest)
}

// riskMinISR warns of a lower min.insync.replicas.
func riskMinISR(c *clusterModel, t *topicModel, add addRisk) {
	if t.change.Action == plans.Delete || !t.hasSettings() {
		return
	}
	after := c.configs.minISR(t.configs)
	if was := c.configs.minISR(orEmpty(t.live).Config); after < was && after > 0 {
		add("min_isr_lowered",
			"min.insync.replicas is lowered from %d to %d: Kafka then confirms writes with acks=all even if fewer replicas have them.",
			was, after)
	}
}

// riskDataLoss warns of the records that a change deletes.
func riskDataLoss(c *clusterModel, t *topicModel, add addRisk) {
	for i := range t.change.Config {
		k := &t.change.Config[i]
		if !k.LosesData() {
			continue
		}
		consent := ""
		if !t.change.AllowDataLoss {
			consent = " apply refuses this until the topic's block has allow_data_loss = true."
		}
		effective := plans.NewConfigTransition(t.live, t.change.Config, c.configs.inheritance).Describe(k.Name)
		add(lossCode(k), "Deletes %s: %s.%s", k.DataLoss, effective.Words(), consent)
	}
}

// riskMessageSize warns if Kafka will refuse batches that it accepts now.
func riskMessageSize(_ *clusterModel, t *topicModel, add addRisk) {
	k := t.change.Changed("max.message.bytes")
	if k == nil || t.change.Action != plans.Update {
		return
	}
	if before, after := k.Values(); plans.Limit(after) < plans.Limit(before) {
		add("max_message_bytes_lowered", "max.message.bytes is lowered from %s to %s: Kafka will refuse larger batches.", before, after)
	}
}

// riskRedundancy warns of a lower replication factor.
func riskRedundancy(_ *clusterModel, t *topicModel, add addRisk) {
	rf := t.change.ReplicationFactor
	if t.change.Action != plans.Update || rf == nil || rf.After >= rf.Before {
		return
	}
	more := ""
	if rf.After == 1 {
		more = " If a broker is lost, all of its partitions are lost, too."
	}
	add("redundancy_lowered", "The replication factor is lowered from %d to %d.%s", rf.Before, rf.After, more)
}

// riskShortPins warns of pins that remove replicas. riskRedundancy covers a change of the whole topic.
func riskShortPins(_ *clusterModel, t *topicModel, add addRisk) {
	shrinks := func(a *plans.Assignment) bool {
		return len(a.After) < len(a.Before) && slices.Contains(a.Reasons, plans.ReasonPin)
	}
	if which := countPartitions(t, shrinks); which != "" && t.change.ReplicationFactor == nil {
		add("redundancy_lowered", "%s will be pinned to fewer replicas than now.", which)
	}
}

// countPartitions counts the existing partitions of a change for which a condition holds, for
// a message: "3 partitions (the first is orders-2)". It returns "" for zero.
func countPartitions(t *topicModel, holds func(a *plans.Assignment) bool) string {
	n := 0
	first := ""
	for i := range t.change.Assignments {
		if a := &t.change.Assignments[i]; len(a.Before) > 0 && holds(a) {
			n++
			if n == 1 {
				first = partitionName(t.name, a.Partition)
			}
		}
	}
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("%s (the first is %s)", phrase.Count(n, "partition"), first)
}

// riskRackDiversity warns of partitions that span fewer racks than now, except if
// each replica has its own rack.
func riskRackDiversity(c *clusterModel, t *topicModel, add addRisk) {
	racks := func(list []state.BrokerID) int {
		seen := map[string]bool{}
		for _, b := range list {
			seen[c.broker(b).Rack] = true
		}
		delete(seen, "")
		return len(seen)
	}
	losesRack := func(a *plans.Assignment) bool { return racks(a.After) < min(racks(a.Before), len(a.After)) }
	if which := countPartitions(t, losesRack); which != "" {
		add("rack_diversity_lowered", "%s will span fewer racks than now, so a rack failure takes more replicas down.", which)
	}
}

// riskMayNotComplete warns of moves that keep a replica that is down or out of
// sync. Before Kafka 4.3 they hang; since then they can end with fewer live copies.
func riskMayNotComplete(c *clusterModel, t *topicModel, add addRisk) {
	broker := state.NoLeader
	which := countPartitions(t, func(a *plans.Assignment) bool {
		if state.SameSet(a.Before, a.After) {
			return false
		}
		p := &t.live.Partitions[a.Partition]
		lagging := slices.IndexFunc(a.After, func(b state.BrokerID) bool {
			isKept := slices.Contains(a.Before, b) && !slices.Contains(p.Adding, b)
			inSync := c.broker(b).Alive && slices.Contains(p.ISR, b)
			return isKept && !inSync
		})
		if lagging >= 0 && broker == state.NoLeader {
			broker = a.After[lagging]
		}
		return lagging >= 0
	})
	if which != "" {
		add("may_not_complete",
			"%s will keep a replica on broker %d that is dead or out of sync. The move may not finish until that replica is in sync.",
			which, broker)
	}
}

// riskNoSource warns of partitions without a live leader, since Kafka copies from
// the leader.
func riskNoSource(c *clusterModel, t *topicModel, add addRisk) {
	which := countPartitions(t, func(a *plans.Assignment) bool {
		return a.Copies() > 0 && !c.broker(a.LeaderBefore).Alive
	})
	if which != "" {
		add("no_leader",
			"%s without a live leader cannot be copied. The move waits until an in-sync replica is back. "+
				"Moving does not rescue data that is only on brokers that are down.", which)
	}
}

// riskTopicDeleted warns of the data that is deleted with a topic.
func riskTopicDeleted(_ *clusterModel, t *topicModel, add addRisk) {
	if t.change.Action != plans.Delete {
		return
	}
	if !t.live.Size().Known && (t.change.AllowUnknownSize || !t.live.HasNoRecords()) {
		add("topic_deleted", "Deletes all records. The cluster offers no sizes, so their amount is unknown.")
		return
	}
	more := ""
	if slices.ContainsFunc(t.live.Partitions, func(p state.Partition) bool { return p.InFlight() }) {
		more = " One of its partitions is being moved."
	}
	if t.absent.MaxBytes > t.live.Size().Bytes {
		more += fmt.Sprintf(" max_bytes allows up to %s.", phrase.Bytes(t.absent.MaxBytes))
	}
	add("topic_deleted", "Deletes all records (%s).%s", phrase.Bytes(t.live.Size().Bytes), more)
}

// lossCode returns the code of the risk that a change with data loss has.
func lossCode(c *plans.ConfigChange) string {
	before, after := c.Values()
	switch {
	case c.Name == state.RemoteStorage:
		return "tiered_storage_deleted"
	case c.Name == state.UncleanElection:
		return "unclean_election_of_offline"
	case c.Name != state.CleanupPolicy:
		return "retention_lowered"
	case state.Compacts(after) && !state.Compacts(before):
		return "cleanup_policy_compact"
	}
	return "cleanup_policy_delete"
}
