package planner

import (
	"cmp"

	"ballast/config"
	"ballast/config/diag"
	"ballast/state"
)

// A topic's partitions can have different numbers of replicas, as after a pin. A policy must hold for each of them.

// factorInput is the input of policies for those partitions of a topic that go from factorBefore replicas to
// Topic.ReplicationFactor.
type factorInput struct {
	config.PolicyInput
	factorBefore int
}

// inputsByFactor returns a copy of the input for each distinct change in a partition's number of replicas. The argument
// live is nil for a new topic, and after for a deleted one. A move in progress counts with its target.
func inputsByFactor(c *clusterModel, input config.PolicyInput, live, after *state.Topic) (inputs []factorInput) {
	isSeen := map[[2]int]bool{}
	add := func(before, factor int) {
		if !isSeen[[2]int{before, factor}] {
			isSeen[[2]int{before, factor}] = true
			in := factorInput{input, before}
			in.Topic.ReplicationFactor = factor
			in.Convert() // All policies share one conversion to HCL values.
			inputs = append(inputs, in)
		}
	}
	old, highest := orEmpty(live).Partitions, orEmpty(live).ReplicationFactor()
	for i, p := range orEmpty(cmp.Or(after, live)).Partitions {
		switch {
		case c.snapshot.NotOffered.Replicas:
		case i < len(old):
			add(len(old[i].Target()), len(p.Target()))
		default:
			add(highest, len(p.Target()))
		}
	}
	if inputs == nil { // The cluster hides its replicas, so the input has the declared factor.
		add(input.Topic.ReplicationFactor, input.Topic.ReplicationFactor)
	}
	return inputs
}

// worstOf evaluates a policy for each input. It returns the first result with an error, or else the first warnings.
func worstOf(inputs []factorInput, evaluate func(factorInput) []diag.Diagnostic) (warnings []diag.Diagnostic) {
	for _, in := range inputs {
		if failures := evaluate(in); diag.HasErrors(failures) {
			return failures
		} else if len(warnings) == 0 {
			warnings = failures
		}
	}
	return warnings
}
