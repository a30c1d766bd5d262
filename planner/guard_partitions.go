package planner

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/placement"
	"ballast/planner/plans"
	"ballast/state"
)

// Kafka gives new partitions as many replicas as partition 0 has, and cannot remove them again. So they wait while
// their topic's replication factor does, whatever the cause is. The first attempt places them with the final factor, so
// that a review can show what they will do.

// prematurePartitions holds back the new partitions of a topic that does not get its replication factor yet, together
// with their pins.
func prematurePartitions(c *clusterModel, p *plans.Plan, _ *state.Snapshot) (holds []plans.Hold) {
	unmet := lists.ByKey(lists.Filter(p.Unmet, plans.Unmet.Fails), func(u plans.Unmet) plans.Key { return u.Key })
	for i := range c.fullConfig.Topics {
		block := &c.fullConfig.Topics[i]
		live := c.snapshot.Topic(block.Name)
		if live == nil || block.Partitions <= len(live.Partitions) || c.fullConfig.Cluster.Hosted {
			continue
		}
		cause := whyPartitionsWait(c, live, p.ChangeOf(block.Name), unmet)
		if cause.exists() && p.Scope.HasKey(plans.TopicKey(block.Name, plans.FieldPartitions, "")) {
			holds = append(holds, holdPartitions(block, live, p.Scope, cause))
		}
	}
	return holds
}

func holdPartitions(block *config.Topic, live *state.Topic, scope plans.Scope, cause unmetCause) plans.Hold {
	key := plans.TopicKey(block.Name, plans.FieldPartitions, "")
	h := plans.Hold{Until: plans.UntilLater, IsAlone: true, Why: whyHeld(key.Address, "may_stay_pending",
		block.At("partitions"), "The new partitions of "+key.Address.Describe()+" cannot be added yet",
		phrase.Capitalize(cause.why)+". Kafka gives them as many replicas as partition 0 has.")}
	if cause.state == plans.Blocked && cause.code == "" { // With a code, another hold has the way out.
		h.Until = plans.UntilOperator
	}
	h.Add(key, cause.why)
	if scope.HasKey(plans.TopicKey(block.Name, plans.FieldReplicas, "")) {
		for _, id := range block.Replicas.PinnedFrom(len(live.Partitions)) {
			h.Add(plans.TopicKey(block.Name, plans.FieldReplicas, fmt.Sprint(id)), plans.PinsWaitReason)
		}
	}
	for i := range h.Changes {
		h.Changes[i].State = cause.state
	}
	return h
}

// whyPartitionsWait returns what keeps a topic from getting new partitions with their final number of replicas. The
// change can be nil. unmet has the plan's failing entries.
func whyPartitionsWait(
	c *clusterModel, live *state.Topic, change *plans.Change, unmet map[plans.Key][]plans.Unmet,
) unmetCause {
	waitsLike := func(entries []plans.Unmet, why string) unmetCause {
		cause := because(plans.Waiting, why)
		if i := slices.IndexFunc(entries, func(u plans.Unmet) bool { return u.State == plans.Blocked }); i >= 0 {
			cause.state, cause.code = plans.Blocked, entries[i].Code
		}
		return cause
	}
	if factor := unmet[plans.TopicKey(live.Name, plans.FieldReplicationFactor, "")]; factor != nil {
		return waitsLike(factor, plans.PartitionsWaitReason)
	}
	change = cmp.Or(change, &plans.Change{})
	first := cmp.Or(change.Assignment(0), &plans.Assignment{After: live.Partitions[0].Target()}).After
	changesFactor := slices.ContainsFunc(change.Assignments, func(a plans.Assignment) bool {
		return len(a.Before) > 0 && len(a.After) != len(a.Before)
	})
	for _, a := range lists.Filter(change.Assignments, func(a plans.Assignment) bool { return len(a.Before) == 0 }) {
		if len(a.After) != len(first) {
			why := fmt.Sprintf("they wait until partition 0 has %s", phrase.Count(len(a.After), "replica"))
			return waitsLike(unmet[plans.TopicKey(live.Name, plans.FieldReplicas, "")], why)
		}
		if down := state.Without(a.After, c.alive(a.After)); len(down) > 0 && changesFactor {
			return because(plans.Waiting, fmt.Sprintf("they wait for broker %d, which is down", down[0]))
		}
	}
	return unmetCause{}
}

// awaitRestartForGrowth handles new partitions that do not fit on the live brokers. If their topic's factor changes,
// they can wait for a restart, as that factor can. It reports whether the topic must be placed again.
func awaitRestartForGrowth(t *topicModel, failure *placement.Infeasible) (again bool) {
	isNewPartition := int(failure.Partition) >= len(t.livePartitions())
	again = isNewPartition && !t.growsAfterRestart && t.getsAnotherFactor()
	t.growsAfterRestart = t.growsAfterRestart || again
	return again
}

// getsAnotherFactor reports whether the plan is asked to change the replication factor of an existing topic.
func (t *topicModel) getsAnotherFactor() bool {
	return t.live != nil && t.followsDeclaration() && slices.ContainsFunc(t.live.Partitions, func(p state.Partition) bool {
		return t.getsDeclaredFactor(p.ID) && len(p.Target()) != t.want.ReplicationFactor
	})
}
