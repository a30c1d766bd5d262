package findings_test

import (
	"slices"
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/findings"
	"ballast/state"
)

func TestWhichBrokersAreDown(t *testing.T) {
	leaving := state.Partition{Replicas: ids{1, 2, 4}, Removing: ids{4}, ISR: ids{1, 2}, Leader: 1}
	for name, test := range map[string]struct {
		block config.Broker
		s     *state.Snapshot
		want  string
	}{
		"all run":               {s: cluster(topic("a", "", ids{1, 2}))},
		"empty":                 {s: down(cluster(), 4, 2), want: "broker.2; broker.4"},
		"only in replica lists": {s: cluster(topic("a", "", ids{1, 9, 0})), want: "broker.0; broker.9"},
		"still to be chosen":    {s: cluster(topic("a", "", ids{1, -1}))},
		"dead":                  {config.Broker{ID: 3, Dead: true}, down(cluster(topic("a", "", ids{1, 3})), 3, 4), "broker.4"},
		"nearly drained":        {block: config.Broker{ID: 4, Drain: true}, s: down(cluster(topicWith("", leaving)), 4)},
	} {
		t.Run(name, func(t *testing.T) {
			equal(t, each(withCode(findings.BrokerDown, findings.Diagnose(declaring(test.block), test.s)), address), test.want)
		})
	}
}

func TestTheAdviceForABrokerThatIsDown(t *testing.T) {
	d := declaring(config.Broker{ID: 4, Source: line(3)})
	expect(t, only(t, findings.BrokerDown, findings.Diagnose(d, down(cluster(), 4))).Detail, "It gets no new replicas.")

	s := down(cluster(topic("a", "", ids{1, 2}, ids{1, 4})), 4)
	f := only(t, findings.BrokerDown, findings.Diagnose(d, s))
	expectLocation(t, f, diag.Broken, "broker.4", line(3))
	equal(t, f.Partitions, []state.TopicPartition{{Topic: "a", Partition: 1}})
	expect(t, f.Detail, "It has replicas of 1 partition. Start it.")

	d.Cluster.Hosted = true
	s.Topics[0] = topic("a", "", ids{1, 4}, ids{2, 4})
	f = only(t, findings.BrokerDown, findings.Diagnose(d, s))
	equal(t, f.Detail, "It has replicas of 2 partitions.")
	equal(t, len(f.Partitions), 2)
}

// withFailedDisk gives broker 4 a second log dir, "/failed", which is offline.
func withFailedDisk(s *state.Snapshot) *state.Snapshot {
	s.Brokers[3].LogDirs = append(s.Brokers[3].LogDirs, state.LogDir{Path: "/failed", Offline: true})
	return s
}

func TestTheAdviceForAFailedLogDir(t *testing.T) {
	for name, test := range map[string]struct {
		dead             bool
		offline          ids
		affected, advice string
	}{
		"empty":             {false, nil, "[]", "No replica remains in this log dir."},
		"empty and dead":    {true, nil, "[]", "No replica remains in this log dir."},
		"of another broker": {false, ids{2}, "[]", "No replica remains in this log dir."},
		"with replicas":     {false, ids{4}, "[a-0]", "a-0. Repair the disk"},
		"dead":              {true, ids{4}, "[a-0]", "a-0. To be rebuilt"},
	} {
		t.Run(name, func(t *testing.T) {
			s := withFailedDisk(cluster(topicWith("", state.Partition{Replicas: ids{1, 2, 4}, ISR: ids{1}, Leader: 1, Offline: test.offline})))
			d := declaring(config.Broker{ID: 4, Source: line(3), LogDirs: config.LogDirs{{Path: "/failed", Dead: test.dead, Source: line(4)}}})
			f := only(t, findings.LogDirFailed, findings.Diagnose(d, s))
			expectLocation(t, f, diag.Broken, "broker.4", line(4))
			equal(t, f.Summary, `Log dir "/failed" of broker 4 has failed`)
			equal(t, each([]findings.Finding{f}, partitions), test.affected)
			expect(t, f.Detail, test.advice)
		})
	}
}

func TestALogDirOfABrokerThatIsDownHasNotFailed(t *testing.T) {
	expect(t, diagnosed(&config.Desired{}, down(withFailedDisk(cluster()), 4), findings.LogDirFailed))
}

