package plans

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// Stale returns a sentence for each change in the cluster that makes a plan unsafe to apply.
// Changes that the plan itself has made do not count, so an interrupted plan can be resumed. Stale
// does not check whether brokers are alive, because the health gates of apply wait for that.
func Stale(p *Plan, live *state.Snapshot) []string {
	s := &staleCheck{plan: p, live: live}
	s.compare("the cluster", p.Cluster.ID, live.ClusterID)
	for i := range p.Changes {
		s.checkTopic(&p.Changes[i])
	}
	s.checkLogDirs()
	if s.placesReplicas { // The calls of checkTopic above work this out.
		s.checkBrokers()
	}
	return append(s.found, StaleValues(p, live)...)
}

// StaleValues is the part of Stale that checks plain values, such as quotas. It skips the entities
// whose values the snapshot does not have.
func StaleValues(p *Plan, live *state.Snapshot) (found []string) {
	for i := range p.Values {
		c := &p.Values[i]
		if values, known := live.ValuesOf(c.Entity); known && c.Conflict(values) != "" {
			found = append(found, c.Entity.Words()+": "+c.Conflict(values))
		}
	}
	return found
}

// HasStaleReplicas reports whether replica lists have changed so that the plan cannot finish. That includes the
// cancellation of a move that the plan only waits for. It needs only the cluster's metadata.
func HasStaleReplicas(p *Plan, live *state.Snapshot) bool {
	for _, m := range p.InFlight {
		tp := state.TopicPartition{Topic: m.Topic, Partition: m.Partition}
		if now := live.Partition(tp); m.Wanted && now != nil && !state.SameSet(now.Target(), m.Target) {
			return true
		}
	}
	s := &staleCheck{plan: p, live: live}
	for i := range p.Changes {
		if c := &p.Changes[i]; c.Action == Update && live.Topic(c.Topic) != nil {
			s.checkPartitions(c.Topic, c, live.Topic(c.Topic))
		}
	}
	return len(s.found) > 0
}

// staleCheck compares what a plan assumes with a cluster.
type staleCheck struct {
	plan *Plan
	live *state.Snapshot
	// placesReplicas is true if some replicas are not yet on their planned brokers. Only then does a
	// change of the brokers or their racks make the plan stale.
	placesReplicas bool
	found          []string
}

// compare records a difference if the planned and the live description of a subject differ.
func (s *staleCheck) compare(subject, planned, live string) {
	if planned != live {
		s.report(subject, planned, live)
	}
}

func (s *staleCheck) report(subject, planned, live string) {
	s.found = append(s.found, fmt.Sprintf("%s: was %s when the plan was made, but is now %s", subject, planned, live))
}

func (s *staleCheck) checkTopic(c *Change) {
	t := s.live.Topic(c.Topic)
	subject := TopicAddress(c.Topic).Words()
	isRecreated := t != nil && c.TopicID != "" && t.ID != c.TopicID
	switch {
	case isRecreated:
		s.report(subject, "the topic with id "+c.TopicID, "another topic of that name")
	case c.Action == Delete:
		return // The step itself checks the topic's size, right before it deletes.
	case t == nil && c.Action == Create:
		// The topic is still to be created. The plan has chosen its brokers, unless the cluster places replicas itself.
		s.placesReplicas = s.placesReplicas || !c.Hosted
	case t == nil:
		s.report(subject, "an existing topic", "deleted")
	default:
		s.checkPartitions(subject, c, t)
		s.checkConfigs(subject, c, t)
	}
}

// checkPartitions checks that the number of partitions, and each changed replica list, is either as
// before the change or as after it.
func (s *staleCheck) checkPartitions(subject string, c *Change, t *state.Topic) {
	count := len(t.Partitions)
	lacksPlannedCount := c.Partitions != nil && count != c.Partitions.After
	// A topic that the plan creates gets all its partitions at once, so it has no old count to grow from.
	mustStillGrow := lacksPlannedCount && c.Action != Create && count == c.Partitions.Before
	if lacksPlannedCount && !mustStillGrow {
		s.compare(subject, phrase.Count(c.Partitions.Before, "partition"), phrase.Count(count, "partition"))
		return
	}
	for i := range c.Assignments {
		a := &c.Assignments[i]
		isNewPartition := len(a.Before) == 0
		if mustStillGrow && isNewPartition {
			s.placesReplicas = true
			continue
		}
		var replicas []state.BrokerID
		if int(a.Partition) < count {
			replicas = t.Partitions[a.Partition].Target()
		}
		if slices.Equal(replicas, a.After) {
			continue
		}
		s.placesReplicas = true
		if !a.IsStopover(replicas) { // A stopover is a list that apply itself sets on the way to a.After.
			s.compare(moveOf(c.Topic, a).Key().String(), fmt.Sprint(a.Before), fmt.Sprint(replicas))
		}
	}
}

