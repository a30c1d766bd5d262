package planner_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/planner"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

const oneDay = "86400000"

// withBrokerDefaults gives all brokers Kafka's retention and some more defaults. Broker 4 can have others.
func withBrokerDefaults(s *state.Snapshot, ofAll, ofBroker4 map[string]string) *state.Snapshot {
	for i := range s.Brokers {
		values := map[string]string{state.RetentionMsDefault: state.WeekMs, state.UncleanElection: "false"}
		maps.Copy(values, ofAll)
		if s.Brokers[i].ID == 4 {
			maps.Copy(values, ofBroker4)
		}
		s.Brokers[i].Config = map[string]state.ConfigValue{}
		for key, value := range values {
			s.Brokers[i].Config[key] = state.ConfigValue{Value: value, Source: state.SourceStatic}
		}
	}
	s.Values = map[string]*state.ValueSet{state.BrokerDefaults.Block: {Entities: map[string]map[string]string{}}}
	s.MetadataVersion = state.VersionWithKeptRetention
	return s
}

func uncleanCluster(topics ...state.Topic) *state.Snapshot {
	return withBrokerDefaults(given.Cluster(4, 1, topics...), map[string]string{state.UncleanElection: "true"}, nil)
}

// unevenCluster has a shorter retention on broker 4.
func unevenCluster(brokers int, topics ...state.Topic) *state.Snapshot {
	return withBrokerDefaults(given.Cluster(brokers, 1, topics...), nil, map[string]string{state.RetentionMsDefault: oneDay})
}

func withDefaultsBlock(d *config.Desired, values map[string]string, consent map[string]*string) *config.Desired {
	d.Values = []config.ValueBlock{{
		Block: state.BrokerDefaults.Block, Values: values, AllowDataLoss: config.Consent{Values: consent},
	}}
	return d
}

func draining1() *config.Desired {
	d := drain(desired(), 1)
	d.Unmanaged.Replicas = config.UnmanagedDrain
	return d
}

func TestNoCopyStartsUnderUncleanElections(t *testing.T) {
	live := uncleanCluster(topic("a", given.On(1, 2, 3)), topic("b", given.On(2, 1)),
		given.WithOverrides(topic("clean", given.On(1, 2)), state.UncleanElection, "false"))
	p := planOf(draining1(), live)
	noErrors(t, p)
	unchanged(t, p, "a")
	assert.Equal(t, 1, change(t, p, "clean").Assignments[0].Copies())
	assert.True(t, p.IsIncomplete())
	assert.Equal(t, plans.AwaitsConsent, codesAmong(p, plans.AwaitsConsent), "one warning covers all topics")
	assert.Equal(t, []string{"a", "b"}, diagnostic(t, p, plans.AwaitsConsent).SharedBy)

	consenting := withDefaultsBlock(draining1(), nil, map[string]*string{state.UncleanElection: new("true")})
	p = planOf(consenting, live)
	assert.False(t, p.IsIncomplete())
	assert.True(t, p.AcceptedRisks.Has("a", plans.UncleanRisk))
	assert.Equal(t, plans.RiskyCopy, codesAmong(p, plans.RiskyCopy, plans.ConsentUsed))
	assert.Empty(t, planner.Undeclared(consenting, p))
	assert.Contains(t, planner.Undeclared(draining1(), p), "allows data loss")
}

func TestNewPartitionsAndElectionsIgnoreUncleanElections(t *testing.T) {
	grown := declaredTopic("a", 2, 2)
	grown.Leaders.Brokers = given.On(2)
	p := planOf(desired(grown, declaredTopic("new", 1, 2)), uncleanCluster(topic("a", given.On(1, 2))))
	assert.False(t, reports(p, plans.AwaitsConsent))
	assert.Equal(t, 1, p.Summary.LeadersMoved)
}

func TestCopiesNeedTheStepThatEndsTheirRisk(t *testing.T) {
	for name, c := range map[string]struct {
		live     *state.Snapshot
		defaults map[string]string
	}{
		"unclean elections": {uncleanCluster(topic("a", given.On(1, 2, 3))), map[string]string{state.UncleanElection: "false"}},
		"beside a min ISR": {
			uncleanCluster(topic("a", given.On(1, 2, 3))), map[string]string{state.UncleanElection: "false", state.MinISRConfig: "1"},
		},
		"a retention": {unevenCluster(4, topic("a", given.On(1, 2, 3))), map[string]string{state.RetentionMsDefault: "-1"}},
	} {
		p := planOf(withDefaultsBlock(draining1(), c.defaults, nil), c.live)
		require.Len(t, p.Steps, 3, name)
		assert.Equal(t, plans.SetValues, p.Steps[0].Kind, name)
		assert.Equal(t, []int{p.Steps[0].ID}, p.Steps[1].Needs, name)
	}
}

