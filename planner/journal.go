package planner

import (
	"slices"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// This file shrinks ballast's journal if a drain leaves fewer brokers than it has replicas. Only drain = true does
// that. A broker that is down or dead never costs the journal a replica, and neither does a drain that cannot empty its
// broker.

// attemptWithJournal is guardedAttempt, but plans again with the journal as it is if shrinking it would be futile.
func attemptWithJournal(d *config.Desired, s *state.Snapshot, o Options) attempt {
	a := guardedAttempt(d, s, o)
	if o.keptJournal = whyShrinkIsFutile(a.topics); o.keptJournal.exists() {
		return guardedAttempt(d, s, o)
	}
	return a
}

// whyShrinkIsFutile returns a cause if the journal shrinks to leave a broker on which other topics stay. The journal
// fails a drain only if those topics do.
func whyShrinkIsFutile(topics []*topicModel) (cause unmetCause) {
	at := slices.IndexFunc(topics, func(t *topicModel) bool { return t.shrinks && len(t.after) > 0 })
	if at < 0 {
		return cause
	}
	const why = "the journal shrinks only if all other topics can leave"
	left := state.Without(topics[at].live.Partitions[0].Target(), topics[at].after[0])
	stays := func(replicas []state.BrokerID) bool { return state.Overlap(replicas, left) }
	for _, t := range topics {
		switch {
		case t.isDeleted() || !slices.ContainsFunc(t.after, stays):
		case t.isExemptFromDrains():
			cause = because(plans.Exempt, why)
		default:
			return because(plans.Waiting, why)
		}
	}
	return cause
}

// keepJournal undoes fitJournal's decision to shrink the journal, if there is a cause for that.
func keepJournal(topics []*topicModel, cause unmetCause) {
	for _, t := range topics {
		if t.shrinks && cause.exists() {
			t.role, t.want, t.shrinks, t.whyKept = roleLeavesDead, nil, false, cause
		}
	}
}

// fitJournal adapts the journal's topic to the brokers that stay. It reports whether the drains in the scope shrink the
// topic. The topic then needs no place in the scope of its own.
func fitJournal(c *clusterModel, t *topicModel) (shrinks bool) {
	if !t.isJournal || len(t.livePartitions()) != 1 || t.unmoved || c.fullConfig.Cluster.Hosted {
		return false
	}
	staying := c.fullConfig.CountStaying(c.snapshot.Brokers)
	replicas := t.live.Partitions[0].Target()
	if factor := journalFactor(c.scopedConfig, replicas, staying); factor < len(replicas) {
		t.shrinkJournalTo(factor)
		return true
	}
	if t.want != nil && t.want.ReplicationFactor > staying && declaresDrain(c.fullConfig) {
		t.role, t.want = roleLeavesDraining, nil // Its rules ask for more replicas than the drain leaves brokers.
	}
	return false
}

func declaresDrain(d *config.Desired) bool {
	return slices.ContainsFunc(d.Brokers, func(b config.Broker) bool { return b.Drain })
}

// journalFactor returns how many replicas the journal keeps after the drains of d. staying counts the brokers that can
// have one.
func journalFactor(d *config.Desired, replicas []state.BrokerID, staying int) int {
	if staying == 0 {
		return len(replicas) // No drain can succeed.
	}
	undrained := slices.DeleteFunc(slices.Clone(replicas), func(id state.BrokerID) bool {
		return d.DeclaredBroker(id).Drain
	})
	return min(len(replicas), max(staying, len(undrained)))
}

// shrinkJournalTo gives the journal the shape that a new one has on so few brokers.
func (t *topicModel) shrinkJournalTo(factor int) {
	t.role, t.errors, t.shrinks = roleFollowsDefaults, nil, true
	t.want = &config.Topic{
		Name:              t.name,
		ReplicationFactor: factor,
		Replicas:          config.Replicas{RackSpread: config.SpreadKeep},
		IgnoreConfig:      []string{"*"},
	}
	if factor <= config.JournalMinISR { // The journal must stay writable while one replica is down.
		t.want.Config = map[string]string{state.MinISRConfig: "1"}
	}
}

// allowJournalToShrink gives the journal the rules for a plan's change, if the declared drains can explain it. A plan
// can cover only some of those drains.
func allowJournalToShrink(c *clusterModel, t *topicModel, change *plans.Change) {
	if !t.isJournal || len(change.Assignments) != 1 {
		return
	}
	a := &change.Assignments[0]
	fewest := journalFactor(c.fullConfig, a.Before, c.fullConfig.CountStaying(c.snapshot.Brokers))
	if fewest <= len(a.After) && len(a.After) < len(a.Before) {
		t.shrinkJournalTo(len(a.After))
	}
}
