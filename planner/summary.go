package planner

import (
	"slices"

	"ballast/config/topicconfig"
	"ballast/planner/internal/model"
	"ballast/planner/placement"
	"ballast/plans"
	"ballast/state"
)

// summarize counts what changes, and the topics that do not.
func summarize(p *plans.Plan, topics []*model.Topic) (s plans.Summary) {
	s.Add(p.Edits())
	for _, t := range topics {
		switch {
		case t.Change != nil, t.OutOfScope:
		case t.Role == model.RoleDeclared:
			if len(t.Errors)+len(t.AwaitsSync) == 0 {
				s.TopicsUnchanged++
			}
		case t.Role != model.RoleAbsent && t.Role != model.RoleBroken && t.Role != model.RoleJournal:
			s.TopicsUnmanaged++
		}
	}
	return s
}

// optimality returns how much a plan copies, with the least that any plan needs.
func optimality(c *model.Cluster, changes []plans.Change, s *plans.Summary, solution *placement.Solution) plans.Optimality {
	leaders := solution.LeaderMovesBound
	for i := range changes {
		for _, a := range changes[i].Assignments {
			if c.Broker(a.LeaderBefore).NoLeaders && slices.Contains(a.After, a.LeaderBefore) {
				leaders++ // placement counts only leaders whose replica leaves
			}
		}
	}
	return plans.Optimality{
		ReplicaCopies: plans.BoundedCount{Planned: s.ReplicasAdded, LowerBound: min(s.ReplicasAdded, solution.CopiesBound)},
		LeaderMoves:   plans.BoundedCount{Planned: s.LeadersMoved, LowerBound: min(s.LeadersMoved, leaders)},
	}
}

// movesInFlight lists the reassignments that already run.
func movesInFlight(c *model.Cluster, topics []*model.Topic, ours func(topic string, partition int32) bool) []plans.InFlight {
	out := []plans.InFlight{}
	for _, t := range topics {
		for i := range t.LivePartitions() {
			p := &t.Live.Partitions[i]
			if !p.InFlight() {
				continue
			}
			move := plans.InFlight{
				Topic:     t.Name,
				Partition: p.ID,
				Target:    p.Target(),
				Adding:    append([]state.BrokerID{}, p.Adding...),
				Removing:  p.Removing,
				Ours:      ours != nil && ours(t.Name, p.ID),
			}
			move.Cause = causeInFlight(c, t, p, move.Ours)
			move.Wanted = move.Cause != ""
			out = append(out, move)
		}
	}
	return out
}

// basis notes what the plan read, so that apply can find out what has changed since.
func basis(c *model.Cluster, topics []*model.Topic) plans.Bound {
	out := plans.Bound{Brokers: []plans.BoundBroker{}, Overrides: map[string]map[string]string{}}
	for _, b := range c.Snapshot.Brokers {
		out.Brokers = append(out.Brokers, plans.BoundBroker{ID: b.ID, Rack: b.Rack})
	}
	for _, t := range topics {
		if t.Change == nil || t.Live == nil || t.Live.Config == nil {
			continue
		}
		ignored := t.IgnoredKeys()
		overrides := t.Live.Overrides()
		for key := range overrides {
			if topicconfig.IsForeignKey(key, ignored) && t.Change.Changed(key) == nil {
				delete(overrides, key)
			}
		}
		out.Overrides[t.Name] = overrides
		if len(ignored) > 0 {
			if out.Ignored == nil {
				out.Ignored = map[string][]string{}
			}
			out.Ignored[t.Name] = ignored
		}
	}
	return out
}
