package e2e

import (
	"maps"
	"slices"
	"sort"

	"github.com/stretchr/testify/assert"

	"ballast/planner/plans"
	"ballast/state"
)

type brokers = []state.BrokerID

// layoutOf returns where each partition's replicas are, as if moves in progress were done.
func layoutOf(s *state.Snapshot) map[state.TopicPartition]brokers {
	out := map[state.TopicPartition]brokers{}
	for _, t := range s.Topics {
		for i := range t.Partitions {
			out[state.TopicPartition{Topic: t.Name, Partition: t.Partitions[i].ID}] = t.Partitions[i].Target()
		}
	}
	return out
}

func alive(s *state.Snapshot, id state.BrokerID) bool {
	b := s.Broker(id)
	return b != nil && b.Alive
}

func liveBrokers(s *state.Snapshot, list brokers) brokers {
	var out brokers
	for _, id := range list {
		if alive(s, id) {
			out = append(out, id)
		}
	}
	return out
}

// replayChanges applies the plan's changes to a copy of the snapshot. It shares no code with the planner's
// own Replay, so a bug there cannot hide a wrong plan.
func (j *caseRun) replayChanges() *state.Snapshot {
	s := *j.before
	topics := map[string]state.Topic{}
	for _, t := range s.Topics {
		topics[t.Name] = j.afterMoves(t)
	}
	for _, c := range j.plan.Changes {
		if c.Action == plans.Delete {
			delete(topics, c.Topic)
			continue
		}
		topics[c.Topic] = j.changed(topics[c.Topic], c)
	}
	s.Topics = nil
	for _, t := range topics {
		s.Topics = append(s.Topics, t)
	}
	sort.Slice(s.Topics, func(a, b int) bool { return s.Topics[a].Name < s.Topics[b].Name })
	return &s
}

// afterMoves returns a topic as it is after its moves in flight.
func (j *caseRun) afterMoves(t state.Topic) state.Topic {
	t.Partitions = slices.Clone(t.Partitions)
	for i := range t.Partitions {
		if p := &t.Partitions[i]; p.InFlight() {
			j.setReplicas(p, p.Target())
		}
	}
	return t
}

// setReplicas gives a partition a list of replicas, and marks the replicas on live brokers as in sync.
func (j *caseRun) setReplicas(p *state.Partition, list brokers) {
	p.Replicas, p.Adding, p.Removing, p.Offline = list, nil, nil, nil
	p.ISR = slices.Clone(liveBrokers(j.before, list))
	slices.Sort(p.ISR)
	if !slices.Contains(p.ISR, p.Leader) {
		p.Leader = state.NoLeader
		if l := liveBrokers(j.before, list); len(l) > 0 {
			p.Leader = l[0]
		}
	}
}

// changed returns a topic with a change applied. t is the zero Topic if the change creates it.
func (j *caseRun) changed(t state.Topic, c plans.Change) state.Topic {
	if t.Name == "" {
		t = state.Topic{Name: c.Topic, Config: map[string]state.ConfigValue{}}
	}
	for _, a := range c.Assignments {
		i := slices.IndexFunc(t.Partitions, func(p state.Partition) bool { return p.ID == a.Partition })
		if i < 0 {
			t.Partitions = append(t.Partitions, state.Partition{
				ID: a.Partition, Leader: state.NoLeader, Size: state.KnownSize(0),
			})
			i = len(t.Partitions) - 1
		}
		j.setReplicas(&t.Partitions[i], a.After)
		if alive(j.before, a.After[0]) {
			t.Partitions[i].Leader = a.After[0]
		}
	}
	t.Config = configAfter(t.Config, c.Config)
	return t
}

func configAfter(before map[string]state.ConfigValue, changes []plans.ConfigChange) map[string]state.ConfigValue {
	if before == nil && len(changes) == 0 {
		return nil
	}
	after := map[string]state.ConfigValue{}
	maps.Copy(after, before)
	for _, c := range changes {
		delete(after, c.Name)
		if c.After != nil {
			after[c.Name] = state.ConfigValue{Value: *c.After, Source: c.AfterSource}
		}
	}
	return after
}

// minISR returns the effective min.insync.replicas of a topic, or 1 if the snapshot does not have it.
func minISR(s *state.Snapshot, topic string) int {
	if t := s.Topic(topic); t != nil {
		if n, ok := t.MinISR(); ok {
			return n
		}
	}
	return 1
}

// stepReplay replays a plan's steps, independently of its changes.
type stepReplay struct {
	*caseRun
	layout  map[state.TopicPartition]brokers
	leaders map[state.TopicPartition]state.BrokerID
	inSync  map[state.TopicPartition]int
	// minISR has the min ISR of each topic for which a step has set it.
	minISR map[string]int
	grown  map[string]bool
}

