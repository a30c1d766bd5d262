package planner

import (
	"fmt"
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// checkBuiltinPolicies warns of topics with risky settings after the plan.
func checkBuiltinPolicies(c *cluster, topics []*topic, after *state.Snapshot, r *report) {
	enabled := &c.config.Builtin
	for _, t := range topics {
		warn := func(policy, attribute, finding, consequence string) {
			r.warn("builtin_policy", t.name, t.source(attribute),
				fmt.Sprintf("Topic %q has %s", t.name, finding),
				consequence+howToTurnOff(policy))
		}
		result := orEmpty(after.Topic(t.name))
		factor := result.ReplicationFactor()
		if enabled.FewReplicas && factor < 3 && len(c.snapshot.Brokers) >= 3 && !isTestTopic(t.name) {
			warn("few_replicas", "replication_factor", "fewer than three replicas",
				"With two replicas, one broker failure leaves a single copy. "+
					"With one, the topic is unavailable whenever its broker is down.")
		}
		if enabled.NoSpareReplica && factor > 1 && c.configs.minISR(result.Config) >= factor {
			warn("no_spare_replica", "config."+state.MinISRConfig, "min.insync.replicas as high as the replication factor",
				"If one replica is down, producers with acks=all fail.")
		}
		if enabled.UncleanElection && c.configs.valueOrDefault(result.Config, state.UncleanElection) == "true" {
			warn("unclean_election", "config."+state.UncleanElection, state.UncleanElection+" = true",
				"After a failure, a replica that lacks records can become leader. Those records are then lost.")
		}
	}
}

// checkBrokerLoad warns of brokers with too many partitions after the plan.
func checkBrokerLoad(enabled config.BuiltinPolicies, brokers []plans.Broker, r *report) {
	const (
		maxLeaders  = 2000
		maxReplicas = 4000
	)
	var overloaded []state.BrokerID
	for _, b := range brokers {
		if b.After.Leaders > maxLeaders || b.After.Replicas > maxReplicas {
			overloaded = append(overloaded, b.ID)
		}
	}
	if enabled.BrokerLoad && len(overloaded) > 0 {
		r.warn("builtin_policy", "", config.Source{},
			"Too many partitions per broker: "+phrase.List("%d", overloaded),
			fmt.Sprintf("After this plan, each of these brokers leads more than %d partitions or has more than %d replicas. "+
				"Elections and restarts become slow.%s", maxLeaders, maxReplicas, howToTurnOff("broker_load")))
	}
}

func howToTurnOff(policy string) string {
	return fmt.Sprintf("\nTo turn off this check: builtin_policies { %s = false }", policy)
}

// warnedTopics returns the topics that get built-in warnings.
func warnedTopics(topics []*topic, o Options) []*topic {
	return slices.DeleteFunc(slices.Clone(topics), func(t *topic) bool {
		return len(t.errors) > 0 || t.role != roleDeclared || (t.change == nil && !o.WarnOfUnchanged)
	})
}

// isTestTopic reports whether a topic's name has test among its words.
func isTestTopic(name string) bool {
	words := strings.FieldsFunc(name, func(r rune) bool { return strings.ContainsRune(".-_", r) })
	return slices.Contains(words, "test") || slices.Contains(words, "tests")
}
