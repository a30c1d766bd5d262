package planner_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// drawDisks gives each live broker the log dirs /a and /b, or eight of them. On some brokers /a has failed, and on
// some the configuration drains /a or declares it dead.
func drawDisks(t *rapid.T, s *state.Snapshot, d *config.Desired) {
	for i := range s.Brokers {
		b := &s.Brokers[i]
		if !b.Alive {
			continue
		}
		b.LogDirs = nil
		paths := []string{"/a", "/b"}
		if len(s.Brokers)%2 == 0 && b.ID%2 == 0 {
			paths = append(paths, "/c", "/d", "/e", "/f", "/g", "/h")
		}
		for _, path := range paths {
			free := rapid.SampledFrom([]int64{900_000, 500_000, 2000}).Draw(t, "free")
			b.LogDirs = append(b.LogDirs, state.LogDir{Path: path, Total: state.KnownSize(1e6), Usable: state.KnownSize(free)})
		}
		failed := rapid.IntRange(0, 3).Draw(t, "failed") == 3
		if failed {
			b.LogDirs[0] = state.LogDir{Path: "/a", Offline: true}
		}
		for _, p := range s.Partitions {
			if slices.Contains(p.Replicas, b.ID) {
				putReplica(p, b.ID, rapid.SampledFrom(b.LogDirs).Draw(t, "dir"))
			}
		}
		declared := slices.ContainsFunc(d.Brokers, func(block config.Broker) bool { return block.ID == b.ID })
		if !declared && rapid.IntRange(0, 2).Draw(t, "block") == 2 {
			d.Brokers = append(d.Brokers, config.Broker{
				ID: b.ID, LogDirs: config.LogDirs{{Path: "/a", Dead: failed, Drain: !failed}},
			})
		}
	}
}

// putReplica puts a broker's replica into a log dir. In a failed log dir, the replica goes offline.
func putReplica(p *state.Partition, id state.BrokerID, dir state.LogDir) {
	if !dir.Offline {
		p.LogDirs = append(p.LogDirs, state.ReplicaDir{Broker: id, Path: dir.Path})
		return
	}
	p.Offline = append(p.Offline, id)
	p.ISR = state.Without(p.ISR, p.Offline)
	if p.Leader == id {
		p.Leader = append(slices.Clone(p.ISR), state.NoLeader)[0]
	}
}

func TestFailedAndDrainingDisksGetNoReplicaAndNoLeader(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		d := drawDesired(t, s)
		drawDisks(t, s, d)
		p := planner.Make(d, s, planner.Options{})
		expectVerified(t, p)
		var targets state.ReplicaDirs
		for _, m := range p.LogDirMoves {
			targets = append(targets, state.ReplicaDir{Broker: m.Broker, Path: m.To})
		}
		for _, c := range p.Changes {
			for _, a := range c.Assignments {
				targets = append(targets, a.LogDirs...)
			}
		}
		for _, to := range targets {
			require.False(t, s.Broker(to.Broker).LogDir(to.Path).Offline, "%+v", to)
			require.False(t, p.ClosesLogDir(to.Broker, to.Path), "%+v", to)
		}
		for _, step := range p.Steps {
			for _, m := range step.Moves {
				if step.Kind == plans.ElectLeaders {
					require.NotContains(t, s.Partition(m.Key()).Offline, m.After[0], "the new leader of %s", m.Key())
				}
			}
		}
	})
}

// withLogDirs gives a broker the log dirs /a and /b of 1 TB each, with so many gigabytes free. Its
// replicas are all in /a.
func withLogDirs(s *state.Snapshot, id state.BrokerID, freeInA, freeInB int64) *state.Snapshot {
	b, total := s.Broker(id), state.KnownSize(1000*gigabyte)
	b.LogDirs = []state.LogDir{
		{Path: "/a", Total: total, Usable: state.KnownSize(freeInA * gigabyte)},
		{Path: "/b", Total: total, Usable: state.KnownSize(freeInB * gigabyte)},
	}
	for _, p := range s.Partitions {
		if slices.Contains(p.Replicas, id) {
			putReplica(p, id, b.LogDirs[0])
		}
	}
	return s
}

func TestACopyGoesToTheLogDirWithMostSpace(t *testing.T) {
	s := withLogDirs(given.Cluster(2, 0, storedOn("t", 1, 100)), 2, 500, 900)
	a := change(t, planOf(drain(desired(declaredTopic("t", 1, 1)), 1), s), "t").Assignments[0]
	assert.Equal(t, "/b", a.LogDirs.On(2))
}

