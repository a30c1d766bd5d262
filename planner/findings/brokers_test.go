package findings_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/findings"
	"ballast/state"
	"ballast/test/given"
)

func TestWhichBrokersAreDown(t *testing.T) {
	leaving := state.Partition{Replicas: given.On(1, 2, 4), Removing: given.On(4), ISR: given.On(1, 2), Leader: 1}
	for name, test := range map[string]struct {
		block config.Broker
		s     *state.Snapshot
		want  string
	}{
		"all run":               {s: cluster(topic("a", "", given.On(1, 2)))},
		"empty":                 {s: down(cluster(), 4, 2), want: "broker.2; broker.4"},
		"only in replica lists": {s: cluster(topic("a", "", given.On(1, 9, 0))), want: "broker.0; broker.9"},
		"still to be chosen":    {s: cluster(topic("a", "", given.On(1, -1)))},
		"dead": {
			config.Broker{ID: 3, Dead: true},
			down(cluster(topic("a", "", given.On(1, 3))), 3, 4),
			"broker.4",
		},
		"nearly drained": {block: config.Broker{ID: 4, Drain: true}, s: down(cluster(topicWith("", leaving)), 4)},
	} {
		t.Run(name, func(t *testing.T) {
			found := findings.Diagnose(declaring(test.block), test.s)
			assert.Equal(t, test.want, each(withCode(findings.BrokerDown, found), address))
		})
	}
}

func TestTheAdviceForABrokerThatIsDown(t *testing.T) {
	d := declaring(config.Broker{ID: 4, Source: line(3)})
	found := findings.Diagnose(d, down(cluster(), 4))
	empty := only(t, findings.BrokerDown, found)
	assert.Contains(t, empty.Detail, "kafka-cluster unregister")
	assert.Empty(t, empty.Remedies, "dead = true would rebuild nothing")

	s := down(cluster(topic("a", "", given.On(1, 2), given.On(1, 4))), 4)
	f := only(t, findings.BrokerDown, findings.Diagnose(d, s))
	expectLocation(t, f, diag.Broken, "broker.4", line(3))
	assert.Equal(t, []state.TopicPartition{{Topic: "a", Partition: 1}}, f.Partitions)
	assert.Contains(t, f.Detail, "It has replicas of 1 partition. Start it.")

	d.Cluster.Hosted = true
	s.Topics[0] = topic("a", "", given.On(1, 4), given.On(2, 4))
	f = only(t, findings.BrokerDown, findings.Diagnose(d, s))
	assert.Equal(t, "It has replicas of 2 partitions.", f.Detail)
	assert.Len(t, f.Partitions, 2)
}

// withFailedDisk gives broker 4 a second log dir, "/failed", which is offline.
func withFailedDisk(s *state.Snapshot) *state.Snapshot {
	s.Brokers[3].LogDirs = append(s.Brokers[3].LogDirs, state.LogDir{Path: "/failed", Offline: true})
	return s
}

func TestTheAdviceForAFailedLogDir(t *testing.T) {
	for name, test := range map[string]struct {
		dead             bool
		offline          []state.BrokerID
		affected, advice string
	}{
		"empty":             {affected: "[]", advice: "No replica remains in this log dir."},
		"empty and dead":    {dead: true, affected: "[]", advice: "No replica remains in this log dir."},
		"of another broker": {offline: given.On(2), affected: "[]", advice: "No replica remains in this log dir."},
		"with replicas":     {offline: given.On(4), affected: "[a-0]", advice: "a-0. Repair the disk"},
		"dead":              {dead: true, offline: given.On(4), affected: "[a-0]", advice: "a-0. To be rebuilt"},
	} {
		t.Run(name, func(t *testing.T) {
			s := withFailedDisk(
				cluster(topicWith("", state.Partition{
					Replicas: given.On(1, 2, 4), ISR: given.On(1), Leader: 1, Offline: test.offline,
				})))
			d := declaring(config.Broker{
				ID: 4, Source: line(3), LogDirs: config.LogDirs{{Path: "/failed", Dead: test.dead, Source: line(4)}},
			})
			f := only(t, findings.LogDirFailed, findings.Diagnose(d, s))
			expectLocation(t, f, diag.Broken, "broker.4", line(4))
			assert.Equal(t, `Log dir "/failed" of broker 4 has failed`, f.Summary)
			assert.Equal(t, test.affected, each([]findings.Finding{f}, partitions))
			assert.Contains(t, f.Detail, test.advice)
		})
	}
}

