package planner

import (
	"slices"

	"ballast/config"
	"ballast/planner/internal/model"
	"ballast/planner/internal/space"
	"ballast/planner/internal/topology"
	"ballast/planner/placement"
	"ballast/state"
)

// This file translates brokers, topics and their rules for package placement.

// placementBrokers returns the brokers as placement sees them.
func placementBrokers(c *model.Cluster, topics []*model.Topic) []placement.Broker {
	uses := space.Uses(c.Topology, topics)
	out := make([]placement.Broker, len(c.Brokers))
	for i := range c.Brokers {
		b := &c.Brokers[i]
		out[i] = placement.Broker{
			Rack:         b.RackIndex,
			Alive:        b.Alive,
			Drains:       b.Drains || b.Closed,
			NoLeaders:    !b.AcceptsLeaders(),
			KeepsLeaders: b.NoNewLeaders,
			Weight:       b.Weight,
			Disk:         space.ForPlacement(c, b, uses[i]),
			Refills:      !b.Drains && space.Of(c, b).IsRefilling(uses[i]),
		}
		if b.Rack == "" {
			out[i].Rack = -1
		}
	}
	return out
}

// placementTopic returns a topic as placement sees it, once the moves in flight have ended.
func placementTopic(c *model.Cluster, t *model.Topic, balance *placement.Balance) placement.Topic {
	if !t.Planned() {
		out := placement.Topic{Fixed: true, Partitions: make([]placement.Partition, len(t.After))}
		for i := range out.Partitions {
			out.Partitions[i] = livePartition(c.Topology, &t.Live.Partitions[i], t.After[i])
		}
		return out
	}
	in := newTopicInput(c, t, balance)
	in.rules.Partitions = make([]placement.Partition, t.PartitionCount())
	for i := range in.rules.Partitions {
		in.rules.Partitions[i] = in.partition(i)
	}
	return in.rules
}

// topicInput translates the partitions of one planned topic.
type topicInput struct {
	cluster    *model.Cluster
	topic      *model.Topic
	want       *config.Topic // empty if the topic has no declaration
	rules      placement.Topic
	eligibleIn []int16 // by rack
	newFactor  int16
	constraint rackConstraint     // nil for most topics
	balance    *placement.Balance // nil if it cannot move the topic
}

func newTopicInput(c *model.Cluster, t *model.Topic, balance *placement.Balance) *topicInput {
	in := &topicInput{cluster: c, topic: t, want: t.Want, newFactor: int16(t.NewFactor())}
	if in.want == nil {
		in.want = &config.Topic{}
	}
	in.rules = placement.Topic{
		Passive:  !t.StartsMoves(),
		Eligible: c.Eligible(t.Want),
		Unusable: c.Where(func(b *topology.Broker) bool {
			return !b.Unregistered && c.Obstacle(t.Want, b) != model.Usable && c.Allows(t.Want, b)
		}),
		EvenReplicas: in.want.Replicas.Balance == config.BalanceTopic,
		EvenLeaders:  in.want.Leaders.Balance == config.BalanceTopic,
	}
	if hasUnknownShares(c, in.want) {
		in.rules.EvenReplicas, in.rules.EvenLeaders = false, false
	}
	in.constraint = vendorConstraint(t)
	in.eligibleIn = c.CountRacks(in.rules.Eligible)
	// A missing rack is an error for a topic with settings. Other topics can still leave
	// draining brokers.
	if spread, rackless := model.RackRule(c, in.want); len(rackless) == 0 {
		in.rules.Spread = spread
		if balanceCanMove(c, t) && in.constraint == nil { // with a constraint, the order decides which replicas are observers
			in.balance = balance
		}
	}
	if in.rules.Spread == placement.SpreadPerRack {
		in.rules.PerRack = model.PerRack(c.Topology, in.want)
	}
	if leaders := &in.want.Leaders; len(leaders.Brokers)+len(leaders.Racks) > 0 {
		in.rules.LeaderRank = leaderRanks(c.Brokers, leaders)
		in.rules.LeaderRanks = int16(len(leaders.Brokers) + len(leaders.Racks))
		in.rules.LeaderRequired = leaders.Required && (t.StartsMoves() || t.Grows())
	}
	return in
}

// hasUnknownShares reports whether a topic's shares by weight depend on the unknown rack of a
// broker that restarts. The restart must start no moves.
func hasUnknownShares(c *model.Cluster, want *config.Topic) bool {
	class := model.ClassOf(c.Config, want)
	if want.Replicas.Racks == nil && (class == nil || class.Racks == nil) {
		return false
	}
	return slices.ContainsFunc(c.Brokers, func(b topology.Broker) bool { return b.Weight > 1 }) &&
		slices.ContainsFunc(c.Brokers, func(b topology.Broker) bool { return b.IsRestarting() && b.HasUnknownRack() })
}

