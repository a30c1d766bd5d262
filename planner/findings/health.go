package findings

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file names the partitions that are unhealthy now.

// Codes of the findings about the health of partitions. Each lists all partitions that it counts.
const (
	Offline         = "offline" // The partition has no leader.
	UnderMinISR     = "under_min_isr"
	AtMinISR        = "at_min_isr"       // A replica is out of sync, and the loss of one more stops writes.
	UnderReplicated = "under_replicated" // Replicas that a move is adding do not count.
	NotPreferred    = "leader_not_preferred"
)

// healthRules are the ways in which a partition can be unhealthy.
var healthRules = []struct {
	code      diag.Code
	one, many string // These end the summary: "1 partition" + one, or "2 partitions" + many.
	advice    string // It follows a list of partitions, so it begins with a full stop.
	// holds reports whether the rule applies. minISR is the topic's min.insync.replicas, or 0 if it is unknown.
	holds func(s *state.Snapshot, p *state.Partition, minISR int) bool
}{
	{
		code: Offline, one: "has no leader", many: "have no leader",
		holds: func(_ *state.Snapshot, p *state.Partition, _ int) bool { return p.Leader == state.NoLeader },
	}, {
		code: UnderMinISR, one: "is below min.insync.replicas", many: "are below min.insync.replicas",
		advice: ". Producers with acks=all fail.",
		holds: func(s *state.Snapshot, p *state.Partition, minISR int) bool {
			return minISR > 0 && !s.Writable(p, minISR)
		},
	}, {
		code: AtMinISR, one: "is at min.insync.replicas", many: "are at min.insync.replicas",
		advice: ". One more failure stops acks=all writes.",
		holds:  func(_ *state.Snapshot, p *state.Partition, minISR int) bool { return hasShrunkToMinISR(p, minISR) },
	}, {
		code: UnderReplicated, one: "is under-replicated", many: "are under-replicated",
		holds: func(_ *state.Snapshot, p *state.Partition, _ int) bool {
			// The first test only saves work for a healthy partition. The second ignores replicas that a move is adding.
			return len(p.ISR) < len(p.Replicas) && len(p.OutOfSync()) > 0
		},
	}, {
		code: NotPreferred, one: "is not led by its preferred leader", many: "are not led by their preferred leaders",
		holds: func(_ *state.Snapshot, p *state.Partition, _ int) bool { return p.NeedsElection() },
	},
}

// hasShrunkToMinISR reports whether a partition has lost so many in-sync replicas that it has none to spare. For
// example, it has 3 replicas and a min ISR of 2, and one replica is out of sync.
func hasShrunkToMinISR(p *state.Partition, minISR int) bool {
	if p.Leader == state.NoLeader || minISR <= 0 {
		return false // Writes have already stopped, or the min ISR is unknown.
	}
	// A partition with 2 replicas and a min ISR of 2 has none to spare either, but it has lost nothing.
	fullISRSize := len(p.Replicas) - len(p.Adding)
	return len(p.ISR) == minISR && fullISRSize > minISR
}

// unhealthyPartitions returns a finding for each of the healthRules that holds for some partitions. A partition can
// count in several findings. For example, a partition without a leader also counts as below its min ISR.
func unhealthyPartitions(c *cluster) (found []Finding) {
	// affected[r] lists the partitions for which healthRules[r] holds.
	affected := make([][]state.TopicPartition, len(healthRules))
	for i := range c.snapshot.Topics {
		t := &c.snapshot.Topics[i]
		minISR, _ := t.MinISR()
		minISR = cmp.Or(t.TemporaryMinISR, minISR) // While apply has lowered the min ISR, the lower value counts.
		liveMinISR, _ := cmp.Or(c.live.Topic(t.Name), t).MinISR()
		for j := range t.Partitions {
			p, inEffect := &t.Partitions[j], minISR
			if p.UnderMinISR(minISR) && liveMinISR > 0 {
				inEffect = min(minISR, liveMinISR) // A plan raises the value only once enough replicas are in sync.
			}
			if len(p.ISR) <= inEffect { // This test only saves work for a healthy partition.
				inEffect = c.snapshot.MinISROn(p.Leader, t.Name, inEffect)
			}
			for r := range healthRules {
				if healthRules[r].holds(c.snapshot, p, inEffect) {
					affected[r] = append(affected[r], state.TopicPartition{Topic: t.Name, Partition: p.ID})
				}
			}
		}
	}
	for r, rule := range healthRules {
		n := len(affected[r])
		if n == 0 {
			continue
		}
		if rule.code == NotPreferred && c.config.Cluster.Hosted {
			continue // On a hosted cluster, the service chooses the leaders.
		}
		advice := rule.advice
		var remedies []diag.Remedy
		if rule.code == NotPreferred {
			advice, remedies = electionAdvice(c.config, c.snapshot, affected[r])
		}
		found = append(found, Finding{
			Code:       rule.code,
			Summary:    phrase.Count(n, "partition") + " " + english.PluralWord(n, rule.one, rule.many),
			Detail:     phrase.List("%s", affected[r]) + advice,
			Remedies:   remedies,
			Partitions: affected[r],
			figure:     countFigure(n),
		})
	}
	return found
}

