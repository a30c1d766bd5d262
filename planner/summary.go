package planner

import (
	"slices"

	"ballast/config/topicconfig"
	"ballast/planner/placement"
	"ballast/planner/plans"
	"ballast/state"
)

// summarize counts what changes, and the topics that do not.
func summarize(p *plans.Plan, topics []*topicModel) (s plans.Summary) {
	s.Add(p.Edits())
	for _, t := range topics {
		if t.change != nil || t.outOfScope {
			continue // The edits have counted the topic, or it was not compared.
		}
		switch {
		case t.role == roleDeclared:
			hasAllSettingsInScope := t.keys == nil
			wasFullyCompared := len(t.errors) == 0 && hasAllSettingsInScope
			if wasFullyCompared && !t.hasWaiting() {
				s.TopicsUnchanged++
			}
		case t.role == roleAbsent, t.role == roleBroken, t.isJournal:
			continue // These are neither unchanged nor unmanaged.
		default:
			s.TopicsUnmanaged++
		}
	}
	return s
}

// drainedWithoutBlock returns the undeclared topics that the plan takes off a draining or dead broker.
func drainedWithoutBlock(c *clusterModel, p *plans.Plan) (names []string) {
	drains := func(a plans.Assignment) bool {
		return slices.Contains(a.Reasons, plans.ReasonDrain) || slices.Contains(a.Reasons, plans.ReasonDead)
	}
	for i := range p.Changes {
		change := &p.Changes[i]
		if !c.declared.Mentions(change.Topic) && slices.ContainsFunc(change.Assignments, drains) {
			names = append(names, change.Topic)
		}
	}
	return names
}

// optimality returns how many copies and leader moves a plan has, and the proven minimum of each.
func optimality(
	c *clusterModel, changes []plans.Change, s *plans.Summary, solution *placement.Solution,
) plans.Optimality {
	minLeaderMoves := solution.LeaderMovesBound
	for i := range changes {
		for _, a := range changes[i].Assignments {
			// A demoted broker (leaders = false) must give up the lead even if it keeps its replica.
			// LeaderMovesBound does not count that.
			if c.broker(a.LeaderBefore).demoted && slices.Contains(a.After, a.LeaderBefore) {
				minLeaderMoves++
			}
		}
	}
	return plans.Optimality{
		ReplicaCopies: plans.BoundedCount{Planned: s.ReplicasAdded, LowerBound: min(s.ReplicasAdded, solution.CopiesBound)},
		LeaderMoves:   plans.BoundedCount{Planned: s.LeadersMoved, LowerBound: min(s.LeadersMoved, minLeaderMoves)},
	}
}

// movesInFlight lists the reassignments that already run.
func movesInFlight(c *clusterModel, topics []*topicModel) []plans.InFlight {
	out := []plans.InFlight{}
	for _, t := range topics {
		for i := range t.livePartitions() {
			p := &t.live.Partitions[i]
			if !p.InFlight() {
				continue
			}
			move := plans.InFlight{
				Topic:     t.name,
				Partition: p.ID,
				Target:    p.Target(),
				Adding:    append([]state.BrokerID{}, p.Adding...),
				Removing:  p.Removing,
				Ours:      c.ownsMove(t, p),
			}
			move.StarterUnknown = !move.Ours && !c.knowsOwnMoves
			move.Cause = causeInFlight(c, t, p, move.Ours)
			move.Wanted = move.Cause != ""
			out = append(out, move)
		}
	}
	return out
}

// assumptionsOf records the brokers and the overrides that the plan relies on, so that apply can find out whether
// they have changed since.
func assumptionsOf(c *clusterModel, topics []*topicModel) plans.Assumptions {
	out := plans.Assumptions{Brokers: []plans.AssumedBroker{}, Overrides: map[string]map[string]string{}}
	for _, b := range c.snapshot.Brokers {
		out.Brokers = append(out.Brokers, plans.AssumedBroker{ID: b.ID, Rack: b.Rack})
	}
	for _, t := range topics {
		if t.change == nil || t.live == nil || t.live.Config == nil {
			continue
		}
		ignored := t.ignoredKeys()
		overrides := t.live.Overrides()
		for key := range overrides {
			belongsToOtherTool := topicconfig.IsForeignKey(key, ignored)
			if belongsToOtherTool && t.change.Changed(key) == nil {
				delete(overrides, key)
			}
		}
		out.Overrides[t.name] = overrides
		if len(ignored) > 0 {
			if out.Ignored == nil {
				out.Ignored = map[string][]string{}
			}
			out.Ignored[t.name] = ignored
		}
	}
	return out
}