func TestALogDirWithoutReportedSizesCountsItsFutureReplicas(t *testing.T) {
	s := withLogDirs(given.Cluster(1, 0, storedOn("t", 1, 100)), 1, 0, 0)
	s.Broker(1).LogDirs = []state.LogDir{{Path: "/a"}, {Path: "/b"}}
	s.Topics[0].Partitions[0].Future = map[state.BrokerID]state.FutureReplica{1: {Path: "/b", Bytes: 90 * gigabyte}}
	p := planOf(declareBroker(desired(), config.Broker{ID: 1, Disk: 2000 * gigabyte}), s)
	got := p.Brokers[0].LogDirs[1]
	assert.Equal(t, int64(90*gigabyte), got.UsedBefore)
	assert.Equal(t, int64(100*gigabyte), got.UsedAfter)
}

func TestAMergeIgnoresTheKeysOfALogDirOutsideItsScope(t *testing.T) {
	s := withLogDirs(given.Cluster(2, 0, storedOn("t", 1, 100)), 1, 900, 900)
	d := declareBroker(desired(), config.Broker{ID: 1, LogDirs: config.LogDirs{{Path: "/a", Drain: true, Dead: true}}})
	noErrors(t, merged(d, s, plans.BrokerKey(1, plans.FieldDrain, "/a")))
	diagnostic(t, merged(d, s, plans.BrokerKey(1, plans.FieldDead, "/a")), "log_dir_alive")
}

func TestADrainOfABrokersOnlyLogDirNamesWhatStays(t *testing.T) {
	s := withFreeSpace(given.Cluster(2, 0, storedOn("theirs", 1, 100)), 900)
	d := declareBroker(desired(), config.Broker{ID: 1, LogDirs: config.LogDirs{{Path: "/data", Drain: true}}})
	mentions(t, diagnostic(t, planOf(d, s), "drain_incomplete"), "log dir of broker 1", "theirs-0")

	pinned := declaredTopic("theirs", 1, 1)
	pinned.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(1)}
	d.Topics = []config.Topic{pinned}
	diagnostic(t, merged(d, s, plans.BrokerKey(1, plans.FieldDrain, "/data")), "pin_outside_scope")
}

// Broker 2 has space for the copy only once a replica has left it or was deleted. If Kafka chooses
// among several log dirs, the copy may go to one in which nothing is freed.
func TestACopyCountsOnFreedSpaceOnlyIfItCanUseIt(t *testing.T) {
	for name, test := range map[string]struct {
		deleted, twoDirs, fixedDirs bool
		fits                        bool
	}{
		"a move in flight frees it":   {fits: true},
		"in one of two log dirs":      {twoDirs: true, fits: true},
		"in the only, fixed log dir":  {fixedDirs: true, fits: true},
		"in one of two fixed dirs":    {twoDirs: true, fixedDirs: true},
		"a deletion frees it":         {deleted: true, fits: true},
		"a deletion in one fixed dir": {deleted: true, twoDirs: true, fixedDirs: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := withFreeSpace(given.Cluster(3, 0, storedOn("old", 2, 900), storedOn("t", 1, 300)), 700, 100, 100)
			s.FixedLogDirs = test.fixedDirs
			w := declaredTopic("t", 1, 1)
			w.Replicas.Brokers = given.On(2)
			d := desired(w)
			if test.deleted {
				d.Absent = []config.AbsentTopic{{Name: "old", MaxBytes: 1000 * gigabyte}}
			} else {
				old := &s.Topic("old").Partitions[0]
				old.Replicas, old.Adding, old.Removing = given.On(3, 2), given.On(3), given.On(2)
			}
			if test.twoDirs {
				withLogDirs(s, 2, 100, 100)
			}
			p := planOf(d, s)
			assert.Equal(t, !test.fits, reports(p, "disk_full"), "%v", codes(p))
		})
	}
}

