package planner

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// replay applies steps to a snapshot in memory, without modifying it. It assumes that all goes
// well: moves end with every live replica in sync, and elections succeed.
type replay struct {
	start    *state.Snapshot
	topology *topology
	configs  configResolver
	// changed has a copy of each topic that a step has changed, and nil for a deleted topic.
	changed map[string]*state.Topic
	// beforeDemotion has the replica list that each demoted partition had before its demotion. See startsAsPlanned.
	beforeDemotion map[state.TopicPartition][]state.BrokerID
}

// After returns the cluster once a plan for the configuration d is applied, without modifying s. Moves in flight
// keep running, unless the plan changes them.
func After(d *config.Desired, s *state.Snapshot, p *plans.Plan) *state.Snapshot {
	return replayFrom(s, newTopology(d, s)).snapshotAfter(p)
}

// replayFrom returns a replay that begins with the snapshot as it is, so moves in flight keep running.
func replayFrom(s *state.Snapshot, topo *topology) *replay {
	return &replay{
		start: s, topology: topo, configs: newConfigResolver(s),
		changed: map[string]*state.Topic{}, beforeDemotion: map[state.TopicPartition][]state.BrokerID{},
	}
}

// replayAfterMovesInFlight returns a replay that begins with the state after all moves in flight.
func replayAfterMovesInFlight(s *state.Snapshot, topo *topology) *replay {
	r := replayFrom(s, topo)
	for i := range s.Topics {
		t := &s.Topics[i]
		for j := range t.Partitions {
			if p := &t.Partitions[j]; p.InFlight() {
				r.setReplicas(&r.mutableTopic(t.Name).Partitions[j], p.Target())
			}
		}
	}
	return r
}

// topic returns a topic after the steps so far, or nil. The caller must not modify it.
func (r *replay) topic(name string) *state.Topic {
	if t, ok := r.changed[name]; ok {
		return t
	}
	return r.start.Topic(name)
}

// mutableTopic returns the replay's own copy of a topic, which the caller can change. It returns nil if the topic
// does not exist, or a step has deleted it.
//
// The copy shares its maps, and the slices inside its partitions, with the snapshot. So the caller must replace a list
// such as Replicas as a whole, and never write to its elements.
func (r *replay) mutableTopic(name string) *state.Topic {
	if t, isChanged := r.changed[name]; isChanged {
		return t
	}
	original := r.start.Topic(name)
	if original == nil {
		return nil
	}
	clone := *original
	clone.Partitions = slices.Clone(clone.Partitions)
	r.changed[name] = &clone
	return &clone
}

// apply carries out as much of a step as it can. It returns why the rest is impossible, or "". Of several
// problems, it returns the last.
func (r *replay) apply(s *plans.Step) (problem string) {
	if s.Topic == "" {
		return ""
	}
	t := r.mutableTopic(s.Topic)
	if t == nil && s.Kind != plans.CreateTopic {
		return "the topic does not exist"
	}
	switch s.Kind {
	case plans.CreateTopic:
		if t != nil {
			problem = "the topic exists"
		}
		t = &state.Topic{Name: s.Topic, Config: r.configs.afterStep(map[string]state.ConfigValue{}, s.Config)}
		r.changed[s.Topic] = t
		r.addPartitions(t, s.Moves)
		addUnplaced(t, s)
	case plans.AddPartitions:
		problem = r.addPartitions(t, s.Moves)
		addUnplaced(t, s)
	case plans.SetConfig:
		t.Config = r.configs.afterStep(t.Config, s.Config)
	case plans.DeleteTopic:
		r.changed[s.Topic] = nil
	case plans.Demote, plans.Reassign, plans.ElectLeaders:
		for _, m := range s.Moves {
			if int(m.Partition) >= len(t.Partitions) {
				problem = fmt.Sprintf("partition %d does not exist", m.Partition)
				continue
			}
			p := &t.Partitions[m.Partition]
			if !r.startsAsPlanned(p, m) {
				problem = fmt.Sprintf("partition %d is on %v, not on %v", p.ID, p.Replicas, m.Before)
			}
			r.move(s.Kind, p, m)
		}
	case plans.Cordon, plans.MoveLogDir, plans.Grant, plans.Revoke, plans.SetValues:
		// These steps change no replica list and no topic config. See complete for log dirs, ACLs and values.
	}
	return problem
}

// startsAsPlanned reports whether a partition has the replica list that a move expects.
//
// The move can also expect the list from before a demotion. For example, a plan demotes [1 2 3] to [2 3 1], and then
// moves the partition to [2 3 4]. Both steps come from one assignment, so both have Before = [1 2 3].
func (r *replay) startsAsPlanned(p *state.Partition, m plans.Move) bool {
	return slices.Equal(p.Replicas, m.Before) || slices.Equal(r.beforeDemotion[m.Key()], m.Before)
}

