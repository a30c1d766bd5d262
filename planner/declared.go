package planner

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/config"
	"ballast/config/specialtopics"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/planner/placement"
	"ballast/planner/plans"
	"ballast/state"
)

// This file checks that a saved plan does only what a configuration declares. The plan file can come from an
// untrusted source.

// Undeclared names the first change of a plan that a configuration does not ask for, such
// as `deletes topic "a"`, or returns "". Which of the allowed brokers get the replicas is up
// to the plan, since that depends on the cluster.
func Undeclared(d *config.Desired, p *plans.Plan) string {
	before := snapshotBefore(p)
	c := newClusterModel(d, before)
	topics := map[string]*topicModel{}
	for _, t := range selectTopics(d, before) {
		topics[t.name] = t
	}
	for i := range p.Changes {
		if what := undeclaredChange(c, topics[p.Changes[i].Topic], &p.Changes[i]); what != "" {
			return fmt.Sprintf("%s topic %q", what, p.Changes[i].Topic)
		}
	}
	for _, m := range p.LogDirMoves {
		blocks := d.DeclaredBroker(m.Broker).LogDirs
		hasCause := blocks.At(m.From).Drain || d.Balance.Uses(config.ByDisk)
		if !hasCause || blocks.At(m.To).Empties() {
			return fmt.Sprintf("moves %s to log dir %q of broker %d", m.TopicPartition, m.To, m.Broker)
		}
	}
	for _, b := range p.Brokers {
		if !allowsCordonChanges(d, &b) {
			return fmt.Sprintf("changes the cordon of broker %d", b.ID)
		}
	}
	return cmp.Or(undeclaredAccess(d, p.Access), undeclaredValues(d, p.Values))
}

// allowsCordonChanges reports whether the configuration allows all that a plan does to a broker's cordon.
func allowsCordonChanges(d *config.Desired, b *plans.Broker) bool {
	// Apply can lift a cordon for a while and then restore it, but only for a declared drain.
	if (b.KeepsCordon || b.LiftsCordon) && !d.DeclaredBroker(b.ID).Drain {
		return false
	}
	if b.Cordons == nil {
		return true // The plan neither sets nor removes the cordon.
	}
	// Setting the cordon needs drain = true, and removing it needs drain = false.
	setsCordon := *b.Cordons
	return slices.ContainsFunc(d.Brokers, func(block config.Broker) bool {
		if block.ID != b.ID {
			return false
		}
		if setsCordon {
			return block.Drain
		}
		return block.Undrain && !block.Drain
	})
}

// snapshotBefore returns the brokers and the changed partitions as the plan found them.
func snapshotBefore(p *plans.Plan) *state.Snapshot {
	s := &state.Snapshot{}
	// These brokers can be trusted, because apply refuses the plan if the cluster has other ones.
	for _, b := range p.Assumptions.Brokers {
		s.Brokers = append(s.Brokers, state.Broker{ID: b.ID, Rack: b.Rack})
	}
	for _, change := range p.Changes {
		t := state.Topic{Name: change.Topic}
		for _, a := range change.Assignments {
			t.Partitions = append(t.Partitions, state.Partition{ID: a.Partition, Replicas: a.Before})
		}
		s.Topics = append(s.Topics, t)
	}
	return s
}

// undeclaredChange says what a change does that the configuration does not ask for, or returns "". The result is
// the start of a phrase that ends with the topic: "adds partitions to" becomes `adds partitions to topic "a"`.
func undeclaredChange(c *clusterModel, t *topicModel, change *plans.Change) string {
	changesPartitions := change.Partitions != nil || len(change.Assignments) > 0
	if changesPartitions && change.Hosted != c.config.Cluster.Hosted {
		return "ignores place_replicas for"
	}
	keepsPartitionCount := change.Action == plans.Update && change.Partitions == nil
	if specialtopics.IsKafkasOwn(t.name) && !keepsPartitionCount {
		return "breaks Kafka's own"
	}
	if change.Action == plans.Delete {
		if t.role != roleAbsent || !allowsDeletion(t.absent, change) {
			return "deletes"
		}
		return ""
	}
	createsPartitions := change.Action == plans.Create || change.Partitions != nil
	if createsPartitions && t.role != roleDeclared {
		return "changes"
	}
	if !t.followsDeclaration() && len(change.Config) > 0 {
		return "changes"
	}
	if change.Partitions != nil && change.Partitions.After != t.want.Partitions {
		return "adds partitions to"
	}
	if change.Hosted && change.Action == plans.Create && change.ReplicationFactor.After != t.want.ReplicationFactor {
		return "changes the number of replicas of"
	}
	if change.AllowDataLoss && (t.want == nil || !givesConsent(t.want.AllowDataLoss, change.NeededConsent())) {
		return "allows data loss in"
	}
	for i := range change.Config {
		if k := &change.Config[i]; !asksFor(t, k) {
			return "changes " + k.Name + " of"
		}
	}
	for i := range change.Assignments {
		a := change.Assignments[i]
		what := undeclaredMove(c, t, change.Action, &a)
		if a.Origin != nil {
			// Apply cancels the running move Origin -> Before. So the move Origin -> After must be allowed, too.
			fromOrigin := a
			fromOrigin.Before = a.Origin
			what = cmp.Or(what, undeclaredMove(c, t, change.Action, &fromOrigin))
		}
		if what != "" {
			return what
		}
	}
	return ""
}

