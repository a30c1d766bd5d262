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
	code      string
	one, many string // These end the summary: "1 partition" + one, or "2 partitions" + many.
	advice    string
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
		holds: func(_ *state.Snapshot, p *state.Partition, minISR int) bool {
			isAtMinISR := minISR > 0 && len(p.ISR) == minISR
			shouldBeInSync := len(p.Replicas) - len(p.Adding)
			return p.Leader != state.NoLeader && isAtMinISR && shouldBeInSync > minISR
		},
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

func unhealthyPartitions(c *cluster) (found []Finding) {
	// affected[r] lists the partitions for which healthRules[r] holds.
	affected := make([][]state.TopicPartition, len(healthRules))
	for i := range c.snapshot.Topics {
		t := &c.snapshot.Topics[i]
		minISR, _ := t.MinISR()
		minISR = cmp.Or(t.TemporaryMinISR, minISR) // While apply has lowered the min ISR, the lower value counts.
		for j := range t.Partitions {
			for r := range healthRules {
				if p := &t.Partitions[j]; healthRules[r].holds(c.snapshot, p, minISR) {
					affected[r] = append(affected[r], state.TopicPartition{Topic: t.Name, Partition: p.ID})
				}
			}
		}
	}
	for r, rule := range healthRules {
		// On a hosted cluster, the service chooses the leaders.
		isUpToTheHost := rule.code == NotPreferred && c.config.Cluster.Hosted
		n := len(affected[r])
		if n == 0 || isUpToTheHost {
			continue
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
//   - A preferred leader has leaders = false: demote that broker again.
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

// demotedAmongPreferred returns the demoted brokers (leaders = false) among the partitions' preferred leaders, sorted.
// It skips a partition whose current leader is demoted too, because an election would make nothing worse there.
func demotedAmongPreferred(d *config.Desired, s *state.Snapshot, partitions []state.TopicPartition) []state.BrokerID {
	var demoted []state.BrokerID
	for _, tp := range partitions {
		p := s.Partition(tp)
		preferred := p.Replicas[0]
		if d.DeclaredBroker(preferred).NoLeaders && !d.DeclaredBroker(p.Leader).NoLeaders {
			demoted = state.Union(demoted, preferred)
		}
	}
	slices.Sort(demoted)
	return demoted
}

// ReturningLeaders returns a finding if one of the given partitions has a preferred leader with leaders = false. A
// cancel can cause that, because it restores the replicas from before a demotion.
func ReturningLeaders(d *config.Desired, s *state.Snapshot, partitions []state.TopicPartition) []Finding {
	partitions = lists.Filter(partitions, func(tp state.TopicPartition) bool {
		return s.Partition(tp) != nil && len(demotedAmongPreferred(d, s, []state.TopicPartition{tp})) > 0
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
	return figure{value: int64(n), words: humanize.Comma(int64(n)), zeroWords: "0"}
}

// PartitionsOf returns the partitions of the first finding with the given code. It is never nil.
func PartitionsOf(found []Finding, code string) []state.TopicPartition {
	if i := slices.IndexFunc(found, func(f Finding) bool { return f.Code == code }); i >= 0 {
		return state.NotNil(found[i].Partitions)
	}
	return []state.TopicPartition{}
}
