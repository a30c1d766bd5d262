package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/kafka"
)

// This file finds out before any write whether a plan would be refused. Brokers validate its requests without
// carrying them out, and package apply checks things such as permissions.

// refusalsOf returns, for each topic, why the brokers would refuse to create it, add its partitions or change
// its configs. Only the brokers know their policies (create.topic.policy.class.name) and their vendor's rules.
//
// validationErr is set if a request got no response. The map then still has the refusals from the other requests.
func (seen observation) refusalsOf(ctx context.Context, p *plans.Plan) (_ map[string]error, validationErr error) {
	// A plan with -what-if uses brokers that do not exist, so the cluster would always refuse it.
	if seen.client == nil || seen.options.WhatIf {
		return nil, nil
	}
	refusals, firstDryRunErr := seen.client.Refusals(ctx, dryRunOf(p))
	// Ignore temporary refusals, such as that of a new partition on a broker that is down.
	maps.DeleteFunc(refusals, func(topic string, err error) bool {
		return errors.Is(err, kerr.InvalidReplicaAssignment) && isRefusalTemporary(seen.snapshot, p.ChangeOf(topic))
	})
	onlyAssignmentRefused, secondDryRunErr := seen.acceptedWithoutAssignments(ctx, p, refusals)
	reasons := map[string]error{}
	for topic, refusal := range refusals {
		advice, remedies := refusalAdvice(refusal, p.ChangeOf(topic), onlyAssignmentRefused[topic])
		if errors.Is(refusal, kerr.InvalidReplicaAssignment) && plans.HasMixedFactors(seen.snapshot.Topic(topic)) {
			advice, remedies = plans.MixedFactorsAdvice+".", nil
		}
		reasons[topic] = diag.WithRemedies(fmt.Errorf("%s\n%s", phrase.Safe(refusal.Error()), advice), remedies...)
	}
	return reasons, cmp.Or(firstDryRunErr, secondDryRunErr)
}

// acceptedWithoutAssignments repeats the dry run of a plan, but lets the cluster choose the brokers of new partitions.
// It reports for each refused topic whether the refusal is then gone. If so, the cluster probably places replicas
// itself, and refuses only ballast's choice of brokers. It fails if a request gets no response.
func (seen observation) acceptedWithoutAssignments(
	ctx context.Context, p *plans.Plan, refusals map[string]error,
) (map[string]bool, error) {
	// The plan of a hosted cluster has no assignments, so a second dry run would equal the first.
	if len(refusals) == 0 || p.Hosted() {
		return nil, nil
	}
	stillRefused, err := seen.client.Refusals(ctx, dryRunWithoutAssignments(p))
	if err != nil {
		return nil, err
	}
	accepted := map[string]bool{}
	for topic := range refusals {
		accepted[topic] = stillRefused[topic] == nil
	}
	return accepted, nil
}

// deadBrokersThatKafkaRefuses returns the dead brokers that Kafka would refuse in the replica list of a repair in part.
// Before Kafka 4.0, no read shows that a broker is unregistered, and no version shows the cordon of a dead one. Kafka
// cannot validate a reassignment, but checks the list of a new topic in the same way. That needs the permission to
// create topics.
func (seen observation) deadBrokersThatKafkaRefuses(ctx context.Context, p *plans.Plan) []state.BrokerID {
	if seen.client == nil || !p.LeavesLostReplicas() {
		return nil
	}
	i := slices.IndexFunc(seen.snapshot.Brokers, func(b state.Broker) bool { return b.Alive && !b.Cordoned })
	if i < 0 {
		return nil
	}
	nameFor := func(id state.BrokerID) string { return fmt.Sprintf("ballast-validate-broker-%d", id) }
	dead := state.Without(p.DrainedBrokers(), seen.snapshot.LiveBrokers())
	refusals, _ := seen.client.Refusals(ctx, kafka.DryRun{Topics: lists.Map(dead, func(id state.BrokerID) state.NewTopic {
		list := []state.BrokerID{seen.snapshot.Brokers[i].ID, id} // Kafka refuses a list without a live broker.
		return state.NewTopic{Name: nameFor(id), Assignments: [][]state.BrokerID{list}}
	})}) // Without a response, the run meets the refusal, and asks for a new plan.
	return lists.Filter(dead, func(id state.BrokerID) bool {
		return errors.Is(refusals[nameFor(id)], kerr.InvalidReplicaAssignment)
	})
}

