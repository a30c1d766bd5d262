package planner_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/state"
	"ballast/test/given"
)

const journalTopic = "ballast-journal"

// journaled declares that the journal is in the cluster.
func journaled(d *config.Desired) *config.Desired {
	d.Journal = config.Journal{Backend: config.KafkaJournal, Topic: journalTopic}
	return d
}

func TestTheJournalsTopicLeavesADrainingBroker(t *testing.T) {
	s := given.Cluster(4, 0, topic("alpha", given.On(1)), topic(journalTopic, given.On(1, 2, 3)),
		topic("theirs", given.On(1)))
	for _, how := range []config.UnmanagedReplicas{config.UnmanagedKeep, config.UnmanagedDrain, config.UnmanagedPlace} {
		t.Run(string(how), func(t *testing.T) {
			d := journaled(desired(declaredTopic("alpha", 1, 1)))
			d.Unmanaged.Replicas = how
			d.Brokers = []config.Broker{{ID: 1, Drain: true, Weight: 1, Source: diag.Source{File: "main.hcl", Line: 2}}}
			p := planOf(d, s)
			noErrors(t, p)
			assert.ElementsMatch(t, given.On(2, 3, 4), change(t, p, journalTopic).Assignments[0].After)
			assert.Empty(t, planner.Undeclared(d, p))
			d.Brokers = nil
			unchanged(t, planOf(d, s), journalTopic)
		})
	}
	p := planner.Make(journaled(desired(declaredTopic("alpha", 1, 1))), s,
		planner.Options{Targets: []string{"topic." + journalTopic}})
	diagnostic(t, p, "target_unknown")
}

// The first apply creates the journal's topic. A cluster that was balanced before must still be
// balanced afterwards.
func TestTheJournalsTopicDoesNotCountAsLoad(t *testing.T) {
	alpha := declaredTopic("alpha", 3, 1)
	beta := declaredTopic("beta", 3, 1)
	topics := []state.Topic{
		topic("alpha", given.On(1), given.On(2), given.On(3)),
		topic("beta", given.On(1), given.On(2), given.On(1)),
		topic(journalTopic, given.On(1)),
		topic("theirs", given.On(3)),
	}
	for _, how := range []config.UnmanagedReplicas{config.UnmanagedKeep, config.UnmanagedDrain, config.UnmanagedPlace} {
		t.Run(string(how), func(t *testing.T) {
			d := journaled(balanced(desired(alpha, beta)))
			d.Unmanaged.Replicas = how
			before := planOf(d, given.Cluster(3, 0, topics[0], topics[1], topics[3]))
			after := planOf(d, given.Cluster(3, 0, slices.Clone(topics)...))
			noErrors(t, after)
			assert.Equal(t, before.Digest, after.Digest)
		})
	}
}

func TestAPlanThatFailsEarlyStillNamesItsJournal(t *testing.T) {
	inKafka := journaled(desired()).Journal
	assert.Equal(t, inKafka, planner.Errored(planner.Options{Journal: inKafka}, nil).Journal, "a declared journal")
	assert.Equal(t, config.LocalJournal, planner.Errored(planner.Options{}, nil).Journal.Backend, "no declared journal")
}
