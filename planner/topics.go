package planner

import (
	"cmp"
	"maps"
	"slices"

	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// topic is a topic on its way through the planner.
type topic struct {
	// Set by selectTopics and newScoped.
	name       string
	role       role
	live       *state.Topic        // nil if it does not exist
	want       *config.Topic       // its block, or the rules for undeclared topics; nil without either
	absent     *config.AbsentTopic // nil without an absent_topic block
	outOfScope bool                // its declaration is outside of the scope
	keys       *topicKeys          // nil if the scope has its whole declaration

	// Set by validate. Later stages can add errors.
	errors     []config.Diagnostic // the plan does not change a topic with errors
	awaitsRack bool                // its rules name a rack that may be down, so its replicas stay

	// Set by place.
	topicPlacement

	// Set by changes.
	configs map[string]state.ConfigValue // after the plan; nil if they are unreadable
	change  *plans.Change                // nil if nothing changes
}

// role is what a plan can do with a topic.
type role int

const (
	roleUnmanaged       role = iota // undeclared or outside of the scope: it only counts as load
	roleDeclared                    // follows its topic block
	roleLeavesDraining              // undeclared: only leaves draining and dead brokers
	roleLeavesDead                  // undeclared: only leaves dead brokers and dead log dirs
	roleFollowsDefaults             // undeclared: follows config.Desired.UndeclaredRules
	roleAbsent                      // must be deleted
	roleBroken                      // its declaration has errors: it only counts as load
	rolePassive                     // outside of the scope: drains and the balance move it, within its rules
	roleJournal                     // ballast's journal: it does not count as load
)

// planned reports whether the plan places the topic's replicas.
func (t *topic) planned() bool {
	onlyLeavesBrokers := t.role == roleLeavesDraining || t.role == roleLeavesDead
	return len(t.errors) == 0 && (t.hasSettings() || onlyLeavesBrokers || t.role == rolePassive)
}

// changeable reports whether the plan can change the topic. That includes topics whose replicas
// stay, because their leaders must leave brokers with leaders = false.
func (t *topic) changeable() bool {
	onlyLeadersMove := t.role == roleUnmanaged || t.role == roleJournal
	return t.planned() || (t.live != nil && onlyLeadersMove)
}

// hasSettings reports whether the plan brings the topic's replication factor and configs
// in line with want.
func (t *topic) hasSettings() bool { return t.role == roleDeclared || t.role == roleFollowsDefaults }

// livePartitions returns the partitions that exist now.
func (t *topic) livePartitions() []state.Partition {
	if t.live == nil {
		return nil
	}
	return t.live.Partitions
}

// assignments returns the partitions that the plan changes or adds.
func (t *topic) assignments() []plans.Assignment {
	if t.change == nil {
		return nil
	}
	return t.change.Assignments
}

// reject reports an error of a topic, which the plan then does not change.
func (t *topic) reject(code string, at config.Source, summary, detail string) {
	t.errors = append(t.errors, diagnostic(config.SeverityError, code, t.name, at, summary, detail))
}

// source returns the line that declares an attribute, or for "" the first line of the block.
func (t *topic) source(attribute string) config.Source {
	switch {
	case t.want != nil:
		return t.want.At(attribute)
	case t.absent != nil:
		return t.absent.Source
	}
	return config.Source{}
}

// selectTopics returns every topic, live or declared, with its role, sorted by name.
func selectTopics(d *config.Desired, s *state.Snapshot) []*topic {
	known := map[string]*topic{}
	find := func(name string) *topic {
		if known[name] == nil {
			known[name] = &topic{name: name}
		}
		return known[name]
	}
	for i := range s.Topics {
		find(s.Topics[i].Name).live = &s.Topics[i]
	}
	for i := range d.Topics {
		t := find(d.Topics[i].Name)
		t.role = roleDeclared
		t.want = &d.Topics[i]
	}
	for i := range d.Absent {
		t := find(d.Absent[i].Name)
		t.role = roleAbsent
		t.absent = &d.Absent[i]
	}
	for _, name := range d.Broken {
		find(name).role = roleBroken
	}
	out := make([]*topic, 0, len(known))
	for _, t := range known {
		t.assignRole(d)
		out = append(out, t)
	}
	slices.SortFunc(out, func(a, b *topic) int { return cmp.Compare(a.name, b.name) })
	return out
}

// assignRole sets the role of the journal or of an undeclared topic.
func (t *topic) assignRole(d *config.Desired) {
	isJournal := d.Journal.Topic != "" && t.name == d.Journal.Topic
	switch {
	case isJournal:
		t.role = roleJournal
	case t.role == roleUnmanaged && d.IsOfBrokenTeam(t.name):
		t.role = roleBroken
	case t.role == roleUnmanaged && !config.MatchesAny(d.Unmanaged.Exclude, t.name):
		t.useUndeclaredRules(d)
	}
	if (t.role == roleUnmanaged || t.role == roleJournal) && t.onDeadBroker(d) {
		t.role = roleLeavesDead
	}
	if isJournal && slices.ContainsFunc(d.Brokers, func(b config.Broker) bool { return b.Drain && t.live.HasReplicasOn(b.ID) }) {
		t.role = roleLeavesDraining
	}
}

// onDeadBroker reports whether a topic has a replica on a broker that is dead for good, or
// that has such a log dir.
func (t *topic) onDeadBroker(d *config.Desired) bool {
	return slices.ContainsFunc(d.Brokers, func(b config.Broker) bool { return b.HasDeadPart() && t.live.HasReplicasOn(b.ID) })
}

// useUndeclaredRules applies the unmanaged block and the rules by pattern to an undeclared topic.
func (t *topic) useUndeclaredRules(d *config.Desired) {
	t.want, t.errors = d.UndeclaredRules(t.name)
	switch {
	case t.want != nil:
		t.role = roleFollowsDefaults
	case d.Unmanaged.Replicas == config.UnmanagedDrain:
		t.role = roleLeavesDraining
	}
}

// isDeleted reports whether the plan deletes the topic, if it exists.
func (t *topic) isDeleted() bool { return t.role == roleAbsent && len(t.errors) == 0 }

// partitionCount returns how many partitions a topic has after the plan.
func (t *topic) partitionCount() int {
	n := len(t.livePartitions())
	if t.role == roleDeclared {
		n = max(n, t.want.Partitions)
	}
	return n
}

// factor returns a topic's replication factor after the plan: the declared one, or else
// the one that most of its partitions have.
func (t *topic) factor() int {
	if t.want != nil && t.want.ReplicationFactor > 0 {
		return t.want.ReplicationFactor
	}
	return usualFactor(t.live)
}

// newFactor returns the replication factor of new partitions. If none is declared, it is
// that of partition 0, as Kafka demands.
func (t *topic) newFactor() int {
	if t.want == nil || (t.want.ReplicationFactor > 0 && t.changesFactor(0)) || len(t.livePartitions()) == 0 {
		return t.factor()
	}
	if pin, ok := t.want.Replicas.Pin[0]; ok && (t.keys == nil || t.choosesBrokers(0)) {
		return len(pin)
	}
	return len(t.live.Partitions[0].Target())
}

// usualFactor returns the number of replicas that most partitions have, the larger one if
// two are as frequent; 0 for a topic that does not exist.
func usualFactor(t *state.Topic) (usual int) {
	partitionsWith := map[int]int{}
	for i := range orEmpty(t).Partitions {
		partitionsWith[len(t.Partitions[i].Target())]++
	}
	for _, factor := range slices.Sorted(maps.Keys(partitionsWith)) {
		if partitionsWith[factor] >= partitionsWith[usual] {
			usual = factor
		}
	}
	return usual
}

// orEmpty returns a topic without partitions and configs instead of nil.
func orEmpty(t *state.Topic) *state.Topic {
	if t == nil {
		return &state.Topic{}
	}
	return t
}

func partitionName(topic string, p int32) string {
	return state.TopicPartition{Topic: topic, Partition: p}.String()
}