func TestWhichPartitionsAreLost(t *testing.T) {
	const none = state.NoLeader
	dead := config.Broker{ID: 3, Dead: true}
	deadDir := func(path string) config.Broker {
		return config.Broker{ID: 4, LogDirs: config.LogDirs{{Path: path, Dead: true}}}
	}
	for name, test := range map[string]struct {
		block config.Broker
		p     state.Partition
		lost  bool
	}{
		"on a dead broker":         {dead, state.Partition{Replicas: ids{1, 3}, Leader: none}, true},
		"led by a dead broker":     {dead, state.Partition{Replicas: ids{3}, Leader: 3}, true},
		"with a live leader":       {dead, state.Partition{Replicas: ids{1, 3}, Leader: 1}, false},
		"leaving a dead broker":    {dead, state.Partition{Replicas: ids{1, 3}, Removing: ids{3}, Leader: none}, false},
		"its broker can return":    {config.Broker{ID: 3}, state.Partition{Replicas: ids{3}, Leader: none}, false},
		"dead, but it runs":        {config.Broker{ID: 1, Dead: true}, state.Partition{Replicas: ids{1}, Leader: none}, false},
		"on a dead disk":           {deadDir("/failed"), state.Partition{Replicas: ids{4}, Offline: ids{4}, Leader: none}, true},
		"beside a dead disk":       {deadDir("/failed"), state.Partition{Replicas: ids{4}, Leader: none}, false},
		"its disk can be repaired": {deadDir("/data"), state.Partition{Replicas: ids{4}, Offline: ids{4}, Leader: none}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := down(withFailedDisk(cluster(topicWith("", test.p))), 3)
			equal(t, diagnosed(declaring(test.block), s, "partitions_lost") != "", test.lost)
		})
	}
}

func TestAPartitionIsNotLostWhileACompleteReplicaCanReturn(t *testing.T) {
	// Broker 1 is dead, 2 is only down, 3 runs, and 4 has a failed disk.
	for name, test := range map[string]struct {
		isr, elr ids
		lost     bool
	}{
		"in sync on a broker that is down":  {isr: ids{2}},
		"eligible on a broker that is down": {elr: ids{1, 2}},
		"in sync on a failed disk":          {isr: ids{4}},
		"in sync only on the dead broker":   {isr: ids{1}, lost: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := state.Partition{Replicas: ids{1, 2, 3, 4}, Offline: ids{4}, Leader: state.NoLeader}
			p.ISR, p.ELR = test.isr, test.elr
			s := down(withFailedDisk(cluster(topicWith("", p))), 1, 2)
			equal(t, diagnosed(declaring(config.Broker{ID: 1, Dead: true}), s, "partitions_lost") != "", test.lost)
		})
	}
}

func TestAPartitionIsNotLostWhileItMayBeOnADiskThatCanBeRepaired(t *testing.T) {
	p := state.Partition{Replicas: ids{4}, ISR: ids{4}, Offline: ids{4}, Leader: state.NoLeader}
	s := withFailedDisk(cluster(topicWith("", p)))
	s.Broker(4).LogDirs[0].Offline = true
	bothDead := config.LogDirs{{Path: "/data", Dead: true}, {Path: "/failed", Dead: true}}
	expect(t, diagnosed(declaring(config.Broker{ID: 4, LogDirs: bothDead[:1]}), s, "partitions_lost"))
	expect(t, diagnosed(declaring(config.Broker{ID: 4, LogDirs: bothDead}), s, "partitions_lost"), "cannot be recovered")
}

func TestLostPartitionsOfASpecialTopicAreNamedApart(t *testing.T) {
	s := down(cluster(topic("__consumer_offsets", "", ids{4}), topic("a", "", ids{4}, ids{1}), topic("b", "", ids{4})), 4)
	found := withCode("partitions_lost", findings.Diagnose(declaring(config.Broker{ID: 4, Dead: true}), s))
	if got, want := each(found, partitions), "[a-0 b-0]; [__consumer_offsets-0]"; got != want {
		t.Fatalf("got %+v, want %q", got, want)
	}
	expectLocation(t, found[0], diag.Broken, "", diag.Source{})
	expect(t, found[0].Summary+found[0].Detail, "2 partitions cannot be recovered: a-0, b-0", "comes back. To bring these")
	expect(t, found[1].Detail, "Keep the topic: Kafka needs its other partitions. To bring these")
}

// repeatedPartitions returns a cluster whose topic "a" has n partitions on each replica list.
func repeatedPartitions(n int, lists ...ids) *state.Snapshot {
	return cluster(topic("a", "", slices.Repeat(lists, n)...))
}