func TestNoPlanTurnsOnUncleanElectionsDuringACopy(t *testing.T) {
	turnOn := map[string]string{state.UncleanElection: "true"}
	resting := withBrokerDefaults(given.Cluster(4, 1, topic("a", given.On(1, 2))), nil, nil)
	unchanged(t, planOf(withDefaultsBlock(draining1(), turnOn, nil), resting), "a")

	moving := withBrokerDefaults(given.Cluster(4, 1, topic("a", given.On(1, 2, 3))), nil, nil)
	moving.Topics[0].Partitions[0].Adding, moving.Topics[0].Partitions[0].ISR = given.On(3), given.On(1, 2)
	p := planOf(withDefaultsBlock(desired(), turnOn, nil), moving)
	assert.Empty(t, p.Steps)
	assert.True(t, p.IsIncomplete())

	p = planOf(desired(declaredTopic("a", 0, 0, state.UncleanElection, "true")), moving)
	require.Len(t, p.Steps, 2)
	assert.Equal(t, plans.Reassign, p.Steps[0].Kind)
	assert.Equal(t, []int{p.Steps[0].ID}, p.Steps[1].Needs)
}

func TestABrokerThatKeepsLessGetsAReplicaOnlyWithConsent(t *testing.T) {
	a := topic("a", slices.Repeat([][]state.BrokerID{given.On(1, 2, 3)}, 4)...)
	for _, assignment := range change(t, planOf(draining1(), unevenCluster(5, a)), "a").Assignments {
		assert.ElementsMatch(t, given.On(2, 3, 5), assignment.After)
	}
	own := given.WithOverrides(topic("own", given.On(1, 2, 3)), state.RetentionMs, state.WeekMs)
	p := planOf(draining1(), unevenCluster(4, a, own))
	unchanged(t, p, "a")
	assert.Equal(t, 1, change(t, p, "own").Assignments[0].Copies())

	consent := map[string]*string{state.RetentionMsDefault: new(oneDay)}
	p = planOf(withDefaultsBlock(draining1(), nil, consent), unevenCluster(4, a))
	assert.False(t, p.IsIncomplete())
	assert.True(t, reports(p, plans.MoveLosesData))
}

func TestABrokerWhoseDefaultsAreUnreadGetsNoReplica(t *testing.T) {
	live := withBrokerDefaults(given.Cluster(4, 1, topic("a", given.On(1, 2, 3))), nil, nil)
	live.Broker(4).Config = nil
	live.Unread = []state.Unread{{What: state.PartBrokerConfig, Name: "4"}}
	unchanged(t, planOf(draining1(), live), "a")
}

func TestNoPlanGivesTheLeadToABrokerThatDeletesRecords(t *testing.T) {
	demoted := desired()
	demoted.Brokers = []config.Broker{{ID: 1, Weight: 1, NoLeaders: true}}
	preferring, pinning, shrinking := declaredTopic("a", 0, 0), declaredTopic("a", 0, 0), declaredTopic("a", 0, 1)
	preferring.Leaders.Brokers = given.On(4)
	pinning.Replicas.Pin = map[int32][]state.BrokerID{0: {4, 1}}
	shrinking.Replicas.Brokers = given.On(4)
	for name, c := range map[string]struct {
		d        *config.Desired
		replicas []state.BrokerID
		waits    bool
	}{
		"a preference":                {desired(preferring), given.On(1, 4), true},
		"a pin":                       {desired(pinning), given.On(1, 4), true},
		"a lower factor":              {desired(shrinking), given.On(1, 4), true},
		"a demotion without a choice": {demoted, given.On(1, 4), true},
		"a demotion":                  {demoted, given.On(1, 4, 2), false},
		"a drain":                     {draining1(), given.On(1, 4), false},
	} {
		a := given.WithSize(topic("a", slices.Repeat([][]state.BrokerID{c.replicas}, 1+7*len(c.d.Brokers))...), 1e10)
		short := given.Cluster(5, 1, given.WithSize(topic("a", c.replicas), 1e10))
		short.Topics[0].Partitions[0].Short = given.On(4)
		unread := given.Cluster(5, 1, given.WithSize(topic("a", c.replicas), 1e10))
		unread.Topics[0].Partitions[0].MaybeShort = given.On(4)
		for _, live := range []*state.Snapshot{unevenCluster(5, a), short, unread} {
			p := planOf(c.d, live)
			noErrors(t, p)
			assert.Equal(t, c.waits, p.IsIncomplete(), name)
			assert.Equal(t, c.waits, reports(p, plans.AwaitsConsent), name)
			for _, step := range p.Steps {
				for _, m := range step.Moves {
					assert.NotEqual(t, state.BrokerID(4), m.After[0], "%s: %s", name, step.Kind)
				}
			}
		}
	}
}