// invisibleTopicAdvice explains why a plan creates a topic that the controller already has.
const invisibleTopicAdvice = "The controller has this topic, but the brokers do not show it. " +
	"Either they are behind, or ballast may not describe the topic. " +
	"Try again in a minute, or grant ballast Describe on it."

// nullFactorAdvice explains why a CreateTopicPolicy throws an exception only if the request names brokers (KIP-108).
const nullFactorAdvice = "The likely cause is the brokers' policy for new topics (create.topic.policy.class.name). " +
	"When ballast chooses the brokers, the policy sees null as the replication factor and the partition count. " +
	"Change the policy to read replicasAssignments() in that case."

// valueRefusalsOf returns why the brokers would refuse the plan's changes of values such as quotas and broker
// defaults. The error is set if a request got no response.
func (seen observation) valueRefusalsOf(ctx context.Context, p *plans.Plan) (map[state.Entity]string, error) {
	if seen.client == nil {
		return nil, nil
	}
	requests := lists.Map(p.Values, func(c plans.ValueChange) state.AlterValues { return c.Alteration() })
	refusals, validationErr := seen.client.ValueRefusals(ctx, requests)
	reasons := map[state.Entity]string{}
	for e, err := range refusals {
		reasons[e] = phrase.Safe(err.Error())
	}
	return reasons, validationErr
}

// refusalAdvice says what to do about a change that the brokers refuse. The user reads the text right after the
// brokers' error message.
func refusalAdvice(refusal error, change *plans.Change, onlyAssignmentRefused bool) (string, []diag.Remedy) {
	if errors.Is(refusal, kerr.TopicAlreadyExists) {
		return invisibleTopicAdvice, nil
	}
	if errors.Is(refusal, state.ErrLeftoverConfig) {
		return "Your files need no change.", nil // The error itself says what to do.
	}
	hasPolicy := change.Action == plans.Create || len(change.Config) > 0 // Kafka has none for added partitions.
	if errors.Is(refusal, kerr.UnknownServerError) && hasPolicy {
		if change.Action == plans.Create && onlyAssignmentRefused {
			return nullFactorAdvice, []diag.Remedy{{
				Purpose: "To do without all placement and moves instead",
				In:      plans.HostedAdvice.In,
				Declare: plans.HostedAdvice.Declare,
			}}
		}
		return apply.FailedPolicyHint + ".", nil
	}
	if onlyAssignmentRefused {
		return "They accept it without a choice of brokers.", []diag.Remedy{plans.HostedAdvice}
	}
	return "Correct the topic's block so that Kafka accepts it.", keepOverrideRemedies(change)
}

// keepOverrideRemedies suggests ignore_config for the first override that a change removes. It returns nil if the
// change removes none. Some hosted clusters set topic configs themselves, and refuse to remove them. So a removal is
// a possible cause of a refusal.
func keepOverrideRemedies(change *plans.Change) []diag.Remedy {
	for _, configChange := range change.Config {
		if removesOverride := configChange.OverrideChange().After == nil; removesOverride {
			return []diag.Remedy{{
				Purpose: "To keep an override that the cluster sets itself",
				In:      "its block",
				Declare: fmt.Sprintf("ignore_config = [%q]", configChange.Name),
			}}
		}
	}
	return nil
}