func TestALogDirOfABrokerThatIsDownHasNotFailed(t *testing.T) {
	assert.Empty(t, diagnosed(&config.Desired{}, down(withFailedDisk(cluster()), 4), findings.LogDirFailed))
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
		"on a dead broker":     {dead, state.Partition{Replicas: given.On(1, 3), Leader: none}, true},
		"led by a dead broker": {dead, state.Partition{Replicas: given.On(3), Leader: 3}, true},
		"with a live leader":   {dead, state.Partition{Replicas: given.On(1, 3), Leader: 1}, false},
		"leaving a dead broker": {
			dead, state.Partition{Replicas: given.On(1, 3), Removing: given.On(3), Leader: none}, true,
		},
		"its broker can return": {config.Broker{ID: 3}, state.Partition{Replicas: given.On(3), Leader: none}, false},
		"dead, but it runs": {
			config.Broker{ID: 1, Dead: true},
			state.Partition{Replicas: given.On(1), ISR: given.On(1), Leader: none},
			false,
		},
		"on a dead disk": {
			deadDir("/failed"), state.Partition{Replicas: given.On(4), Offline: given.On(4), Leader: none}, true,
		},
		"beside a dead disk": {deadDir("/failed"), state.Partition{Replicas: given.On(4), ISR: given.On(4), Leader: none}, false},
		"all brokers run":    {config.Broker{}, state.Partition{Replicas: given.On(1, 2), Leader: none}, true},
		"about to be elected": {
			config.Broker{}, state.Partition{Replicas: given.On(1, 2), ELR: given.On(2), Leader: none}, false,
		},
		"only a former replica is eligible": {
			config.Broker{}, state.Partition{Replicas: given.On(1, 2), ELR: given.On(3), Leader: none}, true,
		},
		"its disk can be repaired": {
			deadDir("/data"), state.Partition{Replicas: given.On(4), Offline: given.On(4), Leader: none}, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := down(withFailedDisk(cluster(topicWith("", test.p))), 3)
			assert.Equal(t, test.lost, diagnosed(declaring(test.block), s, "partitions_lost") != "")
		})
	}
}

func TestAPartitionIsNotLostWhileACompleteReplicaCanReturn(t *testing.T) {
	// Broker 1 is dead, 2 is only down, 3 runs, and 4 has a failed disk.
	for name, test := range map[string]struct {
		isr, elr []state.BrokerID
		lost     bool
	}{
		"in sync on a broker that is down":  {isr: given.On(2)},
		"eligible on a broker that is down": {elr: given.On(1, 2)},
		"in sync on a failed disk":          {isr: given.On(4)},
		"in sync only on the dead broker":   {isr: given.On(1), lost: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := state.Partition{Replicas: given.On(1, 2, 3, 4), Offline: given.On(4), Leader: state.NoLeader}
			p.ISR, p.ELR = test.isr, test.elr
			s := down(withFailedDisk(cluster(topicWith("", p))), 1, 2)
			assert.Equal(t, test.lost, diagnosed(declaring(config.Broker{ID: 1, Dead: true}), s, "partitions_lost") != "")
		})
	}
}

func TestAPartitionIsNotLostWhileItMayBeOnADiskThatCanBeRepaired(t *testing.T) {
	p := state.Partition{Replicas: given.On(4), ISR: given.On(4), Offline: given.On(4), Leader: state.NoLeader}
	s := withFailedDisk(cluster(topicWith("", p)))
	s.Broker(4).LogDirs[0].Offline = true
	bothDead := config.LogDirs{{Path: "/data", Dead: true}, {Path: "/failed", Dead: true}}
	assert.Empty(t, diagnosed(declaring(config.Broker{ID: 4, LogDirs: bothDead[:1]}), s, "partitions_lost"))
	got := diagnosed(declaring(config.Broker{ID: 4, LogDirs: bothDead}), s, "partitions_lost")
	assert.Contains(t, got, "cannot be recovered")
}

func TestLostPartitionsOfASpecialTopicAreNamedApart(t *testing.T) {
	special := topic("__consumer_offsets", "", given.On(4))
	s := down(cluster(special, topic("a", "", given.On(4), given.On(1)), topic("b", "", given.On(4))), 4)
	found := withCode("partitions_lost", findings.Diagnose(declaring(config.Broker{ID: 4, Dead: true}), s))
	require.Equal(t, "[a-0 b-0]; [__consumer_offsets-0]", each(found, partitions))
	expectLocation(t, found[0], diag.Broken, "", diag.Source{})
	assert.Contains(t, found[0].Summary+found[0].Detail, "2 partitions cannot be recovered: a-0, b-0")
	assert.Contains(t, found[0].Summary+found[0].Detail, "comes back. These steps")
	assert.Contains(t, found[1].Detail, "Keep the topic: Kafka needs its other partitions. These steps")
}

// repeatedPartitions returns a cluster whose topic "a" has n partitions on each replica list.
func repeatedPartitions(n int, lists ...[]state.BrokerID) *state.Snapshot {
	return cluster(topic("a", "", slices.Repeat(lists, n)...))
}

