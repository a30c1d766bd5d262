package planner

import (
	"slices"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

// A copy or an election that can delete records needs consent: see plans.MoveRisk. Placement avoids such a broker if it
// can. Otherwise the partition waits.

// topicRisks has the configs that decide whether the moves of an existing topic can delete records.
type topicRisks struct {
	// now has the live configs, and during those while the plan's moves run.
	now, during plans.ReplicaConfigs
	// turnsOnUncleanLate is true if the topic allows unclean elections only after its moves.
	turnsOnUncleanLate bool
	hasConsent         func(plans.MoveRisk) bool
}

// assessRisks sets the risks of the topics and the brokers.
func assessRisks(c *clusterModel, topics []*topicModel) {
	defaults := defaultsDuringMoves(c)
	now := c.brokerDefaults()
	during := plans.NewBrokerDefaults(withValues(&state.Snapshot{Brokers: c.snapshot.Brokers, Unread: c.snapshot.Unread},
		[]plans.ValueChange{defaults}))
	byPartition := map[*state.Partition]*topicRisks{}
	for _, t := range lists.Filter(topics, func(t *topicModel) bool { return t.live != nil }) {
		t.risks = &topicRisks{
			now:        plans.ReplicaConfigs{BrokerDefaults: now, Topic: t.live.Config},
			during:     plans.ReplicaConfigs{BrokerDefaults: during},
			hasConsent: func(r plans.MoveRisk) bool { return r.HasConsent(c.fullConfig, t.name) },
		}
		t.risks.during.Topic, t.risks.turnsOnUncleanLate = configsDuringMoves(c, t, &defaults)
		for i := range t.live.Partitions {
			if p := &t.live.Partitions[i]; now.Differ() || during.Differ() || len(p.Short)+len(p.MaybeShort) > 0 {
				byPartition[p] = t.risks
			}
		}
	}
	for i := range c.brokers {
		c.brokers[i].risks = byPartition
	}
}

// defaultsDuringMoves returns the plan's changes of the defaults that can be in effect while it moves partitions. A
// step that also raises the min ISR follows the moves, so no move counts on it.
func defaultsDuringMoves(c *clusterModel) (during plans.ValueChange) {
	during.Entity = state.Entity{Block: state.BrokerDefaults.Block}
	planned := UnappliedDefaults(c.fullConfig, c.snapshot, c.scope)
	for _, key := range plans.RiskyConfigs {
		switch edit := planned.InheritedAs(key); {
		case edit == nil:
		case key == state.UncleanElection && plans.MayTurnOnUncleanElections(edit.Before, edit.After):
			if len(copiesAgainstUncleanDefault(c)) == 0 {
				turnOn := plans.StepConfig{Name: edit.Name, After: new("true")}
				during.Values = append(during.Values, plans.ValueEdit{StepConfig: turnOn})
			}
		case !raisesDefaultMinISR(c, planned.InheritedAs(state.MinISRConfig)):
			during.Values = append(during.Values, *edit)
		}
	}
	return during
}

// configsDuringMoves returns the configs of an existing topic while its partitions move.
func configsDuringMoves(
	c *clusterModel, t *topicModel, defaults *plans.ValueChange,
) (configs map[string]state.ConfigValue, turnsOnUncleanLate bool) {
	var changes []plans.ConfigChange
	if t.planned() {
		changes = c.configs.changes(t)
	}
	earlier := lists.Filter(changes, func(k plans.ConfigChange) bool {
		if k.Name == state.UncleanElection {
			k.SetLoss(plans.NewConfigTransition(t.live, changes, c.configs.inheritance).Loss(k.Name))
		}
		return !k.TurnsOnUncleanElectionsLate()
	})
	during := state.Topic{Config: c.configs.afterChanges(t, earlier)}
	if len(defaults.Values) > 0 {
		during = withDefaults(during, defaults)
	}
	return during.Config, len(earlier) < len(changes)
}

// copiesAgainstUncleanDefault returns the running copies that a default for unclean elections would reach, and that
// have no consent to it.
func copiesAgainstUncleanDefault(c *clusterModel) (copying []state.TopicPartition) {
	for tp, p := range c.snapshot.Partitions {
		if p.IsCopying() && !ignoresDefault(*c.snapshot.Topic(tp.Topic), state.UncleanElection) &&
			!plans.UncleanRisk.HasConsent(c.fullConfig, tp.Topic) {
			copying = append(copying, tp)
		}
	}
	return copying
}

// uncleanDefault keeps a plan from turning unclean elections on during a copy that is already running.
func uncleanDefault(c *clusterModel, p *plans.Plan, _ *state.Snapshot) []plans.Hold {
	edit := p.DefaultsChange().InheritedAs(state.UncleanElection)
	if edit == nil || !plans.MayTurnOnUncleanElections(edit.Before, edit.After) {
		return nil
	}
	copying := slices.DeleteFunc(copiesAgainstUncleanDefault(c), func(tp state.TopicPartition) bool {
		return p.AcceptedRisks.Has(tp.Topic, plans.UncleanRisk) // A saved plan can be applied without its files.
	})
	if len(copying) == 0 {
		return nil
	}
	key := plans.DefaultKey(state.UncleanElection)
	reason := "it waits until the copies of " + plans.DescribePartitions(copying) + " have ended, " +
		"because Kafka could elect an unfinished one"
	h := plans.Hold{Until: plans.UntilLater, IsAlone: true}
	h.Why = whyHeld(key.Address, "may_stay_pending", p.DefaultsChange().Source,
		"The default for unclean elections cannot change yet", phrase.Capitalize(reason)+".")
	h.Add(key, reason)
	return []plans.Hold{h}
}

// holdForConsent makes one hold of all changes whose moves wait for consent. unmetKeys has found their keys.
func (p *pipeline) holdForConsent(risks findings.MoveRisks) {
	if len(risks.Held) == 0 {
		return
	}
	awaitsConsent := func(u plans.Unmet) bool { return u.Code == plans.AwaitsConsent }
	h := plans.Hold{Changes: lists.Filter(p.plan.Unmet, awaitsConsent), IsAlone: true}
	p.plan.Unmet = slices.DeleteFunc(p.plan.Unmet, awaitsConsent)
	h.IsUrgent = slices.ContainsFunc(h.Changes, func(u plans.Unmet) bool { return u.Address.IsBroker() })
	var staying []state.TopicPartition
	for _, t := range p.topics {
		staying = append(staying, t.waitingFor(forConsent).Partitions...)
		for _, wait := range t.waiting {
			h.IsUrgent = h.IsUrgent || wait.emptiesBroker
		}
	}
	limitToPartitions(&h, staying)
	h.Until, h.Why = risks.WhyHeld(p.cluster.fullConfig, p.cluster.snapshot, p.plan, h.Changes)
	p.diags.hold(p.plan, h)
}

// limitToPartitions limits the keys of a hold for consent to the partitions that stay on their brokers. The others move
// on purpose. A key about leaders is limited to none, because any broker but the risky one can still get the lead.
func limitToPartitions(h *plans.Hold, staying []state.TopicPartition) {
	ofTopic := lists.ByKey(staying, func(tp state.TopicPartition) plans.Address { return plans.TopicAddress(tp.Topic) })
	h.Partitions = map[plans.Key][]state.TopicPartition{}
	for _, u := range h.Changes {
		switch _, isTopic := u.Address.Topic(); {
		case u.Field == plans.FieldLeaders:
			h.Partitions[u.Key] = nil
		case isTopic:
			h.Partitions[u.Key] = ofTopic[u.Address]
		default:
			h.Partitions[u.Key] = staying
		}
	}
}

// withoutConsent returns the risks that the files do not allow.
func (r *topicRisks) withoutConsent(risks []plans.MoveRisk) []plans.MoveRisk {
	return slices.DeleteFunc(risks, r.hasConsent)
}

// barringRisks returns the risks that keep the broker from getting a replica of a partition, or its lead.
func (b *brokerModel) barringRisks(p *state.Partition) []plans.MoveRisk {
	if r := b.risks[p]; r != nil {
		return r.withoutConsent(r.during.RisksOfBroker(p, b.ID))
	}
	return nil
}

func (b *brokerModel) isBarredFrom(p *state.Partition) bool { return len(b.barringRisks(p)) > 0 }

// isRiskyNow reports whether the broker can delete records of a partition with today's configs, even with consent.
func (b *brokerModel) isRiskyNow(p *state.Partition) bool {
	return b.risks[p] != nil && len(b.risks[p].now.RisksOfBroker(p, b.ID)) > 0
}

// keepsMoreThanAny reports whether a copy to one of some brokers would have a risk if this broker led the partition.
func (b *brokerModel) keepsMoreThanAny(p *state.Partition, brokers []state.BrokerID) bool {
	led := *p
	led.Leader = b.ID
	return b.risks[p] != nil && slices.ContainsFunc(state.Without(brokers, p.Replicas), func(id state.BrokerID) bool {
		return len(b.risks[p].now.RisksOfBroker(&led, id)) > 0
	})
}

// mayLeadAtOnce reports whether the broker can take the lead before the plan has changed any config.
func (b *brokerModel) mayLeadAtOnce(p *state.Partition) bool {
	awaitsConfigs := b.isRiskyNow(p) && len(b.risks[p].during.RisksOfBroker(p, b.ID)) == 0
	return !awaitsConfigs && !b.isBarredFrom(p)
}

// risksOfList returns the risks of giving a partition a new list: those of its copies, and those of its leader.
func risksOfList(
	topo *topology, configs plans.ReplicaConfigs, p *state.Partition, list []state.BrokerID,
) (risks []plans.MoveRisk) {
	for _, id := range state.Without(list, p.Replicas) {
		risks = append(risks, configs.RisksOfCopy(p, id)...)
	}
	for _, id := range state.Union([]state.BrokerID{topo.firstAlive(list)}, leaderWith(topo, p, list)) {
		if slices.Contains(p.Replicas, id) {
			risks = append(risks, configs.RisksOfBroker(p, id)...)
		}
	}
	return risks
}

// awaitConsent postpones each partition whose new list can delete records without consent.
func awaitConsent(c *clusterModel, t *topicModel) {
	t.balanceAwaitsConsent = false
	for i := range t.livePartitions() {
		p := &t.live.Partitions[i]
		if slices.Equal(t.after[i], p.Target()) {
			continue
		}
		if risks := t.risks.withoutConsent(risksOfList(c.topology, t.risks.during, p, t.after[i])); len(risks) > 0 {
			_, isBalanced := t.balanced[p.ID]
			t.balanceAwaitsConsent = t.balanceAwaitsConsent || isBalanced
			empties := slices.ContainsFunc(state.Without(p.Target(), t.after[i]), func(id state.BrokerID) bool {
				return c.fullConfig.DeclaredBroker(id).Drain || c.fullConfig.DeclaredBroker(id).HasDeadPart()
			})
			postpone(c.topology, t, p.ID, partitionWait{kind: forConsent, risks: risks, emptiesBroker: empties})
		}
	}
}

// risksOfHeldLead returns the risks for which a partition does not get the leader that a declaration asks for.
func risksOfHeldLead(c *clusterModel, t *topicModel, p *state.Partition) []plans.MoveRisk {
	after := t.after[p.ID]
	if !t.changeable() || c.broker(after[0]).risks[p] == nil {
		return nil
	}
	leader := c.broker(p.Leader)
	if !slices.Equal(after, p.Target()) || needsElection(c.topology, t, p) {
		leader = c.broker(leaderWith(c.topology, p, after))
	}
	followsPin := t.isPinned(p.ID) && t.choosesBrokers(p.ID)
	hasRule := t.planned() && (followsPin || (t.choosesLeaders(p.ID) && !t.isPinned(p.ID)))
	for _, id := range after {
		b := c.broker(id)
		isDeclared := hasRule && id == declaredLeader(c.topology, t, int(p.ID))
		isWanted := isDeclared || leader.demoted || (b.promoted && c.scope.IsMerge)
		if isWanted && b.isAllowedToLead() && b.isBarredFrom(p) {
			return b.barringRisks(p)
		}
	}
	return nil
}

// whyConsentIsAwaited returns the cause for the first of some risks. It does not exist if there are none.
func whyConsentIsAwaited(risks []plans.MoveRisk) unmetCause {
	if len(risks) == 0 {
		return unmetCause{}
	}
	return unmetCause{state: plans.Blocked, why: risks[0].String(), code: plans.AwaitsConsent}
}

// recordRisks tells apply which risks have consent, and which moves need the plan's configs. It returns the risks that
// the user must hear of.
func recordRisks(c *clusterModel, topics []*topicModel, plan *plans.Plan) (facts findings.MoveRisks) {
	accepted := plans.AcceptedRisks{}
	facts.HasJobs = c.hasJobs
	for _, t := range lists.Filter(topics, func(t *topicModel) bool { return t.live != nil && !t.isDeleted() }) {
		for i := range t.live.Partitions {
			p := &t.live.Partitions[i]
			tp := state.TopicPartition{Topic: t.name, Partition: p.ID}
			planned, running := plannedRisks(c, t, p), runningRisks(c, t, p)
			facts.Held.Add(tp, slices.Concat(t.waiting[p.ID].risks, risksOfHeldLead(c, t, p)))
			facts.Accepted.Add(tp, lists.Filter(planned, t.risks.hasConsent))
			facts.Running.Add(tp, running)
			for _, r := range lists.Filter(slices.Concat(planned, running), t.risks.hasConsent) {
				accepted.Add(t.name, r)
			}
		}
		if t.change != nil {
			t.change.ConfigsGuardMoves = configsGuardMoves(c, t)
		}
	}
	if len(accepted) > 0 {
		plan.AcceptedRisks = accepted
	}
	return facts
}

// plannedRisks returns the risks of a partition's assignment.
func plannedRisks(c *clusterModel, t *topicModel, p *state.Partition) []plans.MoveRisk {
	a := t.assignment(p.ID)
	if a == nil {
		return nil
	}
	risks := risksOfList(c.topology, t.risks.during, p, a.After)
	if a.Interim != nil {
		risks = append(risks, t.risks.during.RisksOfBroker(p, a.Interim[0])...)
	}
	return risks
}

// runningRisks returns the risks of the unfinished copies that the plan keeps.
func runningRisks(c *clusterModel, t *topicModel, p *state.Partition) (risks []plans.MoveRisk) {
	if !p.InFlight() || (c.scope.Limited && !t.planned()) {
		return nil
	}
	for _, id := range state.Without(p.Adding, p.ISR) {
		if slices.Contains(t.after[p.ID], id) {
			risks = append(risks, t.risks.during.RisksOfCopy(p, id)...)
		}
	}
	return risks
}

// configsGuardMoves returns the value of plans.Change.ConfigsGuardMoves for an existing topic.
func configsGuardMoves(c *clusterModel, t *topicModel) bool {
	needsConfigs := func(a plans.Assignment) bool {
		if len(a.Before) == 0 {
			return false
		}
		p := &t.live.Partitions[a.Partition]
		during := risksOfList(c.topology, t.risks.during, p, a.After)
		isEnded := func(r plans.MoveRisk) bool { return !slices.Contains(during, r) }
		return slices.ContainsFunc(risksOfList(c.topology, t.risks.now, p, a.After), isEnded)
	}
	copies := slices.ContainsFunc(t.live.Partitions, state.Partition.IsCopying) ||
		slices.ContainsFunc(t.assignments(), func(a plans.Assignment) bool { return len(a.Before) > 0 && a.Copies() > 0 })
	return (t.risks.turnsOnUncleanLate && copies) || slices.ContainsFunc(t.assignments(), needsConfigs)
}

// movesMayNeed reports whether a consent allows a risk that some copy or election can have. That consent must stay. The
// argument topic is "" for broker_defaults, whose consent is for all topics.
func movesMayNeed(c *clusterModel, topic string) bool {
	files, defaults := c.fullConfig, c.brokerDefaults()
	topics := c.snapshot.Topics
	if topic != "" {
		topics = []state.Topic{*orEmpty(c.snapshot.Topic(topic))}
	}
	return slices.ContainsFunc(topics, func(t state.Topic) bool {
		isAllowed := func(r plans.MoveRisk) bool { return r.IsAllowedByDefaults(files, t.Name) }
		if topic != "" {
			isAllowed = func(r plans.MoveRisk) bool { return r.IsAllowedByTopic(files, t.Name) }
		}
		return slices.ContainsFunc(plans.ReplicaConfigs{BrokerDefaults: defaults, Topic: t.Config}.PossibleRisks(), isAllowed)
	})
}