// dryRunOf returns the requests of a plan that brokers can validate without carrying them out.
func dryRunOf(p *plans.Plan) (dryRun kafka.DryRun) {
	for i := range p.Changes {
		change := &p.Changes[i]
		if change.Action == plans.Create {
			dryRun.Topics = append(dryRun.Topics, creationOf(change))
		}
		if n := change.Partitions; change.Action == plans.Update && n != nil {
			add := state.NewPartitions{Topic: change.Topic, Count: int32(n.After), Assignments: newReplicaLists(change)}
			dryRun.Partitions = append(dryRun.Partitions, add)
		}
		if change.Action == plans.Update && len(change.Config) > 0 {
			dryRun.Configs = append(dryRun.Configs, alterationOf(change))
		}
	}
	return dryRun
}

// dryRunWithoutAssignments is like dryRunOf, but leaves the choice of brokers to the cluster.
func dryRunWithoutAssignments(p *plans.Plan) kafka.DryRun {
	dryRun := dryRunOf(p)
	for i := range dryRun.Topics {
		dryRun.Topics[i].Assignments = nil
	}
	for i := range dryRun.Partitions {
		dryRun.Partitions[i].Assignments = nil
	}
	return dryRun
}

// newReplicaLists returns the replica list of each partition that a change adds.
func newReplicaLists(change *plans.Change) (replicaLists [][]state.BrokerID) {
	for _, a := range change.Assignments {
		if isNewPartition := len(a.Before) == 0; isNewPartition {
			replicaLists = append(replicaLists, a.After)
		}
	}
	return replicaLists
}

// isRefusalTemporary reports whether Kafka refuses the replica lists of new partitions only for the time being.
// Kafka refuses a list while one of its brokers is down or cordoned. It can also refuse a list until the
// existing partitions have as many replicas.
func isRefusalTemporary(snap *state.Snapshot, change *plans.Change) bool {
	refusesReplicas := func(id state.BrokerID) bool {
		b := snap.Broker(id)
		return b == nil || !b.Alive || b.Cordoned
	}
	return slices.ContainsFunc(newReplicaLists(change), func(list []state.BrokerID) bool {
		return slices.ContainsFunc(list, refusesReplicas) || change.AwaitsFactor(snap.Topic(change.Topic), len(list))
	})
}

// refusalByApply returns the reason why apply would refuse a plan on this cluster, such as a missing permission.
// It returns nil if there is none, or if the check itself fails. Apply repeats the check before its first write.
func refusalByApply(ctx context.Context, ws *workspace, snap *state.Snapshot, p *plans.Plan) []diag.Diagnostic {
	if p.Empty() {
		return nil
	}
	env := apply.Env{Cluster: ws.Client, Journal: ws.Journal}
	o := apply.Options{Env: env, Plan: p, Principal: ws.Client.PrincipalForGrants(ctx)}
	return asDiagnostics(apply.CheckCluster(ctx, o, snap))
}

// asDiagnostics converts a refusal into a plan's diagnostic, and returns nil for any other error. The diagnostic omits
// the refusal's remark that nothing was written, since other parts of the plan can still be applied.
func asDiagnostics(err error) []diag.Diagnostic {
	refusal := diag.AsRefusal(err)
	if refusal == nil {
		return nil
	}
	d := refusal.Diagnostic
	d.IsFromApply = true
	d.Detail = strings.Join(strings.Fields(strings.Join(refusal.Items, " ")+" "+d.Detail), " ")
	return []diag.Diagnostic{d}
}

// creationOf returns the request that creates the topic of a change.
func creationOf(change *plans.Change) state.NewTopic {
	topic := state.NewTopic{
		Name:              change.Topic,
		Assignments:       newReplicaLists(change),
		Partitions:        int32(change.Partitions.After),
		ReplicationFactor: int16(change.ReplicationFactor.After),
		Config:            map[string]string{},
	}
	for _, k := range change.Config {
		topic.Config[k.Name] = *k.After
	}
	return topic
}

// alterationOf returns the request that sets and removes the config overrides of an existing topic.
func alterationOf(change *plans.Change) state.AlterConfigs {
	alter := state.AlterConfigs{Resource: state.ConfigResource{Type: state.TopicResource, Name: change.Topic}}
	for _, k := range change.Config {
		alter.Changes = append(alter.Changes, state.ConfigChange{Name: k.Name, Value: k.OverrideChange().After})
	}
	return alter
}
