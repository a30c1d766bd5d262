package findings_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/findings"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

func TestTheRecoveryOfALostPartitionKeepsTheBestCopy(t *testing.T) {
	const reorder, elect, restore = `"replicas":[3,1]`, "--election-type unclean", "Restore the replication factor"
	// Broker 1 was a leader once, and its last records were never acknowledged.
	formerLeader := state.Survivor{Broker: 1, LeaderEpoch: 0, EndOffset: 1500}
	best := state.Survivor{Broker: 3, LeaderEpoch: 1, EndOffset: 700}
	for name, test := range map[string]struct {
		p           state.Partition
		stopped     []state.BrokerID
		says, omits []string
	}{
		"a survivor is stopped": {
			p: state.Partition{Replicas: given.On(1, 2, 3)}, stopped: given.On(3),
			says: []string{"1. Bring back the replicas on broker 3", restore}, omits: []string{elect},
		},
		"the best is last": {
			p:    state.Partition{Replicas: given.On(1, 2, 3), Survivors: []state.Survivor{formerLeader, best}},
			says: []string{"probably broker 3 (leader epoch 1, end offset 700), before broker 1", reorder, elect, restore},
		},
		"the best is first": {
			p:    state.Partition{Replicas: given.On(2, 3, 1), Survivors: []state.Survivor{best, formerLeader}},
			says: []string{"1. Run an unclean election", elect}, omits: []string{"kafka-reassign-partitions", restore},
		},
		"the best was put first": {
			p: state.Partition{
				Replicas: given.On(3, 1, 2), Removing: given.On(2), Survivors: []state.Survivor{best, formerLeader},
			},
			says: []string{elect, restore}, omits: []string{reorder},
		},
		"the logs are unknown": {
			p:    state.Partition{Replicas: given.On(1, 2, 3)},
			says: []string{"however stale", "kafka-dump-log", elect, restore}, omits: []string{"probably"},
		},
		"the only survivor is a new copy": {
			p: state.Partition{Replicas: given.On(1, 2), Adding: given.On(1)}, says: []string{"unfinished"}, omits: []string{elect},
		},
	} {
		t.Run(name, func(t *testing.T) {
			test.p.Leader, test.p.ELR = state.NoLeader, given.On(2)
			s := down(cluster(topicWith("", test.p)), append(test.stopped, 2)...)
			found := withCode("partitions_lost", findings.Diagnose(declaring(config.Broker{ID: 2, Dead: true}), s))
			require.Len(t, found, 1)
			advice := diag.Text(found[0].Detail, found[0].Remedies)
			for _, text := range test.says {
				assert.Contains(t, advice, text)
			}
			for _, text := range test.omits {
				assert.NotContains(t, advice, text)
			}
		})
	}
}

func TestTheAdviceToLowerAMinISRNamesTheTrapOnlyWithELR(t *testing.T) {
	advice := func(elr ...state.BrokerID) string {
		p := state.Partition{Replicas: given.On(1, 2), ISR: given.On(1), Leader: 1, ELR: elr}
		causes, _ := findings.Triage(declaring(), down(cluster(topicWith("min.insync.replicas 2", p)), 2))
		return causes[0].Detail
	}
	assert.Contains(t, advice(2), "restart all controllers")
	assert.NotContains(t, advice(), "restart all controllers")
}

func TestNoLowerMinISRIsAdvisedBesideAnOfflinePartition(t *testing.T) {
	orders := given.WithOverrides(given.Topic("orders", given.On(1, 2, 5), given.On(3, 4)), state.MinISRConfig, "3")
	orders.Partitions[0].Adding, orders.Partitions[0].ISR = given.On(5), given.On(1, 2)
	s := sandbox.Empty(5, 1)
	s.Topics = []state.Topic{orders}
	advice := func() string {
		return findings.MovesThatStopWrites(s, []state.TopicPartition{{Topic: "orders"}}, nil)[0].Detail
	}
	assert.Contains(t, advice(), "lower min.insync.replicas to 2")
	offline := &s.Topics[0].Partitions[1]
	offline.Leader, offline.ISR, offline.ELR = state.NoLeader, nil, given.On(3, 4)
	assert.NotContains(t, advice(), "lower")
}

func TestTheRecoveryLiftsACordonBeforeItElects(t *testing.T) {
	survivors := []state.Survivor{{Broker: 1, EndOffset: 100}, {Broker: 3, EndOffset: 700}}
	p := state.Partition{Replicas: given.On(1, 2, 3), Leader: state.NoLeader, ELR: given.On(2), Survivors: survivors}
	s := down(cluster(topicWith("", p)), 2)
	s.Broker(1).Cordoned = true
	found := only(t, "partitions_lost", findings.Diagnose(declaring(config.Broker{ID: 2, Dead: true}), s))
	advice := diag.Text(found.Detail, found.Remedies)
	assert.Contains(t, advice, "1. Lift the cordon of broker 1")
	assert.NotContains(t, advice, "--election-type")
}

func TestALeavingReplicaCountsWhileItsPartitionIsOffline(t *testing.T) {
	p := state.Partition{
		Replicas: given.On(2, 1), Adding: given.On(2), Removing: given.On(1), Leader: state.NoLeader, ELR: given.On(1),
	}
	found := only(t, "broker_down", findings.Diagnose(declaring(), down(cluster(topicWith("", p)), 1)))
	assert.Len(t, found.Partitions, 1)
	assert.NotContains(t, diag.Text(found.Detail, found.Remedies), "unregister")

	p.Offline = given.On(1)
	s := cluster(topicWith("", p))
	s.Broker(1).LogDirs[0].Offline = true
	assert.Len(t, only(t, "log_dir_failed", findings.Diagnose(declaring(), s)).Partitions, 1)
}