// The topic is pinned to broker 2, so the error says why that broker gets no replica.
func TestABrokerThatIsBeingEmptiedGetsNoReplicasInAnyScope(t *testing.T) {
	const closed = "closed by a log_dir block"
	for name, test := range map[string]struct {
		block  config.Broker
		failed bool
		why    string
	}{
		"one log dir drains": {block: config.Broker{LogDirs: config.LogDirs{{Path: "/a", Drain: true}}}},
		"all log dirs drain": {
			block: config.Broker{LogDirs: config.LogDirs{{Path: "/a", Drain: true}, {Path: "/b", Drain: true}}}, why: closed,
		},
		"one log dir is dead": {
			block: config.Broker{LogDirs: config.LogDirs{{Path: "/a", Dead: true}}}, failed: true, why: closed,
		},
		"the broker drains": {block: config.Broker{Drain: true}, why: "which is draining"},
		"it and a dir drain": {
			block: config.Broker{Drain: true, LogDirs: config.LogDirs{{Path: "/a", Drain: true}}},
			why:   "Cannot pin t-0 to broker 2",
		},
		"it is declared dead": {block: config.Broker{Dead: true}, why: "Cannot pin t-0 to broker 2"},
	} {
		t.Run(name, func(t *testing.T) {
			s := withLogDirs(given.Cluster(2, 0), 2, 900, 900)
			s.Broker(2).LogDirs[0].Offline = test.failed
			w := declaredTopic("t", 1, 1)
			w.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(2)}
			test.block.ID = 2
			d := declareBroker(desired(w), test.block)
			scopes := []plans.Scope{plans.Only("topic.t")}
			if !test.block.Dead { // In scope, dead = true for a live broker is an error of its own.
				scopes = append(scopes, plans.Scope{})
			}
			for _, scope := range scopes {
				if p := planner.Make(d, s, planner.Options{Scope: scope}); test.why == "" {
					noErrors(t, p)
				} else {
					mentions(t, diagnostic(t, p, "pin_not_eligible"), test.why)
				}
			}
		})
	}
}

func TestALogDirBlockIsComparedWithItsBroker(t *testing.T) {
	drains := config.LogDir{Path: "/a", Drain: true}
	for name, test := range map[string]struct {
		block  config.LogDir
		change func(s *state.Snapshot)
		code   string
		moves  int
	}{
		"it drains":          {block: drains, moves: 1},
		"its broker is down": {block: drains, change: func(s *state.Snapshot) { given.Down(s, 1) }},
		"log dirs are unknown": {
			block: drains, change: func(s *state.Snapshot) { s.Broker(1).LogDirs = nil }, code: "log_dirs_unknown",
		},
		"its path is wrong":     {block: config.LogDir{Path: "/c", Drain: true}, code: "log_dir_not_found"},
		"it empties nothing":    {block: config.LogDir{Path: "/c"}},
		"it is dead, but works": {block: config.LogDir{Path: "/a", Dead: true}, code: "log_dir_alive"},
		"its content is unknown": {
			block: drains, change: func(s *state.Snapshot) { s.Topics[0].Partitions[0].LogDirs = nil }, code: "drain_incomplete",
		},
		"its broker is empty": {block: drains, change: func(s *state.Snapshot) { s.Topics[0] = storedOn("t", 2, 100) }},
	} {
		t.Run(name, func(t *testing.T) {
			s := withLogDirs(given.Cluster(2, 0, storedOn("t", 1, 100)), 1, 900, 1000)
			if test.change != nil {
				test.change(s)
			}
			d := declareBroker(desired(declaredTopic("t", 1, 1)), config.Broker{ID: 1, LogDirs: config.LogDirs{test.block}})
			p := planOf(d, s)
			got := codesAmong(p, "log_dirs_unknown", "log_dir_not_found", "log_dir_alive", "drain_incomplete")
			assert.Equal(t, test.code, got)
			assert.Len(t, p.LogDirMoves, test.moves)
		})
	}
}

func TestTheEstimateCoversCopiesBetweenBrokersAndBetweenLogDirs(t *testing.T) {
	for name, block := range map[string]config.Broker{
		"a broker":  {ID: 1, Drain: true},
		"a log dir": {ID: 1, LogDirs: config.LogDirs{{Path: "/a", Drain: true}}},
	} {
		t.Run(name, func(t *testing.T) {
			d := declareBroker(desired(declaredTopic("t", 1, 1)), block)
			d.Apply.BytesPerSecond = gigabyte / 10
			p := planOf(d, withLogDirs(given.Cluster(2, 0, storedOn("t", 1, 100)), 1, 900, 1000))
			assert.Equal(t, int64(100*gigabyte), p.Estimate.Bytes)
			assert.GreaterOrEqual(t, p.Estimate.Seconds, int64(1000))
			assert.LessOrEqual(t, p.Estimate.Seconds, int64(1200))
		})
	}
}