func TestABalanceThatAwaitsConsentIsUnmet(t *testing.T) {
	a := given.WithSize(topic("a", slices.Repeat([][]state.BrokerID{given.On(1, 2)}, 8)...), 1e11)
	p := planOf(balanced(desired(declaredTopic("a", 0, 0)), config.ByDisk), uncleanCluster(a))
	assert.Zero(t, p.Summary.ReplicasAdded)
	assert.Contains(t, p.UnmetAddresses(), plans.BalanceAddress)
}

func TestABrokersOwnValueNeedsItsOwnCommand(t *testing.T) {
	live := unevenCluster(4, topic("a", given.On(1, 2, 3)))
	live.Broker(4).Config[state.RetentionMsDefault] = state.ConfigValue{Value: oneDay, Source: state.SourceBroker}
	command := diagnostic(t, planOf(draining1(), live), plans.AwaitsConsent).Remedies[0].Command.String()
	assert.Contains(t, command, "--entity-type brokers --entity-name 4 --add-config log.retention.ms="+state.WeekMs)
}

func TestTheJournalGetsNoBlockToEndItsRisk(t *testing.T) {
	d := draining1()
	d.Journal = config.Journal{Backend: config.KafkaJournal, Topic: "journal"}
	live := given.Cluster(4, 1, given.WithOverrides(topic("journal", given.On(1, 2, 3)), state.UncleanElection, "true"))
	remedy := diagnostic(t, planOf(d, live), plans.AwaitsConsent).Remedies[0]
	assert.Contains(t, remedy.Command.String(), "--entity-type topics --entity-name journal")
}

func TestADrainCopiesIfOnlyAShortReplicaWouldStay(t *testing.T) {
	live := given.Cluster(3, 1, topic("a", given.On(1, 2)))
	live.Topics[0].Partitions[0].Short = given.On(2)
	p := planOf(drain(desired(declaredTopic("a", 0, 1)), 1), live)
	assert.Equal(t, given.On(3), change(t, p, "a").Assignments[0].After)
}

func TestNoHandoverMakesAReceiverRisky(t *testing.T) {
	live := unevenCluster(4, given.WithSize(topic("a", slices.Repeat([][]state.BrokerID{given.On(1, 2, 3)}, 9)...), 1e11))
	live.Broker(1).Config = live.Broker(4).Config
	for _, a := range change(t, planOf(draining1(), live), "a").Assignments {
		assert.False(t, a.Handover)
	}
}

func TestADemotionsFirstLeaderKeepsAllRecords(t *testing.T) {
	moved := declaredTopic("a", 0, 0)
	moved.Replicas.Pin = map[int32][]state.BrokerID{0: {3, 4, 2}}
	d := desired(moved)
	d.Brokers = []config.Broker{{ID: 1, Weight: 1, NoLeaders: true}}
	p := planOf(d, unevenCluster(4, topic("a", given.On(1, 4, 2))))
	assert.Equal(t, given.On(2, 4, 1), change(t, p, "a").Assignments[0].Interim)
}

func TestTheLineThatEndsARiskWorksOnOldKafkaWhileABrokerIsDown(t *testing.T) {
	live := given.Down(uncleanCluster(topic("a", given.On(1, 2)), topic("b", given.On(2, 4))), 4)
	live.MetadataVersion--
	line := diagnostic(t, planOf(draining1(), live), plans.AwaitsConsent).Remedies[0].Declare
	assert.Contains(t, line, `"log.retention.ms" = "-1"`)
	declared := map[string]string{state.UncleanElection: "false", state.RetentionMsDefault: "-1"}
	noErrors(t, planOf(withDefaultsBlock(draining1(), declared, nil), live))
}

func TestNothingAdvisesDroppingAnUnreadReplica(t *testing.T) {
	live := given.Cluster(3, 1, given.WithSize(topic("a", given.On(1, 2, 3)), 1e10))
	live.Topics[0].Partitions[0].MaybeShort = given.On(3)
	found := findings.Diagnose(desired(), live)
	found = slices.DeleteFunc(found, func(f findings.Finding) bool { return f.Code != plans.Unread })
	require.Len(t, found, 1)
	assert.Equal(t, "Cannot read the offsets of a-0 on broker 3", found[0].Summary)
	assert.Empty(t, found[0].Remedies)

	pinning := declaredTopic("a", 0, 0)
	pinning.Replicas.Pin = map[int32][]state.BrokerID{0: {3, 1, 2}}
	advice := diagnostic(t, planOf(desired(pinning), live), plans.AwaitsConsent).FullDetail()
	assert.Contains(t, advice, "Try again")
	assert.NotContains(t, advice, "refill")
}
