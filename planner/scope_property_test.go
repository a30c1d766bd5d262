package planner_test

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

// scopeOracle holds the input of a plan with a limited scope. Its methods work out from that input
// alone which changes are allowed. They do not trust the causes that the plan states.
type scopeOracle struct {
	*rapid.T
	desired  *config.Desired
	snapshot *state.Snapshot
	scope    plans.Scope
}

func TestOnlyAddressesInScopeStartChanges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s := drawEverything(t)
		checkAnyScope(t, d, s)
	})
}

// checkAnyScope draws a scope of addresses, and checks that no block outside of it causes a change.
func checkAnyScope(t *rapid.T, d *config.Desired, s *state.Snapshot) {
	isLeftOut := func(a plans.Address) bool { return rapid.Bool().Draw(t, "without "+string(a)) }
	addresses := slices.DeleteFunc(declaredAddresses(d, s), isLeftOut)
	in := scopeOracle{T: t, desired: d, snapshot: s, scope: plans.Only(addresses...)}
	t.Logf("scope: %v", addresses)
	p := planner.Make(d, s, planner.Options{Scope: in.scope})
	expectVerified(t, p)
	for _, c := range p.Changes {
		in.checkChange(c)
	}
	for _, m := range p.LogDirMoves {
		if !in.blockInScope(m.Broker).LogDirs.At(m.From).Drain {
			require.True(t, in.balances(m.Topic), "nothing in scope causes %+v", m)
		}
	}
	for _, step := range p.Steps {
		moves := []plans.Kind{plans.Demote, plans.Reassign, plans.ElectLeaders, plans.MoveLogDir}
		if step.Topic != "" && !in.scope.Has(plans.TopicAddress(step.Topic)) {
			require.Contains(t, moves, step.Kind, "a step is outside of the scope: %+v", step)
		}
	}
	// Work also has the addresses of changed ACLs and cordons.
	for address := range p.Work() {
		require.True(t, in.scope.Has(address), "the plan changes %s", address)
	}
	if len(addresses) == 0 {
		noErrors(t, p)
		require.Empty(t, p.Steps)
	}
	if what := planner.Undeclared(d, p); !p.Errored {
		require.Empty(t, what, "%+v", p.Changes)
	}
}

func declaredAddresses(d *config.Desired, s *state.Snapshot) []plans.Address {
	all, _ := planner.ScopeOf(d, s, planner.Options{Targets: []string{"*"}})
	return all.Addresses
}

// A plan whose scope is a list of keys changes no other value. It moves replicas only for keys
// about placement.
func TestOnlyKeysInScopeStartChanges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s := drawEverything(t)
		var keys []plans.Key
		for _, key := range declaredKeys(d, s) {
			if rapid.Bool().Draw(t, key.Describe()) {
				keys = append(keys, key)
			}
		}
		scope := plans.OnlyKeys(keys)
		p := planner.Make(d, s, planner.Options{Scope: scope})
		expectVerified(t, p)
		for e := range p.Edits() {
			a := e.Assignment
			changesFactor := a != nil && len(a.Before) > 0 && len(a.Before) != len(a.After)
			hasFactor := scope.HasKey(plans.TopicKey(e.Topic(), plans.FieldReplicationFactor, e.Item)) ||
				scope.HasKey(plans.TopicKey(e.Topic(), plans.FieldReplicas, "")) // with a pin
			if e.Field != plans.FieldReplicationFactor {
				require.True(t, scope.Covers(&e), "%+v", e)
			}
			if changesFactor {
				require.True(t, hasFactor, "%+v", e)
			}
		}
		if what := planner.Undeclared(d, p); !p.Errored {
			require.Empty(t, what, "%+v", p.Changes)
		}
	})
}

// declaredKeys returns the keys of brokers and of existing topics, with one for each partition's factor.
func declaredKeys(d *config.Desired, s *state.Snapshot) (keys []plans.Key) {
	for _, b := range d.Brokers {
		for _, field := range []plans.Field{plans.FieldDrain, plans.FieldDead, plans.FieldLeaders} {
			keys = append(keys, plans.BrokerKey(b.ID, field, ""))
		}
	}
	for _, t := range d.Topics {
		live := s.Topic(t.Name)
		if live == nil {
			continue
		}
		for _, field := range []plans.Field{plans.FieldPartitions, plans.FieldReplicas, plans.FieldLeaders} {
			keys = append(keys, plans.TopicKey(t.Name, field, ""))
		}
		for _, name := range slices.Sorted(maps.Keys(t.Config)) {
			keys = append(keys, plans.TopicKey(t.Name, plans.FieldConfig, name))
		}
		for i := range live.Partitions {
			keys = append(keys, plans.TopicKey(t.Name, plans.FieldReplicationFactor, strconv.Itoa(i)))
		}
	}
	return keys
}

func (in scopeOracle) checkChange(c plans.Change) {
	for _, a := range c.Assignments {
		for _, id := range state.Without(a.After, a.Before) {
			require.False(in, in.desired.DeclaredBroker(id).Drain, "%s: draining broker %d gets a replica", c.Topic, id)
		}
	}
	if in.scope.Has(plans.TopicAddress(c.Topic)) {
		return
	}
	require.Equal(in, plans.Update, c.Action)
	require.Nil(in, c.Partitions)
	require.Nil(in, c.ReplicationFactor)
	require.Empty(in, c.Config)
	for _, a := range c.Assignments {
		live := &in.snapshot.Topic(c.Topic).Partitions[a.Partition]
		require.Len(in, a.After, len(live.Target()), "%s: %+v", c.Topic, a)
		if in.balances(c.Topic) && !live.InFlight() {
			continue
		}
		require.True(in, in.causesRemovals(live, a.After), "%s loses a replica without a cause: %+v", c.Topic, a)
		hasCause := in.causesLeader(live, a.After) || in.gainsBetterLeader(c.Topic, live.Target(), a.After[0])
		require.True(in, hasCause, "%s gets another leader without a cause: %+v", c.Topic, a)
	}
}

