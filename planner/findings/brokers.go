package findings

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/specialtopics"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file names failed brokers and log dirs, the data that is lost with them, and brokers with too much or too
// little work.

// Codes of the findings about brokers that other packages refer to.
const (
	BrokerDown       = "broker_down"
	BrokerEmpty      = "broker_empty"
	BrokerNotRebuilt = "broker_not_rebuilt"
	LogDirFailed     = "log_dir_failed"
)

// brokersDown names the brokers that should run and do not. That includes brokers that are no longer registered,
// but still appear in replica lists.
func brokersDown(c *cluster) (found []Finding) {
	down := map[state.BrokerID][]state.TopicPartition{} // The values are the partitions with a replica on the broker.
	for _, b := range c.snapshot.Brokers {
		if !b.Alive {
			down[b.ID] = nil // The broker needs an entry even if it has no replicas.
		}
	}
	for tp, p := range c.snapshot.Partitions {
		for _, id := range p.Target() {
			// In a plan, a negative id stands for a broker that the cluster will choose.
			if !c.alive.Get(id) && id >= 0 {
				down[id] = append(down[id], tp)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(down)) {
		block := c.config.DeclaredBroker(id)
		isDrained := block.Drain && len(down[id]) == 0
		if block.Dead || isDrained {
			continue
		}
		detail, remedies := adviceForDownBroker(c, id, down[id])
		found = append(found, Finding{
			Code:       BrokerDown,
			Address:    plans.BrokerAddress(id),
			Source:     block.Source,
			Summary:    fmt.Sprintf("Broker %d is down", id),
			Detail:     detail,
			Remedies:   remedies,
			Partitions: down[id],
			subject:    fmt.Sprint(id),
		})
	}
	return found
}

// spareBrokerAdvice returns a sentence if a lost replica of one of the partitions has no live broker to go to.
func spareBrokerAdvice(c *cluster, partitions []state.TopicPartition) string {
	live := len(c.snapshot.LiveBrokers())
	needsMore := func(tp state.TopicPartition) bool { return len(c.snapshot.Partition(tp).Target()) > live }
	return sentenceIf(slices.ContainsFunc(partitions, needsMore),
		"Too few brokers are left to rebuild all replicas: add a broker before a rebuild.")
}

func adviceForDownBroker(c *cluster, id state.BrokerID, partitions []state.TopicPartition) (string, []diag.Remedy) {
	effect := fmt.Sprintf("It has replicas of %s.", phrase.Count(len(partitions), "partition"))
	if c.config.Cluster.Hosted {
		return effect, nil
	}
	if len(partitions) == 0 {
		effect = "It gets no new replicas."
	}
	advice := "Start it."
	if latest := c.withLatestRecordsOn(id, partitions); len(latest) > 0 {
		advice = fmt.Sprintf("Try to start it first, because no live broker has a complete copy of %s. "+
			"ballast can rebuild only partitions that still have a complete copy.", phrase.List("%s", latest))
	}
	detail := joinSentences(effect, advice, spareBrokerAdvice(c, partitions))
	return detail, []diag.Remedy{plans.ReplaceLostBrokers(id, c.snapshot)}
}

// withLatestRecordsOn returns the offline partitions whose latest records are on the given broker. A broker has
// these records if it is in the last ISR or in the ELR (eligible leader replicas, KIP-966). If the ISR and the ELR are
// both empty, any broker may have them.
func (c *cluster) withLatestRecordsOn(id state.BrokerID, partitions []state.TopicPartition) []state.TopicPartition {
	return lists.Filter(partitions, func(tp state.TopicPartition) bool {
		p := c.snapshot.Partition(tp)
		if p.Leader != state.NoLeader {
			return false
		}
		eligible := slices.Concat(p.ISR, p.ELR)
		return len(eligible) == 0 || slices.Contains(eligible, id)
	})
}

// EmptyBrokers returns a finding for each broker that is down and has no replicas, as after a drain. It leaves
// out brokers that are declared dead, and returns nil if the configuration turns the finding off.
func EmptyBrokers(d *config.Desired, s *state.Snapshot) (found []Finding) {
	loads := s.Loads()
	for _, b := range s.Brokers {
		if b.Alive || loads[b.ID].Replicas > 0 {
			continue
		}
		if d.DeclaredBroker(b.ID).Dead || d.IgnoredWarnings.Has(BrokerEmpty, "") {
			continue
		}
		detail := "If it is gone for good, unregister it"
		if s.IsVoter(b.ID) {
			detail = "It votes in the KRaft quorum. If it is gone for good, " + replaceVote + ". Then unregister it"
		}
		found = append(found, Finding{
			Code:    BrokerEmpty,
			Address: plans.BrokerAddress(b.ID),
			Summary: fmt.Sprintf("Broker %d is down, and has no replicas", b.ID),
			Detail:  detail + fmt.Sprintf(": kafka-cluster unregister --bootstrap-server HOST:PORT --id %d", b.ID),
		})
	}
	return found
}

// failedLogDirs names the offline log dirs of live brokers.
func failedLogDirs(c *cluster) (found []Finding) {
	for _, b := range c.snapshot.Brokers {
		for _, dir := range b.LogDirs {
			if dir.Offline && b.Alive {
				found = append(found, failedLogDir(c, b.ID, dir.Path))
			}
		}
	}
	return found
}

func failedLogDir(c *cluster, id state.BrokerID, path string) Finding {
	offline := c.partitionsWhere(func(p *state.Partition) bool { return slices.Contains(p.Offline, id) })
	block := c.config.DeclaredBroker(id).LogDirs.At(path)
	detail := fmt.Sprintf("These partitions have an offline replica on the broker: %s. ", phrase.List("%s", offline))
	var remedies []diag.Remedy
	switch {
	case len(offline) == 0:
		detail = "No replica remains in this log dir. Replace the disk or remove it from log.dirs, and restart the broker."
	case block.Empties():
		detail += "To be rebuilt, they need a leader and another broker. " +
			"All failed log dirs of the broker must have dead = true."
	default:
		detail += "Repair the disk, and restart the broker."
		remedies = append(remedies, diag.Remedy{
			Purpose: "To rebuild the offline replicas on other brokers instead",
			Declare: fmt.Sprintf("broker \"%d\" {\n  log_dir %q { dead = true }\n}", id, path),
			Command: phrase.ApplyBrokersCommand(id),
			Repairs: true,
		})
	}
	return Finding{
		Code:       LogDirFailed,
		Address:    plans.BrokerAddress(id),
		Source:     block.Source,
		Summary:    fmt.Sprintf("Log dir %q of broker %d has failed", path, id),
		Detail:     detail,
		Remedies:   remedies,
		Partitions: offline,
		subject:    fmt.Sprint(id, " ", path),
	}
}

// lostPartitions names the partitions whose data was only on brokers or disks that are declared dead. Each special
// topic, such as __consumer_offsets, gets its own finding, because it must not be deleted.
func lostPartitions(c *cluster) (found []Finding) {
	// The tests in cmd/ballast/kafka_lost_test.go follow this advice on real Kafka.
	const recoverySteps = "To bring these partitions back online, at the cost of lost records:\n" +
		"  1. Run an unclean election for each partition that has a live replica.\n" +
		"  2. Start an empty broker with the dead broker's id, and remove dead = true.\n" +
		"  3. Run an unclean election for each partition that still has no leader."
	// Step 3 is needed because Kafka 4.4 does not always elect the empty broker by itself.

	const effect = "No live broker has an in-sync replica, so the data stays unavailable unless a dead broker comes back."
	// Each group becomes one finding. The key of a group is the name of a special topic, or ordinaryTopics.
	const ordinaryTopics = ""
	advice := map[string]string{ordinaryTopics: recoverySteps}
	lost := map[string][]state.TopicPartition{}
	for _, tp := range c.partitionsWhere(c.isLost) {
		group := ordinaryTopics
		if kind, _ := specialtopics.Of(tp.Topic); kind != nil {
			group = tp.Topic
			advice[group] = "Keep the topic: " + kind.Owner + " needs its other partitions. " + recoverySteps
		}
		lost[group] = append(lost[group], tp)
	}
	for _, group := range slices.Sorted(maps.Keys(lost)) {
		list := lost[group]
		found = append(found, Finding{
			Code:       "partitions_lost",
			Summary:    fmt.Sprintf("%s cannot be recovered: %s", phrase.Count(len(list), "partition"), phrase.List("%s", list)),
			Detail:     joinSentences(effect, advice[group]),
			Remedies:   c.uncleanElections(list),
			Partitions: list,
			subject:    group,
		})
	}
	return found
}

// uncleanElections returns the commands for steps 1 and 3 of the advice for lost partitions. It leaves out moving
// partitions, for which Kafka can elect a new replica that is still empty.
func (c *cluster) uncleanElections(lost []state.TopicPartition) (remedies []diag.Remedy) {
	var forStep1, forStep3 []state.TopicPartition
	for _, tp := range lost {
		// For a plan, c.snapshot is a prediction. c.live shows which moves are running now.
		if live := c.live.Partition(tp); live == nil || live.InFlight() {
			continue
		}
		p := c.snapshot.Partition(tp)
		hasLiveReplica := slices.ContainsFunc(state.Without(p.Replicas, p.Offline), c.alive.Get)
		if hasLiveReplica {
			forStep1 = append(forStep1, tp)
		} else {
			forStep3 = append(forStep3, tp)
		}
	}
	if len(forStep1) > 0 {
		remedies = append(remedies, withUncleanElection(diag.Remedy{Purpose: "For step 1"}, forStep1))
	}
	if len(forStep3) > 0 {
		remedies = append(remedies, withUncleanElection(diag.Remedy{Purpose: "For step 3"}, forStep3))
	}
	return remedies
}

// withUncleanElection gives a remedy the command that elects any live replica of exactly the given partitions.
func withUncleanElection(r diag.Remedy, partitions []state.TopicPartition) diag.Remedy {
	elect := phrase.KafkaTool("kafka-leader-election", "--election-type", "unclean")
	if len(partitions) == 1 {
		r.Command = elect.With("--topic", partitions[0].Topic, "--partition", fmt.Sprint(partitions[0].Partition))
		return r
	}
	input, _ := json.Marshal(map[string]any{"partitions": partitions}) // Names and numbers always have an encoding.
	r.Command, r.Input = elect.With("--path-to-json-file", "/dev/stdin"), string(input)
	return r
}

// isLost reports whether a partition's data is lost. All of these must be true:
//   - No unavailable replica in the ISR or the ELR can return.
//   - The partition has no live leader.
//   - The configuration has given up one of its replicas, for example by declaring the broker dead.
func (c *cluster) isLost(p *state.Partition) bool {
	isGivenUp := func(id state.BrokerID) bool { return c.isGivenUp(p, id) }
	canReturn := func(id state.BrokerID) bool {
		isUnavailable := !c.alive.Get(id) || slices.Contains(p.Offline, id)
		return isUnavailable && !isGivenUp(id)
	}
	if slices.ContainsFunc(p.ISR, canReturn) || slices.ContainsFunc(p.ELR, canReturn) {
		return false
	}
	return !c.alive.Get(p.Leader) && slices.ContainsFunc(p.Target(), isGivenUp)
}

// replicaCounts is how many replicas a broker has, and for how many partitions it is the preferred leader.
type replicaCounts struct{ replicas, leaders int }

// countReplicas returns the counts of each broker once the moves in flight have ended.
func (c *cluster) countReplicas() (all state.ByBroker[*replicaCounts]) {
	for _, b := range c.snapshot.Brokers {
		all.Set(b.ID, &replicaCounts{})
	}
	for _, p := range c.snapshot.Partitions {
		for i, id := range p.Target() {
			if counts := all.Get(id); counts != nil {
				counts.replicas++
				if i == 0 {
					counts.leaders++
				}
			}
		}
	}
	return all
}

// overloadedBrokers names the brokers with too many partitions. The limits are common advice for Kafka, and were
// not measured.
func overloadedBrokers(c *cluster) (found []Finding) {
	const (
		maxLeaders  = 2000
		maxReplicas = 4000
	)
	loads := c.countReplicas()
	var overloaded []state.BrokerID
	most := 0
	for _, b := range c.snapshot.Brokers {
		if load := loads.Get(b.ID); load.leaders > maxLeaders || load.replicas > maxReplicas {
			overloaded = append(overloaded, b.ID)
			most = max(most, load.replicas)
		}
	}
	if len(overloaded) == 0 {
		return nil
	}
	return []Finding{{
		Code:    "broker_load",
		Summary: fmt.Sprintf("Too many partitions per broker: up to %d", most),
		Detail: fmt.Sprintf("These brokers lead more than %d partitions or have more than %d replicas: %s. "+
			"Elections and restarts become slow.", maxLeaders, maxReplicas, phrase.List("%d", overloaded)),
		Remedies: howToTurnOff("broker_load"),
		figure:   figure{value: int64(most), words: strconv.Itoa(most)},
	}}
}

// leadersAway is the code of the findings of brokersWithoutLeaders.
const leadersAway = "leaders_away"

// brokersWithoutLeaders names the brokers that could lead their share but lead nothing. That happens
// to new brokers, and after leaders = false is removed.
func brokersWithoutLeaders(c *cluster) (found []Finding) {
	if c.hasLeaderPreference() {
		return nil // A leader preference can keep leaders off a broker on purpose.
	}
	loads := c.countReplicas()
	var leaders, alive int
	for _, b := range c.snapshot.Brokers {
		leaders += loads.Get(b.ID).leaders
		if b.Alive {
			alive++
		}
	}
	leadersPerBroker := leaders / max(1, alive)
	if leadersPerBroker < 2 {
		return nil // With so few partitions, a broker can lead none by chance.
	}
	for _, b := range c.snapshot.Brokers {
		block := c.config.DeclaredBroker(b.ID)
		shouldLead := b.Alive && !block.Drain && !block.NoLeaders
		load := loads.Get(b.ID)
		couldLeadShare := load.replicas >= leadersPerBroker
		if shouldLead && couldLeadShare && load.leaders == 0 {
			found = append(found, Finding{
				Code:    leadersAway,
				Address: plans.BrokerAddress(b.ID),
				Summary: fmt.Sprintf("Broker %d is not the preferred leader of any partition", b.ID),
				Detail:  "Even after a preferred leader election, this broker will lead nothing.",
				Remedies: []diag.Remedy{{
					Purpose: "To move leaders there",
					In:      "a topic block or a defaults block",
					Declare: `leaders { balance = "topic" }`,
				}},
				subject: fmt.Sprint(b.ID),
			})
		}
	}
	return found
}

// joinBrokersWithoutLeaders replaces the findings of brokersWithoutLeaders with a single one. They start as one
// finding per broker, so that Compare can tell which of them a plan causes.
func joinBrokersWithoutLeaders(found []Finding) []Finding {
	hasCode := func(f Finding) bool { return f.Code == leadersAway }
	ids := lists.Map(lists.Filter(found, hasCode), func(f Finding) state.BrokerID {
		id, _ := f.Address.Broker()
		return id
	})
	if len(ids) < 2 {
		return found
	}
	first := slices.IndexFunc(found, hasCode)
	joined := found[first]
	joined.Address = ""
	joined.Summary = phrase.Capitalize(phrase.Brokers(ids)) + " are not the preferred leader of any partition"
	joined.Detail = "Even after a preferred leader election, these brokers will lead nothing."
	others := slices.DeleteFunc(found, hasCode)
	return slices.Insert(others, first, joined) // The joined finding takes the place of the first one.
}
