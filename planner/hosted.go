package planner

import (
	"fmt"

	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
)

// This file plans for clusters that do not let ballast place replicas.

// planHosted runs the remaining stages of Make for a cluster that places replicas itself. Such a plan has numbers
// of partitions and replicas, but names no brokers.
func planHosted(c *clusterModel, topics []*topicModel, p *plans.Plan, o Options, r *diagnostics) {
	p.Changes = planChanges(c, topics)
	planValues(c.config, c.snapshot, p, o, r)
	checkLockouts(c.declared, c.snapshot, p, r)
	if !o.OnlyEdits {
		p.Steps = plans.Order(p)
		replayed := verify(c, topics, p.Steps, r)
		after := replayed.complete(p)
		p.Summary = summarize(p, topics)
		p.Assumptions = assumptionsOf(c, topics)
		p.Unmet = blockedFactorChanges(c, topics)
		r.addPlanFindings(c, p, after)
		checkCompletePlan(c, topics, p, after, o, r)
	}
	addErrorsOf(r, topics)
}

// blockedFactorChanges returns the changes of a replication factor that stay pending, because the cluster does not
// show the topic's current factor. It checks only topics for which the plan is limited to some settings (topicKeys).
func blockedFactorChanges(c *clusterModel, topics []*topicModel) (unmet []plans.Unmet) {
	const unknown = 0
	for _, t := range topics {
		isFactorInScope := t.keys != nil && len(t.keys.factorPartitions) > 0
		if isFactorInScope && c.snapshot.HostedFactor(t.live) == unknown {
			key := plans.TopicKey(t.name, plans.FieldReplicationFactor, "")
			const reason = "the cluster does not show the replication factor"
			unmet = append(unmet, plans.Unmet{Key: key, State: plans.Blocked, Reason: reason})
		}
	}
	return unmet
}

// hostedChangeOf is changeOf for a cluster that places replicas itself.
func hostedChangeOf(c *clusterModel, t *topicModel) *plans.Change {
	out := &plans.Change{Topic: t.name, Action: plans.Update, Config: c.configs.changes(t)}
	if t.grows() {
		out.Partitions = &plans.BeforeAfter{Before: len(t.livePartitions()), After: t.partitionCount()}
	}
	switch {
	case t.live == nil:
		out.Action = plans.Create
		out.ReplicationFactor = &plans.BeforeAfter{After: t.want.ReplicationFactor}
	case out.Partitions == nil && len(out.Config) == 0:
		return nil
	}
	return out
}

// checkOffered refuses the edits that need a request or a config that the cluster does not offer. It reports one
// error for each declaration that causes such edits.
func checkOffered(c *clusterModel, p *plans.Plan, r *diagnostics) {
	if missing := c.snapshot.NotOffered; len(missing.Requests)+len(missing.Configs) == 0 {
		return
	}
	reported := map[plans.Address]bool{}
	for e := range p.Edits() {
		missing := missingFor(c, &e)
		cause := e.Causes[0]
		if missing == "" || reported[cause] {
			continue
		}
		reported[cause] = true
		summary := fmt.Sprintf("The cluster does not offer %s, which %s needs", missing, cause.Words())
		if topic, isTopic := cause.Topic(); isTopic && e.Change.Source != nil {
			r.fail("not_offered", topic, *e.Change.Source, summary, "", plans.HostedAdvice)
		} else {
			r.failAbout(cause, "not_offered", diag.Source{}, summary, "", plans.HostedAdvice)
		}
	}
}

// missingFor returns the request or config that an edit needs and the cluster lacks, or "".
func missingFor(c *clusterModel, e *plans.Edit) string {
	var needed []state.API
	isMove := e.Field == plans.FieldReplicas && e.Before != plans.Absent
	if isMove {
		needed = []state.API{state.AlterReassignmentsAPI, state.ListReassignmentsAPI}
	} else if e.Field == plans.FieldLeaders {
		needed = []state.API{state.ElectLeadersAPI}
	}
	for _, api := range needed {
		if c.snapshot.Lacks(api) {
			return api.Name
		}
	}
	isThrottled := isMove && e.Copies > 0 && c.config.Apply.BytesPerSecond > 0
	if isThrottled && c.snapshot.LacksConfig(state.FollowerList) {
		return "replication throttles"
	}
	return ""
}
