package findings

import (
	"fmt"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file advises a lower min ISR, or a cancel, if that lets partitions accept writes without waiting for a copy.

// A plan gives the advice if its copies take at least slowRepairSeconds to restore writes.
const slowRepairSeconds = 60

// slowRepair advises a lower min ISR if the plan's copies take long to restore writes.
func slowRepair(p *placedPlan) []Finding {
	e := p.plan.Estimate
	isSurelyQuick := e.WritableSeconds < slowRepairSeconds && e.UnknownSizes == 0
	restoresWrites := e.Unwritable > 0 // Unwritable counts only the partitions that the plan makes writable.
	if !restoresWrites || isSurelyQuick {
		return nil
	}
	minISRs := map[string]int{}
	for i := range p.plan.Changes {
		if c := &p.plan.Changes[i]; len(c.Assignments) > 0 && p.live.Topic(c.Topic) != nil {
			before, _ := p.live.Topic(c.Topic).MinISR()
			minISRs[c.Topic] = c.MinISRDuringMoves(before)
		}
	}
	advice := lowerMinISRAdvice(p.config, p.live, minISRs)
	if advice == "" {
		return nil
	}
	return []Finding{aboutPlan("slow_repair", "Writes need not wait for the copies", advice)}
}

// lowerMinISRAdvice returns sentences that say which min ISR lets topics accept writes at once, and at what price. It
// returns "" if a lower value helps no topic safely. minISRs maps a topic to its min ISR. A topic that is not in the
// map gets no advice.
func lowerMinISRAdvice(d *config.Desired, s *state.Snapshot, minISRs map[string]int) string {
	advised := map[string]int{} // This maps a topic to the lower min ISR to suggest.
	var topics []string
	for i := range s.Topics {
		t := &s.Topics[i]
		value := writableMinISR(s, t, minISRs[t.Name]) // A missing topic has min ISR 0, so it refuses no writes.
		// Never advise a lower min ISR for ballast's journal, which must not lose records. The repair does not need
		// that topic to accept writes, because the user can run it with -local-journal.
		isJournal := t.Name == d.Journal.Topic
		if value > 0 && !isJournal && !mayNeedEligibleLeaders(s, t) {
			advised[t.Name] = value
			topics = append(topics, t.Name)
		}
	}
	if len(topics) == 0 {
		return ""
	}
	lowest := slices.Min(lists.Map(topics, func(name string) int { return advised[name] }))
	var edits []string
	for _, alike := range lists.GroupBy(topics, func(name string) int { return advised[name] }) {
		edits = append(edits, fmt.Sprintf("to %d for %s", advised[alike[0]], fewNames(alike)))
	}
	disks := "one disk"
	if lowest > 1 {
		disks = "only " + phrase.Count(lowest, "disk")
	}
	advice := fmt.Sprintf("To accept writes at once, lower min.insync.replicas %s. "+
		"Acknowledged writes then rest on %s, so raise it again once the replicas are in sync.",
		strings.Join(edits, ", and "), disks)
	hasELR := func(name string) bool {
		return slices.ContainsFunc(s.Topic(name).Partitions, func(p state.Partition) bool { return len(p.ELR) > 0 })
	}
	return joinSentences(advice, sentenceIf(slices.ContainsFunc(topics, hasELR), plans.ErasedELRAdvice))
}

// writableMinISR returns the highest min ISR that lets a topic accept writes again. That is the smallest ISR among the
// partitions that have a leader, but refuse writes because a replica is out of sync. It returns 0 if there are none.
func writableMinISR(s *state.Snapshot, t *state.Topic, minISR int) (value int) {
	for i := range t.Partitions {
		p := &t.Partitions[i]
		// With all replicas in sync, a refusal is no outage: the min ISR is then too high for the replication factor.
		isWritable := s.Writable(p, s.MinISROn(p.Leader, t.Name, minISR))
		refusesWrites := p.Leader != state.NoLeader && !isWritable && len(p.OutOfSync()) > 0
		if refusesWrites && (value == 0 || len(p.ISR) < value) {
			value = len(p.ISR)
		}
	}
	return value
}

// mayNeedEligibleLeaders reports whether a partition without a leader has eligible leader replicas, or may have some. A
// change of the topic's min ISR would clear them (KIP-966), and the partition could then lose records.
func mayNeedEligibleLeaders(s *state.Snapshot, t *state.Topic) bool {
	_, isUnknown := s.FindUnread(state.PartELR, t.Name)
	return slices.ContainsFunc(t.Partitions, func(p state.Partition) bool {
		return p.Leader == state.NoLeader && (isUnknown || len(p.ELR) > 0)
	})
}

// MovesThatStopWrites returns a finding if ballast's running moves are the only reason why partitions refuse writes.
// The argument own lists the partitions that ballast is copying, and carriedOver has the copies whose move has a new
// target. See plans.RunningMove.CarriedOver.
func MovesThatStopWrites(
	s *state.Snapshot, own []state.TopicPartition, carriedOver map[state.TopicPartition][]state.BrokerID,
) []Finding {
	s = plans.WithCopies(s, carriedOver)
	refusing := lists.Filter(own, func(tp state.TopicPartition) bool {
		return plans.MoveStopsWrites(s, s.Partition(tp), s.LeaderMinISR(tp))
	})
	if len(refusing) == 0 {
		return nil
	}
	inSync := slices.Min(lists.Map(refusing, func(tp state.TopicPartition) int { return len(s.Partition(tp).ISR) }))
	orLower := fmt.Sprintf(", or you lower min.insync.replicas to %d", inSync)
	needsELR := func(tp state.TopicPartition) bool { return mayNeedEligibleLeaders(s, s.Topic(tp.Topic)) }
	f := Finding{
		Code:    "move_stops_writes",
		Summary: "ballast's copies make writes fail on " + phrase.List("%s", refusing),
		Detail: "Since the copies began, min.insync.replicas also requires the new replicas to be in sync. " +
			"Producers with acks=all fail until the copies end" +
			sentenceIf(!slices.ContainsFunc(refusing, needsELR), "%s", orLower) + ".",
		Partitions: refusing,
	}
	if slices.ContainsFunc(refusing, func(tp state.TopicPartition) bool { return carriedOver[tp] == nil }) {
		f.Remedies = []diag.Remedy{{Purpose: "To bring writes back now", Command: phrase.CancelCommand}}
	}
	return []Finding{f}
}
