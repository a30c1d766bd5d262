package planner_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/planner/plans"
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

func TestOnlyADrainShrinksTheJournal(t *testing.T) {
	drain := func(id state.BrokerID) config.Broker { return config.Broker{ID: id, Drain: true, Weight: 1} }
	dead := config.Broker{ID: 4, Dead: true, Weight: 1}
	for name, c := range map[string]struct {
		brokers     int
		down        state.BrokerID
		before      []state.BrokerID
		blocks      []config.Broker
		targets     []string
		after       []state.BrokerID // nil if the journal stays as it is
		lowerMinISR bool
	}{
		"to two":              {3, 0, given.On(1, 2, 3), []config.Broker{drain(3)}, nil, given.On(1, 2), true},
		"to one":              {3, 0, given.On(1, 2, 3), []config.Broker{drain(1), drain(3)}, nil, given.On(2), true},
		"to three":            {4, 0, given.On(1, 2, 3, 4), []config.Broker{drain(2)}, nil, given.On(1, 3, 4), false},
		"with a copy":         {4, 0, given.On(1, 2, 3), []config.Broker{drain(2), drain(3)}, nil, given.On(1, 4), true},
		"one of two drains":   {3, 0, given.On(1, 2, 3), []config.Broker{drain(2), drain(3)}, []string{"broker.3"}, given.On(1, 2), true},
		"after a lost broker": {4, 4, given.On(1, 2, 3), []config.Broker{drain(3), dead}, nil, given.On(1, 2), true},
		"a stopped, drained":  {3, 3, given.On(1, 2, 3), []config.Broker{drain(3)}, nil, given.On(1, 2), true},
		"a dead broker":       {3, 3, given.On(1, 2, 3), []config.Broker{{ID: 3, Dead: true, Weight: 1}}, nil, nil, false},
		"its heir is down":    {4, 4, given.On(1, 2, 3), []config.Broker{drain(3)}, nil, nil, false},
		"a survivor is down":  {3, 2, given.On(1, 2, 3), []config.Broker{drain(3)}, nil, nil, false},
		"outside the scope":   {3, 0, given.On(1, 2, 3), []config.Broker{drain(3)}, []string{"topic.alpha"}, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			journal := topic(journalTopic, c.before)
			journal.Config[state.MinISRConfig] = state.ConfigValue{Value: "2", Source: state.SourceTopic}
			s := given.Cluster(c.brokers, 0, journal)
			if c.down != 0 {
				s.Broker(c.down).Alive = false
				p := &s.Topics[0].Partitions[0]
				p.ISR = state.Without(p.ISR, given.On(c.down))
			}
			d := journaled(desired(declaredTopic("alpha", 1, 1)))
			d.Brokers = c.blocks
			p := planner.Make(d, s, planner.Options{Targets: c.targets})
			if c.after == nil {
				unchanged(t, p, journalTopic)
				return
			}
			noErrors(t, p)
			got := change(t, p, journalTopic)
			assert.ElementsMatch(t, c.after, got.Assignments[0].After)
			assert.Equal(t, c.lowerMinISR, got.Changed(state.MinISRConfig) != nil)
			for e := range got.Edits() {
				assert.True(t, e.Causes[0].IsBroker(), "%v", e.Key)
			}
			assert.Empty(t, planner.Undeclared(d, p))
			d.Brokers = nil
			assert.Contains(t, planner.Undeclared(d, p), journalTopic, "without the drain")
		})
	}
}

func TestADrainThatCannotEmptyItsBrokerLeavesTheJournalAlone(t *testing.T) {
	for name, c := range map[string]struct {
		declared  []config.Topic
		wantState plans.UnmetState
	}{
		"a topic needs all brokers": {[]config.Topic{declaredTopic("wide", 1, 3)}, plans.Waiting},
		"a topic is excluded":       {nil, plans.Exempt},
	} {
		t.Run(name, func(t *testing.T) {
			s := given.Cluster(3, 0, topic("alpha", given.On(3)), topic(journalTopic, given.On(1, 2, 3)),
				topic("wide", given.On(1, 2, 3)))
			d := journaled(desired(append([]config.Topic{declaredTopic("alpha", 1, 1)}, c.declared...)...))
			d.Unmanaged.Exclude = []string{"wide"}
			d.Brokers = []config.Broker{{ID: 3, Drain: true, Weight: 1}}
			p := planOf(d, s)
			assert.True(t, p.CanApply())
			unchanged(t, p, journalTopic)
			assert.NotContains(t, change(t, p, "alpha").Assignments[0].After, state.BrokerID(3))
			assert.Contains(t, p.Unmet, plans.Unmet{
				Key: plans.BrokerKey(3, plans.FieldDrain, ""), State: c.wantState,
				Reason: "it still has replicas of ballast-journal-0, " +
					"because the journal shrinks only if all other topics can leave",
			})
		})
	}
}
