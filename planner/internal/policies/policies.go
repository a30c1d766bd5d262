package policies

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/policyvars"
	"ballast/config/topicconfig"
	"ballast/internal/phrase"
	"ballast/planner/internal/model"
	"ballast/planner/internal/report"
	"ballast/plans"
	"ballast/state"
)

// Check evaluates all policies on the finished plan: for each declared or deleted topic as
// it is after the plan, or once if a policy is about the whole plan.
func Check(c *model.Cluster, topics []*model.Topic, p *plans.Plan, after *state.Snapshot, r *report.Report) {
	topics = slices.DeleteFunc(slices.Clone(topics), func(t *model.Topic) bool {
		changes := t.Change != nil && (t.Role == model.RoleAbsent || c.Config.Topic(t.Name) != nil)
		return len(t.Errors) > 0 || (t.Role != model.RoleDeclared && !changes)
	})
	r.List = append(r.List, Evaluate(c, topics, p, after)...)
	warnUnusedPolicies(c.Config, r)
	for _, t := range topics {
		losesData := t.Change != nil && t.Change.LosesData()
		if t.Role == model.RoleDeclared && t.Want.AllowDataLoss && !losesData {
			r.Warn("consent_unused", t.Name, t.Source("allow_data_loss"),
				fmt.Sprintf("Topic %q has allow_data_loss = true, but nothing needs it", t.Name),
				"Remove the line. Otherwise a later change can delete records without new consent.")
		}
	}
}

// Evaluate returns the diagnostics of all policies for a plan and some of its topics.
func Evaluate(c *model.Cluster, topics []*model.Topic, p *plans.Plan, after *state.Snapshot) (out []diag.Diagnostic) {
	totals := policyPlan(p)
	for i := range c.Config.Policies {
		if policy := &c.Config.Policies[i]; policy.OfPlan && appliesToPlan(policy, topics, p) {
			out = append(out, policy.Evaluate(policyvars.Input{Plan: totals})...)
		}
	}
	for _, t := range topics {
		var input *policyvars.Input // costly, so it is built only if a policy applies
		for i := range c.Config.Policies {
			policy := &c.Config.Policies[i]
			if policy.OfPlan || !policy.Applies(t.Name) {
				continue
			}
			if input == nil {
				input = &policyvars.Input{Topic: policyTopic(c, t, after.Topic(t.Name)), Change: policyChange(t), Plan: totals}
			}
			failures := policy.Evaluate(*input)
			if len(failures) > 0 && !p.Scope.Has(plans.TopicAddress(t.Name)) && alreadyFails(c, t, policy) {
				continue // that is drift, and must not stop a drain
			}
			for _, d := range failures {
				if d.Code != "policy" && d.Topic != "" {
					d.Detail += fmt.Sprintf(" The policy cannot be evaluated for topic %q.", d.Topic)
				}
				out = append(out, d)
			}
		}
	}
	return out
}

// appliesToPlan reports whether a policy matches one of the topics, or an edit of the plan. Only a
// policy for all topics matches the edits that belong to none, such as those of ACLs.
func appliesToPlan(policy *config.Policy, topics []*model.Topic, p *plans.Plan) bool {
	for e := range p.Edits() {
		if slices.Contains(policy.Topics, "*") || (e.Topic() != "" && policy.Applies(e.Topic())) {
			return true
		}
	}
	return slices.ContainsFunc(topics, func(t *model.Topic) bool { return policy.Applies(t.Name) })
}

// policyPlan returns the variable plan of policies.
func policyPlan(p *plans.Plan) policyvars.Plan {
	return policyvars.Plan{
		BytesToCopy:     p.Summary.BytesToCopy + p.LogDirBytes(),
		Seconds:         p.Estimate.Seconds,
		TopicsCreate:    p.Summary.TopicsCreate,
		TopicsUpdate:    p.Summary.TopicsUpdate,
		TopicsDelete:    p.Summary.TopicsDelete,
		PartitionsAdded: p.Summary.PartitionsAdded,
		ReplicasAdded:   p.Summary.ReplicasAdded,
		ReplicasRemoved: p.Summary.ReplicasRemoved,
		LeadersMoved:    p.Summary.LeadersMoved,
		ACLsGranted:     p.Summary.ACLsGranted,
		ACLsRevoked:     p.Summary.ACLsRevoked,
		CordonsChanged:  p.Summary.CordonsChanged,
		LogDirMoves:     p.Summary.LogDirMoves,
		Edits: &policyvars.Edits{All: func(yield func(policyvars.Edit) bool) {
			for e := range p.Edits() {
				if !yield(policyvars.Edit{Address: string(e.Address), Field: string(e.Field), Item: e.Item, Before: e.Before, After: e.After}) {
					return
				}
			}
		}},
	}
}

