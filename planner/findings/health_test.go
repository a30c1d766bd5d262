package findings_test

import (
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/findings"
	"ballast/state"
)

func TestTheHealthOfAPartition(t *testing.T) {
	const two = "min.insync.replicas 2"
	three := ids{1, 2, 3}
	for name, test := range map[string]struct {
		configs string
		held    int
		p       state.Partition
		want    string
	}{
		"healthy":                {two, 0, state.Partition{Replicas: three, ISR: three, Leader: 1}, ""},
		"without a spare":        {two, 0, state.Partition{Replicas: ids{1, 2}, ISR: ids{1, 2}, Leader: 1}, ""},
		"no leader":              {two, 0, state.Partition{Replicas: three, Leader: state.NoLeader}, "offline; under_min_isr; under_replicated"},
		"no leader, no min ISR":  {"", 0, state.Partition{Replicas: three, Leader: state.NoLeader}, "offline; under_replicated"},
		"no leader, min ISR 1":   {"min.insync.replicas 1", 0, state.Partition{Replicas: three, Leader: state.NoLeader}, "offline; under_min_isr; under_replicated"},
		"no leader, a last ISR":  {"min.insync.replicas 1", 0, state.Partition{Replicas: three, ISR: ids{1}, Leader: state.NoLeader}, "offline; under_min_isr; under_replicated"},
		"below the min ISR":      {two, 0, state.Partition{Replicas: three, ISR: ids{1}, Leader: 1}, "under_min_isr; under_replicated"},
		"at the min ISR":         {two, 0, state.Partition{Replicas: three, ISR: ids{1, 2}, Leader: 1}, "at_min_isr; under_replicated"},
		"above the min ISR":      {two, 0, state.Partition{Replicas: ids{1, 2, 3, 4}, ISR: three, Leader: 1}, "under_replicated"},
		"at a held min ISR":      {two, 1, state.Partition{Replicas: three, ISR: ids{1}, Leader: 1}, "at_min_isr; under_replicated"},
		"a new replica is empty": {two, 0, state.Partition{Replicas: three, Adding: ids{3}, ISR: ids{1, 2}, Leader: 1}, ""},
		"another leader":         {two, 0, state.Partition{Replicas: three, ISR: three, Leader: 2}, "leader_not_preferred"},
	} {
		t.Run(name, func(t *testing.T) {
			s := cluster(topicWith(test.configs, test.p))
			s.Topics[0].TemporaryMinISR = test.held
			var health []findings.Finding
			for _, f := range findings.Diagnose(&config.Desired{}, s) {
				if f.Kind() == diag.Risky {
					continue
				}
				health = append(health, f)
				want := diag.Degraded
				if f.Code == findings.Offline || f.Code == findings.UnderMinISR {
					want = diag.Outage
				}
				equal(t, f.Kind(), want)
			}
			equal(t, each(health, code), test.want)
		})
	}
}

func TestUnhealthyPartitionsAreCountedAndListed(t *testing.T) {
	lagging := func(numbers ...int) *state.Snapshot {
		s := cluster(topic("a", "min.insync.replicas 2", ids{1, 2, 3}, ids{1, 2, 3}, ids{1, 2, 3}))
		for _, n := range numbers {
			s.Topics[0].Partitions[n].ISR = ids{1}
		}
		return s
	}
	d := &config.Desired{Cluster: config.Cluster{Hosted: true}}
	equal(t, only(t, findings.UnderMinISR, findingsOfPlan(d, lagging(), lagging(1))).Summary, "1 partition is below min.insync.replicas (0 without this plan)")
	f := only(t, findings.UnderMinISR, findingsOfPlan(d, lagging(1), lagging(1, 2)))
	equal(t, f.Summary, "2 partitions are below min.insync.replicas (1 without this plan)")
	equal(t, f.Detail, "a-1, a-2. Producers with acks=all fail.")
	expect(t, textOfPlan(d, lagging(1, 2), lagging(0)))

	found := findings.Diagnose(d, lagging(2))
	equal(t, findings.PartitionsOf(found, findings.UnderMinISR), []state.TopicPartition{{Topic: "a", Partition: 2}})
	equal(t, findings.PartitionsOf(found, findings.Offline), []state.TopicPartition{})
	equal(t, findings.PartitionsOf(findings.Diagnose(d, down(lagging(), 4)), findings.BrokerDown), []state.TopicPartition{})
}

func TestTheWordsForUnhealthyPartitions(t *testing.T) {
	offline := state.Partition{Replicas: ids{1}, Leader: state.NoLeader}
	degraded := state.Partition{Replicas: ids{1, 2, 3}, ISR: ids{2, 3}, Leader: 2}
	const two = "min.insync.replicas 2"
	expect(t, textOfPlan(&config.Desired{}, cluster(), cluster(topicWith(two, offline))), "1 partition has no leader", "1 partition is under-replicated")
	expect(t, textOfPlan(&config.Desired{}, cluster(), cluster(topicWith(two, degraded))), "is not led by its preferred leader", "One more failure stops", "no election helps")
	caughtUp := state.Partition{Replicas: ids{1, 2, 3}, ISR: ids{1, 2, 3}, Leader: 2}
	expect(t, textOfPlan(&config.Desired{}, cluster(), cluster(topicWith(two, degraded, caughtUp))), ": ballast elect")
	expect(t, textOfPlan(&config.Desired{}, cluster(), cluster(topicWith(two, offline, offline, degraded, degraded))),
		"2 partitions have no leader", "2 partitions are at min", "4 partitions are under-replicated", "2 partitions are not led by their")
}