// checkSteps checks that the steps are valid and safe, and have the same result as the changes.
func (j *caseRun) checkSteps() {
	s := &stepReplay{
		caseRun: j,
		layout:  layoutOf(j.before),
		leaders: map[state.TopicPartition]state.BrokerID{},
		inSync:  map[state.TopicPartition]int{},
		minISR:  map[string]int{},
		grown:   map[string]bool{},
	}
	for _, t := range j.before.Topics {
		for _, p := range t.Partitions {
			tp := state.TopicPartition{Topic: t.Name, Partition: p.ID}
			s.leaders[tp], s.inSync[tp] = p.Leader, len(liveBrokers(j.before, p.ISR))
		}
	}
	for _, step := range j.plan.Steps {
		s.take(step)
	}
	s.checkResult()
}

// take applies one step to the replayed state.
func (s *stepReplay) take(step plans.Step) {
	switch step.Kind {
	case plans.CreateTopic, plans.AddPartitions:
		s.create(step)
	case plans.Reassign:
		s.reassign(step)
	case plans.ElectLeaders:
		for _, m := range step.Moves {
			tp := key(m)
			if alive(s.before, s.layout[tp][0]) {
				s.leaders[tp] = s.layout[tp][0]
			}
		}
	case plans.SetConfig:
		for _, c := range step.Config {
			if c.Name == "min.insync.replicas" {
				s.setMinISR(step)
			}
		}
	case plans.DeleteTopic:
		for tp := range s.layout {
			if tp.Topic == step.Topic {
				delete(s.layout, tp)
			}
		}
	default:
		s.Errorf("step %d: unknown kind %q", step.ID, step.Kind)
	}
}

func key(m plans.Move) state.TopicPartition {
	return state.TopicPartition{Topic: m.Topic, Partition: m.Partition}
}

func (s *stepReplay) create(step plans.Step) {
	exists := s.before.Topic(step.Topic) != nil
	assert.NotEqual(s, step.Kind == plans.CreateTopic, exists, "step %d: %s of %q", step.ID, step.Kind, step.Topic)
	for _, m := range step.Moves {
		tp := key(m)
		assert.Nil(s, s.layout[tp], "step %d creates %s, which exists", step.ID, show(tp))
		s.layout[tp], s.leaders[tp], s.inSync[tp] = m.After, m.After[0], len(liveBrokers(s.before, m.After))
	}
	s.grown[step.Topic] = s.grown[step.Topic] || step.Kind == plans.AddPartitions
}

func (s *stepReplay) reassign(step plans.Step) {
	for _, m := range step.Moves {
		tp := key(m)
		assert.False(s, s.grown[tp.Topic], "step %d: %s is reassigned after its topic has grown", step.ID, show(tp))
		assert.Equal(s, s.layout[tp], m.Before, "step %d: %s", step.ID, show(tp))
		live := liveBrokers(s.before, m.After)
		s.checkSafe(step, tp, len(live), s.minISROf(tp.Topic))
		s.layout[tp], s.inSync[tp] = m.After, len(live)
		if !slices.Contains(live, s.leaders[tp]) && len(live) > 0 {
			s.leaders[tp] = live[0]
		}
	}
}

func (s *stepReplay) minISROf(topic string) int {
	if n, ok := s.minISR[topic]; ok {
		return n
	}
	return minISR(s.before, topic)
}

func (s *stepReplay) setMinISR(step plans.Step) {
	n := minISR(s.after, step.Topic)
	for tp, sync := range s.inSync {
		if tp.Topic == step.Topic && s.layout[tp] != nil {
			s.checkSafe(step, tp, sync, n)
		}
	}
	s.minISR[step.Topic] = n
}

// checkSafe reports a step that leaves a partition with no replica in sync, or with fewer than min ISR. sync
// and minimum are the values after the step. Too few replicas are accepted if the partition had too few
// before, or if the plan's final state has too few.
func (s *stepReplay) checkSafe(step plans.Step, tp state.TopicPartition, sync, minimum int) {
	had := s.inSync[tp]
	declared := len(liveBrokers(s.before, layoutOf(s.after)[tp])) < minISR(s.after, tp.Topic)
	if had > 0 {
		assert.NotZero(s, sync, "step %d: %s has no living replica left", step.ID, show(tp))
	}
	if had >= s.minISROf(tp.Topic) && !declared {
		assert.GreaterOrEqual(s, sync, max(1, minimum), "step %d: %s falls below its min ISR", step.ID, show(tp))
	}
}

// checkResult checks that the steps end with the same replicas and leaders as the plan's changes.
func (s *stepReplay) checkResult() {
	assert.Equal(s, layoutOf(s.after), s.layout, "the steps end where the changes do")
	for _, c := range s.plan.Changes {
		for _, a := range c.Assignments {
			tp := state.TopicPartition{Topic: c.Topic, Partition: a.Partition}
			if s.layout[tp] != nil && alive(s.before, a.After[0]) {
				assert.Equal(s, a.After[0], s.leaders[tp], "the leader of %s after the steps", show(tp))
			}
		}
	}
}