// partition returns a live or new partition with its rules.
func (in *topicInput) partition(id int) placement.Partition {
	topo := in.cluster.Topology
	p := placement.Partition{RF: in.newFactor, Leader: -1, Size: -1, Movable: in.balance != nil}
	pin, pinned := in.want.Replicas.Pin[int32(id)]
	if live := in.topic.LivePartitions(); id < len(live) {
		awaitsBroker := pinned && model.PinWaits(topo, in.topic, int32(id))
		awaitsScope := pinned && !in.topic.ChoosesBrokers(int32(id)) && !in.onlyEvacuates(&live[id], pin)
		if awaitsBroker || awaitsScope || in.topic.AwaitsRack || in.topic.AwaitsSync[int32(id)] != nil {
			p = livePartition(topo, &live[id], withAllowedLeader(topo, &live[id], live[id].Target()))
			p.Frozen = true
			return p
		}
		p = in.existing(&live[id], pinned)
		if pinned {
			pin = withAllowedLeader(topo, &live[id], pin)
		}
	} else if pinned {
		pin = withAllowedLeader(topo, &state.Partition{Leader: state.NoLeader}, pin)
	}
	if pinned {
		p.Pin = topo.Indexes(pin)
		p.RF = int16(len(pin))
		p.Movable = false
	}
	switch {
	case p.Frozen && !p.Movable: // it needs no bounds
	case in.constraint != nil && !in.declaresRacks():
		p.Bounds = in.constraint.bounds(topo, p.Replicas, p.RF)
	case in.keepsRacks():
		p.Bounds = keptRackBounds(topo, &p, in.rules.Eligible)
	case p.Replicas != nil && !in.topic.ChoosesBrokers(int32(id)) && !p.Frozen && in.rules.Spread != placement.SpreadNone:
		p.Bounds = in.relaxedRackBounds(&p)
	}
	return p
}

// onlyEvacuates reports whether following a pin does no more than to replace replicas that must leave
// their brokers. Anything else needs a plan that has the topic in scope, and so validates the pin.
func (in *topicInput) onlyEvacuates(live *state.Partition, pin []state.BrokerID) bool {
	before := live.Target()
	canStay := func(id state.BrokerID) bool { return !in.mustLeave(live, id) }
	isUnknown := func(id state.BrokerID) bool { return in.cluster.Broker(id).Unregistered }
	keepsLeader := slices.Index(pin, before[0]) == 0 || !canStay(before[0])
	keepsOthers := !slices.ContainsFunc(state.Without(before, pin), canStay)
	return len(pin) == len(before) && keepsLeader && keepsOthers && !slices.ContainsFunc(state.Without(pin, before), isUnknown)
}

// declaresRacks reports whether the plan follows a declared rule that moves replicas between racks.
func (in *topicInput) declaresRacks() bool {
	rules := &in.want.Replicas
	spreads := rules.RackSpread == config.SpreadEven || rules.RackSpread == config.SpreadDistinct
	return !in.rules.Passive && (spreads || rules.PerRack != nil)
}

// keepsRacks reports whether the topic follows rack_spread = "keep".
func (in *topicInput) keepsRacks() bool {
	return in.want.Replicas.RackSpread == config.SpreadKeep && in.want.Replicas.PerRack == nil
}

