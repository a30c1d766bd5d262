package model

import (
	"cmp"
	"maps"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/specialtopics"
	"ballast/internal/wildcard"
	"ballast/planner/internal/report"
	"ballast/planner/internal/topology"
	"ballast/planner/placement"
	"ballast/plans"
	"ballast/state"
)

// Topic is a topic on its way through the planner.
type Topic struct {
	// Set by SelectTopics and NewScoped.
	Name       string
	Role       Role
	Live       *state.Topic        // nil if it does not exist
	Want       *config.Topic       // its block, or the rules for undeclared topics; nil without either
	Absent     *config.AbsentTopic // nil without an absent_topic block
	OutOfScope bool                // its declaration is outside of the scope
	Keys       *topicKeys          // nil if the scope has its whole declaration

	// Set by validate. Later stages can add errors.
	Errors     []diag.Diagnostic // the plan does not change a topic with errors
	AwaitsRack bool              // its rules name a rack that may be down, so its replicas stay

	// Set by place.
	topicPlacement

	// Set by changes.
	Configs map[string]state.ConfigValue // after the plan; nil if they are unreadable
	Change  *plans.Change                // nil if nothing changes
}

// Role is what a plan can do with a topic.
type Role int

const (
	RoleUnmanaged       Role = iota // undeclared or outside of the scope: it only counts as load
	RoleDeclared                    // follows its topic block
	RoleLeavesDraining              // undeclared: only leaves draining and dead brokers
	RoleLeavesDead                  // undeclared: only leaves dead brokers and dead log dirs
	RoleFollowsDefaults             // undeclared: follows config.Desired.UndeclaredRules
	RoleAbsent                      // must be deleted
	RoleBroken                      // its declaration has errors: it only counts as load
	RolePassive                     // outside of the scope: drains and the balance move it, within its rules
	RoleJournal                     // ballast's journal: it does not count as load
)

// Planned reports whether the plan places the topic's replicas.
func (t *Topic) Planned() bool {
	onlyLeavesBrokers := t.Role == RoleLeavesDraining || t.Role == RoleLeavesDead
	return len(t.Errors) == 0 && (t.HasSettings() || onlyLeavesBrokers || t.Role == RolePassive)
}

// Changeable reports whether the plan can change the topic. That includes topics whose replicas
// stay, because their leaders must leave brokers with leaders = false.
func (t *Topic) Changeable() bool {
	onlyLeadersMove := t.Role == RoleUnmanaged || t.Role == RoleJournal
	return t.Planned() || (t.Live != nil && onlyLeadersMove)
}

// HasSettings reports whether the plan brings the topic's replication factor and configs
// in line with want.
func (t *Topic) HasSettings() bool { return t.Role == RoleDeclared || t.Role == RoleFollowsDefaults }

// LivePartitions returns the partitions that exist now.
func (t *Topic) LivePartitions() []state.Partition {
	if t.Live == nil {
		return nil
	}
	return t.Live.Partitions
}

// Assignments returns the partitions that the plan changes or adds.
func (t *Topic) Assignments() []plans.Assignment {
	if t.Change == nil {
		return nil
	}
	return t.Change.Assignments
}

// Reject reports an error of a topic, which the plan then does not change.
func (t *Topic) Reject(code string, at config.Source, summary, detail string) {
	t.Errors = append(t.Errors, report.Diagnostic(diag.SeverityError, code, t.Name, at, summary, detail))
}

// Source returns the line that declares an attribute, or for "" the first line of the block.
func (t *Topic) Source(attribute string) config.Source {
	switch {
	case t.Want != nil:
		return t.Want.At(attribute)
	case t.Absent != nil:
		return t.Absent.Source
	}
	return config.Source{}
}