// balances reports whether the balance block is in scope and can move a topic.
func (in scopeOracle) balances(topic string) bool {
	isPlaced := in.desired.Topic(topic) != nil || in.desired.Unmanaged.Replicas == config.UnmanagedPlace
	return in.scope.Has(plans.BalanceAddress) && isPlaced
}

// causesRemovals reports whether a block in scope explains each replica that a partition loses,
// such as by draining its broker or log dir. A partition that moves anyway can also leave cordoned
// brokers, because Kafka refuses new lists that name one.
func (in scopeOracle) causesRemovals(live *state.Partition, after []state.BrokerID) bool {
	removed := state.Without(live.Target(), after)
	isEmptied := func(id state.BrokerID) bool {
		block := in.blockInScope(id)
		onFailedDisk := slices.Contains(live.Offline, id) && block.HasDeadPart()
		return block.Drain || block.Dead || onFailedDisk || block.LogDirs.At(live.LogDirs.On(id)).Drain
	}
	movesAnyway := slices.ContainsFunc(removed, isEmptied)
	for _, id := range removed {
		b := in.snapshot.Broker(id)
		leavesCordon := movesAnyway && b != nil && b.Cordoned
		if !isEmptied(id) && !leavesCordon {
			return false
		}
	}
	return true
}

// causesLeader reports whether the scope explains the preferred leader of a partition that changes.
func (in scopeOracle) causesLeader(live *state.Partition, after []state.BrokerID) bool {
	before := live.Target()
	if in.blockInScope(live.Leader).NoLeaders || in.blockInScope(after[0]).Leads {
		return true
	}
	moves := !state.SameSet(before, after)
	for i, id := range before {
		block, at := in.blockInScope(id), slices.Index(after, id)
		if (block.NoLeaders && at > i && after[0] == before[0]) || (block.Leads && at >= 0 && at < i) {
			return true
		}
	}
	for _, id := range before { // in the order in which they take over
		if in.blockInScope(id).NoLeaders {
			return true
		}
		if b := in.snapshot.Broker(id); b.ReplicaState(live).CanLead() {
			return moves && (id != before[0] || id == after[0] || !slices.Contains(after, id))
		}
	}
	return moves
}

// gainsBetterLeader reports whether a partition's new leader is a new replica that the files prefer to the old
// preferred leader. Keeping the old one would cause drift, so the scope does not matter.
func (in scopeOracle) gainsBetterLeader(topic string, before []state.BrokerID, leader state.BrokerID) bool {
	isDemoted := func(id state.BrokerID) bool { return in.desired.DeclaredBroker(id).NoLeaders }
	if slices.Contains(before, leader) || isDemoted(leader) {
		return false
	}
	if lists.All(before, isDemoted) {
		return true
	}
	rules := in.desired.DeclarationOf(topic)
	return rules != nil && in.placeOf(leader, rules.Leaders) < in.placeOf(before[0], rules.Leaders)
}

// placeOf returns the position of the first broker, rack or site of a leader preference that matches a broker.
func (in scopeOracle) placeOf(id state.BrokerID, l config.Leaders) int {
	rack := in.desired.DeclaredBroker(id).Rack
	if b := in.snapshot.Broker(id); b != nil {
		rack = cmp.Or(rack, b.Rack)
	}
	matches := slices.Concat(
		lists.Map(l.Brokers, func(preferred state.BrokerID) bool { return preferred == id }),
		lists.Map(l.Racks, func(preferred string) bool { return preferred == rack }),
		lists.Map(l.Sites, func(preferred string) bool { return preferred == in.desired.Sites.Of(rack) }),
	)
	return slices.Index(append(matches, true), true)
}

// blockInScope returns the block of a broker, or an empty one if it is outside of the scope.
func (in scopeOracle) blockInScope(id state.BrokerID) config.Broker {
	if !in.scope.Has(plans.BrokerAddress(id)) {
		return config.Broker{ID: id}
	}
	return in.desired.DeclaredBroker(id)
}

// A broker block outside of the scope does not change topics that already match their declaration.
func TestABrokerOutsideOfTheScopeChangesNoTopicInScope(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s := drawApplied(t)
		checkBrokerOutsideOfTheScope(t, d, s)
	})
}

func checkBrokerOutsideOfTheScope(t *rapid.T, d *config.Desired, s *state.Snapshot) {
	block := d.DeclaredBroker(rapid.SampledFrom(brokerIDs(s)).Draw(t, "broker"))
	if block.Drain {
		return
	}
	block.Drain = rapid.Bool().Draw(t, "drain")
	block.NoLeaders = !block.Drain
	setBlock(d, block)
	logInput(t, d, s)
	scope := plans.Only(slices.DeleteFunc(declaredAddresses(d, s), func(a plans.Address) bool {
		return a == plans.BrokerAddress(block.ID)
	})...)
	p := planner.Make(d, s, planner.Options{Scope: scope})
	expectVerified(t, p)
	for _, c := range p.Changes {
		// A topic without replicas on the broker treats the drain as complete. If that leaves its
		// site with one rack less, the other racks can take more replicas, so the topic can change.
		require.NotEmpty(t, d.Sites, "%+v", c)
		require.False(t, s.Topic(c.Topic).HasReplicasOn(block.ID), "%+v: %+v", c, block)
	}
}