// move carries out a demotion, a reassignment or an election for one partition.
func (r *replay) move(kind plans.Kind, p *state.Partition, m plans.Move) {
	if kind == plans.Reassign {
		delete(r.beforeDemotion, m.Key())
		r.setReplicas(p, m.After)
		return
	}
	if kind == plans.Demote {
		r.beforeDemotion[m.Key()] = p.Replicas
		p.Replicas = m.After
	}
	// Both a demotion and an election make the first replica the leader, if it is in sync.
	if slices.Contains(p.ISR, p.Replicas[0]) {
		p.Leader = p.Replicas[0]
	}
}

// addPartitions appends a partition for each move. It skips a move that does not have the next free partition id.
func (r *replay) addPartitions(t *state.Topic, moves []plans.Move) (problem string) {
	for _, m := range moves {
		if int(m.Partition) != len(t.Partitions) {
			problem = fmt.Sprintf("partition %d does not follow the %d that exist", m.Partition, len(t.Partitions))
			continue
		}
		p := state.Partition{ID: m.Partition, Leader: state.NoLeader, Size: state.KnownSize(0)}
		r.setReplicas(&p, m.After)
		t.Partitions = append(t.Partitions, p)
	}
	return problem
}

// addUnplaced adds the partitions whose brokers the cluster chooses. Their replicas get negative
// ids, which no broker has.
func addUnplaced(t *state.Topic, s *plans.Step) {
	if s.Partitions == nil {
		return
	}
	replicas := make([]state.BrokerID, cmp.Or(s.ReplicationFactor, t.UsualFactor(), 1))
	const firstUnusedID = state.NoLeader - 1
	for i := range replicas {
		replicas[i] = firstUnusedID - state.BrokerID(i)
	}
	for id := len(t.Partitions); id < s.Partitions.After; id++ {
		p := state.Partition{ID: int32(id), Replicas: replicas, ISR: replicas, Leader: replicas[0], Size: state.KnownSize(0)}
		t.Partitions = append(t.Partitions, p)
	}
}

// setReplicas ends a move of a partition to the given brokers. The leader stays if it can. Otherwise the
// first online replica leads (KIP-455).
func (r *replay) setReplicas(p *state.Partition, on []state.BrokerID) {
	p.Replicas = on
	p.ISR = on
	p.Adding = nil
	p.Removing = nil
	p.ELR = nil
	// Usually all replicas are online, and the lines above are the whole result. Otherwise, correct ISR and Offline.
	isDown := func(b state.BrokerID) bool { return !r.topology.broker(b).Alive }
	mayHaveOfflineReplicas := len(p.Offline) > 0 || slices.ContainsFunc(on, isDown)
	if mayHaveOfflineReplicas {
		// p.Offline still has its value from before the move, so a replica on a failed disk stays offline.
		p.ISR = r.topology.online(p, on)
		p.Offline = state.Without(on, p.ISR)
	}
	if len(p.ISR) == 0 {
		p.Leader = state.NoLeader
	} else if !slices.Contains(p.ISR, p.Leader) {
		p.Leader = p.ISR[0]
	}
}

// snapshotAfter applies the steps of a plan, and returns the cluster after it. It does not verify the plan, so it
// ignores the problems that apply reports. For example, a step that is already done has such a problem.
func (r *replay) snapshotAfter(p *plans.Plan) *state.Snapshot {
	for i := range p.Steps {
		r.apply(&p.Steps[i])
	}
	return r.snapshotWithAllChanges(p)
}

// snapshotWithAllChanges returns the cluster after a plan whose steps have gone through r.apply. Every prediction of a
// plan's result comes from here.
//
// r.apply leaves out log dirs, ACLs, and values such as quotas. This method takes these from the plan's lists of
// changes, instead of from its steps.
func (r *replay) snapshotWithAllChanges(p *plans.Plan) *state.Snapshot {
	for _, change := range p.Changes {
		for _, a := range change.Assignments {
			for _, dir := range a.LogDirs {
				r.setLogDir(state.TopicPartition{Topic: change.Topic, Partition: a.Partition}, dir)
			}
		}
	}
	for _, m := range p.LogDirMoves {
		r.setLogDir(m.TopicPartition, state.ReplicaDir{Broker: m.Broker, Path: m.To})
	}
	return withAccess(withValues(r.snapshot(), p.Values), p.Access)
}

func (r *replay) setLogDir(tp state.TopicPartition, dir state.ReplicaDir) {
	t := r.mutableTopic(tp.Topic)
	if t == nil || tp.Partition < 0 || int(tp.Partition) >= len(t.Partitions) {
		return
	}
	dirs := &t.Partitions[tp.Partition].LogDirs
	others := lists.Filter(*dirs, func(d state.ReplicaDir) bool { return d.Broker != dir.Broker })
	*dirs = append(others, dir)
	dirs.Sort()
}

// snapshot returns the cluster after all steps so far.
func (r *replay) snapshot() *state.Snapshot {
	out := *r.start
	out.Topics = slices.DeleteFunc(slices.Clone(out.Topics), func(t state.Topic) bool {
		_, isChanged := r.changed[t.Name]
		return isChanged
	})
	for _, t := range r.changed {
		if t != nil {
			out.Topics = append(out.Topics, *t)
		}
	}
	slices.SortFunc(out.Topics, func(a, b state.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return &out
}