// checkConfigs checks that each override is either as before the change or as after it. It also
// checks the overrides that the plan keeps, but not those that other tools manage.
func (s *staleCheck) checkConfigs(subject string, c *Change, t *state.Topic) {
	before, wasReadable := s.plan.Assumptions.Overrides[c.Topic]
	if c.Action == Update && (!wasReadable || t.Config == nil) {
		if len(c.Config) > 0 {
			s.report(subject, "readable configs", "unreadable ones")
		}
		return
	}
	for _, name := range s.comparedConfigs(c, t) {
		key, now := ConfigKey(c.Topic, name), Override(t, name)
		old := SetOrAbsent(ValueIn(before, name))
		planned := old
		if k := c.Changed(name); k != nil {
			_, planned = k.Step().Own()
		}
		switch {
		case key.Same(now, planned):
			continue
		case c.Action == Create && t.Config != nil: // Somebody else has created the topic, with other configs.
			nowWords := key.ShowApart(now, planned)[0] // Rounding must not make it look like the planned value.
			s.report(subject+", "+name, "no topic", "a topic where it is "+nowWords)
		case !key.Same(now, old):
			words := key.ShowApart(old, now)
			oldWords, nowWords := words[0], words[1]
			s.report(subject+", "+name, oldWords, nowWords)
		}
	}
}

// comparedConfigs returns the sorted names of the configs that checkConfigs compares for a topic.
func (s *staleCheck) comparedConfigs(c *Change, t *state.Topic) []string {
	names := keysOf(s.plan.Assumptions.Overrides[c.Topic])
	for _, k := range c.Config {
		names = append(names, k.Name)
	}
	for name := range t.Overrides() {
		if c.Action == Update && !topicconfig.IsForeignKey(name, s.plan.Assumptions.Ignored[c.Topic]) {
			names = append(names, name)
		}
	}
	return lists.SortedUnique(names)
}

// checkLogDirs checks that each replica that moves between log dirs is in its source or its
// target. It skips a replica whose log dir the broker does not report, since apply checks that
// before it starts the move.
func (s *staleCheck) checkLogDirs() {
	for _, m := range s.plan.LogDirMoves {
		subject := fmt.Sprintf("%s on broker %d", m.TopicPartition, m.Broker)
		partition := s.live.Partition(m.TopicPartition)
		if partition == nil || !slices.Contains(partition.Replicas, m.Broker) {
			s.compare(subject, strconv.Quote(m.From), "not on this broker")
		} else if path := partition.LogDirs.On(m.Broker); path != "" && path != m.To {
			s.compare(subject, strconv.Quote(m.From), strconv.Quote(path))
		}
	}
}

// checkBrokers compares the registered brokers and their racks with those of the plan. Some clusters do not
// list a broker that is down, or list it without its rack. So two kinds of brokers count as unchanged: a missing one
// that still has replicas, and one that is down and shows no rack.
func (s *staleCheck) checkBrokers() {
	const unregistered = "not registered"
	registeredIn := func(rack string) string { return fmt.Sprintf("registered in rack %q", rack) }
	planned := map[state.BrokerID]bool{}
	for _, b := range s.plan.Assumptions.Brokers {
		planned[b.ID] = true
		subject := BrokerAddress(b.ID).Words()
		now := s.live.Broker(b.ID)
		if now == nil {
			hasReplicas := slices.ContainsFunc(s.live.Topics, func(t state.Topic) bool { return t.HasReplicasOn(b.ID) })
			if !hasReplicas {
				s.compare(subject, registeredIn(b.Rack), unregistered)
			}
			continue
		}
		bothRacksKnown := now.Rack != "" && b.Rack != ""
		if now.Alive || bothRacksKnown {
			s.compare(subject, registeredIn(b.Rack), registeredIn(now.Rack))
		}
	}
	for _, b := range s.live.Brokers {
		if !planned[b.ID] {
			s.compare(BrokerAddress(b.ID).Words(), unregistered, registeredIn(b.Rack))
		}
	}
}

// keysOf returns the keys of all the given maps, sorted.
func keysOf[V any](all ...map[string]V) []string {
	keys := map[string]V{}
	for _, m := range all {
		maps.Copy(keys, m)
	}
	return slices.Sorted(maps.Keys(keys))
}