// allowsDeletion reports whether an absent_topic block allows everything that the deletion of its topic may remove.
func allowsDeletion(block *config.AbsentTopic, change *plans.Change) bool {
	isWithinLimit := change.MaxBytes != nil && *change.MaxBytes <= block.MaxBytes
	addsRemote := change.AllowRemote && !block.AllowRemote
	addsUnknownSize := change.AllowUnknownSize && !block.AllowUnknownSize
	return isWithinLimit && !addsRemote && !addsUnknownSize
}

// undeclaredMove says what a change of a partition does that the topic's rules do not allow, or returns "".
// The result is the start of a phrase, as in undeclaredChange.
func undeclaredMove(c *clusterModel, t *topicModel, action plans.Action, a *plans.Assignment) string {
	added := state.Without(a.After, a.Before)
	removed := state.Without(a.Before, a.After)
	if len(added)+len(removed) == 0 {
		return "" // Only the leader changes.
	}
	if t.isPinned(a.Partition) { // A pin replaces all other rules.
		if !state.SameSet(t.want.Replicas.Pin[a.Partition], a.After) {
			return "does not follow the pins of"
		}
		return ""
	}
	if t.want == nil {
		if !allowsMoveWithoutRules(c, t, a, added, removed) {
			return "moves replicas of"
		}
		return undeclaredBrokerUse(c, t, a, added)
	}
	getsUndeclaredFactor := len(a.After) != len(a.Before) && len(a.After) != t.want.ReplicationFactor
	// An added partition is exempt. Kafka requires it to have as many replicas as the existing partitions,
	// whatever the declared factor is.
	isAddedPartition := len(a.Before) == 0 && action == plans.Update
	if getsUndeclaredFactor && !isAddedPartition {
		return "changes the number of replicas of"
	}
	return undeclaredBrokerUse(c, t, a, added)
}

// allowsMoveWithoutRules reports whether a topic without rules can make a move. The move must keep the number of
// replicas. It must also leave a broker that is being emptied, or return to brokers whose drain has ended.
func allowsMoveWithoutRules(c *clusterModel, t *topicModel, a *plans.Assignment, added, removed []state.BrokerID) bool {
	isBeingEmptied := func(id state.BrokerID) bool {
		emptiesLogDir := slices.ContainsFunc(c.broker(id).logDirBlocks, config.LogDir.Empties)
		return c.broker(id).drains || emptiesLogDir
	}
	hasUndrain := func(id state.BrokerID) bool { return c.config.DeclaredBroker(id).Undrain }
	// After drain = false, a plan can cancel a running move. The replicas then return to the broker.
	cancelsDrainMove := a.OnlyCancels() && lists.All(added, hasUndrain)
	hasCause := slices.ContainsFunc(removed, isBeingEmptied) || cancelsDrainMove
	canMove := slices.Contains([]topicRole{roleLeavesDraining, roleLeavesDead, roleAbsent, roleBroken}, t.role)
	return canMove && hasCause && len(added) == len(removed)
}

// undeclaredBrokerUse names an added broker that is not eligible or whose rack gets too many replicas, or returns "".
// The result is the start of a phrase, as in undeclaredChange.
func undeclaredBrokerUse(c *clusterModel, t *topicModel, a *plans.Assignment, added []state.BrokerID) string {
	for _, id := range added {
		if b := c.broker(id); b.Unregistered || b.drains || !c.allows(t.want, b) {
			return fmt.Sprintf("uses broker %d for", id)
		}
	}
	inRackBefore := c.countByDomain(c.indexes(a.Before))
	inRackAfter := c.countByDomain(c.indexes(a.After))
	bounds := declaredRackBounds(c, t.want)
	for _, id := range added {
		rack := c.broker(id).rackIndex
		// A rack that is already above its bound can stay there. A drain only replaces replicas, and does not repair
		// the spread of a topic that is outside of the scope.
		allowed := max(bounds[rack].Max, inRackBefore[rack])
		if inRackAfter[rack] > allowed {
			return fmt.Sprintf("uses broker %d for", id)
		}
	}
	return ""
}

// declaredRackBounds returns how many replicas of a partition each rack can have by the declaration
// alone. An even spread has no bounds here, because it also depends on the cluster.
func declaredRackBounds(c *clusterModel, want *config.Topic) []placement.Bound {
	var rules placement.Topic
	if want != nil {
		rules.RackSpread, _ = rackRule(c, want)
		rules.PerRack = perRack(c.topology, want)
	}
	const unlimited = maxBrokers // No partition can have more replicas.
	switch rules.RackSpread {
	case placement.SpreadPerRack:
		return rules.Bounds(c.domains, unlimited, nil) // The bounds of per_rack do not depend on the brokers.
	case placement.SpreadDistinct:
		bounds := c.domains.Unbounded(unlimited)
		for rack := range c.domains.NoRack() { // The domains below NoRack are the real racks.
			bounds[rack].Max = 1
		}
		bounds[c.domains.NoRack()].Max = 1 // All brokers without a rack count as one rack.
		return bounds
	default:
		return c.domains.Unbounded(unlimited)
	}
}

// asksFor reports whether the topic's declaration asks for the config change k.
func asksFor(t *topicModel, k *plans.ConfigChange) bool {
	_, plannedOverride := k.Step().Own()
	canReset := t.role == roleDeclared && !topicconfig.IsForeignKey(k.Name, t.ignoredKeys())
	if plannedOverride == plans.Absent && !canReset {
		return false
	}
	declaredOverride := plans.SetOrAbsent(plans.ValueIn(t.want.Config, k.Name))
	return plans.ConfigKey(t.name, k.Name).Same(plannedOverride, declaredOverride)
}