func TestLogDirsThatABalanceLeavesUnevenAreNamed(t *testing.T) {
	for name, test := range map[string]struct {
		d      *config.Desired
		uneven bool
	}{
		"the topic moves":        {d: balanced(desired(declaredTopic("t", 2, 1)), config.ByDisk)},
		"the topic cannot move":  {d: balanced(desired(), config.ByDisk), uneven: true},
		"disks are not balanced": {d: balanced(desired(), config.ByReplicas)},
	} {
		t.Run(name, func(t *testing.T) {
			p := planOf(test.d, withLogDirs(given.Cluster(1, 0, storedOn("t", 1, 300, 300)), 1, 400, 1000))
			assert.Equal(t, test.uneven, reports(p, "balance_out_of_reach"), "%v", codes(p))
		})
	}
}

// The copies need 600 GB. Two log dirs on one file system would report the same free space.
func TestCopiesThatNeedTwoIdenticalLogDirsGetAWarning(t *testing.T) {
	for free, warns := range map[[2]int64]bool{{500, 500}: true, {500, 501}: false, {600, 600}: false} {
		t.Run(fmt.Sprintf("%+v", free), func(t *testing.T) {
			s := withLogDirs(given.Cluster(2, 0, storedOn("t", 1, 300, 300)), 2, free[0], free[1])
			p := planOf(drain(desired(declaredTopic("t", 2, 1)), 1), s)
			noErrors(t, p)
			assert.Equal(t, warns, reports(p, "log_dirs_may_share"), "%v", codes(p))
		})
	}
}

// Broker 1 is empty, and always has more free space in total than broker 2.
func TestALargeCopyGoesToABrokerWhereOneLogDirCanTakeIt(t *testing.T) {
	planWith := func(freeInA, freeInB int64) *plans.Plan {
		s := withFreeSpace(given.Cluster(3, 0, storedOn("t", 3, 500), storedOn("u", 2, 200)), 0, 800, 500)
		return planOf(drain(desired(declaredTopic("t", 1, 1)), 3), withLogDirs(s, 1, freeInA, freeInB))
	}
	expectGigabytes(t, planWith(900, 100), 500, 200, 0)
	expectGigabytes(t, planWith(500, 500), 0, 700, 0)
}

func TestUnknownContentOfLogDirsMattersOnlyIfOneDrains(t *testing.T) {
	s := withLogDirs(given.Cluster(2, 0, storedOn("t", 1, 100), storedOn("u", 2, 100)), 2, 900, 1000)
	s.Topic("u").Partitions[0].LogDirs = nil
	p := planOf(drain(desired(declaredTopic("t", 1, 1)), 1), s)
	noErrors(t, p)
	assert.False(t, reports(p, "drain_incomplete"), "%v", codes(p))
}

// Broker 3 has 300 GB free, but each of its log dirs takes only one of the three copies.
func TestARepairDoesWhatFitsIntoTheLogDirs(t *testing.T) {
	s := withLogDirs(given.Cluster(3, 0, withSize(topic("t", given.On(2, 1), given.On(2, 1), given.On(2, 1)), 80)),
		3, 150, 150)
	given.Down(s, 1)
	p := planOf(declareBroker(desired(), config.Broker{ID: 1, Dead: true}), s)
	noErrors(t, p)
	diagnostic(t, p, "repair_incomplete")
	assert.Equal(t, 2, p.Summary.ReplicasAdded)
}

// The space for the repair depends on a move that needs the space of the repaired partition.
func TestARepairThatFitsInNoOrderIsLeftOut(t *testing.T) {
	s := withFreeSpace(given.Cluster(3, 0, withSize(topic("t", given.On(2, 1)), 300), storedOn("u", 3, 400)), 0, 200, 200)
	given.Down(s, 1)
	repaired, moved := declaredTopic("t", 1, 1), declaredTopic("u", 1, 1)
	repaired.Replicas.Brokers, moved.Replicas.Brokers = given.On(3), given.On(2)
	p := planOf(declareBroker(desired(repaired, moved), config.Broker{ID: 1, Dead: true}), s)
	diagnostic(t, p, "repair_incomplete")
	unchanged(t, p, "t")
}

func TestAMergedDrainOfALogDirMovesADeclaredTopicThatIsExcluded(t *testing.T) {
	s := withLogDirs(given.Cluster(1, 0, storedOn("t", 1, 100)), 1, 500, 900)
	d := declareBroker(desired(declaredTopic("t", 1, 1)), config.Broker{
		ID: 1, LogDirs: config.LogDirs{{Path: "/a", Drain: true}},
	})
	d.Unmanaged.Exclude = []string{"t"}
	assert.Len(t, merged(d, s, plans.BrokerKey(1, plans.FieldDrain, "/a")).LogDirMoves, 1)
}