// SelectTopics returns every topic, live or declared, with its role, sorted by name.
func SelectTopics(d *config.Desired, s *state.Snapshot) []*Topic {
	known := map[string]*Topic{}
	find := func(name string) *Topic {
		if known[name] == nil {
			known[name] = &Topic{Name: name}
		}
		return known[name]
	}
	for i := range s.Topics {
		find(s.Topics[i].Name).Live = &s.Topics[i]
	}
	for i := range d.Topics {
		t := find(d.Topics[i].Name)
		t.Role = RoleDeclared
		t.Want = &d.Topics[i]
	}
	for i := range d.Absent {
		t := find(d.Absent[i].Name)
		t.Role = RoleAbsent
		t.Absent = &d.Absent[i]
	}
	for _, name := range d.Broken {
		find(name).Role = RoleBroken
	}
	out := make([]*Topic, 0, len(known))
	for _, t := range known {
		t.assignRole(d)
		out = append(out, t)
	}
	slices.SortFunc(out, func(a, b *Topic) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// assignRole sets the role of the journal or of an undeclared topic.
func (t *Topic) assignRole(d *config.Desired) {
	isJournal := d.Journal.Topic != "" && t.Name == d.Journal.Topic
	switch {
	case isJournal:
		t.Role = RoleJournal
	case t.Role == RoleUnmanaged && d.IsOfBrokenTeam(t.Name):
		t.Role = RoleBroken
	case t.Role == RoleUnmanaged && !wildcard.MatchAny(d.Unmanaged.Exclude, t.Name):
		t.useUndeclaredRules(d)
	}
	if (t.Role == RoleUnmanaged || t.Role == RoleJournal) && t.onDeadBroker(d) {
		t.Role = RoleLeavesDead
	}
	if isJournal && slices.ContainsFunc(d.Brokers, func(b config.Broker) bool { return b.Drain && t.Live.HasReplicasOn(b.ID) }) {
		t.Role = RoleLeavesDraining
	}
}

// onDeadBroker reports whether a topic has a replica on a broker that is dead for good, or
// that has such a log dir.
func (t *Topic) onDeadBroker(d *config.Desired) bool {
	return slices.ContainsFunc(d.Brokers, func(b config.Broker) bool { return b.HasDeadPart() && t.Live.HasReplicasOn(b.ID) })
}

// useUndeclaredRules applies the unmanaged block and the rules by pattern to an undeclared topic.
func (t *Topic) useUndeclaredRules(d *config.Desired) {
	t.Want, t.Errors = d.UndeclaredRules(t.Name)
	switch {
	case t.Want != nil:
		t.Role = RoleFollowsDefaults
	case d.Unmanaged.Replicas == config.UnmanagedDrain:
		t.Role = RoleLeavesDraining
	}
}

// IsDeleted reports whether the plan deletes the topic, if it exists.
func (t *Topic) IsDeleted() bool { return t.Role == RoleAbsent && len(t.Errors) == 0 }

// PartitionCount returns how many partitions a topic has after the plan.
func (t *Topic) PartitionCount() int {
	n := len(t.LivePartitions())
	if t.Role == RoleDeclared {
		n = max(n, t.Want.Partitions)
	}
	return n
}

// Factor returns a topic's replication factor after the plan: the declared one, or else
// the one that most of its partitions have.
func (t *Topic) Factor() int {
	if t.Want != nil && t.Want.ReplicationFactor > 0 {
		return t.Want.ReplicationFactor
	}
	return UsualFactor(t.Live)
}

// NewFactor returns the replication factor of new partitions. If none is declared, it is
// that of partition 0, as Kafka demands.
func (t *Topic) NewFactor() int {
	if t.Want == nil || (t.Want.ReplicationFactor > 0 && t.ChangesFactor(0)) || len(t.LivePartitions()) == 0 {
		return t.Factor()
	}
	if pin, ok := t.Want.Replicas.Pin[0]; ok && (t.Keys == nil || t.ChoosesBrokers(0)) {
		return len(pin)
	}
	return len(t.Live.Partitions[0].Target())
}

// UsualFactor returns the number of replicas that most partitions have, the larger one if
// two are as frequent; 0 for a topic that does not exist.
func UsualFactor(t *state.Topic) (usual int) {
	partitionsWith := map[int]int{}
	for i := range OrEmpty(t).Partitions {
		partitionsWith[len(t.Partitions[i].Target())]++
	}
	for _, factor := range slices.Sorted(maps.Keys(partitionsWith)) {
		if partitionsWith[factor] >= partitionsWith[usual] {
			usual = factor
		}
	}
	return usual
}

// OrEmpty returns a topic without partitions and configs instead of nil.
func OrEmpty(t *state.Topic) *state.Topic {
	if t == nil {
		return &state.Topic{}
	}
	return t
}

// PartitionName returns a name such as "orders-3".
func PartitionName(topic string, p int32) string {
	return state.TopicPartition{Topic: topic, Partition: p}.String()
}

// topicPlacement is the input and the result of placement for one topic.
type topicPlacement struct {
	Rules         *placement.Topic           // nil if the topic does not count as load
	EligibleIn    []int16                    // by rack: the number of eligible brokers
	LeavesCordons map[int32]bool             // by partition, see leaveCordons
	AwaitsSync    map[int32][]state.BrokerID // by partition: the lagging replicas that it waits for, see awaitSync

	After    [][]state.BrokerID           // by partition: its replicas after the plan
	Balanced map[int32]placement.Balanced // by partition: what the balance block changes
	NoRoom   []int16                      // brokers without the disk space for their share of the topic
}

// PartitionsWhere names the partitions of a topic for which a condition holds.
func (t *Topic) PartitionsWhere(holds func(partition int) bool) (names []string) {
	for i := range t.After {
		if holds(i) {
			names = append(names, PartitionName(t.Name, int32(i)))
		}
	}
	return names
}

// IgnoredKeys returns the globs of undeclared overrides that stay. Kafka's own topics keep
// all of theirs: the brokers set them when they create the topic.
func (t *Topic) IgnoredKeys() []string {
	switch {
	case t.Want == nil:
		return nil
	case specialtopics.IsKafkasOwn(t.Name):
		return []string{"*"}
	}
	return t.Want.IgnoreConfig
}

// ChoosesLeaders reports whether the topic's leaders block asks for balance or a place.
func (t *Topic) ChoosesLeaders() bool {
	if !t.ChoosesOrder() {
		return false
	}
	leaders := &t.Want.Leaders
	return leaders.Balance == config.BalanceTopic || len(leaders.Racks)+len(leaders.Brokers) > 0
}

// PinWaits reports whether a partition is on the brokers of its pin, and one of them is down.
func PinWaits(topo *topology.Topology, t *Topic, partition int32) bool {
	live := t.LivePartitions()
	pin := t.Want.Replicas.Pin[partition]
	isMet := int(partition) < len(live) && state.SameSet(live[partition].Target(), pin)
	return isMet && slices.ContainsFunc(pin, func(id state.BrokerID) bool { return topo.Broker(id).IsDown() })
}