// alreadyFails reports whether a topic fails a policy without any change.
func alreadyFails(c *model.Cluster, t *model.Topic, policy *config.Policy) bool {
	unchanged := *t
	unchanged.Change = nil
	return len(policy.Evaluate(policyvars.Input{Topic: policyTopic(c, t, t.Live), Change: policyChange(&unchanged)})) > 0
}

// policyTopic returns the variable topic of policies: the topic after the plan, or before its deletion.
func policyTopic(c *model.Cluster, t *model.Topic, after *state.Topic) policyvars.Topic {
	if after == nil {
		after = model.OrEmpty(t.Live)
	}
	out := policyvars.Topic{
		Name:              t.Name,
		Team:              c.Config.TeamOf(t.Name),
		Partitions:        len(after.Partitions),
		ReplicationFactor: after.ReplicationFactor(),
		Keyed:             t.Want != nil && t.Want.Keyed,
		Config:            map[string]string{},
		ReplicasPerRack:   map[string]int{},
	}
	if c.Snapshot.NotOffered.Replicas && t.Want != nil {
		out.ReplicationFactor = c.DeclaredFactor(t)
	}
	for i := range after.Partitions {
		for _, b := range after.Partitions[i].Target() {
			if rack := c.Broker(b).Rack; rack != "" {
				out.ReplicasPerRack[rack]++
			}
		}
	}
	for key, v := range after.Config {
		out.Config[key] = v.Value
	}
	for _, key := range topicconfig.KnownKeys() {
		if v, ok := c.Configs.Value(after.Config, key); ok {
			out.Config[key] = v
		}
	}
	out.MinInsyncReplicas = topicconfig.IntValue(out.Config[state.MinISRConfig])
	return out
}

// policyChange returns the variable change of policies.
func policyChange(t *model.Topic) policyvars.Change {
	out := policyvars.Change{Action: "none", ConfigBefore: map[string]string{}}
	if t.Live != nil {
		out.PartitionsBefore = len(t.Live.Partitions)
		out.ReplicationFactorBefore = model.UsualFactor(t.Live)
		for key, v := range t.Live.Config {
			out.ConfigBefore[key] = v.Value
		}
	}
	if t.Change == nil {
		return out
	}
	var s plans.Summary
	s.Add(t.Change.Edits())
	out.Action = string(t.Change.Action)
	out.Bytes = s.BytesToCopy
	out.PartitionsAdded = s.PartitionsAdded
	out.ReplicasAdded = s.ReplicasAdded
	out.ReplicasRemoved = s.ReplicasRemoved
	out.LeadersMoved = s.LeadersMoved
	out.DeletesRecords = t.Change.Action == plans.Delete || t.Change.LosesData()
	for _, k := range t.Change.Config {
		out.Configs = append(out.Configs, k.Name)
	}
	for _, r := range t.Change.Risks {
		out.Risks = append(out.Risks, r.Code)
	}
	return out
}

// warnUnusedPolicies warns of policies that match no topic, perhaps because of a typo.
func warnUnusedPolicies(d *config.Desired, r *report.Report) {
	if slices.ContainsFunc(d.Teams, func(t config.Team) bool { return t.Broken }) {
		return // its topics are unknown
	}
	for i := range d.Policies {
		p := &d.Policies[i]
		matchesDeclared := slices.ContainsFunc(d.Topics, func(t config.Topic) bool { return p.Applies(t.Name) })
		matchesAbsent := slices.ContainsFunc(d.Absent, func(t config.AbsentTopic) bool { return p.Applies(t.Name) })
		if p.OfPlan || slices.Contains(p.Topics, "*") || matchesDeclared || matchesAbsent {
			continue
		}
		r.Warn("policy_unused", "", p.Source, fmt.Sprintf("Policy %q matches no topic", p.Name),
			fmt.Sprintf("No declared topic matches %s. Correct its topics, or remove the policy.", phrase.List("%q", p.Topics)))
	}
}