func TestTooManyPartitionsPerBroker(t *testing.T) {
	d := &config.Desired{}
	atTheLimits := repeatedPartitions(2000, given.On(1, 2), given.On(3, 2))
	assert.Empty(t, diagnosed(d, atTheLimits, "broker_load"))

	leaders := repeatedPartitions(2001, given.On(1, 2))
	ignoring := &config.Desired{IgnoredWarnings: config.IgnoredWarnings{"broker_load": nil}}
	assert.Empty(t, diagnosed(ignoring, leaders, "broker_load"))
	f := only(t, "broker_load", findings.Diagnose(d, leaders))
	expectLocation(t, f, diag.Risky, "", diag.Source{})
	got := f.Summary + f.Warning().FullDetail()
	assert.Contains(t, got, "up to 2001")
	assert.Contains(t, got, "replicas: 1. ")
	assert.Contains(t, got, `ignore_warning "broker_load" {}`)

	both := cluster(atTheLimits.Topics[0], topic("b", "", given.On(3, 2)))
	f = only(t, "broker_load", findingsOfPlan(d, leaders, both))
	assert.Contains(t, f.Summary+f.Detail, "up to 4001 (2001 without this plan)")
	assert.Contains(t, f.Summary+f.Detail, "replicas: 2, 3. ")
}

func TestWhichBrokersShouldLead(t *testing.T) {
	following := func() *state.Snapshot { return repeatedPartitions(3, given.On(1, 4), given.On(2, 4), given.On(3, 4)) }
	preferring := func(l config.Leaders) *config.Desired {
		return &config.Desired{Topics: []config.Topic{{Name: "a", Leaders: l}}}
	}
	// With two lists, the cluster has eight partitions, so each broker's share of leaders is two.
	ending := func(lists ...[]state.BrokerID) *state.Snapshot {
		return cluster(topic("a", "", slices.Repeat([][]state.BrokerID{{1}, {2}, {3}}, 2)...), topic("b", "", lists...))
	}
	leaving := ending(given.On(1, 4), given.On(2, 4))
	leaving.Topics[1].Partitions[0].Removing = given.On(4)
	for name, test := range map[string]struct {
		d    *config.Desired
		s    *state.Snapshot
		want string
	}{
		"no preference":         {preferring(config.Leaders{}), following(), "broker.4"},
		"preferred racks":       {preferring(config.Leaders{Racks: []string{"b"}}), following(), ""},
		"preferred brokers":     {preferring(config.Leaders{Brokers: given.On(1)}), following(), ""},
		"draining":              {declaring(config.Broker{ID: 4, Drain: true}), following(), ""},
		"down":                  {declaring(), down(following(), 4), ""},
		"all are down":          {declaring(), down(following(), 1, 2, 3, 4), ""},
		"a share of replicas":   {declaring(), ending(given.On(1, 4), given.On(2, 4)), "broker.4"},
		"less than a share":     {declaring(), ending(given.On(1, 4), given.On(2)), ""},
		"less after a move":     {declaring(), leaving, ""},
		"it leads one":          {declaring(), ending(given.On(1, 4), given.On(4, 2)), ""},
		"a share of one":        {declaring(), repeatedPartitions(2, given.On(1, 4), given.On(2, 4), given.On(3, 4)), ""},
		"a share of under two":  {declaring(), repeatedPartitions(7, given.On(1, 4)), ""},
		"only live ones divide": {declaring(), down(repeatedPartitions(3, given.On(1, 4), given.On(2, 4)), 3), "broker.4"},
		"the only live one":     {declaring(), down(repeatedPartitions(2, given.On(1, 4)), 1, 2, 3), "broker.4"},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, test.want, each(withCode("leaders_away", findings.Diagnose(test.d, test.s)), address))
		})
	}
	found := findingsOfPlan(declaring(), following(), repeatedPartitions(4, given.On(1, 3), given.On(2, 4)))
	f := only(t, "leaders_away", found)
	expectLocation(t, f, diag.Risky, "broker.3", diag.Source{})
}

func TestWhichBrokersCanBeUnregistered(t *testing.T) {
	// Broker 1 runs, broker 2 has a replica, and broker 3 is declared dead.
	d, s := declaring(config.Broker{ID: 3, Dead: true}), down(cluster(topic("a", "", given.On(2))), 2, 3, 4)
	assert.Equal(t, "broker.4", each(findings.EmptyBrokers(d, s), address))
}

func TestBrokersThatLeadNothingShareOneFinding(t *testing.T) {
	s := repeatedPartitions(8, given.On(1, 2, 3, 4))
	f := only(t, "leaders_away", findings.Diagnose(declaring(), s))
	assert.Contains(t, f.Summary, "Brokers 2, 3, 4 are not")
	found := findingsOfPlan(declaring(), repeatedPartitions(4, given.On(1, 4), given.On(2, 4), given.On(3, 4)), s)
	f = only(t, "leaders_away", found)
	assert.Contains(t, f.Summary, "Brokers 2, 3 are not")
}