func TestTooManyPartitionsPerBroker(t *testing.T) {
	d := &config.Desired{}
	atTheLimits := repeatedPartitions(2000, ids{1, 2}, ids{3, 2})
	expect(t, diagnosed(d, atTheLimits, "broker_load"))

	leaders := repeatedPartitions(2001, ids{1, 2})
	expect(t, diagnosed(&config.Desired{IgnoredWarnings: config.IgnoredWarnings{"broker_load": nil}}, leaders, "broker_load"))
	f := only(t, "broker_load", findings.Diagnose(d, leaders))
	expectLocation(t, f, diag.Risky, "", diag.Source{})
	expect(t, f.Summary+f.Warning().FullDetail(), "up to 2001", "replicas: 1. ", `ignore_warning "broker_load" {}`)

	both := cluster(atTheLimits.Topics[0], topic("b", "", ids{3, 2}))
	f = only(t, "broker_load", findingsOfPlan(d, leaders, both))
	expect(t, f.Summary+f.Detail, "up to 4001 (2001 without this plan)", "replicas: 2, 3. ")
}

func TestWhichBrokersShouldLead(t *testing.T) {
	following := func() *state.Snapshot { return repeatedPartitions(3, ids{1, 4}, ids{2, 4}, ids{3, 4}) }
	preferring := func(l config.Leaders) *config.Desired {
		return &config.Desired{Topics: []config.Topic{{Name: "a", Leaders: l}}}
	}
	// With two lists, the cluster has eight partitions, so each broker's share of leaders is two.
	ending := func(lists ...ids) *state.Snapshot {
		return cluster(topic("a", "", slices.Repeat([]ids{{1}, {2}, {3}}, 2)...), topic("b", "", lists...))
	}
	leaving := ending(ids{1, 4}, ids{2, 4})
	leaving.Topics[1].Partitions[0].Removing = ids{4}
	for name, test := range map[string]struct {
		d    *config.Desired
		s    *state.Snapshot
		want string
	}{
		"no preference":         {preferring(config.Leaders{}), following(), "broker.4"},
		"preferred racks":       {preferring(config.Leaders{Racks: []string{"b"}}), following(), ""},
		"preferred brokers":     {preferring(config.Leaders{Brokers: ids{1}}), following(), ""},
		"draining":              {declaring(config.Broker{ID: 4, Drain: true}), following(), ""},
		"down":                  {declaring(), down(following(), 4), ""},
		"all are down":          {declaring(), down(following(), 1, 2, 3, 4), ""},
		"a share of replicas":   {declaring(), ending(ids{1, 4}, ids{2, 4}), "broker.4"},
		"less than a share":     {declaring(), ending(ids{1, 4}, ids{2}), ""},
		"less after a move":     {declaring(), leaving, ""},
		"it leads one":          {declaring(), ending(ids{1, 4}, ids{4, 2}), ""},
		"a share of one":        {declaring(), repeatedPartitions(2, ids{1, 4}, ids{2, 4}, ids{3, 4}), ""},
		"a share of under two":  {declaring(), repeatedPartitions(7, ids{1, 4}), ""},
		"only live ones divide": {declaring(), down(repeatedPartitions(3, ids{1, 4}, ids{2, 4}), 3), "broker.4"},
		"the only live one":     {declaring(), down(repeatedPartitions(2, ids{1, 4}), 1, 2, 3), "broker.4"},
	} {
		t.Run(name, func(t *testing.T) {
			equal(t, each(withCode("leaders_away", findings.Diagnose(test.d, test.s)), address), test.want)
		})
	}
	f := only(t, "leaders_away", findingsOfPlan(declaring(), following(), repeatedPartitions(4, ids{1, 3}, ids{2, 4})))
	expectLocation(t, f, diag.Risky, "broker.3", diag.Source{})
}

func TestWhichBrokersCanBeUnregistered(t *testing.T) {
	// Broker 1 runs, broker 2 has a replica, and broker 3 is declared dead.
	d, s := declaring(config.Broker{ID: 3, Dead: true}), down(cluster(topic("a", "", ids{2})), 2, 3, 4)
	equal(t, each(findings.EmptyBrokers(d, s), address), "broker.4")
}

func TestBrokersThatLeadNothingShareOneFinding(t *testing.T) {
	s := repeatedPartitions(8, ids{1, 2, 3, 4})
	f := only(t, "leaders_away", findings.Diagnose(declaring(), s))
	expect(t, f.Summary, "Brokers 2, 3, 4 are not")
	f = only(t, "leaders_away", findingsOfPlan(declaring(), repeatedPartitions(4, ids{1, 4}, ids{2, 4}, ids{3, 4}), s))
	expect(t, f.Summary, "Brokers 2, 3 are not")
}
