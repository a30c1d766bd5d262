package check

import (
	"slices"

	"ballast/config"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

// electionFindings evaluates each new leader as a plan evaluates an election. A loss of records fails the check, unless
// the files consent to it, or Options.Accept has the topic's exact name.
func (c checker) electionFindings(d *config.Desired) (reasons, warnings []Finding) {
	var losing, unread, accepted findings.RiskyPartitions
	defaults := plans.NewBrokerDefaults(c.Snapshot)
	for tp, p := range c.Snapshot.Partitions {
		configs := plans.ReplicaConfigs{BrokerDefaults: defaults, Topic: c.Snapshot.Topic(tp.Topic).Config}
		var risks []plans.MoveRisk
		for _, id := range c.successors(p) {
			risks = append(risks, configs.RisksOfBroker(p, id)...)
		}
		for _, r := range risks {
			list := &losing
			switch {
			case r.Cause == plans.UnknownDefaults: // See checker.needs.
				continue
			case r.HasConsent(d, tp.Topic) || slices.Contains(c.accept, tp.Topic):
				list = &accepted
			case r.Cause == plans.UnreadReplica:
				list = &unread
			}
			list.Add(tp, []plans.MoveRisk{r})
		}
	}
	reasons = slices.Concat(
		withCode(WouldLoseRecords, losing.LostByStop(d, c.Snapshot)),
		withCode(Unknown, unread.LostByStop(d, c.Snapshot)))
	return reasons, withCode(AcceptedLoss, accepted.AcceptedByStop())
}

// successors returns the brokers that can lead a partition once its leader stops. Brokers do not stop at one instant,
// so one that stops too can lead in between.
func (c checker) successors(p *state.Partition) []state.BrokerID {
	if !c.stops(p.Leader) {
		return nil
	}
	inOrder := state.Without(c.inSync(p), []state.BrokerID{p.Leader})
	if last := slices.Index(inOrder, c.leaderAfter(p)); last >= 0 {
		return inOrder[:last+1]
	}
	return inOrder
}

func withCode(code Code, found []findings.Finding) (list []Finding) {
	for _, f := range found {
		list = append(list, Finding{
			Code: code, Summary: f.Summary, Detail: f.Detail, Remedies: f.Remedies, Partitions: f.Partitions,
		})
	}
	return list
}
