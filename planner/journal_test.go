package planner_test

import (
	"slices"
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/state"
)

const journalTopic = "ballast-journal"

// journaled declares that the journal is in the cluster.
func journaled(d *config.Desired) *config.Desired {
	d.Journal = config.Journal{Backend: config.KafkaJournal, Topic: journalTopic}
	return d
}

func TestTheJournalsTopicLeavesADrainingBroker(t *testing.T) {
	s := cluster(4, 0, topic("alpha", on(1)), topic(journalTopic, on(1, 2, 3)), topic("theirs", on(1)))
	for _, how := range []config.UnmanagedReplicas{config.UnmanagedKeep, config.UnmanagedDrain, config.UnmanagedPlace} {
		d := journaled(desired(declaredTopic("alpha", 1, 1)))
		d.Unmanaged.Replicas = how
		d.Brokers = []config.Broker{{ID: 1, Drain: true, Weight: 1, Source: diag.Source{File: "main.hcl", Line: 2}}}
		p := planOf(d, s)
		noErrors(t, p)
		if got := change(t, p, journalTopic).Assignments[0].After; !state.SameSet(got, on(2, 3, 4)) || planner.Undeclared(d, p) != "" {
			t.Errorf("%s: the journal goes to %v", how, got)
		}
		d.Brokers = nil
		unchanged(t, planOf(d, s), journalTopic)
	}
	p := planner.Make(journaled(desired(declaredTopic("alpha", 1, 1))), s, planner.Options{Targets: []string{"topic." + journalTopic}})
	diagnostic(t, p, "target_unknown")
}

// The first apply creates the journal's topic. A cluster that was balanced before must still be
// balanced afterwards.
func TestTheJournalsTopicDoesNotCountAsLoad(t *testing.T) {
	alpha := declaredTopic("alpha", 3, 1)
	beta := declaredTopic("beta", 3, 1)
	topics := []state.Topic{topic("alpha", on(1), on(2), on(3)), topic("beta", on(1), on(2), on(1)), topic(journalTopic, on(1)), topic("theirs", on(3))}
	for _, how := range []config.UnmanagedReplicas{config.UnmanagedKeep, config.UnmanagedDrain, config.UnmanagedPlace} {
		d := journaled(balanced(desired(alpha, beta)))
		d.Unmanaged.Replicas = how
		before, after := planOf(d, cluster(3, 0, topics[0], topics[1], topics[3])), planOf(d, cluster(3, 0, slices.Clone(topics)...))
		noErrors(t, after)
		if before.Digest != after.Digest {
			t.Errorf("%s: changes = %+v, want %+v", how, after.Changes, before.Changes)
		}
	}
}

func TestAPlanThatFailsEarlyStillNamesItsJournal(t *testing.T) {
	inKafka := journaled(desired()).Journal
	if got := planner.Errored(planner.Options{Journal: inKafka}, nil).Journal; got != inKafka {
		t.Errorf("a declared journal: %+v", got)
	}
	if got := planner.Errored(planner.Options{}, nil).Journal; got.Backend != config.LocalJournal {
		t.Errorf("no declared journal: %+v", got)
	}
}
