package flow

import (
	"context"
	"errors"
	"strings"

	"ballast/apply"
	"ballast/cmd/ballast/internal/failure"
	"ballast/config/diag"
	"ballast/plans"
	"ballast/state"
)

// refusalsOf returns, by topic, why a live cluster would refuse a plan's new topics and configs.
// Only the brokers know their policies (create.topic.policy.class.name) and their vendor's rules.
func (m *Planning) refusalsOf(ctx context.Context, p *plans.Plan) map[string]string {
	if m.Client == nil || m.Options.WhatIf { // the cluster would refuse the brokers that it lacks
		return nil
	}
	var topics []state.NewTopic
	var alters []state.AlterConfigs
	for i := range p.Changes {
		switch change := &p.Changes[i]; {
		case change.Action == plans.Create:
			topics = append(topics, creationOf(change))
		case len(change.Config) > 0:
			alters = append(alters, alterationOf(change))
		}
	}
	return m.Client.Refusals(ctx, topics, alters)
}

// refusalByCluster returns the error for which apply would refuse a plan, such as a missing right, or none.
func (r *Apply) refusalByCluster(ctx context.Context, p *plans.Plan) []diag.Diagnostic {
	if p.Empty() {
		return nil
	}
	o := apply.Options{Env: apply.Env{Cluster: r.Client, Journal: r.Journal}, Plan: p, Principal: r.principal(ctx)}
	return asDiagnostics(apply.CheckCluster(ctx, o, r.Snapshot))
}

// asDiagnostics returns a refusal as an error of a plan whose other parts can be applied. For other
// errors it returns none.
func asDiagnostics(err error) []diag.Diagnostic {
	refusal, ok := errors.AsType[*apply.Refusal](err)
	if !ok {
		return nil
	}
	d := failure.Diagnostic(refusal, refusal.Code)
	d.Detail = strings.Join(strings.Fields(strings.ReplaceAll(d.Detail, "Nothing was written.", "")), " ")
	return []diag.Diagnostic{d}
}

func creationOf(change *plans.Change) state.NewTopic {
	topic := state.NewTopic{Name: change.Topic, Config: map[string]string{}}
	for i := range change.Assignments {
		topic.Assignments = append(topic.Assignments, change.Assignments[i].After)
	}
	for _, k := range change.Config {
		topic.Config[k.Name] = *k.After
	}
	return topic
}

func alterationOf(change *plans.Change) state.AlterConfigs {
	alter := state.AlterConfigs{Resource: state.ConfigResource{Type: state.TopicResource, Name: change.Topic}}
	for _, k := range change.Config {
		alter.Changes = append(alter.Changes, state.ConfigChange{Name: k.Name, Value: k.Step().After})
	}
	return alter
}
