package planner_test

import (
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/state"
)

const runs = "ballast-journal"

// journaled declares that the journal is in the cluster.
func journaled(d *config.Desired) *config.Desired {
	d.Journal = config.Journal{Backend: config.KafkaJournal, Topic: runs}
	return d
}

func TestTheJournalsTopicLeavesADrainingBroker(t *testing.T) {
	s := cluster(4, 0, topic("alpha", on(1)), topic(runs, on(1, 2, 3)), topic("theirs", on(1)))
	for _, how := range []config.UnmanagedReplicas{config.UnmanagedKeep, config.UnmanagedDrain, config.UnmanagedPlace} {
		d := journaled(desired(want("alpha", 1, 1)))
		d.Unmanaged.Replicas = how
		d.Brokers = []config.Broker{{ID: 1, Drain: true, Weight: 1, Source: diag.Source{File: "main.hcl", Line: 2}}}
		p := planOf(d, s)
		noErrors(t, p)
		if got := change(t, p, runs).Assignments[0].After; !state.SameSet(got, on(2, 3, 4)) || planner.Undeclared(d, p) != "" {
			t.Errorf("%s: the journal goes to %v", how, got)
		}
		d.Brokers = nil
		unchanged(t, planOf(d, s), runs)
	}
	p := planner.Make(journaled(desired(want("alpha", 1, 1))), s, planner.Options{Targets: []string{"topic." + runs}})
	diagnostic(t, p, "target_unknown")
}

// The first apply creates the journal's topic: what is balanced before is
// balanced after it.
func TestTheJournalsTopicDoesNotCountAsLoad(t *testing.T) {
	alpha := want("alpha", 3, 1)
	beta := want("beta", 3, 1)
	topics := []state.Topic{topic("alpha", on(1), on(2), on(3)), topic("beta", on(1), on(2), on(1)), topic(runs, on(1)), topic("theirs", on(3))}
	before := planOf(journaled(balanced(desired(alpha, beta))), cluster(3, 0, topics[0], topics[1], topics[3]))
	after := planOf(journaled(balanced(desired(alpha, beta))), cluster(3, 0, topics...))
	noErrors(t, after)
	if before.Digest != after.Digest {
		t.Errorf("before: %+v\nafter: %+v", before.Changes, after.Changes)
	}
}