// electionAdvice returns advice for partitions that are not led by their preferred leaders. The first match counts:
//   - A preferred leader is in sync, but is declared dead: no remedy.
//   - A preferred leader has leaders = false: demote that broker again. Otherwise Kafka's automatic leader rebalance
//     (auto.leader.rebalance.enable) can make it the leader.
//   - A preferred leader is in sync: run an election.
//   - All preferred leaders are out of sync: no remedy.
//
// The text follows a list of partitions, so it begins with a full stop.
func electionAdvice(d *config.Desired, s *state.Snapshot, partitions []state.TopicPartition) (string, []diag.Remedy) {
	// A broker that is declared dead can still be running and in sync.
	wouldElectDead := func(tp state.TopicPartition) bool {
		p := s.Partition(tp)
		preferred := p.Replicas[0]
		return d.DeclaredBroker(preferred).Dead && slices.Contains(p.ISR, preferred)
	}
	if slices.ContainsFunc(partitions, wouldElectDead) {
		return ". A broker that is declared dead is among their preferred leaders.", nil
	}
	if demoted := demotedAmongPreferred(d, s, partitions); len(demoted) > 0 {
		return fmt.Sprintf(". Kafka can give them back to %s, in spite of leaders = false.", phrase.Brokers(demoted)),
			[]diag.Remedy{{Purpose: "To demote it again", Command: phrase.ApplyBrokersCommand(demoted...)}}
	}
	for _, tp := range partitions {
		if p := s.Partition(tp); slices.Contains(p.ISR, p.Replicas[0]) {
			return ".", []diag.Remedy{{Purpose: "To elect those that are in sync", Command: phrase.ElectCommand}}
		}
	}
	return ". The preferred leaders are out of sync, so no election helps yet.", nil
}

// canReturnToDemoted reports whether an election of the preferred leader would move a partition's leadership from
// a broker that may lead to a demoted one (leaders = false). For example, the replicas are [4 1 2], broker 1 leads, and
// broker 4 is demoted. If the current leader is demoted too, the result is false: an election makes nothing worse.
func canReturnToDemoted(d *config.Desired, p *state.Partition) bool {
	preferred := p.Replicas[0]
	return d.DeclaredBroker(preferred).NoLeaders && !d.DeclaredBroker(p.Leader).NoLeaders
}

// demotedAmongPreferred returns the demoted brokers to which the leadership of the partitions can return, sorted.
func demotedAmongPreferred(d *config.Desired, s *state.Snapshot, partitions []state.TopicPartition) []state.BrokerID {
	var demoted []state.BrokerID
	for _, tp := range partitions {
		if p := s.Partition(tp); canReturnToDemoted(d, p) {
			demoted = state.Union(demoted, p.Replicas[0])
		}
	}
	slices.Sort(demoted)
	return demoted
}

// ReturningLeaders returns a finding if the leadership of some of the given partitions can return to a demoted broker.
//
// That can happen after a reassignment is cancelled, because the cancel restores the earlier replicas. The restored
// list can begin with a demoted broker, which is then the preferred leader again.
func ReturningLeaders(d *config.Desired, s *state.Snapshot, partitions []state.TopicPartition) []Finding {
	partitions = lists.Filter(partitions, func(tp state.TopicPartition) bool {
		p := s.Partition(tp)
		return p != nil && canReturnToDemoted(d, p)
	})
	if len(partitions) == 0 {
		return nil
	}
	advice, remedies := electionAdvice(d, s, partitions)
	return []Finding{{
		Code:     NotPreferred,
		Summary:  "A demoted broker is the preferred leader of " + phrase.Count(len(partitions), "partition") + " again",
		Detail:   phrase.List("%s", partitions) + advice,
		Remedies: remedies,
	}}
}

// countFigure returns the figure of a finding that counts partitions.
func countFigure(n int) figure {
	return figure{value: int64(n), words: humanize.Comma(int64(n)), zeroText: "0"}
}

// PartitionsOf returns the partitions of the first finding with the given code. The result is never nil.
func PartitionsOf(found []Finding, code diag.Code) []state.TopicPartition {
	if i := slices.IndexFunc(found, func(f Finding) bool { return f.Code == code }); i >= 0 {
		return state.NotNil(found[i].Partitions)
	}
	return []state.TopicPartition{}
}