// existing returns a live partition, with what rules and balance can do with it.
func (in *topicInput) existing(live *state.Partition, pinned bool) placement.Partition {
	c := in.cluster
	replicas := live.Target()
	rf := len(replicas)
	if in.want.ReplicationFactor > 0 && !pinned && in.topic.ChangesFactor(live.ID) {
		rf = in.want.ReplicationFactor
		if fewer := withoutSurplusDead(c.Topology, live, replicas, rf); len(fewer) < len(replicas) {
			replicas = withAllowedLeader(c.Topology, live, fewer)
		}
	}
	p := livePartition(c.Topology, live, replicas)
	p.RF = int16(rf)
	for _, at := range p.Replicas {
		if c.Brokers[at].Evicts(live) {
			p.Lost = append(p.Lost, at)
		}
	}
	for _, id := range state.Without(live.Offline, replicas) { // it would be the same replica, on the same disk
		if slices.Contains(live.Target(), id) {
			p.Lost = append(p.Lost, c.Broker(id).Index)
		}
	}
	blocked := !pinned && slices.ContainsFunc(p.Replicas, in.blocksChanges)
	if !in.topic.ChoosesOrder() && !in.topic.ChoosesBrokers(live.ID) {
		p.Frozen = !slices.ContainsFunc(replicas, func(id state.BrokerID) bool { return in.mustLeave(live, id) })
	} else {
		p.Frozen = blocked
	}
	keepsUnregistered := !pinned && slices.ContainsFunc(p.Replicas, func(at int16) bool { return c.Brokers[at].IsAwaitedInVain() })
	if p.Frozen || keepsUnregistered || isLost(c.Topology, live) || awaitsFailedDisk(c.Topology, live) {
		p.Frozen = true
		p.Replicas = c.Indexes(withAllowedLeader(c.Topology, live, live.Target()))
	}
	for _, at := range p.Replicas {
		b := &c.Brokers[at]
		leavesCordon := b.Cordoned && in.topic.LeavesCordons[live.ID]
		if in.staysOn(b, live.ID) && !leavesCordon {
			p.Stays = append(p.Stays, at)
		}
	}
	onCordoned := slices.ContainsFunc(p.Stays, func(at int16) bool { return c.Brokers[at].Cordoned })
	isStable := p.Leader >= 0 && !live.InFlight()
	p.Movable = in.balance != nil && !blocked && !onCordoned && isStable && isMeasured(live, in.balance.Measures...)
	return p
}

// blocksChanges reports whether a partition with a replica on a broker must not change. Kafka
// refuses new lists that name a cordoned broker. And a rule about racks cannot be followed
// without the rack of a broker that is down.
func (in *topicInput) blocksChanges(at int16) bool {
	b := &in.cluster.Brokers[at]
	needsRacks := in.rules.Spread != placement.SpreadNone || len(in.want.Leaders.Racks) > 0
	canLeave := b.Closed && in.topic.StartsMoves() // see leaveCordons
	cordoned := b.Cordoned && !canLeave
	return !b.Drains && (cordoned || (needsRacks && b.HasUnknownRack()))
}

// mustLeave reports whether a partition of a passive topic must leave a broker.
func (in *topicInput) mustLeave(live *state.Partition, id state.BrokerID) bool {
	b := in.cluster.Broker(id)
	if in.topic.Role == model.RoleLeavesDead {
		return b.Dead || b.ReplacesFailed(live)
	}
	return b.Drains || b.Evicts(live)
}

// staysOn reports whether a replica stays on a broker that is not eligible, because the
// declaration against it is outside of the scope.
func (in *topicInput) staysOn(b *topology.Broker, partition int32) bool {
	if b.Closed {
		return true
	}
	return !in.topic.ChoosesBrokers(partition) && !b.Drains && !b.Cordoned && !in.cluster.Allows(in.want, b)
}

// relaxedRackBounds returns the bounds of the topic's rack rule, widened to include a
// partition's present replicas. So the spread can only get better, and costs no copy.
func (in *topicInput) relaxedRackBounds(p *placement.Partition) []placement.Bound {
	bounds := in.rules.RackBounds(p.RF, in.eligibleIn) // the last is for brokers without a rack
	present := in.cluster.CountRacks(p.Replicas)
	for rack := range bounds {
		bounds[rack] = bounds[rack].Including(present[rack])
	}
	return bounds
}

// livePartition returns the state and the load of a partition, with its replicas on some brokers.
func livePartition(topo *topology.Topology, p *state.Partition, on []state.BrokerID) placement.Partition {
	out := placement.Partition{
		RF:        int16(len(on)),
		Replicas:  topo.Indexes(on),
		Leader:    -1,
		Size:      -1,
		WriteRate: p.WriteRate.BytesPerSecond,
		ReadRate:  p.ReadRate.BytesPerSecond,
	}
	if p.Size.Known {
		out.Size = p.Size.Bytes
	}
	for i, id := range on {
		at := out.Replicas[i]
		if id == p.Leader && topo.Brokers[at].Alive {
			out.Leader = at
		}
		if slices.Contains(p.Offline, id) {
			out.Offline = append(out.Offline, at)
		}
		if !topo.Brokers[at].ReplicaState(p).CanLead() {
			out.OutOfISR = append(out.OutOfISR, at)
		}
	}
	for _, id := range p.Removing { // a plan that keeps it after all gets the same replica
		if b := topo.Broker(id); b.ReplicaState(p) == state.Lagging && !slices.Contains(on, id) {
			out.OutOfISR = append(out.OutOfISR, b.Index)
		}
	}
	return out
}
